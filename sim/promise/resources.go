package promise

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// uses returns how much of a resource an attempt of an execution takes.
func (x *executionFacts) uses(name string) int64 {
	if name == placement.ResourceSlots {
		return max(1, x.version.def.Uses[name])
	}
	return x.version.def.Uses[name]
}

// has returns how much of a resource a member has.
func (m Member) has(name string) int64 {
	if name == placement.ResourceSlots && m.Slots == 0 {
		return never
	} else if name == placement.ResourceSlots {
		return int64(m.Slots)
	}
	return m.Resources[name]
}

// suits reports whether a member matches a job and its scope, and has enough of all that is not the cluster's.
func (t *checker) suits(m Member, v *version, p point) bool {
	for name, n := range v.def.Uses {
		if _, ofCluster := t.ledger().catalogAt(p).capacities[name]; !ofCluster && n > m.has(name) {
			return false
		}
	}
	return v.def.Placement(v.config).Matches(m.Tags) && t.ledger().catalogAt(p).forbids(v, m) == ""
}

// capacityRespected checks the processes that really ran together. They never use more than a member has, nor more than
// the cluster had when any of their runs got it. A lost attempt that may finish no longer counts.
func capacityRespected(t *checker) {
	l := t.ledger()
	if !slices.ContainsFunc(l.executions, func(x *executionFacts) bool {
		return x.version != nil && len(x.version.def.Uses) > 0
	}) {
		return
	}
	var running []*Process
	for i := range t.Processes {
		p, a := &t.Processes[i], l.assignmentOf(&t.Processes[i])
		if a == nil || a.x.version == nil {
			continue
		}
		running = append(slices.DeleteFunc(running, func(o *Process) bool {
			return o.until() <= p.Started || t.mayOverlap(o, p.Started)
		}), p)
		for _, name := range slices.Sorted(maps.Keys(a.x.version.def.Uses)) {
			capacity, ofCluster := l.catalogAt(a.assigned).capacities[name]
			used := int64(0)
			where := "the cluster"
			counted := map[*executionFacts]bool{}
			if !ofCluster {
				capacity, where = t.member(p.Member).has(name), p.Member
			}
			for _, o := range t.countedFor(p, name, running) {
				b := l.assignmentOf(o)
				if n := b.x.uses(name); n > 0 && ofCluster && (!counted[b.x] || b.x.hasItems()) {
					used = used + n
					capacity = max(capacity, l.catalogAt(b.heldSince()).capacities[name])
					counted[b.x] = true
				} else if !ofCluster && o.Member == p.Member && !t.lostBy(o, p.Started) {
					used += n
				}
			}
			t.checks++
			if used > capacity && t.covers(p.Job) {
				t.violation(p.Started, "when attempt %v of %s started at %s, processes used %d of %s; %s has %d",
					p.Attempt, p.Job, moment(p.Started), used, name, where, capacity)
			}
		}
	}
}

// countedFor returns those of the running processes, p among them, whose use of a resource limits p. If p is its job's only
// process on a member with spare slots, each job's slots there count once.
func (t *checker) countedFor(p *Process, resource string, running []*Process) (counted []*Process) {
	if resource != placement.ResourceSlots || !t.member(p.Member).HasSpare {
		return running
	}
	seen := map[string]bool{}
	for _, o := range running {
		if o.Member != p.Member {
			continue
		}
		if o != p && o.Job == p.Job {
			return running
		}
		if !seen[o.Job] {
			counted = append(counted, o)
		}
		seen[o.Job] = true
	}
	return counted
}

// heldSince returns since when the execution of an attempt had held its resources: its members share them, its
// items do not. A roll holds them from its start.
func (a *attempt) heldSince() point {
	if x := a.x; !x.hasItems() && x.version.def.Parallel.Of(len(x.chosen)) < len(x.chosen) {
		return x.firstAssigned()
	}
	since := a.assigned
	for _, b := range slices.Backward(a.x.attempts) {
		if b.assigned.before(since) && !b.over().before(since) && !b.firstLost.before(since) && !a.x.hasItems() {
			since = b.assigned
		}
	}
	return since
}

// notice is how long the leader may take to learn of a run or of free room, or to repeat an assignment.
const notice = 500 * time.Millisecond

// inTurn checks that no run overtakes one that waits for the same job's resources, or for the only thing that it lacks.
func inTurn(t *checker) {
	l, w := t.ledger(), newTimekeeping(t)
	for _, x := range l.executions {
		if x.version == nil || len(x.version.def.Uses) == 0 || !x.permitted.happened() ||
			x.pinned || x.source().GetMember() != "" || !t.covers(x.job.name) {
			continue
		}
		t.checks++
		since := later(later(x.permitted, x.released), x.ready)
		served := t.orEnd(x.firstAssigned(), x.cancelled, x.closed)
		if x.missed.at > since.at { // it waits behind other catch-up runs
			served = t.orEnd(served, x.missed)
		}
		for _, y := range l.executions {
			begun := y.firstAssigned()
			if begun.happened() && since.at+notice < begun.wrote &&
				begun.at+notice < served.at && y.version != nil && !y.pinned && x.ahead(y) &&
				(t.needsTheSame(x, y) || (!w.excused.touch(begun.wrote, begun.at) && t.competes(x, y, begun))) {
				t.violation(begun.at, "execution %d of %s got resources at %s, although execution %d of %s came first and had waited since %s",
					y.id, y.job.name, moment(begun.at), x.id, x.job.name, moment(x.permitted.at))
				break
			}
		}
	}
}

// needsTheSame reports whether x could have started in the place of y, since it runs the same on the same members.
func (t *checker) needsTheSame(x, y *executionFacts) bool {
	if y.version != x.version || y.source().GetMember() != "" {
		return false
	}
	homes := t.homesOf(x)
	return homes == nil || slices.Equal(homes, t.homesOf(y))
}

// homesOf returns the members that member_of ties an execution to, sorted; nil: it may run on any.
func (t *checker) homesOf(x *executionFacts) (homes []string) {
	if x.version.def.MemberOf == "" {
		return nil
	}
	for _, parent := range t.parentsOf(x) {
		if parent.job.name != x.version.def.MemberOf || parent.elsewhere() {
			continue
		}
		for _, a := range parent.lastAttempts() {
			homes = append(homes, a.member)
		}
	}
	slices.Sort(homes)
	return slices.Compact(homes)
}

// firstAssigned returns when an execution first got a member.
func (x *executionFacts) firstAssigned() (first point) {
	for _, a := range slices.Concat(x.attempts, x.withdrawn) {
		if a.assigned.before(first) {
			first = a.assigned
		}
	}
	return first
}

// ahead reports whether x is served before y: backfills last, then by priority, then by age.
func (x *executionFacts) ahead(y *executionFacts) bool {
	p, q := x.version.def.Priority, y.version.def.Priority
	if x.ofBackfill() != y.ofBackfill() {
		return y.ofBackfill()
	} else if p != q && !x.ofBackfill() {
		return p > q
	}
	return x.id < y.id
}

// competes reports whether y takes some of the only thing that x can lack: a resource of the cluster while a member has
// room, or one of the only member that suits it.
func (t *checker) competes(x, y *executionFacts, p point) bool {
	names := slices.Collect(maps.Keys(x.version.def.Uses))
	homes := t.homesOf(x)
	members := slices.DeleteFunc(slices.Clone(t.Members), func(m Member) bool {
		return !t.suits(m, x.version, p) || (homes != nil && !slices.Contains(homes, m.Name))
	})
	if len(names) > 1 || y.uses(names[0]) == 0 || x.onSeveral() || len(members) == 0 || t.lacksQuota(x, p) ||
		t.pausedBetween(members[0].coveredBy, p.at-time.Minute, p.at) != nil {
		return false
	}
	if capacity, ofCluster := t.ledger().catalogAt(p).capacities[names[0]]; ofCluster {
		return x.uses(names[0]) <= capacity && members[0].Slots == 0
	}
	return len(members) == 1 && slices.Contains(y.chosen, members[0].Name) &&
		y.placement.Targets != placement.TargetsAll
}

// lacksQuota reports whether the scope of an execution had used up its quota of runs, just before a point was decided.
func (t *checker) lacksQuota(x *executionFacts, p point) bool {
	scope := x.version.def.Scope()
	quota, limited := t.ledger().catalogAt(p).scopes[scope].Quotas[access.QuotaRuns]
	if !limited {
		return false
	}
	used := 0
	for _, y := range t.ledger().executions {
		if y.version == nil || y.version.def.Scope() != scope || y.elsewhere() {
			continue
		}
		running := 0
		for _, a := range slices.Concat(y.attempts, y.withdrawn) {
			if a.assigned.before(p) && t.orEnd(a.over(), a.withdrawn).at >= p.wrote-notice {
				running++
			}
		}
		if !y.hasItems() { // its members count once
			running = min(running, 1)
		}
		used += running
	}
	return used >= int(quota)
}
