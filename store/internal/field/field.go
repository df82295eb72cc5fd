package field

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// Fields of JobState, the part of a job that changes as the job runs.
var (
	StateName        = peek.FieldOf((*orrerypb.JobState)(nil), "name")
	StateVersion     = peek.FieldOf((*orrerypb.JobState)(nil), "version")
	StateDisabled    = peek.FieldOf((*orrerypb.JobState)(nil), "disabled")
	StateDeleted     = peek.FieldOf((*orrerypb.JobState)(nil), "deleted")
	StateNext        = peek.FieldOf((*orrerypb.JobState)(nil), "next_ns")
	StatePausedUntil = peek.FieldOf((*orrerypb.JobState)(nil), "paused_until_ns")
	StateSuccesses   = peek.FieldOf((*orrerypb.JobState)(nil), "success_count")
	StateErrors      = peek.FieldOf((*orrerypb.JobState)(nil), "error_count")
	StateLastSuccess = peek.FieldOf((*orrerypb.JobState)(nil), "last_success_ns")
	StateLastError   = peek.FieldOf((*orrerypb.JobState)(nil), "last_error_ns")
	StateLastOutcome = peek.FieldOf((*orrerypb.JobState)(nil), "last_outcome")
	StateLastSkip    = peek.FieldOf((*orrerypb.JobState)(nil), "last_skip_ns")
	StateOpen        = peek.FieldOf((*orrerypb.JobState)(nil), "open")
	StateScope       = peek.FieldOf((*orrerypb.JobState)(nil), "scope")
	StatePartly      = peek.FieldOf((*orrerypb.JobState)(nil), "partly")
	StateCut         = peek.FieldOf((*orrerypb.JobState)(nil), "cut")

	StateLate            = peek.FieldOf((*orrerypb.JobState)(nil), "late")
	StatePausedAfter     = peek.FieldOf((*orrerypb.JobState)(nil), "paused_after")
	StateBookingsFailed  = peek.FieldOf((*orrerypb.JobState)(nil), "bookings_failed")
	StateAcknowledgement = peek.FieldOf((*orrerypb.JobState)(nil), "acknowledgement")
	StateUndone          = peek.FieldOf((*orrerypb.JobState)(nil), "undone")
	StateUndoneDropped   = peek.FieldOf((*orrerypb.JobState)(nil), "undone_dropped")
)

// Fields of Undone, the record of work that a job has not done.
var (
	UndoneMissed  = peek.FieldOf((*orrerypb.Undone)(nil), "missed")
	UndoneSubject = peek.FieldOf((*orrerypb.Undone)(nil), "subject")
	UndoneBooking = peek.FieldOf((*orrerypb.Undone)(nil), "booking")
	UndoneChained = peek.FieldOf((*orrerypb.Undone)(nil), "chained")
	UndoneSince   = peek.FieldOf((*orrerypb.Undone)(nil), "since_ns")
	UndoneFormer  = peek.FieldOf((*orrerypb.Undone)(nil), "former")
	UndoneReason  = peek.FieldOf((*orrerypb.Undone)(nil), "reason")
	UndoneBehind  = peek.FieldOf((*orrerypb.Undone)(nil), "behind")
	UndoneInput   = peek.FieldOf((*orrerypb.Undone)(nil), "input")
)

// Fields of JobRecord, one stored version of a job.
var (
	RecordVersion = peek.FieldOf((*orrerypb.JobRecord)(nil), "version")
	RecordJob     = peek.FieldOf((*orrerypb.JobRecord)(nil), "job")
	RecordCreated = peek.FieldOf((*orrerypb.JobRecord)(nil), "created_ns")
)

// Fields of Job, the definition that a JobRecord contains.
var (
	JobName        = peek.FieldOf((*orrerypb.Job)(nil), "name")
	JobDisplayName = peek.FieldOf((*orrerypb.Job)(nil), "display_name")
	JobDescription = peek.FieldOf((*orrerypb.Job)(nil), "description")
	JobSchedule    = peek.FieldOf((*orrerypb.Job)(nil), "schedule")
	JobOwner       = peek.FieldOf((*orrerypb.Job)(nil), "owner")
	JobExecutor    = peek.FieldOf((*orrerypb.Job)(nil), "executor")
	JobOptions     = peek.FieldOf((*orrerypb.Job)(nil), "executor_config")
	JobMetadata    = peek.FieldOf((*orrerypb.Job)(nil), "metadata")
	JobNeeds       = peek.FieldOf((*orrerypb.Job)(nil), "needs")
	JobLabels      = peek.FieldOf((*orrerypb.Job)(nil), "labels")
	JobPriority    = peek.FieldOf((*orrerypb.Job)(nil), "priority")
)

// Fields of ExecutionRecord.
var (
	ExecutionJob            = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "job_name")
	ExecutionDue            = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "due_ns")
	ExecutionCreated        = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "created_ns")
	ExecutionState          = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "state")
	ExecutionVersion        = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "job_version")
	ExecutionOutcome        = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "outcome")
	ExecutionStarted        = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "started_ns")
	ExecutionClosed         = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "closed_ns")
	ExecutionTook           = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "took_ns")
	ExecutionSlots          = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "slots")
	ExecutionCause          = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "cause")
	ExecutionReason         = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "reason")
	ExecutionSkips          = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "skips")
	ExecutionScope          = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "scope")
	ExecutionProgress       = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "progress")
	ExecutionRepairs        = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "repairs")
	ExecutionRerun          = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "rerun")
	ExecutionCarried        = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "carried")
	ExecutionOthers         = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "others")
	ExecutionDate           = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "date")
	ExecutionBooking        = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "booking")
	ExecutionRepairsBooking = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "repairs_booking")
	ExecutionAuthor         = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "author")
	ExecutionUID            = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "uid")
	ExecutionMissed         = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "missed")
)

// Fields of the messages that are nested in an ExecutionRecord.
var (
	SlotN         = peek.FieldOf((*orrerypb.SlotRecord)(nil), "n")
	SlotAttempts  = peek.FieldOf((*orrerypb.SlotRecord)(nil), "attempts")
	AttemptMember = peek.FieldOf((*orrerypb.AttemptRecord)(nil), "member")
	ItemText      = peek.FieldOf((*orrerypb.Item)(nil), "text")
	AuthorWho     = peek.FieldOf((*orrerypb.Author)(nil), "who")
)

// Fields of the records of chains, bookings and the audit log.
var (
	TreeOpen         = peek.FieldOf((*orrerypb.TreeRecord)(nil), "open")
	TreeTables       = peek.FieldOf((*orrerypb.TreeRecord)(nil), "tables")
	BookingExecution = peek.FieldOf((*orrerypb.Booking)(nil), "execution")
	BookingOutcome   = peek.FieldOf((*orrerypb.Booking)(nil), "outcome")
)
