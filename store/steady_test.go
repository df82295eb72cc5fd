package store

import (
	"io"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// steadyLoad runs jobs that are due each second. Like a busy leader, it finishes the runs of one entry in the next.
type steadyLoad struct {
	*State
	running []*orrerypb.FinishItem
}

const steadyBatch = 50

func newSteadyLoad(t testing.TB, jobs int) *steadyLoad {
	s := openState(t)
	t.Cleanup(func() { _ = s.Close() })
	s.Apply(1, 1, entryOf(&orrerypb.Command{
		AtNs: epoch.UnixNano(),
		Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: Version}},
	}))
	for i := range jobs {
		c := putCommand(i)
		c.GetPutJob().Job.History = 0
		c.GetPutJob().NextNs = epoch.Add(time.Second * time.Duration(i+1) / time.Duration(jobs)).UnixNano()
		s.Apply(s.Index()+1, 1, entryOf(c))
	}
	return &steadyLoad{State: s}
}

func (l *steadyLoad) run(runs int) {
	for range runs / steadyBatch {
		fire := batchCommand(l.State, steadyBatch)
		for _, item := range fire.GetFire().Items {
			item.Decision.NextNs = item.Decision.DueNs + int64(time.Second)
			fire.AtNs = item.Decision.DueNs
		}
		l.Apply(l.Index()+1, 1, entryOf(
			&orrerypb.Command{AtNs: fire.AtNs, Body: &orrerypb.Command_Finish{Finish: &orrerypb.Finish{Items: l.running}}},
			fire,
		))
		l.running = nil
		for back := uint64(steadyBatch); back > 0; back-- {
			l.running = append(l.running, &orrerypb.FinishItem{
				Attempt: &orrerypb.AttemptRef{
					Execution: l.data.Meta.LastExecution - back + 1, N: 1, Fence: l.data.Meta.LastFence - back + 1,
				},
				Result: &orrerypb.Result{Succeeded: true, StartedNs: fire.AtNs, FinishedNs: fire.AtNs + 1e6},
			})
		}
	}
}

// As three items of BuntDB, a run would be nine objects for the garbage collector to mark.
func TestClosedRunsShareObjects(t *testing.T) {
	const jobs, runs = 200, 20_000
	l := newSteadyLoad(t, jobs)
	l.run(2 * jobs)
	before := liveHeap().HeapObjects
	l.run(2 * runs)
	if grown := int64(liveHeap().HeapObjects - before); grown > 2*runs {
		t.Errorf("%d runs in the history are %d objects", runs, grown)
	}
	if kept := l.data.KV.Count(records.Closed.Prefix); kept != runs {
		t.Errorf("%d runs are kept, want %d", kept, runs)
	}
	if err := l.CheckInvariants(); err != nil {
		t.Error(err)
	}
}

// BenchmarkSteadyLoad is a run from its due time until it leaves a full history, and a snapshot of that history.
func BenchmarkSteadyLoad(b *testing.B) {
	const jobs, kept = 3000, 100
	l := newSteadyLoad(b, jobs)
	before := heapInUse()
	l.run(jobs * (kept + 5))
	perRun := float64(heapInUse()-before) / (jobs * kept)
	b.Run("50 runs", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			l.run(steadyBatch)
		}
		b.ReportMetric(perRun, "bytes/kept-run")
	})
	b.Run("snapshot", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			size, err := l.Snapshot().WriteTo(io.Discard)
			must(err)
			b.ReportMetric(float64(size)/(jobs*kept), "bytes/kept-run")
		}
	})
}
