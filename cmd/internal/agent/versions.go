package agent

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// versions decides, on the leader, which servers may join raft and vote. A server whose release is
// too old for the state stops at the entry that raised the version; as a voter it would count as
// failed from then on.
type versions struct {
	mu     sync.Mutex
	state  uint32           // version of Apply of the state; 0: not known yet
	offers map[string]offer // by server
	tooOld []string         // as of the latest markUnfit
}

// offer is the version of Apply in the heartbeats of one incarnation of a server.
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

// recordHeartbeat records a server's offer, and reports whether it has changed.
func (v *versions) recordHeartbeat(h *orrerypb.Heartbeat) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	was, now := v.offers[h.GetMember()], offer{h.GetIncarnation(), max(1, h.GetApplyVersion())}
	if was == now || was.incarnation > now.incarnation {
		return false
	}
	if v.offers == nil {
		v.offers = map[string]offer{}
	}
	v.offers[h.GetMember()] = now
	return true
}

// markUnfit marks the servers that are not known to support the state's version, or the version to
// which the state will be raised because all voters offer it. self is this server's name, and own
// its offer.
func (v *versions) markUnfit(servers []raftlog.Server, voters []string, self string, own uint32) []raftlog.Server {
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

// An agent of the first release finds only the first supervisor of a member. It would report attempts
// under another supervisor as lost, and their retries would run concurrently with them. So a member
// that was upgraded from that release keeps all attempts under the first supervisor for as long as it
// may be downgraded: until the cluster's state has a later version.

// oneSupervisor records whether this incarnation still keeps all attempts under the first supervisor.
type oneSupervisor struct {
	mu     sync.Mutex
	active bool
}

// separateSupervisors gives new attempts a supervisor of this release, and logs the reason.
func (m *clusterMember) separateSupervisors(ctx context.Context, why string) error {
	m.one.mu.Lock()
	defer m.one.mu.Unlock()
	if !m.one.active {
		return nil
	}
	if err := m.executor.Separate(ctx); err != nil {
		return err
	}
	m.one.active = false
	m.log.Warn("from now on, drain this member and wait for its jobs before downgrading it to the first release, or they may run twice", "why", why)
	return nil
}

// awaitUpgrade separates the supervisors once the cluster can no longer be downgraded.
func (m *clusterMember) awaitUpgrade(ctx context.Context) {
	tick := time.Tick(time.Second)
	for {
		asking, cancel := context.WithTimeout(ctx, 5*time.Second)
		status, _ := m.ask(asking, &orrerypb.Request{Body: &orrerypb.Request_Status{Status: &orrerypb.StatusRequest{}}})
		cancel()
		if status.GetVersion() > store.FormerVersions[0] {
			if err := m.separateSupervisors(ctx, "all servers are upgraded"); err == nil {
				m.save("after a restart this member will briefly share a supervisor", func(n *memberState) {
					n.FirstRelease = false
				})
				return
			}
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
	}
}

// sharingSupervisor separates the supervisors before an attempt that the first release cannot run.
type sharingSupervisor struct {
	actors.Supervisor
	m *clusterMember
}

// separateTimeout bounds the Executor's single wait for a supervisor to start, which takes milliseconds.
const separateTimeout = 2 * time.Second

func (s sharingSupervisor) Start(p actors.StartProcess) {
	kind := p.Run.GetExecutor()
	if (kind != option.ExecutorShell && kind != option.ExecutorHTTP) || len(p.Run.GetSecrets()) > 0 {
		ctx, cancel := context.WithTimeout(context.Background(), separateTimeout)
		defer cancel()
		if err := s.m.separateSupervisors(ctx, "a job needs this release"); err != nil {
			s.m.log.Warn("cannot start a supervisor of this release", "error", err)
		}
	}
	s.Supervisor.Start(p)
}
