package script

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/netsim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Draw turns a line into one concrete fault for now, with all random values drawn. It returns false
// if there is no member to hit, or if a swarm has used up its faults.
func (s *Script) Draw(l *Line, now time.Duration) (scenario.Fault, bool) {
	return s.drawAbout(l, now, "")
}

// drawAbout is Draw after an event about a member.
func (s *Script) drawAbout(l *Line, now time.Duration, member string) (scenario.Fault, bool) {
	l.reached = true
	l.missed = nil
	f := l.Fault
	f.Targets = resolveThatMember(f.Targets, member)
	f.Others = resolveThatMember(f.Others, member)
	if f.Verb == scenario.Swarm {
		if l.swarm.maxFaults > 0 && len(l.Struck) >= l.swarm.maxFaults {
			return f, false
		}
		f = l.swarm.pick(l.Chance)
	}
	f, ok := s.draw(l, f, now)
	if ok {
		l.Struck = append(l.Struck, f)
	}
	return f, ok
}

func (s *Script) draw(l *Line, f scenario.Fault, now time.Duration) (scenario.Fault, bool) {
	window := f.When
	f.When = scenario.When{Kind: scenario.At, Span: scenario.Exactly(now)}
	f.Line = 0
	if f.Verb == scenario.Skew || f.Verb == scenario.Jump { // other amounts are drawn while the fault lasts
		f.Amount = l.exactly(f.Amount)
	}
	if f.Verb == scenario.Lie && len(f.Topics) == 0 {
		f.Topics = l.drawTopics()
	}
	f.For = l.exactly(f.For)
	if window.Kind == scenario.Sometimes && window.Span.Hi > 0 {
		f.For = scenario.Exactly(window.Span.Hi - now)
	}
	switch {
	case scenario.HitsLinks(f.Verb):
		return s.drawCut(l, f)
	case f.Verb == scenario.Heal && f.Core && len(f.Targets) == 0:
		f.Targets = targets(s.drawCore(l))
		f.Chance = 0
	case scenario.HitsMembers(f.Verb):
		hit := s.members(l, s.resolveIt(l, f.Targets), s.eligible(f.Verb))
		if len(hit) == 0 {
			return f, false
		}
		l.hit, f.Targets = hit, targets(hit)
	}
	return f, true
}

// drawTopics picks up to three topics of a lie. With all of them, the blatant ones would keep the links closed.
func (l *Line) drawTopics() (drawn []scenario.Topic) {
	all := scenario.Topics()
	for range 3 {
		drawn = append(drawn, all[netsim.Below(l.Chance, uint64(len(all)))])
	}
	return slices.DeleteFunc(all, func(t scenario.Topic) bool { return !slices.Contains(drawn, t) })
}

// exactly draws a value of a range.
func (l *Line) exactly(r scenario.Range) scenario.Range {
	return scenario.Exactly(netsim.Between(l.Chance, r.Lo, r.Hi))
}

// eligible returns a filter for the members that a verb can hit.
func (s *Script) eligible(v scenario.Verb) func(string) bool {
	if scenario.HitsRemotes(v) {
		return func(name string) bool { return !slices.Contains(s.gossiping, name) }
	}
	c := s.cluster
	switch v {
	case scenario.Restart, scenario.Rejoin:
		return func(name string) bool { return !c.Up(name) }
	case scenario.Resume:
		return func(name string) bool { return c.Up(name) && c.Paused(name) }
	case scenario.Pause:
		return func(name string) bool { return c.Up(name) && !c.Paused(name) }
	case scenario.Crash, scenario.Leave, scenario.Upgrade, scenario.Namesake:
		return c.Up
	case scenario.Diverge:
		return func(name string) bool { return c.Up(name) && c.Server(name) }
	}
	return anyMember
}

func anyMember(string) bool { return true }

// drawCut resolves the two sides of a cut.
func (s *Script) drawCut(l *Line, f scenario.Fault) (scenario.Fault, bool) {
	if slices.Contains(f.Targets, scenario.AnyLink) {
		two := l.sample(s.cluster.Members(), 2)
		if len(two) < 2 {
			return f, false
		}
		f.Targets = targets(two[:1])
		f.Cut = scenario.CutBoth
		f.Others = targets(two[1:])
		return f, true
	}
	left, right := s.resolveIt(l, f.Targets), s.resolveIt(l, f.Others)
	var one, other []string
	if slices.Contains(left, scenario.Rest) {
		other = s.members(l, right, anyMember)
		one = without(s.cluster.Members(), other)
	} else {
		one = s.members(l, left, anyMember)
		other = s.members(l, right, anyMember)
		if slices.Contains(right, scenario.Rest) {
			other = s.cluster.Members()
		}
		other = without(other, one)
	}
	f.Targets, f.Others = targets(one), targets(other)
	return f, len(one) > 0 && len(other) > 0
}

// drawCore picks the members to heal: more than half of the servers and of the agents, or all if the
// line's chance fails.
func (s *Script) drawCore(l *Line) []string {
	all := s.cluster.Members()
	if l.Fault.Chance > 0 && !netsim.PPM(l.Chance, uint32(l.Fault.Chance)) {
		return all
	}
	agents := slices.DeleteFunc(slices.Clone(all), s.cluster.Server)
	servers := without(all, agents)
	core := append(l.sample(servers, len(servers)/2+1), l.sample(agents, (len(agents)+1)/2)...)
	return intersect(all, core) // in order
}

// members resolves targets to members that the fault can hit, without duplicates and in the order of
// the cluster.
func (s *Script) members(l *Line, list []scenario.Target, eligible func(string) bool) []string {
	var hit []string
	for _, t := range list {
		found := s.resolve(l, t, eligible)
		if len(found) == 0 && t != scenario.Rest {
			l.missed = append(l.missed, string(t))
		}
		hit = append(hit, found...)
	}
	return intersect(s.cluster.Members(), hit)
}

func (s *Script) resolve(l *Line, t scenario.Target, eligible func(string) bool) []string {
	can := slices.DeleteFunc(slices.Clone(s.cluster.Members()), func(name string) bool { return !eligible(name) })
	agents := slices.DeleteFunc(slices.Clone(can), s.cluster.Server)
	servers := without(can, agents)
	if job, ok := t.Runs(); ok {
		return l.sample(slices.DeleteFunc(can, func(name string) bool { return !s.runs(name, job) }), 1)
	}
	switch t {
	case scenario.All:
		return can
	case scenario.Any:
		return l.sample(can, 1)
	case scenario.AServer:
		return l.sample(servers, 1)
	case scenario.AnAgent:
		return l.sample(agents, 1)
	case scenario.ARemote:
		return l.sample(without(agents, s.gossiping), 1)
	case scenario.Leader:
		return intersect(servers, []string{s.cluster.Leader()})
	case scenario.Follower:
		return l.sample(without(servers, []string{s.cluster.Leader()}), 1)
	case scenario.Minority:
		return l.sample(servers, s.quorum-1)
	case scenario.Majority:
		return l.sample(servers, s.quorum)
	}
	return intersect(can, []string{string(t)})
}

// sample returns up to k random members.
func (l *Line) sample(from []string, k int) (drawn []string) {
	from = slices.Clone(from)
	for len(drawn) < k && len(from) > 0 {
		i := int(netsim.Below(l.Chance, uint64(len(from))))
		drawn = append(drawn, from[i])
		from = slices.Delete(from, i, i+1)
	}
	return drawn
}

func intersect(all, some []string) []string { return without(all, without(all, some)) }

func without(all, some []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(some, name) })
}

// resolveIt replaces the target "it" by the members last hit by the nearest line above that hits members.
func (s *Script) resolveIt(l *Line, list []scenario.Target) []scenario.Target {
	if !slices.Contains(list, scenario.It) {
		return list
	}
	for i := slices.Index(s.Lines, l) - 1; i >= 0; i-- {
		if above := s.Lines[i]; scenario.HitsMembers(above.Fault.Verb) {
			named := slices.DeleteFunc(slices.Clone(list), func(t scenario.Target) bool { return t == scenario.It })
			return append(named, targets(above.hit)...)
		}
	}
	return nil
}

func targets(names []string) []scenario.Target {
	list := make([]scenario.Target, len(names))
	for i, name := range names {
		list[i] = scenario.Target(name)
	}
	return list
}

// Names returns the members that a concrete fault names.
func Names(list []scenario.Target) []string {
	names := make([]string, len(list))
	for i, t := range list {
		names[i] = string(t)
	}
	return names
}

// Text describes a concrete fault without its time and duration.
func Text(f scenario.Fault) string {
	f.For = scenario.Range{}
	return f.String()
}

// HistoryFault converts a concrete fault for the history, without its time.
func HistoryFault(f scenario.Fault, members []string) promise.Fault {
	return promise.Fault{
		Verb: string(f.Verb), Text: Text(f), Members: members, Others: Names(f.Others),
		Chance: uint32(f.Chance), Amount: f.Amount.Hi,
	}
}

// swarm is the configuration that a seed draws for a swarm line: a subset of all faults, their
// strength and their duration. Leaving faults out matters as much as including them: with constant
// crashes, a cluster never reaches states that need a long quiet time.
//
// Groce, Zhang, Eide, Chen, Regehr: Swarm testing, ISSTA 2012.
type swarm struct {
	verbs     []scenario.Verb
	strength  int           // an index into the tables below
	lasts     time.Duration // the longest duration; 0: each fault lasts to the end
	maxFaults int           // the maximum number of faults; 0: no limit
}

// drawSwarm includes each fault with a probability of one half, and at least one fault. One swarm in five has only
// one to three faults, which last to the end: whether the cluster works during a fault shows only once it has settled.
//
// Upgrades must be listed: to the model they are only stops.
func drawSwarm(chance *rand.Rand, among []scenario.Verb) swarm {
	if len(among) == 0 {
		among = slices.DeleteFunc(scenario.FaultVerbs(), func(v scenario.Verb) bool { return v == scenario.Upgrade })
	}
	lasts := []time.Duration{300 * time.Millisecond, 1500 * time.Millisecond, 6 * time.Second, 20 * time.Second, 0}
	s := swarm{strength: int(netsim.Below(chance, 4)), lasts: lasts[netsim.Below(chance, uint64(len(lasts)))]}
	sure := among[netsim.Below(chance, uint64(len(among)))]
	for _, v := range among {
		if in := netsim.PPM(chance, netsim.Million/2); in || v == sure {
			s.verbs = append(s.verbs, v)
		}
	}
	if s.lasts == 0 {
		s.maxFaults = 1 + int(netsim.Below(chance, 3))
	}
	return s
}

// The values for each strength of a swarm.
var (
	swarmChance = [...]scenario.Chance{1_000, 10_000, 50_000, 200_000}
	swarmDrift  = [...]scenario.Chance{20, 100, 500, 1_000} // a broken quartz is off by a tenth of a percent
	swarmOff    = [...]time.Duration{100 * time.Millisecond, time.Second, 10 * time.Second, 2 * time.Hour}
	swarmSlow   = [...]time.Duration{
		200 * time.Microsecond, time.Millisecond, 3 * time.Millisecond, 10 * time.Millisecond,
	}
	swarmSpeed = [...]scenario.Chance{500_000, 200_000, 50_000, 10_000}
	swarmDelay = [...]time.Duration{5 * time.Millisecond, 50 * time.Millisecond, 300 * time.Millisecond, time.Second}
)

// The targets of a swarm. The leader is the most frequent one, because most depends on it.
var (
	swarmTargets = []scenario.Target{
		scenario.Leader, scenario.Leader, scenario.Leader, scenario.Follower,
		scenario.Follower, scenario.Any, scenario.Any, scenario.AnAgent,
		scenario.Minority, scenario.Majority, scenario.All,
	}
	swarmSides = []scenario.Target{
		scenario.Leader, scenario.Leader, scenario.Minority, scenario.AnAgent, scenario.Follower, scenario.AnyLink,
	}
)

// pick returns the next fault of a swarm, in the form of a normal line.
func (s swarm) pick(chance *rand.Rand) scenario.Fault {
	f := scenario.Fault{Verb: s.verbs[netsim.Below(chance, uint64(len(s.verbs)))]}
	// Draw the same number of values for every verb, so that the next fault does not depend on this one.
	target := swarmTargets[netsim.Below(chance, uint64(len(swarmTargets)))]
	side := swarmSides[netsim.Below(chance, uint64(len(swarmSides)))]
	oneWay, second := netsim.PPM(chance, netsim.Million/3), netsim.PPM(chance, netsim.Million/2)
	if toTheEnd := netsim.PPM(chance, netsim.Million/10); !toTheEnd && scenario.Lasts(f.Verb) {
		f.For = scenario.Range{Lo: s.lasts / 10, Hi: s.lasts}
	}
	if s.maxFaults > 0 && (target == scenario.Majority || target == scenario.All) {
		target = scenario.Follower // without a majority to the end, there is no progress to check
	}
	switch f.Verb {
	case scenario.Partition, scenario.Clog, scenario.Narrow:
		f.Targets = []scenario.Target{side}
		if side != scenario.AnyLink {
			f.Cut = scenario.CutBoth
			f.Others = []scenario.Target{scenario.Rest}
		}
		if oneWay && side != scenario.AnyLink {
			f.Cut = scenario.CutOneWay
			if second {
				f.Targets, f.Others = f.Others, f.Targets
			}
		}
		return f
	case scenario.Drop, scenario.Duplicate, scenario.Corrupt, scenario.DiskError, scenario.DiskRot:
		f.Chance = swarmChance[s.strength]
	case scenario.Drift:
		f.Chance = swarmDrift[s.strength]
		f.Way = scenario.Faster
		if second {
			f.Way = scenario.Slower
		}
	case scenario.Skew, scenario.Jump:
		f.Amount = upTo(swarmOff[s.strength])
		f.Way = scenario.Ahead
		if second {
			f.Way = scenario.Behind
		}
	case scenario.Slow:
		f.Amount = upTo(swarmSlow[s.strength])
		if second {
			f.Amount = scenario.Range{}
			f.Chance = swarmSpeed[s.strength]
		}
	case scenario.Delay, scenario.DiskSlow:
		f.Amount = upTo(swarmDelay[s.strength])
	case scenario.RollingRestart:
		target = scenario.All
	case scenario.DropLinks, scenario.Remove, scenario.Lie, scenario.Clone, scenario.Drain:
		if target != scenario.All {
			target = scenario.ARemote
		}
	}
	if scenario.HitsMembers(f.Verb) {
		f.Targets = []scenario.Target{target}
	}
	return f
}

func upTo(d time.Duration) scenario.Range { return scenario.Range{Lo: d / 10, Hi: d} }
