package promise

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func TestRevisionAtomic(t *testing.T) {
	const s = time.Second
	other := backup
	other.Schedule = "@every 7s"
	// edited is a job that is rewritten, disabled, enabled and deleted.
	edited := func(change func(m *model)) func(*model) {
		return func(m *model) {
			m.with(backup, 25*s)
			m.with(other, 50*s)
			m.toggle("backup", false)
			m.until(80 * s)
			m.toggle("backup", true)
			m.until(100 * s)
			m.drop("backup")
			m.until(120 * s)
			change(m)
		}
	}
	of := func(kind string, n int, change func(e *orrerypb.Event)) func(*model) {
		return edited(func(m *model) { m.events(nthOfBackup(kind, n, change)) })
	}
	runCases(t, "revision-atomic", map[string]testCase{
		"written, turned off and on, deleted": {setup: edited(func(*model) {}), checks: 12},
		"a write settles what was due": {setup: func(m *model) {
			m.with(backup, 5*s)
			m.idle(22 * s)
			m.put(other)
			m.until(60 * s)
		}, checks: 6},
		"a paused scheduler skips what was due": {setup: func(m *model) {
			m.with(backup, 15*s)
			m.pause(true)
			m.until(42 * s)
			m.put(other)
			m.pause(false)
			m.until(60 * s)
		}, checks: 4},
		"a write lost what was due": {
			setup:     of(store.EventJobPut, 2, func(e *orrerypb.Event) { e.AtNs += int64(5 * s) }),
			violation: "backup was written at 00:00:25, when the due time at 00:00:30 of version 1 was not decided",
		},
		"turning off lost what was due": {
			setup:     of(store.EventJobDisabled, 1, func(e *orrerypb.Event) { e.AtNs += int64(9 * s) }),
			violation: "backup was disabled at 00:00:50, when the due time at",
		},
		"a delete lost what was due": {
			setup:     of(store.EventJobDeleted, 1, func(e *orrerypb.Event) { e.AtNs += int64(9 * s) }),
			violation: "backup was deleted at 00:01:40, when the due time at",
		},
		"a decision was left out": {setup: edited(func(m *model) {
			m.events(dropped(store.EventDecided, func(e *orrerypb.Event) bool { return e.GetDueNs() == at(10*s) }))
		}), violation: "backup was decided from 00:00:20 on at 00:00:20, and its next due time was 00:00:10"},
		"the new version begins too early": {
			setup:     of(store.EventJobPut, 2, func(e *orrerypb.Event) { e.NextNs = at(20 * s) }),
			violation: "and is due at 00:00:20 next; its due times are decided up to 00:00:20",
		},
		"one is decided under both": {setup: edited(func(m *model) {
			m.events(changed(store.EventDecided, func(e *orrerypb.Event) {
				if e.GetDueNs() > at(25*s) && e.GetDueNs() < at(30*s) {
					e.DueNs = at(20 * s)
				}
			}))
		}), violation: "backup was decided from 00:00:20 on at 00:00:28 under version 2; up to 00:00:20 it was decided under version 1"},
		"decided for an old version": {setup: edited(func(m *model) {
			for _, c := range m.Commits {
				for _, command := range c.Entry.GetCommands() {
					for _, item := range command.GetFire().GetItems() {
						if item.GetVersion() == 2 {
							item.Version = 1
						}
					}
				}
			}
		}), violation: "for version 1, while version 2 was in force"},
		"fired under an old version": {setup: edited(func(m *model) {
			m.events(changed(store.EventExecutionCreated, func(e *orrerypb.Event) {
				if e.GetVersion() == 2 {
					e.Version = 1
				}
			}))
		}), violation: "under version 1, while version 2 was in force"},
		"decided while it was disabled": {setup: edited(func(m *model) {
			m.events(dropped(store.EventJobEnabled, func(*orrerypb.Event) bool { return true }))
		}), violation: "while it was disabled by version 3"},
		"decided after it was deleted": {setup: func(m *model) {
			m.with(backup, 15*s)
			m.drop("backup")
			c := &m.Commits[len(m.Commits)-1]
			c.Events = append(c.Events, &orrerypb.Event{
				Kind:    store.EventDecided,
				Job:     "backup",
				Uid:     1,
				Version: 1,
				DueNs:   at(20 * s),
			})
		}, violation: "backup was decided from 00:00:20 on at 00:00:15; it was deleted at 00:00:15"},
		"written after it was deleted": {setup: func(m *model) {
			m.put(backup)
			m.drop("backup")
			c := &m.Commits[len(m.Commits)-1]
			c.Events = append(c.Events, &orrerypb.Event{Kind: store.EventJobPut, Job: "backup", Uid: 1, Version: 2})
		}, violation: "backup was written at 00:00:00; it was deleted at 00:00:00"},
		"a version is left out": {
			setup:     of(store.EventJobPut, 2, func(e *orrerypb.Event) { e.Version = 3 }),
			violation: "as version 3, after version 1",
		},
		"a put that turns it off": {setup: func(m *model) {
			off := backup
			off.Disabled = true
			m.with(backup, 15*s)
			m.with(off, 40*s)
			m.with(backup, 60*s)
		}, checks: 5},
		"other jobs are not checked": {setup: func(m *model) {
			of(store.EventJobPut, 2, func(e *orrerypb.Event) { e.NextNs = at(20 * s) })(m)
			m.with(job.Job{Name: "other", Schedule: "@every 7s", Executor: "shell"}, 140*s)
		}, params: Params{Jobs: []string{"other"}}, checks: 2},
		"a decision without a check": {setup: func(m *model) {
			m.state.Mutate("fire-without-check")
			m.with(backup, 15*s)
			r, _ := m.state.Job("backup")
			m.put(other)
			m.fire(r, fires(20*s))
			m.until(40 * s)
		}, violation: "backup was decided from 00:00:20 on at 00:00:15, and its next due time was 00:00:21"},
	})
}
