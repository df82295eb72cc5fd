package supervisor

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/option"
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

// afterQuiet calls record in a new goroutine, once the end of an attempt may be recorded.
func (b burst) afterQuiet(run *orrerypb.RunAttempt, record func()) {
	if now := time.Now(); now.After(b.from) && now.Before(b.until) && option.IsCall(run.GetExecutor()) {
		time.AfterFunc(b.until.Sub(now), record)
		return
	}
	task.Go(record)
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
		settings := confined(s.settings, run)
		go func() {
			plan, err := s.plan(&supervisorpb.Start{Run: run}, settings)
			if err == nil && plan.Connect != nil { // the attempts will report an error
				plan.Connect(int(calls.GetCount()), due)
			}
		}()
	}
	s.burst = burst{due, due.Add(min(time.Duration(total)*quietPerCall, maxQuiet))}
}
