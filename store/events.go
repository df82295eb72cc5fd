package store

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/notices"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

// The kinds of events, a closed list. Besides the fields listed here, each event has an index, its
// position among the events of its entry, and a stamp. An event about a job has the job, uid, version
// and scope, and one about an execution also its cause and its backfill.
const (
	EventJobPut      = "job_put"      // next
	EventJobDeleted  = "job_deleted"  // reason: over, if no client requested it
	EventJobRenamed  = "job_renamed"  // job is the former name, name the new one; job_put follows
	EventJobOver     = "job_over"     // ephemeral and done; stays for jobs that need it, and is not due
	EventJobEnabled  = "job_enabled"  // next
	EventJobDisabled = "job_disabled" //

	EventAcknowledged = "acknowledged" // a person knows of the job's problems, or has withdrawn that

	// The head due was decided; next, number of fires, and skips: due to skipped_to, reason, name of the pause.
	EventDecided = "decided"

	// The head moved from due to next, because of newer zone data, a new zone of the cluster, or a calendar.
	EventDueMoved = "due_moved"

	// Part of a decision that had fired early: due and cause, or due, skipped_to and reason.
	EventPassedOver = "passed_over"

	// The due times from due to skipped_to have fired, and are ahead again after a step of the time.
	EventRanEarly = "ran_early"

	EventDueAgain = "due_again" // on request, the head moved from due back to next, and early runs are repeated
	EventJobHeld  = "job_held"  // the head due waits until next, for the pause name

	EventCalendarPut     = "calendar_put"     // name, version
	EventCalendarDeleted = "calendar_deleted" // name, version
	EventPausePut        = "pause_put"        // or resumed: name, version
	EventPauseDeleted    = "pause_deleted"    // name, version; reason: over, if no client requested it
	EventResourcePut     = "resource_put"     // name, version
	EventResourceDeleted = "resource_deleted" // name, version
	EventScopePut        = "scope_put"        // name, version
	EventScopeDeleted    = "scope_deleted"    // name, version
	EventWatchesChanged  = "watches_changed"  // triggers on files or brokers, or secrets that they may use

	EventBooked           = "booked"            // name: the key, due; reason: replaced
	EventBookingCancelled = "booking_cancelled" // name: the key
	EventFileSeen         = "file_seen"         // another member has the file of an open execution: member, rank
	EventBookingsDue      = "bookings_due"      // a booking of the job can start at next, which is earlier than before

	EventExecutionCreated = "execution_created" // execution, due, date, parent, root
	EventExecutionReady   = "execution_ready"   // it may start and waits for members: rank; lined, if it uses resources
	EventLeftLine         = "left_line"         // it no longer waits for resources, or for other ones; reason: overlap
	EventExecutionClosed  = "execution_closed"  // outcome, reason, due

	// Closed by policy without starting: reason, due, skipped_to, parent: the blocker, name of the pause, lined.
	EventSkipped = "skipped"

	EventCancelling = "cancelling" // no further attempts: reason; outcome, if it had ended with a lost attempt
	EventMissed     = "missed"     // it did not start in time, and still may: reason, due, skipped_to
	EventWatched    = "watched"    // it started, and is reported if it takes longer than for_ns
	EventSlow       = "slow"       // it takes longer than for_ns

	EventWaiting  = "waiting"  // it waits for other jobs: due, date; reason: unmet, if it had passed them before
	EventReleased = "released" // that wait, or the one for its turn in a backfill, is over: due, date

	// It does not start while its job is paused or disabled: reason, name of the pause.
	EventHeld = "held"

	EventHoldEnded        = "hold_ended"        //
	EventForced           = "forced"            // a person has released it; the end of its wait follows
	EventExecutionUpdated = "execution_updated" // it has no members yet, and follows an edit of its job: version

	EventBackfillStarted   = "backfill_started"   // backfill, its first job, count
	EventBackfillCancelled = "backfill_cancelled" // backfill, its first job
	EventBackfillEnded     = "backfill_ended"     // likewise; all its executions are closed

	EventFinishWatched = "finish_watched" // the job's finish_by is checked at next, or never: date

	// It cannot hold: date, due: the promised time, next: the expected end, reason: the culprit.
	EventLate = "late"

	EventAttemptAssigned = "attempt_assigned" // attempt, member, incarnation
	EventAttemptEnded    = "attempt_ended"    // outcome, reason; late: without any other effect
	EventAttemptLost     = "attempt_lost"     // reason
	EventBackoffSet      = "backoff_set"      // for_ns, of the attempt that ended

	EventSlotDue = "slot_due" // an item or member may start: attempt, with the number 0

	// No further item or member starts: reason, name of the pause; without a reason, they do again. It also reports
	// that the deadline stops or continues, so it may be repeated.
	EventSlotsHeld = "slots_held"

	EventSlotsStopped = "slots_stopped" // stop_after has ended those that had not started

	EventAttemptWithdrawn = "attempt_withdrawn" // it never started, and its slot is placed again: reason
	EventAttemptOrphaned  = "attempt_orphaned"  // another machine has its member's name, and it may still run
	EventAttemptFound     = "attempt_found"     // its own machine has the name again

	// It is no longer lost, and its execution is open: its member is back with it. If that has its result, its end
	// follows.
	EventAttemptResumed = "attempt_resumed"

	EventOutboxAdded   = "outbox_added"   // a chain decision is due: job is the child; parent, root
	EventOutboxSettled = "outbox_settled" // it was carried out: execution, parent, root

	EventNotificationDropped = notices.EventDropped // execution, notification: the outbox was full

	EventPaused           = "paused"          // due times are not fired
	EventUnpaused         = "unpaused"        //
	EventWritesPaused     = "writes_paused"   // jobs are neither created nor changed
	EventWritesUnpaused   = "writes_unpaused" //
	EventConfigSet        = "config_set"
	EventClockSet         = "clock_set"                // the leader's time was set forward by for_ns, or back
	EventVersionRaised    = "version_raised"           // version
	EventHistoryForgotten = "history_forgotten"        // count
	EventHistoryCleared   = "history_cleared"          // count
	EventSecretSet        = secrets.EventSet           // or replaced
	EventSecretRemoved    = secrets.EventRemoved       //
	EventTokensRevoked    = access.EventTokensRevoked  // or logins: count
	EventWorkerAdmitted   = access.EventWorkerAdmitted // member, admission
	EventWorkerRemoved    = access.EventWorkerRemoved  // likewise

	EventCommandPanicked = "command_panicked" // a bug: the command had no effect. reason, and its job or execution
)

// emitJob adds an event about a job.
func (c *transaction) emitJob(j *job, e *orrerypb.Event) {
	e.Job = j.Name
	e.Uid = j.Uid
	e.Version = j.Version
	e.Scope = j.Scope
	c.Emit(e)
}

// emitExecution adds an event about an execution, with its cause, under the version it fired
// under.
func (c *transaction) emitExecution(x *execution, e *orrerypb.Event) {
	e.Job = x.JobName
	e.Uid = x.Uid
	e.Version = x.JobVersion
	e.Execution = x.Id
	e.Cause = x.Cause
	e.Backfill = x.Backfill
	e.Scope = x.Scope
	c.Emit(e)
}

func (c *transaction) emitCreated(x *execution) {
	c.emitExecution(x, &orrerypb.Event{
		Kind:    EventExecutionCreated,
		DueNs:   x.DueNs,
		Date:    x.Date,
		Parent:  x.Parent,
		Root:    x.Root,
		Repairs: x.Repairs,
		Name:    x.Booking,
	})
}

// emitReady begins the wait of a saved execution for members.
func (c *transaction) emitReady(x *execution) {
	if c.Has(feature.ReadyStamp) {
		x.ReadyNs = c.At
	}
	c.emitExecution(x, &orrerypb.Event{
		Kind:  EventExecutionReady,
		Rank:  x.Rank,
		Lined: x.usesResources(),
		Call:  x.isCall(),
	})
}

func (x *execution) isCall() bool { return x.def != nil && orrery.IsCall(x.def.Job.Executor) }

// emitAttempt adds an event about the current or an earlier attempt of a slot.
func (c *transaction) emitAttempt(x *execution, slot int, a *orrerypb.AttemptRecord, e *orrerypb.Event) {
	e.Attempt = &orrerypb.AttemptRef{Execution: x.Id, Slot: uint32(slot), N: a.N, Fence: a.Fence}
	e.Member = a.Member
	e.Admission = a.Admission
	e.Outcome = a.Outcome
	e.Reason = a.Reason
	c.emitExecution(x, e)
}

func (c *transaction) emitClosed(x *execution) {
	e := &orrerypb.Event{
		Kind:    EventExecutionClosed,
		Outcome: x.Outcome,
		Reason:  x.Reason,
		DueNs:   x.DueNs,
		Date:    x.Date,
		Root:    x.Root,
	}
	if x.Outcome == uint32(orrery.OutcomeSkipped) {
		e.Kind = EventSkipped
		e.SkippedToNs = x.SkippedToNs
		e.Parent = x.Blocker
		e.Name = x.Pause
		e.Lined = x.usesResources()
	}
	c.emitExecution(x, e)
}
