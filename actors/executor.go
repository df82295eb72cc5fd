package actors

import (
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// beat is the Executor's timer for heartbeats.
type beat struct{ n uint64 }

// AttemptBegun is emitted when a process is passed to the Supervisor.
type AttemptBegun struct {
	Attempt execution.AttemptID
	Fence   execution.Fence
	Job     string
}

// AttemptEnded is emitted when a process has ended, before the leader is notified.
type AttemptEnded struct {
	Attempt execution.AttemptID
	Fence   execution.Fence
	Job     string
	Result  execution.Result
}

// Drain stops new attempts for a member, because its agent is about to stop or its operator
// asked for it. Attempts already assigned are carried out. From the host; repeating it is
// harmless.
type Drain struct {
	Undo bool // accept attempts again
}

// Drained is emitted once per Drain, when a leader has acknowledged it: the agent may stop without
// losing attempts.
type Drained struct{}

// ScopesChanged is emitted when a lease shows that the first scope was defined, or the last one removed.
type ScopesChanged struct{ Scoped bool }

// CallsExpected is emitted shortly before a burst, so that the host can connect for its calls. They may never come.
type CallsExpected struct {
	In    time.Duration // until they are due
	Calls []*orrerypb.ExpectedCalls
}

// Offer changes the executors that a member offers. From the host. Attempts already assigned
// are carried out anyway.
type Offer struct{ Executors []string }

// ExecutorBoot is the initial information for an Executor.
type ExecutorBoot struct {
	Processes []ProcessFound // from its supervisor
	Former    []uint64       // earlier incarnations for which Processes lists every started, unforgotten process

	// The latest incarnations that ran with its data, and this one; nil: it vouches for all.
	Lineage []uint64

	Slots     int      // concurrent attempts; 0: no limit
	Executors []string // offered until an Offer; nil: all
	Server    bool
	Drains    bool   // start as after a Drain
	Start     string // the machine's boot id, unique per boot; "": unknown

	Resources map[string]int64 // that the member has, besides slots
	Watcher   bool             // the member has a Watcher

	DenseCalls bool // Slots is the default: a slot holds 128 calls instead of 32, and no job can keep others out

	RunAs  string            // the users that it runs jobs as, comma-separated; "": the agent's
	OnlySu string            // see [placement.Candidate]
	Tags   map[string]string // until the Roster reports others
	Scoped bool              // as in the last ScopesChanged
}

// overload is the multiple of its capacity that an Executor accepts before it refuses. The
// Dispatcher respects the capacity, but may briefly know too few attempts after a change of leader.
// It also uses spare capacity, which is less than the regular one. More than twice is a bug
// somewhere, which the machine must survive.
const overload = placement.MaxLoad

// fastRetry is the factor by which a member retries faster if it asked for a session before the leader
// had taken over: its attempts are waiting for that session.
const fastRetry = 10

// Executor keeps a member's session with the leader, and runs the attempts assigned to the
// member, each at most once.
//
// The session:
//
//	unleased ──HeartbeatGranted──▶ leased ──lease over, newer leader──▶ unleased
//
// While unleased, every heartbeat requests a session and lists all held attempts. While leased,
// attempts may start. Results are sent in both, until acknowledged.
//
// An attempt, by its fence:
//
//	unknown ──RunAttempt──▶ running ──ProcessEnded──▶ ended ──AttemptDoneAck──▶ acked
//	   │
//	   └──CancelAttempt, refused──▶ barred
//
// Barred and acked fences are remembered until the leader's floor has passed them, so a late
// copy of a RunAttempt never starts one again.
//
// None of this is on the member's disk. An attempt that was passed to the Supervisor is found there
// by the next agent, with its result, or died with the machine. Any other attempt never starts: the
// next agent has another incarnation, and refuses attempts assigned to this one.
type Executor struct {
	env  Env
	sup  Supervisor
	boot ExecutorBoot

	term   uint64 // of the latest known leader
	leader string // "": none heard of yet

	session   uint64        // 0: none granted by this leader
	grantedAt time.Duration // when the heartbeat for the latest grant was sent, by leaseClock
	roundTrip time.Duration // from then until that grant arrived; at least 1
	leaseEnd  time.Duration // end of the lease, by leaseClock
	every     time.Duration // between heartbeats
	seq       uint64        // of the latest heartbeat

	clock       Clock         // the cluster's time
	clockSet    uint64        // see ClockSet.Index
	clockOffset time.Duration // the wall clock's offset, as last reported

	beats    uint64            // number of the current timer
	watching uint64            // hash of the watches
	problems map[string]string // of the Watcher
	lag      lagMeter
	meter    health.Meter
	health   health.State // as last emitted

	draining bool
	drainSeq uint64 // seq of the first heartbeat that reported the drain; 0: none, or it was granted
	stopBeat func()

	attempts map[execution.Fence]*held
	busy     int                        // the cost of those that have not ended
	over     map[execution.Fence]ending // not below floor
	resends  actor.Resends              // of results
	floor    execution.Fence            // lower fences that are not held are over
}

// held is an attempt that was passed to the supervisor.
type held struct {
	run      *orrerypb.RunAttempt // must not be modified
	leased   bool                 // the supervisor ends it when the lease expires
	ending   bool                 // End was called
	ended    bool                 // its result is sent until acknowledged
	reported bool                 // the result was sent at least once
	fresh    bool                 // it was first sent since the last heartbeat
	result   execution.Result
}

// ending says why a fence is over.
type ending uint8

const (
	barred ending = iota // it never started here, and never will
	acked                // its result is in the state
)

// NewExecutor returns the Executor of a member.
func NewExecutor(env Env, sup Supervisor, boot ExecutorBoot) *Executor {
	return &Executor{
		env: env, sup: sup, boot: boot,
		every:    job.ClusterConfig{}.WithDefaults().HeartbeatEvery,
		stopBeat: func() {},
		attempts: make(map[execution.Fence]*held),
		over:     make(map[execution.Fence]ending),
		resends:  make(actor.Resends),
	}
}

// Receive handles one message.
func (x *Executor) Receive(msg any) {
	if x.stale(msg) {
		return
	}
	switch m := msg.(type) {
	case Start:
		x.drain(x.boot.Drains)
		x.recover()
		x.beat()
	case beat:
		x.lag.fired(actor.UptimeOf(x.env))
		x.beat()
	case actor.Resend:
		x.resendResult(m)
	case LeaderHeard:
		x.follow(m.Term, m.Leader)
	case *orrerypb.NotLeader:
		if m.GetTerm() == x.term {
			x.beatIn(x.every / fastRetry)
		} else {
			x.follow(m.GetTerm(), m.GetLeader())
		}
	case Drain:
		x.drain(!m.Undo)
		x.beat()
	case Offer:
		x.boot.Executors = m.Executors
		x.beat()
	case MemberChanged:
		if m.Member.Name == x.env.Self() && m.Member.Incarnation == x.env.Incarnation() && m.Member.Tags != nil {
			x.boot.Tags = m.Member.Tags
		}
	case *orrerypb.HeartbeatGranted:
		x.granted(m)
	case *orrerypb.Watches:
		if m.GetHash() != x.watching && x.boot.Watcher {
			x.env.Send(Address{Actor: WatcherName}, WatchesHeard{m.GetWatches()})
		}
		x.watching = m.GetHash()
	case message.HealthObserved:
		x.observeHealth(m)
	case WatchProblems:
		x.problems = m.ByJob
	case *orrerypb.OfferAttempts:
		if m.GetSession() == x.session && x.hasLease() {
			x.send(&orrerypb.OfferAccepted{
				Term:    x.term,
				Session: x.session,
				Member:  x.env.Self(),
				SentNs:  m.GetSentNs(),
			})
		}
	case *orrerypb.ExpectCalls:
		x.expectCalls(m)
	case *orrerypb.RunAttempt:
		x.runAttempt(m)
	case *orrerypb.CancelAttempt:
		x.cancelAttempt(m)
	case *orrerypb.UpdateAttempt:
		x.updateAttempt(m)
	case *orrerypb.AttemptDoneAck:
		x.acknowledged(execution.Fence(m.GetFence()))
	case ProcessStarted:
		x.meter.Started()
		x.processStarted(m.Fence)
	case ProcessEnded:
		x.processEnded(m)
	default:
		actor.Unexpected(ExecutorName, msg)
	}
}

// drain makes the member offer no executors, or all its executors again.
func (x *Executor) drain(yes bool) {
	switch {
	case !yes:
		x.draining = false
		x.drainSeq = 0
	case !x.draining:
		x.draining = true
		x.drainSeq = x.seq + 1
	}
}

// stale reports whether the message belongs to a past leadership, timer or lease, or is for
// another incarnation of the agent.
func (x *Executor) stale(msg any) bool {
	switch m := msg.(type) {
	case beat:
		return m.n != x.beats
	case actor.Resend:
		return x.resends.Stale(m)
	case LeaderHeard: // the Roster may correct the leader of a term
		return m.Leader == "" || m.Term < x.term || (m.Term == x.term && m.Leader == x.leader)
	case *orrerypb.NotLeader:
		if m.GetTerm() == x.term { // it does not lead yet, or no longer does
			return x.session != 0
		}
		return m.GetTerm() < x.term || m.GetLeader() == ""
	case *orrerypb.HeartbeatGranted:
		return m.GetTerm() != x.term || m.GetIncarnation() != x.env.Incarnation() || x.superseded(m)
	case *orrerypb.RunAttempt:
		return m.GetTerm() != x.term || m.GetAttempt().GetFence() == 0
	case *orrerypb.CancelAttempt:
		return m.GetTerm() != x.term || m.GetAttempt().GetFence() == 0
	case *orrerypb.UpdateAttempt:
		return m.GetTerm() != x.term
	case *orrerypb.OfferAttempts:
		return m.GetTerm() != x.term
	case *orrerypb.ExpectCalls:
		return m.GetTerm() != x.term || m.GetSession() != x.session
	}
	return false
}

// superseded reports whether a later heartbeat was already granted.
func (x *Executor) superseded(m *orrerypb.HeartbeatGranted) bool {
	if time.Duration(m.GetSentNs()) >= x.grantedAt {
		return false
	}
	x.env.Emit(ProbeGrantOvertaken)
	return true
}

// follow switches to a new leader and requests a session immediately. The lease continues: the new
// leader waits the whole of lost_after, counted from after the last grant of the old one.
func (x *Executor) follow(term uint64, leader string) {
	x.term = term
	x.leader = leader
	x.session = 0
	x.beat()
}

// manyHeld is how many attempts make a member busy. Its latest results are then probably on their way into the log, and
// copies would only slow that down.
const manyHeld = 128

// beat sends a heartbeat, and repeats the results that were not acknowledged.
func (x *Executor) beat() {
	x.beatIn(x.every)
	x.updateHealth()
	if x.env.Knob(KnobLeaseByWallClock) {
		x.updateLease()
	}
	if x.leader == "" {
		return
	}
	x.heartbeat()
	defersFresh := x.session != 0 && len(x.attempts) > manyHeld
	for _, fence := range x.fences() {
		h := x.attempts[fence]
		if h.ended && !(defersFresh && h.fresh) {
			x.reportDone(h)
		}
		h.fresh = false
	}
}

// beatIn sets the heartbeat timer.
func (x *Executor) beatIn(d time.Duration) {
	x.stopBeat()
	x.beats++
	x.lag.due = actor.UptimeOf(x.env).Add(d)
	x.stopBeat = x.env.After(d, beat{x.beats})
}

func (x *Executor) heartbeat() {
	x.seq++
	h := &orrerypb.Heartbeat{
		Member:        x.env.Self(),
		Incarnation:   x.env.Incarnation(),
		Term:          x.term,
		Session:       x.session,
		Seq:           x.seq,
		SentNs:        int64(x.leaseClock()),
		GrantedNs:     int64(x.grantedAt),
		RoundTripNs:   int64(x.roundTrip),
		WallNs:        wire.Nanos(x.env.Now()),
		Server:        x.boot.Server,
		Slots:         uint32(x.boot.Slots),
		Executors:     x.boot.Executors,
		ApplyVersion:  store.Version,
		Boot:          x.boot.Start,
		TimeNs:        wire.Nanos(x.clock.At(x.env.Boot())),
		ClockSet:      x.clockSet,
		Resources:     x.boot.Resources,
		Watching:      x.watching,
		WatchProblems: x.problems,
		RunAs:         x.boot.RunAs,
		OnlySu:        x.boot.OnlySu,
		Lags:          x.lag.lags,
		Trouble:       string(x.health.Trouble),
		NoPods:        x.meter.LacksKubernetes(),
		DenseCalls:    x.boot.DenseCalls,

		FormerExecutors: actor.NoExecutor,
	}
	if x.draining {
		h.Executors = actor.NoExecutor
	}
	if !x.hasLease() {
		h.Held = x.inventory()
		h.Session = 0
		h.Inventory = true
		h.Lineage = x.boot.Lineage
	}
	x.send(h)
}

// inventory lists the attempts that run or have ended here.
func (x *Executor) inventory() []*orrerypb.HeldAttempt {
	all := make([]*orrerypb.HeldAttempt, 0, len(x.attempts))
	for _, fence := range x.fences() {
		h := x.attempts[fence]
		all = append(all, &orrerypb.HeldAttempt{Attempt: h.run.GetAttempt(), Ended: h.ended})
	}
	return all
}

// granted accepts a lease. Of several grants, the one for the latest heartbeat counts, in any
// order of arrival. A new session is confirmed immediately: until then, the leader does not know
// that it is heard, and places nothing here.
func (x *Executor) granted(m *orrerypb.HeartbeatGranted) {
	if sent := time.Duration(m.GetSentNs()); sent != x.grantedAt { // not a copy
		x.grantedAt, x.roundTrip = sent, max(1, x.leaseClock()-sent)
	}
	if m.GetLostAfterNs() == 0 { // no lease: the leader only asks whether it is heard
		x.beat()
		return
	}
	opened := !x.hasLease()
	x.session = m.GetSession()
	x.leaseEnd = x.grantedAt + time.Duration(m.GetLostAfterNs()) - job.LeaseMargin
	if every := time.Duration(m.GetHeartbeatEveryNs()); every > 0 {
		x.every = every
	}
	x.updateLease()
	x.adoptTime(m)
	x.advanceFloor(execution.Fence(m.GetFenceFloor()))
	if m.GetScoped() != x.boot.Scoped && !m.GetConverting() {
		x.boot.Scoped = m.GetScoped()
		x.env.Emit(ScopesChanged{x.boot.Scoped})
	}
	if x.drainSeq > 0 && m.GetSeq() >= x.drainSeq {
		x.drainSeq = 0
		x.env.Emit(Drained{})
	}
	if opened {
		x.beat()
	}
}

// advanceFloor forgets the fences that the leader declares over.
func (x *Executor) advanceFloor(floor execution.Fence) {
	if floor > x.floor {
		x.floor = floor
		maps.DeleteFunc(x.over, func(f execution.Fence, _ ending) bool { return f < floor })
	}
}

// leaseClock returns the clock for leases, which cannot be set back.
func (x *Executor) leaseClock() time.Duration {
	if x.env.Knob(KnobLeaseByWallClock) {
		return time.Duration(wire.Nanos(x.env.Now()))
	}
	return x.env.Boot()
}

// updateLease passes the end of the lease to the supervisor, by the boot-time clock.
func (x *Executor) updateLease() {
	until := x.leaseEnd + x.env.Boot() - x.leaseClock()
	if x.env.Knob(KnobIgnoreLease) {
		until += 1000 * time.Hour
	}
	x.sup.SetLease(until)
}

// hasLease reports whether there is an open session with the current leader.
func (x *Executor) hasLease() bool { return x.session != 0 && x.leaseClock() < x.leaseEnd }

// mayStart reports whether the session in m allows a start now.
func (x *Executor) mayStart(m *orrerypb.RunAttempt) bool {
	return m.GetTerm() == x.term && m.GetSession() == x.session && (x.hasLease() || x.env.Knob(KnobIgnoreLease))
}

// send sends a message to the leader's Dispatcher. Without a leader it is dropped; important
// messages are repeated.
func (x *Executor) send(msg any) {
	if x.leader != "" {
		x.env.Send(actor.AddressOn(x.env, x.leader, DispatcherName), msg)
	}
}

// fences returns the held fences, oldest first.
func (x *Executor) fences() []execution.Fence { return slices.Sorted(maps.Keys(x.attempts)) }

// ClockCompared is emitted when the deviation of a member's wall clock from the cluster's time
// has changed.
type ClockCompared struct {
	Ahead time.Duration // negative: it is behind
}

// adoptTime adopts the cluster's time from a grant. It is late by the grant's delay, which is less
// than the round trip since the heartbeat. So a slow grant only counts if the member has no valid
// time from an earlier grant.
func (x *Executor) adoptTime(m *orrerypb.HeartbeatGranted) {
	took := x.leaseClock() - time.Duration(m.GetSentNs())
	if m.GetTimeNs() == 0 || (took > actor.SlowDelivery && x.clock.Known() && x.clockSet == m.GetClockSet()) {
		return
	}
	x.clock = Clock{Wall: wire.Time(m.GetTimeNs()), Boot: x.env.Boot()}
	x.clockSet = m.GetClockSet()
	if x.boot.Server {
		x.env.Send(Address{Actor: StoreName}, ClockHeard{x.clock, x.clockSet})
	}
	if ahead := x.env.Now().Sub(x.clock.Wall); (ahead - x.clockOffset).Abs() >= actor.SlowDelivery {
		x.clockOffset = ahead
		x.env.Emit(ClockCompared{ahead})
	}
}
