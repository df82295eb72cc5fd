package scenario

import (
	"slices"
	"time"
)

// Step is a single request by a client at a given time.
type Step struct {
	When When // never Sometimes
	Verb StepVerb
	Job  string // empty unless the verb is about one job
	Put  Job    // for StepPut; its name is Job
	Line int

	Date       string     // for StepRun, such as 2026-01-05; "": today
	Definition Definition // for the verbs of definitions; to delete or resume, only Kind and Name, and Missed to resume
	Backfill   Backfill   // for StepBackfill
	Running    bool       // for StepCancelBackfill: also the running executions

	Values []Pair // the parameters of a run or backfill, the results of a repair that is Done, or a message

	// For StepRun, which is a booking if it has Key or Due; for StepCancelBooking; the run id of StepPing.
	// For StepReleaseHeld and StepDiscardHeld; "": all held bookings of the job.
	Key string

	Due    time.Duration // for StepRun, after the start of the run; 0: now
	Done   bool          // for StepRepair: it succeeds without running
	Redo   bool          // for StepRepair: a success runs again, and then the jobs after it
	Source string        // the path of a file, or the topic of a message
	On     []string      // the members that have the file
	Takes  time.Duration // how long the file grows

	Start, Log bool // for StepPing; with neither, the run has ended
	Exit       int  // with this code

	Items []string // for StepRun, StepRepair and StepCancel: only these items or members, by text or index
	Skip  bool     // for StepRepair with Done and Items: they are let go
	By    string   // for StepRun, StepRepair, StepApprove and StepReject: the person who asks; "": nobody known

	Name    string        // the new name of a job, or that of a secret, a token or a problem
	Scope   string        // of a secret or a token, or of the jobs to detach; "": all
	For     time.Duration // how long an acknowledgement lasts, also beyond a success; 0: the product's default
	Batch   []Step        // for StepApply: steps that put and delete jobs, without When
	Cluster Cluster       // for StepPutCluster: the settings that differ from the scenario's from now on
}

// StepVerb is the kind of request of a step.
type StepVerb string

// The verbs of steps. StepCancel cancels the job's running execution, StepRepair repairs its latest closed one, and
// StepRelease releases its oldest one that waits for other jobs or is held. StepDismiss lets all its undone work go.
// StepApprove and StepReject answer its oldest execution that waits for an approval.
const (
	StepRun             StepVerb = "run"
	StepToggle          StepVerb = "toggle"
	StepDelete          StepVerb = "delete"
	StepClear           StepVerb = "clear"
	StepPut             StepVerb = "put"
	StepCancel          StepVerb = "cancel"
	StepPauseScheduler  StepVerb = "pause scheduler"
	StepResumeScheduler StepVerb = "resume scheduler"
	StepPutCalendar     StepVerb = "put calendar"
	StepDeleteCalendar  StepVerb = "delete calendar"
	StepPutPause        StepVerb = "put pause"
	StepDeletePause     StepVerb = "delete pause"
	StepResumePause     StepVerb = "resume pause"
	StepBackfill        StepVerb = "backfill"
	StepCancelBackfill  StepVerb = "cancel backfill"
	StepPutResource     StepVerb = "put resource"
	StepDeleteResource  StepVerb = "delete resource"
	StepCancelBooking   StepVerb = "cancel booking"
	StepRepair          StepVerb = "repair"
	StepPutFile         StepVerb = "put file"
	StepDeleteFile      StepVerb = "delete file"
	StepPutMessage      StepVerb = "put message"
	StepPing            StepVerb = "ping"
	StepPutScope        StepVerb = "put scope"
	StepRelease         StepVerb = "release"
	StepSaveSnapshot    StepVerb = "save snapshot"
	StepReleaseHeld     StepVerb = "release held"
	StepDiscardHeld     StepVerb = "discard held"
	StepDismiss         StepVerb = "dismiss"
	StepApprove         StepVerb = "approve"
	StepReject          StepVerb = "reject"
	StepDeleteScope     StepVerb = "delete scope"
)

// scheduler distinguishes the steps that pause and resume the scheduler from the faults that pause and resume members.
const scheduler = "scheduler"

var stepVerbs = vocabulary[StepVerb]{
	kind: "verb",
	words: append([]StepVerb{
		StepRun, StepToggle, StepDelete, StepClear, StepPut, StepCancel, StepPauseScheduler, StepResumeScheduler,
		StepPutCalendar, StepDeleteCalendar, StepPutPause, StepDeletePause,
		StepResumePause, StepBackfill, StepCancelBackfill,
		StepPutResource, StepDeleteResource, StepCancelBooking, StepRepair,
		StepPutFile, StepDeleteFile, StepPutMessage, StepPing, StepPutScope,
		StepRelease, StepSaveSnapshot, StepReleaseHeld, StepDiscardHeld, StepDismiss, StepApprove, StepReject,
		StepDeleteScope,
	}, adminVerbs...),
}

// StepVerbs returns the verbs of all steps.
func StepVerbs() []StepVerb { return slices.Clone(stepVerbs.words) }
