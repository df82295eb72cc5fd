package promise

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// TestTheStartIsNotifiedFirst also allows giving it up, after a minute and at least one try.
func TestTheStartIsNotifiedFirst(t *testing.T) {
	// followed is a run in which the test decides how the first execution's start reaches the
	// job's webhook.
	followed := func(change func(m *model, start *Effect)) func(*model) {
		return func(m *model) {
			m.commit(&orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: 2}})
			hook := job.Webhook{URL: "http://receiver.test"}
			m.play(job.Job{
				Name:     "beat",
				Schedule: "@every 10s",
				Executor: "shell",
				Notify:   job.Notify{Before: hook, After: hook},
			})
			change(m, &m.Effects[0])
		}
	}
	late := func(by time.Duration) func(*model) {
		return followed(func(m *model, start *Effect) {
			again := *start
			start.Had = false
			again.At = m.Effects[1].At + by
			m.Effects[1].At = again.At + time.Second
			m.Effects = append(m.Effects, again)
		})
	}
	runCases(t, "notified", map[string]testCase{
		"at once":         {setup: followed(func(*model, *Effect) {}), checks: 8},
		"at a second try": {setup: late(time.Second), checks: 8},
		"after the end": {setup: followed(func(m *model, start *Effect) { start.At = m.Effects[1].At + 1 }),
			violation: "the job's webhook was notified at 00:00:11.020 that execution 1 of beat had ended, but not yet that it had started"},
		"never, and the end immediately": {
			setup:     followed(func(_ *model, start *Effect) { start.Had = false }),
			violation: "but not yet that it had started",
		},
		"never, and the end a minute later": {setup: followed(func(m *model, start *Effect) {
			start.Had = false
			m.Effects[1].At += startKept
			m.now += startKept
			m.commit(&orrerypb.Command_Drained{Drained: &orrerypb.Drained{Notification: []uint64{start.ID}}})
		}), checks: 9},
		"never, behind another start that has failed": {setup: followed(func(m *model, start *Effect) {
			*start = Effect{At: start.At, ID: 99, Execution: 99, Start: true, Own: true}
			m.Effects[1].At += startKept
		}), checks: 8},
		"never, without a try": {setup: followed(func(m *model, start *Effect) {
			m.Effects[1].At += startKept
			m.Effects = slices.Delete(m.Effects, 0, 1)
		}), violation: "but not yet that it had started"},
	})
}

func TestAStartFromBeforeABreakMayBeGivenUp(t *testing.T) {
	start := &orrerypb.Notification{Id: 1, Execution: 7, Kind: store.NotificationBefore}
	end := &orrerypb.Notification{Id: 2, Execution: 7, Kind: store.NotificationAfter}
	const ended = 10 * time.Second
	closed := []Commit{{At: ended, Events: []*orrerypb.Event{{Kind: store.EventExecutionClosed, Execution: 7}}}}
	failed := []Effect{{At: ended, ID: 99, Execution: 99, Failed: true}}
	waiting := &Opening{At: 2 * ended, outbox: []*orrerypb.Notification{start, end}}
	alone := &Opening{At: 2 * ended, outbox: []*orrerypb.Notification{start}}
	open := &Opening{outbox: []*orrerypb.Notification{start}, Open: []execution.ID{7}}
	for name, tt := range map[string]struct {
		history History
		after   time.Duration // the end
		want    bool
	}{
		"a minute after the end":    {History{Opening: waiting, earlier: closed, Effects: failed}, startKept, true},
		"earlier":                   {History{Opening: waiting, earlier: closed, Effects: failed}, startKept / 2, false},
		"while the receiver works":  {History{Opening: waiting, earlier: closed}, startKept, false},
		"with nothing behind it":    {History{Opening: alone, earlier: closed, Effects: failed}, startKept, false},
		"it ends after the break":   {History{Opening: open, Commits: closed, Effects: failed}, startKept, true},
		"while the execution lasts": {History{Opening: open, Effects: failed}, startKept, false},
	} {
		n := newDeliveries(&checker{History: &tt.history}, false)
		n.orderEarlier()
		if got := n.mayBeGivenUp(start.GetId(), ended+tt.after); got != tt.want {
			t.Errorf("%s: %t, want %t", name, got, tt.want)
		}
	}
}

func TestTheMonitorGetsEachEndInOrder(t *testing.T) {
	monitored := func(change func(m *model, ends []Effect) []Effect) func(*model) {
		return func(m *model) {
			m.notifyEnds()
			m.play(job.Job{Name: "beat", Schedule: "@every 10s", Executor: "shell"})
			ends := slices.Clone(m.Effects)
			for i := range ends {
				ends[i].Monitor = true
			}
			m.Monitored = true
			m.Effects = append(m.Effects, change(m, ends)...)
		}
	}
	runCases(t, "notified", map[string]testCase{
		"all": {setup: monitored(func(_ *model, ends []Effect) []Effect { return ends }), checks: 10},
		"one is missing": {
			setup:     monitored(func(_ *model, ends []Effect) []Effect { return ends[1:] }),
			violation: "the monitor was never notified",
		},
		"an old end after a newer one": {
			setup:     monitored(func(_ *model, ends []Effect) []Effect { slices.Reverse(ends); return ends }),
			violation: "after the later end of execution",
		},
	})
}
