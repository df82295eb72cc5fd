package actors

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/queue"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// dispatcherTick is a timer of the Dispatcher: repeat unanswered messages and check for silent
// members.
type dispatcherTick struct{ n uint64 }

// collected is a timer of the Dispatcher: members had one heartbeat interval to open their
// sessions.
type collected struct{ term uint64 }

// maxItems is the maximum number of items in one command, which fills an entry.
const maxItems = 512

// Dispatcher runs on the leader. It keeps a session with every member, chooses the members of
// executions, sends them their attempts and proposes the results. Its knowledge of attempts
// mirrors the state: it is read once at takeover, and then updated by events.
//
//	following ──LeadershipGained──▶ taking over ──state read, sessions collected──▶ placing
//	    ▲                               │                                              │
//	    └────────LeadershipLost─────────┴──────────────────────────────────────────────┘
//
// While taking over, it opens sessions, accepts results and repeats earlier assignments, but
// chooses no members: new executions wait as ready.
type Dispatcher struct {
	env Env
	log store.Log

	phase        dispatcherPhase
	term         uint64        // of the current leadership; 0: none
	ledAt        time.Duration // by Boot; when it began
	config       orrery.ClusterConfig
	catalog      *store.Catalog // for the pauses of members
	archives     bool           // members send output to the archive
	oldLeasesEnd time.Duration  // by Boot; leases from earlier leaders have expired then

	ticks       uint64 // number of the current tick
	tickAt      time.Duration
	stopTick    func()
	stopCollect func()

	fitness   fitness
	handovers handovers

	ref       uint64                     // latest one issued
	proposals map[uint64]proposalHandler // handlers of pending proposals
	inDoubt   map[doubt][]reservation    // of proposals whose fate is unknown

	// Members and their sessions.
	members          map[string]*member
	sorted           []*member // by name; nil: they have changed
	haveRoster       bool      // the Roster has been read
	recordingWorkers bool      // a SeenWorkers is proposed

	workerReturnedAt time.Duration // the latest returnedAt of any member; 0: none is recent

	// The previous leader, which has probably failed: its session is awaited only once it was heard.
	prevLeader string

	// Members whose heartbeats for earlyTerm arrived before this server knew that it leads.
	heardEarly map[string]bool

	earlyTerm       uint64
	sessions        uint64 // latest one issued
	checks          checks
	version         uint32 // current version of Apply
	proposedVersion uint32 // the version that this leader has proposed to raise it to

	dropped []*orrerypb.DroppedWrite // to be stored by the command that raises the version

	// The time.
	clock    leaderClock // not known at first, if no member knew it
	clockSet uint64      // index of the entry that last set it
	lastAt   time.Time   // latest stamp by earlier leaders, unless it was set since
	stepping bool        // a SetClock is proposed
	offset   lastingOffset
	ownClock memberClock // only its field agreed is used

	// The mirror of the state.
	attempts     map[orrery.Fence]*attempt
	executions   map[orrery.ExecutionID][]*attempt
	strays       map[orrery.ExecutionID][]*stray // that wait for their execution to be read
	running      map[orrery.UID]int              // running attempts by job, as far as they were read
	highestFence orrery.Fence                    // highest one assigned
	mirrored     bool                            // the state has been read
	openRef      uint64                          // of the current page
	toRead       map[orrery.ExecutionID]bool
	slotsToRead  map[orrery.ExecutionID][]int // of those; see [store.State.ExecutionsWith]
	reading      []orrery.ExecutionID         // being read
	readRef      uint64

	mustReadLined bool // some runs have waited for resources since before this leadership, and have not been read
	readingLined  bool // those are being read, or have been

	// To be proposed at the end of this Receive.
	assigns  []assignment
	losses   []loss
	finishes finishes

	bootsRef   uint64            // the pending query about boot ids
	bootsAsked map[string]string // the boot ids in that query, by member

	firing        *firing // nil: no FireDue is being proposed
	forecast      forecast
	offers        offers
	resends       resends // of orders
	queue         *queue.Queue[work]
	backlogRef    uint64 // of the pending query for a page of its backlog
	unplaced      unplaced
	capacityFreed bool // capacity may have become free in this Receive
	awaitsRelease bool // a retry would rather have a member on which capacity is reserved
	edits         edits
	holds         holds
	holders       holders
	watches       watches
}

type dispatcherPhase uint8

const (
	dispatcherFollowing dispatcherPhase = iota
	dispatcherTakingOver
	dispatcherPlacing
)

// NewDispatcher returns the Dispatcher of a server.
func NewDispatcher(env Env, log store.Log) *Dispatcher {
	d := &Dispatcher{env: env, log: log}
	d.reset()
	return d
}

// Receive handles one message.
func (d *Dispatcher) Receive(msg any) {
	if d.stale(msg) {
		return
	}
	if !fromRemote(msg) { // or workers could keep an unfit leader from handing over
		d.fitness.messages++
	}
	switch m := msg.(type) {
	case Start:
	case LeadershipGained:
		d.lead(m)
	case LeadershipLost:
		d.reset()
	case ClockSet:
		if m.Index != d.clockSet {
			d.clockSet = m.Index
			d.lastAt = time.Time{}
			d.offset = lastingOffset{}
			d.stepQueue(m.Clock)
		}
		d.clock.Clock = m.Clock
		d.holds.current = false
		d.advance()
	case StampedAhead:
		d.lastAt = m.At
	case CatalogChanged:
		d.catalog = m.Catalog
		d.capacityFreed = true
		d.holds.current = false
	case pausesTurn:
		d.holds.current = false
		d.holds.failed = false
	case dispatcherTick:
		d.tick()
	case collected:
		d.stopCollect = nil
		d.advance()
	case finishTurn:
		d.finishes.stopDelay = nil
	case renewalTurn:
		d.checks.planned = false
		d.check()
	case offerTimer:
		d.repeatOffers()
	case resend:
		d.resendOrder(m)
	case *orrerypb.OfferAccepted:
		d.offerAccepted(m)
	case *orrerypb.Heartbeat:
		d.heartbeat(m)
	case *orrerypb.CheckRoute:
		d.routeChecked(m)
	case store.Verified:
		d.verified(m)
	case RosterRead:
		d.rosterRead(m)
	case MemberChanged:
		d.memberChanged(m.Member)
		d.announceOnArrival(m.Member)
		d.advance()
	case message.MemberForgotten:
		d.memberForgotten(m.Name)
	case OpenRead:
		d.openRead(m)
	case ExecutionsRead:
		d.executionsRead(m)
	case ReadyRead:
		if m.Ref == d.unplaced.ref {
			d.unplacedPage(m)
		} else {
			d.backlogRead(m.Executions)
			if d.queue.Backlog.Blocked() {
				d.proposeFinish(len(d.assigns) > 0)
			}
		}
	case SecretsRead:
		d.secretsRead(m)
	case StartsRead:
		d.startsRead(m)
	case WatchesRead:
		d.watchesRead(m)
	case JobRead:
		d.jobRead(m)
	case Happened:
		d.archives = m.Archives
		d.happened(m.Events)
	case FireDue:
		d.fireDue(m)
	case fireOverdue:
		d.firing.overdue = true
	case BurstAhead:
		d.expectBurst(m.At)
	case burstNear:
		d.expectBurst(m.at)
	case BurstRead:
		d.burstRead(m)
	case BackoffElapsed:
		d.backoffElapsed(m)
	case Proposed:
		d.proposed(m)
	case *orrerypb.AttemptStarted:
		d.attemptStarted(m)
	case *orrerypb.AttemptRefused:
		d.attemptRefused(m)
	case *orrerypb.AttemptDone:
		d.attemptDone(m)
	default:
		unexpected(DispatcherName, msg)
	}
	d.flush()
}

// stale reports whether the message belongs to a past leadership, timer or query, and answers
// those that need an answer anyway.
func (d *Dispatcher) stale(msg any) bool {
	switch m := msg.(type) {
	case Start, LeadershipGained, ClockSet:
		return false
	case LeadershipLost:
		return d.term == 0 || m.Term != d.term
	case *orrerypb.Heartbeat:
		return d.staleHeartbeat(m)
	case FireDue:
		if m.Term == d.term && d.term != 0 {
			return false
		}
		d.env.Send(Address{Actor: SchedulerName}, Proposed{Ref: m.Ref, Fate: FateRefused})
		return true
	case fireOverdue:
		return d.firing == nil || m.ref != d.firing.due.Ref
	case BurstAhead:
		return d.term == 0 || m.Term != d.term
	case burstNear:
		return d.forecast.stop == nil || !m.at.Equal(d.forecast.at)
	case BurstRead:
		return m.Ref != d.forecast.ref
	case dispatcherTick:
		return m.n != d.ticks
	case collected:
		return m.term != d.term || d.stopCollect == nil
	case finishTurn:
		return m.term != d.term
	case pausesTurn:
		return m.term != d.term
	case resend:
		return d.resends.stale(m)
	case renewalTurn:
		return m.term != d.term
	case offerTimer:
		return m.term != d.term
	case *orrerypb.OfferAccepted:
		return d.term == 0 || m.GetTerm() != d.term
	case *orrerypb.CheckRoute:
		return d.term == 0 || m.GetTerm() != d.term
	case OpenRead:
		return m.Ref != d.openRef
	case ExecutionsRead:
		return m.Ref != d.readRef
	case ReadyRead:
		return m.Ref != d.backlogRef && m.Ref != d.unplaced.ref
	case WatchesRead:
		return m.Ref != d.watches.ref
	case StartsRead:
		return m.Ref != d.bootsRef
	case JobRead:
		return m.Ref != d.edits.ref
	case BackoffElapsed:
		return d.term == 0 || m.Term != d.term
	case Proposed:
		return d.proposals[m.Ref] == nil
	case *orrerypb.AttemptStarted:
		return d.term == 0 || m.GetTerm() != d.term
	case *orrerypb.AttemptRefused:
		return d.term == 0 || m.GetTerm() != d.term
	case store.Verified, RosterRead, MemberChanged, Happened, CatalogChanged, *orrerypb.AttemptDone:
		return d.term == 0
	}
	return false
}

func (d *Dispatcher) lead(m LeadershipGained) {
	d.reset()
	d.phase = dispatcherTakingOver
	d.term = m.Term
	d.ledAt = d.env.Boot()
	d.fitness = fitness{tickedAt: d.ledAt, reachedAt: d.ledAt, fitAt: d.ledAt}
	d.config = m.Config.WithDefaults()
	d.version = m.Version
	d.dropped = m.Report.GetDropped()
	d.archives = m.Archives
	d.clock = newLeaderClock(d.env, m)
	d.clockSet = m.ClockSet
	d.lastAt = m.LastAt
	if m.Silence > d.config.LostAfter {
		d.oldLeasesEnd = m.Boot + m.Silence
	}
	d.env.Send(Address{Actor: RosterName}, RosterWanted{ReplyTo: DispatcherName})
	d.mustReadLined = m.Lined
	d.watches.stale = m.Watches
	d.holds.stored = m.Holds
	for _, h := range m.Tests.GetTestHolds() {
		d.testHolds(h)
	}
	d.readOpen(0)
	d.armTick()
	d.stopCollect = d.env.After(d.config.HeartbeatEvery, collected{d.term})
}

// reset discards all state of a leadership.
func (d *Dispatcher) reset() {
	for _, stop := range []func(){d.stopTick, d.stopCollect, d.offers.stop, d.holds.stop, d.forecast.stop} {
		if stop != nil {
			stop()
		}
	}
	*d = Dispatcher{
		env: d.env, log: d.log,
		ref: d.ref, ticks: d.ticks + 1, sessions: d.sessions, // never reused
		heardEarly: d.heardEarly, earlyTerm: d.earlyTerm, handovers: d.handovers,
		checks:      checks{begun: d.checks.begun},
		proposals:   make(map[uint64]proposalHandler),
		members:     make(map[string]*member),
		attempts:    make(map[orrery.Fence]*attempt),
		executions:  make(map[orrery.ExecutionID][]*attempt),
		toRead:      make(map[orrery.ExecutionID]bool),
		slotsToRead: make(map[orrery.ExecutionID][]int),
		finishes:    finishes{known: make(map[report]bool)},
		resends:     make(resends),
		strays:      make(map[orrery.ExecutionID][]*stray),
		running:     make(map[orrery.UID]int),
		offers:      offers{unanswered: make(map[orrery.ExecutionID]int)},
		queue:       queue.New[work](),
		unplaced: unplaced{
			checkAt: make(map[orrery.ExecutionID]time.Duration),
			expired: make(map[orrery.ExecutionID]bool),
			calls:   make(map[orrery.ExecutionID]bool),
		},
		edits: edits{jobs: make(map[string]bool)},
		holders: holders{
			rolls:  make(map[orrery.ExecutionID]*orrery.Job),
			grants: make(map[orrery.ExecutionID][]*grant),
		},
	}
}

// advance starts placing once the time is known, the state has been read and every expected
// member has opened its session or had time to.
func (d *Dispatcher) advance() {
	if d.phase != dispatcherTakingOver {
		return
	}
	if !d.clock.Known() && d.othersConfirmed() {
		d.findTime()
	}
	if !d.clock.Known() || !d.mirrored || (d.stopCollect != nil && !d.allConfirmed()) {
		return
	}
	if d.stopCollect != nil {
		d.stopCollect()
		d.stopCollect = nil
	}
	d.phase = dispatcherPlacing
	d.unplaced.ref = d.readReady(queue.Turn{}, pageSize)
	d.sweep(queue.Front())
	d.capacityFreed = true
}

func (d *Dispatcher) armTick() {
	d.ticks++
	d.tickAt = d.env.Boot() + d.config.HeartbeatEvery
	d.stopTick = d.env.After(d.config.HeartbeatEvery, dispatcherTick{d.ticks})
}

// tick repeats unanswered messages and checks for silent members. A late tick skips the check:
// heartbeats may be waiting in the mailbox.
func (d *Dispatcher) tick() {
	if d.env.Boot()-d.tickAt > 2*d.config.HeartbeatEvery {
		d.env.Emit(ProbeTickLate)
	} else {
		d.expireSessions()
	}
	d.armTick()
	d.checkOverdue()
	d.finishes.countTick(d.env.Boot())
	d.checkFitness()
	d.announce()
	if !d.clock.Known() {
		d.findTime()
		return
	}
	for about := range d.inDoubt {
		if !d.mayStillLand(about.stamp) {
			d.endDoubt(about)
		}
	}
	d.followClocks()
	d.raiseVersion()
	for _, m := range d.membersByName() {
		m.claims = 0
		d.lookUpStrays(m)
		d.advanceAttempts(m)
		d.offerToAbsent(m)
	}
	d.finishes.requeue()
	d.holds.failed = false
	d.checkSlots()
	d.checkUnplaced()
	d.checkBoots()
	d.recordWorkers()
	d.checkStragglers()
	d.checkLines()
	d.expireTestHolds()
	d.checkWatches()
	if first, waits := d.queue.Backlog.First(); waits {
		d.sweep(first)
	}
}

// flush proposes the results of this Receive, as soon as there is a time to stamp them with.
func (d *Dispatcher) flush() {
	if d.term == 0 || !d.clock.Known() {
		return
	}
	if d.capacityFreed && d.phase == dispatcherPlacing {
		d.serveQueue()
	}
	d.fireRest()
	d.capacityFreed = false
	if !d.holds.failed || len(d.assigns) > 0 {
		d.proposeHolds(d.clock.now())
	}
	d.sendOffers()
	d.readWanted()
	if d.queue.Backlog.Sweeping() && d.backlogRef == 0 { // after that read, whose waiters may come before the page
		d.backlogRef = d.readReady(d.queue.Backlog.Page())
	}
	d.proposeAssigns()
	d.proposeLosses()
	if !d.queue.Backlog.Blocked() || d.backlogRef == 0 { // otherwise they travel with what the sweep assigns
		d.proposeFinish(false)
	}
}

// proposalHandler handles the outcome of a proposal. It is data, not a function, so that a Dispatcher
// can be serialized for recordings.
type proposalHandler interface {
	settle(d *Dispatcher, p Proposed)
}

// propose submits a command, and passes the outcome to handler.
func (d *Dispatcher) propose(command *orrerypb.Command, handler proposalHandler) {
	d.submit(Propose{Command: d.stamp(command)}, handler)
}

// stamp adds to a command when it was computed, and from which catalog.
func (d *Dispatcher) stamp(command *orrerypb.Command) *orrerypb.Command {
	command.AtNs, command.Revision = wire.Nanos(d.clock.now()), d.catalog.Revision()
	return command
}

func (d *Dispatcher) submit(m Propose, handler proposalHandler) {
	d.ref++
	d.proposals[d.ref] = handler
	m.ReplyTo = DispatcherName
	m.Ref = d.ref
	m.Term = d.term
	d.env.Send(Address{Actor: ProposerName}, m)
}

func (d *Dispatcher) proposed(m Proposed) {
	handler := d.proposals[m.Ref]
	delete(d.proposals, m.Ref)
	handler.settle(d, m)
}

// tookEffect reports whether a command was applied. If its entry was committed under another
// leadership, it was not.
func tookEffect(m Proposed) bool {
	if m.Fate != FateApplied {
		return false
	}
	code := orrery.Code(m.Answer.GetCode())
	return code != orrery.Unavailable && code != orrery.Unknown
}

// query sends a query to the Store under a new reference.
func (d *Dispatcher) query(question func(ref uint64) any) (ref uint64) {
	d.ref++
	d.env.Send(Address{Actor: StoreName}, question(d.ref))
	return d.ref
}

// batchSize returns how many items the next command carries.
func (d *Dispatcher) batchSize() int {
	if d.env.Chance("dispatcher-batch-of-one") {
		return 1
	}
	return maxItems
}

// membersByName returns all members. The slice must not be modified.
func (d *Dispatcher) membersByName() []*member {
	if d.sorted == nil {
		d.sorted = slices.SortedFunc(maps.Values(d.members), func(a, b *member) int {
			return cmp.Compare(a.name, b.name)
		})
	}
	return d.sorted
}

func (d *Dispatcher) send(m *member, msg any) {
	if !m.removed() {
		d.env.Send(memberAddress(d.env, m.name, ExecutorName), msg)
	}
}
