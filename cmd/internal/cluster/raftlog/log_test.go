package raftlog

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/check"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Three servers start at the same moment and discover each other one by one.
func TestConcurrentStartsBootstrapOneCluster(t *testing.T) {
	t.Parallel()
	for range 5 {
		c := newCluster(t, 3, false, nil)
		b := keepBooks(c)
		for _, s := range c.servers {
			s.start()
		}
		b.write("first")
		for _, s := range c.servers {
			s.stop()
		}
	}
}

func TestFounders(t *testing.T) {
	server := func(name string, expect int) Server {
		return Server{Name: name, Address: "at " + name, Expect: expect, Alive: true}
	}
	with := func(s Server, change func(s *Server)) Server { change(&s); return s }
	a := server("a", 3)
	b := server("b", 3)
	c := server("c", 3)
	d := server("d", 3)
	tests := map[string]struct {
		known []Server
		want  string
	}{
		"as many as expected, by name": {[]Server{c, a, b}, "a b c"},
		"too few":                      {[]Server{a, b}, ""},
		"one more than expected":       {[]Server{d, c, b, a}, "a b c"},
		"one expects something else":   {[]Server{a, b, server("c", 5)}, ""},
		"one is not alive":             {[]Server{a, b, with(c, func(s *Server) { s.Alive = false })}, ""},
		"one has left":                 {[]Server{a, b, with(c, func(s *Server) { s.Left = true })}, ""},
		"one has no address yet":       {[]Server{a, b, with(c, func(s *Server) { s.Address = "" })}, ""},
		"one is in a cluster":          {[]Server{a, b, c, with(d, func(s *Server) { s.Bootstrapped = true })}, ""},
		"one in a cluster does not answer": {[]Server{a, b, c, with(d, func(s *Server) {
			s.Bootstrapped = true
			s.Alive = false
		})}, ""},
		"one was in a cluster and left": {[]Server{a, b, c, with(d, func(s *Server) {
			s.Bootstrapped = true
			s.Left = true
		})}, "a b c"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, s := range founders(3, test.known) {
				got = append(got, string(s.ID))
				if s.Address != raft.ServerAddress("at "+string(s.ID)) || s.Suffrage != raft.Voter {
					t.Errorf("%+v is not a voter at its address", s)
				}
			}
			if strings.Join(got, " ") != test.want {
				t.Errorf("founders %q, want %q", got, test.want)
			}
		})
	}
}

// begin starts the servers of a cluster, of which the first n bootstrap it.
func begin(t *testing.T, servers, n int, files bool, tune func(*Config)) (*cluster, *books) {
	c := newCluster(t, servers, files, func(cfg *Config) {
		cfg.Expect = n
		if tune != nil {
			tune(cfg)
		}
	})
	b := keepBooks(c)
	for _, s := range c.servers[:n] {
		s.start()
	}
	c.announce(n)
	return c, b
}

// announce reports each server's bootstrap-expect to all.
func (c *cluster) announce(expect int) {
	known := c.known()
	for i := range known {
		known[i].Expect = expect
	}
	for _, s := range c.servers {
		if s.life > 0 {
			s.log.Reconcile(known)
		}
	}
}

func (b *books) voters() []string {
	peers := b.c.servers[b.leader()].log.Peers()
	var names []string
	for _, p := range peers {
		if p.Voter {
			names = append(names, p.Node)
		}
	}
	return names
}

func (b *books) votersReach(want ...string) {
	b.c.t.Helper()
	b.c.reaches(fmt.Sprintf("that %q vote", want), func() bool { return slices.Equal(b.voters(), want) })
}

// TestServersComeAndGo admits a server, transfers leadership, and removes one that left and one that died.
func TestServersComeAndGo(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 1, false, func(cfg *Config) { cfg.DeadAfter = time.Second })
	b.leader()
	c.servers[1].start()
	c.announce(1)
	b.votersReach("s1", "s2")
	c.servers[2].start()
	c.announce(1)
	b.votersReach("s1", "s2", "s3")
	if c.servers[1].log.Bootstrapped() != true {
		t.Error("a server that was let in does not say that its log is a cluster's")
	}
	c.reaches("that all are shown as they are", func() bool {
		lead := b.leader()
		var want []Peer
		for i, s := range c.servers {
			want = append(want, Peer{Node: s.name, ID: s.name, Address: s.address, Leader: i == lead, Voter: true})
		}
		return slices.Equal(c.servers[lead].log.Peers(), want)
	})
	c.reaches("that no server lags", func() bool {
		lags := c.servers[b.leader()].log.Lags()
		return len(lags) == 2 &&
			!slices.ContainsFunc(slices.Collect(maps.Values(lags)), func(n uint64) bool { return n > 0 })
	})

	was := b.leader()
	term := b.all[was].term
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	left := make(chan error, 1)
	go func() { left <- c.servers[was].log.Leave(ctx) }()
	handed := false // leadership may come back, as long as it is here
	c.reaches("that another one leads", func() bool {
		for i, k := range b.all {
			handed = handed || (i != was && k.term > term)
		}
		return handed && len(left) == 1
	})
	if err := <-left; err != nil {
		t.Fatal(err)
	}
	c.servers[was].stop()
	b.all[was] = &book{}
	known := c.known()
	known[was].Left, known[was].Alive = true, false
	for i, s := range c.servers {
		if i != was {
			s.log.Reconcile(known)
		}
	}
	others := slices.DeleteFunc([]string{"s1", "s2", "s3"}, func(name string) bool {
		return name == c.servers[was].name
	})
	c.reaches("that the server that left is removed", func() bool {
		for i, k := range b.all {
			if i != was && k.term != 0 {
				return slices.Equal(c.servers[i].log.Servers(), others)
			}
		}
		return false
	})
	c.servers[was].start()
	b.votersReach("s1", "s2", "s3")

	dead := (b.leader() + 1) % 3
	c.servers[dead].crash()
	c.announce(1)
	c.reaches("that the dead server is removed", func() bool { return len(b.voters()) == 2 })
}

// A leader steps down by starting the next term, in which it may lead again.
func TestALeaderStepsDown(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, false, nil)
	term := b.all[b.leader()].term
	c.servers[0].log.stepDown()
	c.reaches("a later term", func() bool { return b.all[0].term > term })
}

// Dead servers are not removed unless the alive ones are a majority without them.
func TestMajorityIsKept(t *testing.T) {
	l := &Log{cfg: Config{Self: "a", DeadAfter: time.Hour}, absent: map[string]time.Time{}}
	members := []raft.Server{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d"}, {ID: "e"}}
	l.absent["e"] = time.Now().Add(-2 * time.Hour)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		l.servers = append(l.servers, Server{Name: name, Alive: true})
	}
	if c := l.deadServerChange(time.Now(), members); c != nil || len(l.absent) > 0 {
		t.Errorf("a server that returned counts as absent: %+v, %v", c, l.absent)
	}
	removed := func(alive ...string) string {
		l.servers = nil
		for _, name := range alive {
			l.servers = append(l.servers, Server{Name: name, Alive: true})
		}
		clear(l.absent)
		now := time.Now()
		if c := l.deadServerChange(now, members); c != nil {
			t.Errorf("at once: %s", c.text)
		}
		if c := l.deadServerChange(now.Add(time.Hour), members); c != nil {
			return c.text
		}
		return ""
	}
	if got := removed("a", "b", "c", "d"); !strings.HasPrefix(got, "remove e: ") {
		t.Errorf("four of five are alive: %q", got)
	}
	if got := removed("a", "b", "c"); !strings.HasPrefix(got, "remove d: ") {
		t.Errorf("three of five are alive: %q", got)
	}
	if got := removed("a", "b"); got != "" {
		t.Errorf("two of five are alive: %q", got)
	}
	members[3].Suffrage, members[4].Suffrage = raft.Nonvoter, raft.Nonvoter
	if got := removed("a", "b"); !strings.HasPrefix(got, "remove c: ") {
		t.Errorf("two of three that vote are alive: %q", got)
	}
	l.cfg.DeadAfter = 0
	if removed("a", "b", "c", "d") != "" {
		t.Error("a server is removed although removal is off")
	}
}

// TestAddressesChange restarts all servers at addresses that their logs do not know.
func TestAddressesChange(t *testing.T) {
	t.Parallel()
	if race {
		t.Skip("raft itself races when a server's address changes (replication.go:660 and raft.go:624 of 1.7.3)")
	}
	c, b := begin(t, 3, 3, true, nil)
	b.leader()
	restartAt := func(addresses ...string) {
		want := map[raft.ServerID]raft.ServerAddress{}
		for i, s := range c.servers {
			s.stop()
			b.all[i].term, want[raft.ServerID(s.name)] = 0, raft.ServerAddress(addresses[i])
		}
		for i, s := range c.servers {
			s.address = addresses[i]
		}
		for _, s := range c.servers {
			s.start()
		}
		c.reaches("that the log knows the addresses", func() bool {
			return !slices.ContainsFunc(c.servers[b.leader()].log.configuration().Servers, func(m raft.Server) bool {
				return m.Address != want[m.ID]
			})
		})
	}
	x := networktest.Address(t)
	y := networktest.Address(t)
	z := networktest.Address(t)
	restartAt(x, y, z)
	restartAt(y, z, x) // as containers do that start in another order
	restartAt(z, y, x)
}

// Without a leader, the log cannot record an address.
func TestPeersHaveTheirCurrentAddresses(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 2, 2, false, func(cfg *Config) { cfg.tune = steady })
	b.votersReach("s1", "s2")
	lead := b.leader()
	other := c.servers[1-lead].log
	c.reaches("that both know the servers", func() bool { return len(other.Peers()) == 2 })
	known := c.known()
	c.servers[lead].stop()
	known[lead].Address = networktest.Address(t)
	other.Reconcile(known)
	if other.Peers()[lead].Address != known[lead].Address {
		t.Errorf("%+v, want %s", other.Peers(), known[lead].Address)
	}
}

// TestRemovePeer checks the cases in which RemovePeer must fail.
func TestRemovePeer(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 2, 2, false, func(cfg *Config) { cfg.tune = steady })
	lead := b.leader()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	remove := func(by int, name string) (err error) {
		done := make(chan error, 1)
		go func() { done <- c.servers[by].log.RemovePeer(ctx, name) }()
		c.reaches("an answer", func() bool { return len(done) == 1 })
		return <-done
	}
	if err := remove(lead, "nobody"); check.CodeOf(err) != check.NotFound {
		t.Errorf("an unknown server: %v", err)
	}
	if err := remove(1-lead, c.servers[lead].name); check.CodeOf(err) != check.Unavailable {
		t.Errorf("asked of a follower: %v", err)
	}
	for _, s := range c.servers { // gossip does not bring it back
		s.log.Reconcile(nil)
	}
	if err := remove(lead, c.servers[1-lead].name); err != nil {
		t.Errorf("the other one: %v", err)
	}
	if err := remove(lead, c.servers[lead].name); check.CodeOf(err) != check.Invalid {
		t.Errorf("the last one: %v", err)
	}
}

// A removed server that is dead, unnoticed by gossip, is not added again by any leader. When it returns
// without its log, it starts as a non-voter.
func TestARemovedDeadServerIsNotAddedAgain(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 6, 4, false, func(cfg *Config) { cfg.tune = steady })
	b.votersReach("s1", "s2", "s3", "s4")
	lead := b.leader()
	dead, successor := c.servers[(lead+1)%4], c.servers[(lead+2)%4]
	c.reaches("that both have caught up", func() bool {
		return successor.log.CaughtUp() && c.servers[lead].log.CaughtUp()
	})
	dead.crash()
	c.ghost = dead
	announce := func() {
		for _, s := range c.servers {
			if s.life > 0 {
				s.log.Reconcile(c.known())
			}
		}
	}
	announce()
	done := make(chan error, 1)
	go func() { done <- c.servers[lead].log.RemovePeer(t.Context(), dead.name) }()
	c.reaches("an answer", func() bool { return len(done) == 1 })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	votes := func(s *server) {
		t.Helper()
		s.start()
		c.reaches("that "+s.name+" votes", func() bool { announce(); return slices.Contains(s.log.Servers(), s.name) })
	}
	votes(c.servers[4]) // the leader has looked at the dead one before
	b.elect(successor)
	votes(c.servers[5])
	if was, want := successor.log.roles(dead.name), "votes, is not there"; was != want {
		t.Errorf("in the log %s %s; want: %s", dead.name, was, want)
	}
	c.ghost = nil
	dead.kept = newMemory()
	votes(dead)
	c.reaches("that it has caught up", dead.log.CaughtUp)
	if was, want := successor.log.roles(dead.name), "votes, is not there, listens, votes"; was != want {
		t.Errorf("in the log %s %s; want: %s", dead.name, was, want)
	}
}

// A removed server stays out until it restarts, or fails and returns.
func TestARemovedServerStaysOut(t *testing.T) {
	both, one := []raft.Server{{ID: "a"}, {ID: "b"}}, []raft.Server{{ID: "a"}}
	alive, again := Server{Name: "b", Incarnation: 1, Alive: true}, Server{Name: "b", Incarnation: 2, Alive: true}
	lost := Server{Name: "b", Incarnation: 1}
	type look struct {
		members []raft.Server
		b       Server
	}
	for name, c := range map[string]struct {
		looks []look
		out   bool
	}{
		"while it lives":        {[]look{{both, alive}, {one, alive}, {one, alive}}, true},
		"it starts again":       {[]look{{both, alive}, {one, alive}, {one, again}}, false},
		"it was lost":           {[]look{{both, alive}, {one, alive}, {one, lost}, {one, alive}}, false},
		"it was lost before":    {[]look{{both, lost}, {one, lost}, {one, alive}}, false},
		"it was let in again":   {[]look{{both, alive}, {one, alive}, {both, alive}}, false},
		"it was never a member": {[]look{{one, alive}, {one, alive}}, false},
	} {
		var r removals
		answers := map[raft.ServerID]answer{"b": {}}
		for _, l := range c.looks {
			r.update(l.members, []Server{l.b}, answers)
		}
		if r.isBarred(c.looks[len(c.looks)-1].b) != c.out {
			t.Errorf("%s: out is not %t", name, c.out)
		}
	}
}

// A server that became an agent is removed, and one of another cluster is never added.
func TestRetiredAndForeignServers(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 4, 3, false, func(cfg *Config) { cfg.tune = steady })
	b.votersReach("s1", "s2", "s3")
	lead := b.leader()
	agent := c.servers[(lead+1)%3]
	agent.stop()
	known := c.known()
	for i := range known {
		known[i].Cluster = "one"
	}
	known[3].Cluster = "other"
	known[3].Alive = true
	known[3].Bootstrapped = true
	known[3].Incarnation = 1
	known[agent.index] = Server{Name: agent.name, Incarnation: 2, Alive: true, Retired: true}
	slices.Reverse(known) // the leader would let the stranger in first
	var stay []string
	for _, s := range c.servers[:3] {
		if s != agent {
			s.log.Reconcile(known)
			stay = append(stay, s.name)
		}
	}
	b.votersReach(stay...)
	if was := c.servers[lead].log.roles("s4"); was != "is not there" {
		t.Errorf("the server of another cluster %s", was)
	}
}

// roles lists a server's successive roles in the configuration.
func (l *Log) roles(name string) string {
	var roles []string
	last, _ := l.disk.LastIndex()
	for i := uint64(1); i <= last; i++ {
		var e raft.Log
		if l.disk.GetLog(i, &e) != nil || e.Type != raft.LogConfiguration {
			continue
		}
		role := "is not there"
		for _, s := range raft.DecodeConfiguration(e.Data).Servers {
			if string(s.ID) == name {
				role = map[raft.ServerSuffrage]string{raft.Voter: "votes", raft.Nonvoter: "listens"}[s.Suffrage]
			}
		}
		roles = append(roles, role)
	}
	return strings.Join(slices.Compact(roles), ", ")
}

// TestQuorumIsRecovered leaves one server of three, which continues alone with all committed entries.
func TestQuorumIsRecovered(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, true, func(cfg *Config) { cfg.tune = steady })
	lead := b.leader()
	entry, err := wire.EncodeEntry(&orrerypb.Entry{Term: b.all[lead].term, Commands: []*orrerypb.Command{
		{Body: &orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{Paused: true}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	c.servers[lead].log.Propose(1, b.all[lead].term, entry)
	c.reaches("that all have the entry", func() bool {
		return !slices.ContainsFunc(b.all, func(k *book) bool { return !k.has(string(entry)) })
	})
	for i, s := range c.servers {
		s.stop()
		b.all[i] = &book{}
	}
	s := c.servers[0]
	peers := filepath.Join(s.dir, peersFile)
	if err := os.WriteFile(peers, []byte(`[{"id": "s1"`), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := s.config()
	s.life = 0
	cfg.Stream = &layer{Listener: s.listen(s.address), c: c}
	if _, err := Open(cfg); err == nil ||
		!strings.Contains(err.Error(), `want [{"id": member, "address": "host:port"}, …]`) {
		t.Errorf("a peers file cut short: %v", err)
	}
	content, _ := json.Marshal([]map[string]string{{"id": "s1", "address": s.address}})
	if err := os.WriteFile(peers, content, 0o600); err != nil {
		t.Fatal(err)
	}
	s.start()
	c.reaches("that it leads alone", func() bool { return b.all[0].term != 0 })
	if _, err := os.Stat(peers); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the peers file is still there: %v", err)
	}
	if len(b.all[0].restore) != 1 {
		t.Fatalf("%d snapshots were restored, want the one of the recovery", len(b.all[0].restore))
	}
	r := b.all[0].restore[0]
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	defer state.Close()
	if err := state.Restore(r.From); err != nil {
		t.Fatal(err)
	}
	if !state.Paused() || state.Index() != r.Index {
		t.Errorf("paused %v at %d, want true at %d, where the snapshot stands", state.Paused(), state.Index(), r.Index)
	}
	if first := b.all[0].entries[0].Index; first != r.Index+1 {
		t.Errorf("entry %d follows the snapshot at %d", first, r.Index)
	}
}

// stateful makes a book give and take snapshots of a real state.
type stateful struct {
	t     *testing.T
	state *store.State
	open  *store.Snapshot
}

func (b *books) withStates(t *testing.T) []*stateful {
	var states []*stateful
	for range b.all {
		state, err := store.Open()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = state.Close() })
		states = append(states, &stateful{t: t, state: state})
	}
	plain := b.c.deliver
	b.c.deliver = func(i int, msg any) {
		s, log := states[i], b.c.servers[i].log
		switch m := msg.(type) {
		case store.Committed:
			entry := &orrerypb.Entry{Term: m.Term}
			if len(m.Entry) > 0 {
				var err error
				if entry, err = wire.DecodeEntry(m.Entry); err != nil {
					t.Fatal(err)
				}
			}
			if m.Index != s.state.Index()+1 {
				t.Fatalf("server %d: entry %d after %d", i, m.Index, s.state.Index())
			}
			s.state.Apply(m.Index, m.Term, entry)
			plain(i, msg)
		case store.Restore:
			log.Restored(m.ID, s.state.Restore(m.From))
		case store.SnapshotWanted:
			s.open = s.state.Snapshot()
			s.give(log, m.ID)
		case store.NextChunk:
			s.give(log, m.ID)
		default:
			plain(i, msg)
		}
	}
	return states
}

func (s *stateful) give(log *Log, id uint64) {
	piece, last := s.open.Next(64)
	log.SnapshotChunk(id, s.open.Index(), piece, last)
}

func paused(t *testing.T, term uint64, yes bool) []byte {
	entry, err := wire.EncodeEntry(&orrerypb.Entry{Term: term, Commands: []*orrerypb.Command{
		{AtNs: 1, Body: &orrerypb.Command_RaiseVersion{RaiseVersion: &orrerypb.RaiseVersion{Version: store.Version}}},
		{
			AtNs:   1,
			Author: &orrerypb.Author{Who: "ann"},
			Body:   &orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{Paused: yes}},
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return entry
}

// setPaused proposes a pause or its end until all states have it.
func (b *books) setPaused(t *testing.T, states []*stateful, yes bool) {
	t.Helper()
	propose := func(leader *Log, term uint64) { leader.Propose(1, term, paused(t, term, yes)) }
	b.inEachTerm("a pause or its end", propose, func() bool {
		return !slices.ContainsFunc(states, func(s *stateful) bool { return s.state.Paused() != yes })
	})
}

// TestBackupIsRestored restores an earlier state on all servers, without reusing any id.
func TestBackupIsRestored(t *testing.T) {
	t.Parallel()
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			c, b := begin(t, servers, servers, servers == 3, func(cfg *Config) { cfg.tune = steady })
			states := b.withStates(t)
			ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
			defer cancel()
			do := func(what string, f func(l *Log) error) error {
				lead := b.leader()
				done := make(chan error, 1)
				go func() { done <- f(c.servers[lead].log) }()
				c.until(2*patience, func() bool { return len(done) == 1 })
				select {
				case err := <-done:
					return err
				default:
					t.Fatalf("%s does not end", what)
					return nil
				}
			}
			b.setPaused(t, states, true)
			var backup bytes.Buffer
			if err := do("the backup", func(l *Log) error { return l.Backup(ctx, &backup) }); err != nil {
				t.Fatal(err)
			}
			var again bytes.Buffer // of a state that has not changed
			if err := do("a second backup", func(l *Log) error { return l.Backup(ctx, &again) }); err != nil ||
				again.Len() == 0 {
				t.Errorf("a second backup has %d bytes, %v", again.Len(), err)
			}
			b.setPaused(t, states, false)
			before := states[0].state.Meta()

			damaged := append(bytes.Clone(backup.Bytes()), "more"...)
			err := do("the restore of a damaged backup", func(l *Log) error {
				return restoreInto(ctx, l, bytes.NewReader(damaged))
			})
			if check.CodeOf(err) != check.Invalid ||
				!strings.Contains(err.Error(), "unexpected data after the trailer") {
				t.Errorf("a damaged backup: %v", err)
			}
			if diff := cmp.Diff(before, states[0].state.Meta(), protocmp.Transform()); diff != "" {
				t.Errorf("a damaged backup changed the state: %s", diff)
			}

			lead := b.leader()
			term := b.all[lead].term
			if err := do("the restore", func(l *Log) error {
				return restoreInto(ctx, l, bytes.NewReader(backup.Bytes()))
			}); err != nil {
				t.Fatal(err)
			}
			c.servers[lead].log.campaign() // it leads no longer, and the others wait
			c.reaches("a leader of a later term", func() bool { return b.all[b.leader()].term > term })
			c.reaches("that all states are as they were", func() bool {
				return !slices.ContainsFunc(states, func(s *stateful) bool { return !s.state.Paused() })
			})
			for i, s := range states {
				m := s.state.Meta()
				if m.LastFence < 1<<36 || m.LastUid < 1<<36 || m.LastExecution < 1<<36 || m.RequestFloorNs == 0 {
					t.Errorf("server %d: counters are not raised: %v", i, m)
				}
				did := s.state.Answer(&orrerypb.Request{
					Body: &orrerypb.Request_ListAudit{ListAudit: &orrerypb.ListAuditRequest{Ascending: true}},
				}).Audit
				if len(did) != 2 || did[1].Action != store.ActionResumeSchedule {
					t.Errorf("server %d: what was done since the backup is forgotten: %v", i, did)
				}
			}
			b.setPaused(t, states, false) // the cluster still commits
			b.setPaused(t, states, true)
		})
	}
}

// Followers refuse a restore without reading the backup.
func TestOnlyTheLeaderRestores(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, false, func(cfg *Config) { cfg.tune = steady })
	lead := b.leader()
	err := restoreInto(t.Context(), c.servers[(lead+1)%3].log, strings.NewReader(""))
	if check.CodeOf(err) != check.Unavailable {
		t.Errorf("a follower restores: %v", err)
	}
}

// fullDisk is a storage that refuses entries while it is full.
type fullDisk struct {
	logFile
	full *atomic.Bool
}

func (d fullDisk) StoreLog(e *raft.Log) error { return d.StoreLogs([]*raft.Log{e}) }

func (d fullDisk) StoreLogs(entries []*raft.Log) error {
	if d.full.Load() {
		return errors.New("no space left on device")
	}
	return d.logFile.StoreLogs(entries)
}

// TestFullDisks fills the disks of a follower and of the leader. The others continue, and the full server
// catches up when it has space again.
func TestFullDisks(t *testing.T) {
	t.Parallel()
	full := map[string]*atomic.Bool{"s1": {}, "s2": {}, "s3": {}}
	kept := map[string]storage{}
	for name := range full {
		kept[name] = newStorage(fullDisk{memory{raft.NewInmemStore()}, full[name]}, &memorySnapshots{})
	}
	c, b := begin(t, 3, 3, false, func(cfg *Config) {
		cfg.disk = func() (storage, error) { return kept[cfg.Self], nil }
	})
	seq := uint64(0)
	write := func(data string, but int) {
		c.reaches("that a majority has "+data, func() bool {
			lead := b.leader()
			seq++
			c.servers[lead].log.Propose(seq, b.all[lead].term, fmt.Appendf(nil, "%s %d", data, seq))
			c.until(100*time.Millisecond, func() bool { return false })
			have := 0
			for i, k := range b.all {
				if i != but &&
					slices.ContainsFunc(k.entries, func(e store.Committed) bool {
						return strings.HasPrefix(string(e.Entry), data)
					}) {
					have++
				}
			}
			return have == 2
		})
	}
	for _, offset := range []int{1, 0} {
		lead := b.leader()
		i := (lead + offset) % 3
		name := c.servers[i].name
		full[name].Store(true)
		write("while "+name+" is full", i)
		if offset == 0 {
			c.reaches("that "+name+", which cannot write, leads no longer", func() bool { return b.all[i].term == 0 })
		}
		full[name].Store(false)
		c.reaches("that "+name+" has what it missed", func() bool {
			return slices.ContainsFunc(b.all[i].entries, func(e store.Committed) bool {
				return strings.HasPrefix(string(e.Entry), "while "+name)
			})
		})
	}
	for _, s := range c.servers {
		if s.trouble != nil {
			t.Errorf("%s failed: %v", s.name, s.trouble)
		}
	}
}

// A bootstrap that failed on a full disk succeeds once there is space, also after a restart.
func TestBootstrapAfterAFullDisk(t *testing.T) {
	t.Parallel()
	for name, again := range map[string]bool{"while it runs": false, "after a restart": true} {
		t.Run(name, func(t *testing.T) {
			full := &atomic.Bool{}
			full.Store(true)
			disk := newStorage(fullDisk{memory{raft.NewInmemStore()}, full}, &memorySnapshots{})
			c := newCluster(t, 1, false, func(cfg *Config) { cfg.disk = func() (storage, error) { return disk, nil } })
			b := keepBooks(c)
			c.servers[0].start()
			c.reaches("half a beginning", func() bool {
				term, _ := disk.GetUint64([]byte("CurrentTerm"))
				return term == 1
			})
			c.reaches("a reason", func() bool { return c.servers[0].log.BootstrapError() != nil })
			if again {
				c.servers[0].stop()
				c.servers[0].start()
			}
			full.Store(false)
			b.write("it leads")
		})
	}
}

// snapshotReaches waits for a snapshot on the disk.
func (s *server) snapshotReaches() {
	s.c.t.Helper()
	s.c.reaches("a snapshot", func() bool {
		whole, _ := filepath.Glob(filepath.Join(s.dir, "snapshots/*[0-9]/state.bin"))
		return len(whole) > 0
	})
}

// A snapshot that the Store refuses ends the server with the Store's error.
func TestSnapshotThatTheStoreRefuses(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, true, func(cfg *Config) {
		cfg.tune = func(rc *raft.Config) {
			rc.SnapshotThreshold = 1
			rc.SnapshotInterval = 10 * time.Millisecond
		}
	})
	s := c.servers[0]
	b.leader()
	s.snapshotReaches()
	s.stop()
	plain := c.deliver
	c.deliver = func(i int, msg any) {
		if m, ok := msg.(store.Restore); ok {
			_, _ = io.Copy(io.Discard, m.From)
			s.log.Restored(m.ID, check.Invalidf("snapshot format 2, this version reads up to 1"))
			return
		}
		plain(i, msg)
	}
	s.start()
	c.reaches("that it gives up", func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return s.trouble != nil && strings.Contains(s.trouble.Error(), "snapshot format 2, this version reads up to 1")
	})
}

// TestStaleAnswersProveNothing: an answer to a call that was made before a quorum check
// began, as a leader finds in its sockets that was paused, does not confirm the check.
func TestStaleAnswersProveNothing(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 3, 3, false, nil)
	lead := b.leader()
	l, k := c.servers[lead].log, b.all[lead]
	other := raft.ServerID(c.servers[(lead+1)%3].name)
	term := k.term
	sent := time.Now()
	c.isolate(lead, true)
	l.mu.Lock()
	clear(l.answers)
	l.mu.Unlock()
	l.Verify(store.VerifySeq(store.VerifierGateway, 1), term)
	l.recordAnswer(other, answer{term: term, sent: sent})
	l.recordAnswer(other, answer{term: term + 1, sent: time.Now()})
	c.reaches("an answer", func() bool { return len(k.checks) == 1 })
	if k.checks[0].OK {
		t.Error("an answer to an older call confirmed the check")
	}
}

// heldDisk blocks the write of the next term until it is released.
type heldDisk struct {
	logFile
	hold      atomic.Bool
	held, let chan struct{}
}

// useHeldDisk wraps the disk of a server that has not started.
func (s *server) useHeldDisk() *heldDisk {
	disk := &heldDisk{logFile: s.kept.logFile, held: make(chan struct{}), let: make(chan struct{})}
	s.kept = newStorage(disk, s.kept.snapshots)
	return disk
}

func (d *heldDisk) SetUint64(key []byte, value uint64) error {
	if string(key) == "CurrentTerm" && d.hold.CompareAndSwap(true, false) {
		close(d.held)
		<-d.let
	}
	return d.logFile.SetUint64(key, value)
}

// TestTheOldLeaderIsNotNamedForANewTerm: raft takes a heartbeat of the old leader while it
// writes a new term, and then names that one for it.
func TestTheOldLeaderIsNotNamedForANewTerm(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, false, func(cfg *Config) { cfg.tune = steady })
	b := keepBooks(c)
	disk := c.servers[1].useHeldDisk()
	for _, s := range c.servers {
		s.start()
	}
	b.write("before") // s3 gets no vote without the whole log
	l := c.servers[1].log
	follows := func(name string) func() bool {
		return func() bool { id, _ := l.Leader(); return id == name }
	}
	c.reaches("that s2 follows", follows("s1"))

	term := b.all[0].term
	disk.hold.Store(true)
	l.transport.inject(&raft.RequestVoteRequest{
		RPCHeader:          c.servers[2].log.header(),
		Term:               term + 1,
		LeadershipTransfer: true,
	})
	<-disk.held
	c.reaches("a heartbeat of s1", func() bool { _, id := l.raft.LeaderWithID(); return id == "s1" })
	close(disk.let)
	c.reaches("the new term", func() bool { return l.raft.CurrentTerm() > term })
	l.reportLeader()
	if name, in := l.Leader(); name != "" {
		t.Errorf("it names %s for term %d; it led in %d", name, in, term)
	}
	c.servers[2].log.campaign() // s1 may lead no longer, and the others wait
	b.elect(c.servers[2])
	c.reaches("that s2 follows the new leader", follows("s3"))
}

// TestNoLeaderIsNamedOfAnEarlierTerm: raft's term can go back for a moment.
func TestNoLeaderIsNamedOfAnEarlierTerm(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, false, nil)
	b.leader()
	l := c.servers[0].log
	c.reaches("that it names itself", func() bool { name, _ := l.Leader(); return name == "s1" })
	l.mu.Lock()
	l.reportedLeader.Term++
	later := l.reportedLeader
	l.mu.Unlock()
	l.reportLeader()
	if name, term := l.Leader(); name != later.Leader || term != later.Term {
		t.Errorf("after the leader of term %d it names %q for term %d", later.Term, name, term)
	}
}

// TestOlderTermsProposalIsVoid: what raft appends in a later term than it was proposed in
// is delivered as nothing, and its proposer hears that it was refused.
func TestOlderTermsProposalIsVoid(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, false, nil)
	b.leader()
	l, k := c.servers[0].log, b.all[0]
	l.mu.Lock()
	l.inFlight++
	l.proposals <- proposal{seq: 7, term: k.term - 1, entry: []byte("too late")}
	l.mu.Unlock()
	c.reaches("a refusal", func() bool { return len(k.failed) == 1 })
	if k.failed[0] != (store.ProposalFailed{Seq: 7}) || k.has("too late") {
		t.Errorf("proposer hears %+v; delivered: %v", k.failed[0], k.has("too late"))
	}
}

// Raft installs a snapshot again if its reply reached the leader too late, and replays the entries
// after it. The Store receives nothing twice.
func TestSnapshotInstalledTwice(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, false, nil)
	b.leader()
	b.write("one", "two")
	l, k := c.servers[0].log, b.all[0]
	given, last := len(k.entries), k.entries[len(k.entries)-1]
	done := make(chan error, 1)
	go func() {
		again := &snapshotReader{
			io.NopCloser(strings.NewReader("state")), &raft.SnapshotMeta{Index: last.Index - 1, Term: last.Term},
		}
		err := machine{l}.Restore(again)
		machine{l}.Apply(&raft.Log{Index: last.Index, Term: last.Term, Data: last.Entry})
		done <- err
	}()
	c.reaches("that it is done with", func() bool { return len(done) == 1 })
	if err := <-done; err != nil {
		t.Error(err)
	}
	b.write("three")
	if len(k.restore) != 0 || len(k.entries) != given+1 || k.gains != 1 {
		t.Errorf("%d snapshots, %d entries, %d leaderships after %d entries; want one entry more",
			len(k.restore), len(k.entries), k.gains, given)
	}
}

// A single server leads without waiting for the election timeout, which here would be minutes.
func TestSingleServerLeadsImmediately(t *testing.T) {
	t.Parallel()
	c, b := begin(t, 1, 1, true, func(cfg *Config) {
		cfg.tune = func(rc *raft.Config) {
			rc.HeartbeatTimeout = time.Hour
			rc.ElectionTimeout = time.Hour
		}
	})
	b.leader()
	c.servers[0].stop()
	b.all[0] = &book{}
	c.servers[0].start()
	b.leader()
}

// TestCloseEndsAllGoroutines leaves no goroutine behind.
func TestCloseEndsAllGoroutines(t *testing.T) {
	before := goleak.IgnoreCurrent()
	c, b := begin(t, 3, 3, true, nil)
	b.leader()
	for _, s := range c.servers {
		s.stop()
	}
	var left error
	if !c.until(patience, func() bool { left = goleak.Find(before); return left == nil }) {
		t.Error(left)
	}
}
