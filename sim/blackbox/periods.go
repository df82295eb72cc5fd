package blackbox

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// period is a time in which the cluster is steady.
type period struct {
	from, to time.Duration
	faulty   []string // members
	changing string   // the one of them whose faults have changed within the bound, or ""
}

// change is the start or the end of a fault.
type change struct {
	at     time.Duration
	worker string // the only member that it affects, if that is no server

	budget time.Duration // how long it may disturb the cluster; 0: the bound of the scenario
}

// handOverBudget is how long the cluster may be disturbed when a leader that is still faulty gives up. It allows for an
// election.
const handOverBudget = 5 * time.Second

// steadyPeriods returns the periods in which a majority of the servers is healthy, and no fault has begun or ended for
// a fixed bound, except on one worker. The first begins once the first leader has heard of all members.
func steadyPeriods(s *scenario.Scenario, h *promise.History) (all []period) {
	var params promise.Params
	if i := slices.IndexFunc(s.Promises, func(p scenario.Promise) bool { return p.Name == scenario.Calm }); i >= 0 {
		params.Within = s.Promises[i].Within
	}
	bound := promise.CalmBound(h.Config, params)
	faults := slices.DeleteFunc(slices.Clone(h.Faults), func(f promise.Fault) bool {
		return f.Verb == string(scenario.Namesake)
	})
	changes, edges := changesOf(h, faults), []time.Duration{bound, h.End}
	if len(h.Leaders) > 0 {
		edges[0] = min(bound, h.Leaders[0].From+2*h.Config.HeartbeatEvery)
	}
	first := edges[0]
	for _, c := range changes {
		edges = append(edges, c.at, c.at+cmp.Or(c.budget, bound))
	}
	slices.Sort(edges)
	edges = slices.DeleteFunc(slices.Compact(edges), func(at time.Duration) bool { return at < first || at > h.End })
	for i := 1; i < len(edges); i++ {
		p, calm := period{from: edges[i-1], to: edges[i]}, true
		for _, c := range changes {
			if c.at <= p.from && p.from < c.at+cmp.Or(c.budget, bound) {
				calm = calm && c.worker != "" && cmp.Or(p.changing, c.worker) == c.worker
				p.changing = c.worker
			}
		}
		if !calm {
			continue
		}
		p.faulty, calm = faultyAt(h, faults, p.from)
		if p.changing != "" {
			calm = calm && !slices.ContainsFunc(p.faulty, func(m string) bool { return m != p.changing })
			p.faulty = []string{p.changing}
		}
		if calm {
			all = append(all, p)
		}
	}
	return all
}

func changesOf(h *promise.History, faults []promise.Fault) (all []change) {
	worker := func(members ...string) string {
		if len(members) == 1 &&
			slices.ContainsFunc(h.Members, func(m promise.Member) bool { return m.Name == members[0] && !m.Server }) {
			return members[0]
		}
		return ""
	}
	for _, f := range faults {
		only := cmp.Or(
			worker(f.Members...), worker(f.Others...), worker(f.Members[:max(0, len(f.Members)-len(f.Others))]...),
		)
		if hitsClock(f) {
			only = "" // each clock has a say in the cluster's time
		}
		all = append(all, change{at: f.From, worker: only}, change{at: max(f.To, f.From), worker: only})
	}
	for _, c := range h.Crashes {
		all = append(all, change{at: c.At, worker: worker(c.Member)})
	}
	for _, l := range h.Leaders {
		if l.To > h.Healed && !h.InCore(l.Member) { // its faults have not ended, and it has noticed them
			all = append(all, change{at: l.To, budget: handOverBudget})
			break
		}
	}
	for _, s := range h.Stalls {
		if cutsLeaderOff(h, faults, s) {
			all = append(all, change{at: s.At})
		}
	}
	return all
}

// cutsLeaderOff reports whether a stall hits a leader that is on the smaller side of narrow links. Such links work
// until then, so the cluster has had no reason to replace it.
func cutsLeaderOff(h *promise.History, faults []promise.Fault, s promise.Stall) bool {
	faulty, _ := faultyAt(h, faults, s.At)
	return slices.ContainsFunc(h.Leaders, func(l promise.Leadership) bool {
		leads := l.From <= s.At && (l.To < 0 || s.At < l.To)
		return leads && (l.Member == s.From || l.Member == s.To) && slices.Contains(faulty, l.Member)
	})
}

// faultyAt returns the members that are not healthy at a time. ok reports whether most servers are.
func faultyAt(h *promise.History, faults []promise.Fault, at time.Duration) (faulty []string, ok bool) {
	var servers []string
	var cuts []promise.Fault
	for _, f := range faults {
		switch {
		case at < f.From || (f.To >= 0 && at >= f.To):
		case len(f.Others) > 0:
			cuts = append(cuts, f)
		case len(f.Members) == 0: // noise on all links
			return nil, false
		default:
			faulty = append(faulty, f.Members...)
		}
	}
	for _, m := range h.Members {
		if (at >= h.Healed && !h.InCore(m.Name)) || clockIsWrong(h, m.Name, at) {
			faulty = append(faulty, m.Name)
		}
		if m.Server {
			servers = append(servers, m.Name)
		}
	}
	apart := func(a, b string) bool {
		return slices.ContainsFunc(cuts, func(f promise.Fault) bool {
			return slices.Contains(f.Members, a) &&
				slices.Contains(f.Members, b) &&
				slices.Contains(f.Others, a) != slices.Contains(f.Others, b)
		})
	}
	well := slices.DeleteFunc(slices.Clone(servers), func(m string) bool { return slices.Contains(faulty, m) })
	core := largestClique(nil, well, apart)
	// Of two majorities, the one that leads counts: a member needs its own link to the leader.
	for _, l := range h.Leaders {
		if i := slices.Index(well, l.Member); i >= 0 && l.From <= at && (l.To < 0 || at < l.To) {
			led := largestClique(well[i:i+1], slices.Concat(well[:i], well[i+1:]), apart)
			if len(led) > len(servers)/2 {
				core = led
			}
		}
	}
	for _, m := range h.Members {
		if slices.ContainsFunc(core, func(server string) bool { return apart(m.Name, server) }) {
			faulty = append(faulty, m.Name)
		}
	}
	return faulty, len(core) > len(servers)/2
}

// largestClique adds as many of some members to a group as can all talk to each other.
func largestClique(group, others []string, apart func(a, b string) bool) []string {
	if len(others) == 0 {
		return group
	}
	best := largestClique(group, others[1:], apart)
	if !slices.ContainsFunc(group, func(m string) bool { return apart(m, others[0]) }) {
		if with := largestClique(append(slices.Clone(group), others[0]), others[1:], apart); len(with) >= len(best) {
			best = with
		}
	}
	return best
}

// clockIsWrong reports whether a member's clock is off by more than a time server allows. A jump leaves it so.
func clockIsWrong(h *promise.History, member string, at time.Duration) (wrong bool) {
	for _, c := range h.Clocks {
		if c.Member == member && c.At <= at {
			wrong = c.Offset.Abs() > time.Second
		}
	}
	return wrong
}
