//go:build linux

// Package bench measures clusters of real agents through their API. It starts a cluster on this machine or uses a
// running one, puts it under load and reports the results.
package bench

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// Options describe the cluster and the load. All fields are required unless noted.
type Options struct {
	Program  string // the agent's executable
	Servers  int
	Dir      string         // where clusters are created; "" means the system's temporary directory
	Settings map[string]any // configuration of every member; may be nil
	Keep     bool           // keep the clusters' directories

	Addr  string      // URL of a running cluster; "" starts one for each measurement
	Token string      // API token for Addr; optional
	TLS   *tls.Config // for Addr; nil means the system's defaults

	// host:port that jobs call, reachable by the members; Chaos defaults to the address from which Addr is reached.
	Sink string
	Call Call // optional; a secure one not with Addr, nor for Chaos

	Response int // bytes in the response to each call; may be 0

	Links bool // make the links between started members breakable, which costs some speed

	Clients  int           // concurrent clients
	Duration time.Duration // of a throughput measurement
	Rates    []int         // executions per second; nil means the measurement's defaults
	Kills    int           // number of leaders to kill
	Idle     int           // jobs that never run, present while leaders are killed
	Jobs     []int         // job counts for the scale measurement
	Bookings int           // that wait during the measurement of bookings

	// Measure each rate of executions again with an archive, and with one that hangs; not with Addr.
	Archive bool

	Say func(format string, args ...any) // reports progress
}

// Measurement is a kind of measurement.
type Measurement struct {
	Name, About string
	Remote      bool // works with a running cluster
	Calls       bool // its jobs make calls, of the kind [Options.Call]
	run         func(*Bench, context.Context, *Result) error
}

// Measurements lists all kinds of measurements.
var Measurements = []Measurement{
	{
		Name:   "writes",
		About:  "job writes per second over the API, as the number of jobs grows",
		Remote: true,
		run:    (*Bench).writes,
	},
	{
		Name:   "executions",
		About:  "executions of the http executor at several rates: lateness and leader memory",
		Remote: true,
		Calls:  true,
		run:    (*Bench).executions,
	},
	{
		Name:   "lateness",
		About:  "the same, at 100 per second only",
		Remote: true,
		Calls:  true,
		run:    (*Bench).lateness,
	},
	{
		Name: "burst",
		About: "400, 800 and 1200 calls due at the same time, or as many as --rate, every five seconds, beside a " +
			"bare loop",
		Calls: true,
		run:   (*Bench).burst,
	},
	{
		Name:  "calendar",
		About: "executions of cron jobs that are due every second, without and with a calendar",
		Calls: true,
		run:   (*Bench).calendar,
	},
	{
		Name:  "bookings",
		About: "scheduled executions, then booked ones beside many bookings that wait: lateness and leader memory",
		Calls: true,
		run:   (*Bench).bookings,
	},
	{
		Name:  "lock",
		About: "executions without and with 1000 others that wait for one resource",
		Calls: true,
		run:   (*Bench).lock,
	},
	{
		Name: "hang",
		About: "a command and calls that are due every second, beside 10000 jobs, or as many as --rate, whose host " +
			"answers or hangs",
		Calls: true,
		run:   (*Bench).hang,
	},
	{
		Name:  "failed",
		About: "the pages' requests after 10000 jobs, or as many as --rate, have succeeded or failed",
		run:   (*Bench).failed,
	},
	{
		Name:  "owed",
		About: "CPU time for 100 and 1000 executions of one job with different values, which succeed or fail",
		run:   (*Bench).owed,
	},
	{
		Name:  "history",
		About: "calls with responses of 1 KiB, while the history is below its limit in bytes and at it",
		Calls: true,
		run:   (*Bench).history,
	},
	{
		Name:  "recording",
		About: "CPU time of the agents with and without recording, alternating",
		Calls: true,
		run:   (*Bench).recording,
	},
	{
		Name:  "failover",
		About: "leaders killed under load: time without executions, and executions lost or duplicated",
		Calls: true,
		run:   (*Bench).failover,
	},
	{
		Name:  "graceful",
		About: "the same, with leaders that shut down",
		Calls: true,
		run:   (*Bench).graceful,
	},
	{
		Name:  "scale",
		About: "many daily jobs: memory, disk, reads and how they delay a start, takeover, cold start, restore",
		Calls: true,
		run:   (*Bench).scale,
	},
	{
		Name:  "shell",
		About: "executions of the command true by the shell executor, at increasing rates, beside a bare loop",
		run:   (*Bench).shell,
	},
	{
		Name:  "midnight",
		About: "100 such commands due at the same time, or as many as --rate, every five seconds",
		run:   (*Bench).midnight,
	},
	{
		Name: "items",
		About: "one execution of 1024 items of true, or as many as --rate, beside separate executions; and how " +
			"late other jobs start meanwhile",
		Calls: true,
		run:   (*Bench).items,
	},
	{
		Name: "remote",
		About: "start delay on a remote worker beside that on a member, near and far; and what 500 idle ones, or " +
			"as many as --rate, cost each server",
		Calls: true,
		run:   (*Bench).remote,
	},
	{
		Name:  "reconnect",
		About: "start delay while a remote worker's relay is frozen; elections when 500, or --rate, reconnect at once",
		Calls: true,
		run:   (*Bench).reconnect,
	},
	{
		Name: "search",
		About: "logs --grep over 300 archived executions whose worker is gone, and over 100 and 1000 items: " +
			"requests, bytes and time",
		run: (*Bench).search,
	},
}

// Bench runs measurements.
type Bench struct {
	opts Options
	http *http.Client

	receiver   *receiver // during a measurement with calls
	adminToken string    // that started clusters require; "": none
	worker     bool      // started clusters have one after their servers, with [workerTags]
}

// New returns a Bench. It does not start anything.
func New(opts Options) *Bench {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns = 0
	transport.MaxIdleConnsPerHost = opts.Clients
	transport.TLSClientConfig = opts.TLS
	return &Bench{opts: opts, http: &http.Client{Transport: transport, Timeout: time.Minute}}
}

// Run runs a measurement. If it fails or ctx is cancelled, the result holds what was measured so far. Cancellation is
// not an error.
func (b *Bench) Run(ctx context.Context, m Measurement) (Result, error) {
	r := Result{
		Measurement: m.Name,
		About:       m.About,
		Cluster:     b.describeCluster(),
		Began:       time.Now(),
		Cores:       runtime.NumCPU(),
		LoadBefore:  loadAverage(),
	}
	err := b.measure(ctx, m, &r)
	r.Took = Seconds(time.Since(r.Began))
	r.LoadAfter = loadAverage()
	if ctx.Err() != nil {
		r.Notes = append(r.Notes, "interrupted")
		return r, nil
	}
	if err != nil {
		err = fmt.Errorf("measure %s: %w", m.Name, err)
	}
	return r, err
}

// measure runs a measurement, with a receiver if it needs one.
func (b *Bench) measure(ctx context.Context, m Measurement, r *Result) (err error) {
	if !m.Calls {
		return m.run(b, ctx, r)
	}
	r.Call = cmp.Or(b.opts.Call, HTTPGet)
	if r.Call.Secure() {
		r.note("calls: %s, with %d bytes of JSON and a verified RSA-%d certificate", r.Call, len(postBody), keyBits)
	}
	if b.opts.Response > 0 {
		r.note("responses: %d bytes", b.opts.Response)
	}
	own := *b
	own.receiver, err = b.listen(ctx)
	if err != nil {
		return err
	}
	defer own.receiver.close()
	return m.run(&own, ctx, r)
}

func (b *Bench) describeCluster() string {
	if b.opts.Addr != "" {
		return "the cluster at " + b.opts.Addr
	}
	return fmt.Sprintf("%d servers on loopback, mTLS", b.opts.Servers)
}

// withCluster runs part of a measurement on a new cluster.
func (b *Bench) withCluster(ctx context.Context, part func(*cluster) error) error {
	c, err := b.start(ctx)
	if err != nil {
		return err
	}
	return errors.Join(part(c), c.close())
}

// eachRate calls do for each requested rate, or for the defaults.
func (b *Bench) eachRate(defaults []int, do func(rate int) error) error {
	if b.opts.Rates != nil {
		defaults = b.opts.Rates
	}
	for _, rate := range defaults {
		if err := do(rate); err != nil {
			return err
		}
	}
	return nil
}

// sleep waits for d, or until ctx is done, in which case it returns the cause.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// stepTimeout limits steps that normally take seconds.
const stepTimeout = time.Minute

// poll repeats try until it succeeds.
func poll(ctx context.Context, try func(ctx context.Context) error) error {
	return pollEvery(ctx, 5*time.Millisecond, stepTimeout, try)
}

func pollEvery(ctx context.Context, every, timeout time.Duration, try func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return live.Poll(ctx, every, func() error { return try(ctx) })
}

// quantile returns the q-quantile of sorted, or 0 if it is empty.
func quantile(sorted []time.Duration, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(q*float64(len(sorted))))]
}

// loadAverage returns the machine's one-minute load average, or 0 if it is unknown.
func loadAverage() float64 {
	text, _ := os.ReadFile("/proc/loadavg")
	first, _, _ := strings.Cut(string(text), " ")
	n, _ := strconv.ParseFloat(first, 64)
	return n
}
