package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

func addAllPromisesFlag(cmd *cobra.Command, all *bool) {
	cmd.Flags().BoolVar(
		all, "all-promises", false, "list every promise with its number of checks, instead of a summary",
	)
}

// writeVerdicts prints the kept promises, all or as a summary, then what was not checked. Broken promises come last,
// where a terminal still shows them.
func writeVerdicts(w io.Writer, verdicts []promise.Verdict, waivers []scenario.Waiver, all bool) {
	s := promise.Summarize(verdicts)
	if all {
		writeKept(w, verdicts)
	} else {
		for _, sentence := range s.Demanded {
			fmt.Fprintf(w, "  ✓ %s\n", sentence)
		}
		if rest := s.Rest(); rest != "" {
			fmt.Fprintf(w, "  · %s; --all-promises lists them\n", rest)
		}
	}
	for _, waiver := range waivers {
		fmt.Fprintf(w, "  ! %s: waived: %s\n", waiver.Promise.Title(), waiver.Because)
	}
	for _, note := range s.Unchecked {
		fmt.Fprintf(w, "  ! %s\n", note)
	}
	for _, v := range s.Broken {
		fmt.Fprintf(w, "  ✗ %s is BROKEN", promise.Title(v.Promise))
		if p, ok := promise.Find(v.Promise); ok {
			fmt.Fprintf(w, "; it promises: %s", p.Sentence)
		}
		fmt.Fprintln(w)
		for _, text := range evidenceOf(v) {
			fmt.Fprintf(w, "      %s\n", text)
		}
	}
}

func writeKept(w io.Writer, verdicts []promise.Verdict) {
	for _, v := range verdicts {
		switch {
		case !v.Kept():
		case v.Judged > 0:
			fmt.Fprintf(w, "  ✓ %-24s kept, %d checked\n", promise.Title(v.Promise), v.Judged)
		case len(v.Notes) == 0:
			fmt.Fprintf(w, "  · %-24s nothing to check\n", promise.Title(v.Promise))
		}
	}
}
