package duties

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// returnGrace is how long a new leader waits for a worker that is already overdue for removal. The cluster may have
	// been down, instead of the worker.
	returnGrace = time.Minute

	// removalsPerBeat bounds the removals in one entry, since each removal reads the records of all workers.
	removalsPerBeat = 8
)

// Presence records in the state since when each remote worker is away, and from where it has connected. A server knows
// only its own links to workers, and forgets them when it restarts, so that knowledge would otherwise be lost. Presence
// also removes the workers that have been away for as long as their token allows.
//
// Each tick proposes at most one command, however often workers come and go.
type Presence struct {
	lead     *leadership.State
	members  *members.Table
	clocks   *clocks.Keeper
	attempts *attempts.Table

	absences members.Map[absence]
	pending  bool // a command awaits its outcome
}

// absence is this leader's view of the latest absence of a remote worker.
type absence struct {
	noticedAt actor.Uptime // when this leader saw the worker go away, or first heard of the worker
	inherited bool         // this leader has not seen the worker go away, so the absence may predate noticedAt
	sinceNs   int64        // noticedAt in the cluster's time; 0 until that is computed
}

// PresenceProposal is a pending command that updates the records of remote workers.
type PresenceProposal struct{ removed []*members.Member }

// NewPresence returns the duty for a new leadership.
func NewPresence(lead *leadership.State, table *members.Table, keeper *clocks.Keeper, open *attempts.Table) *Presence {
	return &Presence{lead: lead, members: table, clocks: keeper, attempts: open}
}

// Track notes when a worker's absence may have begun. It compares an update from the Roster with m.Roster, so it must
// be called before the update is stored.
func (p *Presence) Track(m *members.Member, update actor.Member) {
	switch {
	case update.Remote.Admission != m.Admission():
		*p.absences.Of(m) = absence{noticedAt: p.lead.Uptime(), inherited: true}
		m.Retiring = false
	case m.IsRemote() && m.Roster.Status == placement.MemberAlive:
		*p.absences.Of(m) = absence{noticedAt: p.lead.Uptime()}
	}
}

// Forget discards what is known about a member.
func (p *Presence) Forget(m *members.Member) { delete(p.absences, m) }

// Tick proposes to update the outdated records of remote workers, and to remove the workers that are away for too long.
func (p *Presence) Tick() {
	if p.pending || p.clocks.IsStepping() || !p.lead.Placing {
		return
	}
	var seen orrerypb.SeenWorkers
	var removed []*members.Member
	for _, m := range p.members.All() {
		if !m.IsRemote() || m.IsRemoved() || len(seen.Workers) == leadership.MaxItems {
			continue
		}
		a := p.absences.Of(m)
		stepped := p.dateAbsence(a)
		if stepped {
			continue // the step has changed the worker's record too, which the Roster may not have reported yet
		}
		wanted := p.wantedRecord(m, a)
		remove := len(removed) < removalsPerBeat && p.mayRemove(m, a)
		if remove {
			m.Retiring = true
			removed = append(removed, m)
		}
		if remove || wanted != actor.LifeOf(&m.Roster).Recorded() {
			item := wanted.Item(m.Name, m.Admission())
			item.Forget = remove
			seen.Workers = append(seen.Workers, item)
		}
	}
	if len(seen.Workers) == 0 {
		return
	}
	p.pending = true
	write := &orrerypb.WriteWorker{Change: &orrerypb.WriteWorker_Seen{Seen: &seen}}
	command := &orrerypb.Command{Body: &orrerypb.Command_WriteWorker{WriteWorker: write}}
	p.lead.Propose(command, PresenceProposal{removed})
}

// dateAbsence computes a.sinceNs. It keeps an earlier result, so that small corrections of the cluster's time do not
// rewrite the record. It replaces the result only if the time has stepped since, and then returns true.
func (p *Presence) dateAbsence(a *absence) (stepped bool) {
	sinceNs := wire.Nanos(p.lead.Now().Add(-p.lead.Since(a.noticedAt)))
	stepped = a.sinceNs != 0 && time.Duration(sinceNs-a.sinceNs).Abs() > p.lead.Config.MaxClockSkew
	if a.sinceNs == 0 || stepped {
		a.sinceNs = sinceNs
	}
	return stepped
}

// wantedRecord returns what the record of a worker should say. An absence is recorded only once it has lasted a
// heartbeat interval, because a link that is replaced at once is not worth an entry.
func (p *Presence) wantedRecord(m *members.Member, a *absence) actor.Presence {
	switch life := actor.LifeOf(&m.Roster); {
	case m.Roster.Status == placement.MemberAlive:
		return life.Linked()
	case p.lead.Since(a.noticedAt) < p.lead.Beats(1), a.inherited && life.Recorded().AwaySinceNs() != 0:
		return life.Recorded()
	case a.inherited:
		return life.Recorded().WithAwaySince(a.sinceNs)
	default:
		return life.Linked().WithAwaySince(a.sinceNs)
	}
}

// mayRemove reports whether a worker has been away for long enough to be removed. A worker with open attempts stays
// until they are lost by the rules of their jobs, since its removal would end even the attempts of jobs with on_lost:
// wait.
func (p *Presence) mayRemove(m *members.Member, a *absence) bool {
	life := actor.LifeOf(&m.Roster)
	limit, watched := life.ForgetAfter(), p.lead.Since(a.noticedAt)
	busy := p.attempts.HasAny(m) || m.Reserved > 0
	switch {
	case limit == 0, m.Roster.Status == placement.MemberAlive, busy && !p.lead.Env.Knob(actor.KnobForgetBusyWorker):
		return false
	case watched >= limit, p.lead.Env.Knob(actor.KnobForgetEarly):
		return true
	case !a.inherited, watched < returnGrace, life.Recorded().AwaySinceNs() == 0:
		return false
	}
	return p.lead.Now().Sub(wire.Time(life.Recorded().AwaySinceNs())) >= limit
}

// Proposed handles the outcome of the command of Tick. After a failure, the workers that were to be removed may get
// work again, and the next tick decides anew.
func (p *Presence) Proposed(proposal PresenceProposal, outcome actor.Proposed) {
	p.pending = false
	if actor.TookEffect(outcome) && outcome.Answer.GetCode() == "" {
		return
	}
	for _, m := range proposal.removed {
		m.Retiring = false
	}
}
