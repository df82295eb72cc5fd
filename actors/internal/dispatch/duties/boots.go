package duties

import (
	"slices"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Boots runs boot jobs: once each time a member's machine boots, on that member. A member reports its machine's boot id
// in its heartbeats, and the state records the ids that have been handled. One command records a new id and starts the
// jobs, so a change of leader neither skips nor repeats them.
type Boots struct {
	lead        *leadership.State
	members     *members.Table
	eligibility *attempts.Eligibility

	ref   uint64            // the reference of the pending query; 0 if there is none
	asked map[string]string // the boot ids in the pending query, by member

	cleared map[*members.Member]bool // the members that have left, and whose boot id is removed or being removed
}

// BootProposal is a pending command that records the boot id of a member.
type BootProposal struct {
	member *members.Member
	bootID string // "" if the command removes the id of a member that has left
}

// NewBoots returns the duty for a new leadership.
func NewBoots(lead *leadership.State, table *members.Table, eligibility *attempts.Eligibility) *Boots {
	return &Boots{lead: lead, members: table, eligibility: eligibility, cleared: make(map[*members.Member]bool)}
}

// Tick queries the state if it may lack the boot id of a member, or may still have the id of a member that has left. A
// member is included only once gossip has reported its tags, because the tags decide which jobs run there.
func (b *Boots) Tick() {
	if !b.lead.Placing || b.ref != 0 || b.lead.Env.Knob(actor.KnobIgnoreStarts) {
		return
	}
	bootIDs, anyToClear := make(map[string]string), false
	for _, m := range b.members.All() {
		if b.eligibility.Includes(m) && !m.TagsLost() && m.HasUnrecordedBoot() {
			bootIDs[m.Name] = m.Report.BootID
		}
		if !m.HasLeft() {
			delete(b.cleared, m)
		} else if !b.cleared[m] {
			anyToClear = true
		}
	}
	if len(bootIDs) > 0 || anyToClear {
		b.ref = b.lead.Query(func(ref uint64) any {
			return actor.ReadStarts{ReplyTo: actor.DispatcherName, Ref: ref, Starts: bootIDs}
		})
		b.asked = bootIDs
	}
}

// Awaits reports whether ref is the reference of the pending query.
func (b *Boots) Awaits(ref uint64) bool { return ref == b.ref }

// Read handles the answer to the query of Tick. It proposes the new boot ids with their jobs, and the removal of the
// ids of members that have left. A boot during a drain or a pause stays unrecorded, so that its jobs run afterwards.
func (b *Boots) Read(read actor.StartsRead) {
	asked := b.asked
	b.ref = 0
	b.asked = nil
	due := slices.DeleteFunc(read.Jobs, func(def *store.Definition) bool { return !b.isDueOnBoot(def) })
	for _, m := range b.members.All() {
		bootID, stateHasID := asked[m.Name], slices.Contains(read.Noted, m.Name)
		switch {
		case m.HasLeft():
			if !b.cleared[m] && stateHasID {
				b.propose(m, "", nil)
			}
			b.cleared[m] = true
		case bootID == "" || bootID != m.Report.BootID: // the query omitted the member, or it has booted again since
		case !read.News[m.Name]:
			if stateHasID {
				m.RecordedBootID = bootID
			}
		case len(due) > 0 && m.Drains():
		case !read.Paused && !b.members.IsPaused(m, b.members.Pauses()):
			b.propose(m, bootID, due)
		}
	}
}

// isDueOnBoot reports whether a job is a boot job whose start has come, and that has not expired.
func (b *Boots) isDueOnBoot(def *store.Definition) bool {
	if def.Schedule == nil || !def.Schedule.OnBoot() {
		return false
	}
	now, job := b.lead.Now(), &def.Job
	return !now.Before(job.StartsAt) && (job.ExpiresAt.IsZero() || now.Before(job.ExpiresAt))
}

// propose records a member's boot id, and starts those of the due jobs that suit the member, however busy it is.
func (b *Boots) propose(m *members.Member, bootID string, due []*store.Definition) {
	boot := &orrerypb.Boot{Place: m.Place(), Boot: bootID}
	for _, def := range due {
		if b.lead.PlacementWithUses(&def.Job).Suits(m.Candidate()) {
			boot.Jobs = append(boot.Jobs, def.Base())
			boot.Dates = append(boot.Dates, int32(def.Job.DateAt(b.lead.Config, b.lead.Now())))
		}
	}
	trigger := &orrerypb.Trigger{Cause: &orrerypb.Trigger_Boot{Boot: boot}}
	b.lead.Propose(&orrerypb.Command{Body: &orrerypb.Command_Trigger{Trigger: trigger}}, BootProposal{m, bootID})
}

// Proposed handles the outcome of recording or removing a boot id. After a failure, the next tick starts over.
func (b *Boots) Proposed(p BootProposal, outcome actor.Proposed) {
	switch done := actor.TookEffect(outcome) && outcome.Answer.GetCode() == ""; {
	case p.bootID == "":
		p.member.RecordedBootID = ""
		if b.members.Find(p.member.Name) == p.member { // the member may have been dropped in the meantime
			b.cleared[p.member] = done
		}
	case done:
		p.member.RecordedBootID = p.bootID
	}
}

// IsCleared reports whether a member that has left has no boot id in the state, or its removal has been proposed.
func (b *Boots) IsCleared(m *members.Member) bool { return b.cleared[m] }

// Reset has the state asked about a member's boot id again, because the name has passed to another machine.
func (b *Boots) Reset(m *members.Member) { m.RecordedBootID = "" }

// Forget discards what is known about a member.
func (b *Boots) Forget(m *members.Member) { delete(b.cleared, m) }
