package supervisor

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Recording the end of a call costs the cluster more than starting one. So while a burst starts, the ends of its first
// calls wait: for about as long as the others need.
const (
	quietPerCall = 500 * time.Microsecond
	maxQuiet     = 250 * time.Millisecond
)

// burst is the time in which the expected calls start.
type burst struct{ from, until time.Time }

// quietFor returns how long the end of an attempt waits before it is recorded.
func (b burst) quietFor(run *orrerypb.RunAttempt) time.Duration {
	if now := time.Now(); now.After(b.from) && orrery.IsCall(run.GetExecutor()) {
		return max(0, b.until.Sub(now))
	}
	return 0
}

// expect connects for the calls of a burst.
func (s *Supervisor) expect(o *orrerypb.ExpectCalls) {
	due, total := time.Now().Add(time.Duration(o.GetInNs())), 0
	for _, calls := range o.GetCalls() {
		total += int(calls.GetCount())
		run := &orrerypb.RunAttempt{
			Executor:       calls.GetExecutor(),
			ExecutorConfig: calls.GetOptions(),
			Confinement:    calls.GetConfinement(),
		}
		like := &process{run: run, settings: confined(s.settings, run)}
		go func() {
			if plan, err := s.plan(like); err == nil && plan.Connect != nil { // the attempts will report an error
				plan.Connect(int(calls.GetCount()), due)
			}
		}()
	}
	s.burst = burst{due, due.Add(min(time.Duration(total)*quietPerCall, maxQuiet))}
}
