// Package telemetry exports a member's metrics to statsd, DogStatsD and OpenTelemetry, and
// traces of executions to OpenTelemetry. It never blocks: data that a collector does not accept
// in time is dropped and counted.
package telemetry

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Options are the collectors; "" disables one.
type Options struct {
	Statsd        string   // host:port
	DogStatsd     string   // host:port, or unix:///path of a socket
	DogStatsdTags []string // added to everything sent to DogStatsD
	OTel          string   // see [ParseEndpoint]
}

func (o Options) equal(p Options) bool {
	return o.Statsd == p.Statsd && o.DogStatsd == p.DogStatsd &&
		slices.Equal(o.DogStatsdTags, p.DogStatsdTags) && o.OTel == p.OTel
}

// Config configures the telemetry of a member.
type Config struct {
	Member, Version string
	Metrics         prometheus.Gatherer
	Log             *slog.Logger

	State State // nil: the member is not a server and has no traces
}

// State gives access to a server's executions. Its methods must be safe for concurrent use.
type State interface {
	// Cluster returns an identifier of the cluster, the same on all servers; "" until known.
	Cluster() string

	// IsLive reports whether an event happened after the server started, rather than being replayed.
	IsLive(e *orrerypb.Event) bool

	// Leads reports whether this server is the leader, which sends the traces.
	Leads() bool

	// Execution returns a record, or nil if it is no longer kept.
	Execution(ctx context.Context, id uint64) (*orrerypb.ExecutionRecord, error)

	// Open returns the open executions. known is false while the server catches up.
	Open() (records []*orrerypb.ExecutionRecord, known bool)

	// Latest returns some of the newest executions, or of those before an id, newest first.
	// more is the id before which to continue, or 0. known is as for Open.
	Latest(before uint64) (records []*orrerypb.ExecutionRecord, more uint64, known bool)
}

// Telemetry sends data to the configured collectors. Without any it has no goroutines and
// almost no cost.
type Telemetry struct {
	cfg    Config
	counts counts
	traces atomic.Pointer[traces] // nil: tracing is off

	options atomic.Pointer[Options]

	mu    sync.Mutex // held by Configure
	stops []func()   // stop functions of the current exporters, last one first
}

// counts are the failures since the member started.
type counts struct{ statsd, dogStatsd, otel, traces atomic.Uint64 }

// New returns a Telemetry that sends nothing yet.
func New(cfg Config) *Telemetry {
	t := &Telemetry{cfg: cfg}
	t.options.Store(&Options{})
	return t
}

// Configure switches to other collectors. Unsent data for the previous ones is dropped.
func (t *Telemetry) Configure(o Options) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.options.Load().equal(o) {
		return
	}
	t.end()
	t.options.Store(&o)
	if o.Statsd != "" {
		t.push("statsd", &statsd{address: o.Statsd, member: t.cfg.Member}, statsdInterval, &t.counts.statsd)
	}
	if o.DogStatsd != "" {
		t.push(
			"dog-statsd",
			&statsd{address: o.DogStatsd, member: t.cfg.Member, tags: o.DogStatsdTags, tagged: true},
			statsdInterval,
			&t.counts.dogStatsd,
		)
	}
	if o.OTel != "" {
		t.openOTel(o.OTel)
	}
}

// Close stops all sending. It may be called twice.
func (t *Telemetry) Close() { t.Configure(Options{}) }

func (t *Telemetry) end() {
	t.traces.Store(nil)
	for _, stop := range slices.Backward(t.stops) {
		stop()
	}
	t.stops = nil
}

// run runs fn until the options change.
func (t *Telemetry) run(fn func(context.Context)) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() { defer close(done); fn(ctx) }()
	t.stops = append(t.stops, func() { cancel(); <-done })
}

// Measure reports the failures of the enabled exporters.
func (t *Telemetry) Measure(set func(name, help string, counter bool, value float64, labels ...string)) {
	o := t.options.Load()
	for _, to := range []struct {
		key, address string
		count        *atomic.Uint64
	}{
		{"statsd-addr", o.Statsd, &t.counts.statsd},
		{"dog-statsd-addr", o.DogStatsd, &t.counts.dogStatsd},
		{"otel-endpoint", o.OTel, &t.counts.otel},
	} {
		if to.address != "" {
			set(
				"orrery_metrics_unsent_total",
				"Failures to send metrics to a collector.",
				true,
				float64(to.count.Load()),
				"to",
				to.key,
			)
		}
	}
	if o.OTel != "" {
		set(
			"orrery_traces_dropped_total",
			"Traces dropped because the collector was unreachable or slow.",
			true,
			float64(t.counts.traces.Load()),
		)
	}
}

const (
	statsdInterval = 10 * time.Second // the interval at which statsd and Datadog's agent forward data
	otelInterval   = time.Minute      // OpenTelemetry's default
	sendTimeout    = 10 * time.Second // timeout for sending
)

// sink accepts a snapshot of all metrics.
type sink interface {
	send(ctx context.Context, families []*dto.MetricFamily) error
}

// push sends the metrics to a sink now and then periodically.
func (t *Telemetry) push(name string, to sink, every time.Duration, unsent *atomic.Uint64) {
	t.run(func(ctx context.Context) {
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		health := outage{log: t.cfg.Log, to: name, what: "metrics"}
		for {
			families, _ := t.cfg.Metrics.Gather() // errors affect single metrics, and /metrics reports them
			limited, cancel := context.WithTimeout(ctx, sendTimeout)
			err := to.send(limited, families)
			cancel()
			if ctx.Err() != nil {
				return
			}
			if err != nil {
				unsent.Add(1)
			}
			health.record(err)
			select {
			case <-ticker.C:
			case <-ctx.Done():
				return
			}
		}
	})
}

// outage logs once when a collector fails, and once when it works again.
type outage struct {
	log      *slog.Logger
	to, what string
	failing  bool
}

func (o *outage) record(err error) {
	switch {
	case err != nil && !o.failing:
		o.log.Warn("collector is not accepting data: dropping it until it recovers",
			"to", o.to, "what", o.what, "error", err)
	case err == nil && o.failing:
		o.log.Info("collector has recovered", "to", o.to, "what", o.what)
	}
	o.failing = err != nil
}
