package telemetry

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	metricspb "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	tracespb "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// collector receives OTLP.
type collector struct {
	metricspb.UnimplementedMetricsServiceServer
	tracespb.UnimplementedTraceServiceServer

	metrics chan *metricspb.ExportMetricsServiceRequest
	traces  chan *tracespb.ExportTraceServiceRequest
}

func newCollector() *collector {
	return &collector{
		metrics: make(chan *metricspb.ExportMetricsServiceRequest, 100),
		traces:  make(chan *tracespb.ExportTraceServiceRequest, 100),
	}
}

func (c *collector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body io.Reader = r.Body
	if r.Header.Get("Content-Encoding") == "gzip" {
		body, _ = gzip.NewReader(r.Body)
	}
	data, _ := io.ReadAll(body)
	metrics, traces := new(metricspb.ExportMetricsServiceRequest), new(tracespb.ExportTraceServiceRequest)
	switch {
	case r.URL.Path == "/v1/metrics" && proto.Unmarshal(data, metrics) == nil:
		c.metrics <- metrics
	case r.URL.Path == "/v1/traces" && proto.Unmarshal(data, traces) == nil:
		c.traces <- traces
	default:
		w.WriteHeader(http.StatusBadRequest)
	}
}

// onlyTraces is the trace half of a gRPC collector, whose two services have a method of the same name.
type onlyTraces struct {
	tracespb.UnimplementedTraceServiceServer
	*collector
}

func (c onlyTraces) Export(
	_ context.Context, r *tracespb.ExportTraceServiceRequest,
) (*tracespb.ExportTraceServiceResponse, error) {
	c.traces <- r
	return &tracespb.ExportTraceServiceResponse{}, nil
}

type onlyMetrics struct {
	metricspb.UnimplementedMetricsServiceServer
	*collector
}

func (c onlyMetrics) Export(
	_ context.Context, r *metricspb.ExportMetricsServiceRequest,
) (*metricspb.ExportMetricsServiceResponse, error) {
	c.metrics <- r
	return &metricspb.ExportMetricsServiceResponse{}, nil
}

// state is a fake State with the test's records.
type state map[uint64]*orrerypb.ExecutionRecord

func (state) Cluster() string             { return "abc" }
func (state) IsLive(*orrerypb.Event) bool { return true }
func (state) Leads() bool                 { return true }
func (s state) Execution(_ context.Context, id uint64) (*orrerypb.ExecutionRecord, error) {
	return s[id], nil
}
func (s state) Open() (open []*orrerypb.ExecutionRecord, known bool) {
	for _, x := range s {
		open = append(open, x)
	}
	return open, true
}

// Latest returns one record per page, like a long history.
func (s state) Latest(before uint64) (records []*orrerypb.ExecutionRecord, more uint64, known bool) {
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(s))) {
		if before == 0 || id < before {
			return []*orrerypb.ExecutionRecord{s[id]}, id, true
		}
	}
	return nil, 0, true
}

func open(t *testing.T, s State, log io.Writer, o Options) *Telemetry {
	registry, _ := testRegistry()
	tel := New(Config{
		Member:  "n1",
		Version: "test",
		Metrics: registry,
		Log:     slog.New(slog.NewTextHandler(log, nil)),
		State:   s,
	})
	tel.Configure(o)
	t.Cleanup(tel.Close)
	return tel
}

func next[T any](t *testing.T, from <-chan T) (got T) {
	t.Helper()
	select {
	case got = <-from:
	case <-time.After(patience):
		t.Fatal("the collector gets nothing")
	}
	return got
}

// chain returns an execution that failed once, its child, and two that never started.
var chain = state{
	7: {
		Id:        7,
		Root:      7,
		JobName:   "backup",
		Cause:     uint32(execution.CauseScheduled),
		DueNs:     1000,
		CreatedNs: 1001,
		ClosedNs:  1100,
		Outcome:   uint32(execution.OutcomeSucceeded),
		Slots: []*orrerypb.SlotRecord{{Attempts: []*orrerypb.AttemptRecord{
			{
				N:          1,
				Member:     "n1",
				AssignedNs: 1005,
				EndedNs:    1020,
				Outcome:    uint32(execution.OutcomeFailed),
				Reason:     "exit",
				Result:     &orrerypb.Result{ExitCode: 3},
			},
			{
				N:          2,
				Member:     "n2",
				AssignedNs: 1050,
				EndedNs:    1130,
				Outcome:    uint32(execution.OutcomeSucceeded),
				Result:     &orrerypb.Result{Succeeded: true},
			},
		}}},
	},
	9: {
		Id:        9,
		Root:      7,
		Parent:    7,
		Parents:   []*orrerypb.Parent{{Execution: 7}, {Execution: 8}},
		JobName:   "upload",
		Cause:     uint32(execution.CauseChain),
		CreatedNs: 1101,
		ClosedNs:  1200,
		Outcome:   uint32(execution.OutcomeLost),
		Reason:    "silent",
		Slots: []*orrerypb.SlotRecord{
			{
				Attempts: []*orrerypb.AttemptRecord{
					{N: 1, Member: "n1", AssignedNs: 1101, Outcome: uint32(execution.OutcomeLost), Reason: "silent"},
				},
			},
		},
	},
	11: {
		Id:        11,
		Root:      11,
		JobName:   "homeless",
		CreatedNs: 1300,
		ClosedNs:  1400,
		Outcome:   uint32(execution.OutcomeFailed),
		Reason:    "unplaced",
	},
	12: {
		Id: 12, Root: 12, JobName: "gone", CreatedNs: 1500, ClosedNs: 1500,
		Outcome: uint32(execution.OutcomeCancelled),
	},
}

// drawing formats the spans of a message, each below its parent if that is known.
func drawing(r *tracespb.ExportTraceServiceRequest, known map[string]string) (lines []string) {
	for _, resource := range r.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			for _, s := range scope.Spans {
				id := hex.EncodeToString(s.SpanId)
				known[id] = s.Name
				line := fmt.Sprintf("%s %d-%d", s.Name, s.StartTimeUnixNano, s.EndTimeUnixNano)
				if parent := hex.EncodeToString(s.ParentSpanId); parent != "" {
					line += " in " + known[parent]
				}
				if len(s.Links) > 0 {
					line += fmt.Sprintf(", after %d more", len(s.Links))
				}
				if s.Status.GetMessage() != "" {
					line += ", " + s.Status.GetMessage()
				}
				lines = append(lines, line)
			}
		}
	}
	return lines
}

// attributes returns the attributes of the first spans of a message, in order.
func attributes(r *tracespb.ExportTraceServiceRequest) (lines []string) {
	for _, s := range r.ResourceSpans[0].ScopeSpans[0].Spans {
		var all []string
		for _, a := range s.Attributes {
			value := a.Value.GetStringValue()
			if value == "" {
				value = fmt.Sprint(a.Value.GetIntValue())
			}
			all = append(all, strings.TrimPrefix(a.Key, "orrery.")+"="+value)
		}
		lines = append(lines, strings.Join(all, " "))
	}
	return lines
}

func TestOTLP(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_INSECURE", "true") // of gRPC without TLS
	for name, listen := range map[string]func(*testing.T, *collector) string{
		"http": func(t *testing.T, c *collector) string {
			server := httptest.NewServer(c)
			t.Cleanup(server.Close)
			return server.URL
		},
		"grpc": func(t *testing.T, c *collector) string {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := grpc.NewServer()
			tracespb.RegisterTraceServiceServer(server, onlyTraces{collector: c})
			metricspb.RegisterMetricsServiceServer(server, onlyMetrics{collector: c})
			go server.Serve(listener)
			t.Cleanup(server.Stop)
			return listener.Addr().String()
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCollector()
			tel := open(t, chain, io.Discard, Options{OTel: listen(t, c)})
			metrics := next(t, c.metrics).String()
			for _, want := range []string{"orrery_member_failed", "gauge:", "service.instance.id", "n1"} {
				if !strings.Contains(metrics, want) {
					t.Errorf("the metrics have no %s: %s", want, metrics)
				}
			}
			known := map[string]string{}
			tel.Handle(&orrerypb.Event{Kind: store.EventExecutionClosed, Execution: 7})
			first := next(t, c.traces)
			want := []string{
				"backup 1001-1100",
				"wait 1001-1005 in backup",
				"attempt 1005-1020 in backup, failed: exit",
				"backoff 1020-1050 in backup",
				"attempt 1050-1100 in backup",
			}
			if diff := cmp.Diff(want, drawing(first, known)); diff != "" {
				t.Errorf("the first execution (-want +got):\n%s", diff)
			}
			want = []string{
				"job=backup execution=7 cause=scheduled due=1970-01-01T00:00:00.000001Z outcome=succeeded",
				"",
				"member=n1 attempt=1 process.exit.code=3 outcome=failed reason=exit",
				"",
				"member=n2 attempt=2 process.exit.code=0 outcome=succeeded",
			}
			if diff := cmp.Diff(want, attributes(first)); diff != "" {
				t.Errorf("attributes of the first execution (-want +got):\n%s", diff)
			}
			tel.Handle(&orrerypb.Event{Kind: store.EventExecutionClosed, Execution: 9})
			second := next(t, c.traces)
			want = []string{
				"upload 1101-1200 in backup, after 1 more, lost: silent",
				"attempt 1101-1200 in upload, lost: silent",
			}
			if diff := cmp.Diff(want, drawing(second, known)); diff != "" {
				t.Errorf("its child (-want +got):\n%s", diff)
			}
			want = []string{
				"job=upload execution=9 cause=chain outcome=lost reason=silent",
				"member=n1 attempt=1 outcome=lost reason=silent",
			}
			if diff := cmp.Diff(want, attributes(second)); diff != "" {
				t.Errorf("attributes of its child (-want +got):\n%s", diff)
			}
			a := first.ResourceSpans[0].ScopeSpans[0].Spans[0].TraceId
			b := second.ResourceSpans[0].ScopeSpans[0].Spans[0].TraceId
			if !bytes.Equal(a, b) {
				t.Errorf("the child has trace %x, and the first execution %x", b, a)
			}
			var others []string
			for _, id := range []uint64{11, 12} {
				tel.Handle(&orrerypb.Event{Kind: store.EventExecutionClosed, Execution: id})
				others = append(others, drawing(next(t, c.traces), known)...)
			}
			want = []string{"homeless 1300-1400, failed: unplaced", "wait 1300-1400 in homeless", "gone 1500-1500"}
			if diff := cmp.Diff(want, others); diff != "" {
				t.Errorf("executions that never started (-want +got):\n%s", diff)
			}
			if len(known) != 5+2+3 || known["0000000000000000"] != "" {
				t.Errorf("spans share their ids: %v", known)
			}
		})
	}
}

// A new leader resends the traces that ended last, but not those that are old, skipped or running.
func TestNewLeaderResendsRecentTraces(t *testing.T) {
	c := newCollector()
	server := httptest.NewServer(c)
	defer server.Close()
	ended := func(id uint64, at time.Duration, outcome execution.Outcome) *orrerypb.ExecutionRecord {
		return &orrerypb.ExecutionRecord{
			Id:        id,
			Root:      id,
			JobName:   fmt.Sprint("job", id),
			CreatedNs: 1,
			ClosedNs:  int64(at),
			Outcome:   uint32(outcome),
		}
	}
	tel := open(t, state{
		1: ended(1, 10*time.Minute, execution.OutcomeSucceeded), // it took long
		2: ended(2, time.Minute, execution.OutcomeSucceeded),
		3: ended(3, 10*time.Minute, execution.OutcomeSkipped),
		4: {Id: 4, Root: 4, JobName: "job4", CreatedNs: 1},
		5: ended(5, 10*time.Minute-resendWindow, execution.OutcomeFailed),
	}, io.Discard, Options{OTel: server.URL})
	tel.Lead()
	var got []string
	for len(got) < 2 {
		for _, line := range drawing(next(t, c.traces), map[string]string{}) {
			if name, _, _ := strings.Cut(line, " "); strings.HasPrefix(name, "job") {
				got = append(got, name)
			}
		}
	}
	if diff := cmp.Diff([]string{"job1", "job5"}, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// partialState is a State that differs in some answers.
type partialState struct {
	state
	follows, past, nameless bool
}

func (p partialState) Leads() bool                 { return !p.follows }
func (p partialState) IsLive(*orrerypb.Event) bool { return !p.past }
func (p partialState) Cluster() string {
	if p.nameless {
		return ""
	}
	return p.state.Cluster()
}

// Only the leader sends traces, and only of new executions that are still known. Unknown ones are
// counted.
func TestOnlyLeaderSendsNewTraces(t *testing.T) {
	ended := func(tel *Telemetry, ids ...uint64) {
		for _, id := range ids {
			tel.Handle(&orrerypb.Event{Kind: store.EventExecutionClosed, Execution: id})
		}
	}
	for name, test := range map[string]struct {
		state   partialState
		dropped uint64
	}{
		"a follower":               {partialState{state: chain, follows: true}, 0},
		"what is past":             {partialState{state: chain, past: true}, 0},
		"a cluster without a name": {partialState{state: chain, nameless: true}, 1},
		"what is forgotten":        {partialState{state: state{}}, 1},
	} {
		c := newCollector()
		server := httptest.NewServer(c)
		tel := open(t, test.state, io.Discard, Options{OTel: server.URL})
		ended(tel, 7)
		tel.Close() // it sends what it has
		server.Close()
		if dropped := tel.counts.traces.Load(); len(c.traces) != 0 || dropped != test.dropped {
			t.Errorf("%s: %d traces are sent, %d dropped, want %d", name, len(c.traces), dropped, test.dropped)
		}
	}
}

// Data that a hanging collector does not accept is dropped and counted.
func TestHangingCollectorDoesNotBlock(t *testing.T) {
	hangs := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-hangs }))
	defer server.Close()
	defer close(hangs)
	tel := open(t, chain, io.Discard, Options{OTel: server.URL})
	const beyond = 50
	for range maxQueuedTraces + tracesPerMessage + beyond {
		tel.Handle(&orrerypb.Event{Kind: store.EventExecutionClosed, Execution: 7})
	}
	if got := tel.counts.traces.Load(); got < beyond {
		t.Errorf("%d were dropped, want %d or more", got, beyond)
	}
	tel.Close() // to send all would take many minutes
}

// An unreachable collector is logged once and counted, and gets new data when it is back.
func TestCollectorOutage(t *testing.T) {
	var mu sync.Mutex
	away, c := true, newCollector()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if away {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		c.ServeHTTP(w, r)
	}))
	defer server.Close()
	var log bytes.Buffer
	tel := open(t, chain, &log, Options{OTel: server.URL})
	ended := &orrerypb.Event{Kind: store.EventExecutionClosed, Execution: 7}
	tel.Handle(ended)
	for end := time.Now().Add(patience); tel.counts.traces.Load() != 1 ||
		tel.counts.otel.Load() != 1; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d traces and %d times metrics are counted as dropped, want 1 and 1",
				tel.counts.traces.Load(), tel.counts.otel.Load())
		}
	}
	got := map[string]float64{}
	tel.Measure(func(name, _ string, _ bool, value float64, labels ...string) {
		got[name+strings.Join(labels, "=")] = value
	})
	diff := cmp.Diff(map[string]float64{
		"orrery_metrics_unsent_totalto=otel-endpoint": 1,
		"orrery_traces_dropped_total":                 1,
	}, got)
	if diff != "" {
		t.Errorf("the metrics say (-want +got):\n%s", diff)
	}
	mu.Lock()
	away = false
	mu.Unlock()
	tel.Handle(ended)
	next(t, c.traces)
	tel.Close()
	text := log.String()
	if strings.Count(text, "what=metrics") != 1 ||
		strings.Count(text, "what=traces") != 2 ||
		!strings.Contains(text, "collector has recovered") {
		t.Errorf("the log says:\n%s", text)
	}
}

func TestOutageIsLoggedOnce(t *testing.T) {
	var log bytes.Buffer
	o := outage{log: slog.New(slog.NewTextHandler(&log, nil))}
	for _, err := range []error{nil, io.EOF, io.EOF, nil, nil} {
		o.record(err)
	}
	text := log.String()
	if strings.Count(text, "\n") != 2 ||
		strings.Count(text, "level=WARN") != 1 ||
		strings.Count(text, "collector has recovered") != 1 {
		t.Errorf("the log says:\n%s", text)
	}
}

func TestJobGetsTraceContext(t *testing.T) {
	c := newCollector()
	server := httptest.NewServer(c)
	defer server.Close()
	tel := open(t, state{}, io.Discard, Options{OTel: server.URL})
	tel.Handle(&orrerypb.Event{Kind: store.EventExecutionCreated, Execution: 9, Root: 7})
	n := idSource("abc")
	first, child := n.parent(7, 7, 0, 1), n.parent(7, 9, 0, 1)
	if first[:35] != child[:35] || first == child || len(first) != 55 {
		t.Errorf("an execution is of %s, and one that follows from it of %s", first, child)
	}
	for name, c := range map[string]struct {
		execution uint64
		cause     execution.CauseKind
		want      string
	}{
		"a root":               {7, execution.CauseManual, first},
		"what follows from it": {9, execution.CauseChain, child},
		"of an unknown root":   {11, execution.CauseChain, ""},
	} {
		run := &orrerypb.RunAttempt{Cause: uint32(c.cause), Attempt: &orrerypb.AttemptRef{Execution: c.execution, N: 1}}
		if got := tel.Traced(run).GetTraceparent(); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
		if run.Traceparent != "" {
			t.Errorf("%s: the attempt itself was changed", name)
		}
	}
	for _, kind := range []string{store.EventSkipped, store.EventExecutionClosed} {
		tel.Handle(&orrerypb.Event{Kind: store.EventExecutionCreated, Execution: 9, Root: 7})
		tel.Handle(&orrerypb.Event{Kind: kind, Execution: 9})
		if known := len(tel.traces.Load().roots); known != 0 {
			t.Errorf("%d executions are known after %s", known, kind)
		}
	}
	tel.Close()
	tel.Handle(&orrerypb.Event{Kind: store.EventExecutionClosed, Execution: 9}) // ignored
	run := &orrerypb.RunAttempt{Executor: "shell", Attempt: &orrerypb.AttemptRef{Execution: 7, N: 1}}
	if tel.Traced(run) != run {
		t.Error("a job gets a trace context although tracing is off")
	}
}

// Executions that were open before tracing was enabled get their trace too.
func TestEarlierExecutionsHaveTraces(t *testing.T) {
	server := httptest.NewServer(newCollector())
	defer server.Close()
	tel := open(t, chain, io.Discard, Options{OTel: server.URL})
	run := &orrerypb.RunAttempt{Cause: uint32(execution.CauseChain), Attempt: &orrerypb.AttemptRef{Execution: 9, N: 1}}
	want := idSource("abc").parent(7, 9, 0, 1)
	for end := time.Now().Add(patience); tel.Traced(run).GetTraceparent() != want; time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("got %q, want %q", tel.Traced(run).GetTraceparent(), want)
		}
	}
}

// late is a State that is unknown at first.
type late struct {
	state
	from time.Time
}

func (l late) Open() ([]*orrerypb.ExecutionRecord, bool) {
	if time.Since(l.from) < time.Second {
		return nil, false
	}
	return l.state.Open()
}

func (l late) Latest(before uint64) ([]*orrerypb.ExecutionRecord, uint64, bool) {
	if time.Since(l.from) < time.Second {
		return nil, 0, false
	}
	return l.state.Latest(before)
}

// A server that catches up queries its state again, until it is known or the server stops.
func TestServerCatchingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, begins := range []time.Duration{0, time.Hour} {
			tr := &traces{
				state:   late{chain, time.Now().Add(begins)},
				ended:   make(chan uint64, 9),
				leads:   make(chan struct{}, 1),
				dropped: new(atomic.Uint64),
				roots:   map[uint64]uint64{},
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			tr.leads <- struct{}{}
			go tr.loadRoots(ctx)
			tr.takeOver(ctx)
			cancel()
			synctest.Wait()
			if want := map[time.Duration]int{0: len(chain)}[begins]; len(tr.ended) != want || len(tr.roots) != want {
				t.Errorf("with a state that is ready after %v, %d ends and %d roots are known, want %d",
					begins, len(tr.ended), len(tr.roots), want)
			}
		}
	})
}

func TestPieces(t *testing.T) {
	registry := prometheus.NewRegistry()
	for _, name := range []string{"a", "b"} {
		v := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name}, []string{"n"})
		for i := range 5 {
			v.WithLabelValues(fmt.Sprint(i)).Set(1)
		}
		registry.MustRegister(v)
	}
	families, _ := registry.Gather()
	var sizes []string
	for _, piece := range pieces(families, 4) {
		size := ""
		for _, f := range piece {
			size += strings.Repeat(f.GetName(), len(f.GetMetric()))
		}
		sizes = append(sizes, size)
	}
	if diff := cmp.Diff([]string{"aaaa", "abbb", "bb"}, sizes); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if pieces([]*dto.MetricFamily{}, 4) != nil {
		t.Error("an empty list has pieces")
	}
}

// A counter that outlives the process is sent with its start time, or with none if that is unknown.
// Collectors treat a changed start time as a reset.
func TestCounterStartTimeSurvivesRestart(t *testing.T) {
	c := newCollector()
	server := httptest.NewServer(c)
	defer server.Close()
	value, name := 3.0, "dkron_job_executions_failed_total"
	of := func(seconds int64) *dto.Metric {
		return &dto.Metric{
			Counter: &dto.Counter{Value: &value, CreatedTimestamp: &timestamppb.Timestamp{Seconds: seconds}},
		}
	}
	tel := New(Config{
		Member: "n1",
		Log:    slog.New(slog.DiscardHandler),
		Metrics: prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
			return []*dto.MetricFamily{
				{Name: &name, Type: dto.MetricType_COUNTER.Enum(), Metric: []*dto.Metric{of(1_700_000_000), of(0)}},
			}, nil
		}),
	})
	tel.Configure(Options{OTel: server.URL})
	defer tel.Close()
	points := next(t, c.metrics).ResourceMetrics[0].ScopeMetrics[0].Metrics[0].GetSum().GetDataPoints()
	if len(points) != 2 || points[0].StartTimeUnixNano != 1_700_000_000_000_000_000 ||
		points[1].StartTimeUnixNano != 0 {
		t.Errorf("received %v", points)
	}
}
