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
	"github.com/orrery-scheduler/orrery/cmd/internal/recording"
	"github.com/orrery-scheduler/orrery/cmd/internal/usage"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/store"
)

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
	begin := make([]byte, len(recording.Word))
	_, err = io.ReadFull(f, begin)
	return err == nil && string(begin) == recording.Word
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
	v := &viewer{flags: f, write: write, members: map[string]bool{}, actors: map[string]bool{}}
	if f.execution > 0 {
		v.execution = namesExecution(f.execution)
	}
	var limits []string
	var shown uint64 // index of the log
	var sources []iter.Seq[sim.Record]
	for _, l := range recording.Lives(parts) {
		sources = append(sources, recordsOf(l, day, &shown, func(out *recording.Outcome, err error) { limits = append(limits, limitsOf(l, out, err)...) }))
	}
	for r := range merged(sources) {
		if v.see(r); v.past || cmd.Context().Err() != nil {
			break
		}
	}
	switch {
	case cmd.Context().Err() != nil:
		return errStopped
	case v.seen == 0:
		return errors.New(strings.Join(limits, "\n"))
	}
	tellLimits(cmd.ErrOrStderr(), limits)
	v.explain(cmd.ErrOrStderr())
	return nil
}

// recordsOf replays a recorded agent and yields its records. The effects of a log entry are
// printed once, for the first server that applies an entry beyond those shown.
func recordsOf(l *recording.Life, day time.Time, shown *uint64, ended func(*recording.Outcome, error)) iter.Seq[sim.Record] {
	return func(yield func(sim.Record) bool) {
		ended(l.Replay(recording.Options{Release: usage.Release(version), Tell: true, Each: func(s recording.Step) bool {
			r := sim.Record{Step: s.N, Cause: s.Cause, At: s.At.Sub(day), Kind: sim.Delivered, Member: l.Member, Actor: s.Actor, What: s.Name, Data: s.Message}
			if !yield(r) {
				return false
			}
			entry, ok := s.Message.(store.Committed)
			if ok && entry.Index <= *shown {
				return true // already shown for another server
			} else if ok {
				*shown = entry.Index
			}
			for _, event := range s.Told {
				if _, ok := event.(actors.StateHash); ok {
					continue
				}
				r.Cause, r.Kind, r.What, r.Data = s.N, sim.Emitted, recording.NameOf(event), event
				if !yield(r) {
					return false
				}
			}
			return true
		}}))
	}
}

// limitsOf says what is not shown of a recorded agent.
func limitsOf(l *recording.Life, out *recording.Outcome, err error) (limits []string) {
	if err != nil {
		return []string{lifeName(l) + ": " + err.Error()}
	}
	if d := out.Difference; d != nil {
		limits = append(limits, fmt.Sprintf("%s: nothing is shown after step %d, whose replay differs: see sim replay", lifeName(l), d.N))
	}
	if out.Told != nil {
		limits = append(limits, fmt.Sprintf("recorded by release %s: of messages within a member only the names are known", l.Parts[0].Header.Release))
	}
	if out.Missing != "" {
		limits = append(limits, lifeName(l)+": it does not show "+out.Missing)
	}
	return limits
}

// tellLimits prints each limit once.
func tellLimits(w io.Writer, limits []string) {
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
			if open[first].head, ok = open[first].next(); !ok {
				open = append(open[:first], open[first+1:]...)
			}
		}
	}
}
