package process

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/netsim/worldtest"
)

// TestPromises makes random requests to a supervisor whose agent crashes and whose machine loses power, and checks
// its guarantees after each step.
func TestPromises(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := &drive{machine: newMachine(rapid.Uint64().Draw(t, "seed")), delivered: map[execution.Fence]bool{}}
		fence := func() execution.Fence {
			return execution.Fence(rapid.IntRange(1, max(1, d.fences)).Draw(t, "fence"))
		}
		span := func(hi time.Duration) time.Duration {
			return time.Duration(rapid.Int64Range(0, int64(hi)).Draw(t, "span"))
		}
		t.Repeat(map[string]func(*rapid.T){
			"start": func(t *rapid.T) {
				d.fences++
				d.start(execution.Fence(d.fences), Plan{
					Takes:       span(5 * s),
					Hangs:       rapid.Bool().Draw(t, "hangs"),
					IgnoresTERM: rapid.Bool().Draw(t, "ignores TERM"),
					StartFails:  rapid.IntRange(0, 9).Draw(t, "start fails") == 0,
					ExitCode:    rapid.IntRange(0, 1).Draw(t, "code"),
				}, actors.StartProcess{
					Leased:  rapid.Bool().Draw(t, "leased"),
					Grace:   span(2 * s),
					Timeout: span(10 * s),
				})
			},
			"start again": func(*rapid.T) { d.startAgain(fence()) },
			"end":         func(*rapid.T) { d.machine.sup.End(fence(), "user") },
			"lease":       func(*rapid.T) { d.machine.sup.SetLease(d.machine.Now + span(8*s)) },
			"leased":      func(t *rapid.T) { d.machine.sup.SetLeased(fence(), rapid.Bool().Draw(t, "on")) },
			"forget":      func(*rapid.T) { d.forget(fence()) },
			"pass":        func(*rapid.T) { d.pass(t, span(3*s)) },
			"crash":       func(*rapid.T) { d.machine.down = true },
			"boot":        func(*rapid.T) { d.boot(t) },
			"power loss":  func(*rapid.T) { d.powerLoss(t) },
			"":            func(t *rapid.T) { d.checkInvariants(t) },
		})
	})
}

// drive is a machine with its history.
type drive struct {
	machine   *machine
	fences    int                      // fences issued so far
	delivered map[execution.Fence]bool // the agent was notified of the end
	heard     int                      // messages checked so far
}

func (d *drive) start(fence execution.Fence, plan Plan, o actors.StartProcess) {
	d.machine.order(fence, plan, o)
}

// startAgain repeats a known start, with a plan that would be noticed if it were used.
func (d *drive) startAgain(fence execution.Fence) {
	if p := d.machine.sup.processes[fence]; p != nil {
		d.machine.order(fence, p.plan, actors.StartProcess{Timeout: 1, Grace: 1})
	}
}

func (d *drive) forget(fence execution.Fence) {
	if d.delivered[fence] {
		d.machine.sup.Forget(fence)
		delete(d.delivered, fence)
	}
}

// pass lets time pass timer by timer.
func (d *drive) pass(t *rapid.T, span time.Duration) {
	limit := d.machine.Now + span
	for d.machine.Step(limit) {
		d.checkInvariants(t)
	}
	d.machine.Now = limit
}

func (d *drive) boot(t *rapid.T) {
	d.machine.down = false
	var last execution.Fence
	for _, f := range d.machine.sup.Found() {
		fence := execution.Fence(f.Run.GetAttempt().GetFence())
		if fence <= last {
			t.Fatalf("found %d after %d", fence, last)
		}
		last = fence
		if _, died := d.machine.died[fence]; f.Ended == nil && died && d.delivered[fence] {
			t.Fatalf("%d was reported as ended and is found running", fence)
		}
	}
}

func (d *drive) powerLoss(t *rapid.T) {
	d.machine.down = true
	d.machine.powerLoss()
	if n := d.machine.sup.Running(); n != 0 {
		t.Fatalf("%d processes outlived the power", n)
	}
	for fence := range d.machine.began {
		if _, ended := d.machine.died[fence]; !ended {
			t.Fatalf("%d ran during a power loss, and the history lacks its end", fence)
		}
	}
}

// checkInvariants checks the guarantees.
func (d *drive) checkInvariants(t *rapid.T) {
	for ; d.heard < len(d.machine.delivered); d.heard++ {
		d.hear(t, d.machine.delivered[d.heard])
	}
	known := d.machine.sup.processes
	for fence := range d.delivered {
		if p := known[fence]; p == nil || p.step != ended {
			t.Fatalf("%d was reported as ended, and the supervisor does not know it", fence)
		}
	}
	for fence, p := range known {
		if p.step == running && p.leased && d.machine.Now > d.machine.sup.until {
			t.Fatalf("%d is leased and runs at %v, the lease was until %v", fence, d.machine.Now, d.machine.sup.until)
		}
	}
	for fence, began := range d.machine.began {
		if len(began) > 1 || d.machine.asked[fence] > 1 {
			t.Fatalf("%d was started at %v, its plan asked for %d times", fence, began, d.machine.asked[fence])
		}
	}
}

func (d *drive) hear(t *rapid.T, msg any) {
	switch msg := msg.(type) {
	case actors.ProcessStarted:
		if len(d.machine.began[msg.Fence]) == 0 {
			t.Fatalf("%d was reported as started but never ran", msg.Fence)
		}
		if d.delivered[msg.Fence] {
			t.Fatalf("%d was reported as started after its end", msg.Fence)
		}
	case actors.ProcessEnded:
		if _, ended := d.machine.died[msg.Fence]; !ended && len(d.machine.began[msg.Fence]) > 0 {
			t.Fatalf("%d was reported as ended but still runs", msg.Fence)
		}
		if d.machine.sup.processes[msg.Fence] != nil {
			d.delivered[msg.Fence] = true
		}
	}
}

// TestSameSeedSameProcesses runs the same requests twice, and under another seed.
func TestSameSeedSameProcesses(t *testing.T) {
	worldtest.SameSeed(t, func(seed uint64) []string {
		m := newMachine(seed)
		var lines []string
		for i := range 300 {
			fence := execution.Fence(i + 1)
			m.sup.SetLease(m.Now + 3*s)
			m.order(fence, Plan{Takes: time.Duration(i%7) * s, IgnoresTERM: i%3 == 0}, leased(s))
			m.until(m.Now + 400*ms)
			m.sup.End(execution.Fence(i/2), "user")
			if i%50 == 49 {
				lines = append(lines, m.found())
				m.powerLoss()
			}
			lines = append(lines, fmt.Sprint(m.Now, m.began[fence], m.died[fence], m.heard()))
		}
		return lines
	})
}

// TestLatencies checks that slow latencies occur, and stay below a second.
func TestLatencies(t *testing.T) {
	sup := newMachine(1).sup
	for name, p := range map[string]latency{"start": startLatency, "note": recordLatency, "answer": answerLatency} {
		slow := 0
		for range 20_000 {
			switch took := sup.draw(p); {
			case took >= p.usual.Lo && took <= p.usual.Hi:
			case took >= p.slow.Lo && took <= p.slow.Hi && took < s:
				slow++
			default:
				t.Fatalf("%s took %v", name, took)
			}
		}
		if want := int(20_000 * uint64(p.slowPPM) / netsim.Million); slow < want/2 || slow > want*2 {
			t.Errorf("%s: %d of 20000 were slow, want about %d", name, slow, want)
		}
	}
}
