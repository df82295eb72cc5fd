package store

import "github.com/orrery-scheduler/orrery/store/internal/event"

// The values of Event.kind.
//
// Every event has the index of its log entry, its position among the events of that entry, and a timestamp. An event
// about a job also has the job's name, uid, version and scope, and an event about an execution has the execution's
// cause and backfill. The constants of package event describe each kind and its further fields.
const (
	// Jobs.
	EventJobPut       = event.JobPut
	EventJobDeleted   = event.JobDeleted
	EventJobRenamed   = event.JobRenamed
	EventJobOver      = event.JobOver
	EventJobEnabled   = event.JobEnabled
	EventJobDisabled  = event.JobDisabled
	EventAcknowledged = event.Acknowledged

	// Due times.
	EventDecided    = event.Decided
	EventDueMoved   = event.DueMoved
	EventPassedOver = event.PassedOver
	EventRanEarly   = event.RanEarly
	EventDueAgain   = event.DueAgain
	EventJobHeld    = event.JobHeld

	// Named definitions.
	EventCalendarPut     = event.CalendarPut
	EventCalendarDeleted = event.CalendarDeleted
	EventPausePut        = event.PausePut
	EventPauseDeleted    = event.PauseDeleted
	EventResourcePut     = event.ResourcePut
	EventResourceDeleted = event.ResourceDeleted
	EventScopePut        = event.ScopePut
	EventScopeDeleted    = event.ScopeDeleted

	// Triggers and bookings.
	EventWatchesChanged   = event.WatchesChanged
	EventBooked           = event.Booked
	EventBookingCancelled = event.BookingCancelled
	EventFileSeen         = event.FileSeen
	EventBookingsDue      = event.BookingsDue

	// Executions.
	EventExecutionCreated = event.ExecutionCreated
	EventExecutionReady   = event.ExecutionReady
	EventLeftLine         = event.LeftLine
	EventExecutionClosed  = event.ExecutionClosed
	EventSkipped          = event.Skipped
	EventCancelling       = event.Cancelling
	EventMissed           = event.Missed
	EventWatched          = event.Watched
	EventSlow             = event.Slow
	EventWaiting          = event.Waiting
	EventReleased         = event.Released
	EventHeld             = event.Held
	EventHoldEnded        = event.HoldEnded
	EventForced           = event.Forced
	EventExecutionUpdated = event.ExecutionUpdated

	// Backfills.
	EventBackfillStarted   = event.BackfillStarted
	EventBackfillCancelled = event.BackfillCancelled
	EventBackfillEnded     = event.BackfillEnded

	// The finish_by of a job.
	EventFinishWatched = event.FinishWatched
	EventLate          = event.Late

	// Attempts, and the slots of an execution: one for each item or member.
	EventAttemptAssigned  = event.AttemptAssigned
	EventAttemptEnded     = event.AttemptEnded
	EventAttemptLost      = event.AttemptLost
	EventBackoffSet       = event.BackoffSet
	EventSlotDue          = event.SlotDue
	EventSlotsHeld        = event.SlotsHeld
	EventSlotsStopped     = event.SlotsStopped
	EventAttemptWithdrawn = event.AttemptWithdrawn
	EventAttemptOrphaned  = event.AttemptOrphaned
	EventAttemptFound     = event.AttemptFound
	EventAttemptResumed   = event.AttemptResumed

	// Pending chain decisions and notifications.
	EventOutboxAdded         = event.OutboxAdded
	EventOutboxSettled       = event.OutboxSettled
	EventNotificationDropped = event.NotificationDropped

	// The cluster and its history.
	EventPaused           = event.Paused
	EventUnpaused         = event.Unpaused
	EventWritesPaused     = event.WritesPaused
	EventWritesUnpaused   = event.WritesUnpaused
	EventConfigSet        = event.ConfigSet
	EventClockSet         = event.ClockSet
	EventVersionRaised    = event.VersionRaised
	EventHistoryForgotten = event.HistoryForgotten
	EventHistoryCleared   = event.HistoryCleared

	// Secrets, tokens and remote workers.
	EventSecretSet      = event.SecretSet
	EventSecretRemoved  = event.SecretRemoved
	EventTokensRevoked  = event.TokensRevoked
	EventWorkerAdmitted = event.WorkerAdmitted
	EventWorkerRemoved  = event.WorkerRemoved

	// A command hit a bug, and had no effect.
	EventCommandPanicked = event.CommandPanicked
)
