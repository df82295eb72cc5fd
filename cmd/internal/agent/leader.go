package agent

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/gossip"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/cmd/internal/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/observe"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// leaderSeen is the leader that this member last heard of. Later terms take precedence.
type leaderSeen struct {
	mu    sync.Mutex
	term  uint64
	name  string
	since time.Time // of name
	told  uint64    // the last term with a known leader
}

// heard records news, and reports whether it names a leader that was not known in that term.
func (l *leaderSeen) heard(term uint64, name string) (news bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if term < l.term {
		return false
	}
	if name != l.name {
		l.since = time.Now()
	}
	l.term, l.name = term, name
	news = name != "" && term != l.told
	if news {
		l.told = term
	}
	return news
}

func (l *leaderSeen) get() string {
	name, _ := l.seen()
	return name
}

// seen returns the leader, and since when it is known.
func (l *leaderSeen) seen() (name string, since time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.name, l.since
}

// never reports whether this member has not known any leader since it started.
func (l *leaderSeen) never() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.told == 0
}

// heardLeader handles news of the leader.
func (m *member) heardLeader(term uint64, name string) {
	if m.leader.heard(term, name) {
		m.log.Info("the cluster has a leader", "leader", name, "term", term)
		if name == m.name {
			m.telemetry.Lead()
		}
	}
}

const (
	leaderless = 3 * time.Second // report a missing leader after this time: elections take less
	saidAgain  = 5 * time.Minute // repeat the report this often
	saidAnew   = 10 * time.Second
)

// watchWaits logs what the member waits for while it knows no leader, and again when that
// changes.
func watchWaits(ctx context.Context, leader *leaderSeen, waits func() string, log *slog.Logger) {
	tick := time.Tick(time.Second)
	var said string
	var at time.Time
	for {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		name, since := leader.seen()
		patience := leaderless
		if leader.never() {
			patience = time.Second
		}
		if name != "" || time.Since(since) < patience {
			said = ""
			continue
		}
		why := waits()
		if quiet := time.Since(at); said == "" || why != said && quiet > saidAnew || quiet > saidAgain {
			log.Warn("no leader is known, so no jobs are started", "since", since.UTC().Truncate(time.Second), "why", why)
			said, at = why, time.Now()
		}
	}
}

// begunTag tells other servers that this one's log belongs to a cluster.
const begunTag = "b"

// outTag tells other servers that this one was removed from the log manually and waits for a
// restart.
const outTag = "out"

// gossipChanged is called by gossip.
func (m *member) gossipChanged() { wake(m.changed) }

// wake signals the waiter without blocking.
func wake(news chan<- struct{}) {
	select {
	case news <- struct{}{}:
	default:
	}
}

// reconcile passes changes of the servers in gossip to the log, and repeats that periodically.
func (m *member) reconcile(ctx context.Context) {
	tick := time.Tick(time.Second)
	out := false
	told := map[string]bool{}
	for {
		if m.raft != nil {
			begun := m.raft.Bootstrapped()
			if begun {
				m.gossip.SetInternal(begunTag, "1")
			}
			if !out && m.raft.Removed() {
				out = true
				m.gossip.SetInternal(outTag, "1")
				m.log.Warn("this server was removed from the log manually: it does not vote until it is restarted")
			}
			if begun || m.gossip.Asked() { // otherwise it might start a second cluster beside the one it should join
				m.raft.Reconcile(m.versions.judge(m.heard(), m.raft.Servers(), m.name, m.state.Offers()))
			}
			m.knowCluster()
			for _, name := range foreign(m.servers(), m.name) {
				if !told[name] {
					told[name] = true
					m.log.Error("a server belongs to another cluster and takes no part in this one: to have it join, start it with an empty data-dir", "server", name)
				}
			}
		} else {
			m.followCluster()
		}
		select {
		case <-m.changed:
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

func (m *member) servers() []raftlog.Server {
	var servers []raftlog.Server
	for _, info := range m.gossip.Members() {
		if retired := m.retired(info); info.Server || retired {
			servers = append(servers, serverOf(info, retired))
		}
	}
	return servers
}

// serverOf returns what the log needs to know of a member.
func serverOf(info gossip.Info, retired bool) raftlog.Server {
	return raftlog.Server{
		Name: info.Name, Incarnation: info.Incarnation, Address: info.RPC, Expect: info.Expect,
		Bootstrapped: info.Internal[begunTag] != "", Removed: info.Internal[outTag] != "",
		Cluster: info.Cluster, Retired: retired,
		Alive: info.Status == actors.MemberAlive, Left: info.Status == actors.MemberLeft,
	}
}

// configure applies this member's settings to the cluster when it becomes the leader, and when
// its configuration changes.
func (m *member) configure(ctx context.Context) {
	const again = 250 * time.Millisecond
	var settled uint64 // term
	var by *config.Config
	for {
		var retry <-chan time.Time
		wanted := m.inForce.Load()
		if name, term := m.raft.Leader(); name == m.name && (term != settled || wanted != by) {
			if err := settle(ctx, wanted, m.ask); err != nil {
				m.log.Debug("the cluster is not configured yet", "error", err)
				retry = time.After(again)
			} else {
				settled, by = term, wanted
			}
		}
		select {
		case <-m.led:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// settle writes this member's settings to the state if they differ from those that ask returns.
func settle(ctx context.Context, c *config.Config, ask func(context.Context, *orrerypb.Request) (*orrerypb.Response, error)) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	response, err := ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{Consistent: true}}})
	if err != nil {
		return err
	}
	is := wire.ToConfig(response.GetConfig())
	wanted := is
	if c.Timezone != "" {
		wanted.Zone = c.Timezone
	}
	wanted.DkronPlacement = wanted.DkronPlacement || c.DkronPlacement
	if c.Compat != "" {
		if err := wanted.Compat.UnmarshalText([]byte(c.Compat)); err != nil {
			return err
		}
	}
	hooks, err := c.Hooks()
	if err != nil {
		return err
	}
	wanted.Notify = hooks.Wants()
	if wanted == is {
		return nil
	}
	_, err = ask(ctx, &orrerypb.Request{Body: &orrerypb.Request_Config{Config: &orrerypb.SetClusterConfig{Config: wire.FromConfig(wanted)}}})
	return err
}

// ask sends a request to the Gateway. A refusal is returned as an error.
func (m *member) ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	response, err := m.host.Ask(ctx, r)
	if err != nil {
		return nil, err
	}
	if a := response.GetAnswer(); a.GetCode() != "" {
		return nil, orrery.Errorf(orrery.Code(a.GetCode()), "%s", a.GetText())
	}
	if r.GetStatus().GetConsistent() { // a new leader asks that first
		m.versions.setState(response.GetVersion())
	}
	return response, nil
}

// lateness is a Supervisor that measures how late first attempts start.
type lateness struct {
	actors.Supervisor
	metrics *observe.Metrics
}

func (l lateness) Start(p actors.StartProcess) {
	if due := p.Run.GetDueNs(); due != 0 && p.Run.GetAttempt().GetN() == 1 {
		l.metrics.Started(time.Unix(0, due), time.Now())
	}
	l.Supervisor.Start(p)
}
