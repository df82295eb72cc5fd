package agent_test

import (
	"compress/gzip"
	"encoding/hex"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	collected "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// datagrams is a fake statsd.
type datagrams struct {
	address string
	mu      sync.Mutex
	text    strings.Builder
}

func newDatagrams(t *testing.T) *datagrams {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	d := &datagrams{address: conn.LocalAddr().String()}
	go func() {
		for buf := make([]byte, 64<<10); ; {
			n, _, err := conn.ReadFrom(buf)
			if err != nil {
				return
			}
			d.mu.Lock()
			d.text.Write(buf[:n])
			d.mu.Unlock()
		}
	}()
	return d
}

// receives reports whether a line came.
func (d *datagrams) receives(line string) func(*running) bool {
	return func(*running) bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return strings.Contains("\n"+d.text.String(), "\n"+line+"\n")
	}
}

// collector receives traces by OTLP over HTTP.
type collector struct {
	*httptest.Server
	mu    sync.Mutex
	spans []*tracepb.Span
}

func newCollector(t *testing.T) *collector {
	c := &collector{}
	c.Server = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var body io.Reader = r.Body
		if r.Header.Get("Content-Encoding") == "gzip" {
			body, _ = gzip.NewReader(r.Body)
		}
		data, _ := io.ReadAll(body)
		traces := new(collected.ExportTraceServiceRequest)
		if r.URL.Path != "/v1/traces" || proto.Unmarshal(data, traces) != nil {
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		for _, resource := range traces.ResourceSpans {
			for _, scope := range resource.ScopeSpans {
				c.spans = append(c.spans, scope.Spans...)
			}
		}
	}))
	t.Cleanup(c.Close)
	return c
}

// named returns the spans with a name.
func (c *collector) named(name string) (found []*tracepb.Span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.spans {
		if s.Name == name {
			found = append(found, s)
		}
	}
	return found
}

// In a chain of three executions, the last job's trace context names the span of its attempt, in the
// trace of the first.
func TestTraceSpansChain(t *testing.T) {
	t.Parallel()
	c := newCollector(t)
	r := start(t, devConfig(t, "--otel-endpoint", c.URL))
	r.must("POST", "/v1/jobs", shell("before", "@manually", "true"))
	r.until("the first trace, which waits for the cluster to have a name", func() bool {
		r.ask("POST", "/v1/jobs/before/run", nil)
		return len(c.named("before")) > 0
	})
	r.must("POST", "/v1/jobs", shell("first", "@manually", "true"))
	for _, follows := range [][2]string{{"second", "first"}, {"third", "second"}} {
		job := shell(follows[0], "", "echo trace=$TRACEPARENT=")
		job["parent_job"] = follows[1]
		r.must("POST", "/v1/jobs", job)
	}
	r.must("POST", "/v1/jobs/first/run", nil)
	r.until("the trace of the third", func() bool { return len(c.named("third")) == 1 })
	first := c.named("first")[0]
	second := c.named("second")[0]
	third := c.named("third")[0]
	if string(second.ParentSpanId) != string(first.SpanId) ||
		string(third.ParentSpanId) != string(second.SpanId) ||
		string(third.TraceId) != string(first.TraceId) {
		t.Errorf("the executions are not a chain in one trace:\n%v\n%v\n%v", first, second, third)
	}
	if page := r.must("GET", "/metrics", nil); !strings.Contains(page, "\norrery_traces_dropped_total ") {
		t.Error("the metrics do not say how many traces were dropped")
	}
	_, output := r.ask("GET", "/v1/jobs/third/executions", nil)
	for _, s := range c.named("attempt") {
		if string(s.ParentSpanId) == string(third.SpanId) {
			want := fmt.Sprintf("trace=00-%s-%s-01=", hex.EncodeToString(first.TraceId), hex.EncodeToString(s.SpanId))
			if !strings.Contains(output, want) {
				t.Errorf("the job did not get %s:\n%s", want, output)
			}
			return
		}
	}
	t.Error("the third execution has no attempt")
}
