package promise

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// beaten is a run of a job that succeeds every ten seconds, with a falsified history.
func beaten(change func(m *model)) func(*model) {
	return func(m *model) {
		m.notifyEnds()
		m.play(job.Job{Name: "beat", Schedule: "@every 10s", Executor: "shell"})
		change(m)
	}
}

func TestNotified(t *testing.T) {
	drain := func(m *model, ids ...uint64) {
		m.commit(&orrerypb.Command_Drained{Drained: &orrerypb.Drained{Notification: ids}})
	}
	const ends = 4
	reported := func(change func(m *model)) func(*model) {
		return func(m *model) {
			m.commit(&orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: 2}})
			m.commit(&orrerypb.Command_SetClusterConfig{SetClusterConfig: &orrerypb.SetClusterConfig{
				Config: &orrerypb.ClusterConfig{NotifyBefore: true, NotifyAfter: uint32(job.NotifyEndsAll)},
			}})
			hook := job.Webhook{URL: "http://receiver.test"}
			m.play(job.Job{
				Name:     "beat",
				Schedule: "@every 10s",
				Executor: "shell",
				Notify:   job.Notify{Before: hook, After: hook},
			})
			change(m)
		}
	}
	runCases(t, "notified", map[string]testCase{
		"each end is delivered": {setup: beaten(func(*model) {}), checks: 4},
		"and then drained":      {setup: beaten(func(m *model) { drain(m, 1, 2) }), checks: 6},
		"more than once": {
			setup:  beaten(func(m *model) { m.Effects = append(m.Effects, m.Effects[0]) }),
			checks: 4,
		},
		"one end is never delivered": {
			setup:     beaten(func(m *model) { m.Effects = m.Effects[1:] }),
			violation: "execution 1 of beat ended at 00:00:11.020, but the members' webhook was never notified",
		},
		"drained and never delivered": {
			setup:     beaten(func(m *model) { m.Effects[1].ID = 99; drain(m, 2) }),
			violation: "notification 2 left the outbox at ",
		},
		"drained before delivery": {
			setup:     beaten(func(m *model) { m.Effects[0].At = m.now + time.Second; drain(m, 1) }),
			violation: "notification 1 left the outbox at ",
		},
		"starts too, and to the job's webhook": {setup: reported(func(m *model) {}), checks: 4 * ends},
		"one start is never delivered": {setup: reported(func(m *model) { m.Effects = m.Effects[1:] }),
			violation: "execution 1 of beat started at 00:00:10, but the job's webhook was never notified"},
		"one end reaches only the members' webhook": {setup: reported(func(m *model) { m.Effects[2].Own = false }),
			violation: "execution 1 of beat ended at 00:00:11.020, but the job's webhook was never notified"},
		"one that a full outbox dropped is not required": {setup: reported(func(m *model) {
			m.Effects = m.Effects[1:]
			last := &m.Commits[len(m.Commits)-1]
			last.Events = append(last.Events, &orrerypb.Event{Kind: "notification_dropped", Execution: 1})
		}), checks: 4*ends - 4},
	})
}

func TestCounted(t *testing.T) {
	says := func(successes, errors uint64) func(*model) {
		return beaten(func(m *model) {
			m.Counters = []Counter{{Job: "beat", UID: m.ledger().jobs[0].uid, Successes: successes, Errors: errors}}
		})
	}
	ended := uint64(0)
	beaten(func(m *model) { ended = uint64(len(m.Effects)) })(newModel(t))
	runCases(t, "counted", map[string]testCase{
		"as it was":    {setup: says(ended, 0)},
		"one too many": {setup: says(ended+1, 0), violation: "beat counts 8 successes"},
		"one too few": {
			setup:     says(ended-1, 0),
			violation: "beat counts 6 successes and 0 errors at the end, but had 7 and 0",
		},
		"of another kind":  {setup: says(ended-1, 1), violation: "and 1 errors at the end"},
		"after a clearing": {setup: func(m *model) { says(0, 0)(m); m.cleared() }},
	})
}

// cleared has the history of the first job cleared at the end of the log.
func (m *model) cleared() {
	last := &m.Commits[len(m.Commits)-1]
	last.Events = append(last.Events, &orrerypb.Event{Kind: "history_cleared", Uid: uint64(m.ledger().jobs[0].uid)})
}

func TestPatience(t *testing.T) {
	silent := func(after time.Duration) func(*model) {
		return func(m *model) {
			m.plan = func(string, *orrerypb.AttemptRef) plan {
				return plan{takes: time.Hour, lost: after, silent: true}
			}
			m.play(job.Job{
				Name:     "long",
				Schedule: "@at " + epoch.Add(10*time.Second).Format(time.RFC3339),
				Executor: "shell",
			})
		}
	}
	runCases(t, "retries-bounded", map[string]testCase{
		"given up in time": {setup: silent(28 * time.Second)},
		"given up too soon": {
			setup:     silent(14 * time.Second),
			violation: "because m1 was silent, 14.01s after it was assigned; lost_after is 30s",
		},
	})
}
