package succession

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A worker is cut off if gossip considers it alive, but it is out of touch with the leader. That can happen because
// gossip also reaches a worker through other members. The leader then asks its followers to reach that worker:
//
//	Dispatcher ──CheckRoute──▶ a server's Roster ──▶ a worker's Roster ──▶ that server's Roster ──▶ Dispatcher
//
// A follower that succeeds is a rival. The leader compares itself with its rivals by checking their routes and its own
// to all workers, and hands over only to a rival that reaches more. So if s1 reaches only w1, and s2 only w2, the
// leadership stays where it is. It also stays if a worker answers every server's checks but sends no heartbeats.
//
// A missing answer does not rule a server out. A leader without rivals therefore still hands over if most workers are
// cut off.

// checkedWorkers is the size of the sample of cut-off workers that each follower is asked to reach.
const checkedWorkers = 8

// flapBeats is for how many heartbeat intervals gossip may consider a cut-off worker failed, and the worker still counts
// as cut off without a break. That outlasts the refutation of a wrong verdict, but few restarts.
const flapBeats = 7

// routes is what the leader has found out about the workers at its latest check.
type routes struct {
	workers     []string          // those that gossip considers alive, without remote workers
	cutOff      map[string]outage // by worker; has only those that are cut off, or were until just now
	rivals      []*members.Member
	comparisons int // how many checks in a row have found rivals
}

// outage is the time during which a worker is cut off from the leader.
type outage struct {
	since   actor.Uptime
	aliveAt actor.Uptime // when gossip last considered the worker alive
}

// checkRoutes updates s.routes, and sends the CheckRoutes whose answers the next checks need.
func (s *Monitor) checkRoutes() {
	s.findWorkers()
	s.routes.rivals = nil
	cutOff := s.cutOffFor(s.lead.Config.LostAfter / 2) // early, so that the answers are there in time
	if n := min(len(cutOff), checkedWorkers); n > 0 {
		for _, server := range s.followersInTouch() {
			for i := range n {
				s.checkRoute(server, cutOff[i*len(cutOff)/n])
			}
			if s.countReached(server, cutOff) > 0 {
				s.routes.rivals = append(s.routes.rivals, server)
			}
		}
	}
	if len(s.routes.rivals) == 0 {
		s.routes.comparisons = 0
		return
	}
	s.routes.comparisons++
	for _, worker := range s.routes.workers {
		s.checkRoute(s.self(), worker)
		for _, rival := range s.routes.rivals {
			s.checkRoute(rival, worker)
		}
	}
}

func (s *Monitor) self() *members.Member { return s.members.FindOrAdd(s.lead.Env.Self()) }

// findWorkers records which workers are alive, and since when each has been cut off. If few members reach a worker,
// gossip declares it failed for a few seconds again and again. That must not restart the leader's wait each time.
func (s *Monitor) findWorkers() {
	before := s.routes.cutOff
	s.routes.workers = s.routes.workers[:0]
	s.routes.cutOff = make(map[string]outage)
	for _, m := range s.members.All() {
		if m.Roster.Server || m.IsRemote() {
			continue
		}
		state, wasCutOff := before[m.Name]
		if !m.SeemsAlive() {
			if wasCutOff && s.lead.Since(state.aliveAt) < s.lead.Beats(flapBeats) {
				s.routes.cutOff[m.Name] = state
			}
			continue
		}
		s.routes.workers = append(s.routes.workers, m.Name)
		if s.members.InTouch(m) {
			continue
		}
		if !wasCutOff {
			state.since = s.checkedAt
		}
		state.aliveAt = s.lead.Uptime()
		s.routes.cutOff[m.Name] = state
	}
}

// cutOffFor returns the workers that have been cut off for at least d, sorted by name.
func (s *Monitor) cutOffFor(d time.Duration) (workers []string) {
	for _, name := range s.routes.workers {
		if state, isCutOff := s.routes.cutOff[name]; isCutOff && s.lead.Since(state.since) >= d {
			workers = append(workers, name)
		}
	}
	return workers
}

// mostAreCutOff reports whether most workers, and at least two, have been cut off for LostAfter. With fewer, the fault
// is more likely theirs than the leader's.
func (s *Monitor) mostAreCutOff() bool {
	return len(s.cutOffFor(s.lead.Config.LostAfter)) > max(1, len(s.routes.workers)/2)
}

// betterConnected returns the rivals that reach more workers than the leader, both in total and among those that have
// been cut off for LostAfter. A slow rival would soon hand back, so it counts only if most workers are cut off.
func (s *Monitor) betterConnected() []*members.Member {
	if s.routes.comparisons <= members.FreshBeats { // the leader's own checks may not have come back yet
		return nil
	}
	cutOff := s.cutOffFor(s.lead.Config.LostAfter)
	return slices.DeleteFunc(slices.Clone(s.routes.rivals), func(rival *members.Member) bool {
		return s.countReached(rival, cutOff) <= s.countReached(s.self(), cutOff) ||
			s.countReached(rival, s.routes.workers) <= s.countReached(s.self(), s.routes.workers) ||
			(s.members.IsSlow(rival) && !s.mostAreCutOff())
	})
}

// checkRoute asks a server to reach a worker, unless the server has just done so.
func (s *Monitor) checkRoute(server *members.Member, worker string) {
	if s.hasReached(server, worker, members.FreshBeats-1) {
		return
	}
	s.lead.Env.Send(actor.AddressOn(s.lead.Env, server.Name, actor.RosterName), &orrerypb.CheckRoute{
		Term: s.lead.Term, Leader: s.lead.Env.Self(), Server: server.Name, Worker: worker,
	})
}

// RouteChecked handles a CheckRoute that has come back, which proves that its server and its worker reach each other.
func (s *Monitor) RouteChecked(c *orrerypb.CheckRoute) {
	m := s.members.Find(c.GetServer())
	if m == nil {
		return
	}
	known := s.servers.Of(m)
	if known.reached == nil {
		known.reached = make(map[string]actor.Uptime)
	}
	known.reached[c.GetWorker()] = s.lead.Uptime()
}

// hasReached reports whether a server has reached a worker within the given number of heartbeat intervals.
func (s *Monitor) hasReached(server *members.Member, worker string, beats int) bool {
	at, reached := s.servers.Of(server).reached[worker]
	return reached && s.lead.Since(at) < s.lead.Beats(beats)
}

// countReached returns how many of the given workers a server has recently reached.
func (s *Monitor) countReached(server *members.Member, workers []string) (n int) {
	for _, worker := range workers {
		if s.hasReached(server, worker, members.SilentBeats) {
			n++
		}
	}
	return n
}
