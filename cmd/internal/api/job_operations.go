package api

import (
	"encoding/json"
	"time"

	"github.com/orrery-scheduler/orrery"
)

// Bulk is one action on many jobs, selected by name or by a filter.
type Bulk struct {
	Action   string   `json:"action" enum:"run,enable,disable,delete"`
	Jobs     []string `json:"jobs,omitempty" doc:"names of the jobs"`
	Filter   *string  `json:"filter,omitempty" doc:"instead of names: parameters of GET /v1/jobs, such as status=failed&search=backup; empty selects all jobs"`
	Expected *int     `json:"expected,omitempty" doc:"number of jobs that filter should match; if it differs, nothing is done"`
}

// BulkDone is the result of a Bulk, job by job.
type BulkDone struct {
	Results []BulkResult `json:"results" doc:"in the order of the request"`
	Done    int          `json:"done" doc:"number of jobs"`
	Failed  int          `json:"failed" doc:"number of jobs"`
}

// BulkResult is the result for one job.
type BulkResult struct {
	Job       string      `json:"job"`
	Done      bool        `json:"done"`
	Unchanged bool        `json:"unchanged,omitempty" doc:"the job was already enabled or disabled"`
	Execution string      `json:"execution,omitempty" doc:"execution that run created"`
	Error     string      `json:"error,omitempty" doc:"why the action failed"`
	Code      orrery.Code `json:"code,omitempty" doc:"code of the error; unknown means that the action may have happened"`
}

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
}

// ChainNode is a job in a chain, and its latest run.
type ChainNode struct {
	Name         string    `json:"name"`
	Disabled     bool      `json:"disabled"`
	Status       string    `json:"status" enum:",success,failed" doc:"outcome of the last execution"`
	State        string    `json:"state,omitempty" enum:"running,backoff,cancelling,succeeded,failed,lost,cancelled" doc:"state of the latest run"`
	Execution    string    `json:"execution,omitempty" doc:"latest run"`
	At           time.Time `json:"at,omitzero" doc:"when the latest run ended or, while it runs, when it started"`
	ScheduleText string    `json:"schedule_text"`
	LatestStart  time.Time `json:"latest_start,omitzero" doc:"when the job must start for finish to hold"`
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
}

// ChainRow is a job of the grid.
type ChainRow struct {
	Name  string    `json:"name"`
	Depth int       `json:"depth" doc:"0 for a job that needs no other job of the grid, otherwise one more than the deepest job it needs"`
	Since time.Time `json:"since,omitzero" doc:"start of the job's known history; earlier runs have no data for it"`
}

// ChainRun is a root execution and all executions that it triggered, directly or not.
type ChainRun struct {
	Root       string               `json:"root" doc:"the first execution"`
	At         time.Time            `json:"at" doc:"when the earliest known execution of the run was created"`
	Executions map[string]ChainCell `json:"executions" nullable:"false" doc:"by job name; jobs that did not run are absent"`
}

// ChainCell is the execution of a job in a run.
type ChainCell struct {
	ID       string  `json:"id"`
	State    string  `json:"state" enum:"queued,running,backoff,cancelling,succeeded,failed,lost,cancelled,skipped"`
	Reason   string  `json:"reason,omitempty"`
	ExitCode int     `json:"exit_code"`
	Took     float64 `json:"took,omitempty" doc:"duration in seconds"`
}

// Backfill is a request to run the due times of past dates.
type Backfill struct {
	Jobs        []string `json:"jobs" doc:"names of the jobs; wait_for holds among them"`
	From        string   `json:"from" doc:"first date, such as 2027-03-01"`
	To          string   `json:"to" doc:"last date"`
	Parallel    int      `json:"parallel,omitempty" doc:"number of concurrent runs of each job; more than 1 needs overlap allow"`
	LatestFirst bool     `json:"latest_first,omitempty"`

	Params map[string]Scalar `json:"params,omitempty" doc:"values; each job gets those that it declares"`
}

// BackfillJob counts the runs of one job in a backfill.
type BackfillJob struct {
	Job       string    `json:"job"`
	ID        string    `json:"id,omitempty" doc:"the same for all jobs of a backfill; absent in a dry run"`
	From      string    `json:"from,omitempty" doc:"first date"`
	To        string    `json:"to,omitempty" doc:"last date"`
	Total     int       `json:"total" doc:"0 if the job has no backfill"`
	First     time.Time `json:"first,omitzero" doc:"earliest due time; only in the response to a start"`
	Last      time.Time `json:"last,omitzero" doc:"latest due time, likewise"`
	Waiting   int       `json:"waiting"`
	Running   int       `json:"running"`
	Succeeded int       `json:"succeeded"`
	Failed    int       `json:"failed" doc:"failed or lost"`
	Cancelled int       `json:"cancelled" doc:"cancelled or skipped"`
}

// Moving is a request to change the schedules of several jobs: either Moves, or Jobs with By and Spread.
type Moving struct {
	Moves []Move `json:"moves,omitempty" doc:"the new schedules. To undo a response, send its moves with from and to swapped"`

	Jobs   []string `json:"jobs,omitempty" doc:"instead of moves: jobs whose schedules are shifted"`
	By     int      `json:"by_minutes,omitempty" doc:"with jobs: how much later they start; negative: earlier"`
	Spread int      `json:"spread_minutes,omitempty" doc:"with jobs: spread them evenly over this many minutes"`
}

// Move is the change of one job's schedule.
type Move struct {
	Job  string `json:"job"`
	From string `json:"from" doc:"the old schedule; nothing is changed if the job has a different one"`
	To   string `json:"to" doc:"the new schedule"`

	Was   time.Time `json:"was,omitzero" readOnly:"true" doc:"next due time before the move"`
	Next  time.Time `json:"next,omitzero" readOnly:"true" doc:"next due time after the move"`
	Once  string    `json:"once,omitempty" readOnly:"true" enum:"repeats,skips" doc:"one-time effect of moving the job now: it repeats the last run, or skips the next"`
	Scope string    `json:"scope,omitempty" readOnly:"true" doc:"the job's scope; the next apply of that scope undoes the move"`
}

// Moved is the response to Moving.
type Moved struct {
	Moves   []Move   `json:"moves" nullable:"false" doc:"jobs whose schedule changes"`
	Fixed   []string `json:"fixed,omitempty" doc:"with dry_run: jobs whose schedule cannot be shifted. Without dry_run they cause an error"`
	Applied bool     `json:"applied"`
}

// Crowd counts the other jobs that start in the same minute as a schedule.
type Crowd struct {
	CrowdedMinute
	Quiet *QuietMinute `json:"quiet,omitempty" doc:"a much quieter minute in the following hour, if the schedule can be shifted there"`
}

// CrowdedMinute counts the jobs that are due in a minute.
type CrowdedMinute struct {
	At       time.Time `json:"at,omitzero" doc:"absent if the schedule is never due"`
	Jobs     int       `json:"jobs" doc:"number of other jobs that are due in this minute, excluding frequent ones"`
	Frequent int       `json:"frequent" doc:"number of frequent jobs, which are due at least hourly"`
}

// QuietMinute is a less crowded alternative for a schedule.
type QuietMinute struct {
	CrowdedMinute
	Schedule string `json:"schedule" doc:"the schedule, shifted to that minute"`
}

// Suggestion is the result of a search for better start times.
type Suggestion struct {
	Moves []Move          `json:"moves" nullable:"false" doc:"for /v1/jobs:move; empty if no better times were found"`
	Days  []SuggestionDay `json:"days" nullable:"false" doc:"the days checked: the requested one, and the next with a DST transition"`
}

// SuggestionDay counts the runs of a day that do not start on time.
type SuggestionDay struct {
	From   time.Time `json:"from"`
	Before int       `json:"before" doc:"without the moves"`
	After  int       `json:"after" doc:"with the moves"`
}

// Declaration is the desired state of a list of jobs.
type Declaration struct {
	Jobs       []Job   `json:"jobs"`
	Named      []Named `json:"-"` // written before the jobs, and never pruned
	Prune      bool    `json:"prune,omitempty" doc:"delete all jobs that are not in the list, except those with a scope"`
	Scope      string  `json:"scope,omitempty" doc:"scope that the jobs belong to, such as a team or a repository"`
	PruneScope bool    `json:"prune_scope,omitempty" doc:"delete all jobs of the scope that are not in the list"`
}

// MarshalJSON puts Named into the list of jobs, as in a file. Releases that do not know them then
// reject the list; they would ignore another key.
func (d Declaration) MarshalJSON() ([]byte, error) {
	type plain Declaration
	var list []any
	for i := range d.Named {
		list = append(list, &d.Named[i])
	}
	if list == nil {
		return json.Marshal(plain(d))
	}
	for i := range d.Jobs {
		list = append(list, &d.Jobs[i])
	}
	return json.Marshal(struct {
		plain
		Jobs []any `json:"jobs"`
	}{plain(d), list})
}

// ScopeKey is the metadata key that holds the scope of a job. Dkron's clients preserve metadata.
const ScopeKey = orrery.ScopeKey

// Plan lists the changes that a declaration would make or has made.
type Plan struct {
	Changes []Change `json:"changes" doc:"in the order of application: dependencies first"`
	Applied bool     `json:"applied" doc:"all changes were made"`
}

// Change is the change to one job, calendar, pause or resource.
type Change struct {
	Kind   string   `json:"kind,omitempty" enum:"calendar,pause,resource,scope" doc:"absent for a job"`
	Name   string   `json:"name"`
	Action string   `json:"action" enum:"create,update,delete,none"`
	Fields []string `json:"fields,omitempty" doc:"fields that an update changes"`
	Error  string   `json:"error,omitempty" doc:"why the change failed"`

	Warnings []string `json:"warnings,omitempty" doc:"valid but probably unintended settings"`
	Cautions []string `json:"cautions,omitempty" doc:"those of the warnings that say how an update changes the job, although its definition may look the same"`

	Changes      []FieldChange `json:"changes,omitempty" doc:"changes of an update, by field"`
	Version      uint64        `json:"version,omitempty" doc:"current version of the job; absent if there is none"`
	ScheduleText string        `json:"schedule_text,omitempty" doc:"human-readable description of the schedule"`
	Next         []Occurrence  `json:"next,omitempty" doc:"next due times, if requested"`

	Moves    []DueMove `json:"moves,omitempty" doc:"of a calendar: the first 200 jobs whose due times it moves"`
	AllMoves int       `json:"all_moves,omitempty" doc:"total number of such jobs"`
	Held     *Held     `json:"held,omitempty" doc:"of a pause: what it will hold in its current or next window"`
}

// FieldChange is the change of a field by an update.
type FieldChange struct {
	Field  string `json:"field"`
	Before any    `json:"before" doc:"possible secrets are redacted, so it equals after if only they change"`
	After  any    `json:"after"`
}

// The actions of a Change.
const (
	ActionCreate = "create"
	ActionUpdate = "update"
	ActionDelete = "delete"
	ActionNone   = "none"
)

// Occurrence is a due time.
type Occurrence struct {
	Due     time.Time `json:"due"`
	Touched string    `json:"touched,omitempty" enum:"shifted,repeated" doc:"how a DST transition affects this time"`
	Date    string    `json:"date,omitempty" doc:"the date that the run is for"`
	Notes   []string  `json:"notes,omitempty" doc:"how calendars, pauses, wait_for and finish_by affect the run, such as: instead of Thu (Ascension)"`
}

// ScheduleCheck is the result of checking a schedule before it is saved.
type ScheduleCheck struct {
	ScheduleText string       `json:"schedule_text" doc:"human-readable description of the schedule"`
	Timezone     string       `json:"timezone" doc:"time zone of the schedule"`
	Next         []Occurrence `json:"next" nullable:"false" doc:"next due times"`
	Warnings     []string     `json:"warnings" nullable:"false" doc:"valid but probably unintended settings"`
}

// Upcoming counts the due times of all enabled jobs over a period.
type Upcoming struct {
	From    time.Time `json:"from" doc:"start, a whole minute"`
	To      time.Time `json:"to"`
	Step    int       `json:"step" doc:"length of a bucket in seconds"`
	Buckets []Due     `json:"buckets" nullable:"false" doc:"buckets with due times, in order"`
	Total   int       `json:"total" doc:"number of due times"`
	Busiest []Due     `json:"busiest" nullable:"false" doc:"unusually busy minutes, busiest first"`
	Free    []Span    `json:"free" nullable:"false" doc:"gaps of at least five minutes without due times, longest first"`
	Paused  bool      `json:"paused,omitempty" doc:"the schedule is paused: nothing starts until it resumes"`
	Cut     bool      `json:"cut" doc:"the counts are incomplete: there are too many due times"`
	Folded  int       `json:"folded,omitempty" doc:"with fold: number of frequent jobs that are omitted"`

	Holidays []Holiday `json:"holidays,omitempty" doc:"dates of calendars in the period, except weekdays"`
	Pauses   []Window  `json:"pauses,omitempty" doc:"windows of pauses in the period; the due times that they hold are not counted"`
}

// Due counts the due times in an interval that starts at At: a bucket or a minute, depending on the list.
type Due struct {
	At    time.Time `json:"at"`
	Count int       `json:"count"`
	Jobs  []string  `json:"jobs" nullable:"false" doc:"some of the jobs, those with the most due times first"`
}

// Span is the half-open interval from From to To.
type Span struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Version is a version of a job's definition.
type Version struct {
	Version uint64    `json:"version"`
	Written time.Time `json:"written_at"`
	By      string    `json:"by,omitempty" doc:"name of the API token that wrote it; absent if unknown"`
	Changed []string  `json:"changed,omitempty" doc:"fields that differ from the previous version; absent for the oldest version kept"`
	Job     Job       `json:"job" doc:"its definition"`
}
