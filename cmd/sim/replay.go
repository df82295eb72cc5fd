package main

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/recording/merge"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

type replayFlags struct {
	knobs    []string
	member   string
	scenario string

	allPromises bool
}

func replayCommand() *cobra.Command {
	var f replayFlags
	cmd := &cobra.Command{
		Use:   "replay FILE...",
		Short: "Replay members' recordings and check the promises",
		Long: "Feed the recorded input of members to their actors again, and compare the new decisions with the\n" +
			"recorded ones. If they differ, print the first such step with its input and both decisions. If a\n" +
			"recording ends with a panic, the replay reproduces the panic.\n\n" +
			"Then check the promises over all recordings together, as `sim run` does, and list what cannot be\n" +
			"checked from the recordings. Times are times of day in UTC. The exit code is 1 if a decision differs\n" +
			"or a promise was broken.\n\n" +
			"FILE is a file from `orrery recording save`, or the folder `recording` in a member's data directory.\n" +
			"The member and this sim must come from the same build; the packages include a matching sim.\n\n" +
			"--scenario also writes a scenario that resembles the recorded run, with its members, jobs, requests\n" +
			"and faults, for use with sim run, sim cause and sim shrink. --knob breaks a rule on purpose during\n" +
			"the replay; see `sim mutants`.",
		Example: "  sim replay orrery-20260102-150405.recording\n" +
			"  sim replay incident.recording --scenario incident && sim run incident --seeds 1..50\n" +
			"  sim replay /var/lib/orrery/recording --member m1",
		Args: needRecording,
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, args) },
	}
	cmd.Flags().StringVar(&f.member, "member", "", "replay only this member")
	cmd.Flags().StringSliceVar(&f.knobs, "knob", nil, "knob to enable, which breaks one rule on purpose; repeatable")
	cmd.Flags().StringVar(
		&f.scenario,
		"scenario",
		"",
		"write a scenario like the recorded run to this file, with or without its extension",
	)
	addAllPromisesFlag(cmd, &f.allPromises)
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
		if err := checkKnobName(knob); err != nil {
			return err
		}
	}
	lives, err := f.lives(files)
	if err != nil {
		return err
	}
	r := merge.Read(lives, recording.Options{Release: usage.Release(version), Knobs: f.knobs}, nil, func() bool {
		return cmd.Context().Err() == nil
	})
	if cmd.Context().Err() != nil {
		return stopped{0, 0}
	}
	differs, err := printReplays(cmd, r)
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
		return nil // the promises need all members, unmodified
	}
	judged := r.Judge()
	fmt.Fprintln(cmd.OutOrStdout())
	writeVerdicts(cmd.OutOrStdout(), judged.Verdicts, nil, f.allPromises)
	if !judged.Kept {
		return errBroken
	}
	return nil
}

// printReplays prints the replay result of each agent lifetime. It fails only if none could be replayed.
func printReplays(cmd *cobra.Command, r *merge.Run) (differs bool, err error) {
	var refused []error
	for _, l := range r.Lives {
		if l.Err != nil {
			refused = append(refused, fmt.Errorf("%s: %w", lifeName(l.Life), l.Err))
			continue
		}
		printReplay(cmd.OutOrStdout(), lifeName(l.Life), l.Outcome)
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
		return fmt.Errorf("the recorded run cannot be expressed as a scenario: %w", err)
	}
	if err := os.WriteFile(file, text, 0o644); err != nil {
		return fmt.Errorf("write the scenario: %w", err)
	}
	fmt.Fprintf(w, "%s: %s, %s, %s: %s run %s\n",
		file, printer.Plural(len(s.Jobs), "job"), printer.Plural(len(s.Steps), "request"),
		printer.Plural(len(s.Faults), "fault"), programName(), file)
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
		return nil, fmt.Errorf("--member %s: the recording has only %s", f.member, names(members))
	}
	return lives, nil
}

// lifeName returns a member and the start time of its agent.
func lifeName(l *recording.Life) string {
	started := time.Unix(int64(l.Incarnation), 0)
	if first := l.Parts[0].Header.At; first.Before(started) { // the incarnations of remote workers run ahead
		started = first
	}
	return fmt.Sprintf("%s, started %s", l.Member, formatTime(started))
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000Z") }

func printReplay(w io.Writer, life string, out *recording.Outcome) {
	span := fmt.Sprintf("%s to %s", formatTime(out.From), formatTime(out.To))
	switch d := out.Difference; {
	case d != nil:
		fmt.Fprintf(w, "%s: differs at step %d, %s, after %s\n",
			life, d.N, formatTime(d.At), printer.Plural(out.Steps-1, "step"))
		fmt.Fprintf(w, "  the %s received %s %s\n", d.Actor, d.Name, sim.Render(d.Message))
		fmt.Fprintf(w, "  recorded:\n%s  replayed:\n%s", indented(d.Was), indented(d.Acts))
	case out.Panic != nil:
		fmt.Fprintf(w, "%s: %s, %s, with the same decisions, up to the panic at step %d\n",
			life, printer.Plural(out.Steps, "step"), span, out.Panic.N)
		fmt.Fprintf(w, "  the %s received %s %s\n  panic: %s\n",
			out.Panic.Actor, out.Panic.Name, sim.Render(out.Panic.Message), out.Panic.Panic)
	default:
		fmt.Fprintf(w, "%s: %s, %s, with the same decisions\n", life, printer.Plural(out.Steps, "step"), span)
	}
	if out.Cut > 0 {
		fmt.Fprintf(w, "  the last %s are skipped: an earlier step was never written\n",
			printer.Plural(out.Cut, "step"))
	}
}

func indented(lines []string) string {
	if len(lines) == 0 {
		return "    nothing\n"
	}
	return "    " + strings.Join(lines, "\n    ") + "\n"
}

// isRecording reports whether a path is a recording or a member's folder of recordings.
func isRecording(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.IsDir() {
		_, err := recording.Load([]string{path})
		return err == nil
	}
	begin := make([]byte, len(recording.Magic))
	_, err = io.ReadFull(f, begin)
	return err == nil && string(begin) == recording.Magic
}

// showRecording prints the records of all members as one trace, with their clocks as times of
// the first day in UTC. Each member counts its own steps.
func (f *traceFlags) showRecording(cmd *cobra.Command, path string, write recordWriter) error {
	if f.cause > 0 || f.effects > 0 {
		return fmt.Errorf("--cause and --effects do not work with a recording, where each member counts its own steps; use --member, --job, --from and --to")
	}
	parts, err := recording.Load([]string{path})
	if err != nil {
		return err
	}
	day := parts[0].Header.At
	for _, p := range parts {
		if p.Header.At.Before(day) {
			day = p.Header.At
		}
	}
	day = day.UTC().Truncate(24 * time.Hour)
	v := f.newViewer(write)
	var limits []string
	var shown uint64 // index of the log
	var sources []iter.Seq[sim.Record]
	for _, l := range recording.Lives(parts) {
		sources = append(sources, recordsOf(l, day, &shown, func(out *recording.Outcome, err error) {
			limits = append(limits, limitsOf(l, out, err)...)
		}))
	}
	for r := range merged(sources) {
		v.add(r)
		if v.done || cmd.Context().Err() != nil {
			break
		}
	}
	switch {
	case cmd.Context().Err() != nil:
		return errStopped
	case v.seen == 0:
		return errors.New(strings.Join(limits, "\n"))
	}
	printLimits(cmd.ErrOrStderr(), limits)
	v.explain(cmd.ErrOrStderr())
	return nil
}

// recordsOf replays a recorded agent and yields its records. The effects of a log entry are
// printed once, for the first server that applies an entry beyond those shown.
func recordsOf(
	l *recording.Life, day time.Time, shown *uint64, ended func(*recording.Outcome, error),
) iter.Seq[sim.Record] {
	return func(yield func(sim.Record) bool) {
		ended(l.Replay(recording.Options{
			Release:       usage.Release(version),
			AllowPlayback: true,
			Each: func(s recording.Step) bool {
				r := sim.Record{
					Step:   s.N,
					Cause:  s.Cause,
					At:     s.At.Sub(day),
					Kind:   sim.Delivered,
					Member: l.Member,
					Actor:  s.Actor,
					What:   s.Name,
					Data:   s.Message,
				}
				if !yield(r) {
					return false
				}
				entry, ok := s.Message.(store.Committed)
				if ok && entry.Index <= *shown {
					return true // already shown for another server
				} else if ok {
					*shown = entry.Index
				}
				for _, event := range s.Events {
					if _, ok := event.(actors.StateHash); ok {
						continue
					}
					r.What = recording.NameOf(event)
					r.Cause = s.N
					r.Kind = sim.Emitted
					r.Data = event
					if !yield(r) {
						return false
					}
				}
				return true
			},
		}))
	}
}

// limitsOf says what is not shown of a recorded agent.
func limitsOf(l *recording.Life, out *recording.Outcome, err error) (limits []string) {
	if err != nil {
		return []string{lifeName(l) + ": " + err.Error()}
	}
	if d := out.Difference; d != nil {
		limits = append(limits, fmt.Sprintf("%s: nothing is shown after step %d, whose replay differs: see sim replay",
			lifeName(l), d.N))
	}
	if out.Playback != nil {
		limits = append(limits, fmt.Sprintf(
			"recorded by release %s: only the names of messages within a member are known",
			l.Parts[0].Header.Release,
		))
	}
	if out.Missing != "" {
		limits = append(limits, lifeName(l)+": the recording does not show "+out.Missing)
	}
	return limits
}

// printLimits prints each limit once.
func printLimits(w io.Writer, limits []string) {
	for i, limit := range limits {
		if !slices.Contains(limits[:i], limit) {
			fmt.Fprintln(w, limit)
		}
	}
}

// merged yields the records of all sources, ordered by time.
func merged(sources []iter.Seq[sim.Record]) iter.Seq[sim.Record] {
	type source struct {
		head sim.Record
		next func() (sim.Record, bool)
	}
	return func(yield func(sim.Record) bool) {
		var open []*source
		for _, seq := range sources {
			next, stop := iter.Pull(seq)
			defer stop()
			if head, ok := next(); ok {
				open = append(open, &source{head, next})
			}
		}
		for len(open) > 0 {
			first := 0
			for i, s := range open {
				if s.head.At < open[first].head.At {
					first = i
				}
			}
			if !yield(open[first].head) {
				return
			}
			var ok bool
			open[first].head, ok = open[first].next()
			if !ok {
				open = append(open[:first], open[first+1:]...)
			}
		}
	}
}
