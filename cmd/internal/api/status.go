package api

import (
	"cmp"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Status is the health of the cluster. Long lists are truncated; their totals are in separate fields.
type Status struct {
	Well     bool     `json:"well" doc:"there are no problems"`
	Problems []string `json:"problems" doc:"problems that need attention, one sentence each, worst first"`
	Warnings []string `json:"warnings,omitempty" doc:"what works, but is unsafe or will soon stop working"`
	Member   string   `json:"member" doc:"source of this status: the leader, if reachable"`

	AllProblems int `json:"all_problems,omitempty" doc:"number of jobs that need attention, plus the findings that nobody has acknowledged; one sentence of problems may cover several"`
	AllEntries  int `json:"all_entries,omitempty" doc:"total number of unacknowledged findings and entries of attention, including those that are not listed. Entries that a finding has caused are not counted"`

	ProblemKinds  []string `json:"problem_kinds" enum:"cluster,job,pause,calendar,resource,scope,worker" doc:"what each problem is about, in the same order"`
	ProblemsUnder []string `json:"problems_under,omitempty" doc:"for each problem, in the same order, the ID of the finding that caused it, or an empty string; absent if no problem has such a cause"`
	OtherProblems []string `json:"other_problems,omitempty" doc:"the problems that are not also listed in attention"`

	Findings []Finding `json:"findings,omitempty" doc:"those problems one by one, including acknowledged ones, up to 100 of a topic"`

	Leader string    `json:"leader" doc:"empty if this member knows no leader"`
	Since  time.Time `json:"since" doc:"when this member learned of the leader"`

	Members int          `json:"members" doc:"number of members, excluding those that left"`
	Servers int          `json:"servers" doc:"number of servers"`
	NoSpare bool         `json:"no_spare,omitempty" doc:"one more server failure would lose the quorum"`
	Failed  []string     `json:"failed" doc:"members that do not respond"`
	Away    []AwayWorker `json:"away,omitempty" doc:"remote workers that are away as expected; they do not count as members"`
	Behind  []Lag        `json:"behind" doc:"servers whose log is far behind the leader's; unknown without a leader"`

	JobsUnknown bool `json:"jobs_unknown,omitempty" doc:"the state of jobs is unknown: ignore the fields below"`

	SchedulePaused bool `json:"schedule_paused" doc:"due times do not fire"`
	WritesPaused   bool `json:"writes_paused" doc:"jobs cannot be created or changed"`

	Pauses []Window `json:"pauses,omitempty" doc:"pauses in force"`

	Attention       []Attention    `json:"attention" doc:"why jobs need attention, most urgent first; a stranded job is part of the entry that has its cure"`
	AllAttention    int            `json:"all_attention" doc:"total number of jobs that need attention"`
	AttentionKinds  map[string]int `json:"attention_kinds,omitempty" doc:"those jobs by their most urgent kind"`
	Acknowledged    []Attention    `json:"acknowledged,omitempty" doc:"like attention, for what has been acknowledged; these are not problems"`
	AllAcknowledged int            `json:"all_acknowledged,omitempty" doc:"total number of jobs with acknowledged problems"`

	Jobs        int             `json:"jobs"`
	Open        int             `json:"open" doc:"number of running or waiting executions"`
	Stuck       []StuckRun      `json:"stuck" doc:"executions that have waited too long to start, one for each job, longest first"`
	FailedJobs  []FailedJob     `json:"failed_jobs" doc:"enabled jobs whose latest execution failed or was lost, newest first; an overview sorts by the start of the streak"`
	AllFailed   int             `json:"all_failed_jobs" doc:"total number of failed jobs"`
	Unplaced    []UnplacedJob   `json:"unplaced_jobs,omitempty" doc:"enabled jobs whose latest due time found no member"`
	AllUnplaced int             `json:"all_unplaced_jobs,omitempty" doc:"total number of unplaced jobs"`
	Early       []EarlyJob      `json:"early_jobs,omitempty" doc:"jobs that ran before their due times because the cluster's time was ahead"`
	Next        []UpcomingStart `json:"next" doc:"next due times"`
}

// CountProblems returns AllProblems. If that is not set, as when the jobs are unknown, it counts what the status lists.
func (s *Status) CountProblems() int {
	return cmp.Or(s.AllProblems, s.AllAttention+len(s.OtherProblems), len(s.Problems))
}

// CountEntries returns AllEntries. If that is not set, the result is CountProblems.
func (s *Status) CountEntries() int { return cmp.Or(s.AllEntries, s.CountProblems()) }

// Finding is a problem that is not in a job's attention.
type Finding struct {
	ID    string    `json:"id" doc:"its topic and, after a colon, its subject, such as worker:branch-7"`
	Kind  string    `json:"kind" enum:"cluster,job,pause,calendar,resource,scope,worker"`
	Scope string    `json:"scope,omitempty" doc:"the scope in which users with the role run may acknowledge the finding; absent: the whole cluster"`
	Text  string    `json:"text" doc:"one sentence"`
	Since time.Time `json:"since" doc:"when it began, or when a leader first saw it"`
	Jobs  int       `json:"jobs,omitempty" doc:"number of jobs whose entries in attention were caused by this finding, including acknowledged ones"`

	Below []string `json:"-"` // the sentences about those jobs, until they are among the problems

	Acknowledged *Acknowledgement `json:"acknowledged,omitempty" doc:"absent unless somebody has acknowledged it"`
}

// Lag says how far a server is behind.
type Lag struct {
	Member  string `json:"member"`
	Entries uint64 `json:"entries,omitempty" doc:"number of missing log entries; absent if the server does not respond to the leader"`
}

// StuckRun is an execution that has not started.
type StuckRun struct {
	Job       string    `json:"job"`
	Execution string    `json:"execution"`
	Since     time.Time `json:"since"`
	Why       string    `json:"why"`
}

// FailedJob is a job whose latest execution failed.
type FailedJob struct {
	Job       string    `json:"job"`
	Execution string    `json:"execution,omitempty"`
	At        time.Time `json:"at"`
	Why       string    `json:"why,omitempty"`

	Owner    string `json:"owner,omitempty"`
	Scope    string `json:"scope,omitempty"`
	LastLine string `json:"last_line,omitempty" doc:"last line of the execution's output"`
	Recent   []Run  `json:"recent,omitempty" doc:"latest executions, newest first; only in an overview"`

	Failing *Streak `json:"failing,omitempty" doc:"current streak of failures; only in an overview"`
}

// UnplacedJob is a job whose latest due time found no member.
type UnplacedJob struct {
	Job string `json:"job"`
	Why string `json:"why" doc:"current reason"`
}

// EarlyJob is a job that ran before its due times. They do not fire again unless that is requested.
type EarlyJob struct {
	Job      string    `json:"job"`
	FirstDue time.Time `json:"first_due"`
	LastDue  time.Time `json:"last_due"`
}

// Rerun says how the early runs of a job are repeated.
type Rerun struct {
	Job      string    `json:"job"`
	Backfill string    `json:"backfill,omitempty" doc:"runs the due times that have passed, up to the latest 512; absent if none has"`
	Next     time.Time `json:"next,omitzero" doc:"the job's next due time; those that are still ahead fire again when they come"`
}

// UpcomingStart is a future due time.
type UpcomingStart struct {
	Job string    `json:"job"`
	At  time.Time `json:"at"`
}

// KindCluster is the kind of a problem with the leader, the members or their clocks.
const KindCluster = "cluster"

// KindWorker is the kind of a problem with remote workers. It affects only the jobs that name them.
const KindWorker = "worker"

// ProblemOf adds a problem of a kind: KindCluster, KindWorker, or that of a definition.
func (s *Status) ProblemOf(kind, format string, args ...any) {
	s.OtherProblems = append(s.OtherProblems, fmt.Sprintf(format, args...))
	s.AttentionProblem(kind, format, args...)
}

// AttentionProblem is like ProblemOf, for a sentence that repeats Attention.
func (s *Status) AttentionProblem(kind, format string, args ...any) {
	s.Problems = append(s.Problems, fmt.Sprintf(format, args...))
	s.ProblemKinds = append(s.ProblemKinds, kind)
}

// Ago formats the time between t and now in at most two units, such as 3h20m.
func Ago(t, now time.Time) string {
	d := max(now.Sub(t), 0)
	switch {
	case d < time.Minute:
		return d.Truncate(time.Second).String()
	case d < time.Hour:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
}

// Digest summarizes the changes of about a second, for clients that show the current state and do not need
// every event.
type Digest struct {
	Index      uint64            `json:"index" doc:"index of the latest log entry included"`
	At         time.Time         `json:"at"`
	Jobs       []string          `json:"jobs" doc:"jobs that were written, deleted, enabled or disabled, or whose history was cleared"`
	Executions []ExecutionDigest `json:"executions" doc:"executions that changed, in their current state"`
	Counts     DigestCounts      `json:"counts" doc:"counts of all events, including those not listed"`
	More       bool              `json:"more" doc:"some changes are not listed: reload lists"`
	Cluster    bool              `json:"cluster" doc:"members, the leader, pauses or settings may have changed"`
}

// ExecutionDigest is the current state of an execution. If it runs on several members, it describes the
// part that changed last.
type ExecutionDigest struct {
	Execution string `json:"execution"`
	JobName   string `json:"job_name"`
	State     string `json:"state" enum:"queued,running,backoff,cancelling,succeeded,failed,lost,cancelled,skipped"`
	NodeName  string `json:"node_name,omitempty" doc:"member on which an attempt started or ended, if that changed"`
	Attempt   int    `json:"attempt,omitempty" doc:"number of that attempt"`
}

// DigestCounts counts events, including those of executions that have since changed again.
type DigestCounts struct {
	Created   int `json:"created"`
	Started   int `json:"started" doc:"number of attempts"`
	Succeeded int `json:"succeeded"`
	Failed    int `json:"failed" doc:"failed or lost"`
	Skipped   int `json:"skipped"`
}

// Add adds the counts of another digest.
func (c *DigestCounts) Add(d DigestCounts) {
	c.Created += d.Created
	c.Started += d.Started
	c.Succeeded += d.Succeeded
	c.Failed += d.Failed
	c.Skipped += d.Skipped
}

// Overview is a status with execution counts and a longer list of failed jobs.
type Overview struct {
	Status
	At       time.Time `json:"at" doc:"when the overview was computed"`
	Disabled int       `json:"disabled" doc:"number of disabled jobs"`
	Running  int       `json:"running" doc:"number of executions with a running attempt"`
	Waiting  int       `json:"waiting" doc:"number of executions that have not started"`
	Retrying int       `json:"retrying" doc:"number of executions between two attempts"`
	Waits    []Wait    `json:"waits" doc:"why executions wait, most frequent reason first"`
	LastHour Ends      `json:"last_hour" doc:"outcomes of executions"`

	Failures []Failures `json:"failures,omitempty" doc:"the last hour in periods of ten minutes, oldest first; the last one ends with the current minute"`
}

// Failures counts the executions that failed or were lost in a period.
type Failures struct {
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	Count int       `json:"count"`
}

// Wait is a reason why executions wait.
type Wait struct {
	Why   string `json:"why"`
	Count int    `json:"count" doc:"number of executions"`
}

// Ends counts executions by outcome.
type Ends struct {
	Succeeded int  `json:"succeeded"`
	Failed    int  `json:"failed"`
	Lost      int  `json:"lost"`
	Cancelled int  `json:"cancelled"`
	Skipped   int  `json:"skipped"`
	Cut       bool `json:"cut,omitempty" doc:"the counts may be too low: the member restarted within the hour, and counts earlier executions only from job histories"`
}

// Event is a change of the state, as sent in the event stream.
type Event struct {
	Index        uint64     `json:"index" doc:"index of the log entry; several events may share it"`
	At           time.Time  `json:"at" doc:"time by the leader's clock"`
	Kind         string     `json:"kind"`
	JobName      string     `json:"job_name,omitempty"`
	Scope        string     `json:"scope,omitempty"`
	Name         string     `json:"name,omitempty" doc:"calendar, pause, resource, scope, or key of a booking"`
	Version      uint64     `json:"version,omitempty"`
	Execution    string     `json:"execution,omitempty"`
	Slot         int        `json:"slot,omitempty"`
	Attempt      int        `json:"attempt,omitempty"`
	NodeName     string     `json:"node_name,omitempty"`
	Outcome      string     `json:"outcome,omitempty"`
	Reason       string     `json:"reason,omitempty"`
	Cause        string     `json:"cause,omitempty"`
	Due          *time.Time `json:"due,omitempty"`
	Date         string     `json:"date,omitempty"`
	Backfill     string     `json:"backfill,omitempty"`
	Next         *time.Time `json:"next,omitempty"`
	SkippedTo    *time.Time `json:"skipped_to,omitempty"`
	Parent       string     `json:"parent,omitempty"`
	Root         string     `json:"root,omitempty"`
	Late         bool       `json:"late,omitempty"`
	For          Duration   `json:"for,omitempty"`
	Count        uint64     `json:"count,omitempty"`
	Notification uint64     `json:"notification,omitempty"`
}

// FromEvent converts an event to its JSON form.
func FromEvent(w *orrerypb.Event) Event {
	e := Event{
		Index:        w.GetIndex(),
		At:           wire.Time(w.GetAtNs()),
		Kind:         w.GetKind(),
		JobName:      w.GetJob(),
		Scope:        w.GetScope(),
		Version:      w.GetVersion(),
		Execution:    FormatID(w.GetExecution()),
		NodeName:     w.GetMember(),
		Reason:       w.GetReason(),
		Due:          optionalTime(w.GetDueNs()),
		Next:         optionalTime(w.GetNextNs()),
		SkippedTo:    optionalTime(w.GetSkippedToNs()),
		Parent:       FormatID(w.GetParent()),
		Root:         FormatID(w.GetRoot()),
		Late:         w.GetLate(),
		For:          Duration(w.GetForNs()),
		Count:        w.GetCount(),
		Notification: w.GetNotification(),
		Name:         w.GetName(),
		Date:         schedule.Date(w.GetDate()).String(),
		Backfill:     FormatID(w.GetBackfill()),
	}
	if a := w.GetAttempt(); a != nil {
		e.Execution = FormatID(a.GetExecution())
		e.Slot = int(a.GetSlot())
		e.Attempt = int(a.GetN())
	}
	if o := execution.Outcome(w.GetOutcome()); o != execution.OutcomeNone {
		e.Outcome = o.String()
	}
	if e.Execution != "" {
		e.Cause = execution.CauseKind(w.GetCause()).String()
	}
	return e
}

func optionalTime(ns int64) *time.Time {
	if ns == 0 {
		return nil
	}
	t := wire.Time(ns)
	return &t
}
