package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/merge"
	"github.com/orrery-scheduler/orrery/cmd/internal/usage"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

type replayFlags struct {
	knobs    []string
	member   string
	scenario string
}

func replayCommand() *cobra.Command {
	var f replayFlags
	cmd := &cobra.Command{
		Use:   "replay FILE...",
		Short: "Replay recorded members, compare their decisions and judge the promises",
		Long: "replay feeds the recorded input of members to their actors again and compares the decisions. If they\n" +
			"differ, it prints the first such step: the input, the recorded decision and the new one. A recording\n" +
			"that ends with a panic reproduces it.\n\n" +
			"Then it judges the promises as `sim run` does, by what all recordings together show. What they cannot\n" +
			"show is named. Times are times of day in UTC. The exit code is 1 if a decision differs or a promise was\n" +
			"broken.\n\n" +
			"With --scenario it also writes a scenario like the recorded run, with its members, jobs, requests and\n" +
			"faults, for sim run, sim cause and sim shrink.\n\n" +
			"FILE is a recording written by `orrery recording save`, or the folder recording in a member's data\n" +
			"directory. It must come from the same release as this sim.\n\n" +
			"With --knob, a rule is broken that the members kept; see `sim mutants`.",
		Example: "  sim replay orrery-20260102-150405.recording\n" +
			"  sim replay incident.recording --scenario incident && sim run incident --seeds 1..50\n" +
			"  sim replay /var/lib/orrery/recording --member m1",
		Args: needRecording,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().StringVar(&f.member, "member", "", "only this member")
	cmd.Flags().StringSliceVar(&f.knobs, "knob", nil, "break this rule; repeatable")
	cmd.Flags().StringVar(&f.scenario, "scenario", "", "write a scenario like the recorded run to this file, with or without its extension")
	cmd.MarkFlagsMutuallyExclusive("scenario", "knob")
	return cmd
}

func needRecording(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return errors.New("name a recording: orrery recording save writes one")
	}
	return nil
}

func (f *replayFlags) run(cmd *cobra.Command, files []string) error {
	for _, knob := range f.knobs {
		if !slices.Contains(sim.KnobNames(), knob) {
			return fmt.Errorf("--knob %s: there is no such rule; sim mutants --list names them", knob)
		}
	}
	lives, err := f.lives(files)
	if err != nil {
		return err
	}
	r := merge.Read(lives, recording.Options{Release: usage.Release(version), Knobs: f.knobs}, nil, func() bool { return cmd.Context().Err() == nil })
	if cmd.Context().Err() != nil {
		return stopped{0, 0}
	}
	differs, err := tellLives(cmd, r)
	if err != nil {
		return err
	}
	if f.scenario != "" {
		if err := f.write(cmd.OutOrStdout(), r.Scenario()); err != nil {
			return err
		}
	}
	switch {
	case differs:
		return errBroken
	case f.member != "" || len(f.knobs) > 0:
		return nil // the others are needed to judge
	}
	judged := r.Judge()
	fmt.Fprintln(cmd.OutOrStdout())
	writeVerdicts(cmd.OutOrStdout(), judged.Verdicts)
	if !judged.Kept {
		return errBroken
	}
	return nil
}

// tellLives prints how each life was replayed. The error means that none was.
func tellLives(cmd *cobra.Command, r *merge.Run) (differs bool, err error) {
	var refused []error
	for _, l := range r.Lives {
		if l.Err != nil {
			refused = append(refused, fmt.Errorf("%s: %w", lifeName(l.Life), l.Err))
			continue
		}
		tellOutcome(cmd.OutOrStdout(), lifeName(l.Life), l.Outcome)
		differs = differs || l.Outcome.Difference != nil
	}
	if len(refused) == len(r.Lives) {
		return false, errors.Join(refused...)
	}
	for _, err := range refused {
		fmt.Fprintln(cmd.ErrOrStderr(), err)
	}
	return differs, nil
}

// write writes the scenario, and says how to run it.
func (f *replayFlags) write(w io.Writer, s *scenario.Scenario) error {
	file := strings.TrimSuffix(f.scenario, extension) + extension
	text := scenario.Print(s)
	if _, err := scenario.Parse(file, text); err != nil {
		return fmt.Errorf("the recorded run cannot be told as a scenario: %w", err)
	}
	if err := os.WriteFile(file, text, 0o644); err != nil {
		return fmt.Errorf("write the scenario: %w", err)
	}
	fmt.Fprintf(w, "%s: %s, %s, %s: %s run %s\n", file, plural(len(s.Jobs), "job"), plural(len(s.Steps), "request"), plural(len(s.Faults), "fault"), called(), file)
	return nil
}

// lives reads the recorded runs of agents from the files, limited to --member if given.
func (f *replayFlags) lives(files []string) (lives []*recording.Life, err error) {
	parts, err := recording.Load(files)
	if err != nil {
		return nil, err
	}
	members := map[string]bool{}
	for _, l := range recording.Lives(parts) {
		members[l.Member] = true
		if f.member == "" || l.Member == f.member {
			lives = append(lives, l)
		}
	}
	if len(lives) == 0 {
		return nil, fmt.Errorf("--member %s: the recording is of %s", f.member, names(members))
	}
	return lives, nil
}

// lifeName returns a member and the start time of its agent.
func lifeName(l *recording.Life) string {
	return fmt.Sprintf("%s, started %s", l.Member, moment(time.Unix(int64(l.Incarnation), 0)))
}

func moment(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000Z") }

func tellOutcome(w io.Writer, life string, out *recording.Outcome) {
	span := fmt.Sprintf("%s to %s", moment(out.From), moment(out.To))
	switch d := out.Difference; {
	case d != nil:
		fmt.Fprintf(w, "%s: differs at step %d, %s, after %s\n", life, d.N, moment(d.At), plural(out.Steps-1, "step"))
		fmt.Fprintf(w, "  the %s was given %s %s\n", d.Actor, d.Name, sim.Render(d.Message))
		fmt.Fprintf(w, "  recorded:\n%s  now:\n%s", indented(d.Was), indented(d.Acts))
	case out.Panic != nil:
		fmt.Fprintf(w, "%s: %s, %s, with the same decisions, up to the panic at step %d\n", life, plural(out.Steps, "step"), span, out.Panic.N)
		fmt.Fprintf(w, "  the %s was given %s %s\n  panic: %s\n", out.Panic.Actor, out.Panic.Name, sim.Render(out.Panic.Message), out.Panic.Panic)
	default:
		fmt.Fprintf(w, "%s: %s, %s, with the same decisions\n", life, plural(out.Steps, "step"), span)
	}
	if out.Cut > 0 {
		fmt.Fprintf(w, "  the last %s are left out: one before them was never written\n", plural(out.Cut, "step"))
	}
}

func indented(lines []string) string {
	if len(lines) == 0 {
		return "    nothing\n"
	}
	return "    " + strings.Join(lines, "\n    ") + "\n"
}
