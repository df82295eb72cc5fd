package supervisor

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// manyCalls fill several batches, and a part of another.
const manyCalls = 3*startBatch + 5

// callMany orders calls with the fences from 1 to manyCalls at once. Each succeeds as soon as it has started.
func (b *bubble) callMany(onPlan, onStart func(execution.Fence)) {
	b.executors[option.ExecutorHTTP] = func(run *orrerypb.RunAttempt, _ *supervisorpb.Settings) (task.Plan, error) {
		fence := execution.Fence(run.GetAttempt().GetFence())
		onPlan(fence)
		return task.Plan{Start: func(_ *task.Output, ended func(task.Exit)) (task.Task, error) {
			onStart(fence)
			go ended(task.Exit{})
			return done{}, nil
		}}, nil
	}
	b.order(func() {
		for fence := range uint64(manyCalls) {
			run := held(fence+1, nil).Run
			run.Executor = option.ExecutorHTTP
			b.start(&supervisorpb.Start{Run: run})
		}
	})
}

func (b *bubble) expectAllSucceeded(t *testing.T) {
	t.Helper()
	for fence := range execution.Fence(manyCalls) {
		if reason := b.reason(fence + 1); reason != execution.ReasonNone {
			t.Errorf("call %d: %q", fence+1, reason)
		}
	}
}

func TestCallsAreWrittenBeforeTheyStartAndAsSoonAsTheyEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBubble(t)
		defer b.over()
		b.journal.synced = time.Now() // the next sync waits
		b.callMany(func(execution.Fence) {}, func(fence execution.Fence) {
			if !slices.Contains(fencesIn(t, b.journal.path), fence) {
				t.Errorf("call %d starts without a record", fence)
			}
		})
		next, err := openJournal(b.journal.path, nil)
		if err != nil || len(next.found) != manyCalls {
			t.Fatal(next, err)
		}
		b.order(func() {
			for _, h := range next.found {
				if step := b.processes[FenceOf(h)].step; !h.GetEnded().GetSucceeded() || step != recording {
					t.Errorf("before the sync, the journal has %v, and the step is %d", h, step)
				}
			}
		})
		b.expectAllSucceeded(t)
	})
}

func TestASlowPlanDelaysNoOtherCall(t *testing.T) {
	for _, slow := range []execution.Fence{1, 2, startBatch, manyCalls} {
		synctest.Test(t, func(t *testing.T) {
			b := newBubble(t)
			defer b.over()
			var started atomic.Int32
			release := make(chan struct{})
			plan := func(fence execution.Fence) {
				if fence == slow {
					<-release
				}
			}
			b.callMany(plan, func(execution.Fence) { started.Add(1) })
			if n := started.Load(); n != manyCalls-1 {
				t.Errorf("while call %d is planned, %d of %d others have started", slow, n, manyCalls-1)
			}
			close(release)
			b.expectAllSucceeded(t)
		})
	}
}

func TestCallsRunAndAreReportedIfTheDiskFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBubble(t)
		defer b.over()
		var unrecorded atomic.Bool
		b.onUnrecorded = func() { unrecorded.Store(true) }
		b.journal.file.Close()
		b.callMany(func(execution.Fence) {}, func(fence execution.Fence) {
			if !unrecorded.Load() {
				t.Errorf("call %d starts while the journal counts as complete", fence)
			}
		})
		b.expectAllSucceeded(t)
	})
}
