package observe

import (
	"fmt"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Metrics are the metrics of a member. Counters start at 0 with the process and exist from the start, so
// that Prometheus sees the first increase.
type Metrics struct {
	registry *prometheus.Registry
	page     prometheus.Gatherer // the registry plus the metrics of jobs

	lateness       prometheus.Histogram
	attempts       *prometheus.CounterVec
	attemptSeconds prometheus.Histogram
	state          *stateMetrics // nil: the member is not a server
}

// stateMetrics are the metrics of a server: changes of the state and events of the leader's actors.
//
// They only count changes made while the server is running. Entries replayed at startup or received after
// an absence are not counted, since the sudden increase would trigger alerts for old events.
type stateMetrics struct {
	index                prometheus.Gauge
	fires                *prometheus.CounterVec
	skips                *prometheus.CounterVec
	closed               *prometheus.CounterVec
	lost                 *prometheus.CounterVec
	unreadable           prometheus.Counter
	notificationsDropped prometheus.Counter
}

func newMetrics() *Metrics {
	m := &Metrics{
		registry: prometheus.NewRegistry(),
		lateness: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "orrery_lateness_seconds",
			Help:    "From an execution's due time to the start of its first attempt on this member.",
			Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300},
		}),
		attempts: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "orrery_attempts_total", Help: "Attempts that ended on this member, by outcome and reason.",
		}, []string{"outcome", "reason"}),
		attemptSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "orrery_attempt_duration_seconds", Help: "Duration of attempts on this member.",
			Buckets: prometheus.ExponentialBuckets(.01, 4, 11),
		}),
	}
	m.attempts.WithLabelValues("succeeded", "")
	for _, reason := range []execution.Reason{
		execution.ReasonExit, execution.ReasonTimeout, execution.ReasonStartFailed,
		execution.ReasonShutdown, execution.ReasonCutOff, execution.ReasonRestarted,
	} {
		m.attempts.WithLabelValues("failed", string(reason))
	}
	m.registry.MustRegister(m.lateness, m.attempts, m.attemptSeconds,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m.page = m.registry
	return m
}

// counter returns a counter with one label. The known values exist from the start.
func counter[T ~string](name, help, label string, known ...T) *prometheus.CounterVec {
	c := prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, []string{label})
	for _, value := range known {
		c.WithLabelValues(string(value))
	}
	return c
}

func newStateMetrics() *stateMetrics {
	return &stateMetrics{
		index: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "orrery_state_index", Help: "Index of the latest log entry applied by this server.",
		}),
		fires: counter("orrery_state_fires_total", "Executions created, by cause.", "cause",
			labelValues(
				execution.CauseScheduled, execution.CauseCatchUp, execution.CauseManual, execution.CauseChain,
				execution.CauseBackfill, execution.CauseBoot, execution.CauseBooking, execution.CauseRepair, execution.CausePing,
			)...),
		skips: counter("orrery_state_skips_total", "Executions skipped, by reason.", "reason",
			execution.ReasonOverlap, execution.ReasonQueueFull, execution.ReasonReplaced,
			execution.ReasonMisfire, execution.ReasonPaused,
			execution.ReasonDisabled, execution.ReasonEarly, execution.ReasonDeleted, execution.ReasonUnplaced,
			execution.ReasonStartDeadline, execution.ReasonUnmet, execution.ReasonNoPing, execution.ReasonPiledUp),
		closed: counter("orrery_state_executions_total", "Executions that ended, by outcome.", "outcome",
			labelValues(
				execution.OutcomeSucceeded, execution.OutcomeFailed, execution.OutcomeLost, execution.OutcomeCancelled,
			)...),
		lost: counter("orrery_state_attempts_lost_total", "Attempts declared lost, by reason.", "reason",
			execution.ReasonSilent, execution.ReasonRestarted, execution.ReasonRefused),
		unreadable: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "orrery_schedules_unreadable_total",
			Help: "Number of times that a job was suspended because its schedule could not be parsed.",
		}),
		notificationsDropped: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "orrery_notifications_dropped_total", Help: "Notifications that could not be delivered.",
		}),
	}
}

// labelValues converts values to label values.
func labelValues[T fmt.Stringer](values ...T) []string {
	list := make([]string, len(values))
	for i, value := range values {
		list[i] = value.String()
	}
	return list
}

// addServer adds the metrics of a server, including those of at most limit jobs.
func (m *Metrics) addServer(limit int, read Jobs) {
	s := newStateMetrics()
	m.state = s
	m.registry.MustRegister(s.index, s.fires, s.skips, s.closed, s.lost, s.unreadable, s.notificationsDropped)
	if limit > 0 {
		m.page = withJobs{m.registry, limit, read}
	}
}

// Set sets a metric. labels are alternating names and values.
type Set func(name, help string, counter bool, value float64, labels ...string)

// Collect adds metrics that are read on each scrape: read must call Set for each.
func (m *Metrics) Collect(read func(Set)) { m.registry.MustRegister(readings(read)) }

// readings is a collector that determines its metrics on each scrape.
type readings func(Set)

// Describe returns nothing, which makes this an unchecked collector.
func (readings) Describe(chan<- *prometheus.Desc) {}

func (r readings) Collect(to chan<- prometheus.Metric) {
	r(func(name, help string, counter bool, value float64, labels ...string) {
		kind := prometheus.GaugeValue
		if counter {
			kind = prometheus.CounterValue
		}
		var names, values []string
		for i := 0; i+1 < len(labels); i += 2 {
			names, values = append(names, labels[i]), append(values, labels[i+1])
		}
		to <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, names, nil), kind, value, values...)
	})
}

// Gauge adds a gauge that is read on each scrape.
func (m *Metrics) Gauge(name, help string, read func() float64) {
	m.registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, read))
}

// Gather implements [prometheus.Gatherer].
func (m *Metrics) Gather() ([]*dto.MetricFamily, error) { return m.page.Gather() }

// Handler serves the metrics.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m, promhttp.HandlerOpts{MaxRequestsInFlight: 4, Timeout: 10 * time.Second})
}

// Started records the start of a first attempt.
func (m *Metrics) Started(due, now time.Time) { m.lateness.Observe(now.Sub(due).Seconds()) }

func (m *Metrics) attempt(e actors.AttemptEnded) {
	outcome := "failed"
	if e.Result.Succeeded {
		outcome = "succeeded"
	}
	m.attempts.WithLabelValues(outcome, string(e.Result.Reason)).Inc()
	if took := e.Result.Finished.Sub(e.Result.Started); !e.Result.Started.IsZero() && took >= 0 {
		m.attemptSeconds.Observe(took.Seconds())
	}
}

func (s *stateMetrics) event(e *orrerypb.Event) {
	switch e.GetKind() {
	case store.EventExecutionCreated:
		s.fires.WithLabelValues(execution.CauseKind(e.GetCause()).String()).Inc()
	case store.EventSkipped:
		s.skips.WithLabelValues(e.GetReason()).Inc()
	case store.EventExecutionClosed:
		s.closed.WithLabelValues(execution.Outcome(e.GetOutcome()).String()).Inc()
	case store.EventAttemptLost:
		s.lost.WithLabelValues(e.GetReason()).Inc()
	}
}

// Jobs returns the states of at most limit jobs and the total number of jobs. known is false while the
// server is still catching up.
type Jobs func(limit int) (states []*orrerypb.JobState, total int, known bool)

// series is a metric that each job has. It is derived from the replicated state, so it is the same on all
// servers, survives restarts and exists before the first run.
type series struct {
	name, help string
	counter    bool
	value      func(s *orrerypb.JobState) (value float64, has bool)
}

// eachJob lists the metrics of each job. The counters of executions have the same names as in Dkron, to keep existing
// alerts working.
var eachJob = []series{
	{"dkron_job_executions_failed_total", "Executions of a job that failed or were lost.", true,
		func(s *orrerypb.JobState) (float64, bool) { return float64(s.ErrorCount), true }},
	{"dkron_job_executions_succeeded_total", "Executions of a job that succeeded.", true,
		func(s *orrerypb.JobState) (float64, bool) { return float64(s.SuccessCount), true }},
	{"orrery_job_bookings", "Bookings of a job that wait; absent if there are none.", false,
		func(s *orrerypb.JobState) (float64, bool) { return float64(s.Bookings), s.Bookings > 0 }},
	{"orrery_job_cpu_seconds_total", "CPU time of the ended attempts of a job; absent until one is measured.", true,
		func(s *orrerypb.JobState) (float64, bool) { return float64(s.CpuUs) / 1e6, s.CpuUs > 0 }},
	{"orrery_job_failing", "1 if the latest ended execution of a job failed or was lost and the job is enabled.", false,
		func(s *orrerypb.JobState) (float64, bool) {
			outcome := execution.Outcome(s.LastOutcome)
			return Flag(!s.Disabled && (outcome == execution.OutcomeFailed || outcome == execution.OutcomeLost)), true
		}},
	{
		"orrery_job_last_due_timestamp_seconds",
		"Latest due time of a job that was fired or skipped; absent while a run waits for other jobs.",
		false,
		func(s *orrerypb.JobState) (float64, bool) {
			seconds, has := timestamp(s.LastDecidedNs)
			return seconds, has && s.Awaiting == 0
		},
	},
	{"orrery_job_last_failure_timestamp_seconds", "Time of the latest failed or lost execution of a job.", false,
		func(s *orrerypb.JobState) (float64, bool) { return timestamp(s.LastErrorNs) }},
	{
		"orrery_job_last_memory_bytes",
		"Largest process of the latest measured execution of a job; for small ones, an upper bound.",
		false,
		func(s *orrerypb.JobState) (float64, bool) { return float64(s.LastMemoryBytes), s.LastMemoryBytes > 0 },
	},
	{"orrery_job_last_success_timestamp_seconds", "Time of the latest successful execution of a job.", false,
		func(s *orrerypb.JobState) (float64, bool) { return timestamp(s.LastSuccessNs) }},
	{
		"orrery_job_next_due_timestamp_seconds",
		"Next due time of a job, or the end of the pause that holds it; in the past while there is no leader.",
		false,
		func(s *orrerypb.JobState) (float64, bool) { return timestamp(max(s.NextNs, s.PausedUntilNs)) },
	},
	{"orrery_job_running", "Executions of a job in progress, excluding those that wait for an earlier one.", false,
		func(s *orrerypb.JobState) (float64, bool) { return float64(s.Open - min(s.Open, s.Waiting)), true }},
}

// timestamp converts a time to Prometheus's format. 0 means none, and the maximum never.
func timestamp(ns int64) (seconds float64, has bool) {
	return float64(ns) / 1e9, ns != 0 && ns != math.MaxInt64
}

// Flag returns 1 for true and 0 for false.
func Flag(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// withJobs adds the metrics of jobs to those of a registry. It bypasses the registry, whose checks and
// sorting would triple the cost for ten thousand jobs.
type withJobs struct {
	*prometheus.Registry
	limit int
	read  Jobs
}

// Gather implements [prometheus.Gatherer].
func (g withJobs) Gather() ([]*dto.MetricFamily, error) {
	families, err := g.Registry.Gather()
	states, total, known := g.read(g.limit)
	if !known {
		return families, err
	}
	labels := make([][]*dto.LabelPair, len(states))
	for i, s := range states {
		labels[i] = []*dto.LabelPair{{Name: new("job_name"), Value: &s.Name}}
	}
	for _, s := range eachJob {
		if f := s.family(states, labels); len(f.Metric) > 0 {
			families = append(families, f)
		}
	}
	left := float64(max(0, total-len(states)))
	families = append(families, &dto.MetricFamily{
		Name:   new("orrery_jobs_without_metrics"),
		Help:   new("Jobs without per-job metrics because their number exceeds metrics-jobs."),
		Type:   dto.MetricType_GAUGE.Enum(),
		Metric: []*dto.Metric{{Gauge: &dto.Gauge{Value: &left}}},
	})
	slices.SortFunc(families, func(a, b *dto.MetricFamily) int { return strings.Compare(a.GetName(), b.GetName()) })
	return families, err
}

// family creates the metric of all jobs that have a value, with few allocations. Counters carry their
// creation time: they outlive the process, so after a restart their whole value would look like an increase.
func (s *series) family(states []*orrerypb.JobState, labels [][]*dto.LabelPair) *dto.MetricFamily {
	f := &dto.MetricFamily{
		Name:   &s.name,
		Help:   &s.help,
		Type:   dto.MetricType_GAUGE.Enum(),
		Metric: make([]*dto.Metric, 0, len(states)),
	}
	if s.counter {
		f.Type = dto.MetricType_COUNTER.Enum()
	}
	metrics, values := make([]dto.Metric, len(states)), make([]float64, len(states))
	counters := make([]dto.Counter, len(states))
	gauges := make([]dto.Gauge, len(states))
	since := make([]timestamppb.Timestamp, len(states))
	for i, state := range states {
		value, has := s.value(state)
		if !has {
			continue
		}
		m := &metrics[i]
		m.Label = labels[i]
		values[i] = value
		if s.counter {
			// 0 means unknown, as in OTLP.
			since[i].Seconds, since[i].Nanos = state.CountsSinceNs/1e9, int32(state.CountsSinceNs%1e9)
			counters[i].Value = &values[i]
			counters[i].CreatedTimestamp = &since[i]
			m.Counter = &counters[i]
		} else {
			gauges[i].Value, m.Gauge = &values[i], &gauges[i]
		}
		f.Metric = append(f.Metric, m)
	}
	return f
}
