//go:build linux

package bench

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// testTimeout is longer than any step takes on a busy machine.
const testTimeout = 2 * time.Minute

func TestRemoteWorkersAreMeasured_soak(t *testing.T) {
	longtest.Only(t)
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func(usual time.Duration) { warmup = usual }(warmup)
	warmup = 0
	b := New(Options{
		Program:  programs.Agent,
		Servers:  3,
		Dir:      t.TempDir(),
		Sink:     "127.0.0.1:0",
		Clients:  4,
		Duration: time.Second,
		Rates:    []int{5},
		Say:      t.Logf,
	})
	r, err := b.Run(t.Context(), measurement(t, "remote"))
	if err != nil || len(r.Rows) != 9 ||
		slices.ContainsFunc(r.Rows[:4], func(row Row) bool { return row.Figures[0].Value <= 0 }) {
		t.Errorf("%v: %v", err, r)
	}
	defer func(usual int) { storms = usual }(storms)
	storms = 1
	r, err = b.Run(t.Context(), measurement(t, "reconnect"))
	if err != nil || len(r.Rows) != 2 {
		t.Errorf("%v: %v", err, r)
	}
}

func TestBadDaysAreMeasured_soak(t *testing.T) {
	longtest.Only(t)
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func(usual time.Duration, reads int) { warmup, timedReads = usual, reads }(warmup, timedReads)
	warmup, timedReads = time.Second, 1
	b := New(Options{
		Program:  programs.Agent,
		Servers:  1,
		Dir:      t.TempDir(),
		Sink:     "127.0.0.1:0",
		Clients:  4,
		Duration: 2 * time.Second,
		Rates:    []int{30},
		Say:      t.Logf,
	})
	for name, figure := range map[string]string{
		"hang": "command's longest gap", "failed": "overview", "owed": "CPU", "history": "executed",
	} {
		r, err := b.Run(t.Context(), measurement(t, name))
		if err != nil || len(r.Rows) < 2 || slices.ContainsFunc(r.Rows, func(row Row) bool { return row.value(figure) <= 0 }) {
			t.Errorf("%s: %v: %v", name, err, r)
		}
	}
}

func TestMembersMakeSecureCalls_long(t *testing.T) {
	longtest.Only(t)
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func(usual time.Duration) { warmup = usual }(warmup)
	warmup = time.Second
	for _, call := range []Call{HTTPSPost, H2Post, KeepAlivePost} {
		b := New(Options{
			Program:  programs.Agent,
			Servers:  1,
			Dir:      t.TempDir(),
			Sink:     "127.0.0.1:0",
			Call:     call,
			Clients:  4,
			Duration: time.Second,
			Rates:    []int{5},
			Say:      t.Logf,
		})
		r, err := b.Run(t.Context(), measurement(t, "executions"))
		if err != nil || r.Rows[0].value("due") == 0 || r.Rows[0].value("missed") != 0 {
			t.Errorf("%s: %v: %v", call, err, r)
		}
	}
}

func TestARealClusterIsMeasured_alone(t *testing.T) {
	longtest.Only(t)
	programs, err := live.Build{}.Make(t.Context()) // as slow as the compiler
	if err != nil {
		t.Fatal(err)
	}
	usualWarmup, usualWaiters := warmup, lockWaiters
	warmup, lockWaiters = 0, 10
	t.Cleanup(func() { warmup, lockWaiters = usualWarmup, usualWaiters })
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	b := New(Options{
		Program:  programs.Agent,
		Servers:  1,
		Dir:      t.TempDir(),
		Sink:     "127.0.0.1:0",
		Clients:  4,
		Duration: 2 * time.Second,
		Rates:    []int{20},
		Bookings: 10,
		Archive:  true,
		Say:      t.Logf,
	})
	var all sync.WaitGroup // they mostly wait
	defer all.Wait()
	for name, want := range map[string][]string{
		"shell":    {"succeeded", "× bare", "in agents", "entries each"},
		"midnight": {"p99", "started"},
		"burst":    {"for"},
	} {
		m := measurement(t, name)
		all.Go(func() {
			r, err := b.Run(ctx, m)
			if err != nil || len(r.Rows) != 2 || r.Rows[0].Figures[0].Value <= 0 {
				t.Errorf("%s: %v: %v", name, err, r)
				return
			}
			for _, figure := range want {
				if !slices.ContainsFunc(r.Rows[1].Figures, func(f Figure) bool {
					return f.Name == figure && f.Value > 0
				}) {
					t.Errorf("%s: no %s in %v", name, figure, r.Rows[1])
				}
			}
		})
	}
	all.Go(func() {
		r, err := b.Run(ctx, measurement(t, "items"))
		if err != nil || len(r.Rows) != 7 ||
			slices.ContainsFunc(r.Rows, func(row Row) bool { return row.Figures[0].Value <= 0 }) {
			t.Errorf("items: %v: %v", err, r)
		}
	})
	for name, rows := range map[string]int{"executions": 3, "calendar": 2, "bookings": 2, "lock": 2} {
		m := measurement(t, name)
		all.Go(func() {
			r, err := b.Run(ctx, m)
			t.Logf("%s took %v", name, time.Duration(r.Took))
			if err != nil || len(r.Rows) != rows {
				t.Errorf("%s: %v, got %d rows: %v", name, err, len(r.Rows), r)
			}
			for _, row := range r.Rows {
				figures := map[string]float64{}
				for _, f := range row.Figures {
					figures[f.Name] = f.Value
				}
				due := figures["due"]
				if due < 30 || figures["missed"] != 0 || figures["doubled"] != 0 ||
					figures["executed"] <= 0 || figures["at last"] <= 0 {
					t.Errorf("%s: found %v", row.At, figures)
				}
			}
		})
	}
}

func TestAnInterruptedMeasurementIsShown(t *testing.T) {
	interrupted, interrupt := context.WithCancel(t.Context())
	api := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		interrupt()
		<-interrupted.Done()
	}))
	defer api.Close()
	b := New(Options{Addr: api.URL, Clients: 2, Say: t.Logf})
	r, err := b.Run(interrupted, measurement(t, "writes"))
	if err != nil || !slices.Contains(r.Notes, "interrupted") {
		t.Errorf("Run = %v, %v", r, err)
	}
}

func measurement(t *testing.T, name string) Measurement {
	t.Helper()
	i := slices.IndexFunc(Measurements, func(m Measurement) bool { return m.Name == name })
	if i < 0 {
		t.Fatalf("there is no measurement %s", name)
	}
	return Measurements[i]
}

func TestSinkTalliesCalls(t *testing.T) {
	s := newSink()
	anchor := time.Now().Add(-time.Minute).Truncate(time.Second)
	load := periodicLoad{jobs: 4, period: time.Second, spread: true, anchor: anchor, sink: s}
	from := anchor.Add(10 * time.Second)
	call := func(job int, due time.Time) {
		r := httptest.NewRequest("GET", "/", nil)
		r.Header.Set("X-Orrery-Job", jobName(job))
		r.Header.Set("X-Orrery-Due", due.UTC().Format(time.RFC3339Nano))
		r.Header.Set("X-Orrery-Attempt", fmt.Sprintf("%d.0.1", len(s.arrivals())+1))
		s.ServeHTTP(httptest.NewRecorder(), r)
	}
	for job := range 4 {
		call(job, from.Add(load.offset(job)))
	}
	call(3, from.Add(load.offset(3)))                      // again
	call(0, from.Add(time.Second))                         // one of the four due times in the next second
	call(1, from.Add(-time.Second+load.offset(1)))         // before the span
	s.ServeHTTP(nil, httptest.NewRequest("GET", "/", nil)) // not from a job
	v := load.evaluate(from, from.Add(2*time.Second))
	if v.due != 8 || v.missed != 3 || len(v.lateness) != 5 || s.doubled() != 1 {
		t.Errorf("judged %d due, %d missed, %d late, %d doubled; want 8, 3, 5, 1",
			v.due, v.missed, len(v.lateness), s.doubled())
	}
	var r Result
	s.noteDoubled(&r)
	if len(r.Notes) != 1 || !strings.HasSuffix(r.Notes[0], jobName(3)+", by attempt 4.0.1 and then by 5.0.1") {
		t.Errorf("the notes are %q", r.Notes)
	}
	if !slices.IsSorted(v.lateness) || v.lateness[0] < 40*time.Second {
		t.Errorf("lateness is %v", v.lateness)
	}
}

func TestMetricsAreReadWithTheirLabels(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "# TYPE a counter\na{x=\"1\",y=\"\"} 2\na{x=\"2\",y=\"z\"} 3\n# TYPE h histogram\nh_bucket{le=\"+Inf\"} 4\nh_sum 8\nh_count 4\n")
	}))
	defer api.Close()
	c := &cluster{bench: New(Options{Addr: api.URL, Clients: 1})}
	m, err := c.metrics(t.Context(), api.URL)
	if err != nil || m["a"] != 5 || m["a/1/"] != 2 || m["a/2/z"] != 3 || m["h_sum"] != 8 || m["h_count"] != 4 {
		t.Errorf("metrics = %v, %v", m, err)
	}
}

func TestQuantiles(t *testing.T) {
	var none []time.Duration
	hundred := make([]time.Duration, 100)
	for i := range hundred {
		hundred[i] = time.Duration(i + 1)
	}
	for _, c := range []struct {
		of   []time.Duration
		part float64
		want time.Duration
	}{
		{none, .5, 0}, {hundred, 0, 1}, {hundred, .5, 51},
		{hundred, .99, 100}, {hundred, 1, 100}, {hundred[:1], .99, 1},
	} {
		if got := quantile(c.of, c.part); got != c.want {
			t.Errorf("quantile %v of %d = %d, want %d", c.part, len(c.of), got, c.want)
		}
	}
}

func TestAResultIsATable(t *testing.T) {
	r := Result{Measurement: "m", About: "what", Cluster: "3 servers", Cores: 2}
	r.add("first", count("due", 7), millis("p50", 1500*time.Microsecond))
	r.add("second", count("due", 1234567), perSecond("rate", .1234))
	r.note("a note")
	var b bytes.Buffer
	if err := r.WriteText(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"m: what\n",
		"3 servers; 2 cores",
		"due  p50 ms  rate 1/s\n",
		"first        7     1.5         -\n",
		"second  1234567       -     0.123\n",
		"a note\n",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("it lacks %q:\n%s", want, b.String())
		}
	}
}
