package api

import "time"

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
	Once  string    `json:"once,omitempty" readOnly:"true" enum:"repeats,skips" doc:"one-time effect of moving the job now: it repeats the last execution, or skips the next"`
	Scope string    `json:"scope,omitempty" readOnly:"true" doc:"the job's scope; the next apply of that scope undoes the move"`

	Skipped time.Time `json:"skipped,omitzero" readOnly:"true" doc:"a new due time that is skipped, because it would repeat the work of its date"`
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

// Occurrence is a due time.
type Occurrence struct {
	Due     time.Time `json:"due"`
	Touched string    `json:"touched,omitempty" enum:"shifted,repeated" doc:"how a DST transition affects this time"`
	Date    string    `json:"date,omitempty" doc:"the date that the execution is for"`
	Notes   []string  `json:"notes,omitempty" doc:"how calendars, pauses, wait_for and finish_by affect the execution, such as: instead of Thu (Ascension)"`

	NotePieces [][]Piece `json:"note_pieces,omitempty" doc:"each of the notes in pieces; absent unless one names an instant"`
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
