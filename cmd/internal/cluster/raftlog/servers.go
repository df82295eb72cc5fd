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

	"github.com/orrery-scheduler/orrery/internal/check"
)

// Server is a server according to gossip.
type Server struct {
	Name        string
	Incarnation uint64 // of its agent
	Address     string // its raft address; "" until it is announced
	Expect      int    // its bootstrap-expect

	// Bootstrapped means that its log belongs to a cluster ([Log.Bootstrapped]). While any server reports
	// that, no other one bootstraps a cluster.
	Bootstrapped bool

	// Cluster is the id of its cluster, see [Log.Cluster]; "" if there is none or it is not
	// reported.
	Cluster string

	// Retired means that it is alive but no longer a server.
	Retired bool

	// Removed means that it was removed from the raft configuration ([Log.Removed]).
	Removed bool

	// Unfit means that it must be neither admitted nor given a vote: its release may be too old for the state.
	Unfit bool

	Alive bool
	Left  bool // voluntarily
}

// Reconcile reports all servers in gossip, including this one and failed ones. Call it after
// changes, or at any time. Its effects are asynchronous:
//
//   - Once as many servers are alive as they expect, the first by name bootstraps a cluster, if
//     all agree.
//   - The leader adds an alive and fit server to the configuration, as a non-voter until it has
//     caught up. A server removed by an operator is added again only after it has restarted, or
//     failed and returned.
//   - The leader records changed addresses. A dead server is removed when another one takes its
//     address, because raft requires unique addresses. Servers may also exchange theirs.
//   - The leader removes a server that left or became an agent. It also removes one that was dead
//     for Config.DeadAfter under this leader, if a majority of the others is alive. A server that
//     was alive but accepted no entries for that long is demoted until it has caught up.
func (l *Log) Reconcile(servers []Server) {
	l.mu.Lock()
	l.servers = slices.Clone(servers)
	l.mu.Unlock()
	wake(l.changed)
}

// reconcileEvery is how often the leader checks whether a server has caught up or died.
const reconcileEvery = 500 * time.Millisecond

// configTimeout bounds one configuration change, which needs a quorum.
const configTimeout = 10 * time.Second

// reconcileLoop makes the changes that Reconcile describes.
func (l *Log) reconcileLoop() {
	tick := time.Tick(reconcileEvery)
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
		l.checkSpace()
		again = nil
		if !l.bootstrap() {
			again = time.After(bootstrapRetry)
		}
		for l.ctx.Err() == nil {
			change := l.nextChange(time.Now())
			if change == nil {
				break
			}
			if err := l.applyChange(change); err != nil {
				if l.ctx.Err() == nil {
					l.log.Warn("cannot change raft servers", "change", change.text, "error", err)
				}
				break
			}
			l.log.Info("raft servers changed", "change", change.text)
		}
	}
}

// configChange is a change of the raft configuration.
type configChange struct {
	text string
	do   func() raft.IndexFuture
}

func (l *Log) applyChange(c *configChange) error {
	return l.do(l.ctx, func() error { return c.do().Error() })
}

// nextChange returns the leader's next configuration change, or nil. Each affects one server,
// so that the old and new majorities always overlap.
func (l *Log) nextChange(now time.Time) *configChange {
	members := l.configuration().Servers
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trackRemovals()
	if l.term == 0 || l.holdsFormer {
		clear(l.absent)
		return nil
	}
	for _, s := range l.servers {
		if c := l.changeFor(s, members); c != nil {
			return c
		}
	}
	return l.deadServerChange(now, members)
}

func (l *Log) changeFor(s Server, members []raft.Server) *configChange {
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
	case !s.Alive || s.Address == "", i < 0 && (s.Unfit || s.Removed || l.removed.isBarred(s) || l.foreign(s)):
		return nil
	case (i < 0 || members[i].Address != address) && l.formerAt(address, members) != "":
		return l.remove(l.formerAt(address, members), s.Name+" has its address")
	case (i < 0 || members[i].Address != address) && l.movedFrom(address, members) >= 0:
		former := members[l.movedFrom(address, members)]
		// Its own may be taken too; raft dials that of gossip meanwhile.
		return l.move(former, raft.ServerAddress(former.ID+".invalid:0"))
	case i < 0:
		return &configChange{
			"add " + s.Name + " as a non-voter",
			func() raft.IndexFuture { return l.raft.AddNonvoter(id, address, 0, configTimeout) },
		}
	case members[i].Address != address:
		return l.move(members[i], address)
	case members[i].Suffrage != raft.Voter && !s.Unfit && l.lag(id) <= window && !l.stalled(id):
		return &configChange{
			"promote " + s.Name + " to voter",
			func() raft.IndexFuture { return l.raft.AddVoter(id, address, 0, configTimeout) },
		}
	}
	return nil
}

// formerAt returns the dead server that the configuration lists at an address, or "".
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

// movedFrom returns the index of the server that the configuration lists at an address and gossip at another, or -1.
func (l *Log) movedFrom(address raft.ServerAddress, members []raft.Server) int {
	return slices.IndexFunc(members, func(m raft.Server) bool {
		i := indexOf(l.servers, string(m.ID))
		return m.Address == address && i >= 0 && l.servers[i].Address != "" && l.servers[i].Address != string(address)
	})
}

func (l *Log) move(m raft.Server, to raft.ServerAddress) *configChange {
	text, add := "move ", l.raft.AddVoter
	if m.Suffrage != raft.Voter {
		text, add = "move non-voter ", l.raft.AddNonvoter
	}
	return &configChange{
		text + string(m.ID) + " to " + string(to), func() raft.IndexFuture { return add(m.ID, to, 0, configTimeout) },
	}
}

// foreign reports whether a server belongs to another cluster.
func (l *Log) foreign(s Server) bool {
	i := indexOf(l.servers, l.cfg.Self)
	return s.Cluster != "" && i >= 0 && s.Cluster != l.servers[i].Cluster
}

func (l *Log) remove(id raft.ServerID, why string) *configChange {
	return &configChange{
		fmt.Sprintf("remove %s: %s", id, why),
		func() raft.IndexFuture { return l.raft.RemoveServer(id, 0, configTimeout) },
	}
}

// deadServerChange removes or demotes a server that was absent for too long, or returns nil.
// Servers that gossip has forgotten count as absent.
func (l *Log) deadServerChange(now time.Time, members []raft.Server) *configChange {
	if l.cfg.DeadAfter == 0 {
		return nil
	}
	voters, alive := 0, 0
	var longest *raft.Server
	for i, m := range members {
		here := string(m.ID) == l.cfg.Self || (l.alive(m.ID) && (m.Suffrage != raft.Voter || !l.stalled(m.ID)))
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
		text := fmt.Sprintf("demote %s: it accepted no entries for %v", id, l.cfg.DeadAfter)
		return &configChange{text, func() raft.IndexFuture { return l.raft.DemoteVoter(id, 0, configTimeout) }}
	}
	return l.remove(longest.ID, "it was dead for "+l.cfg.DeadAfter.String())
}

// alive reports whether gossip considers a server alive. l.mu must be held.
func (l *Log) alive(id raft.ServerID) bool {
	i := indexOf(l.servers, string(id))
	return i >= 0 && l.servers[i].Alive
}

// Peer is a server in the raft configuration.
type Peer struct {
	Node    string // the member's name
	ID      string // the raft server id, which equals the name
	Address string // the one that is dialled, even if the log does not have it yet
	Leader  bool
	Voter   bool
}

// Peers returns the raft servers, sorted by name.
func (l *Log) Peers() []Peer {
	leader, _ := l.Leader()
	var peers []Peer
	for _, s := range l.configuration().Servers {
		peers = append(peers, Peer{
			Node: string(s.ID), ID: string(s.ID), Address: string(cmp.Or(l.gossipAddress(s.ID), s.Address)),
			Leader: string(s.ID) == leader, Voter: s.Suffrage == raft.Voter,
		})
	}
	slices.SortFunc(peers, func(a, b Peer) int { return strings.Compare(a.Node, b.Node) })
	return peers
}

// RemovePeer removes a server from the raft configuration. The error is NotFound if there is no
// such server, Invalid if it is the only voter, Unavailable if this server is not the leader, and
// Unknown if the outcome is unknown. See [Log.Reconcile] for when the server is added again.
func (l *Log) RemovePeer(ctx context.Context, id string) error {
	if !slices.ContainsFunc(l.configuration().Servers, func(s raft.Server) bool { return string(s.ID) == id }) {
		return check.Errorf(check.NotFound, "remove raft server %q: no such server", id)
	}
	if slices.Equal(l.Servers(), []string{id}) {
		return check.Invalidf("remove raft server %q: it is the only voter", id)
	}
	return withCode("remove raft server "+id, l.do(ctx, func() error {
		return l.raft.RemoveServer(raft.ServerID(id), 0, configTimeout).Error()
	}))
}

// withCode adds codes to raft's errors.
func withCode(what string, err error) error {
	code := check.Unavailable
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrLeadershipLost),
		errors.Is(err, raft.ErrAbortedByRestore), errors.Is(err, raft.ErrRaftShutdown),
		errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		code = check.Unknown
	}
	return check.Errorf(code, "%s: %v", what, err)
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
	return slices.DeleteFunc(slices.Clone(l.configuration().Servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter
	})
}

// configuration returns the latest one, committed or not.
func (l *Log) configuration() raft.Configuration { return l.raft.GetConfiguration().Configuration() }

// Stats returns raft's statistics.
func (l *Log) Stats() map[string]string { return l.raft.Stats() }

// removals tracks servers that left the configuration while gossip considered them alive: an
// operator removed them, and they may in fact be dead. Every server tracks them, as any may become
// the leader. A leader that missed the removal may add a dead server again, but never promotes it.
type removals struct {
	members map[string]uint64 // incarnations of the configured servers at the last check; 0: not alive
	barred  map[string]uint64 // incarnations of removed servers, which must not be added again
}

// trackRemovals updates l.removed once this server has caught up. A replayed removal concerns an
// earlier incarnation of the other server. l.mu must be held.
func (l *Log) trackRemovals() {
	if l.catchUp.done {
		l.removed.update(l.configuration().Servers, l.servers, l.answers)
	}
}

// update compares the configuration with gossip. It discards a removed server's replies, so that
// they do not count when it returns.
func (r *removals) update(members []raft.Server, known []Server, answers map[raft.ServerID]answer) {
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
	for name, incarnation := range r.members {
		if _, is := now[name]; !is {
			delete(answers, raft.ServerID(name))
			r.barred[name] = incarnation // the incarnation at the last check: the server may have restarted since
		}
	}
	r.members = now
	maps.DeleteFunc(r.barred, func(name string, incarnation uint64) bool {
		i := indexOf(known, name)
		_, is := now[name]
		return is || i < 0 || !known[i].Alive || known[i].Incarnation != incarnation
	})
}

func indexOf(known []Server, name string) int {
	return slices.IndexFunc(known, func(s Server) bool { return s.Name == name })
}

// isBarred reports whether a server must not be admitted.
func (r *removals) isBarred(s Server) bool {
	incarnation, is := r.barred[s.Name]
	return is && incarnation == s.Incarnation
}

// Removed reports whether this server has seen an operator remove it since it started. Raft reports
// that only once. The caller must announce it through gossip, as a later leader may have missed it.
func (l *Log) Removed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.removed.barred[l.cfg.Self] != 0
}

// Lags returns, on the leader, how many entries each other voter lacks, or math.MaxUint64 if it
// has not answered or has accepted no entries for a while. It returns nil on all other servers.
func (l *Log) Lags() map[string]uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.term == 0 || l.holdsFormer {
		return nil
	}
	lags := map[string]uint64{}
	for _, s := range l.voters() {
		if string(s.ID) == l.cfg.Self {
			continue
		}
		lags[string(s.ID)] = l.lag(s.ID)
		if l.stalled(s.ID) {
			lags[string(s.ID)] = math.MaxUint64
		}
	}
	return lags
}

// stalled reports whether a server has left entries unacknowledged for stuckAfter. l.mu must be held.
func (l *Log) stalled(id raft.ServerID) bool {
	since, waits := l.unanswered[id]
	return waits && time.Since(since) >= cmp.Or(l.cfg.stuckAfter, stuckAfter)
}
