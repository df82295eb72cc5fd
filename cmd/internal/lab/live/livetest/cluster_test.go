//go:build linux

package livetest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live/proclog"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// patience is longer than any step takes on a busy machine. An attempt is lost after half a minute, and each election
// restarts that time.
const patience = 3 * time.Minute

func TestMain(m *testing.M) {
	longtest.SideBySide()
	m.Run()
}

// build builds the agent.
func build(t *testing.T) live.Programs {
	t.Helper()
	if testing.Short() {
		t.Skip("it needs real processes and their time")
	}
	p, err := live.Build{Race: race}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// tailLines is how much of each member's log a failed test shows.
const tailLines = 25

// cluster is the cluster under test.
type cluster struct {
	*live.Cluster
	t   *testing.T
	job string // the program that writes the process log
}

// newCluster returns a cluster that is not started yet.
func newCluster(t *testing.T, o live.Options) *cluster {
	t.Helper()
	o.Programs = build(t)
	c, err := live.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for name, bug := range c.Bugs() {
			t.Errorf("%s met a bug:\n%s", name, bug)
		}
		if t.Failed() || os.Getenv("LIVE_LOGS") != "" {
			t.Log(c.Tail(tailLines))
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return &cluster{c, t, o.Programs.Job}
}

// up starts the members that are down and waits for a leader.
func (c *cluster) up() (leader *live.Member) {
	c.t.Helper()
	if err := c.Start(); err != nil {
		c.t.Fatal(err)
	}
	return c.ready()
}

func (c *cluster) ready() (leader *live.Member) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	leader, err := c.Ready(ctx)
	if err != nil {
		c.t.Fatal(err)
	}
	return leader
}

// eventually retries until there is no error.
func (c *cluster) eventually(what string, ask func() error) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	if err := live.Poll(ctx, 20*time.Millisecond, ask); err != nil {
		c.t.Fatalf("%s: %v", what, err)
	}
}

// call sends a request to any running member, and retries until it succeeds.
func (c *cluster) call(method, path string, body, answer any) {
	c.t.Helper()
	key := http.Header{"Idempotency-Key": {fmt.Sprint(time.Now().UnixNano())}}
	c.eventually(method+" "+path, func() error {
		for _, m := range c.Members() {
			if err := m.Died(); err != nil {
				return live.Final{Err: err}
			}
			if m.Up() && !m.Paused() {
				_, err := m.CallWith(c.t.Context(), method, path, key, body, answer)
				var status live.StatusError
				if errors.As(err, &status) && status.Status/100 == 4 {
					return live.Final{Err: err}
				}
				return err
			}
		}
		return live.Final{Err: errors.New("no member runs")}
	})
}

// command returns a shell command that writes the process log and then behaves as the arguments say.
func (c *cluster) command(does ...string) map[string]string {
	return map[string]string{"command": strings.Join(append([]string{c.job, c.ProcessLog, "1"}, does...), " ")}
}

// put writes a job.
func (c *cluster) put(j api.Job) {
	c.t.Helper()
	c.call("POST", "/v1/jobs", j, nil)
}

// run runs a job manually and returns the execution.
func (c *cluster) run(name string) (execution uint64) {
	c.t.Helper()
	c.call("POST", "/v1/jobs/"+name+"/run", nil, nil)
	var list []api.Execution
	c.eventually("the execution of "+name, func() error {
		c.call("GET", "/v1/jobs/"+name+"/executions", nil, &list)
		if len(list) == 0 {
			return fmt.Errorf("there is none")
		}
		return nil
	})
	return uint64(list[0].Group)
}

// execution returns the newest execution of a job.
func (c *cluster) execution(job string) (x api.Execution, err error) {
	var list []api.Execution
	for _, m := range c.Members() {
		if !m.Up() || m.Paused() {
			continue
		}
		err = m.Call(c.t.Context(), "GET", "/v1/jobs/"+job+"/executions?consistent=true", nil, &list)
		if err == nil && len(list) > 0 {
			return list[0], nil
		}
	}
	return x, fmt.Errorf("no execution of %s is known (%v)", job, err)
}

// ended waits for the newest execution of a job to end.
func (c *cluster) ended(job string) (x api.Execution) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	err := live.Poll(ctx, 50*time.Millisecond, func() (err error) {
		if x, err = c.execution(job); err == nil && !x.Closed() {
			err = fmt.Errorf("it is %s", x.State)
		}
		return err
	})
	if err != nil {
		c.t.Fatalf("the execution of %s has not ended: %v", job, err)
	}
	return x
}

// lines returns the process log so far.
func (c *cluster) lines() []proclog.Line {
	c.t.Helper()
	text, err := os.ReadFile(c.ProcessLog)
	if err != nil && !os.IsNotExist(err) {
		c.t.Fatal(err)
	}
	lines, _, err := proclog.ParseAll(text)
	if err != nil {
		c.t.Fatal(err)
	}
	return lines
}

// of returns the lines of the process log for a job and kind.
func of(lines []proclog.Line, job string, kind proclog.Kind) (some []proclog.Line) {
	for _, l := range lines {
		if l.Job == job && l.Kind == kind {
			some = append(some, l)
		}
	}
	return some
}

// began waits until the n-th process of a job has started, and returns its line.
func (c *cluster) began(job string, n int) (l proclog.Line) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("start %d of %s", n, job), func() error {
		begun := of(c.lines(), job, proclog.Begin)
		if len(begun) < n {
			return fmt.Errorf("%d have started", len(begun))
		}
		l = begun[n-1]
		return nil
	})
	return l
}
