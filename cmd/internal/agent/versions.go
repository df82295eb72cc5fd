package agent

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// versions decides, on the leader, which servers may join the log and vote. One whose release is too old for the state stops at the
// entry that raised it. With a vote, it would count as a failed server from then on.
type versions struct {
	mu     sync.Mutex
	state  uint32           // version of Apply of the state; 0: not known yet
	offers map[string]offer // by server
	tooOld []string         // as of the latest judge
}

// offer is the version of Apply in the heartbeats of one life of a server.
type offer struct {
	incarnation uint64
	version     uint32
}

// setState records the version of the state.
func (v *versions) setState(version uint32) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.state = max(1, version)
}

// hear records the heartbeat of a server, and reports whether it says something new.
func (v *versions) hear(h *orrerypb.Heartbeat) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	was, is := v.offers[h.GetMember()], offer{h.GetIncarnation(), max(1, h.GetApplyVersion())}
	if was == is || was.incarnation > is.incarnation {
		return false
	}
	if v.offers == nil {
		v.offers = map[string]offer{}
	}
	v.offers[h.GetMember()] = is
	return true
}

// judge marks the servers that are not known to offer what the state needs, or will need once it is raised to what
// all voters offer. own is what this server, self, offers.
func (v *versions) judge(servers []raftlog.Server, voters []string, self string, own uint32) []raftlog.Server {
	v.mu.Lock()
	defer v.mu.Unlock()
	current := map[string]uint32{self: own}
	for _, s := range servers {
		if o := v.offers[s.Name]; s.Name != self && !s.Left && o.incarnation == s.Incarnation {
			current[s.Name] = o.version
		}
	}
	maps.DeleteFunc(v.offers, func(name string, _ offer) bool {
		return !slices.ContainsFunc(servers, func(s raftlog.Server) bool { return s.Name == name })
	})
	common := uint32(math.MaxUint32)
	for _, name := range voters {
		common = min(common, current[name])
	}
	needs := max(cmp.Or(v.state, own), min(common, own))
	v.tooOld = nil
	for i, s := range servers {
		servers[i].Unfit = current[s.Name] < needs
		if current[s.Name] != 0 && current[s.Name] < v.state {
			v.tooOld = append(v.tooOld, s.Name)
		}
	}
	return servers
}

// outdated returns the servers whose release is too old for the state.
func (v *versions) outdated() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.tooOld
}

// An agent of the first release finds only the first supervisor of a member. It would report attempts under another one as
// lost, and their retries would run beside them. So a member that comes from that release keeps all attempts under the
// first supervisor for as long as it may go back: until the cluster's state has a later version.

// oneSupervisor says whether the member still does that in this life.
type oneSupervisor struct {
	mu  sync.Mutex
	yes bool
}

// separate gives new attempts a supervisor of this release, and logs the reason.
func (m *member) separate(ctx context.Context, why string) error {
	m.one.mu.Lock()
	defer m.one.mu.Unlock()
	if !m.one.yes {
		return nil
	}
	if err := m.executor.Separate(ctx); err != nil {
		return err
	}
	m.one.yes = false
	m.log.Warn("from now on, drain this member and wait for its jobs before it goes back to the first release, or they may run twice", "why", why)
	return nil
}

// awaitUpgrade separates the supervisors once the cluster cannot go back to the first release.
func (m *member) awaitUpgrade(ctx context.Context) {
	tick := time.Tick(time.Second)
	for {
		asking, cancel := context.WithTimeout(ctx, 5*time.Second)
		status, _ := m.ask(asking, &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
		cancel()
		if status.GetVersion() > store.FormerVersions[0] && m.separate(ctx, "all servers are upgraded") == nil {
			m.note("after a restart it shares a supervisor for a moment", func(n *noted) { n.FirstRelease = false })
			return
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

// sharing is a Supervisor that separates the supervisors before an attempt that the first release cannot run.
type sharing struct {
	actors.Supervisor
	m *member
}

// separateWithin bounds the one time that the Executor waits for a supervisor to start, which takes milliseconds.
const separateWithin = 2 * time.Second

func (s sharing) Start(p actors.StartProcess) {
	kind := p.Run.GetExecutor()
	if kind != orrery.ExecutorShell && kind != orrery.ExecutorHTTP || len(p.Run.GetSecrets()) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), separateWithin)
		defer cancel()
		if err := s.m.separate(ctx, "a job needs this release"); err != nil {
			s.m.log.Warn("no supervisor of this release could be started", "error", err)
		}
	}
	s.Supervisor.Start(p)
}
