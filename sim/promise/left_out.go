package promise

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// RunOnAll is the record of a run with targets: all that is no roll, when it has just got its members.
type RunOnAll struct {
	Execution       execution.ID
	Members, Absent []string
}

// checkLeftOut checks that a run on all members names the remote workers that it has left out, and no member that it
// has or that it is not for.
func (t *checker) checkLeftOut(run RunOnAll, lives []*workerLife, unsteady spans) {
	x := t.ledger().byID[run.Execution]
	if x == nil || x.pinned || !t.covers(x.job.name) {
		return
	}
	if x.cause == execution.CauseBoot {
		return // it is only for the member that has booted
	}
	first := slices.MinFunc(slices.Concat(x.attempts, x.withdrawn), func(a, b *attempt) int {
		return a.assigned.seq - b.assigned.seq
	})
	v, decided := first.version, decidedDuring(first.assigned.at, unsteady)
	if v.def.MemberOf != "" || len(v.def.Triggers) > 0 {
		return // it may be only for the members of a parent or of a file
	}
	t.checks++
	fail := func(what string) {
		t.violation(decided.to, "execution %d of %s got its members at %s, and %s",
			x.id, x.job.name, moment(decided.to), what)
	}
	catalogs := inForce(t.ledger().catalogs, decided, func(c *catalog) time.Duration { return c.at })
	where := v.def.Placement(v.config)
	for _, name := range run.Absent {
		m := t.member(name)
		named := slices.ContainsFunc(catalogs, func(c *catalog) bool { return c.names(v, m) })
		admitted := slices.ContainsFunc(lives, func(l *workerLife) bool {
			return l.name == name && slices.Contains(l.memberDuring(decided), true)
		})
		if slices.Contains(run.Members, name) || !where.Matches(m.Tags) || !named || (m.Remote != nil && !admitted) {
			fail("lists " + name + " as absent, which was not missing")
		}
	}
	for _, life := range lives {
		m := t.member(life.name)
		m.Tags = m.Remote.Tags // the leader may know no others
		suits := where.Matches(m.Tags) && len(v.def.Uses) == 0 &&
			!slices.ContainsFunc(catalogs, func(c *catalog) bool { return c.forbids(v, m) != "" })
		listed := slices.Contains(run.Members, m.Name) || slices.Contains(run.Absent, m.Name)
		if suits && !listed && !slices.Contains(life.memberDuring(decided), false) {
			fail("does not say that it has left out " + m.Name)
		}
	}
}

// memberDuring returns whether the worker was a member, for each of its states in a period.
func (w *workerLife) memberDuring(period span) (was []bool) {
	states := slices.Concat([]WorkerState{{}}, w.states)
	for _, s := range inForce(states, period, func(s WorkerState) time.Duration { return s.At }) {
		was = append(was, s.Record != nil && s.Record.GetRemovedNs() == 0)
	}
	return was
}
