package telemetry

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/orrery-scheduler/orrery/internal/codec"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// spanBuilder converts records to spans. It is not safe for concurrent use.
type spanBuilder struct {
	tracer trace.Tracer
	ended  *spanCollector
}

func newSpanBuilder(res *resource.Resource) *spanBuilder {
	b := &spanBuilder{ended: &spanCollector{}}
	provider := sdk.NewTracerProvider(
		sdk.WithResource(res),
		sdk.WithIDGenerator(fixedIDs{}),
		sdk.WithSampler(sdk.AlwaysSample()),
		sdk.WithSpanProcessor(b.ended),
	)
	b.tracer = provider.Tracer("github.com/orrery-scheduler/orrery")
	return b
}

// take returns the spans created since the last call.
func (b *spanBuilder) take() []sdk.ReadOnlySpan {
	spans := b.ended.spans
	b.ended.spans = nil
	return spans
}

// span is a span to create.
type span struct {
	id         trace.SpanID
	name       string
	from, to   int64 // ns since 1970
	outcome    uint32
	reason     string
	attributes []attribute.KeyValue
	links      []trace.Link
}

// execution creates the spans of an ended execution: its wait, attempts and back-off delays.
// All times are the leader's, so no span begins before its cause.
func (b *spanBuilder) execution(n idSource, x *orrerypb.ExecutionRecord) {
	id := n.trace(x.Root)
	parent := trace.SpanID{}
	if x.Parent != 0 {
		parent = n.execution(x.Parent)
	}
	whole := span{
		id: n.execution(x.Id), name: x.JobName, from: x.CreatedNs, to: x.ClosedNs, outcome: x.Outcome, reason: x.Reason,
		attributes: []attribute.KeyValue{
			attribute.String("orrery.job", x.JobName), attribute.Int64("orrery.execution", int64(x.Id)),
			attribute.String("orrery.cause", execution.CauseKind(x.Cause).String()),
		},
	}
	if x.DueNs != 0 {
		whole.attributes = append(whole.attributes,
			attribute.String("orrery.due", wire.Time(x.DueNs).UTC().Format(time.RFC3339Nano)))
	}
	for _, p := range x.Parents {
		if p.Execution != x.Parent {
			whole.links = append(whole.links, trace.Link{SpanContext: spanContext(id, n.execution(p.Execution))})
		}
	}
	b.add(id, parent, whole)
	for i, slot := range x.Slots {
		b.slot(n, x, uint64(i), slot)
	}
	if len(x.Slots) == 0 {
		b.add(id, whole.id, span{id: n.span("wait", x.Id), name: "wait", from: x.CreatedNs, to: x.ClosedNs})
	}
}

func (b *spanBuilder) slot(n idSource, x *orrerypb.ExecutionRecord, i uint64, slot *orrerypb.SlotRecord) {
	id, whole := n.trace(x.Root), n.execution(x.Id)
	before, name := x.CreatedNs, "wait"
	for _, a := range slot.Attempts {
		b.add(id, whole, span{id: n.span(name, x.Id, i, uint64(a.N)), name: name, from: before, to: a.AssignedNs})
		ended := a.EndedNs
		if ended == 0 || ended > x.ClosedNs { // its end was reported late, or not at all
			ended = x.ClosedNs
		}
		s := span{
			id:      n.attempt(x.Id, i, uint64(a.N)),
			name:    "attempt",
			from:    a.AssignedNs,
			to:      ended,
			outcome: a.Outcome,
			reason:  a.Reason,
			attributes: []attribute.KeyValue{
				attribute.String("orrery.member", a.Member),
				attribute.Int64("orrery.attempt", int64(a.N)),
			},
		}
		if r := a.Result; r != nil {
			s.attributes = append(s.attributes, attribute.Int64("process.exit.code", r.ExitCode))
		}
		b.add(id, whole, s)
		before, name = ended, "backoff"
	}
}

// add creates a span, unless it is an empty pause.
func (b *spanBuilder) add(id trace.TraceID, parent trace.SpanID, s span) {
	if s.outcome == 0 && s.to <= s.from {
		return
	}
	ctx := context.WithValue(context.Background(), idsKey{}, ids{id, s.id})
	if parent.IsValid() {
		ctx = trace.ContextWithRemoteSpanContext(ctx, spanContext(id, parent))
	}
	_, started := b.tracer.Start(ctx,
		s.name,
		trace.WithTimestamp(time.Unix(0, s.from)),
		trace.WithAttributes(s.attributes...),
		trace.WithLinks(s.links...),
	)
	if s.outcome != 0 {
		outcome := execution.Outcome(s.outcome)
		started.SetAttributes(attribute.String("orrery.outcome", outcome.String()))
		if s.reason != "" {
			started.SetAttributes(attribute.String("orrery.reason", s.reason))
		}
		if outcome == execution.OutcomeFailed || outcome == execution.OutcomeLost {
			started.SetStatus(codes.Error, outcome.String()+": "+s.reason)
		}
	}
	started.End(trace.WithTimestamp(time.Unix(0, max(s.from, s.to))))
}

func spanContext(id trace.TraceID, span trace.SpanID) trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{
		TraceID:    id,
		SpanID:     span,
		TraceFlags: trace.FlagsSampled,
		Remote:     true,
	})
}

// fixedIDs is an id generator that returns the ids in a span's context.
type fixedIDs struct{}

type idsKey struct{}

type ids struct {
	trace trace.TraceID
	span  trace.SpanID
}

func (fixedIDs) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	i := ctx.Value(idsKey{}).(ids)
	return i.trace, i.span
}

func (fixedIDs) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	return ctx.Value(idsKey{}).(ids).span
}

// spanCollector collects ended spans.
type spanCollector struct{ spans []sdk.ReadOnlySpan }

func (*spanCollector) OnStart(context.Context, sdk.ReadWriteSpan) {}
func (d *spanCollector) OnEnd(s sdk.ReadOnlySpan)                 { d.spans = append(d.spans, s) }
func (*spanCollector) Shutdown(context.Context) error             { return nil }
func (*spanCollector) ForceFlush(context.Context) error           { return nil }

// idSource derives the ids of traces and spans from the cluster's id, so that all servers compute
// the same ones at any time.
type idSource string

func (n idSource) sum(what string, numbers ...uint64) [sha256.Size]byte {
	return sha256.Sum256(fmt.Appendf(nil, "orrery %s %q %d", what, string(n), numbers))
}

// trace returns the id shared by all executions with the same root.
func (n idSource) trace(root uint64) trace.TraceID {
	sum := n.sum("trace", root)
	return trace.TraceID(sum[:len(trace.TraceID{})])
}

func (n idSource) span(what string, numbers ...uint64) trace.SpanID {
	sum := n.sum(what, numbers...)
	return trace.SpanID(sum[:len(trace.SpanID{})])
}

func (n idSource) execution(id uint64) trace.SpanID { return n.span("execution", id) }

func (n idSource) attempt(execution, slot, number uint64) trace.SpanID {
	return n.span("attempt", execution, slot, number)
}

// parent returns an attempt as a W3C traceparent header.
func (n idSource) parent(root, execution, slot, number uint64) string {
	return fmt.Sprintf("00-%s-%s-01", n.trace(root), n.attempt(execution, slot, number))
}

// Traced returns a copy of an attempt with its trace context, which is always the same. Only
// the leader uses it.
func (t *Telemetry) Traced(run *orrerypb.RunAttempt) *orrerypb.RunAttempt {
	tr := t.traces.Load()
	if tr == nil {
		return run
	}
	parent := tr.parent(run)
	if parent == "" {
		return run
	}
	traced := codec.Clone(run)
	traced.Traceparent = parent
	return traced
}
