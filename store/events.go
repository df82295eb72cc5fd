package store

import "github.com/orrery-scheduler/orrery/store/internal/event"

// EventWriteDropped reports a confirmed write of a job that the state lacks, with the time of that
// write. Only servers that replay the write emit it.
const EventWriteDropped = event.WriteDropped

// The kinds of events, a closed list. Besides the fields listed here, each event has an index, its
// position among the events of its entry, and a stamp. An event about a job has the job, uid, version
// and scope, and one about an execution also its cause and its backfill.
const (
	EventJobPut              = event.JobPut
	EventJobDeleted          = event.JobDeleted
	EventJobRenamed          = event.JobRenamed
	EventJobOver             = event.JobOver
	EventJobEnabled          = event.JobEnabled
	EventJobDisabled         = event.JobDisabled
	EventAcknowledged        = event.Acknowledged
	EventDecided             = event.Decided
	EventDueMoved            = event.DueMoved
	EventPassedOver          = event.PassedOver
	EventRanEarly            = event.RanEarly
	EventDueAgain            = event.DueAgain
	EventJobHeld             = event.JobHeld
	EventCalendarPut         = event.CalendarPut
	EventCalendarDeleted     = event.CalendarDeleted
	EventPausePut            = event.PausePut
	EventPauseDeleted        = event.PauseDeleted
	EventResourcePut         = event.ResourcePut
	EventResourceDeleted     = event.ResourceDeleted
	EventScopePut            = event.ScopePut
	EventScopeDeleted        = event.ScopeDeleted
	EventWatchesChanged      = event.WatchesChanged
	EventBooked              = event.Booked
	EventBookingCancelled    = event.BookingCancelled
	EventFileSeen            = event.FileSeen
	EventBookingsDue         = event.BookingsDue
	EventExecutionCreated    = event.ExecutionCreated
	EventExecutionReady      = event.ExecutionReady
	EventLeftLine            = event.LeftLine
	EventExecutionClosed     = event.ExecutionClosed
	EventSkipped             = event.Skipped
	EventCancelling          = event.Cancelling
	EventMissed              = event.Missed
	EventWatched             = event.Watched
	EventSlow                = event.Slow
	EventWaiting             = event.Waiting
	EventReleased            = event.Released
	EventHeld                = event.Held
	EventHoldEnded           = event.HoldEnded
	EventForced              = event.Forced
	EventExecutionUpdated    = event.ExecutionUpdated
	EventBackfillStarted     = event.BackfillStarted
	EventBackfillCancelled   = event.BackfillCancelled
	EventBackfillEnded       = event.BackfillEnded
	EventFinishWatched       = event.FinishWatched
	EventLate                = event.Late
	EventAttemptAssigned     = event.AttemptAssigned
	EventAttemptEnded        = event.AttemptEnded
	EventAttemptLost         = event.AttemptLost
	EventBackoffSet          = event.BackoffSet
	EventSlotDue             = event.SlotDue
	EventSlotsHeld           = event.SlotsHeld
	EventSlotsStopped        = event.SlotsStopped
	EventAttemptWithdrawn    = event.AttemptWithdrawn
	EventAttemptOrphaned     = event.AttemptOrphaned
	EventAttemptFound        = event.AttemptFound
	EventAttemptResumed      = event.AttemptResumed
	EventOutboxAdded         = event.OutboxAdded
	EventOutboxSettled       = event.OutboxSettled
	EventNotificationDropped = event.NotificationDropped
	EventPaused              = event.Paused
	EventUnpaused            = event.Unpaused
	EventWritesPaused        = event.WritesPaused
	EventWritesUnpaused      = event.WritesUnpaused
	EventConfigSet           = event.ConfigSet
	EventClockSet            = event.ClockSet
	EventVersionRaised       = event.VersionRaised
	EventHistoryForgotten    = event.HistoryForgotten
	EventHistoryCleared      = event.HistoryCleared
	EventSecretSet           = event.SecretSet
	EventSecretRemoved       = event.SecretRemoved
	EventTokensRevoked       = event.TokensRevoked
	EventWorkerAdmitted      = event.WorkerAdmitted
	EventWorkerRemoved       = event.WorkerRemoved
	EventCommandPanicked     = event.CommandPanicked
)
