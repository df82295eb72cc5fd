package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/merge"
	"github.com/orrery-scheduler/orrery/cmd/internal/usage"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/report"
)

// showRecordings writes the page of what real members recorded.
func (f *reportFlags) showRecordings(cmd *cobra.Command, files []string) error {
	if cmd.Flags().Changed("seed") || cmd.Flags().Changed("engine") {
		return errors.New("--seed and --engine need a scenario: a recording has no other runs")
	}
	parts, err := recording.Load(files)
	if err != nil {
		return err
	}
	trace := report.NewRecorder()
	r := merge.Read(recording.Lives(parts), recording.Options{Release: usage.Release(version), Tell: true}, trace.Take, func() bool { return cmd.Context().Err() == nil })
	if cmd.Context().Err() != nil {
		return stopped{0, 1}
	}
	var limits []string
	for _, l := range r.Lives {
		limits = append(limits, limitsOf(l.Life, l.Outcome, l.Err)...)
	}
	if r.Steps == 0 {
		return errors.New(strings.Join(limits, "\n"))
	}
	tellLimits(cmd.ErrOrStderr(), limits)
	result := r.Judge()
	page, err := report.Page(report.Run{
		Scenario: r.Scenario(), Result: result, Trace: trace, Title: titleOf(r, files), Word: wordOf(result), Good: result.Kept,
		Again: called() + " replay " + strings.Join(files, " "), Begin: r.Begin(), Recorded: true,
	})
	if err != nil {
		return err
	}
	return f.write(cmd, page, result)
}

// titleOf names the file, or the members if there are several.
func titleOf(r *merge.Run, files []string) string {
	if info, err := os.Stat(files[0]); len(files) == 1 && err == nil && !info.IsDir() {
		return filepath.Base(files[0])
	}
	var members []string
	for _, m := range r.Members() {
		members = append(members, m.Name)
	}
	return "recording of " + strings.Join(members, ", ")
}

// wordOf sums up the verdicts over a recording.
func wordOf(r *sim.Result) string {
	var broken []string
	for _, v := range r.Verdicts {
		if !v.Kept() {
			broken = append(broken, v.Promise)
		}
	}
	if broken != nil {
		return "BROKEN " + strings.Join(broken, ", ")
	}
	return "kept, as far as recorded"
}
