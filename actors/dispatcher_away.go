package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
)

// isRoll reports whether a job fans out over members. Its runs get them by an Assign.
func isRoll(job *orrery.Job) bool { return jobs.FansOutOver(job, true) }

// noteAway is nameAway for a run that has waited for members. One for a file is only for those that have seen it.
func (d *Dispatcher) noteAway(job *orrery.Job, home fileHome, places []reservation) {
	if len(home.members) == 0 {
		d.nameAway(d.placement(job), places)
	}
}

// nameAway names, in the first place of a run on all members, those that match and get no place. One that has
// left is not missed, nor is one that is known to lack the executor, a resource or the user. A remote worker matches
// only jobs of its scope, so no team learns of another's.
func (d *Dispatcher) nameAway(p orrery.Placement, places []reservation) {
	if p.Targets != orrery.TargetsAll || !feature.Has(d.version, feature.LeftOut) {
		return
	}
	placed := make(map[string]bool, len(places))
	for _, r := range places {
		placed[r.place.GetMember()] = true
	}
	first := places[0].place
	for _, m := range d.membersByName() {
		if !placed[m.name] && m.known && m.roster.Status != MemberLeft && m.mayEverSuit(p) {
			first.Away = append(first.Away, m.name)
		}
	}
}

// mayEverSuit reports whether a member could take some work once it is present and upgraded, for all that is known.
func (m *member) mayEverSuit(p orrery.Placement) bool {
	c := m.candidate()
	c.Missing = 0
	if slices.Equal(c.Executors, noExecutor) { // it drains, as every agent does before it stops
		c.Executors = []string{p.Executor}
	}
	if m.incarnation == 0 { // this leader has not heard of it
		c.UsersUnknown = true
		p.Uses = nil
	}
	return p.Suits(c)
}
