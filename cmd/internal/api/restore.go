package api

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// RestoreOptions are the choices of a restore.
type RestoreOptions struct {
	RunMissed bool
	Drill     bool      // see [restore.Options]
	Asked     time.Time // by the caller's clock, which the cluster's must not be behind; zero: clocks are not checked
	Access    restore.Access
	Archive   ArchiveAddress // that knows what has run since; zero: the one that the snapshot names

	Caller *orrerypb.Author // set by the server, which has authenticated the request
}

// ArchiveAddress is where an archive is.
type ArchiveAddress = ArchiveLocation

// RestorePlan says what restoring a snapshot would do, besides replacing the state.
type RestorePlan struct {
	SchedulePaused bool `json:"schedule_paused" doc:"the schedule is paused afterwards: it is now, or was in the snapshot"`
	WritesPaused   bool `json:"writes_paused" doc:"creating and changing jobs is paused afterwards"`
	Drill          bool `json:"drill,omitempty" doc:"afterwards the cluster starts no job, sends nothing and writes to no archive"`

	Jobs   int         `json:"jobs" doc:"number of jobs that have missed work since the snapshot"`
	Runs   int         `json:"runs" doc:"number of executions that run_missed would start"`
	Missed []MissedJob `json:"missed" doc:"the first 10,000 of these jobs, by name"`

	Tokens  []string `json:"tokens,omitempty" doc:"tokens of the snapshot that are valid again, as scope/name"`
	Workers []string `json:"workers,omitempty" doc:"remote workers of the snapshot that may connect again"`

	Own             bool     `json:"own" doc:"the snapshot is of this cluster, or of a predecessor of this cluster"`
	Access          string   `json:"access" enum:"cluster,snapshot" doc:"whose roles, tokens, remote workers and secrets the cluster has afterwards"`
	CallerAccess    string   `json:"caller_access,omitempty" enum:"kept,lost" doc:"whether the caller is still an admin of the cluster afterwards"`
	Archive         string   `json:"archive,omitempty" doc:"address of the archive that was asked what has happened since the snapshot"`
	ArchiveWarnings []string `json:"archive_warnings,omitempty" doc:"the parts of the archive that could not be read"`

	Changes     []RestoreChange `json:"changes" doc:"all effects but those on due times; the first 10,000"`
	MoreChanges int             `json:"more_changes,omitempty" doc:"number of effects that are not listed in changes"`
}

// Values of RestorePlan.CallerAccess.
const (
	CallerAccessKept = "kept"
	CallerAccessLost = "lost"
)

// MissedJob describes the work that a job has missed since a snapshot.
type MissedJob struct {
	Job  string    `json:"job"`
	From time.Time `json:"from,omitzero" doc:"first missed due time; absent if there is none"`
	To   time.Time `json:"to,omitzero" doc:"last missed due time"`
	Open int       `json:"open" doc:"executions that were running or waiting when the snapshot was taken"`
	Runs int       `json:"runs" doc:"number of executions that run_missed would start"`
}

// maxPlanRows bounds each list of a plan to about a megabyte, besides its names.
const maxPlanRows = 10_000

// FromRestoration converts the store's report on a restore to its JSON form.
func FromRestoration(r restore.Result) RestorePlan {
	plan := RestorePlan{
		SchedulePaused: r.Pauses.Schedule,
		WritesPaused:   r.Pauses.Writes,
		Drill:          r.Plan.Drill,
		Jobs:           len(r.Missed),
		Missed:         []MissedJob{},
		Tokens:         r.Tokens,
		Workers:        r.Workers,
		Own:            r.Plan.Own,
		Access:         string(r.Plan.Access),
		CallerAccess:   CallerAccessKept,
		Changes:        []RestoreChange{},
	}
	if r.Plan.LocksOut {
		plan.CallerAccess = CallerAccessLost
	}
	if archived := r.Plan.Archived; archived != nil {
		plan.Archive = archived.Archive
		plan.ArchiveWarnings = archived.Warnings
	}
	for _, change := range r.Plan.Changes() {
		if len(plan.Changes) < maxPlanRows {
			plan.Changes = append(plan.Changes, fromChange(change))
		} else {
			plan.MoreChanges++
		}
	}
	for _, m := range r.Missed {
		plan.Runs += m.Runs
		if len(plan.Missed) < maxPlanRows {
			plan.Missed = append(plan.Missed, MissedJob{
				Job:  m.Job,
				From: m.From.UTC(),
				To:   m.To.UTC(),
				Open: m.Open,
				Runs: m.Runs,
			})
		}
	}
	return plan
}
