package agent

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/raftlog"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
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
	v.state = version
}

// recordHeartbeat records a server's offer, and reports whether it has changed.
func (v *versions) recordHeartbeat(h *orrerypb.Heartbeat) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	was, now := v.offers[h.GetMember()], offer{h.GetIncarnation(), h.GetApplyVersion()}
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
