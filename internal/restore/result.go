package restore

import "time"

// Result describes the effects of a restore, besides replacing the state.
type Result struct {
	Pauses  Pauses   // the cluster-wide pauses after the restore
	Missed  []Missed // the overdue work of each job, sorted by job name
	Tokens  []string // the backup's tokens that are valid again, as scope/name
	Workers []string // the backup's remote workers whose keys are valid again

	Plan Plan // all effects except skipped due times, which Missed describes
}

// Missed is the work of one job that was pending in a backup, and is overdue at the time of the restore.
type Missed struct {
	Job      string
	From, To time.Time // the first and the last due time that has passed; zero if none has
	Open     int       // how many executions were running or waiting in the backup, and cannot simply continue
	Runs     int       // how many executions start or continue unless the restore skips missed work
}

// Pauses says which of the two cluster-wide pauses are in force: of the schedule, and of writes to jobs.
type Pauses struct{ Schedule, Writes bool }
