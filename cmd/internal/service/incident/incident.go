// Package incident turns the status of a cluster into alerts. An incident is an entry of the list that `orrery status`
// shows: a job that needs attention, or a problem of the cluster with the jobs that it has hit.
//
// The status service makes a [Survey]. [Gather] selects the incidents of one receiver, and a [Tracker] compares them with
// what that receiver was last told. Package notify words and sends the difference. Nothing here does I/O or reads a
// clock.
package incident

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Survey is all that needs a person at one time.
type Survey struct {
	At      time.Time
	Entries []Entry // those of one job are in the order of their urgency

	// Unsure has prefixes of ids. The survey may lack entries with such an id, so none of them counts as resolved.
	Unsure []string

	// Schedules says that the leader decides due times on time.
	Schedules bool

	// Servers describes the servers that a leader knows. It changes whenever one fails, returns, joins or is deleted.
	Servers string

	// FateOf returns a sentence if a person has ended the incident of a job without a repair, such as "The job was
	// deleted.", or else "". since is when the incident began. It reads the state, and may be called concurrently. It may
	// be nil.
	FateOf func(job string, since time.Time) string
}

// Entry is a problem of the cluster, or one reason why a job needs attention.
type Entry struct {
	ID    string // from [OfJob] or [OfProblem]; the entries of one job share it
	Under string // the id of the problem that has caused it; "": none
	Scope string

	// Behind is the id of the job of another scope that has stranded this one, or "". Whoever hears of that job needs no
	// further incident.
	Behind string

	Job  string         // "": it is a problem of the cluster
	Kind attention.Kind // of a job

	Severity Severity
	Since    time.Time
	Title    string // one line, such as "backup failed on db1"
	Cause    string // why a job needs attention, such as "exit code 3"; "": the text says it
	Text     string // what else to know, and the cure
	Excerpt  string // of a failure's output; "": none
	Page     string // of the web interface, such as /executions/7; "": the overview

	Acknowledged bool

	// Of a job.
	Execution   uint64    // that shows it; 0: none
	Member      string    // on which that has failed; "": none, or several
	Definition  job.Job   // with its defaults
	Failures    int       // in a row
	LastSuccess time.Time // or else when it was created
}

// Severity is how urgent an incident is, in the words of PagerDuty.
type Severity string

// The severities.
const (
	Critical Severity = "critical" // jobs in general do not run, or soon will not
	Error    Severity = "error"
	Warning  Severity = "warning" // somebody has probably caused it on purpose, or it does no harm yet
)

// The prefixes of ids. Ids are stored, and receivers get them.
const (
	JobPrefix     = "job:"
	ProblemPrefix = "problem:"
)

// NoLeader is the id of the incident that a server sends itself while it knows no leader.
const NoLeader = ProblemPrefix + "no-leader"

// OfJob returns the id of a job's incident.
func OfJob(name string) string { return JobPrefix + name }

// OfProblem returns the id of the incident for a problem, such as member:db1.
func OfProblem(id string) string { return ProblemPrefix + id }

// JobOf returns the name of the job that an id is about, or "".
func JobOf(id string) string {
	if name, isJob := strings.CutPrefix(id, JobPrefix); isJob {
		return name
	}
	return ""
}

// Incident is one cause, as one receiver sees it. The embedded entry is the most urgent one.
type Incident struct {
	Entry
	Kinds []attention.Kind // all of a job, sorted
	Below []Entry          // the first entry of each job that a problem has hit
}

// Audience says which entries are meant for a receiver.
type Audience struct {
	// Includes selects entries by their scope or owner. A problem also reaches those who get a job below it.
	Includes func(Entry) bool

	// When returns the events that the jobs of a scope report unless they choose others; 0: the default.
	When func(scope string) job.News
}

// Gather returns the incidents of an audience, in the order of the survey.
func Gather(s Survey, to Audience) []Incident {
	byID := map[string]*Incident{}
	isHeard := map[string]bool{} // by the id of a job
	for _, e := range s.Entries {
		if e.Job == "" {
			byID[e.ID] = &Incident{Entry: e}
		} else if to.Includes(e) {
			isHeard[e.ID] = true
		}
	}
	isBelow := map[[2]string]bool{}
	for _, e := range s.Entries {
		if e.Job == "" || isHeard[e.Behind] || !to.Includes(e) || !e.isReported(to.When(e.Scope)) || e.isHeldBack(s.At) {
			continue
		}
		switch cause, own := byID[e.Under], byID[e.ID]; {
		case cause != nil && !isBelow[[2]string{e.Under, e.Job}]:
			isBelow[[2]string{e.Under, e.Job}] = true
			cause.Below = append(cause.Below, e)
		case cause != nil:
		case own == nil, own.Acknowledged && !e.Acknowledged:
			byID[e.ID] = &Incident{Entry: e, Kinds: []attention.Kind{e.Kind}}
		case own.Acknowledged == e.Acknowledged && !slices.Contains(own.Kinds, e.Kind):
			own.Kinds = append(own.Kinds, e.Kind)
			slices.Sort(own.Kinds)
		}
	}
	var all []Incident
	for _, e := range s.Entries {
		if one := byID[e.ID]; one != nil && (one.Job != "" || len(one.Below) > 0 || to.Includes(one.Entry)) {
			all = append(all, *one)
		}
		delete(byID, e.ID)
	}
	return all
}

// newsOf returns the event that stands for a kind in a job's list `notify.when`, or 0 if no list can turn it off.
func newsOf(kind attention.Kind) job.News {
	switch kind {
	case attention.Failed, attention.Paused, attention.Stranded, attention.Notification:
		return job.NewsFailure
	case attention.Late:
		return job.NewsLate
	case attention.Slow:
		return job.NewsSlow
	case attention.Stuck:
		return 0
	}
	return job.NewsMissed // in all other kinds, work does not start
}

// isReported reports whether a job's own settings let an entry reach shared receivers. when is as in [Audience].
func (e Entry) isReported(when job.News) bool {
	occasion := job.Occasion{News: newsOf(e.Kind)}
	switch occasion.News {
	case 0:
		return e.Definition.Notify.On != job.NotifyNever
	case job.NewsFailure:
		occasion.Ended = execution.OutcomeFailed
	}
	_, members := e.Definition.Receivers(job.ClusterNotify{After: job.NotifyEndsAll, When: when}, occasion)
	return members == job.AudienceAll
}

// isHeldBack reports whether a job has asked for patience with a failed or missed run. Work that is still undone after a
// later success is not held back: no further run will cure it.
func (e Entry) isHeldBack(now time.Time) bool {
	failures, span := e.Definition.Notify.AlertAfterFailures, e.Definition.Notify.AlertAfter
	if e.Kind == attention.Missed {
		failures = 0 // they do not count a missed run
	}
	switch {
	case e.Kind != attention.Failed && e.Kind != attention.Missed, e.LastSuccess.After(e.Since):
		return false
	case failures > 0 && e.Failures >= failures, span > 0 && now.Sub(e.LastSuccess) >= span:
		return false
	}
	return cmp.Or(time.Duration(failures), span) != 0
}
