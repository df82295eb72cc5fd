//go:build linux

// Package bench measures clusters of real agents over their API. It starts a cluster on this
// machine, or uses a running one, gives it work and measures the results.
package bench

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// Options describe the cluster and the load. All are required unless noted.
type Options struct {
	Program  string // the agent to start clusters with
	Servers  int
	Dir      string         // folder for clusters; "": the system's temporary folder
	Settings map[string]any // configuration of every member; may be nil
	Keep     bool           // keep the folders of clusters

	Addr  string      // URL of a running cluster; "": start one for each measurement
	Token string      // for it; "": none
	TLS   *tls.Config // likewise; nil: the system's defaults
	Sink  string      // host:port for the calls of jobs, which members must be able to reach; "" for Chaos: the address from which this machine reaches Addr
	Links bool        // make the links between started members breakable, which costs some speed

	Clients  int           // concurrent clients
	Duration time.Duration // of a measurement of throughput
	Rates    []int         // rates to measure, in executions per second; nil: the measurement's defaults
	Kills    int           // number of leaders to kill
	Idle     int           // jobs that never run, present while leaders are killed
	Jobs     []int         // numbers of jobs for the measurement scale

	Say func(format string, args ...any) // progress
}

// Measurement is a kind of measurement.
type Measurement struct {
	Name, About string
	Remote      bool // works with a running cluster
	run         func(*Bench, context.Context, *Result) error
}

// Measurements lists all kinds of measurements.
var Measurements = []Measurement{
	{"writes", "jobs written per second over the API, as their number grows", true, (*Bench).writes},
	{"executions", "executions of the http executor at several rates: lateness, and memory of the leader", true, (*Bench).executions},
	{"lateness", "the same, only at 100 per second", true, (*Bench).lateness},
	{"burst", "1000 jobs due at the same time, every five seconds", false, (*Bench).burst},
	{"recording", "processor time of the agents with and without recording, by turns", false, (*Bench).recording},
	{"failover", "leaders killed under load: how long nothing starts, and what is lost or runs twice", false, (*Bench).failover},
	{"graceful", "the same, with leaders that shut down", false, (*Bench).graceful},
	{"scale", "jobs that never run: memory, time to list them, time of a cold start", false, (*Bench).scale},
	{"shell", "executions of the command true by the shell executor, at growing rates", false, (*Bench).shell},
}

// Bench runs measurements.
type Bench struct {
	opts Options
	http *http.Client
}

// New returns a Bench. It does not start anything.
func New(opts Options) *Bench {
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.MaxIdleConns, transport.MaxIdleConnsPerHost = 0, opts.Clients
	transport.TLSClientConfig = opts.TLS
	return &Bench{opts: opts, http: &http.Client{Transport: transport, Timeout: time.Minute}}
}

// Run runs a measurement. If it fails or ctx ends, the result has everything measured until
// then. The end of ctx is not an error.
func (b *Bench) Run(ctx context.Context, m Measurement) (Result, error) {
	r := Result{Measurement: m.Name, About: m.About, Cluster: b.shape(), Began: time.Now(), Cores: runtime.NumCPU(), LoadBefore: load()}
	err := m.run(b, ctx, &r)
	r.Took = Seconds(time.Since(r.Began))
	r.LoadAfter = load()
	if ctx.Err() != nil {
		r.Notes = append(r.Notes, "interrupted")
		return r, nil
	}
	if err != nil {
		err = fmt.Errorf("measure %s: %w", m.Name, err)
	}
	return r, err
}

func (b *Bench) shape() string {
	if b.opts.Addr != "" {
		return "that of " + b.opts.Addr
	}
	return fmt.Sprintf("%d servers on loopback, mTLS", b.opts.Servers)
}

// within runs a part of a measurement on a new cluster.
func (b *Bench) within(ctx context.Context, part func(*cluster) error) error {
	c, err := b.start(ctx)
	if err != nil {
		return err
	}
	return errors.Join(part(c), c.close())
}

// eachRate calls do for each requested rate, or for the usual ones.
func (b *Bench) eachRate(usual []int, do func(rate int) error) error {
	if b.opts.Rates != nil {
		usual = b.opts.Rates
	}
	for _, rate := range usual {
		if err := do(rate); err != nil {
			return err
		}
	}
	return nil
}

// sleep waits for d. It returns the reason if ctx ends first.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// patience limits steps that normally take seconds.
const patience = time.Minute

// poll repeats ask until it succeeds.
func poll(ctx context.Context, ask func(ctx context.Context) error) error {
	return pollEvery(ctx, 5*time.Millisecond, patience, ask)
}

func pollEvery(ctx context.Context, every, patience time.Duration, ask func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return live.Poll(ctx, every, func() error { return ask(ctx) })
}

// Result is the result of a measurement.
type Result struct {
	Measurement string    `json:"measurement"`
	About       string    `json:"about"`
	Cluster     string    `json:"cluster"`
	Began       time.Time `json:"began"`
	Took        Seconds   `json:"took_s"`
	Cores       int       `json:"cores"`
	LoadBefore  float64   `json:"load_before"` // of the machine, the average over a minute
	LoadAfter   float64   `json:"load_after"`
	Rows        []Row     `json:"rows"`
	Notes       []string  `json:"notes,omitempty"`

	Former *Result `json:"former,omitempty"` // an earlier result; its rows are shown below those with the same name
}

// Row has the figures for one condition, such as a rate.
type Row struct {
	At      string   `json:"at"`
	Figures []Figure `json:"figures"`
}

// Figure is one number.
type Figure struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
	Unit  string  `json:"unit"`
}

// Seconds is a duration that JSON represents in seconds.
type Seconds time.Duration

// MarshalJSON returns a number of seconds.
func (s Seconds) MarshalJSON() ([]byte, error) {
	return json.Marshal(time.Duration(s).Seconds())
}

// UnmarshalJSON parses a number of seconds.
func (s *Seconds) UnmarshalJSON(text []byte) error {
	var seconds float64
	err := json.Unmarshal(text, &seconds)
	*s = Seconds(seconds * float64(time.Second))
	return err
}

func count(name string, n int) Figure             { return Figure{name, float64(n), ""} }
func perSecond(name string, value float64) Figure { return Figure{name, value, "1/s"} }
func millis(name string, d time.Duration) Figure {
	return Figure{name, float64(d) / float64(time.Millisecond), "ms"}
}
func mebibytes(name string, bytes float64) Figure { return Figure{name, bytes / (1 << 20), "MiB"} }

func (r *Result) add(at string, figures ...Figure) {
	r.Rows = append(r.Rows, Row{At: at, Figures: figures})
}

func (r *Result) note(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// WriteText writes the result as a table.
func (r Result) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "%s: %s\n", r.Measurement, r.About)
	fmt.Fprintf(w, "%s; %d cores, load %.1f before, %.1f after; %s, took %.0f s\n",
		r.Cluster, r.Cores, r.LoadBefore, r.LoadAfter, r.Began.UTC().Format("2006-01-02 15:04:05Z"), time.Duration(r.Took).Seconds())
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	var columns []Figure
	rows := r.compared()
	for _, row := range rows {
		for _, f := range row.Figures {
			if !slices.ContainsFunc(columns, func(c Figure) bool { return c.Name == f.Name }) {
				columns = append(columns, f)
			}
		}
	}
	fmt.Fprint(tw, "\t")
	for _, c := range columns {
		fmt.Fprintf(tw, "%s\t", strings.TrimSpace(c.Name+" "+c.Unit))
	}
	for _, row := range rows {
		fmt.Fprintf(tw, "\n%s\t", row.At)
		for _, c := range columns {
			i := slices.IndexFunc(row.Figures, func(f Figure) bool { return f.Name == c.Name })
			if i < 0 {
				fmt.Fprint(tw, "-\t")
				continue
			}
			fmt.Fprintf(tw, "%s\t", short(row.Figures[i].Value))
		}
	}
	fmt.Fprintln(tw)
	for _, note := range r.Notes {
		fmt.Fprintln(tw, note)
	}
	if f := r.Former; f != nil {
		fmt.Fprintf(tw, "before: %s, %s\n", f.Began.UTC().Format("2006-01-02 15:04:05Z"), f.Cluster)
	}
	fmt.Fprintln(tw)
	return tw.Flush()
}

// compared returns the rows, each followed by that of the former result.
func (r Result) compared() (rows []Row) {
	if r.Former == nil {
		return r.Rows
	}
	var names []string
	for _, row := range r.Rows {
		names = append(names, row.At)
		rows = append(rows, row)
		for _, former := range r.Former.Rows {
			if former.At == row.At {
				rows = append(rows, Row{"before", former.Figures})
			}
		}
	}
	for _, former := range r.Former.Rows {
		if !slices.Contains(names, former.At) {
			rows = append(rows, Row{former.At + ", before", former.Figures})
		}
	}
	return rows
}

// short formats a number with three significant digits, and all digits before the point.
func short(v float64) string {
	switch {
	case v == float64(int64(v)):
		return strconv.FormatInt(int64(v), 10)
	case v < 1:
		return strconv.FormatFloat(v, 'f', 3, 64)
	case v < 100:
		return strconv.FormatFloat(v, 'f', 1, 64)
	}
	return strconv.FormatFloat(v, 'f', 0, 64)
}

// quantile returns the value below which the given part of the sorted values lies, or 0 if there are none.
func quantile(sorted []time.Duration, part float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(part*float64(len(sorted))))]
}

// load returns the machine's load average over the last minute, or 0 if it is unknown.
func load() float64 {
	text, _ := os.ReadFile("/proc/loadavg")
	first, _, _ := strings.Cut(string(text), " ")
	n, _ := strconv.ParseFloat(first, 64)
	return n
}
