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
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// drawer converts records to spans. It is not safe for concurrent use.
type drawer struct {
	tracer trace.Tracer
	drawn  *drawn
}

func newDrawer(of *resource.Resource) *drawer {
	d := &drawer{drawn: &drawn{}}
	provider := sdk.NewTracerProvider(sdk.WithResource(of), sdk.WithIDGenerator(given{}), sdk.WithSampler(sdk.AlwaysSample()), sdk.WithSpanProcessor(d.drawn))
	d.tracer = provider.Tracer("github.com/orrery-scheduler/orrery")
	return d
}

// take returns the spans created since the last call.
func (d *drawer) take() []sdk.ReadOnlySpan {
	spans := d.drawn.spans
	d.drawn.spans = nil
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
func (d *drawer) execution(n names, x *orrerypb.ExecutionRecord) {
	id := n.trace(x.Root)
	above := trace.SpanID{}
	if x.Parent != 0 {
		above = n.execution(x.Parent)
	}
	whole := span{
		id: n.execution(x.Id), name: x.JobName, from: x.CreatedNs, to: x.ClosedNs, outcome: x.Outcome, reason: x.Reason,
		attributes: []attribute.KeyValue{
			attribute.String("orrery.job", x.JobName), attribute.Int64("orrery.execution", int64(x.Id)),
			attribute.String("orrery.cause", orrery.CauseKind(x.Cause).String()),
		},
	}
	if x.DueNs != 0 {
		whole.attributes = append(whole.attributes, attribute.String("orrery.due", wire.Time(x.DueNs).UTC().Format(time.RFC3339Nano)))
	}
	for _, p := range x.Parents {
		if p.Execution != x.Parent {
			whole.links = append(whole.links, trace.Link{SpanContext: spanContext(id, n.execution(p.Execution))})
		}
	}
	d.draw(id, above, whole)
	for i, slot := range x.Slots {
		d.slot(n, x, uint64(i), slot)
	}
	if len(x.Slots) == 0 {
		d.draw(id, whole.id, span{id: n.span("wait", x.Id), name: "wait", from: x.CreatedNs, to: x.ClosedNs})
	}
}

func (d *drawer) slot(n names, x *orrerypb.ExecutionRecord, i uint64, slot *orrerypb.SlotRecord) {
	id, whole := n.trace(x.Root), n.execution(x.Id)
	before, name := x.CreatedNs, "wait"
	for _, a := range slot.Attempts {
		d.draw(id, whole, span{id: n.span(name, x.Id, i, uint64(a.N)), name: name, from: before, to: a.AssignedNs})
		ended := a.EndedNs
		if ended == 0 || ended > x.ClosedNs { // its end was reported late, or not at all
			ended = x.ClosedNs
		}
		s := span{
			id: n.attempt(x.Id, i, uint64(a.N)), name: "attempt", from: a.AssignedNs, to: ended, outcome: a.Outcome, reason: a.Reason,
			attributes: []attribute.KeyValue{attribute.String("orrery.member", a.Member), attribute.Int64("orrery.attempt", int64(a.N))},
		}
		if r := a.Result; r != nil {
			s.attributes = append(s.attributes, attribute.Int64("process.exit.code", r.ExitCode))
		}
		d.draw(id, whole, s)
		before, name = ended, "backoff"
	}
}

// draw creates a span, unless it is an empty pause.
func (d *drawer) draw(id trace.TraceID, above trace.SpanID, s span) {
	if s.outcome == 0 && s.to <= s.from {
		return
	}
	ctx := context.WithValue(context.Background(), givenKey{}, ids{id, s.id})
	if above.IsValid() {
		ctx = trace.ContextWithRemoteSpanContext(ctx, spanContext(id, above))
	}
	_, drawn := d.tracer.Start(ctx, s.name, trace.WithTimestamp(time.Unix(0, s.from)), trace.WithAttributes(s.attributes...), trace.WithLinks(s.links...))
	if s.outcome != 0 {
		outcome := orrery.Outcome(s.outcome)
		drawn.SetAttributes(attribute.String("orrery.outcome", outcome.String()))
		if s.reason != "" {
			drawn.SetAttributes(attribute.String("orrery.reason", s.reason))
		}
		if outcome == orrery.OutcomeFailed || outcome == orrery.OutcomeLost {
			drawn.SetStatus(codes.Error, outcome.String()+": "+s.reason)
		}
	}
	drawn.End(trace.WithTimestamp(time.Unix(0, max(s.from, s.to))))
}

func spanContext(id trace.TraceID, span trace.SpanID) trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{TraceID: id, SpanID: span, TraceFlags: trace.FlagsSampled, Remote: true})
}

// given generates the ids that a span's context specifies.
type given struct{}

type givenKey struct{}

type ids struct {
	trace trace.TraceID
	span  trace.SpanID
}

func (given) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	i := ctx.Value(givenKey{}).(ids)
	return i.trace, i.span
}

func (given) NewSpanID(ctx context.Context, _ trace.TraceID) trace.SpanID {
	return ctx.Value(givenKey{}).(ids).span
}

// drawn collects ended spans.
type drawn struct{ spans []sdk.ReadOnlySpan }

func (*drawn) OnStart(context.Context, sdk.ReadWriteSpan) {}
func (d *drawn) OnEnd(s sdk.ReadOnlySpan)                 { d.spans = append(d.spans, s) }
func (*drawn) Shutdown(context.Context) error             { return nil }
func (*drawn) ForceFlush(context.Context) error           { return nil }

// names derives the ids of traces and spans from the state: all servers of a cluster compute
// the same, at any time.
type names string // of the cluster

func (n names) sum(what string, numbers ...uint64) [sha256.Size]byte {
	return sha256.Sum256(fmt.Appendf(nil, "orrery %s %q %d", what, string(n), numbers))
}

// trace returns the id shared by all executions with the same root.
func (n names) trace(root uint64) trace.TraceID {
	sum := n.sum("trace", root)
	return trace.TraceID(sum[:len(trace.TraceID{})])
}

func (n names) span(what string, numbers ...uint64) trace.SpanID {
	sum := n.sum(what, numbers...)
	return trace.SpanID(sum[:len(trace.SpanID{})])
}

func (n names) execution(id uint64) trace.SpanID { return n.span("execution", id) }

func (n names) attempt(execution, slot, number uint64) trace.SpanID {
	return n.span("attempt", execution, slot, number)
}

// parent returns an attempt as a W3C traceparent header.
func (n names) parent(root, execution, slot, number uint64) string {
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
	traced := proto.CloneOf(run)
	traced.Traceparent = parent
	return traced
}
