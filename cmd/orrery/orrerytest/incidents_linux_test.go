package orrerytest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// onCall is a pager at /pager, a webhook for incidents at /hook, and a chat at /chat.
type onCall struct {
	url string

	mu     sync.Mutex
	paged  map[string]bool // the pager's open incidents, by the ends of their keys
	opened map[string]int  // how often the webhook was told that, by id
	seen   map[string]bool // its idempotency keys
	chat   []string
}

func startOnCall(t *testing.T) *onCall {
	c := &onCall{paged: map[string]bool{}, opened: map[string]int{}, seen: map[string]bool{}}
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m struct {
			Action          string `json:"event_action"`
			Key             string `json:"dedup_key"`
			Event, ID, Text string
		}
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
			t.Errorf("%s got no JSON: %v", r.URL.Path, err)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		delivery := r.URL.Path + r.Header.Get("Idempotency-Key")
		key := m.Key[strings.LastIndexByte(m.Key, '/')+1:]
		switch {
		case c.seen[delivery]: // a leader was stopped before it could record the answer
		case m.Action == "trigger":
			c.paged[key] = true
		case m.Action == "resolve":
			delete(c.paged, key)
		case m.Event == "opened":
			c.opened[m.ID]++
		case r.URL.Path == "/chat":
			c.chat = append(c.chat, m.Text)
		}
		c.seen[delivery] = true
	}))
	t.Cleanup(server.Close)
	c.url = server.URL
	return c
}

// subscribe stores the three receivers in a cluster.
func (c *onCall) subscribe(s session) {
	s.pipe(c.url+"/pager KEY", "notify set pager --service pagerduty", exit.OK)
	s.pipe(c.url+"/hook", "notify set hook --service webhook --incidents", exit.OK)
	s.pipe(c.url+"/chat", "notify set chat --service slack --incidents", exit.OK)
}

// untilPaged waits until the pager has exactly some open incidents.
func (c *onCall) untilPaged(s session, keys ...string) {
	s.Helper()
	s.poll(func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if open := slices.Sorted(maps.Keys(c.paged)); !slices.Equal(open, keys) {
			return fmt.Errorf("the pager has %q, want %q", open, keys)
		}
		return nil
	})
}

// untilChat waits until the chat has got a text.
func (c *onCall) untilChat(s session, text string) {
	s.Helper()
	s.poll(func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if !strings.Contains(strings.Join(c.chat, "\n"), text) {
			return fmt.Errorf("the chat has %q, and lacks %q", c.chat, text)
		}
		return nil
	})
}

// wantEachOpenedOnce also logs the chat, for a person to read.
func (c *onCall) wantEachOpenedOnce(t *testing.T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t.Logf("the chat has got:\n\n%s", strings.Join(c.chat, "\n\n----\n"))
	for id, n := range c.opened {
		if n != 1 {
			t.Errorf("%s was opened %d times", id, n)
		}
	}
}

// startServers starts a cluster of three servers and some workers, which are quick to give up on a member.
func startServers(t *testing.T, workers int) (*live.Cluster, *live.Member) {
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := live.New(live.Options{
		Programs: programs, Servers: 3, Agents: workers, Direct: true,
		Tags: map[string]map[string]string{"m1": {"role": "web"}, "m4": {"role": "db"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	return cluster, leaderIn(t, cluster)
}

func leaderIn(t *testing.T, cluster *live.Cluster) *live.Member {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	leader, err := cluster.Ready(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return leader
}

func TestAnIncidentEndsHoweverItsJobLeavesTheStatus_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cluster, leader := startServers(t, 0)
	s, c := session{t, leader.URL(), t.TempDir()}, startOnCall(t)
	c.subscribe(s)
	jobs := []string{"acknowledged", "deleted", "disabled", "dismissed", "renamed", "repaired", "stays"}
	for _, job := range jobs {
		s.apply(`{name: ` + job + `, schedule: "@manually", command: "test -e DIR/mended", notify: {on: failure}}`)
		s.do("job run " + job)
	}
	c.untilPaged(s, jobs...)

	s.do("raft transfer-leader")
	s.addr = leaderIn(t, cluster).URL()
	s.do("job acknowledge acknowledged")
	s.do("job delete deleted --yes")
	s.do("job disable disabled")
	s.do("job dismiss dismissed")
	s.do("job rename renamed new-name")
	s.write("mended", "")
	s.do("job retry repaired")
	c.untilPaged(s, "new-name", "stays")
	c.untilChat(s, "stays")
	for _, why := range []string{"was deleted", "was disabled", "was dismissed", "was renamed to new-name"} {
		c.untilChat(s, why)
	}
	c.wantEachOpenedOnce(t)
}

func TestTheIncidentsOfADeletedReceiverAreClosedOrReported_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	_, leader := startServers(t, 0)
	s, c := session{t, leader.URL(), t.TempDir()}, startOnCall(t)
	c.subscribe(s)
	revoked := httptest.NewServer(http.NotFoundHandler())
	defer revoked.Close()
	s.pipe(revoked.URL+" KEY", "notify set revoked --service pagerduty", exit.OK)
	s.apply(`{name: backup, schedule: "@manually", command: "false"}`)
	s.do("job run backup")
	c.untilPaged(s, "backup")
	c.untilChat(s, "backup failed")

	s.until("notify list", "404")
	s.do("notify delete revoked --yes", "close its open incidents by hand")
	s.do("notify delete pager chat --yes")
	c.untilPaged(s)
	c.untilChat(s, "Closed: backup failed")
}

// untilCaughtUp waits until a server has applied what the leader has. A read would not show that: the leader may answer it.
func (s session) untilCaughtUp(server, leader *live.Member) {
	s.Helper()
	want, err := leader.Applied(s.Context())
	if err != nil {
		s.Fatal(err)
	}
	s.poll(func() error {
		_, metric, _ := strings.Cut(session{s.T, server.URL(), s.dir}.metrics(), "\norrery_raft_applied_index ")
		var got uint64
		if _, err := fmt.Sscan(metric, &got); err != nil || got < want {
			return fmt.Errorf("%s has applied entry %d of %d", server.Name, got, want)
		}
		return nil
	})
}

func TestASurvivorReportsTheLostQuorum_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cluster, leader := startServers(t, 0)
	s, c := session{t, leader.URL(), t.TempDir()}, startOnCall(t)
	c.subscribe(s)
	s.untilCaughtUp(cluster.Member("m2"), leader)
	cluster.Member("m1").Kill()
	cluster.Member("m3").Kill()
	c.untilChat(s, "finds no leader, so jobs may have stopped")

	cluster.Member("m2").Kill() // it must remember what it has said
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	c.untilChat(s, "Resolved: m2 finds no leader")
	c.untilPaged(s)
	c.wantEachOpenedOnce(t)
}

func TestALeaderResolvesThePageOfASurvivorThatNeverReturns_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cluster, leader := startServers(t, 0)
	s, c := session{t, leader.URL(), t.TempDir()}, startOnCall(t)
	c.subscribe(s)
	s.untilCaughtUp(cluster.Member("m2"), leader)
	cluster.Member("m1").Kill()
	cluster.Member("m3").Kill()
	c.untilPaged(s, "problem:no-leader")

	cluster.Member("m2").Kill()
	for _, name := range []string{"m1", "m3"} {
		if err := cluster.Member(name).Start(); err != nil {
			t.Fatal(err)
		}
	}
	s.poll(func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.paged["problem:no-leader"] {
			return errors.New("the page is still open")
		}
		return nil
	})
}

// Two seconds stand for some hours. The log has every message.
func TestAWeekHasOneMessageForEachProblem_soak(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	cluster, leader := startServers(t, 1)
	s, c := session{t, leader.URL(), t.TempDir()}, startOnCall(t)
	c.subscribe(s)
	s.do("setting set lost_after=20s")
	var jobs strings.Builder
	for i := range 23 {
		fmt.Fprintf(&jobs, "- {name: job-%d, schedule: \"@every 5s\", command: \"true\"}\n", i)
	}
	for i := range 5 {
		fmt.Fprintf(&jobs, "- {name: db-%d, schedule: \"@every 5s\", tags: {role: db}, overlap: skip, command: sleep 4}\n", i)
	}
	s.apply(jobs.String() + `
- name: flaky
  schedule: "@every 2s"
  tags: {role: web} # m1 never fails, so no attempt is lost between two failures
  command: "flock DIR sh -c 'rm DIR/flaked || { touch DIR/flaked; false; }'"
  notify: {alert_after_failures: 3}
- {name: backup, schedule: "@every 5s", command: "seq 200; test -e DIR/mended || { echo no space left >&2; false; }"}`)

	c.untilPaged(s, "backup")
	c.untilChat(s, "no space left")
	worker := cluster.Member("m4")
	if err := worker.PowerLoss(); err != nil {
		t.Fatal(err)
	}
	c.untilPaged(s, "backup", "problem:member:m4")
	c.untilChat(s, "db-4")
	if err := worker.Start(); err != nil {
		t.Fatal(err)
	}
	c.untilPaged(s, "backup")

	for _, server := range cluster.Servers()[1:] {
		server.Kill()
	}
	c.untilChat(s, "finds no leader")
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	s.addr = leaderIn(t, cluster).URL()
	s.write("mended", "")
	s.until("status", "all is well")
	c.untilPaged(s)
	c.untilChat(s, "Resolved: backup failed")
	c.untilChat(s, "Resolved: m1 finds no leader")
	c.wantEachOpenedOnce(t)
	if c.opened["job:flaky"] > 0 {
		t.Error("the flaky job has paged")
	}
}
