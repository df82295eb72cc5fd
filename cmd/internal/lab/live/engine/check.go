//go:build linux

package engine

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// unsupported lists the verbs that are impossible with real processes, with the reason.
var unsupported = map[scenario.Verb]string{
	scenario.Skew:        "this machine has one clock",
	scenario.Drift:       "this machine has one clock",
	scenario.Jump:        "this machine has one clock",
	scenario.Slow:        "an agent cannot be made slow, only paused",
	scenario.DiskSlow:    "the members share this machine's disk",
	scenario.DiskError:   "the members share this machine's disk",
	scenario.DiskRot:     "the members share this machine's disk",
	scenario.DiskHang:    "the members share this machine's disk",
	scenario.StartsHang:  "a supervisor can only be paused as a whole",
	scenario.StartsFail:  "the members share this machine's limits",
	scenario.OutOfMemory: "the members share this machine's memory",
	scenario.Narrow:      "local connections have no packets",
	scenario.Tear:        "the kernel does not lose a process's writes",
}

// events are those visible from outside the agents.
var events = []scenario.Event{
	scenario.Firing, scenario.Assigning, scenario.Losing, scenario.Starting, scenario.Finishing,
}

// Check returns an error that lists the lines of s that real agents do not support.
func Check(s *scenario.Scenario) error {
	var errs []error
	reject := func(line int, format string, args ...any) {
		errs = append(errs, fmt.Errorf("%s:%d: the live engine cannot %s", s.Name, line, fmt.Sprintf(format, args...)))
	}
	if !s.Starts.Equal(defaultStart) {
		errs = append(errs, fmt.Errorf("%s: the live engine cannot start at %s: it runs in real time",
			s.Name, s.Starts.Format(time.RFC3339)))
	}
	if n := s.Members.Servers + s.Members.Agents; n > live.MaxMembers {
		errs = append(errs, fmt.Errorf("%s: the live engine cannot have %d members: at most %d",
			s.Name, n, live.MaxMembers))
	}
	errs = append(errs, s.NeedsModel("the live engine"))
	if len(s.Remotes) > 0 {
		reject(s.Remotes[0].Line, "have remote workers: only the model and the sandbox can")
	}
	for _, p := range s.Promises {
		if p.Claim.Chain {
			reject(p.Line, "follow a chain: its processes do not record their parents")
		}
	}
	for _, k := range s.Knobs {
		reject(k.Line, "break %s: agents have no knobs", k.Name)
	}
	for _, f := range s.Faults {
		for _, verb := range verbsOf(f) {
			switch why, not := unsupported[verb]; {
			case not:
				reject(f.Line, "%s: %s", verb, why)
			case verb == scenario.DiskFull && os.Geteuid() != 0:
				reject(f.Line, "%s: only root can give each member a separate disk", verb)
			}
		}
		when(f.When, f.Line, reject)
	}
	for _, step := range s.Steps {
		when(step.When, step.Line, reject)
	}
	return errors.Join(errs...)
}

// defaultStart is the start of scenarios that set none.
var defaultStart = time.Date(2026, time.January, 5, 0, 0, 0, 0, time.UTC)

func verbsOf(f scenario.Fault) []scenario.Verb {
	switch {
	case f.Verb != scenario.Swarm:
		return []scenario.Verb{f.Verb}
	case len(f.Among) > 0:
		return f.Among
	}
	return scenario.FaultVerbs()
}

func when(w scenario.When, line int, reject func(int, string, ...any)) {
	if w.Kind == scenario.Upon && !slices.Contains(events, w.Event) {
		reject(line, "wait for %s, which only the model sees", w.Event)
	}
}

// limited shortens s by scaling the times and windows of faults and steps. Durations of faults and schedules
// of jobs do not change, because they were chosen to match time-outs.
func limited(s *scenario.Scenario, limit time.Duration) *scenario.Scenario {
	s = s.Clone()
	if limit <= 0 || limit >= s.Lasts {
		return s
	}
	part := float64(limit) / float64(s.Lasts)
	scale := func(d time.Duration) time.Duration { return time.Duration(float64(d) * part).Round(time.Millisecond) }
	sooner := func(w scenario.When) scenario.When {
		w.Span.Lo = scale(w.Span.Lo)
		w.Span.Hi = scale(w.Span.Hi)
		w.Every = scale(w.Every)
		return w
	}
	for i := range s.Faults {
		s.Faults[i].When = sooner(s.Faults[i].When)
	}
	for i := range s.Steps {
		s.Steps[i].When = sooner(s.Steps[i].When)
	}
	s.Lasts = limit
	return s
}
