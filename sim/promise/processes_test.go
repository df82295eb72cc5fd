package promise

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// flaky always fails and has two retries.
var flaky = job.Job{
	Name: "flaky", Schedule: "@every 1m", Executor: "shell",
	Retry: job.Retry{Max: 2, Backoff: job.Backoff{Initial: 5 * time.Second}},
}

func fails(string, *orrerypb.AttemptRef) plan { return plan{takes: 2 * time.Second, exit: 3} }

// takes lets every process take a time.
func takes(d time.Duration) func(string, *orrerypb.AttemptRef) plan {
	return func(string, *orrerypb.AttemptRef) plan { return plan{takes: d} }
}

// silentFirst lets the member of each first attempt fall silent.
func silentFirst(kept bool) func(string, *orrerypb.AttemptRef) plan {
	return func(_ string, a *orrerypb.AttemptRef) plan {
		p := plan{takes: 40 * time.Second}
		if a.GetN() == 1 {
			p.lost = 10 * time.Second
			p.kept = kept
		}
		return p
	}
}

// process returns the process of an attempt, to be changed.
func (m *model) process(executionID execution.ID, slot, n int) *Process {
	id := execution.AttemptID{Execution: executionID, Slot: slot, N: n}
	i := slices.IndexFunc(m.Processes, func(p Process) bool { return p.Attempt == id })
	if i < 0 {
		m.t.Fatalf("attempt %v has no process", id)
	}
	return &m.Processes[i]
}

func TestOneAttemptAtATime(t *testing.T) {
	const s = time.Second
	retried := func(plan func(string, *orrerypb.AttemptRef) plan, change func(*model)) func(*model) {
		return func(m *model) {
			m.plan = plan
			m.with(flaky, 40*s)
			m.heal()
			if change != nil {
				change(m)
			}
		}
	}
	runCases(t, "one-attempt-at-a-time", map[string]testCase{
		"attempts follow each other":            {setup: retried(fails, nil), checks: 3},
		"a lost one is cut off before the next": {setup: retried(silentFirst(false), nil)},
		"at least once: a lost one may finish": {setup: func(m *model) {
			m.plan = silentFirst(true)
			j := flaky
			j.Executor = option.ExecutorHTTP
			m.play(j)
		}},
		"exclusive: a lost one kept running": {setup: retried(silentFirst(true), nil),
			violation: "attempt 1.0.2 of flaky was started on m1 at 00:01:1"},
		"at least once: the next began before the loss": {setup: func(m *model) {
			j := flaky
			j.Executor = option.ExecutorHTTP
			m.plan = fails
			m.play(j)
			m.process(1, 0, 1).Ended = m.process(1, 0, 2).Started + s
		}, violation: "while attempt 1.0.1 ran on m1 from 00:01:00.010 to"},
		"it still runs at the end": {setup: func(m *model) {
			m.plan = takes(time.Hour)
			m.play(flaky)
		}},
		"two still run at the end": {setup: retried(fails, func(m *model) {
			m.process(1, 0, 1).Ended = -1
		}), violation: "while attempt 1.0.1 ran on m1 from 00:01:00.010 on"},
		"touching is not overlapping": {setup: retried(fails, func(m *model) {
			m.process(1, 0, 1).Ended = m.process(1, 0, 2).Started
		})},
		"slots run concurrently": {setup: func(m *model) {
			j := flaky
			j.Targets = placement.TargetsAll
			m.play(j)
		}, checks: 5},
		"an attempt was started twice": {setup: retried(fails, func(m *model) {
			again := *m.process(1, 0, 3)
			again.Started = again.Ended + s
			again.Ended = again.Ended + 2*s
			m.Processes = append(m.Processes, again)
		}), violation: "attempt 1.0.3 of flaky was started on m1 at"},
		"an unassigned attempt": {setup: retried(fails, func(m *model) {
			m.process(1, 0, 3).Fence = 77
		}), violation: "under fence 77, which was never assigned to it"},
		"on another member than was assigned": {setup: retried(fails, func(m *model) {
			m.process(1, 0, 3).Member = "m2"
		}), violation: "on m2 at 00:01:17.994; it was assigned to m1"},
		"before it was committed": {setup: retried(fails, func(m *model) {
			p := m.process(1, 0, 1)
			p.Started -= s
		}), violation: "on m1 at 00:00:59.010; it was not committed before 00:01:00"},
		"two attempts under one fence": {setup: func(m *model) {
			m.state.Mutate("fence-reuse")
			m.with(backup, 30*s)
		}, violation: "attempts 1.0.1 and 2.0.1 of backup were assigned under the same fence, 1"},
		"other jobs are not checked": {setup: retried(fails, func(m *model) {
			m.with(backup, m.now+30*s)
			m.process(1, 0, 3).Fence = 77
		}), params: Params{Jobs: []string{"backup"}}},
	})
}

func TestNoOverlap(t *testing.T) {
	const s = time.Second
	slow := func(j job.Job, knob bool) func(*model) {
		return func(m *model) {
			if knob {
				m.state.Mutate("no-overlap-check")
			}
			overlapping(j)(m)
		}
	}
	runCases(t, "no-overlap", map[string]testCase{
		"skip":        {setup: slow(job.Job{Overlap: job.OverlapSkip}, false), checks: 3},
		"queue":       {setup: slow(job.Job{Overlap: job.OverlapQueue}, false), checks: 3},
		"replace":     {setup: slow(job.Job{Overlap: job.OverlapReplace}, false), checks: 3},
		"at most two": {setup: slow(job.Job{MaxParallel: 2}, false), checks: 3},
		"skip, broken": {
			setup:     slow(job.Job{Overlap: job.OverlapSkip}, true),
			violation: "execution 2 of backup ran on m1 at 00:00:20.010, while 1 ran on m1 from 00:00:10.010 to 00:00:35.010; its overlap policy was skip",
		},
		"queue, broken": {
			setup:     slow(job.Job{Overlap: job.OverlapQueue}, true),
			violation: "its overlap policy was queue",
		},
		"replace, broken": {
			setup:     slow(job.Job{Overlap: job.OverlapReplace}, true),
			violation: "its overlap policy was replace",
		},
		"at most two, broken": {
			setup:     slow(job.Job{MaxParallel: 2}, true),
			violation: "execution 3 of backup ran on m1 at 00:00:30.010, while 1 ran on m1 from 00:00:10.010 to 00:00:35.010; at most 2 may run concurrently, and 3 did",
		},
		"executions started under another policy continue": {setup: func(m *model) {
			m.plan = takes(35 * s)
			m.with(backup, 33*s)
			j := backup
			j.Overlap = job.OverlapSkip
			m.play(j)
		}, checks: 4},
		"a late retry of the older execution": {setup: func(m *model) {
			j := flaky
			j.Schedule = "@every 10s"
			j.Overlap = job.OverlapSkip
			m.plan = fails
			m.play(j)
			m.process(1, 0, 2).Started, m.process(1, 0, 2).Ended = 41*s, 43*s
			slices.SortStableFunc(m.Processes, func(a, b Process) int { return int(a.Started - b.Started) })
		}, violation: "while 1 ran on m1 from 00:00:41 to 00:00:43"},
		"a lost at-least-once attempt may finish beside the next": {setup: func(m *model) {
			m.plan = silentFirst(true)
			m.play(job.Job{
				Name:     "mail",
				Schedule: "@every 15s",
				Executor: option.ExecutorHTTP,
				Overlap:  job.OverlapSkip,
			})
		}},
		"a lost exclusive attempt must have ended": {setup: func(m *model) {
			m.plan = silentFirst(true)
			m.play(job.Job{Name: "copy", Schedule: "@every 15s", Executor: "shell", Overlap: job.OverlapSkip})
		}, violation: "execution 2 of copy ran on m1 at 00:00:30.010, while 1 ran on m1"},
		"a lost attempt may continue if its member was silent before the edit": {setup: func(m *model) {
			m.plan = silentFirst(true)
			j := job.Job{Name: "copy", Schedule: "@every 15s", Executor: "shell"}
			m.with(j, 20*s)
			j.Overlap = job.OverlapSkip
			m.put(j)
			m.plan = takes(s)
			m.heal()
		}, checks: 2},
		"a lost attempt must have ended if its member could learn of the edit": {setup: func(m *model) {
			m.plan = func(string, *orrerypb.AttemptRef) plan { return plan{takes: 80 * s, lost: 50 * s, kept: true} }
			j := job.Job{Name: "copy", Schedule: "@every 15s", Executor: "shell"}
			m.with(j, 20*s)
			j.Overlap = job.OverlapSkip
			m.put(j)
			m.plan = takes(s)
			m.heal()
		}, violation: "while 1 ran on m1"},
		"other jobs are not checked": {setup: func(m *model) {
			overlapping(job.Job{Overlap: job.OverlapSkip})(m)
			m.put(job.Job{Name: "quiet", Schedule: "@every 15s", Overlap: job.OverlapSkip})
			m.plan = takes(s)
			m.until(m.now + 30*s)
			m.process(1, 0, 1).Ended = -1
		}, params: Params{Jobs: []string{"quiet"}}},
	})
}

func TestRetriesBounded(t *testing.T) {
	const s = time.Second
	retried := func(knob string, change func(*model)) func(*model) {
		return func(m *model) {
			if knob != "" {
				m.state.Mutate(knob)
			}
			m.plan = fails
			m.with(flaky, 40*s)
			m.heal()
			if change != nil {
				change(m)
			}
		}
	}
	nth := func(kind string, n uint32, f func(*orrerypb.Event)) func(*model) {
		return func(m *model) {
			m.events(changed(kind, func(e *orrerypb.Event) {
				if e.GetAttempt().GetExecution() == 1 && e.GetAttempt().GetN() == n {
					f(e)
				}
			}))
		}
	}
	runCases(t, "retries-bounded", map[string]testCase{
		"two retries after their back-offs": {setup: retried("", nil), checks: 3},
		"retried after a loss": {setup: func(m *model) {
			m.plan = silentFirst(false)
			m.play(flaky)
		}, checks: 2},
		"unlimited": {
			setup:     retried("retry-for-ever", nil),
			violation: "attempt 1.0.4 of flaky was assigned at 00:01:39.185, but the job has 2 retries",
		},
		"at once": {
			setup:     retried("no-backoff", nil),
			violation: "attempt 1.0.2 of flaky was assigned at 00:01:02.020, 0s after attempt 1.0.1 was over; the back-off is ",
		},
		"at its stamps": {
			setup:     retried("", nth(store.EventAttemptAssigned, 2, func(e *orrerypb.Event) { e.AtNs -= int64(s) })),
			violation: "after attempt 1.0.1 was over; the back-off is",
		},
		"the clocks of two leaders differ": {setup: func(m *model) {
			m.plan = fails
			m.with(flaky, 65*s)
			m.elect("m2")
			m.heal()
			nth(store.EventAttemptAssigned, 2, func(e *orrerypb.Event) { e.AtNs -= int64(s) })(m)
		}, checks: 3},
		"the clock of the next leader is an hour behind": {setup: func(m *model) {
			m.plan = fails
			m.with(flaky, 65*s)
			m.elect("m2")
			m.heal()
			nth(store.EventAttemptAssigned, 2, func(e *orrerypb.Event) { e.AtNs -= int64(time.Hour) })(m)
		}, checks: 3},
		"after a success": {
			setup: retried("", nth(store.EventAttemptEnded, 1, func(e *orrerypb.Event) {
				e.Outcome = uint32(execution.OutcomeSucceeded)
			})),
			violation: "although attempt 1.0.1 had succeeded",
		},
		"after a loss that it does not retry": {setup: func(m *model) {
			j := flaky
			j.Retry.On = job.RetryOnFailure
			m.plan = fails
			m.play(j)
			nth(store.EventAttemptEnded, 1, func(e *orrerypb.Event) { e.Outcome = uint32(execution.OutcomeLost) })(m)
		}, violation: "although attempt 1.0.1 had been lost"},
		"after a loss that is the end": {setup: func(m *model) {
			j := flaky
			j.OnLost = job.OnLostFail
			m.plan = fails
			m.play(j)
			nth(store.EventAttemptEnded, 1, func(e *orrerypb.Event) { e.Outcome = uint32(execution.OutcomeLost) })(m)
		}, violation: "although attempt 1.0.1 had been lost"},
		"before the former had ended": {setup: retried("", func(m *model) {
			m.events(dropped(store.EventAttemptEnded, func(e *orrerypb.Event) bool {
				return e.GetAttempt().GetN() == 1
			}))
		}), violation: "before attempt 1.0.1 had ended or was declared lost"},
		"while the former ran": {setup: retried("", func(m *model) {
			m.process(1, 0, 1).Ended = m.process(1, 0, 2).Started + s
		}), violation: "and ran from 00:01:0"},
		"without the one before": {setup: retried("", func(m *model) {
			m.events(dropped(store.EventAttemptAssigned, func(e *orrerypb.Event) bool {
				return e.GetAttempt().GetN() == 2
			}))
		}), violation: "attempt 1.0.3 of flaky was assigned at"},
		"after a cancel": {setup: retried("", func(m *model) {
			m.events(func(c *Commit, e *orrerypb.Event) []*orrerypb.Event {
				if e.GetKind() == store.EventAttemptEnded && e.GetAttempt().GetN() == 1 {
					return []*orrerypb.Event{
						{Kind: store.EventCancelling, Execution: e.Execution, Uid: e.Uid, Job: e.Job, AtNs: e.AtNs},
						e,
					}
				}
				return []*orrerypb.Event{e}
			})
		}), violation: "after the execution was cancelled at 00:01:02.020"},
		"after a delete": {setup: retried("", func(m *model) {
			m.events(func(c *Commit, e *orrerypb.Event) []*orrerypb.Event {
				if e.GetKind() == store.EventAttemptEnded && e.GetAttempt().GetN() == 1 {
					return []*orrerypb.Event{e, {Kind: store.EventJobDeleted, Uid: e.Uid, Job: e.Job, AtNs: e.AtNs}}
				}
				return []*orrerypb.Event{e}
			})
		}), violation: "after the job was deleted at 00:01:02.020"},
	})
}

func TestTargetsRespected(t *testing.T) {
	placed := func(tags map[string]string, targets placement.Targets, change func(*model)) func(*model) {
		return func(m *model) {
			m.until(time.Second)
			m.play(job.Job{Name: "sweep", Schedule: "@every 20s", Tags: tags, Targets: targets, Executor: "shell"})
			m.until(m.now + time.Minute)
			if change != nil {
				change(m)
			}
		}
	}
	choose := func(members ...string) func(*model) {
		return func(m *model) {
			m.choose = func(store.JobExecution, int) []string { return members }
			placed(map[string]string{"role": "web:2"}, placement.TargetsOne, nil)(m)
		}
	}
	runCases(t, "targets-respected", map[string]testCase{
		"one of all": {setup: placed(nil, placement.TargetsOne, nil), checks: 6},
		"two of those that match": {
			setup:  placed(map[string]string{"role": "web:2"}, placement.TargetsOne, nil),
			checks: 9,
		},
		"as many as there are": {
			setup:  placed(map[string]string{"role": "work:7"}, placement.TargetsOne, nil),
			checks: 9,
		},
		"all that match": {
			setup:  placed(map[string]string{"role": "web"}, placement.TargetsAll, nil),
			checks: 12,
		},
		"a member that does not match": {
			setup: placed(map[string]string{"role": "web"}, placement.TargetsOne, func(m *model) {
				m.process(2, 0, 1).Member = "m5"
			}),
			violation: "attempt 2.0.1 of sweep ran on m5 at 00:00:41.010, which does not match map[role:web]",
		},
		"more than were asked for": {
			setup:     choose("m1", "m2", "m3"),
			violation: "execution 1 of sweep was started on 3 members at 00:00:21 ([m1 m2 m3]); 2 were requested",
		},
		"two slots on one member": {
			setup:     choose("m1", "m1"),
			violation: "execution 1 of sweep has two slots on m1",
		},
	})
}

func TestResultKept(t *testing.T) {
	const s = time.Second
	kept := func(change func(*model)) func(*model) {
		return func(m *model) {
			m.play(backup)
			change(m)
		}
	}
	real := func(f func(*Process)) func(*model) { return kept(func(m *model) { f(m.process(3, 0, 1)) }) }
	runCases(t, "result-kept", map[string]testCase{
		"of each":                {setup: kept(func(*model) {}), checks: 14},
		"of a failure":           {setup: func(m *model) { m.plan = fails; kept(func(*model) {})(m) }, checks: 14},
		"of one that comes late": {setup: func(m *model) { m.plan = silentFirst(false); m.put(flaky); m.heal() }},
		"of one that was killed": {
			setup: func(m *model) { m.plan = takes(20 * s); m.put(backup); m.until(12 * s); m.cancel(1); m.heal() },
		},
		"the output differs": {
			setup:     real(func(p *Process) { p.Result.Output = []byte("else") }),
			violation: "attempt 3.0.1 of backup was recorded at 00:00:31.020 with the output \"backup 3.1\" (10 bytes), but its process wrote \"else\" (4 bytes)",
		},
		"the output was cut": {
			setup:     real(func(p *Process) { p.Result.Truncated = true }),
			violation: "with the output",
		},
		"it had failed": {setup: real(func(p *Process) {
			p.Result.Succeeded = false
			p.Result.ExitCode = 3
			p.Result.Reason = execution.ReasonExit
		}), violation: "with the end \"succeeded\", but its process ended with \"exit 3\""},
		"it ran for longer": {
			setup:     real(func(p *Process) { p.Result.Finished = p.Result.Finished.Add(s) }),
			violation: "with a run of 1s, but its process ran for 2s",
		},
		"it kept running": {
			setup:     real(func(p *Process) { p.Ended = -1 }),
			violation: "as ended, but its process on m1 ran from 00:00:30.010 on",
		},
		"its machine lost power": {setup: real(func(p *Process) {
			p.PowerLost = true
			p.Result = execution.Result{}
		}), violation: "as succeeded, but its process died at 00:00:31.010 in a power loss on m1"},
		"its machine lost power after the report": {setup: real(func(p *Process) { p.PowerLost = true }), checks: 14},
		"no process ever ran": {
			setup:     kept(func(m *model) { m.Processes = m.Processes[:3] }),
			violation: "attempt 4.0.1 of backup was recorded at 00:00:41.020 as succeeded, but it never had a process",
		},
		"the outcome differs": {setup: kept(func(m *model) {
			m.events(changed(store.EventAttemptEnded, func(e *orrerypb.Event) {
				e.Outcome = uint32(execution.OutcomeFailed)
			}))
		}), violation: "with outcome 2, but its process succeeded"},
		"killed by a power loss": {setup: powerLoss(execution.ReasonRestarted), checks: 1},
		"a power loss recorded as an exit": {
			setup:     powerLoss(execution.ReasonExit),
			violation: "died at 00:00:10.510 in a power loss on m1",
		},
		"it ended on a member that was left broken": {setup: kept(func(m *model) {
			m.Core = []string{"m2", "m3"}
			m.Commits = slices.DeleteFunc(m.Commits, func(c Commit) bool {
				return c.Entry.Commands[0].GetFinish() != nil &&
					c.Entry.Commands[0].GetFinish().Items[0].Attempt.Execution == 2
			})
		}), checks: 1},
		"it was never committed": {setup: kept(func(m *model) {
			m.Commits = slices.DeleteFunc(m.Commits, func(c Commit) bool {
				return c.Entry.Commands[0].GetFinish() != nil &&
					c.Entry.Commands[0].GetFinish().Items[0].Attempt.Execution == 2
			})
		}), violation: "attempt 2.0.1 of backup ended on m1 at 00:00:21.010 (succeeded), but its result was never committed; the run ended at 00:01:15"},
		"it was committed and ignored": {setup: kept(func(m *model) {
			m.events(dropped(store.EventAttemptEnded, func(e *orrerypb.Event) bool { return e.GetExecution() == 2 }))
		}), violation: "the result of attempt 2.0.1 of backup was committed at 00:00:21.020 but not recorded"},
		"one that ends at the very end may be on its way": {setup: func(m *model) {
			m.plan = takes(105 * s)
			m.with(flaky, s)
			m.heal()
			m.until(165*s + travels)
		}},
	})
}

// powerLoss kills a process with its machine. Its member later reports the given reason.
func powerLoss(reason execution.Reason) func(*model) {
	return func(m *model) {
		m.with(backup, 10*time.Second+500*time.Millisecond+travels)
		p := m.process(1, 0, 1)
		delete(m.runs, uint64(p.Fence))
		p.Ended = m.now
		p.PowerLost = true
		p.Result = execution.Result{}
		m.until(15 * time.Second)
		m.finish(m.Commits[len(m.Commits)-1].Events[0].GetAttempt(), execution.Result{Reason: reason})
		m.until(19 * time.Second)
	}
}
