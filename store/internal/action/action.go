package action

import (
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/auth"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/secrets"
)

// The actions of commands that change the state, as stored in AuditRecord.action. Package restore declares more.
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
	CreateToken      = auth.ActionCreateToken
	RevokeToken      = auth.ActionRevokeToken
	AdmitWorker      = auth.ActionAdmitWorker
	LogIn            = audit.ActionLogIn
	EndLogin         = audit.ActionEndLogin
	BookJob          = "book_job"
	MoveOut          = "move_out" // recorded in the scope that a job, secret or named definition has left
	CancelBooking    = "cancel_booking"
	ResumePause      = "resume_pause"
	SetArchive       = archive.ActionSet
	FlushArchive     = archive.ActionFlush
	DeleteArchive    = archive.ActionDelete
)

// The actions of notes. A note is an audit row for an operation that is not a command of the store, such as a
// transfer of leadership. The note is recorded before the operation is carried out.
const (
	Leave              = "leave"
	Join               = "join"
	DrainMember        = "drain_member"
	UndrainMember      = "undrain_member"
	RemoveMember       = auth.ActionRemoveMember
	RemoveServer       = "remove_server"
	TransferLeadership = "transfer_leadership"
	ChooseState        = "choose_state"
	TakeSnapshot       = "take_snapshot"
	SaveRecording      = "save_recording"
	RestoreSnapshot    = "restore_snapshot"
	CloseLink          = "close_link" // a server disconnects a remote worker that broke the protocol
	TestJob            = audit.ActionTestJob
)

// NoteRollback records that the state was found to be older than the history in its own archive.
const NoteRollback = archive.ActionRollback

// Redefinitions are the actions that change what a stored job does, or keep it from running.
var Redefinitions = []string{UpdateJob, RenameJob, DisableJob, DeleteJob, PutPause}

// Changes are the actions whose effect only a snapshot can bring back, because the archive's rows lack it. SetArchive
// stands for those from while the archive was off.
var Changes = []string{
	CreateJob, UpdateJob, DeleteJob, DetachJob, RenameJob, EnableJob, DisableJob,
	PauseSchedule, ResumeSchedule, PauseWrites, ResumeWrites, PutPause, ResumePause, DeletePause,
	PutCalendar, DeleteCalendar, PutResource, DeleteResource, PutScope, DeleteScope,
	SetConfig, SetSecret, RemoveSecret, CreateToken, AdmitWorker, SetArchive,
}

// OfPause returns the action of a command that pauses the whole cluster or, if paused is false, resumes the cluster.
// writes says that the command affects writes of jobs instead of the schedule.
func OfPause(paused, writes bool) string {
	if writes {
		return pick.If(paused, PauseWrites, ResumeWrites)
	}
	return pick.If(paused, PauseSchedule, ResumeSchedule)
}
