// Package supervisortest is the conformance suite for [actors.Supervisor]. Both implementations must
// pass it: the simulator's model, and the real supervisor with its processes.
package supervisortest

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Machine is the machine of a member. It runs one agent at a time, and none at first.
type Machine interface {
	// Boot starts an agent, and returns its supervisor and the processes found there. hear receives
	// the messages for the Executor: only during Until, and one at a time.
	Boot(hear func(msg any)) (actors.Supervisor, []actors.ProcessFound)

	// Crash ends the agent immediately, and nothing else.
	Crash()

	// PowerLoss ends everything immediately, and loses all data that is not on disk.
	PowerLoss()

	// Order returns the order for a process that behaves as described.
	Order(fence execution.Fence, p Process) *orrerypb.RunAttempt

	// Began returns how many processes have started under a fence, and Runs whether one runs now.
	Began(fence execution.Fence) int
	Runs(fence execution.Fence) bool

	// Now returns the clock of leases. Late is how late any event may be.
	Now() time.Duration
	Late() time.Duration

	// Until advances time and polls cond until it holds. It returns false if that takes longer than
	// within.
	Until(within time.Duration, cond func() bool) bool
}

// Process describes what a process does. The zero value succeeds immediately.
type Process struct {
	Missing     bool   // there is no such command
	Output      string // written first
	ExitCode    int
	Hangs       bool // does not end by itself
	IgnoresTERM bool
}

// Run runs the suite. with must call each test with a fresh machine.
func Run(t *testing.T, with func(t *testing.T, test func(t *testing.T, m Machine))) {
	for _, test := range []struct {
		promise string
		test    func(s *suite)
	}{
		{"the end of a process is reported with its result", testResults},
		{"the end of the output is kept", testOutput},
		{"a fence starts once", testStartsOnce},
		{"processes outlive the agent", testOutlive},
		{"nothing starts for a previous agent", testFormerAgent},
		{"results are kept until they are forgotten", testKept},
		{"reported results survive a power loss", testPower},
		{"TERM comes first, and KILL after the grace", testEnd},
		{"End ignores ended and unknown processes", testEndNothing},
		{"a process ends with its timeout", testTimeout},
		{"leased processes do not start without a lease", testNoLease},
		{"leased processes end with the lease", testLease},
		{"the latest lease counts", testLatestLease},
		{"a lease needs no agent", testLeaseWithoutAgent},
		{"a lease covers the processes of a previous agent", testInheritedLease},
	} {
		t.Run(test.promise, func(t *testing.T) {
			with(t, func(t *testing.T, m Machine) {
				s := &suite{T: t, machine: m, results: map[execution.Fence]execution.Result{}}
				s.boot()
				test.test(s)
			})
		})
	}
}

// patience is the timeout for anything that must happen, on a busy machine.
const patience = time.Minute

// suite is one test: a machine, and what its agents know.
type suite struct {
	*testing.T
	machine Machine
	results map[execution.Fence]execution.Result // reported or found

	// Of the current agent.
	actors.Supervisor
	found   []actors.ProcessFound
	asked   map[execution.Fence]int // how often the end of a process may be reported
	ended   map[execution.Fence]int // how often it was
	started map[execution.Fence]bool
}

func (s *suite) boot() {
	s.Helper()
	s.asked = map[execution.Fence]int{}
	s.ended = map[execution.Fence]int{}
	s.started = map[execution.Fence]bool{}
	s.Supervisor, s.found = s.machine.Boot(s.hear)
	for _, f := range s.found {
		fence := fenceOf(f.Run)
		s.asked[fence]++
		if f.Ended != nil {
			s.end(fence, *f.Ended)
		} else if _, over := s.results[fence]; over {
			s.Fatalf("%d has ended and is found running", fence)
		}
	}
}

// reboot has the next agent take over from one that crashes.
func (s *suite) reboot() {
	s.Helper()
	s.machine.Crash()
	s.boot()
}

func (s *suite) hear(msg any) {
	s.Helper()
	switch m := msg.(type) {
	case actors.ProcessStarted:
		s.started[m.Fence] = true
		if s.ended[m.Fence] > 0 {
			s.Fatalf("the start of %d is reported after its end", m.Fence)
		}
	case actors.ProcessEnded:
		s.ended[m.Fence]++
		if s.ended[m.Fence] > s.asked[m.Fence] {
			s.Fatalf("the end of %d is reported %d times, want at most %d", m.Fence, s.ended[m.Fence], s.asked[m.Fence])
		}
		s.end(m.Fence, m.Result)
	case message.HealthObserved: // a supervisor may take any time to answer
	default:
		s.Fatalf("the Executor received the unexpected message %T%+v", msg, msg)
	}
}

// end takes a result, which never changes.
func (s *suite) end(fence execution.Fence, r execution.Result) {
	s.Helper()
	if s.machine.Runs(fence) {
		s.Fatalf("%d runs, and is said to have ended: %+v", fence, r)
	}
	if before, again := s.results[fence]; again && !reflect.DeepEqual(before, r) {
		s.Fatalf("%d has ended with %+v, before it was %+v", fence, r, before)
	}
	s.results[fence] = r
}

// start starts a process that nothing ends but an order.
func (s *suite) start(fence execution.Fence, p Process) { s.order(fence, p, actors.StartProcess{}) }

func (s *suite) order(fence execution.Fence, p Process, o actors.StartProcess) {
	o.Run = s.machine.Order(fence, p)
	s.asked[fence]++
	s.Start(o)
}

// runs waits until processes run.
func (s *suite) runs(fences ...execution.Fence) {
	s.Helper()
	s.reaches(fmt.Sprintf("that %d run", fences), func() bool {
		return !slices.ContainsFunc(fences, func(f execution.Fence) bool { return !s.machine.Runs(f) })
	})
}

// wait waits for the end of a process to be reported or found.
func (s *suite) wait(fence execution.Fence) (r execution.Result) {
	s.Helper()
	s.reaches(fmt.Sprintf("the end of %d", fence), func() (ok bool) { r, ok = s.results[fence]; return ok })
	return r
}

// endsWith fails unless a process ends for a reason.
func (s *suite) endsWith(fence execution.Fence, reason execution.Reason) {
	s.Helper()
	if r := s.wait(fence); r.Reason != reason || r.Succeeded {
		s.Fatalf("%d ended with %+v, want reason %q", fence, r, reason)
	}
}

// heard waits until the orders so far were carried out, with a process that is ordered after them.
func (s *suite) heard(fence execution.Fence) {
	s.Helper()
	s.start(fence, Process{})
	s.wait(fence)
}

// never fails if a process has begun.
func (s *suite) never(fence execution.Fence) {
	s.Helper()
	if n, r := s.machine.Began(fence), s.results[fence]; n > 0 || !r.Started.IsZero() {
		s.Fatalf("%d processes began under %d, want none; its result is %+v", n, fence, r)
	}
}

func (s *suite) reaches(what string, cond func() bool) {
	s.Helper()
	if !s.machine.Until(patience, cond) {
		s.Fatalf("timed out after %v waiting for: %s", patience, what)
	}
}

func (s *suite) pass(d time.Duration) { s.machine.Until(d, func() bool { return false }) }

// dies waits for the end of a process, which may not be before or after its time.
func (s *suite) dies(fence execution.Fence, from, to time.Duration) {
	s.Helper()
	s.reaches(fmt.Sprintf("the end of %d", fence), func() bool { return !s.machine.Runs(fence) })
	if now := s.machine.Now(); now < from || now > to+s.machine.Late() {
		s.Fatalf("%d ended at %v, want %v to %v", fence, now, from, to)
	}
}

func fenceOf(run *orrerypb.RunAttempt) execution.Fence {
	return execution.Fence(run.GetAttempt().GetFence())
}

func testResults(s *suite) {
	s.start(1, Process{})
	s.start(2, Process{ExitCode: 3})
	s.start(3, Process{Missing: true})
	s.start(4, Process{Hangs: true})
	r := s.wait(1)
	if !r.Succeeded || r.Reason != execution.ReasonNone || r.ExitCode != 0 ||
		r.Started.IsZero() || r.Finished.Before(r.Started) {
		s.Errorf("a success is reported as %+v", r)
	}
	if r := s.wait(2); r.ExitCode != 3 {
		s.Errorf("exit code 3 is reported as %+v", r)
	}
	s.endsWith(2, execution.ReasonExit)
	if r := s.wait(3); r.ExitCode != 127 || !r.Started.IsZero() || s.started[3] {
		s.Errorf("what cannot be started is reported as %+v", r)
	}
	s.endsWith(3, execution.ReasonStartFailed)
	s.reaches("a report of the start", func() bool { return s.started[4] })
	s.runs(4) // a real process takes a moment to show itself
	if _, ended := s.results[4]; ended {
		s.Error("a process ended without an order")
	}
}

func testOutput(s *suite) {
	short, long := "one\ntwo\n", strings.Repeat("x", 20*execution.MaxChainOutput)+"end"
	s.start(1, Process{Output: short})
	s.start(2, Process{Output: long})
	if r := s.wait(1); string(r.Output) != short || r.Truncated {
		s.Errorf("%q is kept as %q, truncated %v", short, r.Output, r.Truncated)
	}
	if r := s.wait(2); string(r.Output) != long[len(long)-execution.MaxChainOutput:] || !r.Truncated {
		s.Errorf("of %d bytes %d are kept, which end in %q, truncated %v",
			len(long), len(r.Output), r.Output[max(0, len(r.Output)-5):], r.Truncated)
	}
}

func testStartsOnce(s *suite) {
	for range 3 {
		s.start(1, Process{Hangs: true})
		s.start(2, Process{})
	}
	s.runs(1)
	s.wait(2)
	for fence := execution.Fence(3); fence <= 4; fence++ {
		s.start(1, Process{Hangs: true})
		s.start(2, Process{})
		s.heard(fence)
		s.pass(100 * time.Millisecond) // a former supervisor may be slower
		s.reboot()
	}
	for fence := execution.Fence(1); fence <= 4; fence++ {
		if n := s.machine.Began(fence); n != 1 {
			s.Errorf("%d processes began under %d", n, fence)
		}
	}
}

func testOutlive(s *suite) {
	s.start(2, Process{Hangs: true})
	s.start(1, Process{ExitCode: 5})
	s.runs(2)
	s.wait(1)
	want := s.machine.Order(2, Process{Hangs: true})
	for range 3 {
		s.reboot()
		if len(s.found) != 2 || fenceOf(s.found[0].Run) != 1 || s.found[0].Ended == nil ||
			s.found[1].Ended != nil || !proto.Equal(s.found[1].Run, want) {
			s.Fatalf("found %+v, want the result of 1, and the order of 2, which runs", s.found)
		}
		s.runs(2)
	}
	s.End(2, execution.ReasonUser)
	s.endsWith(2, execution.ReasonUser)
}

func testFormerAgent(s *suite) {
	const each = 8
	var last execution.Fence
	for round := range 6 {
		first := last + 1
		for range each {
			last++
			s.start(last, Process{Hangs: true})
		}
		s.pass(time.Duration(round) * time.Millisecond) // some orders are on their way
		s.reboot()
		known := map[execution.Fence]bool{}
		for _, f := range s.found {
			known[fenceOf(f.Run)] = true
		}
		last++
		s.heard(last)
		for fence := first; fence < last; fence++ {
			if known[fence] {
				s.runs(fence)
			} else {
				s.never(fence)
			}
		}
	}
}

func testKept(s *suite) {
	for fence := execution.Fence(1); fence <= 3; fence++ {
		s.start(fence, Process{ExitCode: int(fence)})
		s.wait(fence)
	}
	s.start(4, Process{Hangs: true})
	s.runs(4)
	s.Forget(4) // which runs
	s.forget(2, 1, 3, 4)
	s.forget(3, 1, 4)
	s.End(4, execution.ReasonUser)
	s.endsWith(4, execution.ReasonUser)
	s.forget(1, 4)
	s.forget(4)
}

// forget has a fence forgotten, and fails unless the next agent finds exactly the rest. The order may be
// lost with an agent, so each of them gives it again.
func (s *suite) forget(fence execution.Fence, rest ...execution.Fence) {
	s.Helper()
	for wait := time.Millisecond; wait < patience; wait *= 2 {
		s.Forget(fence)
		s.pass(wait)
		s.reboot()
		var found []execution.Fence
		for _, f := range s.found {
			found = append(found, fenceOf(f.Run))
		}
		if slices.Equal(found, rest) {
			return
		}
		if !slices.Contains(found, fence) {
			s.Fatalf("found %d after %d was forgotten, want %d", found, fence, rest)
		}
	}
	s.Fatalf("%d is not forgotten", fence)
}

func testPower(s *suite) {
	const rounds = 5
	for fence := execution.Fence(1); fence <= rounds; fence++ {
		s.start(fence, Process{ExitCode: int(fence)})
		s.start(rounds+fence, Process{Hangs: true})
		s.runs(rounds + fence)
		s.wait(fence)
		s.machine.PowerLoss()
		if s.machine.Runs(rounds + fence) {
			s.Fatalf("%d survives a power loss", rounds+fence)
		}
		s.boot() // compares the results with the earlier ones
		if left := slices.DeleteFunc(s.found, func(f actors.ProcessFound) bool {
			// Processes ended by the power loss may be reported.
			return f.Ended != nil && f.Ended.Reason == execution.ReasonRestarted
		}); len(left) != int(fence) {
			s.Fatalf("found %+v, want the ends of 1 to %d", left, fence)
		}
	}
}

func testEnd(s *suite) {
	const grace = 500 * time.Millisecond
	s.order(1, Process{Hangs: true}, actors.StartProcess{Grace: patience})
	s.order(2, Process{Hangs: true, IgnoresTERM: true}, actors.StartProcess{Grace: grace})
	s.runs(1, 2)
	now := s.machine.Now()
	for _, reason := range []execution.Reason{execution.ReasonUser, execution.ReasonDeadline} { // the first counts
		s.End(1, reason)
		s.End(2, reason)
	}
	s.dies(2, now+grace, now+grace)
	s.endsWith(1, execution.ReasonUser)
	s.endsWith(2, execution.ReasonUser)
	s.start(3, Process{Hangs: true})
	s.End(3, execution.ReasonReplaced) // perhaps before it begins
	s.endsWith(3, execution.ReasonReplaced)
}

func testEndNothing(s *suite) {
	s.start(1, Process{})
	s.wait(1)
	s.End(1, execution.ReasonUser)
	s.SetLeased(1, true)
	s.End(2, execution.ReasonUser)
	s.SetLeased(2, true)
	s.Forget(2)
	s.start(2, Process{Hangs: true})
	s.runs(2)
	s.heard(3)
	s.pass(100 * time.Millisecond)
	if !s.machine.Runs(2) {
		s.Fatal("a process is ended by an order that came before it")
	}
	s.Forget(2) // which runs
	s.heard(4)
	s.End(2, execution.ReasonReplaced)
	s.endsWith(2, execution.ReasonReplaced)
	s.reboot() // compares the results with the earlier ones
}

func testTimeout(s *suite) {
	const timeout, grace = time.Second, 500 * time.Millisecond
	now := s.machine.Now()
	s.order(1, Process{Hangs: true}, actors.StartProcess{Timeout: timeout, Grace: grace})
	s.runs(1)
	s.dies(1, now+timeout, s.machine.Now()+timeout+grace)
	s.endsWith(1, execution.ReasonTimeout)
}

// leased is a process that ends with the lease.
func leased(grace time.Duration) actors.StartProcess {
	return actors.StartProcess{Leased: true, Grace: grace}
}

func testNoLease(s *suite) {
	const grace = time.Minute
	s.order(1, Process{}, leased(0))
	s.endsWith(1, execution.ReasonCutOff)
	s.SetLease(s.machine.Now() + grace)
	s.order(2, Process{}, leased(grace)) // TERM would be due
	s.endsWith(2, execution.ReasonCutOff)
	s.SetLease(s.machine.Now() + time.Hour)
	s.order(3, Process{}, leased(grace))
	if r := s.wait(3); !r.Succeeded {
		s.Errorf("under a lease it ended with %+v", r)
	}
	s.machine.PowerLoss()
	s.boot()
	s.order(4, Process{}, leased(0))
	s.endsWith(4, execution.ReasonCutOff)
	for _, fence := range []execution.Fence{1, 2, 4} {
		s.never(fence)
	}
}

func testLease(s *suite) {
	const grace = 500 * time.Millisecond
	s.SetLease(s.machine.Now() + time.Hour)
	s.order(1, Process{Hangs: true}, leased(grace))
	s.order(2, Process{Hangs: true, IgnoresTERM: true}, leased(grace))
	s.order(3, Process{Hangs: true, IgnoresTERM: true}, leased(patience))
	s.start(4, Process{Hangs: true})
	s.order(5, Process{Hangs: true}, leased(grace))
	s.runs(1, 2, 3, 4, 5)
	s.End(3, execution.ReasonUser) // whose grace is longer than the lease
	s.heard(6)
	s.SetLeased(5, false)
	until := s.machine.Now() + 2*time.Second
	s.SetLease(until)
	s.dies(1, until-grace, until)
	s.dies(2, until, until)
	s.dies(3, until, until)
	s.endsWith(1, execution.ReasonCutOff)
	s.endsWith(2, execution.ReasonCutOff)
	s.endsWith(3, execution.ReasonUser)
	s.pass(grace)
	if !s.machine.Runs(4) || !s.machine.Runs(5) {
		s.Error("the lease ended a process that was not leased")
	}
	s.SetLeased(5, true) // the lease is over
	s.endsWith(5, execution.ReasonCutOff)
}

func testLatestLease(s *suite) {
	s.SetLease(s.machine.Now() + time.Hour)
	s.order(1, Process{Hangs: true}, leased(0))
	s.runs(1)
	now := s.machine.Now()
	s.SetLease(now + 4*time.Second) // earlier
	s.heard(2)
	s.SetLease(now + 5*time.Second) // later
	s.dies(1, now+5*time.Second, now+5*time.Second)
	s.endsWith(1, execution.ReasonCutOff)

	s.SetLease(s.machine.Now() + time.Hour)
	s.order(3, Process{Hangs: true}, leased(0))
	s.runs(3)
	now = s.machine.Now()
	s.SetLease(now + 100*time.Millisecond) // shorter than any polling interval
	s.dies(3, now+100*time.Millisecond, now+100*time.Millisecond)
}

func testLeaseWithoutAgent(s *suite) {
	s.SetLease(s.machine.Now() + time.Hour)
	s.order(1, Process{Hangs: true}, leased(0))
	s.start(2, Process{Hangs: true})
	s.runs(1, 2)
	until := s.machine.Now() + 2*time.Second
	s.SetLease(until)
	s.heard(3)
	s.reboot() // of an agent that says nothing of a lease
	s.machine.Crash()
	s.dies(1, until, until)
	s.boot()
	s.endsWith(1, execution.ReasonCutOff)
	s.runs(2)
}

func testInheritedLease(s *suite) {
	s.SetLease(s.machine.Now() + time.Hour)
	s.order(1, Process{Hangs: true}, leased(0))
	s.order(2, Process{Hangs: true}, leased(0))
	s.start(3, Process{Hangs: true})
	s.runs(1, 2, 3)
	s.reboot()
	s.SetLeased(2, false)
	s.SetLeased(3, false)
	s.heard(4)
	until := s.machine.Now() + time.Second
	s.SetLease(until)
	s.dies(1, until, until)
	s.endsWith(1, execution.ReasonCutOff)
	s.runs(2, 3)
	s.reboot()
	s.SetLeased(3, true) // the lease is over
	s.endsWith(3, execution.ReasonCutOff)
	s.runs(2)
}
