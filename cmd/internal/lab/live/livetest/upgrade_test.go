//go:build linux

package livetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestUpgradeOfAFormerRelease_upgrade upgrades a cluster of an earlier release server by server, while jobs run and
// others are written. Halfway it rolls back once. LIVE_FORMER is that release's executable, as `make upgrade-test`
// builds it.
func TestUpgradeOfAFormerRelease_upgrade(t *testing.T) {
	former := longtest.Former(t)
	c := newCluster(t, live.Options{
		Servers: 3,
		Agents:  1,
		Tags:    map[string]map[string]string{"m1": {"who": "m1"}, "m4": {"who": "m4"}},
	})
	present := build(t).Agent
	for _, m := range c.Members() {
		m.Upgrade(former)
	}
	s := newSink(t)
	c.up()

	// The earlier release writes jobs of each kind and history, and starts long-running processes.
	beats := c.putBeats(s, isPreview(t, former))
	c.put(api.Job{
		Name:           "past",
		Schedule:       "@manually",
		Executor:       "shell",
		ExecutorConfig: c.command("output=1000"),
		Metadata:       map[string]string{"kept": "yes"},
	})
	for range 3 {
		c.run("past")
		c.ended("past")
	}
	var past string
	c.eventually("three runs have ended", func() error { // a former release may show one as running a moment longer
		if past = c.executions("past"); strings.Count(past, " succeeded ") != 3 {
			return fmt.Errorf("the history is %s", past)
		}
		return nil
	})
	held := []string{c.hold("on-an-agent", "m4"), c.hold("on-a-server", "m1")}
	backup, err := c.ready().Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	c.warnsOfAnOlderRestore(present, backup)

	begin := time.Now().Add(time.Second)
	written := c.writes()
	half := []*live.Member{c.Member("m1"), c.Member("m2"), c.Member("m4")}
	for _, m := range half {
		c.exchange(m, present)
		if m.Name == "m1" { // it has handed over the leadership, if it had it
			c.servesPages(m)
			if exec.Command(former, "calendar", "list", "--help").Run() != nil { // calendars came with wait_for
				c.refusesNewKeys(m)
			}
		}
	}
	c.exchange(c.Member("m3"), former) // so that this release leads for a while
	held = append(held, c.hold("bill-on-an-agent", "m4"), c.hold("bill-on-a-server", "m1"))
	c.exchange(c.Member("m4"), present) // a second agent of this release
	held = append(held, c.hold("bill-after-a-restart", "m4"))
	for _, m := range half {
		c.exchange(m, former)
	}
	for _, member := range []string{"m1", "m4"} { // now the leader knows what they have found
		c.long("probe-"+member, "who", member, 3, "0s")
		c.run("probe-" + member)
		c.ended("probe-" + member)
	}
	for _, m := range c.Members() {
		c.exchange(m, present)
	}
	c.fires(s, time.Now())
	end := time.Now()

	for _, job := range written() {
		c.call("GET", "/v1/jobs/"+job, nil, nil)
	}
	c.complete(s, beats, begin, end)
	if err := os.WriteFile(c.ProcessLog+".release", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, job := range held {
		if x := c.ended(job); x.State != "succeeded" || x.Attempt != 1 || c.starts(job) != 1 {
			t.Errorf("%s started %d times and is %s, want one success: %+v", job, c.starts(job), x.State, x.Attempts)
		}
	}
	if now := c.executions("past"); now != past {
		t.Errorf("the history was\n%s\nand is\n%s", past, now)
	}
	c.eventually("what only this release knows", func() error { // once all servers have announced support
		return c.ready().Call(t.Context(), "PUT", "/v1/secrets/new", map[string]string{"value": "a value"}, nil)
	})

	c.refusesAnOlderServer(c.Member("m3"), former, present)

	status, _, text, err := c.ready().Exchange(t.Context(), http.MethodPost, "/v1/snapshot", nil, backup)
	if err != nil || status != http.StatusOK {
		t.Fatalf("the backup of the former release is refused: %d %s %v", status, text, err)
	}
	var job api.Job
	c.call("GET", "/v1/jobs/past", nil, &job)
	if job.Metadata["kept"] != "yes" {
		t.Errorf("after the restore the job is %+v", job)
	}
	c.fires(s, time.Now())
	c.complete(s, beats, begin, end) // none of them runs again
	if repeats := s.repeats(begin, end); len(repeats) > 0 {
		t.Errorf("due times were called again:\n%s", strings.Join(repeats, "\n"))
	}
	for _, job := range held[:2] { // they ran when the backup was taken, and the cluster has seen them end
		if x := c.ended(job); x.State != "succeeded" || c.starts(job) != 1 {
			t.Errorf("after the restore %s is %s, and has started %d times", job, x.State, c.starts(job))
		}
	}
}

// isPreview reports whether a program is of a release before 1.0.0. Those have no number.
func isPreview(t *testing.T, program string) bool {
	t.Helper()
	version, err := exec.Command(program, "version").Output()
	if err != nil {
		t.Fatal(err)
	}
	return bytes.HasPrefix(version, []byte("orrery devel "))
}

// putBeats writes jobs that call the sink every second, and returns their names.
//
// For a preview they get a retry. If a member stops while an attempt is on its way there, the state of a preview
// records a loss, whereas later states place the attempt again. docs/known-issues.md gives the same advice.
func (c *cluster) putBeats(s *sink, forPreview bool) []string {
	c.t.Helper()
	job := api.Job{
		Schedule:       "@every 1s",
		Executor:       "http",
		ExecutorConfig: map[string]string{"method": "POST", "url": s.URL},
		Misfire:        "all",
	}
	if forPreview {
		job.Retries = 1
		job.Retry = &api.Retry{Backoff: &api.Backoff{Initial: api.DurationOrDefault(100 * time.Millisecond)}}
	}
	names := make([]string, 20)
	for i := range names {
		names[i] = fmt.Sprintf("beat-%d", i)
		job.Name = names[i]
		c.put(job)
	}
	return names
}

// hold starts a job on a member that runs until the test releases it. It is retried if it is lost.
func (c *cluster) hold(job, member string) string {
	c.t.Helper()
	command := fmt.Sprintf("echo >> %[1]s.%[2]s; until [ -e %[1]s.release ]; do sleep 0.5; done", c.ProcessLog, job)
	c.put(api.Job{
		Name: job, Schedule: "@manually", Tags: map[string]string{"who": member}, Concurrency: "forbid", Retries: 1,
		Retry:    &api.Retry{Backoff: &api.Backoff{Initial: api.DurationOrDefault(100 * time.Millisecond)}},
		Executor: "shell", ExecutorConfig: map[string]string{"command": command, "shell": "true"},
	})
	c.run(job)
	c.eventually("the start of "+job, func() error {
		_, err := os.Stat(c.ProcessLog + "." + job)
		return err
	})
	return job
}

// starts returns how often a held job has started.
func (c *cluster) starts(job string) int {
	lines, _ := os.ReadFile(c.ProcessLog + "." + job)
	return len(lines)
}

// warnsOfAnOlderRestore asks this release's CLI what an older leader would do with a snapshot. It
// warns if that leader cannot plan a restore.
func (c *cluster) warnsOfAnOlderRestore(program string, snapshot []byte) {
	c.t.Helper()
	cmd := exec.Command(program, "snapshot", "restore", "-", "--addr", c.ready().URL())
	cmd.Stdin = bytes.NewReader(snapshot)
	status, _, _, err := c.ready().Exchange(c.t.Context(), http.MethodPost, "/v1/snapshot:plan", nil, snapshot)
	if err != nil {
		c.t.Fatal(err)
	}
	said, _ := cmd.CombinedOutput()
	if bytes.Contains(said, []byte("the cluster runs an older release")) == (status == http.StatusOK) {
		c.t.Errorf("snapshot restore says: %s", said)
	}
}

// refusesAnOlderServer replaces a server of an upgraded cluster with a new one of an earlier release, and
// then upgrades that.
func (c *cluster) refusesAnOlderServer(m *live.Member, former, present string) {
	c.t.Helper()
	voters := func() (n int) {
		var peers []api.Peer
		c.call("GET", "/v1/raft/peers", nil, &peers)
		for _, p := range peers {
			if p.Voter {
				n++
			}
		}
		return n
	}
	if err := m.PowerLoss(); err != nil {
		c.t.Fatal(err)
	}
	c.eventually("the removal of "+m.Name, func() error {
		err := c.ready().Call(c.t.Context(), "DELETE", "/v1/raft/peers/"+m.Name, nil, nil)
		if voters() == 2 {
			return nil
		}
		return fmt.Errorf("it still votes (%v)", err)
	})
	c.eventually("an empty disk", m.Wipe)
	m.Upgrade(former)
	if err := m.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.eventually("a status that names "+m.Name, func() error {
		var s api.Status
		c.call("GET", "/v1/status", nil, &s)
		if !strings.Contains(fmt.Sprint(s.Problems), m.Name+" runs a release that is too old") {
			return fmt.Errorf("the problems are %q", s.Problems)
		}
		return nil
	})
	if n := voters(); n != 2 {
		c.t.Errorf("%d servers vote, want the two that can read the state", n)
	}
	c.exchange(m, present)
	c.eventually("the vote of "+m.Name, func() error {
		if voters() != 3 {
			return errors.New("it has none")
		}
		return nil
	})
}

// servesPages checks that a member's web interface works while an earlier release leads: all requests of
// its pages succeed.
func (c *cluster) servesPages(m *live.Member) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	for _, path := range []string{
		"/ui/",
		"/v1/session",
		"/v1/overview",
		"/v1/jobs?fields=name,schedule_text,recent,running&search=beat&_end=50",
		"/v1/jobs/past?fields=name,recent",
		"/v1/jobs/past/chain",
		"/v1/jobs/past/definition",
		"/v1/jobs/past/versions",
		"/v1/executions?limit=20",
		"/v1/executions?limit=20&state=running",
		"/v1/upcoming",
		"/v1/members",
		"/v1/cluster/config",
	} {
		status, _, text, err := m.Exchange(ctx, http.MethodGet, path, nil, nil)
		if err != nil || status != http.StatusOK {
			c.t.Errorf("while a former release leads, %s answers GET %s with %d %s %v", m.Name, path, status, text, err)
		}
	}
}

// refusesNewKeys checks that a member does not pass on a job with keys that the earlier leader would ignore.
func (c *cluster) refusesNewKeys(m *live.Member) {
	c.t.Helper()
	job := map[string]any{
		"schedule": "@manually",
		"command":  "true",
		"wait_for": []any{map[string]string{"job": "past"}},
	}
	if err := m.Call(c.t.Context(), "PUT", "/v1/jobs/waits", job, nil); err == nil {
		c.t.Errorf("%s accepts wait_for while a former release leads", m.Name)
	}
}

// exchange stops a member gracefully and restarts it with another executable, while jobs keep firing.
func (c *cluster) exchange(m *live.Member, program string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	if err := m.Stop(ctx); err != nil {
		c.t.Errorf("%s ended with %v after SIGTERM", m.Name, err)
	}
	m.Upgrade(program)
	c.up()
	c.eventually(m.Name+" has caught up", func() error {
		if !m.Server {
			return nil
		}
		want, err := c.ready().Applied(ctx)
		if err != nil {
			return err
		}
		if got, err := m.Applied(ctx); err != nil || got < want {
			return fmt.Errorf("it is at index %d, the leader at %d (%v)", got, want, err)
		}
		return nil
	})
}

// writes keeps writing jobs until it is asked which ones were acknowledged.
func (c *cluster) writes() (acknowledged func() []string) {
	var names []string
	ctx, stop := context.WithCancel(c.t.Context())
	var writer sync.WaitGroup
	writer.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			job := api.Job{
				Name:           fmt.Sprintf("written-%d", n),
				Schedule:       "@manually",
				Executor:       "shell",
				ExecutorConfig: c.command(),
			}
			m := c.Members()[n%len(c.Members())]
			if m.Up() && m.Call(ctx, "POST", "/v1/jobs", job, nil) == nil {
				names = append(names, job.Name)
			}
			time.Sleep(20 * time.Millisecond) // a load, not a flood
		}
	})
	return func() []string {
		stop()
		writer.Wait()
		if len(names) == 0 {
			c.t.Error("no write was acknowledged")
		}
		return names
	}
}

// executions describes the executions of a job.
func (c *cluster) executions(job string) string {
	c.t.Helper()
	var list []api.Execution
	c.call("GET", "/v1/jobs/"+job+"/executions?consistent=true", nil, &list)
	var b strings.Builder
	for _, x := range list {
		fmt.Fprintf(&b, "%d %s on %s from %v to %v: %s\n",
			x.Group, x.State, x.NodeName, x.StartedAt, x.FinishedAt, x.Output)
	}
	return b.String()
}
