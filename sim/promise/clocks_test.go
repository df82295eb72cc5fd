package promise

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestClocksDoNoHarm(t *testing.T) {
	const s = time.Second
	// fail makes the leader decide one due time by a clock that is ahead.
	fail := func(at, ahead time.Duration, change func(m *model)) func(*model) {
		return func(m *model) {
			m.with(backup, 95*s)
			m.until(at)
			r, state := m.state.Job("backup")
			head := time.Unix(0, state.GetNextNs())
			m.fire(r, schedule.Decision{Due: head, Fires: []schedule.FireTime{{Due: head}}, Next: head.Add(10 * s)})
			m.until(at + ahead + 60*s)
			if change != nil {
				change(m)
			}
		}
	}
	clocks := func(ahead ...time.Duration) func(*model) {
		return func(m *model) {
			for i, d := range ahead {
				m.Clocks = append(m.Clocks, Clock{Member: m.Members[i].Name, At: 90 * s, Offset: d})
			}
		}
	}
	stopped := func(from time.Duration, servers ...string) func(*model) {
		return func(m *model) {
			for _, name := range servers {
				m.Faults = append(m.Faults, Fault{Verb: "crash", Members: []string{name}, From: from, To: time.Hour})
			}
		}
	}
	// deadline makes an execution end this long after its deadline of ten minutes.
	deadline := func(late time.Duration) func(*model) {
		return func(m *model) {
			m.plan = func(string, *orrerypb.AttemptRef) plan { return plan{takes: time.Hour} }
			m.until(90 * s)
			m.put(job.Job{Name: "long", Executor: "shell", Deadline: 10*time.Minute + late})
			m.run("long")
			m.until(20 * time.Minute)
			for i := range m.Commits {
				for _, c := range m.Commits[i].Entry.GetCommands() {
					if put := c.GetPutJob(); put != nil {
						put.Job.DeadlineNs = int64(10 * time.Minute)
					}
				}
			}
		}
	}
	deaf := func(until time.Duration, change func(m *model)) func(*model) {
		return func(m *model) {
			m.with(backup, 95*s)
			m.idle(until)
			m.until(until + 30*s)
			if change != nil {
				change(m)
			}
		}
	}
	const early = "backup was decided for 00:01:40 at 00:01:35, 5s before it was due, although most clocks were correct"
	const late = "backup was due at 00:01:40 and decided at 00:02:20, 40s later, although only clocks were faulty"
	runCases(t, "clocks-do-no-harm", map[string]testCase{
		"all clocks are right":      {setup: func(m *model) { m.put(backup); m.heal() }, checks: 5},
		"slightly early is allowed": {setup: fail(98*s+500*time.Millisecond, 0, clocks(0, 0, 0)), checks: 10},
		"early, with good clocks":   {setup: fail(95*s, 5*s, clocks(0, 0, 0)), violation: early},
		"early, by one bad clock":   {setup: fail(95*s, 5*s, clocks(5*s, 0, 0)), violation: early},
		"by most of the clocks":     {setup: fail(95*s, 5*s, clocks(5*s, 5*s, 5*s)), checks: 10},
		"by a leader that just began": {
			setup:     fail(95*s, 5*s, func(m *model) { m.Leaders[0].From = 92 * s }),
			violation: early,
		},
		"during another fault": {
			setup: fail(95*s, 5*s, func(m *model) {
				m.Faults = []Fault{{Verb: "partition", From: 80 * s, To: 90 * s}}
			}),
			violation: early,
		},
		"decided again after a jump back": {setup: func(m *model) {
			m.state.Mutate("fire-without-check")
			m.with(backup, 75*s)
			m.fireNow("backup", fires(60*s))
			m.until(90 * s)
		}, violation: "backup was decided for 00:01:00 at 00:01:15 again, after it had been decided up to 00:01:10"},
		"a long time undecided":  {setup: deaf(140*s, clocks(0, time.Hour, 0)), violation: late},
		"most clocks were wrong": {setup: deaf(140*s, clocks(time.Hour, time.Hour, time.Hour)), checks: 10},
		"another fault was the cause": {
			setup:  deaf(140*s, func(m *model) { m.Faults = []Fault{{Verb: "drop", From: 96 * s, To: 130 * s}} }),
			checks: 10,
		},
		"a server's crash was the cause": {setup: deaf(140*s, stopped(96*s, "m1")), checks: 10},
		"a long outage of one server does not excuse it": {setup: deaf(240*s, stopped(20*s, "m1")),
			violation: "backup was due at 00:01:40 and decided at 00:04:00, 2m20s later"},
		"a long outage of two servers does": {setup: deaf(240*s, stopped(20*s, "m1", "m2")), checks: 10},
		"the scheduler was paused": {setup: func(m *model) {
			m.with(backup, 95*s)
			m.pause(true)
			m.until(140 * s)
			m.pause(false)
			m.until(170 * s)
		}, checks: 10},
		"an hour was left out by a jump ahead": {setup: func(m *model) {
			m.with(backup, 200*s)
			m.events(func(c *Commit, e *orrerypb.Event) []*orrerypb.Event {
				if c.At >= 120*s && (e.GetKind() == store.EventDecided || e.GetKind() == store.EventExecutionCreated) {
					return nil
				}
				return []*orrerypb.Event{e}
			})
		}, violation: "backup was due at 00:02:00 and was never decided, although only clocks were faulty"},
		"its deadline ended it": {setup: deadline(0), checks: 1},
		"its deadline ended it early": {setup: deadline(-5 * time.Minute),
			violation: "execution 1 of long was ended by its deadline of 10m0s at 00:06:30, 5m0s after its creation, although most clocks were correct"},
		"it outlived its deadline": {setup: deadline(5 * time.Minute),
			violation: "execution 1 of long had a deadline of 10m0s, which passed at 00:11:30, but kept running, although only clocks were faulty"},
	})
}

func TestClockPieces(t *testing.T) {
	h := &History{Clocks: []Clock{
		{Member: "m1", Offset: time.Second},
		{Member: "m2"},
		{Member: "m1", At: time.Minute, Offset: -time.Second, PPM: 500},
	}}
	pieces := h.clockOf("m1")
	if len(pieces) != 2 || pieces[0].to != time.Minute ||
		pieces[1].to != forever || !pieces[0].bad() || h.clockOf("m2")[0].bad() {
		t.Fatalf("%+v", pieces)
	}
	if got := pieces[1].ahead(time.Minute + 1000*time.Second); got != -500*time.Millisecond {
		t.Errorf("ahead by %v after a thousand seconds of drift", got)
	}
}
