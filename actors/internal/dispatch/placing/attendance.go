package placing

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/feature"
)

// stragglerBeats is how many heartbeat intervals may pass between the first and the last remote worker that return from
// the same outage. Each worker pauses for up to 2 s between dials, and then needs a session.
const stragglerBeats = 5

// Attendance keeps a run on several members from silently leaving some out. The run gets the members that are eligible
// at that moment. So it waits briefly for members that are about to become eligible, and names those that it goes
// without.
type Attendance struct {
	lead        *leadership.State
	members     *members.Table
	eligibility *attempts.Eligibility

	workerReturnedAt actor.Uptime // when a remote worker last reconnected; 0 if none has recently
}

// mustWait reports whether work for several members must wait a moment, because it might leave out a healthy member.
func (t *Attendance) mustWait(p orrery.Placement) bool {
	return p.Count() != 1 && (t.awaitsWorkerSession(p) || t.awaitsStragglers(p) || t.awaitsTags(p))
}

// awaitsWorkerSession reports whether this leader is new, and a remote worker that p selects has yet to confirm a
// session. A worker whose link is down is awaited too, because that link may have led through the previous leader.
func (t *Attendance) awaitsWorkerSession(p orrery.Placement) bool {
	if t.lead.Since(t.lead.BeganAt) >= t.lead.Beats(1) {
		return false
	}
	return slices.ContainsFunc(t.members.All(), func(m *members.Member) bool {
		return m.IsRemote() && !m.IsRemoved() && !m.Session.Confirmed && m.Roster.Incarnation != 0 && m.IsSelectedBy(p)
	})
}

// awaitsStragglers reports whether the remote workers of a run on all members are returning from an outage that has cut
// off all of them. Without a wait, the run would start only on the first worker that returns, and count as a success.
func (t *Attendance) awaitsStragglers(p orrery.Placement) bool {
	if p.Targets != orrery.TargetsAll || t.workerReturnedAt == 0 {
		return false
	}
	longAgo := t.lead.Uptime().Add(-t.lead.Beats(stragglerBeats))
	missing := false
	for _, m := range t.members.All() {
		switch {
		case m.IsRemoved() || !m.IsSelectedBy(p):
		case !t.eligibility.Includes(m):
			missing = missing || m.IsRemote()
		case m.ReturnedAt == 0 || m.ReturnedAt <= longAgo: // this member was not cut off, or has been back for a while
			return false
		}
	}
	return missing
}

// awaitsTags reports whether a member that has just appeared might miss the work only because its tags are unknown.
func (t *Attendance) awaitsTags(p orrery.Placement) bool {
	return slices.ContainsFunc(t.members.All(), func(m *members.Member) bool {
		if !m.TagsLost() || t.lead.Since(m.AppearedAt) >= t.lead.Beats(members.FreshBeats) {
			return false
		}
		return t.eligibility.Includes(m) && (!p.Suits(m.Candidate()) || len(t.members.Pauses()) > 0)
	})
}

// NoteWorkerReturned records that a remote worker has just reconnected, so that others may be about to follow.
func (t *Attendance) NoteWorkerReturned(m *members.Member) { t.workerReturnedAt = m.ReturnedAt }

// Tick has the queue served while runs may be waiting for returning workers, because no event marks the end of that
// wait.
func (t *Attendance) Tick() {
	if t.workerReturnedAt == 0 {
		return
	}
	t.members.NoteFreedCapacity()
	if t.lead.Since(t.workerReturnedAt) >= t.lead.Beats(stragglerBeats) {
		t.workerReturnedAt = 0
	}
}

// listAwayForJob is listAway for a run that gets its members by an Assign. A run that a file has triggered is meant
// only for the members that have seen the file, so it misses no others.
func (t *Attendance) listAwayForJob(job *orrery.Job, home fileHome, reserved []reservation) {
	if len(home.members) == 0 {
		t.listAway(t.lead.PlacementWithUses(job), reserved)
	}
}

// listAway records which members a run on all members goes without, in the field Away of the run's first place. It
// omits members that have left, and members that are known to lack the executor, a resource or the user. A remote
// worker suits only jobs of its own scope, so no team learns the names of another team's workers.
func (t *Attendance) listAway(p orrery.Placement, reserved []reservation) {
	if p.Targets != orrery.TargetsAll || !t.lead.Has(feature.LeftOut) {
		return
	}
	placed := make(map[string]bool, len(reserved))
	for _, one := range reserved {
		placed[one.place.GetMember()] = true
	}
	first := reserved[0].place
	for _, m := range t.members.All() {
		if !placed[m.Name] && m.Listed && !m.HasLeft() && mayEverSuit(m, p) {
			first.Away = append(first.Away, m.Name)
		}
	}
}

// mayEverSuit reports whether a member could take the work once it is present and upgraded, as far as the leader knows.
func mayEverSuit(m *members.Member, p orrery.Placement) bool {
	c := m.Candidate()
	c.Missing = 0
	if m.Drains() { // every agent drains before it stops, and then no longer reports its executors
		c.Executors = []string{p.Executor}
	}
	if m.Session.Incarnation == 0 { // no heartbeat has told this leader the member's users and resources
		c.UsersUnknown = true
		p.Uses = nil
	}
	return p.Suits(c)
}
