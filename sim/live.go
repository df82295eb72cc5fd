package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
)

// Live is a run under the caller's control. Time advances only in [Live.Pass]; in between, the caller
// can inject faults, send requests and inspect the cluster. It is simulated like any run of [Run], and
// unrelated to the engine called live.
//
// It always stops at a whole millisecond, before any event of that instant. So the caller's actions can
// be written as lines of a scenario, which [Live.Scenario] returns. [Run] with that scenario and the same
// seed gives the same trace.
//
// Strike, Take, Ask and Pass must not be called from within the simulation, that is, from functions
// that receive answers or records. No method that changes the run may be called after Finish.
type Live struct {
	world      *World
	stop       func() bool
	adHoc      *client       // sends requests that no line of a scenario can express; nil until needed
	ranUntil   time.Duration // everything up to and including this time has run, in whole seconds until the end
	sentNow    bool          // a request was sent at the current time
	over       bool          // stopped or finished
	finishedAt time.Duration // when it finished

	given    *scenario.Scenario // the argument of Open
	seed     uint64
	injected []scenario.Fault // faults injected by the caller
	steps    []scenario.Step
	omitted  int // requests that no line can express
}

// Open creates the world of s with a seed and starts its members. No time has passed yet; the lines of s
// take effect at their times, as in a normal run. It returns an error if s cannot be run.
func Open(s *scenario.Scenario, seed uint64, opts Options) (*Live, error) {
	if err := Check(s); err != nil {
		return nil, err
	}
	w, err := newWorld(s.Clone(), seed, opts)
	if err != nil {
		return nil, err
	}
	for _, m := range w.members {
		m.start()
	}
	return &Live{world: w, stop: opts.Stop, given: s, seed: seed}, nil
}

// Now returns the virtual time since the start, in whole milliseconds.
func (l *Live) Now() time.Duration { return l.world.now }

// History returns what has happened so far. It grows as time passes and must not be
// changed.
func (l *Live) History() *promise.History { return l.world.history }

// Leader returns the name of the leader in the highest term, or "" if there is none.
func (l *Live) Leader() string { return l.world.leaderName() }

// Up reports whether the agent of a member runs, even if paused. It is false for unknown
// members.
func (l *Live) Up(member string) bool {
	m := l.world.named[member]
	return m != nil && m.up()
}

// Read answers a read-only request from the committed log, like [store.State.Answer]:
// immediately, without a client, the network or a server that may be behind. The result is
// shared and must not be changed.
func (l *Live) Read(r *orrerypb.Request) *orrerypb.Response { return l.world.replica.Answer(r) }

// Pass advances virtual time by d, rounded up to whole milliseconds, and stops before any event of the
// new instant. It returns false if the run ended earlier: the scenario's length was reached, the core was
// healed, or Options.Stop returned true.
func (l *Live) Pass(d time.Duration) bool {
	w := l.world
	end := wholeMillisecond(w.now + max(d, 0))
	last := min(end, w.scenario.Lasts)
	if l.over || w.nemesis.Stopped() {
		return false
	}
	if last > w.now {
		l.sentNow = false
		if !l.upTo(last) {
			return false
		}
	}
	return end == last
}

func wholeMillisecond(d time.Duration) time.Duration {
	return (d + time.Millisecond - 1) / time.Millisecond * time.Millisecond
}

// upTo runs everything before a time and stops there.
func (l *Live) upTo(end time.Duration) bool {
	w := l.world
	for l.ranUntil+time.Second < end {
		if !l.until(l.ranUntil + time.Second) {
			return false
		}
		if w.nemesis.Stopped() {
			return false
		}
	}
	if !w.runGuarded(end-1, l.stop) {
		l.over = true
		return false
	}
	w.now = end
	return !w.nemesis.Stopped()
}

// until runs up to and including a time, or to the end of the second in which the core was
// healed, and samples the world every second. It returns false if it was stopped.
func (l *Live) until(end time.Duration) bool {
	w := l.world
	for l.ranUntil < end && !(w.nemesis.Stopped() && l.ranUntil >= w.history.Healed) {
		next := min(l.ranUntil+time.Second, end)
		if !w.runSecond(next, l.stop) {
			l.over = true
			return false
		}
		l.ranUntil = next
	}
	return true
}

// Strike injects a fault now; its own time is ignored. hit is false if no member matches,
// for example if there is no leader. It returns an error if the fault is not possible in
// this world.
func (l *Live) Strike(f scenario.Fault) (hit bool, err error) {
	w := l.world
	if err := l.ready(); err != nil {
		return false, fmt.Errorf("%s: %w", f, err)
	}
	f.When = scenario.When{Kind: scenario.At, Span: scenario.Exactly(w.now)}
	f.Line = 0
	if err := l.checkFault(f); err != nil {
		return false, fmt.Errorf("%s: %w", f, err)
	}
	line := w.nemesis.Add(f, w.stream(fmt.Sprintf("strike/%d", len(w.nemesis.Lines))))
	done := len(w.nemesis.Injected)
	w.current = 0
	w.nemesis.Strike(line)
	injected := w.nemesis.Injected[done:]
	l.injected = append(l.injected, injected...)
	for len(w.urgent) > 0 {
		w.step(w.now)
	}
	return len(injected) > 0, nil
}

// ready returns an error if the run is over. If lines of the scenario or a client have
// something scheduled for the current time, it first lets a millisecond pass, because the
// order of events within one moment cannot be expressed in a scenario.
func (l *Live) ready() error {
	for (l.sentNow || l.worldTimerDue()) && l.Pass(time.Millisecond) {
	}
	switch {
	case l.over:
		return errors.New("the run is over")
	case l.world.nemesis.Stopped():
		return errors.New("the core was healed; nothing can be done after that")
	}
	return nil
}

// worldTimerDue reports whether a timer of the world itself, not of a member, is due now.
func (l *Live) worldTimerDue() bool {
	return slices.ContainsFunc(l.world.queue.timers, func(t *timer) bool {
		return t.at == l.world.now && t.lane == nil && t.fire != nil
	})
}

func (l *Live) checkFault(f scenario.Fault) error {
	switch {
	case f.Verb == scenario.Swarm:
		return errors.New("a swarm is drawn when the run starts, so it must be in the scenario")
	}
	s := l.given.Clone()
	s.Steps = append(s.Steps, l.steps...)
	s.Faults = append(s.Faults, l.injected...)
	s.Faults = append(s.Faults, f)
	return firstError(s.Check())
}

// Take performs a step now; its own time is ignored. Writing a job also sets the behavior
// of its processes. done receives the answer while time passes, or nil if the client gave
// up. It must not change the world, and may be nil.
func (l *Live) Take(st scenario.Step, done func(*orrerypb.Response)) error {
	w := l.world
	if err := l.ready(); err != nil {
		return fmt.Errorf("%s: %w", st.Verb, err)
	}
	st.When = scenario.When{Kind: scenario.At, Span: scenario.Exactly(w.now)}
	st.Line = 0
	s := l.given.Clone()
	s.Steps = append(s.Steps, l.steps...)
	s.Steps = append(s.Steps, st)
	if err := errors.Join(s.Check(), script.CheckJobs(s)); err != nil {
		return fmt.Errorf("%s %s: %w", st.Verb, st.Job+st.Definition.Name, firstError(err))
	}
	if s.UsesTriggers() && !l.given.UsesTriggers() {
		return fmt.Errorf("%s: members watch files and topics only if the scenario has such a job from the start", st)
	}
	if s.UsesRestores() && !l.given.UsesRestores() {
		return fmt.Errorf("%s: a restore is simulated only if the scenario saves a snapshot from the start", st)
	}
	w.history.Config = slowestConfig(s)
	l.sentNow = true
	l.steps = append(l.steps, st)
	w.current = 0
	st = st.Numbered(1)
	w.nemesis.perform(st, done)
	return nil
}

// firstError returns the first error without its file and line, which do not exist here.
func firstError(err error) error {
	if all, ok := errors.AsType[scenario.Errors](err); ok {
		return errors.New(all[0].Text)
	}
	return err
}

// Ask sends a request now. The client retries until it knows the result, or gives up after
// some seconds; done receives the last answer, as for Take. The request must not be
// changed afterwards. No line of a scenario can express such a request, so the scenario
// returned by Scenario differs from this run from here on.
func (l *Live) Ask(r *orrerypb.Request, done func(*orrerypb.Response)) error {
	if err := l.ready(); err != nil {
		return fmt.Errorf("ask: %w", err)
	}
	if l.adHoc == nil {
		l.adHoc = l.world.newClient("hand", 2*time.Second)
	}
	l.sentNow = true
	l.omitted++
	l.world.current = 0
	l.adHoc.ask(r, 0, done)
	return nil
}

// Omitted returns the number of requests that Scenario leaves out because no line can express them.
func (l *Live) Omitted() int { return l.omitted }

// Scenario returns the scenario given to Open, plus a line for each later fault and step, with its exact
// time and members. It ends now, or at the last time in any line. Its only seed is the one of this run.
func (l *Live) Scenario() *scenario.Scenario {
	s := l.given.Clone()
	s.Seeds = scenario.Seeds{First: l.seed, Last: l.seed}
	s.Faults = append(l.lines(), l.injected...)
	s.Steps = append(s.Steps, l.steps...)
	s.Lasts = l.end()
	return s
}

// Broken returns a promise about the jobs that held until the given time and is broken now, in the form
// of a scenario line. ok is false if there is none.
func (l *Live) Broken(held time.Duration) (p scenario.Promise, ok bool) {
	return script.Broken(l.given, l.world.history, held, l.world.now)
}

// lines returns the given lines. Lines with "about" depend on the length of the scenario, which
// has changed, so they are replaced by what they did.
func (l *Live) lines() []scenario.Fault {
	var lines []scenario.Fault
	for i, f := range l.given.Faults {
		if f.When.Kind == scenario.About && f.When.Span.Hi == 0 {
			lines = append(lines, l.world.nemesis.Lines[i].Struck...)
		} else {
			lines = append(lines, f)
		}
	}
	return lines
}

// end returns the end of a run that finishes now, but not before anything that lines have
// scheduled.
func (l *Live) end() time.Duration {
	if l.finishedAt > 0 {
		return l.finishedAt
	}
	end := max(l.world.now, time.Millisecond) // the length must not be 0
	for _, f := range l.given.Faults {
		end = max(end, f.When.Span.Lo, f.When.Span.Hi)
	}
	for _, st := range l.given.Steps {
		end = max(end, st.When.Span.Lo, st.When.Span.Hi)
	}
	for _, j := range l.given.Jobs {
		if j.Schedule.Kind == scenario.AtOnce {
			end = max(end, j.Schedule.At)
		}
	}
	return end
}

// Finish runs the remaining lines of the scenario, heals everything, lets the cluster settle and checks
// the promises.
func (l *Live) Finish() *Result { return l.finish(l.end()) }

func (l *Live) finish(end time.Duration) *Result {
	l.finishedAt = end
	completed := !l.over
	if completed {
		completed = l.until(end)
	}
	if completed {
		completed = l.world.healAndSettle(l.stop)
	}
	l.over = true
	return l.world.result(!completed)
}

// Close releases the resources of the world. The history remains valid.
func (l *Live) Close() { l.world.close() }
