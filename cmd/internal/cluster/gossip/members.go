package gossip

import (
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// refreshEvery is how often serf's list is read without an event: there is none for a member that
// started to leave but did not.
const refreshEvery = 5 * time.Second

// Info is what gossip knows about a member. Maps and slices must not be modified.
type Info struct {
	Name        string
	Address     string // for gossip, ip:port
	RPC         string // host:port; "" is not known
	Incarnation uint64
	Status      placement.MemberStatus // alive, failed or left
	Server      bool
	Expect      int
	Cluster     string            // a server's cluster id; "": none yet, or not reported
	Tags        map[string]string // visible ones, by which jobs choose members; see tagsOf
	Internal    map[string]string // see SetInternal
	Protocol    [6]uint8          // min, max and current, of protocol and delegate
	Executors   []string
	Slots       int // 0: not reported
	Version     string
}

// infoOf converts serf's information about a member. ok is false for members that are not ours,
// or that serf lists as left although they did not leave themselves.
func infoOf(m serf.Member) (info Info, ok bool) {
	incarnation, err := strconv.ParseUint(m.Tags[tagIncarnation], 36, 64)
	ip, isIP := netip.AddrFromSlice(m.Addr)
	voluntary := m.Tags[tagLeft] != ""
	if err != nil || !isIP || (m.Status == serf.StatusLeft && !voluntary) {
		return Info{}, false
	}
	expect, _ := strconv.Atoi(m.Tags[tagExpect])
	info = Info{
		Name:        m.Name,
		Address:     netip.AddrPortFrom(ip.Unmap(), m.Port).String(),
		RPC:         m.Tags[tagRPC],
		Incarnation: incarnation,
		Server:      m.Tags[tagServer] == "true",
		Expect:      expect,
		Cluster:     m.Tags[tagCluster],
		Protocol:    [6]uint8{m.ProtocolMin, m.ProtocolMax, m.ProtocolCur, m.DelegateMin, m.DelegateMax, m.DelegateCur},
		Version:     m.Tags[tagVersion],
	}
	if kinds := m.Tags[tagExecutors]; kinds != "" {
		info.Executors = strings.Split(kinds, ",")
	}
	info.Slots, _ = strconv.Atoi(m.Tags[tagSlots])
	info.Tags, info.Internal = tagsOf(m.Tags)
	switch m.Status { // else it is alive, also while it is leaving
	case serf.StatusFailed:
		info.Status = placement.MemberFailed
	case serf.StatusLeft:
		info.Status = placement.MemberLeft
	}
	return info, true
}

// older reports whether an update of a member is older than what is known.
func older(update, known Info) bool {
	return update.Incarnation < known.Incarnation ||
		(update.Incarnation == known.Incarnation && known.Status == placement.MemberLeft)
}

// unconfirmed reports whether the others have not accepted the member's name yet.
func (i Info) unconfirmed() bool { return i.Internal[newTag] != "" && i.Status != placement.MemberLeft }

// whileUnconfirmed returns what is reported about a member while the next incarnation with its name is unconfirmed.
func (i Info) whileUnconfirmed(next Info) Info {
	if i.Status == placement.MemberAlive {
		i.Status = next.Status
	}
	return i
}

func (i Info) member() actors.Member {
	return actors.Member{Name: i.Name, Incarnation: i.Incarnation, Status: i.Status, Server: i.Server, Tags: i.Tags}
}

// Members returns all members by name, including this one. Failed members are included until
// they are removed.
func (g *Gossip) Members() []Info {
	g.mu.Lock()
	defer g.mu.Unlock()
	all := slices.AppendSeq(make([]Info, 0, len(g.members)), maps.Values(g.members))
	slices.SortFunc(all, func(a, b Info) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Member returns one member.
func (g *Gossip) Member(name string) (Info, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	info, ok := g.members[name]
	return info, ok
}

// Claim returns the claim that a member of the gossip has to a name.
func (g *Gossip) Claim(name string) placement.Claim {
	info, listed := g.Member(name)
	if !listed {
		return placement.NoClaim
	}
	return placement.ClaimOf(false, info.Status == placement.MemberLeft)
}

// Self returns this member as others see it.
func (g *Gossip) Self() Info {
	self, _ := g.Member(g.cfg.Name)
	return self
}

// watch reports what changed.
func (g *Gossip) watch() {
	tick := time.Tick(refreshEvery)
	for {
		g.refresh()
		g.report()
		if g.claim.unsettled() && !g.alone() {
			g.retryJoin()
		}
		select {
		case <-g.dirty:
		case <-tick:
		case <-g.ctx.Done():
			return
		}
	}
}

// refresh reads serf's current member list.
func (g *Gossip) refresh() {
	g.refreshMu.Lock() // so that an older list cannot overwrite a newer one
	defer g.refreshMu.Unlock()
	g.adopt(g.serf.Members())
}

// adopt adopts serf's member list, except for stale updates.
func (g *Gossip) adopt(list []serf.Member) {
	g.mu.Lock()
	defer g.mu.Unlock()
	members := make(map[string]Info, len(list))
	g.alive = nil
	for _, m := range list {
		info, ours := infoOf(m)
		if !ours {
			continue
		}
		self := m.Name == g.cfg.Name
		if !self && info.Status == placement.MemberAlive {
			g.alive = append(g.alive, info.Address)
		}
		known, had := g.members[m.Name]
		switch {
		case !self && info.unconfirmed():
			if had {
				members[m.Name] = known.whileUnconfirmed(info)
			}
		case had && older(info, known):
			members[m.Name] = known
		default:
			members[m.Name] = info
		}
	}
	g.members = members
}

// report sends changes to the Roster, the log and the Changed callback.
func (g *Gossip) report() {
	members, before := g.Members(), g.reported
	g.reported = make(map[string]Info, len(members))
	changed := false
	for _, info := range members {
		g.reported[info.Name] = info
		known, had := before[info.Name]
		delete(before, info.Name)
		if had && reflect.DeepEqual(info, known) {
			continue
		}
		changed = true
		if m := info.member(); !had || !reflect.DeepEqual(m, known.member()) {
			g.logChange(info, known, had)
			g.cfg.Deliver(actors.RosterName, actors.MemberChanged{Member: m})
		}
	}
	for _, info := range before {
		changed = true
		g.cfg.Log.Info("member forgotten", "member", info.Name)
		if info.Status == placement.MemberAlive { // it failed and was forgotten between two reads
			info.Status = placement.MemberFailed
			g.cfg.Deliver(actors.RosterName, actors.MemberChanged{Member: info.member()})
		}
		g.cfg.Deliver(actors.RosterName, message.MemberForgotten{Name: info.Name})
	}
	if !changed {
		return
	}
	if g.cfg.AwaitWrite == nil {
		g.savePeers(members)
	} else {
		g.cfg.AwaitWrite(func() { g.savePeers(members) })
	}
	if g.alone() {
		g.retryJoin()
	}
	g.cfg.Changed()
}

// logChange logs a change of a member.
func (g *Gossip) logChange(info, known Info, had bool) {
	if info.Name == g.cfg.Name {
		return
	}
	what, level := "member changed", slog.LevelInfo
	switch {
	case info.Status == placement.MemberLeft:
		what = "member left"
	case info.Status == placement.MemberFailed:
		what, level = "member failed", slog.LevelWarn
	case !had:
		what = "member joined"
	case known.Incarnation != info.Incarnation:
		what = "member restarted"
	case known.Status != placement.MemberAlive:
		what = "member is back"
	}
	g.cfg.Log.Log(g.ctx, level, what, "member", info.Name, "address", info.Address, "incarnation", info.Incarnation)
}

// others returns the addresses of the other alive members, including unconfirmed ones.
func (g *Gossip) others() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.alive)
}

// alone reports whether no other alive member is known.
func (g *Gossip) alone() bool { return len(g.others()) == 0 }
