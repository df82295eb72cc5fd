package api

import "time"

// Chain is the graph of a job and all jobs that run before and after it.
type Chain struct {
	Nodes []ChainNode       `json:"nodes" doc:"the job itself, then the others, nearest first"`
	Edges []ChainEdge       `json:"edges"`
	Join  map[string]string `json:"join" doc:"any: the job runs after the first of its needs; jobs not listed here run after all of them"`
	Cut   bool              `json:"cut" doc:"more distant jobs are omitted"`

	Finish *Finish `json:"finish,omitempty" doc:"absent unless the job, or one that follows it, has finish_by"`
}

// Finish is the forecast for the current or next run of a job with finish_by.
type Finish struct {
	Job      string    `json:"job"`
	By       time.Time `json:"by"`
	Expected time.Time `json:"expected,omitzero" doc:"expected end, from median run times; absent if a job must be run again first"`
	Late     bool      `json:"late" doc:"a job has missed its latest start"`
	Culprit  string    `json:"culprit,omitempty" doc:"with late: that job"`
	Path     []string  `json:"path" nullable:"false" doc:"the critical path, which ends with job"`
	Unknown  []string  `json:"unknown,omitempty" doc:"jobs with fewer than five successes, whose run time counts as 0"`
	Date     string    `json:"date,omitempty" doc:"the date of the executions that the forecast is about"`
}

// ChainNode is a job in a chain, and its latest run.
type ChainNode struct {
	Name         string    `json:"name"`
	Disabled     bool      `json:"disabled"`
	Status       string    `json:"status" enum:",success,failed" doc:"outcome of the last execution"`
	State        string    `json:"state,omitempty" enum:"running,backoff,cancelling,succeeded,failed,lost,cancelled" doc:"state of the latest execution"`
	Execution    string    `json:"execution,omitempty" doc:"latest run"`
	At           time.Time `json:"at,omitzero" doc:"when the latest execution ended or, while it runs, when it started"`
	ScheduleText string    `json:"schedule_text"`
	LatestStart  time.Time `json:"latest_start,omitzero" doc:"when the job must start to meet the deadline in finish"`
	Critical     bool      `json:"critical,omitempty" doc:"the job is on the critical path"`
}

// ChainEdge means that one job runs after another.
type ChainEdge struct {
	From  string `json:"from" doc:"the job that runs first"`
	To    string `json:"to"`
	On    string `json:"on" enum:"success,failure,lost,always" doc:"required outcome of the first job"`
	Waits bool   `json:"waits,omitempty" doc:"the edge is from wait_for: the first job releases the second, but does not start it"`
}

// ChainRuns is a grid with a row for each job of a chain and a column for each of its latest runs.
type ChainRuns struct {
	Jobs []ChainRow `json:"jobs" nullable:"false" doc:"in dependency order"`
	Runs []ChainRun `json:"runs" nullable:"false" doc:"latest first"`
	Cut  bool       `json:"cut" doc:"more distant jobs are omitted"`

	ByDate bool `json:"by_date,omitempty" doc:"wait_for links some of the jobs, so each run of the chain consists of all executions for one date"`
}

// ChainRow is a job of the grid.
type ChainRow struct {
	Name  string    `json:"name"`
	Depth int       `json:"depth" doc:"0 for a job that follows no other job of the grid, otherwise one more than the deepest job that it needs or waits for"`
	Since time.Time `json:"since,omitzero" doc:"start of the job's known history; earlier runs have no data for it"`
}

// ChainRun is a root execution and all executions that it triggered, directly or not; or all executions for a date.
type ChainRun struct {
	Root       string               `json:"root" doc:"the first execution"`
	At         time.Time            `json:"at" doc:"when the earliest known execution of the run was created"`
	Date       string               `json:"date,omitempty" doc:"with by_date: the date that it ran for; absent for a run from before runs had dates"`
	Executions map[string]ChainCell `json:"executions" nullable:"false" doc:"by job name; jobs that did not run are absent"`
}

// ChainCell is the latest execution of a job in a run. A skipped one counts only if there is no other.
type ChainCell struct {
	ID       string  `json:"id"`
	State    string  `json:"state" enum:"queued,running,backoff,cancelling,succeeded,failed,lost,cancelled,skipped"`
	Reason   string  `json:"reason,omitempty"`
	ExitCode int     `json:"exit_code"`
	Took     float64 `json:"took,omitempty" doc:"duration in seconds"`
	Earlier  int     `json:"earlier,omitempty" doc:"number of other executions of the job in this run, such as one that was repaired; skipped ones do not count"`

	Date string    `json:"date,omitempty" doc:"the date that it ran for"`
	At   time.Time `json:"at,omitzero" doc:"when it ended or, while it runs, when it started"`
}
