package api

import (
	"time"

	"github.com/orrery-scheduler/orrery/store"
)

// RestorePlan says what restoring a snapshot would do, besides replacing the state.
type RestorePlan struct {
	SchedulePaused bool `json:"schedule_paused" doc:"the schedule is paused afterwards: it is now, or was in the snapshot"`
	WritesPaused   bool `json:"writes_paused" doc:"creating and changing jobs is paused afterwards"`

	Jobs   int         `json:"jobs" doc:"number of jobs that have missed work since the snapshot"`
	Runs   int         `json:"runs" doc:"number of executions that run_missed would start"`
	Missed []MissedJob `json:"missed" doc:"the first 10,000 of these jobs, by name"`

	Tokens  []string `json:"tokens,omitempty" doc:"tokens of the snapshot that are valid again, as scope/name; only an empty cluster takes them"`
	Workers []string `json:"workers,omitempty" doc:"remote workers of the snapshot that may connect again; only an empty cluster takes them"`
}

// MissedJob describes the work that a job has missed since a snapshot.
type MissedJob struct {
	Job  string    `json:"job"`
	From time.Time `json:"from,omitzero" doc:"first missed due time; absent if there is none"`
	To   time.Time `json:"to,omitzero" doc:"last missed due time"`
	Open int       `json:"open" doc:"executions that were running or waiting when the snapshot was taken"`
	Runs int       `json:"runs" doc:"number of executions that run_missed would start"`
}

// maxMissedJobs bounds the jobs in a plan to about a megabyte.
const maxMissedJobs = 10_000

// FromRestoration converts the store's report on a restore to its JSON form.
func FromRestoration(r store.Restoration) RestorePlan {
	plan := RestorePlan{
		SchedulePaused: r.Pauses.Schedule,
		WritesPaused:   r.Pauses.Writes,
		Jobs:           len(r.Missed),
		Missed:         []MissedJob{},
		Tokens:         r.Tokens,
		Workers:        r.Workers,
	}
	for _, m := range r.Missed {
		plan.Runs += m.Runs
		if len(plan.Missed) < maxMissedJobs {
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
