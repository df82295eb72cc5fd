package attempts

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// engineRest is how long containers avoid a member that has refused one. It outlasts all refusals of one attempt, so
// the attempt does not alternate between two members whose engines are down.
const engineRest = 30 * time.Second

// Eligibility decides which members may be given new attempts, whatever the job.
type Eligibility struct {
	lead    *leadership.State
	members *members.Table
	strays  *Strays

	absent    map[*members.Member]bool         // the members that have left too many offers unanswered
	refusedAt map[*members.Member]actor.Uptime // when a member last refused an attempt without a known reason

	noEngineUntil map[*members.Member]actor.Uptime // see engineRest
}

func newEligibility(lead *leadership.State, all *members.Table, strays *Strays) *Eligibility {
	return &Eligibility{
		lead: lead, members: all, strays: strays,
		absent:        make(map[*members.Member]bool),
		refusedAt:     make(map[*members.Member]actor.Uptime),
		noEngineUntil: make(map[*members.Member]actor.Uptime),
	}
}

// Includes reports whether a member may get new attempts. Its session must work in both directions, it must answer
// offers, it must not have just refused an attempt, and no stray may block it. The Roster must also list the
// incarnation that has the session, or the member's tags could be those from before a restart.
func (e *Eligibility) Includes(m *members.Member) bool {
	if e.lead.Env.Knob(actor.KnobAssignWithoutSession) {
		return m.Listed && m.Roster.Status == placement.MemberAlive
	}
	refusedAt, hasRefused := e.refusedAt[m]
	refuses := hasRefused && e.lead.Since(refusedAt) < e.lead.Beats(members.FreshBeats)
	return e.members.InTouch(m) && !e.absent[m] && !refuses && m.Listed && !e.strays.Block(m) &&
		!m.HasLeft() && m.Roster.Incarnation == m.Session.Incarnation
}

// Standing is what placement knows about a member, as far as the member's own messages can change it.
type Standing struct {
	eligible, drains, sick, noPods bool
	free                           int
}

// StandingOf returns the standing of a member. It is zero if the member is unknown.
func (e *Eligibility) StandingOf(name string) Standing {
	m := e.members.Find(name)
	if m == nil {
		return Standing{}
	}
	c := m.Candidate()
	return Standing{eligible: e.Includes(m), drains: m.Drains(), sick: c.Sick, noPods: c.NoPods, free: c.Slots - c.Running}
}

// Candidates returns the eligible members, sorted by name, in a new slice. A member in a pause is marked as draining.
// There are no candidates until the leader's takeover is complete.
func (e *Eligibility) Candidates() []placement.Candidate { return e.CandidatesAround(time.Time{}) }

// CandidatesAround is Candidates for a command whose stamp is not the current time. A pause counts if it is in force at
// any time between now and the stamp.
func (e *Eligibility) CandidatesAround(stamp time.Time) []placement.Candidate {
	if !e.lead.Placing {
		return nil
	}
	var all []placement.Candidate
	pauses := e.members.PausesAround(stamp)
	for _, m := range e.members.All() {
		if !e.Includes(m) {
			continue
		}
		c := m.Candidate()
		c.Drains = e.members.IsPaused(m, pauses)
		c.Lags = e.members.IsSlow(m)
		until, hasRefused := e.noEngineUntil[m]
		c.NoEngine = hasRefused && e.lead.Uptime() < until
		if c.Sick && e.lead.Env.Knob(actor.KnobPlaceOnSickMember) {
			c.Sick = false
			c.Lags = false
		}
		if m.IsRemote() && e.lead.Env.Knob(actor.KnobPlaceOnAnyWorker) {
			c.Remote = placement.Remote{}
		}
		all = append(all, c)
	}
	return all
}

func (e *Eligibility) isAbsent(m *members.Member) bool { return e.absent[m] }
func (e *Eligibility) noteAbsent(m *members.Member)    { e.absent[m] = true }
func (e *Eligibility) notePresent(m *members.Member)   { delete(e.absent, m) }
func (e *Eligibility) noteRefusal(m *members.Member)   { e.refusedAt[m] = e.lead.Uptime() }

func (e *Eligibility) noteNoEngine(m *members.Member) {
	e.noEngineUntil[m] = e.lead.Uptime().Add(engineRest)
}

func (e *Eligibility) forget(m *members.Member) {
	delete(e.noEngineUntil, m)
	delete(e.absent, m)
	delete(e.refusedAt, m)
}
