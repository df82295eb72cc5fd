package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file contains messages between the actors of one member. They are small values,
// delivered once and in order. A Ref is chosen by the sender and returned in the answer.
//
// The names of message types and their exported fields appear in simulation traces and recordings.

// LeadershipGained activates the actors of a leader. The Store sends it after it has applied
// all entries of earlier terms, and once the cluster's time is known. Only Proposer and
// Dispatcher get it before that: the Dispatcher then finds the time.
type LeadershipGained struct {
	Term     uint64
	Wall     time.Time     // the cluster's time; zero: unknown
	Boot     time.Duration // at the same moment
	LastAt   time.Time     // latest stamp in the state, by earlier leaders
	ClockSet uint64        // see ClockSet.Index
	Config   orrery.ClusterConfig
	Version  uint32 // current version of Apply

	// Silence is how long after the gain a silent member's attempts have certainly ended:
	// LostAfter, or its larger value when the member's lease was granted.
	Silence time.Duration

	Lined, Watches bool // executions are in line for resources; there are watches. See [store.State.Pending]
	Holds          bool // see [store.State.HasHolds]
	Archives       bool // the cluster has an archive

	// Tests has only the holds of test runs; nil: there are none.
	Tests *orrerypb.StateMeta

	// Report has the [store.State.DroppedWrites] for the command that raises the version; nil: there are none. A list
	// here would keep programs from comparing two messages.
	Report *orrerypb.RaiseVersion
}

// LeadershipLost makes the actors of a leader discard everything they know. From the Store.
type LeadershipLost struct{ Term uint64 }

// ClockHeard passes the cluster's time from a grant to a server's Store. From the Executor.
type ClockHeard struct {
	Clock Clock
	Index uint64 // see ClockSet
}

// SetClock asks the Store to give all leader actors a clock. From the Dispatcher.
type SetClock struct {
	Term  uint64
	Clock Clock
}

// StampedAhead tells the Dispatcher that the state has a stamp in the future, which a step of zero corrects.
type StampedAhead struct{ At time.Time }

// ClockSet gives a leader actor the cluster's time. From the Store.
type ClockSet struct {
	Clock Clock
	Index uint64 // of the last entry that set the time; 0: none did
}

// ClockBad and ClockGood are never sent.
//
// Deprecated: the Scheduler has the cluster's time, not a clock that may be wrong.
type (
	ClockBad  struct{ Term uint64 }
	ClockGood struct{ Term uint64 }
)

// Happened carries the events of one applied entry from the Store to the leader's actors on the
// same server.
type Happened struct {
	Index  uint64
	Events []*orrerypb.Event

	Archives bool // the cluster has an archive after the entry
}

// CatalogChanged gives the leader's Scheduler and Dispatcher the calendars and pauses. The Store sends it
// after LeadershipGained unless there never were any, and before anything that follows from a change.
type CatalogChanged struct{ Catalog *store.Catalog }

// Applied reports to the Proposer that one of its entries was applied. From the Store.
type Applied struct {
	Index   uint64
	Seq     uint64              // of the ticket
	Answers []*orrerypb.Answer  // one per command
	Jobs    []*orrerypb.JobView // likewise: the jobs that clients wrote or ran, in their new state; nil: none
}

// Propose asks the Proposer to submit a command. The answer is Proposed.
type Propose struct {
	ReplyTo string // actor
	Ref     uint64
	Term    uint64 // the leadership in which the command was computed
	Command *orrerypb.Command
	More    bool // the sender's next message is a Propose in the same term, which may share the entry
}

// Proposed is the outcome of a command.
type Proposed struct {
	Ref    uint64
	Fate   Fate
	Answer *orrerypb.Answer  // with FateApplied
	Job    *orrerypb.JobView // the job that a client wrote or ran, in its new state; nil: none, or it is gone

	Overloaded bool // of a FireDue: some of its calls have waited for room
}

// Fate is the outcome of a proposal.
type Fate uint8

const (
	FateApplied Fate = iota // it was applied; the answer says what it did
	FateRefused             // it will never be applied
	FateUnknown             // it may have been applied, or still be
)

// FireDue passes the Scheduler's decisions to the Dispatcher, which chooses members and
// proposes them. The answer is Proposed.
type FireDue struct {
	Ref   uint64
	Term  uint64
	At    time.Time // the leader's time of the decision; the command's stamp
	Items []DueItem

	Revision uint64 // of the catalog that the decisions were computed from
}

// DueItem is one job's decision, and what is needed to choose its members.
type DueItem struct {
	Item      *orrerypb.FireItem
	Placement orrery.Placement
	Priority  int    // the highest is placed first
	Start     bool   // one of its fires may start immediately, so it needs members
	Key       uint64 // spreads the choice of members evenly
}

// BurstAhead reports the next instant at which a burst is due: see [store.MinBurst]. From the Scheduler to the
// Dispatcher, once for each.
type BurstAhead struct {
	Term uint64
	At   time.Time
}

// BackoffElapsed reports that a slot's next attempt is due. From the Scheduler to the Dispatcher.
type BackoffElapsed struct {
	Term      uint64
	Execution orrery.ExecutionID
	Slot      int
	N         int // the attempt that failed
}

// LeaderHeard reports the leader to Gateway and Executor. From the Roster. An empty Leader means
// that none is known.
type LeaderHeard struct {
	Term   uint64
	Leader string
}

// WatchesHeard gives the Watcher all triggers that its member must watch. From the Executor, when the list changes.
type WatchesHeard struct{ Watches []*orrerypb.WatchedTrigger }

// WatchProblems tells the Executor what the Watcher cannot do, for its heartbeats. The map must not be modified.
type WatchProblems struct{ ByJob map[string]string }

// MemberStatus is the status of a member according to gossip.
type MemberStatus uint8

const (
	MemberAlive MemberStatus = iota
	MemberSuspect
	MemberFailed
	MemberLeft
)

// Member is what the Roster knows of a member.
type Member struct {
	Name        string
	Incarnation uint64
	Status      MemberStatus
	Server      bool
	Tags        map[string]string // must not be modified
	Remote      orrery.Remote

	life workerLife // of a remote worker, on a server
}

// MemberChanged is sent by the membership port to the Roster, and by the Roster to the
// Dispatcher, Gateway and Executor of its member. Updates of an older incarnation are ignored.
type MemberChanged struct{ Member Member }

// RosterWanted asks the Roster for all members. The answer is RosterRead.
type RosterWanted struct{ ReplyTo string }

// RosterRead lists all members by name. Led is the last known leader other than this member, or
// "".
type RosterRead struct {
	Members []Member
	Led     string
}

// The Store answers queries from the actors of its member. Records in answers are shared and
// must not be modified.

// ReadDue requests what is due: up to Limit jobs and Limit timers, by time. The answer is
// DueRead.
type ReadDue struct {
	ReplyTo string
	Ref     uint64
	Now     time.Time // jobs with a head up to this time
	Timers  store.LeaderTime
	Limit   int

	// Also search behind those jobs for some that do not yield; they come first in the answer.
	Overtake bool

	Searched store.DuePosition // as in the last answer
}

type DueRead struct {
	Ref       uint64
	Jobs      []store.DueJob
	Timers    []store.Timer
	NextDue   time.Time // next due time of the remaining jobs; zero: none
	NextTimer time.Time
	Paused    bool
	Config    orrery.ClusterConfig

	OtherZones bool   // some next due times were computed with zone data other than this server's
	ZoneSet    uint64 // index of the entry that set the cluster's zone

	Walk *store.Walk // jobs to examine because a calendar or pause has changed; nil: none

	Booked []store.BookedJob // jobs with due bookings; NextDue covers bookings too

	Searched store.DuePosition // with Overtake: how far it has got

	// The first whole second from NextDue on, if it is in the future and has a burst; otherwise zero.
	NextBurst time.Time
}

// ReadBurst requests a page of the jobs that are next due at one instant, by uid, after a given one. The answer is
// BurstRead.
type ReadBurst struct {
	ReplyTo string
	Ref     uint64
	At      time.Time
	After   orrery.UID
	Limit   int
}

type BurstRead struct {
	Ref  uint64
	Jobs []store.DueJob
}

// ReadNextDues requests the next due times of a page of jobs, by uid, after a given one. The
// answer is NextDuesRead.
type ReadNextDues struct {
	ReplyTo string
	Ref     uint64
	After   orrery.UID
	Limit   int
}

type NextDuesRead struct {
	Ref  uint64
	Jobs []store.NextDue
	Last orrery.UID // the highest one examined; 0: there are no more
}

// ReadReady requests executions that wait for members, in order, after a given one. The answer
// is ReadyRead.
type ReadReady struct {
	ReplyTo string
	Ref     uint64
	After   orrery.ExecutionID
	Rank    uint32 // of After
	Limit   int
}

type ReadyRead struct {
	Ref        uint64
	Executions []store.JobExecution
}

// ReadOpen requests open executions with assigned attempts, by id, after a given one. The
// answer is OpenRead.
type ReadOpen struct {
	ReplyTo string
	Ref     uint64
	After   orrery.ExecutionID
	Limit   int
	Lined   bool // instead, the executions that are in line for resources; see [store.State.Lined]
}

type OpenRead struct {
	Ref        uint64
	Executions []store.JobExecution
}

// ReadExecutions requests executions by id, open or closed; missing ones are omitted. The
// answer is ExecutionsRead.
type ReadExecutions struct {
	ReplyTo string
	Ref     uint64
	IDs     []orrery.ExecutionID
	Slots   map[orrery.ExecutionID][]int // see [store.State.ExecutionsWith]
}

type ExecutionsRead struct {
	Ref        uint64
	Executions []store.JobExecution
}

// ReadSecrets requests the current sealed values of secrets; see [store.State.Secrets]. The
// answer is SecretsRead.
type ReadSecrets struct {
	ReplyTo string
	Ref     uint64
	Names   []string
	Admin   bool   // for a job written by an admin
	Scope   string // of that job
}

type SecretsRead struct {
	Ref    uint64
	Sealed map[string][]byte // must not be modified
}

// ReadStarts asks which members' boot ids are new to the state, and which jobs run at a boot. The
// answer is StartsRead.
type ReadStarts struct {
	ReplyTo string
	Ref     uint64
	Starts  map[string]string // must not be modified
}

type StartsRead struct {
	Ref    uint64
	News   map[string]bool
	Jobs   []*store.Definition // boot jobs; none without new boot ids or while the schedule is paused
	Noted  []string            // members with a recorded boot id
	Paused bool                // boot jobs wait until scheduling resumes
}

// ReadWatches requests all triggers on files and brokers. The answer is WatchesRead.
type ReadWatches struct {
	ReplyTo string
	Ref     uint64
}

type WatchesRead struct {
	Ref     uint64
	Watches []store.Watched
}

// ReadOutbox requests due chain decisions, in order. The answer is OutboxRead.
type ReadOutbox struct {
	ReplyTo string
	Ref     uint64
	Limit   int
}

type OutboxRead struct {
	Ref  uint64
	Rows []*orrerypb.OutboxRow
}

// ReadNotifications requests rows of the notification outbox, by id, after a given one. The
// answer is NotificationsRead.
type ReadNotifications struct {
	ReplyTo string
	Ref     uint64
	After   uint64
	Limit   int
}

type NotificationsRead struct {
	Ref           uint64
	Notifications []*orrerypb.Notification
}

// ReadRetention requests what the Janitor needs. The answer is RetentionRead.
type ReadRetention struct {
	ReplyTo string
	Ref     uint64
	Now     time.Time
}

type RetentionRead struct {
	Ref    uint64
	Forget *orrerypb.Forget // nil: nothing to do
}

// ReadJob requests the current version of a job. The answer is JobRead.
type ReadJob struct {
	ReplyTo string
	Ref     uint64
	Name    string
	UUID    string           // its hash, instead of Name
	Author  *orrerypb.Author // a job that it may not read counts as missing; nil: it reads all
	Request string           // id of the write that asks; "": none
}

type JobRead struct {
	Ref               uint64
	*store.Definition                     // nil: no such job
	Record            *orrerypb.JobRecord // that of Definition
	State             *orrerypb.JobState
	Paused            bool
	Config            orrery.ClusterConfig
	Catalog           *store.Catalog
	Version           uint32           // current version of Apply
	Done              *orrerypb.Answer // of the request, if it has succeeded before
}

// ReadVersion requests the current version of Apply. The answer is VersionRead.
type ReadVersion struct {
	ReplyTo string
	Ref     uint64
}

type VersionRead struct {
	Ref     uint64
	Version uint32
}

// ReadHash requests the hash of the state, for the Comparer. The answer is HashRead. With Asked, it
// comes once that entry is applied, unless the same member has asked again by then.
type ReadHash struct {
	Asked *orrerypb.AskHash // nil: of the current state
}

type HashRead struct {
	Asked       *orrerypb.AskHash
	Index, Term uint64
	Hash        uint64
	Known       bool // false: the entry was applied too long ago, or in another term

	Compares bool   // all servers can compare their states
	Jobs     int    // in the current state
	Leader   string // according to the log; "": unknown
	Idle     bool   // this server leads the log, but its actors do not
}

// SetDiverged makes the Store stop or resume answering clients and leading. From the Comparer.
type SetDiverged struct{ Diverged bool }

// Read passes on a client's read request. The answer is ReadDone.
type Read struct {
	ReplyTo string
	Ref     uint64
	Request *orrerypb.Request
}

type ReadDone struct {
	Ref      uint64
	Response *orrerypb.Response
}

// Start is the first message to every actor of a member, from its host, once.
type Start struct{}

// Letter wraps a message between actors of a member, or of a timer, with its origin: the Nth
// message that the actor From sent in Step. A recorder wraps and unwraps messages; hosts
// deliver letters like any other message.
type Letter struct {
	Message any
	Step    uint64
	Nth     uint32
	From    uint8
}

// Kinds returns a value of each type that actors receive or emit, and of each type behind an
// interface in their fields, for serialization.
func Kinds() []any {
	return append([]any{
		// Between the actors of a member.
		Start{},
		LeadershipGained{},
		LeadershipLost{},
		Happened{},
		Applied{},
		Propose{},
		Proposed{},
		FireDue{},
		BackoffElapsed{},
		LeaderHeard{},
		MemberChanged{},
		RosterWanted{},
		RosterRead{},
		ClockHeard{},
		SetClock{},
		ClockSet{},
		StampedAhead{},
		Ask{},
		Answered{},
		Drain{},
		ReadDue{},
		DueRead{},
		ReadNextDues{},
		NextDuesRead{},
		ReadReady{},
		ReadyRead{},
		ReadOpen{},
		OpenRead{},
		ReadExecutions{},
		ExecutionsRead{},
		ReadSecrets{},
		SecretsRead{},
		ReadStarts{},
		StartsRead{},
		ReadOutbox{},
		OutboxRead{},
		ReadNotifications{},
		NotificationsRead{},
		ReadRetention{},
		RetentionRead{},
		ReadJob{},
		JobRead{},
		ReadVersion{},
		VersionRead{},
		Read{},
		ReadDone{},
		CatalogChanged{},
		ReadWatches{},
		WatchesRead{},
		WatchesHeard{},
		WatchProblems{},
		ReadHash{},
		HashRead{},
		SetDiverged{},
		BurstAhead{},
		ReadBurst{},
		BurstRead{},
		Withdraw{},
		AbandonRead{},
		readTurn{},
		WorkersChanged{},
		message.MemberForgotten{},
		LinkChanged{},

		// Of the Comparer.
		comparerWake{},
		ChooseState{},
		Rebuilt{},
		Compared{},
		(*orrerypb.AskHash)(nil),
		(*orrerypb.HashKnown)(nil),

		// Their timers.
		beat{},
		chainWake{},
		collected{},
		dispatcherTick{},
		finishTurn{},
		pausesTurn{},
		offerTimer{},
		resend{},
		gatewayAgain{},
		gatewayOverdue{},
		janitorWake{},
		notifierWake{},
		proposeOverdue{},
		rosterAsk{},
		schedulerWake{},
		burstNear{},
		fireOverdue{},
		renewalTurn{},

		// From their ports.
		store.Committed{},
		store.LeadershipGained{},
		store.LeadershipLost{},
		store.LeaderChanged{},
		store.ProposalFailed{},
		store.Verified{},
		store.SnapshotWanted{},
		store.NextChunk{},
		store.Restore{},
		store.DiskDone{},
		ProcessStarted{},
		ProcessEnded{},
		NotifyDone{},
		Offer{},

		// Between members.
		(*orrerypb.Heartbeat)(nil),
		(*orrerypb.HeartbeatGranted)(nil),
		(*orrerypb.NotLeader)(nil),
		(*orrerypb.LeaderKnown)(nil),
		(*orrerypb.AskLeader)(nil),
		(*orrerypb.RunAttempt)(nil),
		(*orrerypb.AttemptStarted)(nil),
		(*orrerypb.AttemptRefused)(nil),
		(*orrerypb.CancelAttempt)(nil),
		(*orrerypb.UpdateAttempt)(nil),
		(*orrerypb.AttemptDone)(nil),
		(*orrerypb.AttemptDoneAck)(nil),
		(*orrerypb.ClientRequest)(nil),
		(*orrerypb.ClientReply)(nil),
		(*orrerypb.Watches)(nil),
		(*orrerypb.OfferAttempts)(nil),
		(*orrerypb.OfferAccepted)(nil),
		(*orrerypb.ExpectCalls)(nil),
		(*orrerypb.CheckRoute)(nil),

		// Emitted events.
		(*orrerypb.Event)(nil),
		Probe(""),
		StateHash{},
		SnapshotRefused{},
		Drained{},
		ScopesChanged{},
		AttemptBegun{},
		AttemptEnded{},
		ScheduleUnreadable{},
		PauseUnreadable{},
		DecisionIgnored{},
		SessionOpened{},
		SessionClosed{},
		ClockCompared{},
		MemberReported{},
		Unwatched{},
		NotificationDropped{},
		CallsExpected{},
		HandingOver{},

		// Handlers of proposals.
		assignsProposed{},
		holdsProposed{},
		expiryProposed{},
		finishProposed{},
		fireProposed{},
		lossesProposed{},
		raiseProposed{},
		startProposed{},
		clockProposed{},
		markProposed{},
		workersProposed{},
		resumeProposed{},
	}, append(watcherKinds(), archiverKinds()...)...)
}
