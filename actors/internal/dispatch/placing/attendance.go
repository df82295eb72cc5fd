package placing

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// stragglerBeats is how many heartbeat intervals may pass between the first and the last remote worker that return from
// the same outage. Each worker pauses for up to 2 s between dials, and then needs a session.
const stragglerBeats = 5

// lateBeats is for how many heartbeat intervals a silent member is expected back. That is enough for a remote worker to
// replace a link that has stalled, for example because it leads through a frozen server.
const lateBeats = 15

// Attendance keeps a run on several members from silently leaving some out. The run gets the members that are eligible
// at that moment. So it waits briefly for members that are about to become eligible, and names those that it goes
// without.
type Attendance struct {
	lead        *leadership.State
	members     *members.Table
	eligibility *attempts.Eligibility
}

// mustWait reports whether work for several members must wait a moment, because it might leave out a healthy member.
// No event marks the end of the wait: each tick tries the waiting runs again.
func (t *Attendance) mustWait(p placement.Placement) bool {
	return p.Count() != 1 && (t.awaitsStraggler(p) || t.awaitsTags(p))
}

// awaitsStraggler reports whether a member that p selects is missing, while all the others have only just come back.
// After an election, a frozen leader or the outage of a whole site, members return one by one. Without a wait, the run
// would start only on the first of them, and count as a success.
func (t *Attendance) awaitsStraggler(p placement.Placement) bool {
	var anyPresent, anyMissing bool
	for _, m := range t.members.All() {
		switch {
		case !m.IsSelectedBy(p):
		case !t.eligibility.Includes(m):
			anyMissing = anyMissing || t.mayFollow(m)
		case t.isJustBack(m, p):
			anyPresent = true
		default:
			return false
		}
	}
	if !anyPresent || !anyMissing {
		return false
	}
	t.lead.Env.Emit(actor.ProbeStragglerAwaited)
	return true
}

// isJustBack reports whether a member has come back so recently that others may still be on their way. Members that
// are connected are all heard within one heartbeat interval. A run on all members also waits for those that must dial.
func (t *Attendance) isJustBack(m *members.Member, p placement.Placement) bool {
	hasDialed := m.ReturnedAt != 0 && t.lead.Since(m.ReturnedAt) < t.lead.Beats(stragglerBeats)
	heardFor := t.lead.Since(max(t.lead.BeganAt, m.Session.ResumedAt))
	return heardFor < t.lead.Beats(1) || (hasDialed && p.Targets == placement.TargetsAll)
}

// mayFollow reports whether a missing member may be healthy. That includes a remote worker without a link, because the
// link may have led through a server that has failed. The takeover has already waited for other members' sessions.
func (t *Attendance) mayFollow(m *members.Member) bool {
	if m.IsRemote() {
		return !m.IsRemoved()
	}
	return m.SeemsAlive() && m.HasSession()
}

// expects reports whether a member has lost touch so recently that a run on all members keeps a late slot for it.
func (t *Attendance) expects(m *members.Member) bool {
	isRecent := t.lead.Since(max(t.lead.BeganAt, m.Session.GrantSeenAt)) < t.lead.Beats(lateBeats)
	mayBeHealthy := m.SeemsAlive() || (m.IsRemote() && !m.IsRemoved())
	return isRecent && mayBeHealthy && !m.Drains() && !t.members.IsPaused(m, t.members.Pauses())
}

// awaitsTags reports whether a member that has just appeared might miss the work only because its tags are unknown.
func (t *Attendance) awaitsTags(p placement.Placement) bool {
	return slices.ContainsFunc(t.members.All(), func(m *members.Member) bool {
		if !m.TagsLost() || t.lead.Since(m.AppearedAt) >= t.lead.Beats(members.FreshBeats) {
			return false
		}
		return t.eligibility.Includes(m) && (!p.Suits(m.Candidate()) || len(t.members.Pauses()) > 0)
	})
}

// listAwayForJob is listAway for a run that gets its members by an Assign. A run that a file has triggered is meant
// only for the members that have seen the file, so it misses no others.
func (t *Attendance) listAwayForJob(j *job.Job, home fileHome, reserved []reservation) {
	if len(home.members) == 0 {
		t.listAway(t.lead.PlacementWithUses(j), reserved)
	}
}

// listAway records which members a run on all members goes without, in the field Away of the run's first place. It
// omits members that have left, and members that are known to lack the executor, a resource or the user. A remote
// worker suits only jobs of its own scope, so no team learns the names of another team's workers.
func (t *Attendance) listAway(p placement.Placement, reserved []reservation) {
	if p.Targets != placement.TargetsAll {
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
			if !t.eligibility.Includes(m) && t.expects(m) {
				first.Expected = append(first.Expected, m.Name)
			}
		}
	}
}

// mayEverSuit reports whether a member could take the work once it is present and upgraded, as far as the leader knows.
func mayEverSuit(m *members.Member, p placement.Placement) bool {
	c := m.Candidate()
	if m.Drains() { // every agent drains before it stops, and then no longer reports its executors
		c.Executors = []string{p.Executor}
	}
	if m.Session.Incarnation == 0 { // no heartbeat has told this leader the member's users and resources
		c.UsersUnknown = true
		p.Uses = nil
	}
	return p.Suits(c)
}
