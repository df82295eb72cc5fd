//go:build linux

package bench

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
)

// cluster is the cluster under measurement, either started by the bench or already running.
type cluster struct {
	bench   *Bench
	live    *live.Cluster // nil if it was already running
	startup time.Duration // from the first server's start until all members know the leader
	jobs    atomic.Int64  // jobs written; close deletes them from a cluster that was already running
}

// start starts a cluster and waits until it has a leader.
func (b *Bench) start(ctx context.Context) (*cluster, error) {
	c := &cluster{bench: b}
	if b.opts.Addr != "" {
		return c, nil
	}
	dir, err := os.MkdirTemp(b.opts.Dir, "orrery-bench-")
	if err != nil {
		return nil, err
	}
	settings := map[string]any{"log-level": "info"}
	maps.Copy(settings, b.opts.Settings)
	options := live.Options{
		Programs: live.Programs{Agent: b.opts.Program},
		Servers:  b.opts.Servers,
		Dir:      dir,
		Settings: settings,
		Direct:   !b.opts.Links,
		Env:      b.environment(),
		Token:    b.adminToken,
	}
	if b.worker {
		options.Agents = 1
		options.Tags = map[string]map[string]string{fmt.Sprint("m", b.opts.Servers+1): workerTags}
	}
	c.live, err = live.New(options)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	c.startup, err = c.up(ctx)
	if err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// environment returns the variables of started members.
func (b *Bench) environment() (env []string) {
	if b.opts.Archive {
		env = append(env, bucketCredentials...)
	}
	if b.receiver != nil && b.receiver.caFile != "" {
		// As one of the system's roots, so that jobs need no TLS options, as for a public server.
		env = append(env, "SSL_CERT_FILE="+b.receiver.caFile)
	}
	return env
}

// up starts all members that are down, and waits until the leader answers.
func (c *cluster) up(ctx context.Context) (took time.Duration, err error) {
	return c.upWithin(ctx, stepTimeout)
}

func (c *cluster) upWithin(ctx context.Context, timeout time.Duration) (took time.Duration, err error) {
	began := time.Now()
	if err := c.live.Start(); err != nil {
		return 0, err
	}
	err = pollEvery(ctx, 5*time.Millisecond, timeout, func(ctx context.Context) error {
		leader, err := c.live.Ready(ctx)
		if err != nil {
			return err
		}
		return c.call(ctx, leader.URL(), "GET", "/v1/jobs?_start=0&_end=1&consistent=true", nil, nil)
	})
	return time.Since(began), err
}

// keepRecordings saves the recordings of a started cluster's members, and notes their path.
func (c *cluster) keepRecordings(r *Result) error {
	if c.live == nil {
		return nil
	}
	path, err := c.live.KeepRecordings(c.bench.opts.Dir)
	if path != "" {
		r.note("to see the members' decisions: sim trace %s", path)
	}
	return err
}

// close shuts down a started cluster, or deletes the jobs from one that was already running.
func (c *cluster) close() error {
	if c.live == nil {
		return c.clients(context.Background(), int(c.jobs.Load()), func(ctx context.Context, i int) error {
			return c.call(ctx, c.url(i), "DELETE", "/v1/jobs/"+jobName(i), nil, nil)
		})
	}
	err := c.live.Close()
	c.bench.http.CloseIdleConnections()
	if c.bench.opts.Keep {
		c.bench.opts.Say("kept: %s", c.live.Dir)
		return err
	}
	return errors.Join(err, os.RemoveAll(c.live.Dir))
}

// url returns the API for the i-th request. Requests are spread over all servers.
func (c *cluster) url(i int) string {
	if c.live == nil {
		return c.bench.opts.Addr
	}
	servers := c.live.Servers()
	return servers[i%len(servers)].URL()
}

// leaderURL returns the URL of the leader's API.
func (c *cluster) leaderURL(ctx context.Context) string {
	if c.live == nil {
		return c.bench.opts.Addr
	}
	if m := c.live.Leader(ctx); m != nil {
		return m.URL()
	}
	return c.url(0)
}

// statusError is a response that is not a success.
type statusError struct {
	error
	status int
}

// call sends a request and decodes the response into answer, unless that is nil.
func (c *cluster) call(ctx context.Context, url, method, path string, body, answer any) error {
	var sent io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		sent = bytes.NewReader(text)
	}
	response, err := c.send(ctx, method, url+path, sent)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return fmt.Errorf("%s %s: %w", method, path, err)
	case response.StatusCode/100 != 2:
		return statusError{
			fmt.Errorf("%s %s: %s: %s", method, path, response.Status, strings.TrimSpace(string(text))),
			response.StatusCode,
		}
	case answer != nil:
		return json.Unmarshal(text, answer)
	}
	return nil
}

// send sends a request with the API token. body is JSON, or nil.
func (c *cluster) send(ctx context.Context, method, url string, body io.Reader) (*http.Response, error) {
	request, err := c.request(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	return c.bench.http.Do(request)
}

func (c *cluster) request(ctx context.Context, method, url string, body io.Reader) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, body)
	if err != nil {
		return nil, err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	if token := cmp.Or(c.bench.adminToken, c.bench.opts.Token); token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	return request, nil
}

// clients calls do for 0 to n-1 from concurrent clients, and stops at the first error.
func (c *cluster) clients(ctx context.Context, n int, do func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var all sync.WaitGroup
	for range c.bench.opts.Clients {
		all.Go(func() {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				if err := do(ctx, i); err != nil {
					cancel(err)
				}
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// jobJSON is a job as JSON for the API.
type jobJSON map[string]any

func jobName(i int) string { return fmt.Sprintf("bench-%06d", i) }

// put writes the jobs from..to-1 concurrently. It returns how long each took, and how long all took.
func (c *cluster) put(
	ctx context.Context, from, to int, job func(i int) jobJSON,
) (took []time.Duration, all time.Duration, err error) {
	took = make([]time.Duration, to-from)
	began := time.Now()
	err = c.clients(ctx, to-from, func(ctx context.Context, i int) error {
		j := job(from + i)
		j["name"] = jobName(from + i)
		sent := time.Now()
		err := c.call(ctx, c.url(i), "POST", "/v1/jobs", j, nil)
		took[i] = time.Since(sent)
		return err
	})
	c.jobs.Store(int64(to))
	return took, time.Since(began), err
}

// metrics returns a member's metrics by name, summed over all labels, and also by name and label
// values, as in name/value. Histograms have only _sum and _count.
func (c *cluster) metrics(ctx context.Context, url string) (map[string]float64, error) {
	response, err := c.send(ctx, "GET", url+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(response.Body)
	if err != nil {
		return nil, fmt.Errorf("GET /metrics: %w", err)
	}
	all := map[string]float64{}
	for name, family := range families {
		for _, m := range family.GetMetric() {
			value := cmp.Or(m.GetCounter().GetValue(), m.GetGauge().GetValue(), m.GetUntyped().GetValue())
			all[name] += value
			labelled := name
			for _, label := range m.GetLabel() {
				labelled += "/" + label.GetValue()
			}
			all[labelled] = value
			all[name+"_sum"] += m.GetHistogram().GetSampleSum()
			all[name+"_count"] += float64(m.GetHistogram().GetSampleCount())
		}
	}
	return all, nil
}

// cpuUsage is the CPU time used up to an instant.
type cpuUsage struct {
	at            time.Time
	cluster, self time.Duration
	own           map[string]time.Duration // of the cluster's processes without their children, by subcommand
}

func (c *cluster) cpuUsage() cpuUsage {
	s := cpuUsage{at: time.Now(), self: rusage(unix.RUSAGE_SELF), own: map[string]time.Duration{}}
	if c.live == nil {
		return s
	}
	for _, m := range c.live.Members() {
		for _, pid := range m.Processes() {
			own, children := cpuTime(pid)
			s.cluster += own + children
			line, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
			if args := strings.Split(string(line), "\x00"); len(args) > 1 {
				s.own[args[1]] += own
			}
		}
	}
	return s
}

// rusage returns the CPU time of this process, or of its exited children.
func rusage(who int) time.Duration {
	var u unix.Rusage
	_ = unix.Getrusage(who, &u) // fails only for another who
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// since returns how many cores were in use since before.
func (s cpuUsage) since(before cpuUsage) []Figure {
	seconds := s.at.Sub(before.at).Seconds()
	return []Figure{
		{"for", seconds, "s"},
		{"cluster's cores", (s.cluster - before.cluster).Seconds() / seconds, ""},
		{"bench's cores", (s.self - before.self).Seconds() / seconds, ""},
	}
}

// each returns the cluster's CPU time since before for each of n operations. It is unknown, and left out, for a cluster
// that was already running.
func (s cpuUsage) each(before cpuUsage, n int) []Figure {
	if s.cluster == 0 {
		return nil
	}
	return []Figure{{"CPU each", float64((s.cluster - before.cluster).Microseconds()) / float64(max(1, n)), "µs"}}
}

// tick is the unit of the kernel's CPU accounting, 1/100 s on every Linux that Go supports.
const tick = 10 * time.Millisecond

// cpuTime returns the CPU time of a process and that of its exited children, or 0 if there is no such process.
func cpuTime(pid int) (own, children time.Duration) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, after, _ := strings.Cut(string(text), ") ") // after the name, which may contain anything
	fields := strings.Fields(after)
	if len(fields) < 15 {
		return 0, 0
	}
	var times [4]time.Duration // utime, stime, cutime, cstime
	for i := range times {
		n, _ := strconv.ParseInt(fields[11+i], 10, 64)
		times[i] = time.Duration(n) * tick
	}
	return times[0] + times[1], times[2] + times[3]
}
