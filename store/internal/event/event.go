package event

import (
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

// Events about jobs and their due times.
const (
	// JobPut reports that a job was created or updated. NextNs is the job's next due time.
	JobPut = "job_put"

	// JobDeleted reports that a job was deleted. Reason is "over" if no client requested the deletion.
	JobDeleted = "job_deleted"

	// JobRenamed reports that a job has a new name. Job is the former name, and Name is the new name. JobPut follows.
	JobRenamed = "job_renamed"

	// JobOver reports that an ephemeral job is done. The job is not due any more, but stays for the jobs that need it.
	JobOver = "job_over"

	// JobEnabled reports that a job was enabled. NextNs is the job's next due time.
	JobEnabled = "job_enabled"

	// JobDisabled reports that a job was disabled.
	JobDisabled = "job_disabled"

	// Acknowledged reports that a person has acknowledged a job's problems, has withdrawn the acknowledgement, or has
	// dismissed undone work.
	Acknowledged = "acknowledged"

	// Decided reports that due times of a job were fired or skipped. Count is the number of fires, and NextNs is the
	// next due time. Skipped due times span DueNs to SkippedToNs, with a Reason and, if a pause caused the skip, the
	// pause's Name.
	Decided = "decided"

	// DueMoved reports that a job's next due time has moved from DueNs to NextNs, because the time zone data, the
	// cluster's time zone or a calendar has changed.
	DueMoved = "due_moved"

	// PassedOver reports that part of a decision was ignored, because its due times had already fired while the
	// cluster's time was ahead. An ignored fire has DueNs and Cause. An ignored skip has DueNs, SkippedToNs and Reason.
	PassedOver = "passed_over"

	// RanEarly reports that the due times from DueNs to SkippedToNs have fired, but lie in the future again because the
	// cluster's time has stepped back.
	RanEarly = "ran_early"

	// DueAgain reports that a user has asked to repeat the runs that started early. The job's next due time has moved
	// from DueNs back to NextNs.
	DueAgain = "due_again"

	// JobHeld reports that the pause called Name postpones the decision about a job's due time DueNs until NextNs.
	JobHeld = "job_held"
)

// Events about calendars, pauses, resources and scopes. Name and Version identify the definition.
const (
	CalendarPut     = "calendar_put"
	CalendarDeleted = "calendar_deleted"
	PausePut        = "pause_put"     // also emitted when a pause is resumed
	PauseDeleted    = "pause_deleted" // Reason is "over" if no client requested the deletion
	ResourcePut     = "resource_put"
	ResourceDeleted = "resource_deleted"
	ScopePut        = "scope_put"
	ScopeDeleted    = "scope_deleted"
)

// Events about triggers and bookings.
const (
	// WatchesChanged reports a change of the triggers on files or brokers, or of a secret that such triggers may use.
	WatchesChanged = "watches_changed"

	// Booked reports a booking with the key Name for the time DueNs. Reason is "replaced" if it replaces an earlier
	// booking.
	Booked = "booked"

	// BookingCancelled reports that the booking with the key Name was cancelled.
	BookingCancelled = "booking_cancelled"

	// FileSeen reports that another Member has seen the file that triggered an open execution, and so can run the
	// execution. The event has the execution's Rank.
	FileSeen = "file_seen"

	// BookingsDue reports that the Scheduler must examine a job's bookings at NextNs, which is earlier than planned.
	BookingsDue = "bookings_due"
)

// Events about executions.
const (
	// ExecutionCreated reports a new execution, with its DueNs, Date, Parent and Root.
	ExecutionCreated = "execution_created"

	// ExecutionReady reports that an execution may start, and waits for members. Rank orders the waiting executions,
	// and Lined says that the execution also needs resources.
	ExecutionReady = "execution_ready"

	// LeftLine reports that an execution no longer waits for the resources that it waited for. Reason is "overlap" if
	// the overlap policy has made the execution wait for its own job again.
	LeftLine = "left_line"

	// ExecutionClosed reports the end of an execution that was not skipped, with its Outcome, Reason and DueNs.
	ExecutionClosed = "execution_closed"

	// Skipped reports that an execution was closed without starting, for a Reason. A skipped span of due times reaches
	// from DueNs to SkippedToNs. Parent is the execution that was in the way, and Name is the pause that caused the
	// skip. Lined says that the execution needed resources.
	Skipped = "skipped"

	// Cancelling reports that an execution, or the slot in Attempt, gets no further attempts, for a Reason. Outcome is
	// set if the execution had already ended with a lost attempt.
	Cancelling = "cancelling"

	// Missed reports that an execution did not start in time, although it may still start. The event has Reason, DueNs
	// and SkippedToNs.
	Missed = "missed"

	// Watched reports that an execution has started, and will count as slow if it takes longer than ForNs.
	Watched = "watched"

	// Slow reports that an execution has been running for longer than ForNs.
	Slow = "slow"

	// Waiting reports that an execution, with DueNs and Date, waits for the jobs in its wait_for. Reason is "unmet" if
	// the execution had already passed wait_for and must wait again.
	Waiting = "waiting"

	// Released reports that an execution, with DueNs and Date, no longer waits for other jobs or for its turn in a
	// backfill.
	Released = "released"

	// Held reports that an execution cannot start while its job is paused or disabled. Reason says which applies, and
	// Name is the pause.
	Held = "held"

	// HoldEnded reports the end of the wait that Held has reported.
	HoldEnded = "hold_ended"

	// Forced reports that a person has released a waiting execution. The event for the end of the wait follows.
	Forced = "forced"

	// ExecutionUpdated reports that an execution that has no members yet has switched to a new Version of its job.
	ExecutionUpdated = "execution_updated"
)

// Events about backfills. Backfill is the id of the backfill, and Job is its first job.
const (
	// BackfillStarted reports a new backfill, with the number of its open executions in Count.
	BackfillStarted = "backfill_started"

	// BackfillCancelled reports that a backfill was cancelled.
	BackfillCancelled = "backfill_cancelled"

	// BackfillEnded reports that all executions of a backfill are closed.
	BackfillEnded = "backfill_ended"
)

// Events about finish_by, the time by which a job promises to have finished.
const (
	// FinishWatched reports that a job's finish_by for Date will be checked at NextNs, or never if NextNs is 0.
	FinishWatched = "finish_watched"

	// Late reports that a job is not expected to meet its finish_by for Date. DueNs is the promised time, NextNs is the
	// expected end, and Reason names the job that causes the delay.
	Late = "late"
)

// Events about slots and their attempts. Attempt identifies the attempt, if the event is about a single slot.
const (
	// AttemptAssigned reports a new attempt, with the Member and Incarnation that will run it.
	AttemptAssigned = "attempt_assigned"

	// AttemptEnded reports the Outcome and Reason of an attempt. Late says that the result arrived too late to have any
	// other effect.
	AttemptEnded = "attempt_ended"

	// AttemptLost reports that nobody knows how an attempt ended, for a Reason.
	AttemptLost = "attempt_lost"

	// BackoffSet reports that a slot waits for the duration ForNs before its retry. Attempt is the attempt that ended.
	BackoffSet = "backoff_set"

	// SlotDue reports that a slot of a fan-out may start. The slot has no attempt yet, so Attempt has the number 0.
	SlotDue = "slot_due"

	// SlotsHeld reports that no further slot of a fan-out starts, with a Reason and the Name of the pause. Without a
	// Reason, it reports that slots start again. The event may be repeated, because it is also emitted when the hold
	// stops or restarts the clock of the execution's deadline.
	SlotsHeld = "slots_held"

	// SlotsStopped reports that stop_after has ended the slots that had not started.
	SlotsStopped = "slots_stopped"

	// AttemptWithdrawn reports that an attempt never started, for a Reason. The attempt's slot is placed again.
	AttemptWithdrawn = "attempt_withdrawn"

	// AttemptOrphaned reports that another machine has taken the name of an attempt's member. The attempt may still be
	// running on the original machine.
	AttemptOrphaned = "attempt_orphaned"

	// AttemptFound reports that the machine of an orphaned attempt has its member name again.
	AttemptFound = "attempt_found"

	// AttemptResumed reports that a member has come back with an attempt that was considered lost, and that the
	// execution is open. If the member already has the attempt's result, AttemptEnded follows.
	AttemptResumed = "attempt_resumed"
)

// Events about outboxes, which store the effects that the leader has yet to carry out.
const (
	// OutboxAdded reports that the leader must carry out a decision about the child Job of a chain, after the execution
	// Parent has ended. Root is the first execution of the chain.
	OutboxAdded = "outbox_added"

	// OutboxSettled reports that a decision about a child job was carried out. The event has Execution, Parent and
	// Root.
	OutboxSettled = "outbox_settled"

	// NotificationDropped reports that a Notification about an Execution was dropped, because the outbox was full.
	NotificationDropped = notices.EventDropped
)

// Events about the whole cluster.
const (
	Paused           = "paused"                 // the cluster fires no due times
	Unpaused         = "unpaused"               // the cluster fires due times again
	WritesPaused     = "writes_paused"          // jobs are neither created nor changed
	WritesUnpaused   = "writes_unpaused"        // jobs can be written again
	ConfigSet        = "config_set"             // the cluster's settings have changed
	ClockSet         = "clock_set"              // the leader's time has stepped by ForNs, forward or back
	VersionRaised    = "version_raised"         // the state follows the rules of a newer Version
	HistoryForgotten = "history_forgotten"      // retention has dropped Count executions
	HistoryCleared   = "history_cleared"        // a user has cleared Count executions from the history of a job
	SecretSet        = secrets.EventSet         // a secret was created or replaced
	SecretRemoved    = secrets.EventRemoved     // a secret was removed
	TokensRevoked    = auth.EventTokensRevoked  // Count tokens or logins were revoked
	WorkerAdmitted   = auth.EventWorkerAdmitted // the remote worker Member was admitted; has Admission
	WorkerRemoved    = auth.EventWorkerRemoved  // the remote worker Member was removed; has Admission

	// CommandPanicked reports a bug: a command has panicked, and had no effect. Reason describes the panic, and the
	// event names the command's job or execution.
	CommandPanicked = "command_panicked"
)
