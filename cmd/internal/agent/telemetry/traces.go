package telemetry

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

const (
	// maxQueuedTraces is the maximum number of ended executions whose trace is not sent yet:
	// those of some seconds of a busy cluster.
	maxQueuedTraces = 10_000

	// tracesPerMessage is how many are sent in one message.
	tracesPerMessage = 100

	// maxRoots bounds the open executions whose root is remembered.
	maxRoots = 100_000

	// flushTimeout is the time for sending the remaining traces when the member stops.
	flushTimeout = time.Second
)

// traces sends the traces of ended executions.
type traces struct {
	state   State
	ended   chan uint64
	leads   chan struct{} // signals that the previous leader may have left traces unsent
	dropped *atomic.Uint64

	mu    sync.Mutex
	roots map[uint64]uint64 // of open executions
}

func (t *Telemetry) openTraces(to *otlptrace.Exporter, res *resource.Resource) {
	tr := &traces{
		state:   t.cfg.State,
		ended:   make(chan uint64, maxQueuedTraces),
		leads:   make(chan struct{}, 1),
		dropped: &t.counts.traces,
		roots:   map[uint64]uint64{},
	}
	t.traces.Store(tr)
	health := outage{log: t.cfg.Log, to: "otel", what: "traces"}
	t.run(tr.loadRoots)
	t.run(tr.takeOver)
	t.run(func(ctx context.Context) {
		b := newSpanBuilder(res)
		last, cancel := context.WithCancel(context.Background()) // ends after the remaining traces are sent
		defer cancel()
		context.AfterFunc(ctx, func() { time.AfterFunc(flushTimeout, cancel) })
		for {
			select {
			case id := <-tr.ended:
				tr.export(last, b, to, id, &health)
			case <-ctx.Done():
				for len(tr.ended) > 0 && last.Err() == nil {
					tr.export(last, b, to, <-tr.ended, &health)
				}
				return
			}
		}
	})
}

// Handle handles an event of the state. It does not block.
func (t *Telemetry) Handle(e *orrerypb.Event) {
	tr := t.traces.Load()
	if tr == nil {
		return
	}
	switch e.GetKind() {
	case store.EventExecutionCreated:
		tr.created(e.GetExecution(), e.GetRoot())
	case store.EventSkipped:
		tr.forget(e.GetExecution())
	case store.EventExecutionClosed:
		tr.forget(e.GetExecution())
		if !tr.state.Leads() || !tr.state.IsLive(e) {
			return
		}
		tr.enqueue(e.GetExecution())
	}
}

// enqueue queues an ended execution.
func (tr *traces) enqueue(id uint64) {
	select {
	case tr.ended <- id:
	default:
		tr.dropped.Add(1)
	}
}

func (tr *traces) created(id, root uint64) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	if len(tr.roots) < maxRoots {
		tr.roots[id] = root
	}
}

func (tr *traces) forget(id uint64) {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	delete(tr.roots, id)
}

// loadRoots finds the roots of executions that were open before tracing was enabled.
func (tr *traces) loadRoots(ctx context.Context) {
	for {
		open, known := tr.state.Open()
		for _, x := range open {
			tr.created(x.GetId(), x.GetRoot())
		}
		if known {
			return
		}
		if !pause(ctx) {
			return
		}
	}
}

const (
	// resendWindow is how far before its last known end the previous leader may have left traces
	// unsent: the queue, and one message at its timeout. Traces that it did send are repeated with the
	// same ids.
	resendWindow = 3 * sendTimeout

	// resendLookback is how many of the newest executions are examined for unsent traces.
	resendLookback = maxQueuedTraces
)

// Lead reports that this server is now the leader. It does not block.
func (t *Telemetry) Lead() {
	if tr := t.traces.Load(); tr != nil {
		select {
		case tr.leads <- struct{}{}:
		default:
		}
	}
}

// takeOver sends traces that the previous leader may not have sent.
func (tr *traces) takeOver(ctx context.Context) {
	for {
		select {
		case <-tr.leads:
		case <-ctx.Done():
			return
		}
		for known := false; !known; {
			var ids []uint64
			if ids, known = tr.maybeUnsent(); known {
				for _, id := range slices.Backward(ids) {
					tr.enqueue(id)
				}
			} else if !pause(ctx) {
				return
			}
		}
	}
}

// maybeUnsent returns the executions that ended last, newest first.
func (tr *traces) maybeUnsent() (ids []uint64, known bool) {
	ends, last := map[uint64]int64{}, int64(0)
	for before, scanned := uint64(0), 0; scanned < resendLookback; {
		page, more, known := tr.state.Latest(before)
		if !known {
			return nil, false
		}
		for _, x := range page {
			if x.ClosedNs != 0 && execution.Outcome(x.Outcome) != execution.OutcomeSkipped {
				ids = append(ids, x.Id)
				ends[x.Id] = x.ClosedNs
				last = max(last, x.ClosedNs)
			}
		}
		if more == 0 {
			break
		}
		before, scanned = more, scanned+len(page)
	}
	return slices.DeleteFunc(ids, func(id uint64) bool { return ends[id] < last-int64(resendWindow) }), true
}

// pause waits while a server catches up. It returns false if ctx has ended.
func pause(ctx context.Context) bool {
	select {
	case <-time.After(time.Second):
		return true
	case <-ctx.Done():
		return false
	}
}

// export sends the trace of an execution, and of others in the queue.
func (tr *traces) export(ctx context.Context, b *spanBuilder, to *otlptrace.Exporter, id uint64, health *outage) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	count := uint64(0)
	for {
		cluster := tr.state.Cluster()
		if x, err := tr.state.Execution(ctx, id); err != nil || x == nil || cluster == "" {
			tr.dropped.Add(1)
		} else {
			b.execution(idSource(cluster), x)
			count++
		}
		if count == tracesPerMessage || len(tr.ended) == 0 {
			break
		}
		id = <-tr.ended
	}
	if count == 0 {
		return
	}
	err := to.ExportSpans(ctx, b.take())
	if err != nil {
		tr.dropped.Add(count)
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		health.record(err)
	}
}

// parent returns the trace context for an attempt's job, or "" if unknown.
func (tr *traces) parent(run *orrerypb.RunAttempt) string {
	cluster, a := tr.state.Cluster(), run.GetAttempt()
	tr.mu.Lock()
	root, child := tr.roots[a.GetExecution()]
	tr.mu.Unlock()
	if !child {
		root = a.GetExecution()
	}
	if cluster == "" || (!child && execution.CauseKind(run.GetCause()) == execution.CauseChain) {
		return ""
	}
	return idSource(cluster).parent(root, a.GetExecution(), uint64(a.GetSlot()), uint64(a.GetN()))
}
