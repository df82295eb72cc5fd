package sim

import (
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/logprobe"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// Result describes a run and its verdicts.
type Result struct {
	Scenario string
	Seed     uint64
	Hash     string // of the trace: equal hashes mean the same run
	Verdicts []promise.Verdict
	Kept     bool // all promises held or, with must-break, the expected ones broke
	MustFail bool
	Stopped  bool // ended early; checked up to that point
	Virtual  time.Duration
	Steps    uint64
	Messages uint64            // frames sent and messages processed
	Probes   map[string]uint64 // how often each was reached
	Faults   int
	Records  []Record // with Options.Keep

	// Schedule lists the faults that were injected, as lines of a scenario with exact times, members
	// and durations.
	Schedule []scenario.Fault
	// Reactions counts how often each reaction occurred, with Options.Cover. A reaction is an actor,
	// a message, and the types of messages and events that followed.
	Reactions map[string]uint64
	History   *promise.History
	// Omissions lists what the scenario asks for and did not happen. They do not affect Kept.
	Omissions []script.Omission
}

// calmMargin is how long a run continues beyond the limit of the promise calm, so that there is a calm period to check.
const calmMargin = 30 * time.Second

// Check returns an error, with file and line, for jobs, zones, releases, knobs and probes that are valid in the
// language but not in the product.
func Check(s *scenario.Scenario) error {
	if err := script.CheckJobs(s); err != nil {
		return err
	}
	known, probes := KnobNames(), Probes()
	var errs []error
	for _, k := range s.Knobs {
		if !slices.Contains(known, k.Name) {
			errs = append(errs, fmt.Errorf("%s:%d: unknown knob %q (knobs are %v)", s.Name, k.Line, k.Name, known))
		}
	}
	for _, e := range s.Expects {
		if !probes.Has(e.Probe) && !logprobe.Is(e.Probe) {
			errs = append(errs, fmt.Errorf("%s:%d: unknown probe %q; sim coverage lists them", s.Name, e.Line, e.Probe))
		}
	}
	return errors.Join(errs...)
}

// Run runs s with a seed and checks the promises. It returns an error only if s cannot be run; broken
// promises are in the Result.
func Run(s *scenario.Scenario, seed uint64, opts Options) (*Result, error) {
	l, err := Open(s, seed, opts)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	return l.finish(s.Lasts), nil
}

// healAndSettle heals everything and lets the cluster settle. It returns false if it was stopped.
func (w *World) healAndSettle(stop func() bool) bool {
	if !w.nemesis.Stopped() {
		w.nemesis.Heal(nil)
		w.nemesis.stop()
	}
	bound := promise.CalmBound(w.history.Config, w.jobs.Params(w.scenario, string(scenario.Calm)))
	settled, end := w.now+bound, w.now+bound+calmMargin
	if len(w.history.Incidents.Receivers) > 0 {
		end = max(end, w.now+promise.IncidentsBound+calmMargin)
	}
	for w.now < end {
		if w.now >= settled {
			w.dropCutOffFromCore()
		}
		w.sample()
		if !w.runSecond(min(w.now+time.Second, end), stop) {
			return false
		}
	}
	w.sample()
	return true
}

// maxSteps limits the steps in a second of virtual time. Ten thousand jobs due at the same time
// cause half a million; more than the limit is an endless loop, which would fill the memory.
const maxSteps = 2_000_000

// runSecond runs up to a second and then measures everything that has a bound. It returns false if the
// run is over.
func (w *World) runSecond(end time.Duration, stop func() bool) bool {
	completed := w.runGuarded(end, stop)
	w.measure()
	return completed
}

// runGuarded is runUntil for at most a second. It ends the run if there is an endless loop.
func (w *World) runGuarded(end time.Duration, stop func() bool) bool {
	limit := w.steps + maxSteps
	tooMuch := func() bool { return w.steps > limit }
	completed := w.runUntil(end, func() bool { return tooMuch() || (stop != nil && stop()) })
	if !completed && tooMuch() {
		w.history.Panics = append(w.history.Panics, promise.Panic{
			At:     w.now,
			Member: "world",
			Actor:  "clock",
			Reason: fmt.Sprintf("more than %d steps in a second of virtual time: there is an endless loop", maxSteps),
		})
	}
	return completed
}

// result checks the history.
func (w *World) result(stopped bool) *Result {
	h := w.history
	h.End = w.now
	h.Stopped = stopped
	h.Finish(w.replica)
	if w.knobs[knobCanary] {
		plantCanary(h)
	}
	if w.overAPI {
		h.FillIn()
	}
	w.nemesis.abandonSteps()
	r := &Result{
		Scenario:  w.scenario.Name,
		Seed:      w.seed,
		Hash:      w.trace.digest(),
		Stopped:   stopped,
		MustFail:  len(w.scenario.MustBreaks) > 0,
		Virtual:   w.now,
		Steps:     w.steps,
		Messages:  w.messages,
		Probes:    w.probes,
		Faults:    len(w.nemesis.Injected),
		Schedule:  w.nemesis.Injected,
		Records:   w.trace.records(),
		History:   h,
		Reactions: w.cover.reactions(),
		Omissions: w.nemesis.Omissions(w.scenario, h),
	}
	r.Verdicts, r.Kept = script.Judge(w.scenario, w.jobs, h, nil)
	return r
}

// plantCanary plants the canary, which the promises must catch: it changes the history so that the first due
// time is fired twice.
func plantCanary(h *promise.History) {
	for i := range h.Commits {
		c := &h.Commits[i]
		decided := slices.IndexFunc(c.Events, func(e *orrerypb.Event) bool { return e.GetKind() == store.EventDecided })
		if decided < 0 || decided+1 == len(c.Events) {
			continue
		}
		again := proto.CloneOf(c.Events[decided+1])
		again.Execution += 1 << 40
		c.Events = append(c.Events, c.Events[decided], again)
		return
	}
}

// staleBeats is how many heartbeats a result may wait for its acknowledgement: five for the commit, as in
// [promise.History.FillSample], and five for the reply.
const staleBeats = 10

// sample records the state of the cluster.
func (w *World) sample() {
	s := promise.Sample{At: w.now}
	for _, m := range w.members {
		core := w.history.InCore(m.name)
		if core {
			s.Stale += m.supervisor.Stale(staleBeats * w.history.Config.HeartbeatEvery)
		}
		if !m.server || !m.up() || (!core && m.lane.paused) {
			continue
		}
		if term, ok := m.agent.Leading(); ok {
			s.Leaders = append(s.Leaders, m.name)
			s.Term = max(s.Term, term)
		}
		applied := m.agent.Applied()
		s.MaxApplied = max(s.MaxApplied, applied)
		if !core {
			continue // not part of the cluster
		}
		if s.MinApplied == 0 || applied < s.MinApplied {
			s.MinApplied = applied
		}
		s.Mailboxes += m.agent.Waiting()
	}
	w.history.FillSample(w.replica, &s)
	w.history.Samples = append(w.history.Samples, s)
}

// stack returns the stack of a panic.
func stack() string { return string(debug.Stack()) }
