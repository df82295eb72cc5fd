package supervisor

import (
	"log/slog"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/execution"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// bubble is a supervisor with fake processes in a synctest bubble. The machine can sleep: then its
// boot clock advances, but timers do not.
type bubble struct {
	*Supervisor
	slept atomic.Int64
}

// fakeProcess is an attempt that ends by KILL, or by TERM if heeds.
type fakeProcess struct {
	exitsOnTerm bool
	ended       func(task.Exit)
	once        sync.Once // it exits once, however often it is signalled
}

func (s *fakeProcess) Term() bool {
	if s.exitsOnTerm {
		s.end(exitForced)
	}
	return true
}
func (s *fakeProcess) Kill() { s.end(128 + 9) }

func (s *fakeProcess) end(code int) { s.once.Do(func() { go s.ended(task.Exit{Code: code}) }) }

func newBubble(t *testing.T) *bubble {
	dir := t.TempDir()
	kept, err := spool.Create(filepath.Join(dir, "spool"))
	if err != nil {
		t.Fatal(err)
	}
	attempt := func(heeds bool) task.Planner {
		return func(*orrerypb.RunAttempt, *supervisorpb.Settings) (task.Plan, error) {
			return task.Plan{Start: func(_ *task.Output, ended func(task.Exit)) (task.Task, error) {
				return &fakeProcess{exitsOnTerm: heeds, ended: ended}, nil
			}}, nil
		}
	}
	j := reopen(t, filepath.Join(dir, "journal"))
	t.Cleanup(j.close)
	b := &bubble{
		Supervisor: newSupervisor(
			"r1",
			slog.New(slog.DiscardHandler),
			map[string]task.Planner{"heeds": attempt(true), "ignores": attempt(false)},
			j,
			kept,
			time.Hour,
		),
	}
	began := time.Now()
	b.boot = func() time.Duration { return time.Since(began) + time.Duration(b.slept.Load()) }
	return b
}

// order runs f like an order from an agent.
func (b *bubble) order(f func()) {
	b.mu.Lock()
	f()
	b.mu.Unlock()
	synctest.Wait()
}

func (b *bubble) run(fence uint64, executor string, timeout, grace time.Duration) {
	b.order(func() {
		b.start(&supervisorpb.Start{
			Run: &orrerypb.RunAttempt{
				Attempt:  &orrerypb.AttemptRef{Execution: fence, N: 1, Fence: fence},
				Job:      "job",
				Executor: executor,
			},
			Leased: true, TimeoutNs: int64(timeout), GraceNs: int64(grace),
		})
	})
}

// reason is why an attempt has ended; "runs" while it does.
func (b *bubble) reason(fence execution.Fence) execution.Reason {
	time.Sleep(syncInterval) // an end may wait for the journal
	synctest.Wait()
	b.mu.Lock()
	defer b.mu.Unlock()
	if p := b.processes[fence]; p.step == ended {
		return p.result.Reason
	}
	return "runs"
}

func (b *bubble) over() {
	b.order(func() { b.stopping = true; b.checkIdle() })
	b.order(func() {})
}

// No attempt outlives its lease, whether its machine is awake or sleeps meanwhile.
func TestLeaseExpiresWhileMachineSleeps(t *testing.T) {
	for name, sleeps := range map[string]bool{"asleep": true, "awake": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBubble(t)
				defer b.over()
				const lease, grace = 10 * time.Minute, 20 * time.Second
				b.order(func() { b.setLease(lease) })
				b.run(1, "heeds", 0, grace)
				b.run(2, "ignores", 0, grace)
				time.Sleep(time.Minute)
				if sleeps {
					b.slept.Add(int64(lease - grace - 2*time.Minute))
					time.Sleep(time.Minute - time.Second)
				} else {
					time.Sleep(lease - grace - time.Minute - time.Second)
				}
				if one, two := b.reason(1), b.reason(2); one != "runs" || two != "runs" {
					t.Fatalf("ended a second before TERM was due: %q, %q", one, two)
				}
				time.Sleep(time.Second + leaseCheckInterval)
				if one, two := b.reason(1), b.reason(2); one != execution.ReasonCutOff || two != "runs" {
					t.Fatalf("after TERM: %q, %q; want cut_off of the one that heeds it", one, two)
				}
				if sleeps {
					b.slept.Add(int64(grace))
					time.Sleep(leaseCheckInterval)
				} else {
					time.Sleep(grace)
				}
				if two := b.reason(2); two != execution.ReasonCutOff {
					t.Errorf("after the end of the lease: %q", two)
				}
			})
		})
	}
}

func TestRunTimeIgnoresTheWallClock(t *testing.T) {
	for _, jump := range []time.Duration{4 * time.Hour, -4 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			b := newBubble(t)
			defer b.over()
			b.slept.Store(int64(time.Hour)) // the machine has been up for a while
			b.order(func() { b.setLease(2 * time.Hour) })
			b.run(1, "heeds", time.Minute, time.Second)
			b.order(func() { b.now = func() time.Time { return time.Now().Add(jump) } })
			time.Sleep(time.Minute)
			if reason := b.reason(1); reason != execution.ReasonTimeout {
				t.Fatalf("after its timeout: %q", reason)
			}
			if r := b.processes[1].result; r.Finished.Sub(r.Started) != time.Minute {
				t.Errorf("a minute with a jump by %v took %v", jump, r.Finished.Sub(r.Started))
			}
		})
	}
}

// done is an attempt that has already exited when it is terminated.
type done struct{}

func (done) Term() bool { return false }
func (done) Kill()      {}

// An attempt that is stopped while it starts, but exits before the signal, keeps its own result.
func TestStopAfterExitKeepsResult(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBubble(t)
		defer b.over()
		b.order(func() { b.setLease(2 * time.Hour) })
		begins := make(chan struct{})
		b.executors["quick"] = func(*orrerypb.RunAttempt, *supervisorpb.Settings) (task.Plan, error) {
			return task.Plan{Start: func(_ *task.Output, ended func(task.Exit)) (task.Task, error) {
				<-begins
				go ended(task.Exit{})
				return done{}, nil
			}}, nil
		}
		b.run(1, "quick", 0, time.Second)
		b.order(func() { b.stop(b.processes[1], execution.ReasonUser) })
		close(begins)
		if why := b.reason(1); why != execution.ReasonNone {
			t.Errorf("it ended because of %q", why)
		}
	})
}

// Forgotten attempts are garbage collected, however long their timers had left.
func TestForgottenAttemptsAreFreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBubble(t)
		defer b.over()
		b.order(func() { b.setLease(1000 * time.Hour) })
		const attempts = 200
		var all []weak.Pointer[process]
		for fence := range uint64(attempts) {
			b.run(fence+1, "heeds", 100*time.Hour, 50*time.Hour)
			all = append(all, weak.Make(b.processes[execution.Fence(fence+1)]))
			b.order(func() { b.stop(b.processes[execution.Fence(fence+1)], execution.ReasonUser) })
			if why := b.reason(execution.Fence(fence + 1)); why != execution.ReasonUser {
				t.Fatal(why)
			}
			b.order(func() { b.forget(execution.Fence(fence + 1)) })
		}
		time.Sleep(40 * time.Hour) // timers that were stopped are dropped when no other comes before them
		time.Sleep(time.Minute)
		runtime.GC()
		kept := 0
		for _, p := range all {
			if p.Value() != nil {
				kept++
			}
		}
		if kept > 1 { // the last one may still be on a stack
			t.Errorf("%d of %d attempts are kept", kept, attempts)
		}
	})
}

// The first line of a failed attempt's record gives the reason.
func TestFailureLine(t *testing.T) {
	started := execution.Result{Started: time.Unix(1, 0)}
	attempt := func(executor string) *process {
		return &process{
			run:     &orrerypb.RunAttempt{Executor: executor},
			timeout: 90 * time.Minute,
			result:  started,
			out:     &task.Output{Masks: task.Masks{[]byte("hunter2")}},
		}
	}
	shell := attempt(option.ExecutorShell)
	call := attempt(option.ExecutorHTTP)
	waits := attempt(option.ExecutorShell)
	waits.result = execution.Result{}
	for want, c := range map[string]struct {
		p      *process
		reason execution.Reason
		e      task.Exit
	}{
		"":              {shell, execution.ReasonNone, task.Exit{Code: 1}},
		"exit status 7": {shell, execution.ReasonExit, task.Exit{Code: 7}},
		"exit status 127 (a command was not found)": {
			shell, execution.ReasonExit, task.Exit{Code: 127, Message: "exit status 127 (a command was not found)"},
		},
		"no program [redacted] here": {
			shell, execution.ReasonStartFailed, task.Exit{Message: " no program hunter2\nhere "},
		},
		"killed after its timeout of 1h30m": {shell, execution.ReasonTimeout, task.Exit{}},
		"aborted after its timeout of 1h30m: could not connect": {
			call, execution.ReasonTimeout, task.Exit{Step: "connect"},
		},
		"killed: it was cancelled":      {shell, execution.ReasonUser, task.Exit{}},
		"not started: it was cancelled": {waits, execution.ReasonUser, task.Exit{}},
		"asked to stop: a newer execution replaced it; it is still running as another user, whose processes this member cannot kill": {shell, execution.ReasonReplaced, task.Exit{Survived: true}},
	} {
		if got := c.p.failureLine(c.reason, c.e); got != want {
			t.Errorf("%s: %q\nwant %q", c.reason, got, want)
		}
	}
	got := shell.failureLine(execution.ReasonExit, task.Exit{Message: strings.Repeat("ä", task.MaxLine)})
	if len(got) > task.MaxLine || !strings.HasSuffix(got, "ä…") {
		t.Errorf("a long reason has %d bytes and ends in %q", len(got), got[len(got)-5:])
	}
	var seen []string
	for _, reason := range execution.Reasons {
		text := describeReason(reason)
		if text == "" || slices.Contains(seen, text) {
			t.Errorf("%s is described as %q, like another reason", reason, text)
		}
		seen = append(seen, text)
	}
}

// The next supervisor continues a detached attempt with the rest of its timeout, unless the machine has rebooted.
func TestDetachedAttemptIsResumed(t *testing.T) {
	for rebooted, want := range map[bool][2]execution.Reason{
		false: {"runs", execution.ReasonTimeout},
		true:  {execution.ReasonRestarted, execution.ReasonRestarted},
	} {
		synctest.Test(t, func(t *testing.T) {
			var cleanUps atomic.Int32
			detached := func(*orrerypb.RunAttempt, *supervisorpb.Settings) (task.Plan, error) {
				return task.Plan{
					CleanUp: func() error { cleanUps.Add(1); return nil },
					Start: func(_ *task.Output, ended func(task.Exit)) (task.Task, error) {
						return &fakeProcess{exitsOnTerm: true, ended: ended}, nil
					},
				}, nil
			}
			b := newBubble(t)
			b.executors["detached"] = detached
			b.order(func() { b.setLease(2 * time.Hour) })
			b.run(1, "detached", time.Minute, time.Second)
			time.Sleep(40 * time.Second)
			next := func() {
				b.order(func() { b.processes[1].step = ended }) // as if it had died: its timers do nothing
				j := reopen(t, b.journal.path)
				t.Cleanup(j.close)
				s := newSupervisor("r1", b.log, nil, j, b.spool, time.Hour)
				s.boot = b.boot
				s.resume(detached, rebooted)
				b = &bubble{Supervisor: s}
			}
			next()
			first := b.reason(1)
			time.Sleep(20 * time.Second)
			if got := [2]execution.Reason{first, b.reason(1)}; got != want || cleanUps.Load() != 1 {
				t.Errorf("rebooted %v: %q, want %q; %d clean-ups", rebooted, got, want, cleanUps.Load())
			}
			next() // the result stays, and the clean-up is repeated until it is forgotten
			if got := b.reason(1); got != want[1] || cleanUps.Load() != 2 {
				t.Errorf("rebooted %v: then %q; %d clean-ups", rebooted, got, cleanUps.Load())
			}
			b.over()
		})
	}
}

// A reboot does not end an attempt on another machine, and voids the end of its lease. The next lease counts.
func TestRemoteOutlivesReboot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var keeper task.Keeper
		remote := func(*orrerypb.RunAttempt, *supervisorpb.Settings) (task.Plan, error) {
			return task.Plan{
				CleanUp: func() error { return nil },
				Remote:  func(k task.Keeper) { keeper = k },
				Start: func(_ *task.Output, ended func(task.Exit)) (task.Task, error) {
					return &fakeProcess{exitsOnTerm: true, ended: ended}, nil
				},
			}, nil
		}
		b := newBubble(t)
		b.executors["remote"] = remote
		b.order(func() { b.setLease(b.boot() + time.Minute) })
		b.run(1, "remote", 0, time.Second)
		b.order(func() { b.setLeased(1, true) })
		if err := keeper.Save(task.Checkpoint{MayRun: true}); err != nil {
			t.Fatal(err)
		}
		for _, rebooted := range []bool{true, false} {
			b.order(func() { b.processes[1].step = ended }) // as if it had died
			j := reopen(t, b.journal.path)
			t.Cleanup(j.close)
			s := newSupervisor("r1", b.log, nil, j, b.spool, time.Hour)
			s.boot = b.boot
			s.resume(remote, rebooted)
			b = &bubble{Supervisor: s}
			time.Sleep(2 * time.Minute)
			if got := b.reason(1); got != "runs" || !keeper.Saved().MayRun {
				t.Errorf("rebooted %v: %q, checkpoint %v", rebooted, got, keeper.Saved())
			}
		}
		b.order(func() { b.setLease(b.boot() + time.Minute) })
		time.Sleep(2 * time.Minute)
		if got := b.reason(1); got != execution.ReasonCutOff {
			t.Errorf("after the next lease: %q", got)
		}
		b.over()
	})
}

// The permit of an attempt expires while its start is written to the journal. Only a new permit lets it begin.
func TestExpiredPermit(t *testing.T) {
	const later = int64(time.Hour)
	for name, test := range map[string]struct {
		then *supervisorpb.Permit // nil: the agent crashes
		want execution.Reason
	}{
		"renewed":   {&supervisorpb.Permit{UntilBootNs: later}, "runs"},
		"withdrawn": {&supervisorpb.Permit{UntilBootNs: later, Withdrawn: []uint64{1}}, execution.ReasonRefused},
		"no agent":  {nil, execution.ReasonRefused},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newBubble(t)
			defer b.Stop()
			agent := &session{queued: map[execution.Fence]bool{}, permit: time.Second}
			b.order(func() { b.agent = agent; b.setLease(time.Hour) })
			b.writes.Add(func() { time.Sleep(2 * time.Second) })
			b.run(1, "heeds", 0, time.Second)
			time.Sleep(time.Minute)
			if test.then == nil {
				b.detach(agent)
			} else {
				b.order(func() { b.setPermit(agent, test.then) })
			}
			got, begun := b.reason(1), false
			b.order(func() { begun = b.processes[1].begun })
			if got != test.want || begun != (got == "runs") {
				t.Errorf("%s: %q, begun: %t", name, got, begun)
			}
		})
	}
}

func TestTheAdviceForAMissingSecretNamesTheScope(t *testing.T) {
	for scope, want := range map[string]string{"": "`orrery secret set db`", "shop": "`orrery secret set db` and `--scope shop`"} {
		run := &orrerypb.RunAttempt{
			ExecutorConfig: map[string]string{"command": "true", "env": `PW={{secret "db"}}`},
			Confinement:    &orrerypb.Confinement{Scope: scope},
		}
		if _, err := filled(run, nil); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("in scope %q: %v", scope, err)
		}
	}
}
