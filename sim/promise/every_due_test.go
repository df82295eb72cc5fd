package promise

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// backup is due every ten seconds.
var backup = job.Job{Name: "backup", Schedule: "@every 10s", Executor: "shell"}

// dropped is for model.events: it removes a kind of event of a job.
func dropped(kind string, when func(e *orrerypb.Event) bool) func(*Commit, *orrerypb.Event) []*orrerypb.Event {
	return func(_ *Commit, e *orrerypb.Event) []*orrerypb.Event {
		if e.GetKind() == kind && when(e) {
			return nil
		}
		return []*orrerypb.Event{e}
	}
}

// changed is for model.events: f changes those of a kind.
func changed(kind string, f func(e *orrerypb.Event)) func(*Commit, *orrerypb.Event) []*orrerypb.Event {
	return func(_ *Commit, e *orrerypb.Event) []*orrerypb.Event {
		if e.GetKind() == kind {
			f(e)
		}
		return []*orrerypb.Event{e}
	}
}

// nthOfBackup is for model.events: f changes the n-th one of a kind, of the job backup.
func nthOfBackup(kind string, n int, f func(e *orrerypb.Event)) func(*Commit, *orrerypb.Event) []*orrerypb.Event {
	seen := 0
	return changed(kind, func(e *orrerypb.Event) {
		if e.GetJob() == "backup" {
			seen++
			if seen == n {
				f(e)
			}
		}
	})
}

func at(d time.Duration) int64 { return epoch.Add(d).UnixNano() }

func dueAt(d time.Duration) func(*orrerypb.Event) bool {
	return func(e *orrerypb.Event) bool { return e.GetDueNs() == at(d) }
}

// fireNow makes the leader commit the given decision.
func (m *model) fireNow(name string, d schedule.Decision) {
	r, _ := m.state.Job(name)
	m.fire(r, d)
}

func due(d time.Duration) time.Time { return epoch.Add(d) }

func fires(ds ...time.Duration) schedule.Decision {
	d := schedule.Decision{Due: due(ds[0]), Next: due(ds[len(ds)-1] + 10*time.Second)}
	for _, f := range ds {
		d.Fires = append(d.Fires, schedule.FireTime{Due: due(f)})
	}
	return d
}

// silent keeps the leader from firing for a while, and then commits the given decision.
func silent(j job.Job, until time.Duration, d schedule.Decision) func(*model) {
	return func(m *model) {
		m.with(j, 5*time.Second)
		m.idle(until)
		m.fireNow(j.Name, d)
		m.heal()
	}
}

func misfires(policy schedule.Misfire) job.Job {
	j := backup
	j.Misfire = policy
	j.MisfireMax = 2
	return j
}

func TestEveryDueDecidedOnce(t *testing.T) {
	const s = time.Second
	span := func(reason execution.Reason, from, to time.Duration, fires ...schedule.FireTime) schedule.Decision {
		return schedule.Decision{
			Due: due(from), Skipped: schedule.Span{From: due(from), To: due(to), Reason: reason}, Fires: fires,
			Next: due(to + time.Duration(len(fires)+1)*10*s),
		}
	}
	caughtUp := func(d time.Duration) schedule.FireTime { return schedule.FireTime{Due: due(d), CatchUp: true} }
	plain := func(d time.Duration) schedule.FireTime { return schedule.FireTime{Due: due(d)} }

	runCases(t, "every-due-decided-once", map[string]testCase{
		"each is fired": {setup: func(m *model) { m.put(backup); m.heal() }, checks: 7},
		"what is due at the very end may be under way": {setup: func(m *model) {
			m.put(backup)
			m.Healed = s
			m.until(99 * s)
			m.idle(114 * s)
		}},
		"one was not decided when the run ended": {setup: func(m *model) {
			m.with(backup, 95*s)
			m.idle(140 * s)
		}, violation: "backup was due at 00:01:40 and has no decision; the run ended at 00:02:20"},
		"a run that was stopped owes nothing at its end": {setup: func(m *model) {
			m.with(backup, 95*s)
			m.deafFire = true
			m.Stopped = true
			m.until(140 * s)
		}},
		"one was passed over": {setup: silent(backup, 12*s, schedule.Decision{
			Due: due(10 * s), Fires: nil, Next: due(20 * s),
		}), violation: "backup was due at 00:00:10 and has no decision; a later one was decided at 00:00:20"},
		"an execution is missing from the log": {setup: func(m *model) {
			m.with(backup, 60*s)
			m.events(dropped(store.EventExecutionCreated, dueAt(30*s)))
		}, violation: "backup was due at 00:00:30 and has no decision"},
		"one was decided twice": {setup: func(m *model) {
			m.state.Mutate("fire-without-check")
			m.with(backup, 25*s)
			m.fireNow("backup", fires(20*s))
			m.until(26 * s)
		}, violation: "backup was fired for 00:00:20 at 00:00:25, which was decided before or is not due"},
		"one was fired that is not due": {setup: silent(backup, 16*s, fires(10*s, 15*s)),
			violation: "backup was fired for 00:00:15 at 00:00:16, which is not due by \"@every 10s\""},
		"one was fired early": {setup: silent(backup, 12*s, fires(10*s, 20*s)),
			violation: "backup at 00:00:12 was fired for 00:00:20, 8s before it was due"},
		"a disabled job owes nothing": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.toggle("backup", false)
			m.until(55 * s)
			m.toggle("backup", true)
			m.heal()
		}},
		"a disabled job fired": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.toggle("backup", false)
			m.events(func(c *Commit, e *orrerypb.Event) []*orrerypb.Event {
				if e.GetKind() != store.EventJobDisabled {
					return []*orrerypb.Event{e}
				}
				return []*orrerypb.Event{
					e,
					{Kind: store.EventDecided, Uid: e.Uid, AtNs: e.AtNs},
					{
						Kind:      store.EventExecutionCreated,
						Execution: 99,
						Uid:       e.Uid,
						Job:       e.Job,
						AtNs:      e.AtNs,
						DueNs:     at(30 * s),
					},
				}
			})
			m.until(30 * s)
		}, violation: "backup was fired for 00:00:30 at 00:00:25, while it was disabled"},
		"a deleted job owes nothing, nor does its name": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.drop("backup")
			m.until(47 * s)
			m.play(backup)
		}},
		"what was due before a delete is owed": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.drop("backup")
			m.events(dropped(store.EventExecutionCreated, dueAt(20*s)))
			m.until(40 * s)
		}, violation: "backup was due at 00:00:20 and has no decision; the job was deleted at 00:00:25"},
		"an edit keeps the phase": {setup: func(m *model) {
			m.with(backup, 25*s)
			edited := backup
			edited.Retry.Max = 3
			m.play(edited)
		}},
		"an edit of the schedule decides what was due before it": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.idle(33 * s)
			edited := backup
			edited.Schedule = "*/7 * * * * *"
			m.play(edited)
		}},
		"an edit lost what was due before it": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.idle(33 * s)
			edited := backup
			edited.Schedule = "*/7 * * * * *"
			m.put(edited)
			m.events(dropped(store.EventExecutionCreated, dueAt(30*s)))
			m.heal()
		}, violation: "backup was due at 00:00:30 and has no decision; the job was written at 00:00:33"},
		"a time that has just passed is decided": {setup: func(m *model) {
			m.until(35 * s)
			m.play(job.Job{Name: "launch", Schedule: "@at 2026-01-05T00:00:30Z"})
		}},
		"a time that has just passed is owed": {setup: func(m *model) {
			m.until(35 * s)
			m.deafFire = true
			m.play(job.Job{Name: "launch", Schedule: "@at 2026-01-05T00:00:30Z"})
		}, violation: "launch was due at 00:00:30 and has no decision"},
		"one that passed long ago is not": {setup: func(m *model) {
			m.with(backup, 100*s)
			m.play(job.Job{Name: "launch", Schedule: "@at 2026-01-05T00:00:30Z"})
		}},
		"while the scheduler is paused nothing is owed": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.pause(true)
			m.heal()
		}},
		"the scheduler was paused and resumed": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.pause(true)
			m.until(75 * s)
			m.pause(false)
			m.heal()
		}},
		"an edit settles while the scheduler is paused": {setup: func(m *model) {
			m.with(backup, 25*s)
			m.pause(true)
			m.until(75 * s)
			m.toggle("backup", false)
			m.pause(false)
			m.heal()
		}},
		"it fired while the scheduler was paused": {setup: func(m *model) {
			m.state.Mutate("ignore-pause")
			m.with(backup, 25*s)
			m.pause(true)
			m.until(31 * s)
			m.fireNow("backup", fires(30*s))
		}, violation: "backup at 00:00:31 was fired for 00:00:30 while the scheduler was paused"},
		"skipped for a pause that did not happen": {
			setup:     silent(backup, 62*s, span(execution.ReasonPaused, 10*s, 50*s, plain(60*s))),
			violation: "skipped due times up to 00:00:50 because of a pause, but there was none",
		},

		"once: the latest is caught up": {
			setup: silent(
				misfires(
					schedule.MisfireOnce,
				),
				62*s,
				span(execution.ReasonMisfire, 10*s, 40*s, caughtUp(50*s), plain(60*s)),
			),
		},
		"once: none is caught up": {
			setup: silent(
				misfires(schedule.MisfireOnce), 62*s, span(execution.ReasonMisfire, 10*s, 50*s, plain(60*s)),
			),
			violation: "skipped due times up to 00:00:50 and caught up 0; its misfire policy catches up 1",
		},
		"once: two are caught up": {
			setup: silent(
				misfires(schedule.MisfireOnce),
				62*s,
				span(execution.ReasonMisfire, 10*s, 30*s, caughtUp(40*s), caughtUp(50*s), plain(60*s)),
			),
			violation: "caught up 2 due times; its misfire policy allows 1",
		},
		"skip: one is caught up": {
			setup: silent(
				misfires(
					schedule.MisfireSkip,
				),
				62*s,
				span(execution.ReasonMisfire, 10*s, 40*s, caughtUp(50*s), plain(60*s)),
			),
			violation: "caught up 1 due times; its misfire policy allows 0",
		},
		"all: as many as it may": {
			setup: silent(
				misfires(schedule.MisfireAll),
				62*s,
				span(execution.ReasonMisfire, 10*s, 30*s, caughtUp(40*s), caughtUp(50*s), plain(60*s)),
			),
		},
		"all: fewer than it should": {
			setup: silent(
				misfires(
					schedule.MisfireAll,
				),
				62*s,
				span(execution.ReasonMisfire, 10*s, 40*s, caughtUp(50*s), plain(60*s)),
			),
			violation: "its misfire policy catches up 2",
		},
		"skipped, and it was hardly late": {
			setup:     silent(misfires(schedule.MisfireSkip), 62*s, span(execution.ReasonMisfire, 10*s, 60*s)),
			violation: "skipped due times up to 00:01:00 as misfires, but the last was 2s late",
		},
		"fired as if it were in time": {
			setup:     silent(misfires(schedule.MisfireSkip), 62*s, fires(10*s, 20*s, 30*s, 40*s, 50*s, 60*s)),
			violation: "was fired for 00:00:10 as if it were in time, 52s late; misfire_after is 10s",
		},
		"caught up, and it was hardly late": {
			setup: silent(
				misfires(schedule.MisfireOnce), 62*s, span(execution.ReasonMisfire, 10*s, 50*s, caughtUp(60*s)),
			),
			violation: "caught up 00:01:00, which was 2s late",
		},
		"beyond the window nothing is caught up": {
			setup: silent(windowed(), 62*s, span(execution.ReasonMisfire, 10*s, 50*s, plain(60*s))),
		},
		"caught up beyond the window": {
			setup:     silent(windowed(), 62*s, span(execution.ReasonMisfire, 10*s, 40*s, caughtUp(50*s), plain(60*s))),
			violation: "caught up 00:00:50, which was 12s late; its misfire window is 5s",
		},
		"skipped for no reason": {setup: silent(backup, 62*s, span("", 10*s, 40*s, caughtUp(50*s), plain(60*s))),
			violation: "skipped due times up to 00:00:40 with reason \"\", which no policy allows"},

		"overlap skips the one that finds another open": {setup: overlapping(job.Job{Overlap: job.OverlapSkip})},
		"overlap queues one and skips the next":         {setup: overlapping(job.Job{Overlap: job.OverlapQueue})},
		"overlap queues the latest": {
			setup: overlapping(job.Job{Overlap: job.OverlapQueue, QueueKeep: job.QueueKeepLatest}),
		},
		"overlap replaces": {
			setup: overlapping(job.Job{Overlap: job.OverlapReplace}),
		},
		"beyond a limit is a queue": {setup: overlapping(job.Job{MaxParallel: 1})},
		"skipped for an overlap that the job allows": {setup: func(m *model) {
			overlapping(job.Job{Overlap: job.OverlapQueue})(m)
			m.events(
				changed(store.EventSkipped, func(e *orrerypb.Event) { e.Reason = string(execution.ReasonOverlap) }),
			)
		}, violation: "with reason \"overlap\", which its policies do not allow"},
		"skipped for an overlap with nothing": {setup: func(m *model) {
			j := backup
			j.Overlap = job.OverlapSkip
			m.with(j, 35*s)
			m.events(func(c *Commit, e *orrerypb.Event) []*orrerypb.Event {
				if e.GetKind() == store.EventExecutionCreated && e.GetDueNs() == at(30*s) {
					skipped := &orrerypb.Event{
						Kind:      store.EventSkipped,
						Execution: e.Execution,
						Uid:       e.Uid,
						Job:       e.Job,
						Reason:    "overlap",
					}
					return []*orrerypb.Event{e, skipped}
				}
				return []*orrerypb.Event{e}
			})
		}, violation: "with reason \"overlap\", but no other was open"},

		"misfire_after defines late": {setup: func(m *model) {
			config := m.Config
			config.MisfireAfter = 30 * s
			m.ask(&orrerypb.Request{}, &orrerypb.Command_SetClusterConfig{
				SetClusterConfig: &orrerypb.SetClusterConfig{Config: wire.FromConfig(config)},
			})
			silent(backup, 35*s, fires(10*s, 20*s, 30*s))(m)
		}},
		"caught up while the scheduler was paused": {setup: func(m *model) {
			m.state.Mutate("ignore-pause")
			m.put(backup)
			m.pause(true)
			m.until(35 * s)
			m.fireNow("backup", schedule.Decision{
				Due:   due(10 * s),
				Fires: []schedule.FireTime{caughtUp(10 * s)},
				Next:  due(20 * s),
			})
		}, violation: "backup at 00:00:35 caught up 00:00:10 while the scheduler was paused"},
		"the order does not matter": {setup: func(m *model) {
			m.with(backup, 35*s)
			var late *orrerypb.Event
			m.events(func(_ *Commit, e *orrerypb.Event) []*orrerypb.Event {
				switch {
				case e.GetKind() == store.EventExecutionCreated && e.GetDueNs() == at(20*s):
					late = e
					return nil
				case e.GetKind() == store.EventExecutionCreated && e.GetDueNs() == at(30*s):
					late.AtNs = e.AtNs
					return []*orrerypb.Event{e, late}
				}
				return []*orrerypb.Event{e}
			})
		}, checks: 3},
		"a schedule that cannot be read was written": {setup: func(m *model) {
			m.put(backup)
			m.Commits[0].Entry.Commands[0].GetPutJob().Job.Schedule = "now and then"
		}, violation: "backup was written with a schedule that cannot be read"},
		"other jobs are not checked": {setup: func(m *model) {
			m.put(job.Job{Name: "quiet", Schedule: "@every 20s"})
			m.with(backup, 60*s)
			m.events(dropped(store.EventExecutionCreated, dueAt(30*s)))
		}, params: Params{Jobs: []string{"quiet"}}},
	})
}

func windowed() job.Job {
	j := misfires(schedule.MisfireOnce)
	j.MisfireWindow = 5 * time.Second
	return j
}

// overlapping is a job that takes longer than its interval.
func overlapping(j job.Job) func(*model) {
	return func(m *model) {
		j.Name = backup.Name
		j.Schedule = backup.Schedule
		j.Executor = backup.Executor
		m.plan = func(string, *orrerypb.AttemptRef) plan { return plan{takes: 25 * time.Second} }
		m.play(j)
	}
}

// withoutMember is a history in which backup finds no member from 95 s on. After the given time, a leader
// reports that for execution 10, which is due at 100 s; 0: never.
func withoutMember(misfire schedule.Misfire, after time.Duration, change func(m *model)) func(m *model) {
	const s = time.Second
	return func(m *model) {
		job := backup
		job.Misfire = misfire
		m.with(job, 95*s)
		m.choose = func(store.JobExecution, int) []string { return []string{""} } // assigns no member
		change(m)
		if after > 0 {
			m.until(100*s + after)
			m.assign(10, 0, 1)
		}
		m.until(200 * s)
	}
}

func TestUnplacedIsReportedOnlyAfterMisfireAfter(t *testing.T) {
	const s = time.Second
	runCases(t, "every-due-decided-once", map[string]testCase{
		"after misfire_after, and is skipped":    {setup: withoutMember(schedule.MisfireSkip, 11*s, func(*model) {})},
		"after misfire_after, and keeps waiting": {setup: withoutMember(schedule.MisfireOnce, 11*s, func(*model) {})},
		"after a moment, and is skipped for it": {
			setup:     withoutMember(schedule.MisfireSkip, s, func(*model) {}),
			violation: "execution 10 of backup was reported to have no member after 1s; it may wait 10s for one",
		},
		"skipped against its policy": {setup: func(m *model) {
			withoutMember(schedule.MisfireSkip, 9500*time.Millisecond, func(*model) {})(m)
			for _, c := range m.Commits {
				for _, command := range c.Entry.GetCommands() {
					if put := command.GetPutJob(); put != nil {
						put.Job.Misfire = uint32(schedule.MisfireOnce)
					}
				}
			}
		}, violation: `execution 10 of backup was skipped at 00:01:49.500 with reason "unplaced", which its policies do not allow`},
	})
}
