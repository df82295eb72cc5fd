//go:build linux

// Package bench measures clusters of real agents through their API. It starts a cluster on this machine or uses a
// running one, puts it under load and reports the results.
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
	run         func(*Bench, context.Context, *Result) error
}

// Measurements lists all kinds of measurements.
var Measurements = []Measurement{
	{"writes", "job writes per second over the API, as the number of jobs grows", true, (*Bench).writes},
	{
		"executions",
		"executions of the http executor at several rates: lateness and leader memory",
		true,
		(*Bench).executions,
	},
	{"lateness", "the same, at 100 per second only", true, (*Bench).lateness},
	{
		"burst",
		"400, 800 and 1200 calls due at the same time, or as many as --rate, every five seconds, beside a bare loop",
		false,
		(*Bench).burst,
	},
	{
		"calendar",
		"executions of cron jobs that are due every second, without and with a calendar",
		false,
		(*Bench).calendar,
	},
	{
		"bookings",
		"scheduled executions, then booked ones beside many bookings that wait: lateness and leader memory",
		false,
		(*Bench).bookings,
	},
	{"lock", "executions without and with 1000 others that wait for one resource", false, (*Bench).lock},
	{"recording", "CPU time of the agents with and without recording, alternating", false, (*Bench).recording},
	{
		"failover",
		"leaders killed under load: time without executions, and executions lost or duplicated",
		false,
		(*Bench).failover,
	},
	{"graceful", "the same, with leaders that shut down", false, (*Bench).graceful},
	{
		"scale",
		"many daily jobs: memory, disk, reads and how they delay a start, takeover, cold start, restore",
		false,
		(*Bench).scale,
	},
	{
		"shell",
		"executions of the command true by the shell executor, at increasing rates, beside a bare loop",
		false,
		(*Bench).shell,
	},
	{
		"midnight",
		"100 such commands due at the same time, or as many as --rate, every five seconds",
		false,
		(*Bench).midnight,
	},
	{"items", "one execution of 1024 items of true, or as many as --rate, beside separate executions; and how late other jobs start meanwhile", false, (*Bench).items},
	{"remote", "start delay on a remote worker beside that on a member, near and far; and what 500 idle ones, or as many as --rate, cost each server", false, (*Bench).remote},
	{
		"reconnect",
		"start delay while a remote worker's relay is frozen; elections when 500, or --rate, reconnect at once",
		false,
		(*Bench).reconnect,
	},
	{
		"search",
		"logs --grep over 300 archived executions whose worker is gone, and over 100 and 1000 items: requests, bytes and time",
		false,
		(*Bench).search,
	},
}

// Bench runs measurements.
type Bench struct {
	opts Options
	http *http.Client

	adminToken string // that started clusters require; "": none
	worker     bool   // started clusters have one after their servers, with [workerTags]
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
	err := m.run(b, ctx, &r)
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

// Result is the result of a measurement.
type Result struct {
	Measurement string    `json:"measurement"`
	About       string    `json:"about"`
	Cluster     string    `json:"cluster"`
	Began       time.Time `json:"began"`
	Took        Seconds   `json:"took_s"`
	Cores       int       `json:"cores"`
	LoadBefore  float64   `json:"load_before"` // the machine's one-minute load average
	LoadAfter   float64   `json:"load_after"`
	Rows        []Row     `json:"rows"`
	Notes       []string  `json:"notes,omitempty"`

	Former *Result `json:"former,omitempty"` // an earlier result; its rows are shown below those with the same name

	tall bool // its table has a column for each row, because the figures are many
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
		r.Cluster, r.Cores, r.LoadBefore, r.LoadAfter,
		r.Began.UTC().Format("2006-01-02 15:04:05Z"), time.Duration(r.Took).Seconds())
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	cells := cellsOf(r.compared())
	if r.tall {
		cells = transposed(cells)
	}
	for _, line := range cells {
		fmt.Fprintf(tw, "%s\t\n", strings.Join(line, "\t"))
	}
	for _, note := range r.Notes {
		fmt.Fprintln(tw, note)
	}
	if f := r.Former; f != nil {
		fmt.Fprintf(tw, "before: %s, %s\n", f.Began.UTC().Format("2006-01-02 15:04:05Z"), f.Cluster)
	}
	fmt.Fprintln(tw)
	return tw.Flush()
}

// cellsOf returns a line of headings, and a line for each row.
func cellsOf(rows []Row) [][]string {
	var names []string
	cells := [][]string{{""}}
	for _, row := range rows {
		for _, f := range row.Figures {
			if !slices.Contains(names, f.Name) {
				names = append(names, f.Name)
				cells[0] = append(cells[0], strings.TrimSpace(f.Name+" "+f.Unit))
			}
		}
	}
	for _, row := range rows {
		line := append([]string{row.At}, slices.Repeat([]string{"-"}, len(names))...)
		for _, f := range row.Figures {
			line[1+slices.Index(names, f.Name)] = short(f.Value)
		}
		cells = append(cells, line)
	}
	return cells
}

func transposed(cells [][]string) [][]string {
	columns := make([][]string, len(cells[0]))
	for _, line := range cells {
		for i, cell := range line {
			columns[i] = append(columns[i], cell)
		}
	}
	return columns
}

// compared returns the rows, each followed by the matching row of the earlier result.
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

// short formats a number with about three significant digits, and all digits before the point.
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
