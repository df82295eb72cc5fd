package actors

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
)

// isRoll reports whether a job fans out over members. Its runs get them by an Assign, which can say who is away.
func isRoll(job *orrery.Job) bool { return jobs.FansOutOver(job, true) }

// noteAway names, in the first place of a roll through all members, those that match and get no place. One that has
// left is not missed, nor is one that is known to lack the executor, a resource or the user.
func (d *Dispatcher) noteAway(job *orrery.Job, home fileHome, places []reservation) {
	if !isRoll(job) || len(home.members) > 0 || !feature.Has(d.version, feature.ItemRows) {
		return
	}
	p := d.placement(job)
	if p.Targets != orrery.TargetsAll {
		return
	}
	first := places[0].place
	for _, m := range d.membersByName() {
		placed := slices.ContainsFunc(places, func(r reservation) bool { return r.place.GetMember() == m.name })
		if !placed && m.known && m.roster.Status != MemberLeft && m.mayEverSuit(p) {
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
