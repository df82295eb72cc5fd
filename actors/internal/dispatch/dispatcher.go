package dispatch

import (
	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/attempts"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/clocks"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/duties"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/leadership"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/members"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/placing"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/sessions"
	"github.com/orrery-scheduler/orrery/actors/internal/dispatch/succession"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Dispatcher is the actor that package actors exports and documents. Its exported methods are therefore public.
type Dispatcher struct {
	// The parts. reset replaces them all when a leadership begins or ends.
	lead       *leadership.State
	reads      *leadership.Reads
	members    *members.Table
	clocks     *clocks.Keeper
	succession *succession.Monitor
	attempts   attempts.Parts
	placing    placing.Parts
	boots      *duties.Boots
	presence   *duties.Presence
	watches    *duties.Watches
	bursts     *duties.Bursts
	version    *duties.Version
	leases     *sessions.Leases
	sessions   *sessions.Registry

	takeover takeover

	// These fields outlast a leadership.
	ticker          ticker
	handoverHistory *succession.History
	sessionHistory  *sessions.History
}

// New returns the Dispatcher of a server that does not lead yet.
func New(env actor.Env, log store.Log) *Dispatcher {
	d := &Dispatcher{handoverHistory: new(succession.History), sessionHistory: new(sessions.History)}
	d.assemble(leadership.New(env, log))
	return d
}

// assemble creates empty parts around lead.
func (d *Dispatcher) assemble(lead *leadership.State) {
	d.lead = lead
	d.reads = leadership.NewReads(lead)
	d.members = members.NewTable(lead)
	d.clocks = clocks.NewKeeper(lead, d.members)
	d.succession = succession.NewMonitor(lead, d.members, d.handoverHistory)
	d.attempts = attempts.New(lead, d.reads, d.members, d.clocks)
	d.placing = placing.New(lead, d.reads, d.members, d.clocks, d.attempts)
	d.boots = duties.NewBoots(lead, d.members, d.attempts.Eligibility)
	d.presence = duties.NewPresence(lead, d.members, d.clocks, d.attempts.Table)
	d.watches = duties.NewWatches(lead, d.members, d.attempts.Eligibility)
	d.bursts = duties.NewBursts(lead, d.members, d.attempts.Eligibility)
	d.version = duties.NewVersion(lead, d.members)
	d.sessions, d.leases = sessions.New(lead, d.members, d.clocks, d.attempts, d.watches, d.sessionHistory)
	d.takeover = takeover{}
	d.ticker = ticker{n: d.ticker.n + 1} // a tick that is already in the mailbox becomes stale
}

// reset discards everything that belongs to a leadership. Timers that are not stopped here are short, and stale when
// they fire.
func (d *Dispatcher) reset() {
	d.sessions.End()
	d.ticker.stop()
	d.takeover.stopCollecting()
	d.attempts.Offers.Stop()
	d.placing.Holds.Stop()
	d.bursts.Stop()
	d.assemble(d.lead.Next())
}

// Receive handles one message.
func (d *Dispatcher) Receive(msg any) {
	if d.stale(msg) {
		return
	}
	d.succession.CountMessage(msg)
	hasNews := d.bringsNews(msg)
	before := d.opening(msg)
	d.route(msg)
	d.flush(hasNews || d.opening(msg) != before)
}

// route passes a message to the parts that handle it.
func (d *Dispatcher) route(msg any) {
	switch m := msg.(type) {
	case actor.Start:

	// From the Store, the Proposer and the log.
	case actor.LeadershipGained:
		d.beginTakeover(m)
	case actor.LeadershipLost:
		d.reset()
	case actor.ClockSet:
		d.clockSet(m)
	case actor.StampedAhead:
		d.clocks.NoteStampAhead(m.At)
	case actor.CatalogChanged:
		d.catalogChanged(m.Catalog)
	case actor.Happened:
		d.happened(m)
	case actor.Proposed:
		d.proposed(m)
	case store.Verified:
		d.leases.Verified(m)

	// The Store's answers to queries.
	case actor.OpenRead:
		d.openRead(m.Executions)
	case actor.ExecutionsRead:
		d.executionsRead(m.Executions)
	case actor.ReadyRead:
		d.readyRead(m)
	case actor.JobRead:
		d.lead.Config = m.Config.WithDefaults()
		d.attempts.Edits.JobRead(m.Definition)
	case actor.SecretsRead:
		d.attempts.Orders.SecretsRead(m)
	case actor.StartsRead:
		d.boots.Read(m)
	case actor.WatchesRead:
		d.watches.Read(m)
	case actor.BurstRead:
		d.bursts.Read(m)

	// From the Scheduler.
	case actor.FireDue:
		d.placing.Fires.Begin(m)
	case actor.BackoffElapsed:
		d.placing.Slots.BackoffElapsed(m)
	case actor.BurstAhead:
		d.bursts.Expect(m.At)

	// From the Roster.
	case actor.RosterRead:
		d.rosterRead(m)
	case actor.MemberChanged:
		d.memberChanged(m.Member)
	case message.MemberForgotten:
		d.members.Unlist(m.Name)

	// From the members.
	case *orrerypb.Heartbeat:
		d.heartbeat(m)
	case *orrerypb.OfferAccepted:
		d.attempts.Offers.Accepted(m)
	case *orrerypb.AttemptStarted:
		d.attempts.Orders.Started(m)
	case *orrerypb.AttemptRefused:
		d.attemptRefused(m)
	case *orrerypb.AttemptDone:
		d.attemptDone(m)
	case *orrerypb.CheckRoute:
		d.succession.RouteChecked(m)

	// From the Dispatchers of other servers.
	case *orrerypb.AskLeases:
		d.sessions.AnswerSuccessor(m)
	case *orrerypb.LeasesLeft:
		d.sessions.Inherit(m.GetLeftNs())

	// Timers.
	case dispatcherTick:
		d.tick()
	case collected:
		d.takeover.stopTimer = nil
		d.advanceTakeover()
	case actor.Resend:
		d.attempts.Orders.Resend(m)
	case attempts.OfferTimer:
		d.attempts.Offers.Repeat()
	case attempts.FinishTimer:
		d.attempts.Results.EndDelay()
	case placing.FireTimer:
		d.placing.Fires.StopHoldingBack()
	case placing.PauseTimer:
		d.placing.Holds.Invalidate()
	case placing.DoubtTimer:
		d.resolveDoubts()
	case duties.BurstTimer:
		d.bursts.Expect(m.At())
	case sessions.RenewalTimer:
		d.leases.TimerFired()

	default:
		actor.Unexpected(actor.DispatcherName, msg)
	}
}

// stale reports whether a message belongs to a past leadership, timer or query, and so is to be dropped. It answers a
// stale FireDue, and some stale heartbeats, because their senders would otherwise keep waiting.
func (d *Dispatcher) stale(msg any) bool {
	switch m := msg.(type) {
	// Messages for any leadership.
	case store.Verified, actor.RosterRead, actor.MemberChanged, actor.Happened, actor.CatalogChanged,
		*orrerypb.AttemptDone:
		return d.lead.Term == 0

	// Messages for one leadership.
	case *orrerypb.Heartbeat:
		return !d.sessions.Screen(m)
	case actor.FireDue:
		if d.lead.LeadsIn(m.Term) {
			return false
		}
		d.lead.Env.Send(actor.Address{Actor: actor.SchedulerName}, actor.Proposed{Ref: m.Ref, Fate: actor.FateRefused})
		return true
	case actor.LeadershipLost:
		return !d.lead.LeadsIn(m.Term)
	case actor.BackoffElapsed:
		return !d.lead.LeadsIn(m.Term)
	case actor.BurstAhead:
		return !d.lead.LeadsIn(m.Term)
	case *orrerypb.LeasesLeft:
		return !d.lead.LeadsIn(m.GetTerm())
	case *orrerypb.OfferAccepted:
		return !d.lead.LeadsIn(m.GetTerm())
	case *orrerypb.AttemptStarted:
		return !d.lead.LeadsIn(m.GetTerm())
	case *orrerypb.AttemptRefused:
		return !d.lead.LeadsIn(m.GetTerm())
	case *orrerypb.CheckRoute:
		return !d.lead.LeadsIn(m.GetTerm())

	// Answers.
	case actor.Proposed:
		return !d.lead.IsPending(m.Ref)
	case actor.OpenRead:
		return m.Ref != d.takeover.ref
	case actor.ExecutionsRead:
		return !d.reads.Awaits(m.Ref)
	case actor.ReadyRead:
		return !d.placing.Backlog.Awaits(m.Ref) && !d.placing.Unplaced.Awaits(m.Ref)
	case actor.JobRead:
		return !d.attempts.Edits.Awaits(m.Ref)
	case actor.StartsRead:
		return !d.boots.Awaits(m.Ref)
	case actor.WatchesRead:
		return !d.watches.Awaits(m.Ref)
	case actor.BurstRead:
		return !d.bursts.Awaits(m.Ref)

	// Timers.
	case dispatcherTick:
		return m.n != d.ticker.n
	case collected:
		return m.term != d.lead.Term || !d.takeover.isCollecting()
	case actor.Resend:
		return d.attempts.Orders.IsStale(m)
	case placing.FireTimer:
		return d.placing.Fires.IsStale(m)
	case duties.BurstTimer:
		return d.bursts.IsStale(m)
	case termTimer:
		return m.Term() != d.lead.Term
	}
	return false
}

// termTimer is a timer that is valid throughout the leadership that has set it.
type termTimer interface{ Term() uint64 }

// Kinds returns a value of each type that only the Dispatcher uses and that recordings must know: its timers, and the
// types of [leadership.Proposal].
func Kinds() []any {
	return []any{
		dispatcherTick{},
		collected{},
		attempts.OfferTimer{},
		attempts.FinishTimer{},
		placing.FireTimer{},
		placing.PauseTimer{},
		placing.DoubtTimer{},
		duties.BurstTimer{},
		sessions.RenewalTimer{},

		clocks.StepProposal{},
		attempts.FinishProposal{},
		attempts.LostProposal{},
		attempts.MarkProposal{},
		attempts.ResumeProposal{},
		placing.FireProposal{},
		placing.AssignProposal{},
		placing.HoldsProposal{},
		placing.ExpiryProposal{},
		duties.BootProposal{},
		duties.PresenceProposal{},
		duties.RaiseProposal{},
	}
}
