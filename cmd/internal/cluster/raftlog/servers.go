package raftlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery"
)

// Server is a server according to gossip.
type Server struct {
	Name        string
	Incarnation uint64 // of its agent
	Address     string // of its raft; "" while it has not said
	Expect      int    // its bootstrap-expect

	// Begun means that its log belongs to a cluster ([Log.Begun]). While any server reports
	// that, no other one starts a cluster.
	Begun bool

	// Cluster is the id of its cluster, see [Log.Cluster]; "" if there is none or it is not
	// reported.
	Cluster string

	// Retired means that it is alive but no longer a server.
	Retired bool

	// Out means that it was removed from the log ([Log.Out]).
	Out bool

	// Unfit means that it must be neither admitted nor given a vote: its release may be too old for the state.
	Unfit bool

	Alive bool
	Left  bool // voluntarily
}

// Reconcile reports all servers in gossip, including this one and failed ones. Call it after
// changes, or at any time. Its effects are asynchronous:
//
//   - Servers that expect each other start a cluster, once as many are alive as they expect: the first of
//     them by name, if they all agree.
//   - The leader admits an alive and fit server that is not in the log, as a non-voter until it has caught
//     up. One that was removed manually is admitted when it has restarted, or was lost and is back.
//   - The leader records changed addresses. A server that is not alive is removed when another one has its
//     address: raft has no two at one.
//   - The leader removes a server that left, one that is no longer a server, and one that was not
//     alive for Config.DeadAfter while this leader led, if a majority without it is alive. One that
//     was alive and took no entries for that long only loses its vote, until it has caught up.
func (l *Log) Reconcile(servers []Server) {
	l.mu.Lock()
	l.servers = slices.Clone(servers)
	l.mu.Unlock()
	wake(l.changed)
}

// tendEvery is how often the leader checks whether a server has caught up or died.
const tendEvery = 500 * time.Millisecond

// configTimeout bounds one configuration change, which needs a quorum.
const configTimeout = 10 * time.Second

// tend carries out what Reconcile requests.
func (l *Log) tend() {
	tick := time.Tick(tendEvery)
	var again <-chan time.Time
	for {
		select {
		case <-l.changed:
		case <-tick:
		case <-again:
		case <-l.ctx.Done():
			return
		}
		l.noteCaughtUp()
		l.checkRoom()
		if again = nil; !l.bootstrap() {
			again = time.After(askAgain)
		}
		for l.ctx.Err() == nil {
			change := l.nextChange(time.Now())
			if change == nil {
				break
			}
			if err := l.carryOut(change); err != nil {
				if l.ctx.Err() == nil {
					l.log.Warn("servers of the log not changed", "change", change.text, "error", err)
				}
				break
			}
			l.log.Info("servers of the log changed", "change", change.text)
		}
	}
}

// change is a change of the log's configuration.
type change struct {
	text string
	do   func() raft.IndexFuture
}

func (l *Log) carryOut(c *change) error {
	return l.do(l.ctx, func() error { return c.do().Error() })
}

// nextChange returns the leader's next configuration change, or nil. Each affects one server,
// so that the old and new majorities always overlap.
func (l *Log) nextChange(now time.Time) *change {
	members := l.configuration().Servers
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trackRemovals()
	if l.term == 0 {
		clear(l.absent)
		return nil
	}
	for _, s := range l.servers {
		if c := l.changeFor(s, members); c != nil {
			return c
		}
	}
	return l.dead(now, members)
}

func (l *Log) changeFor(s Server, members []raft.Server) *change {
	id, address := raft.ServerID(s.Name), raft.ServerAddress(s.Address)
	i := slices.IndexFunc(members, func(m raft.Server) bool { return m.ID == id })
	self := s.Name == l.cfg.Self
	switch {
	case s.Left:
		if i < 0 || self {
			return nil
		}
		return l.remove(id, "it left")
	case s.Retired:
		if i < 0 || self {
			return nil
		}
		return l.remove(id, "it is no longer a server")
	case !s.Alive || s.Address == "", i < 0 && (s.Unfit || s.Out || l.removed.out(s) || l.foreign(s)):
		return nil
	case (i < 0 || members[i].Address != address) && l.formerAt(address, members) != "":
		return l.remove(l.formerAt(address, members), s.Name+" has its address")
	case i < 0:
		return &change{"admit " + s.Name, func() raft.IndexFuture { return l.raft.AddNonvoter(id, address, 0, configTimeout) }}
	case members[i].Suffrage == raft.Voter && members[i].Address != address:
		return &change{s.Name + " is at " + s.Address, func() raft.IndexFuture { return l.raft.AddVoter(id, address, 0, configTimeout) }}
	case members[i].Suffrage != raft.Voter && members[i].Address != address:
		return &change{s.Name + ", still without a vote, is at " + s.Address, func() raft.IndexFuture { return l.raft.AddNonvoter(id, address, 0, configTimeout) }}
	case members[i].Suffrage != raft.Voter && !s.Unfit && l.behind(id) <= window && !l.stalled(id):
		return &change{s.Name + " votes", func() raft.IndexFuture { return l.raft.AddVoter(id, address, 0, configTimeout) }}
	}
	return nil
}

// formerAt returns the server in the log that was at an address and is not alive, or "".
func (l *Log) formerAt(address raft.ServerAddress, members []raft.Server) raft.ServerID {
	i := slices.IndexFunc(members, func(m raft.Server) bool { return m.Address == address })
	if i < 0 || string(members[i].ID) == l.cfg.Self {
		return ""
	}
	if known := indexOf(l.servers, string(members[i].ID)); known >= 0 && l.servers[known].Alive {
		return ""
	}
	return members[i].ID
}

// foreign reports whether a server belongs to another cluster.
func (l *Log) foreign(s Server) bool {
	i := indexOf(l.servers, l.cfg.Self)
	return s.Cluster != "" && i >= 0 && s.Cluster != l.servers[i].Cluster
}

func (l *Log) remove(id raft.ServerID, why string) *change {
	return &change{fmt.Sprintf("remove %s: %s", id, why), func() raft.IndexFuture { return l.raft.RemoveServer(id, 0, configTimeout) }}
}

// dead returns the removal of a server that was away for too long, or nil. Servers that gossip
// has forgotten count as away.
func (l *Log) dead(now time.Time, members []raft.Server) *change {
	if l.cfg.DeadAfter == 0 {
		return nil
	}
	voters, alive := 0, 0
	var longest *raft.Server
	for i, m := range members {
		here := string(m.ID) == l.cfg.Self || l.alive(m.ID) && (m.Suffrage != raft.Voter || !l.stalled(m.ID))
		if m.Suffrage == raft.Voter {
			voters++
			if here {
				alive++
			}
		}
		if here {
			delete(l.absent, string(m.ID))
			continue
		}
		since, known := l.absent[string(m.ID)]
		if !known {
			since = now
			l.absent[string(m.ID)] = now
		}
		if now.Sub(since) >= l.cfg.DeadAfter && longest == nil {
			longest = &members[i]
		}
	}
	if longest == nil || alive < (voters-1)/2+1 {
		return nil
	}
	if id := longest.ID; l.alive(id) { // its disk is full, for example
		text := fmt.Sprintf("%s loses its vote: it took no entries for %v", id, l.cfg.DeadAfter)
		return &change{text, func() raft.IndexFuture { return l.raft.DemoteVoter(id, 0, configTimeout) }}
	}
	return l.remove(longest.ID, "it was not alive for "+l.cfg.DeadAfter.String())
}

// alive reports whether gossip considers a server alive. l.mu must be held.
func (l *Log) alive(id raft.ServerID) bool {
	i := indexOf(l.servers, string(id))
	return i >= 0 && l.servers[i].Alive
}

// Peer is a server in the log.
type Peer struct {
	Node    string // the member's name
	ID      string // the server's id in the log, which is the same
	Address string
	Leader  bool
	Voter   bool
}

// Peers returns the servers in the log by name.
func (l *Log) Peers() []Peer {
	leader, _ := l.Leader()
	var peers []Peer
	for _, s := range l.configuration().Servers {
		peers = append(peers, Peer{
			Node: string(s.ID), ID: string(s.ID), Address: string(s.Address),
			Leader: string(s.ID) == leader, Voter: s.Suffrage == raft.Voter,
		})
	}
	slices.SortFunc(peers, func(a, b Peer) int { return strings.Compare(a.Node, b.Node) })
	return peers
}

// RemovePeer removes a server from the log. Only the leader can do that. The error is NotFound
// if there is no such server, Invalid if no other one votes, Unavailable if this server is not
// the leader, and Unknown if the outcome is unknown. The server stays out until it returns by
// itself: see [Log.Reconcile].
func (l *Log) RemovePeer(ctx context.Context, id string) error {
	if !slices.ContainsFunc(l.configuration().Servers, func(s raft.Server) bool { return string(s.ID) == id }) {
		return orrery.Errorf(orrery.NotFound, "remove server %q from the log: there is no such server", id)
	}
	if slices.Equal(l.Servers(), []string{id}) {
		return orrery.Invalidf("remove server %q from the log: it is the only one that votes", id)
	}
	return coded("remove server "+id+" from the log", l.do(ctx, func() error {
		return l.raft.RemoveServer(raft.ServerID(id), 0, configTimeout).Error()
	}))
}

// coded adds codes to raft's errors.
func coded(what string, err error) error {
	code := orrery.Unavailable
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrLeadershipLost), errors.Is(err, raft.ErrAbortedByRestore), errors.Is(err, raft.ErrRaftShutdown),
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		code = orrery.Unknown
	}
	return orrery.Errorf(code, "%s: %v", what, err)
}

// Servers implements [store.Log].
func (l *Log) Servers() []string {
	var names []string
	for _, s := range l.voters() {
		names = append(names, string(s.ID))
	}
	return names
}

func (l *Log) voters() []raft.Server {
	return slices.DeleteFunc(slices.Clone(l.configuration().Servers), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
}

// configuration returns the latest one, committed or not.
func (l *Log) configuration() raft.Configuration { return l.raft.GetConfiguration().Configuration() }

// Stats returns raft's own statistics, for people and metrics.
func (l *Log) Stats() map[string]string { return l.raft.Stats() }

// removed tracks servers that were removed from the log while gossip considered them alive.
// They were removed manually, and may in fact be dead. Every server tracks them, as any may
// become the leader. One that was not running then may admit a dead server again, but as a
// non-voter, as it never answers.
type removed struct {
	members map[string]uint64 // of the log at the last check: their incarnations; 0: not alive
	barred  map[string]uint64 // of removed servers: the incarnation that must not return
}

// trackRemovals updates l.removed once this server has caught up. A removal that it only replays
// was about an earlier life of the other server. l.mu must be held.
func (l *Log) trackRemovals() {
	if l.abreast.yes {
		l.removed.look(l.configuration().Servers, l.servers, l.answers)
	}
}

// look updates this from the log and gossip. Earlier answers of a removed server do not count
// when it returns.
func (r *removed) look(members []raft.Server, known []Server, answers map[raft.ServerID]answer) {
	now := map[string]uint64{}
	for _, m := range members {
		now[string(m.ID)] = 0
		if i := indexOf(known, string(m.ID)); i >= 0 && known[i].Alive {
			now[string(m.ID)] = known[i].Incarnation
		}
	}
	if r.barred == nil {
		r.barred = map[string]uint64{}
	}
	for name, life := range r.members {
		if _, is := now[name]; !is {
			delete(answers, raft.ServerID(name))
			r.barred[name] = life // not the current one: it may have restarted since
		}
	}
	r.members = now
	maps.DeleteFunc(r.barred, func(name string, life uint64) bool {
		i := indexOf(known, name)
		_, is := now[name]
		return is || i < 0 || !known[i].Alive || known[i].Incarnation != life
	})
}

func indexOf(known []Server, name string) int {
	return slices.IndexFunc(known, func(s Server) bool { return s.Name == name })
}

// out reports whether a server must not be admitted.
func (r *removed) out(s Server) bool {
	life, is := r.barred[s.Name]
	return is && life == s.Incarnation
}

// Out reports whether this server was told, since it started, that it was removed from the log
// manually. Raft only tells it once. Gossip must tell the others, as a later leader may not
// have seen it.
func (l *Log) Out() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.removed.barred[l.cfg.Self] != 0
}

// Lags returns, on the leader, how many entries each other voter lacks, or math.MaxUint64 if it
// has not answered or has taken no entries for a while. It returns nil on all other servers.
func (l *Log) Lags() map[string]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term == 0 {
		return nil
	}
	lags := map[string]uint64{}
	for _, s := range l.voters() {
		if string(s.ID) == l.cfg.Self {
			continue
		}
		lags[string(s.ID)] = l.behind(s.ID)
		if l.stalled(s.ID) {
			lags[string(s.ID)] = math.MaxUint64
		}
	}
	return lags
}

// stalled reports whether a server has not taken the entries that it was given long ago. l.mu must be held.
func (l *Log) stalled(id raft.ServerID) bool {
	since, waits := l.unanswered[id]
	return waits && time.Since(since) >= cmp.Or(l.cfg.stuckAfter, stuckAfter)
}
