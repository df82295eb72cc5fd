package actors

import (
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// This file contains messages between the actors of one member. They are small values,
// delivered once and in order. A Ref is chosen by the sender and returned in the answer.
//
// The names of message types and their exported fields appear in simulation traces and recordings.
//
// The messages of the Dispatcher are aliases. Package internal/actor declares them, and documents their fields.

// LeadershipGained activates the actors of a leader. The Store sends it after it has applied all entries of earlier
// terms, and once the cluster's time is known. Only the Proposer and the Dispatcher get it while the time is still
// unknown, because the Dispatcher must then find the time.
type LeadershipGained = actor.LeadershipGained

// LeadershipLost makes the actors of a leader discard everything they know. From the Store.
type LeadershipLost = actor.LeadershipLost

// ClockHeard passes the cluster's time from a grant to a server's Store. From the Executor.
type ClockHeard struct {
	Clock Clock
	Index uint64 // see ClockSet
}

// SetClock asks the Store to give a clock to all actors of the leader. From the Dispatcher.
type SetClock = actor.SetClock

// StampedAhead tells the Dispatcher that the state's latest stamp, At, lies in the future. The Dispatcher corrects the
// stamp by proposing to step the time by zero.
type StampedAhead = actor.StampedAhead

// ClockSet gives the cluster's time to an actor of the leader. From the Store.
type ClockSet = actor.ClockSet

// Happened carries the events of one applied entry from the Store to the leader's actors on the same server.
type Happened = actor.Happened

// CatalogChanged gives the calendars and pauses to the leader's Scheduler and Dispatcher. The Store sends it after
// LeadershipGained, unless the catalog was always empty, and after each change, ahead of the events of that change.
type CatalogChanged = actor.CatalogChanged

// Applied reports to the Proposer that one of its entries was applied. From the Store.
type Applied struct {
	Index   uint64
	Seq     uint64              // of the ticket
	Answers []*orrerypb.Answer  // one per command
	Jobs    []*orrerypb.JobView // likewise: the jobs that clients wrote or ran, in their new state; nil: none
}

// Propose asks the Proposer to submit a command to the log. The answer is Proposed.
type Propose = actor.Propose

// Proposed reports the outcome of a Propose or a FireDue.
type Proposed = actor.Proposed

// Fate is the outcome of a proposal.
type Fate = actor.Fate

const (
	FateApplied = actor.FateApplied // the command was applied; the answer says what it did
	FateRefused = actor.FateRefused // the command will never be applied
	FateUnknown = actor.FateUnknown // the command may have been applied, or may be applied later
)

// FireDue passes the Scheduler's decisions to the Dispatcher, which chooses members and proposes the decisions. The
// answer is Proposed.
type FireDue = actor.FireDue

// DueItem is the Scheduler's decision about one job, with what the Dispatcher needs to choose members for the job.
type DueItem = actor.DueItem

// BurstAhead reports the next instant at which many jobs are due together: see [store.MinBurst]. From the Scheduler to
// the Dispatcher, once for each such burst.
type BurstAhead = actor.BurstAhead

// BackoffElapsed reports that a slot's next attempt is due. From the Scheduler to the Dispatcher.
type BackoffElapsed = actor.BackoffElapsed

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

// Member is what the Roster knows of a member.
type Member = actor.Member

// MemberChanged is sent by the membership port to the Roster, and by the Roster to the Dispatcher, Gateway and Executor
// of its member. Updates of an older incarnation are ignored.
type MemberChanged = actor.MemberChanged

// RosterWanted asks the Roster for all members. The answer is RosterRead.
type RosterWanted = actor.RosterWanted

// RosterRead lists all members, sorted by name. Led is the last known leader other than this member, or "".
type RosterRead = actor.RosterRead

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
	Config    job.ClusterConfig

	OtherZones bool   // some next due times were computed with zone data other than this server's
	ZoneSet    uint64 // index of the entry that set the cluster's zone, or has since asked to recompute all next due times

	Walk *store.Walk // jobs to examine because a calendar or pause has changed; nil: none

	Booked []store.BookedJob // jobs with due bookings; NextDue covers bookings too

	Searched store.DuePosition // with Overtake: how far it has got

	// The first whole second from NextDue on, if it is in the future and has a burst; otherwise zero.
	NextBurst time.Time
}

// ReadBurst requests a page of the jobs that are next due at one instant, sorted by uid. The answer is BurstRead.
type ReadBurst = actor.ReadBurst

// BurstRead answers ReadBurst.
type BurstRead = actor.BurstRead

// ReadNextDues requests the next due times of a page of jobs, by uid, after a given one. The
// answer is NextDuesRead.
type ReadNextDues struct {
	ReplyTo string
	Ref     uint64
	After   job.UID
	Limit   int
}

type NextDuesRead struct {
	Ref  uint64
	Jobs []store.NextDue
	Last job.UID // the highest one examined; 0: there are no more
}

// ReadReady requests a page of the executions that wait for members, in the order in which they are served. The answer
// is ReadyRead.
type ReadReady = actor.ReadReady

// ReadyRead answers ReadReady.
type ReadyRead = actor.ReadyRead

// ReadOpen requests a page of the open executions that have assigned attempts, sorted by id. The answer is OpenRead.
type ReadOpen = actor.ReadOpen

// OpenRead answers ReadOpen.
type OpenRead = actor.OpenRead

// ReadExecutions requests open or closed executions by id. The answer is ExecutionsRead.
type ReadExecutions = actor.ReadExecutions

// ExecutionsRead answers ReadExecutions. It omits the executions that do not exist.
type ExecutionsRead = actor.ExecutionsRead

// ReadSecrets requests the current encrypted values of a job's secrets; see [store.State.Secrets]. The answer is
// SecretsRead.
type ReadSecrets = actor.ReadSecrets

// SecretsRead answers ReadSecrets.
type SecretsRead = actor.SecretsRead

// ReadStarts asks which members' boot ids are new to the state, and which jobs run when a machine boots. The answer is
// StartsRead.
type ReadStarts = actor.ReadStarts

// StartsRead answers ReadStarts.
type StartsRead = actor.StartsRead

// ReadWatches requests all triggers on files and brokers. The answer is WatchesRead.
type ReadWatches = actor.ReadWatches

// WatchesRead answers ReadWatches.
type WatchesRead = actor.WatchesRead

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

	// Filling says that the history has a quarter of its limit in bytes, so that a busy minute could exceed the limit.
	Filling bool
}

// ReadJob requests the current version of a job. The answer is JobRead.
type ReadJob = actor.ReadJob

// JobRead answers ReadJob. It has the cluster's settings even if the job does not exist.
type JobRead = actor.JobRead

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

	Jobs   int    // in the current state
	Leader string // according to the log; "": unknown
	Idle   bool   // this server leads the log, but its actors do not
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

// Start is the first message to every actor of a member. The host sends it once.
type Start = actor.Start

// Letter wraps a message between actors of a member, or of a timer, with its origin: the Nth
// message that the actor From sent in Step. A recorder wraps and unwraps messages; hosts
// deliver letters like any other message.
type Letter struct {
	Message any
	Step    uint64
	Nth     uint32
	From    uint8
}
