package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/merge"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/report"
)

type reportFlags struct {
	seed   seedFlag
	out    string
	engine engineFlags
}

func reportCommand() *cobra.Command {
	var f reportFlags
	cmd := &cobra.Command{
		Use:   "report SCENARIO | RECORDING...",
		Short: "Write a run as an HTML page",
		Long: "Run a scenario and write a self-contained HTML page with the verdicts and a space-time diagram of\n" +
			"members, messages, faults, and each job's due times and attempts. Click an event to see its causes and\n" +
			"effects. Press ? in the page for help.\n\n" +
			"It also accepts recordings of real members; see `sim replay`. Several files are merged into one run by\n" +
			"the members' clocks, with times of day in UTC.",
		Example: "  sim report scenarios/leader-failover --seed 7 -o run.html\n" +
			"  sim report scenarios/must-fail/ignore-lease -o - > broken.html\n" +
			"  sim report incident.recording -o incident.html",
		Args: needScenario,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().Var(&f.seed, "seed", "seed (default: the scenario's first seed)")
	cmd.Flags().StringVarP(&f.out, "output", "o", "run.html", "file to write; - for standard output")
	f.engine.add(cmd)
	return cmd
}

func (f *reportFlags) run(cmd *cobra.Command, args []string) error {
	if slices.ContainsFunc(args, isRecording) {
		return f.showRecordings(cmd, args)
	}
	if err := errors.Join(oneScenario(cmd, args), f.engine.check()); err != nil {
		return err
	}
	w, s, err := f.engine.prepareOne(cmd, args)
	if err != nil {
		return err
	}
	play := replay{scenario: s, seed: f.seed.of(s).First, runner: w}
	trace := report.NewRecorder()
	r, err := play.run(sim.Options{Watch: trace.Take, Stop: func() bool { return cmd.Context().Err() != nil }})
	if err != nil {
		return err
	}
	if r.Stopped {
		return stopped{0, 1}
	}
	page, err := report.Page(f.describe(play, r, trace))
	if err != nil {
		return err
	}
	return f.write(cmd, page, r)
}

// describe returns the run's result as sim run words it.
func (f *reportFlags) describe(p replay, r *sim.Result, trace *report.Recorder) report.Run {
	o := &outcome{job: job{scenario: p.scenario, tally: &tally{seeds: 1}, seed: p.seed, runner: p.runner}, result: r}
	how := o.status()
	return report.Run{
		Scenario: p.scenario, Result: r, Trace: trace, Title: title(p.scenario),
		Word: o.summary(), Good: how == kept || how == caught, Again: reproduceCommand(o),
	}
}

// write writes the page to the output file. The command succeeds even if a promise was broken.
func (f *reportFlags) write(cmd *cobra.Command, page []byte, r *sim.Result) error {
	if f.out == stdin {
		_, err := cmd.OutOrStdout().Write(page)
		return err
	}
	if err := os.WriteFile(f.out, page, 0o644); err != nil {
		return fmt.Errorf("write the report: %w", err)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "%s: %.1f MB, %d steps", f.out, float64(len(page))/1e6, r.Steps)
	if r.Hash != "" {
		fmt.Fprintf(cmd.OutOrStdout(), ", trace %s", r.Hash)
	}
	fmt.Fprintln(cmd.OutOrStdout())
	return nil
}

// showRecordings writes the page for recordings of real members.
func (f *reportFlags) showRecordings(cmd *cobra.Command, files []string) error {
	if cmd.Flags().Changed("seed") || cmd.Flags().Changed("engine") {
		return errors.New("--seed and --engine do not apply to a recording")
	}
	parts, err := recording.Load(files)
	if err != nil {
		return err
	}
	trace := report.NewRecorder()
	r := merge.Read(
		recording.Lives(parts),
		recording.Options{Release: usage.Release(version), AllowPlayback: true},
		trace.Take,
		func() bool { return cmd.Context().Err() == nil },
	)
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
	printLimits(cmd.ErrOrStderr(), limits)
	result := r.Judge()
	page, err := report.Page(report.Run{
		Scenario: r.Scenario(),
		Result:   result,
		Trace:    trace,
		Title:    titleOf(r, files),
		Word:     summaryOf(result),
		Good:     result.Kept,
		Again:    programName() + " replay " + strings.Join(files, " "),
		Begin:    r.Begin(),
		Recorded: true,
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

// summaryOf sums up the verdicts over a recording.
func summaryOf(r *sim.Result) string {
	if broken := (&outcome{result: r}).broken(); broken != nil {
		return "BROKEN " + titles(broken)
	}
	return "kept, as far as recorded"
}
