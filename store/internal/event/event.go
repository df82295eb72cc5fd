package event

import (
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

// WriteDropped reports a confirmed write of a job that the state lacks, with the time of that
// write. Only servers that replay the write emit it.
const WriteDropped = "write_dropped"

// The kinds of events, a closed list. Besides the fields listed here, each event has an index, its
// position among the events of its entry, and a stamp. An event about a job has the job, uid, version
// and scope, and one about an execution also its cause and its backfill.
const (
	JobPut      = "job_put"      // next
	JobDeleted  = "job_deleted"  // reason: over, if no client requested it
	JobRenamed  = "job_renamed"  // job is the former name, name the new one; job_put follows
	JobOver     = "job_over"     // ephemeral and done; stays for jobs that need it, and is not due
	JobEnabled  = "job_enabled"  // next
	JobDisabled = "job_disabled" //

	Acknowledged = "acknowledged" // a person knows of the job's problems, or has withdrawn that

	// The head due was decided; next, number of fires, and skips: due to skipped_to, reason, name of the pause.
	Decided = "decided"

	// The head moved from due to next, because of newer zone data, a new zone of the cluster, or a calendar.
	DueMoved = "due_moved"

	// Part of a decision that had fired early: due and cause, or due, skipped_to and reason.
	PassedOver = "passed_over"

	// The due times from due to skipped_to have fired, and are ahead again after a step of the time.
	RanEarly = "ran_early"

	DueAgain = "due_again" // on request, the head moved from due back to next, and early runs are repeated
	JobHeld  = "job_held"  // the head due waits until next, for the pause name

	CalendarPut     = "calendar_put"     // name, version
	CalendarDeleted = "calendar_deleted" // name, version
	PausePut        = "pause_put"        // or resumed: name, version
	PauseDeleted    = "pause_deleted"    // name, version; reason: over, if no client requested it
	ResourcePut     = "resource_put"     // name, version
	ResourceDeleted = "resource_deleted" // name, version
	ScopePut        = "scope_put"        // name, version
	ScopeDeleted    = "scope_deleted"    // name, version
	WatchesChanged  = "watches_changed"  // triggers on files or brokers, or secrets that they may use

	Booked           = "booked"            // name: the key, due; reason: replaced
	BookingCancelled = "booking_cancelled" // name: the key
	FileSeen         = "file_seen"         // another member has the file of an open execution: member, rank
	BookingsDue      = "bookings_due"      // a booking of the job can start at next, which is earlier than before

	ExecutionCreated = "execution_created" // execution, due, date, parent, root
	ExecutionReady   = "execution_ready"   // it may start and waits for members: rank; lined, if it uses resources
	LeftLine         = "left_line"         // it no longer waits for resources, or for other ones; reason: overlap
	ExecutionClosed  = "execution_closed"  // outcome, reason, due

	// Closed by policy without starting: reason, due, skipped_to, parent: the blocker, name of the pause, lined.
	Skipped = "skipped"

	Cancelling = "cancelling" // no further attempts: reason; outcome, if it had ended with a lost attempt
	Missed     = "missed"     // it did not start in time, and still may: reason, due, skipped_to
	Watched    = "watched"    // it started, and is reported if it takes longer than for_ns
	Slow       = "slow"       // it takes longer than for_ns

	Waiting  = "waiting"  // it waits for other jobs: due, date; reason: unmet, if it had passed them before
	Released = "released" // that wait, or the one for its turn in a backfill, is over: due, date

	// It does not start while its job is paused or disabled: reason, name of the pause.
	Held = "held"

	HoldEnded        = "hold_ended"        //
	Forced           = "forced"            // a person has released it; the end of its wait follows
	ExecutionUpdated = "execution_updated" // it has no members yet, and follows an edit of its job: version

	BackfillStarted   = "backfill_started"   // backfill, its first job, count
	BackfillCancelled = "backfill_cancelled" // backfill, its first job
	BackfillEnded     = "backfill_ended"     // likewise; all its executions are closed

	FinishWatched = "finish_watched" // the job's finish_by is checked at next, or never: date

	// It cannot hold: date, due: the promised time, next: the expected end, reason: the culprit.
	Late = "late"

	AttemptAssigned = "attempt_assigned" // attempt, member, incarnation
	AttemptEnded    = "attempt_ended"    // outcome, reason; late: without any other effect
	AttemptLost     = "attempt_lost"     // reason
	BackoffSet      = "backoff_set"      // for_ns, of the attempt that ended

	SlotDue = "slot_due" // an item or member may start: attempt, with the number 0

	// No further item or member starts: reason, name of the pause; without a reason, they do again. It also reports
	// that the deadline stops or continues, so it may be repeated.
	SlotsHeld = "slots_held"

	SlotsStopped = "slots_stopped" // stop_after has ended those that had not started

	AttemptWithdrawn = "attempt_withdrawn" // it never started, and its slot is placed again: reason
	AttemptOrphaned  = "attempt_orphaned"  // another machine has its member's name, and it may still run
	AttemptFound     = "attempt_found"     // its own machine has the name again

	// It is no longer lost, and its execution is open: its member is back with it. If that has its result, its end
	// follows.
	AttemptResumed = "attempt_resumed"

	OutboxAdded   = "outbox_added"   // a chain decision is due: job is the child; parent, root
	OutboxSettled = "outbox_settled" // it was carried out: execution, parent, root

	NotificationDropped = notices.EventDropped // execution, notification: the outbox was full

	Paused           = "paused"          // due times are not fired
	Unpaused         = "unpaused"        //
	WritesPaused     = "writes_paused"   // jobs are neither created nor changed
	WritesUnpaused   = "writes_unpaused" //
	ConfigSet        = "config_set"
	ClockSet         = "clock_set"                // the leader's time was set forward by for_ns, or back
	VersionRaised    = "version_raised"           // version
	HistoryForgotten = "history_forgotten"        // count
	HistoryCleared   = "history_cleared"          // count
	SecretSet        = secrets.EventSet           // or replaced
	SecretRemoved    = secrets.EventRemoved       //
	TokensRevoked    = access.EventTokensRevoked  // or logins: count
	WorkerAdmitted   = access.EventWorkerAdmitted // member, admission
	WorkerRemoved    = access.EventWorkerRemoved  // likewise

	CommandPanicked = "command_panicked" // a bug: the command had no effect. reason, and its job or execution
)
