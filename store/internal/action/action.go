package action

import (
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/store/internal/access"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

// This file has the actions of the audit log, and the rows of commands. The log itself is package audit.

// NoteRollback is the action of the audit entry for a state that has fallen behind its archive.
const NoteRollback = archive.ActionRollback

// The values of AuditRecord.action, besides those of package restore.
const (
	CreateJob        = "create_job"
	UpdateJob        = "update_job"
	DeleteJob        = "delete_job"
	DetachJob        = "detach_job"
	RenameJob        = audit.ActionRename
	EnableJob        = "enable_job"
	DisableJob       = "disable_job"
	RunJob           = restore.ActionRunJob
	BackfillJob      = "backfill_job"
	RerunEarly       = "rerun_early"
	Acknowledge      = "acknowledge"
	Unacknowledge    = "unacknowledge"
	CancelBackfill   = "cancel_backfill"
	ClearHistory     = "clear_history"
	CancelExecution  = "cancel_execution"
	RetryExecution   = restore.ActionRetry
	ReleaseExecution = "release_execution"
	MarkDone         = "mark_done"
	PauseSchedule    = "pause_schedule"
	ResumeSchedule   = "resume_schedule"
	PauseWrites      = "pause_writes"
	ResumeWrites     = "resume_writes"
	SetConfig        = "set_config"
	SetSecret        = secrets.ActionSet
	RemoveSecret     = secrets.ActionRemove
	PutCalendar      = "put_calendar"
	DeleteCalendar   = "delete_calendar"
	PutPause         = "put_pause"
	DeletePause      = "delete_pause"
	PutResource      = "put_resource"
	DeleteResource   = "delete_resource"
	PutScope         = "put_scope"
	DeleteScope      = "delete_scope"
	CreateToken      = access.ActionCreateToken
	RevokeToken      = access.ActionRevokeToken
	AdmitWorker      = access.ActionAdmitWorker
	LogIn            = audit.ActionLogIn
	EndLogin         = audit.ActionEndLogin
	BookJob          = "book_job"
	MoveOut          = "move_out" // in the scope that a job, secret or named definition has left
	CancelBooking    = "cancel_booking"
	ResumePause      = "resume_pause"
	SetArchive       = archive.ActionSet
	FlushArchive     = archive.ActionFlush
	DeleteArchive    = archive.ActionDelete

	// The actions of notes, which are recorded before the action is taken.
	Leave              = "leave"
	Join               = "join"
	DrainMember        = "drain_member"
	UndrainMember      = "undrain_member"
	RemoveMember       = access.ActionRemoveMember
	RemoveServer       = "remove_server"
	TransferLeadership = "transfer_leadership"
	ChooseState        = "choose_state"
	TakeSnapshot       = "take_snapshot"
	SaveRecording      = "save_recording"
	RestoreSnapshot    = "restore_snapshot"
	CloseLink          = "close_link" // of a remote worker that broke the protocol
	TestJob            = audit.ActionTestJob
)

// OfPause is the action of a pause or its end: of writes, or of the schedule.
func OfPause(paused, writes bool) string {
	if writes {
		return pick.If(paused, PauseWrites, ResumeWrites)
	}
	return pick.If(paused, PauseSchedule, ResumeSchedule)
}

// DismissDropped is the action of the note that ends the report of dropped writes.
const DismissDropped = "dismiss_dropped_writes"
