package store

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
)

// The fields that lists filter and sort by, without decoding their records.
var (
	stateName        = peek.FieldOf((*orrerypb.JobState)(nil), "name")
	stateVersion     = peek.FieldOf((*orrerypb.JobState)(nil), "version")
	stateDisabled    = peek.FieldOf((*orrerypb.JobState)(nil), "disabled")
	stateDeleted     = peek.FieldOf((*orrerypb.JobState)(nil), "deleted")
	stateNext        = peek.FieldOf((*orrerypb.JobState)(nil), "next_ns")
	statePausedUntil = peek.FieldOf((*orrerypb.JobState)(nil), "paused_until_ns")
	stateSuccesses   = peek.FieldOf((*orrerypb.JobState)(nil), "success_count")
	stateErrors      = peek.FieldOf((*orrerypb.JobState)(nil), "error_count")
	stateLastSuccess = peek.FieldOf((*orrerypb.JobState)(nil), "last_success_ns")
	stateLastError   = peek.FieldOf((*orrerypb.JobState)(nil), "last_error_ns")
	stateLastOutcome = peek.FieldOf((*orrerypb.JobState)(nil), "last_outcome")
	stateLastSkip    = peek.FieldOf((*orrerypb.JobState)(nil), "last_skip_ns")
	stateOpen        = peek.FieldOf((*orrerypb.JobState)(nil), "open")
	stateScope       = peek.FieldOf((*orrerypb.JobState)(nil), "scope")
	statePartly      = peek.FieldOf((*orrerypb.JobState)(nil), "partly")

	treeOpen = peek.FieldOf((*orrerypb.TreeRecord)(nil), "open")

	recordJob      = peek.FieldOf((*orrerypb.JobRecord)(nil), "job")
	recordCreated  = peek.FieldOf((*orrerypb.JobRecord)(nil), "created_ns")
	jobName        = peek.FieldOf((*orrerypb.Job)(nil), "name")
	jobDisplayName = peek.FieldOf((*orrerypb.Job)(nil), "display_name")
	jobDescription = peek.FieldOf((*orrerypb.Job)(nil), "description")
	jobSchedule    = peek.FieldOf((*orrerypb.Job)(nil), "schedule")
	jobOwner       = peek.FieldOf((*orrerypb.Job)(nil), "owner")
	jobExecutor    = peek.FieldOf((*orrerypb.Job)(nil), "executor")
	jobOptions     = peek.FieldOf((*orrerypb.Job)(nil), "executor_config")
	jobMetadata    = peek.FieldOf((*orrerypb.Job)(nil), "metadata")
	jobNeeds       = peek.FieldOf((*orrerypb.Job)(nil), "needs")
	jobLabels      = peek.FieldOf((*orrerypb.Job)(nil), "labels")

	executionJob     = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "job_name")
	executionDue     = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "due_ns")
	executionCreated = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "created_ns")
	executionState   = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "state")
	executionOutcome = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "outcome")
	executionStarted = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "started_ns")
	executionClosed  = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "closed_ns")
	executionTook    = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "took_ns")
	executionSlots   = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "slots")
	executionCause   = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "cause")
	executionReason  = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "reason")
	executionSkips   = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "skips")
	executionScope   = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "scope")
	slotN            = peek.FieldOf((*orrerypb.SlotRecord)(nil), "n")
	slotAttempts     = peek.FieldOf((*orrerypb.SlotRecord)(nil), "attempts")
	attemptMember    = peek.FieldOf((*orrerypb.AttemptRecord)(nil), "member")

	executionProgress = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "progress")
	executionRerun    = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "rerun")
	executionCarried  = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "carried")
	itemText          = peek.FieldOf((*orrerypb.Item)(nil), "text")

	executionDate           = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "date")
	executionBooking        = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "booking")
	executionRepairsBooking = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "repairs_booking")
	authorWho               = peek.FieldOf((*orrerypb.Author)(nil), "who")
	executionAuthor         = peek.FieldOf((*orrerypb.ExecutionRecord)(nil), "author")
)
