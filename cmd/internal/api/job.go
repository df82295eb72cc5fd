// Package api defines the JSON types of the HTTP API, which the command line also uses for YAML: jobs, executions
// and members in Dkron's format, with Orrery's additions. It converts them to and from the domain types of package
// orrery and the records of the state. It does no I/O. Package definition decodes them with error positions.
package api

import (
	"strings"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Job is a job in the API: Dkron's fields in Dkron's order, then ours, which are omitted if they have their
// defaults.
//
// Where a field of Dkron can express a setting, only that field is written: concurrency for overlap allow
// and skip, retries for retry.max, parent_job for a job without a schedule that needs one other job's
// success. A Dkron client can therefore read a job, change one of these fields and write it back without a
// contradiction. Both forms are accepted; if both are given, they must agree.
type Job struct {
	ID             string            `json:"id" readOnly:"true" doc:"the name"`
	Name           string            `json:"name" doc:"letters and digits of any script, '_', '-' and '.'; at most 128 bytes"`
	DisplayName    string            `json:"displayname" doc:"display name"`
	Timezone       string            `json:"timezone" doc:"time zone of the schedule, such as Europe/Berlin. Default: the zone named in the schedule, or the cluster's"`
	Schedule       string            `json:"schedule" doc:"when the job runs. Required unless needs, params or triggers is set. With needs, the job runs both on its schedule and after the jobs it needs"`
	Owner          string            `json:"owner" doc:"person or team responsible"`
	OwnerEmail     string            `json:"owner_email" doc:"email addresses of the owner, comma-separated"`
	SuccessCount   uint64            `json:"success_count" readOnly:"true" doc:"number of executions that succeeded"`
	ErrorCount     uint64            `json:"error_count" readOnly:"true" doc:"number of executions that failed or were lost"`
	LastSuccess    Time              `json:"last_success" readOnly:"true" doc:"time of the last success"`
	LastError      Time              `json:"last_error" readOnly:"true" doc:"time of the last failure"`
	Disabled       bool              `json:"disabled" doc:"do not schedule the job; it can still be run manually. 'job apply' without this key keeps the stored value"`
	Tags           map[string]string `json:"tags" nullable:"true" doc:"run on members with all of these tags; 'value:n' runs on n members. Empty: on any one member"`
	Metadata       map[string]string `json:"metadata" nullable:"true" doc:"a second set of labels, which Dkron's clients see"`
	Retries        int               `json:"retries" minimum:"0" doc:"number of retries after a failure"`
	DependentJobs  []string          `json:"dependent_jobs" readOnly:"true" nullable:"true" doc:"jobs that run after this one"`
	ParentJob      string            `json:"parent_job" doc:"run after each success of this job instead of on a schedule"`
	Processors     Processors        `json:"processors" nullable:"true" doc:"output processors and their options"`
	Concurrency    string            `json:"concurrency" enum:",allow,forbid" doc:"Dkron's name for overlap: allow, or forbid for skip. Empty if overlap is queue or replace"`
	Executor       string            `json:"executor" doc:"name of a plugin or a built-in executor, such as elsewhere"`
	ExecutorConfig Options           `json:"executor_config" nullable:"true" doc:"options of the executor. A definition needs it only for a plugin"`
	Status         string            `json:"status" readOnly:"true" enum:",success,failed,partially_failed,cancelled" doc:"outcome of the last execution"`
	Next           time.Time         `json:"next" readOnly:"true" doc:"next due time; 0001-01-01T00:00:00Z if there is none"`
	Ephemeral      bool              `json:"ephemeral" doc:"run until the first success, then delete the job"`
	ExpiresAt      Time              `json:"expires_at" doc:"from this time on, neither the schedule nor other jobs trigger the job"`
	StartsAt       Time              `json:"starts_at" doc:"before this time, neither the schedule nor other jobs trigger the job; @every counts from it"`

	Description   string            `json:"description,omitempty" doc:"what the job does"`
	Scope         string            `json:"scope,omitempty" doc:"the scope that the job belongs to. Without it, the job gets the scope of its list, or keeps its own. A new job gets its author's scope, if the author may write in only one"`
	Labels        map[string]string `json:"labels,omitempty" doc:"your own key-value pairs, by which jobs can be filtered"`
	DST           *DST              `json:"dst,omitempty" doc:"how fixed times are handled at DST transitions"`
	Days          *Days             `json:"days,omitempty" doc:"days on which the schedule applies"`
	ForDate       string            `json:"for_date,omitempty" enum:"same,previous,next" doc:"the date that an execution is for, seen from the day on which it is due. It is in 'ORRERY_DATE', and days and wait_for refer to it"`
	WorkingDays   string            `json:"working_days,omitempty" enum:"dates,starts,weekday_starts" doc:"what W counts, with days and for_date: the dates that the executions are for; the days on which they start, if their date is a working day; or those days from Monday to Friday. A write without it keeps the stored value"`
	Targets       string            `json:"targets,omitempty" enum:"one,all" doc:"run on one matching member or on all of them"`
	Each          *Each             `json:"each,omitempty" doc:"run once for each item. Give a number of shards, or a parameter's name with a list of items. In place of the list, 'from' names a result, a parameter, or a job in needs that has the items"`
	Parallel      Steps             `json:"parallel,omitempty" doc:"how many items or members of an execution are in progress at once: a number, or a percentage such as '10%'. In a list such as [1, 25%], each step but the last is a batch that must succeed first. Default: all members, or as many items as leave a quarter of the slots free"`
	StopAfter     Threshold         `json:"stop_after,omitempty" minimum:"0" doc:"start no more items or members of an execution once this many have failed, or a percentage such as '10%'; 0 is never"`
	Overlap       string            `json:"overlap,omitempty" enum:"allow,skip,queue,replace" doc:"if an earlier execution is still open: run concurrently, skip, wait in a queue, or replace it"`
	QueueLimit    CountOrDefault    `json:"queue_limit,omitempty" doc:"maximum number of waiting executions with overlap queue; 0 means overlap skip"`
	Priority      int               `json:"priority,omitempty" doc:"when members are full, executions with a higher priority are placed first; -100 to 100"`
	QueueKeep     string            `json:"queue_keep,omitempty" enum:"first,latest" doc:"when the queue is full, keep the waiting executions or the latest ones"`
	MaxParallel   int               `json:"max_parallel,omitempty" doc:"maximum number of concurrent executions with overlap allow; 0 is unlimited"`
	Misfire       string            `json:"misfire,omitempty" enum:"once,skip,all" doc:"which due times to run after they were missed for lack of a leader or member: the latest, none, or all"`
	MisfireWindow DurationOrDefault `json:"misfire_window,omitempty" doc:"catch up only on due times missed within this period; 0 disables catch-up"`
	MisfireMax    CountOrDefault    `json:"misfire_max,omitempty" doc:"maximum number of missed due times to run with misfire all; 0 means misfire skip"`
	Retry         *Retry            `json:"retry,omitempty" doc:"retry policy"`
	Timeout       Duration          `json:"timeout,omitempty" doc:"kill an attempt after this time; 0 is unlimited"`
	KillGrace     DurationOrDefault `json:"kill_grace,omitempty" doc:"time between SIGTERM and SIGKILL; 0 kills immediately"`
	StartDeadline Duration          `json:"start_deadline,omitempty" doc:"skip an execution that could not start within this time after it was due; 0 is unlimited, or 24 hours with wait_for"`
	Deadline      Duration          `json:"deadline,omitempty" doc:"end the execution, retries included, this long after its creation; 0 is unlimited"`
	OnLost        string            `json:"on_lost,omitempty" enum:"retry,fail,wait" doc:"when the member that runs an attempt is unreachable for too long: try again, fail, or wait for it. With kubernetes the default is wait, unless overlap is replace"`
	Delivery      string            `json:"delivery,omitempty" enum:"default,exclusive,at_least_once" doc:"if it is unknown whether an attempt is still running: exclusive never runs two concurrently, at_least_once never kills one early. Default: at_least_once for http, otherwise exclusive"`
	Needs         []Need            `json:"needs,omitempty" doc:"jobs after which this one runs"`
	Join          string            `json:"join,omitempty" enum:"all,any" doc:"run after all of the needed jobs or after any of them"`
	WaitFor       []Need            `json:"wait_for,omitempty" doc:"jobs that must have ended for the same date before a due execution starts"`
	FinishBy      string            `json:"finish_by,omitempty" doc:"time of day, such as '07:00', by which the job should have succeeded; notifies as soon as its chain is too late for that"`
	Params        Params            `json:"params,omitempty" doc:"parameters of an execution, by name; forms keep their order"`
	Triggers      []Trigger         `json:"triggers,omitempty" doc:"calls, files and messages that start the job"`
	Uses          map[string]Amount `json:"uses,omitempty" doc:"amounts that an execution holds, by name: of a resource of the cluster, or else of the member, such as 'slots: 4' or 'memory: 2GB'"`
	ResourceQueue int               `json:"resource_queue,omitempty" minimum:"0" doc:"with uses: maximum number of due times that wait for resources; further ones are missed. Default: 10, or no limit with start_deadline"`
	PauseAfter    int               `json:"pause_after,omitempty" minimum:"0" doc:"pause the job after this many failures in a row; 0 is never"`
	LatestOnly    bool              `json:"latest_only,omitempty" doc:"only the latest execution counts, as for a deployment: a success ends the undone work of all earlier executions, whatever their values"`
	History       CountOrDefault    `json:"history,omitempty" doc:"number of latest executions to keep, in addition to the latest failure. If it is not set, older failures, misses and repairs are kept too, by age"`
	Notify        *Notify           `json:"notify,omitempty" doc:"webhooks of the job, and when to send notifications"`
	Compat        string            `json:"compat,omitempty" enum:"none,dkron" doc:"dkron: behave like Dkron where the two differ. Default: the cluster's setting"`
	Command       string            `json:"command,omitempty" writeOnly:"true" doc:"command or script to run on the member"`

	MemberOf         string        `json:"member_of,omitempty" doc:"a job in needs: run on the member on which that job has run"`
	Approval         *ApprovalRule `json:"approval,omitempty" doc:"each execution waits until a person approves it: 'true', or these settings. A write without this key keeps the stored rule, and 'false' removes it"`
	Canary           []Amount      `json:"canary,omitempty" doc:"how the API returns the steps of parallel before the last"`
	StopAfterPercent int           `json:"stop_after_percent,omitempty" minimum:"0" doc:"how the API returns a percentage in stop_after"`
	Rules            int           `json:"rules,omitempty" doc:"8 is accepted, and means nothing. Other numbers are refused"`
	Legacy           bool          `json:"legacy,omitempty" doc:"is refused"`
	FormerRules      *FormerRules  `json:"former_rules,omitempty" doc:"is refused"`

	SkipCount    uint64 `json:"skip_count,omitempty" readOnly:"true" doc:"number of skipped due times"`
	LastSkip     Time   `json:"last_skip,omitzero" readOnly:"true" doc:"time of the last skip"`
	PausedBy     string `json:"paused_by,omitempty" readOnly:"true" doc:"pause that holds the job now, or its next due time"`
	PausedFrom   Time   `json:"paused_from,omitzero" readOnly:"true" doc:"when that pause begins; absent if it holds the job now"`
	PausedUntil  Time   `json:"paused_until,omitzero" readOnly:"true" doc:"when it ends; absent if it has no end"`
	PauseCause   string `json:"pause_cause,omitempty" readOnly:"true" enum:"failures,skip,disable" doc:"set if Orrery wrote that pause for this job: its pause_after, job skip, or job disable --until"`
	ScheduleText string `json:"schedule_text,omitempty" readOnly:"true" doc:"human-readable description of the schedule"`

	Version   uint64    `json:"version,omitempty" readOnly:"true" doc:"version of the definition, also in the ETag; use it with If-Match"`
	CreatedAt time.Time `json:"created_at,omitzero" readOnly:"true" doc:"time of creation"`
	UpdatedAt time.Time `json:"updated_at,omitzero" readOnly:"true" doc:"time of the last change"`

	Enables bool `json:"-"` // disabled was written as false, and not left out
}

// PausedNow reports whether a pause holds the job now, and not only at its next due time.
func (j Job) PausedNow() bool { return j.PausedBy != "" && j.PausedFrom.IsZero() }

// DST says how fixed times are handled at DST transitions.
type DST struct {
	Gap    string `json:"gap,omitempty" enum:"shift,skip" doc:"for a time in the skipped hour: run at the end of the gap, or not at all"`
	Repeat string `json:"repeat,omitempty" enum:"first,last,both" doc:"for a time in the repeated hour: run at its first occurrence, its last, or both"`
}

// Days restricts a schedule to some dates.
type Days struct {
	Only    Words  `json:"only,omitempty" doc:"run only on these dates: names of calendars, or dates as in a calendar"`
	Except  Words  `json:"except,omitempty" doc:"do not run on these dates"`
	Instead string `json:"instead,omitempty" enum:"skip,next,previous" doc:"if a day of the schedule is not allowed: skip it, or run on the next or previous allowed day"`
}

// Retry is the retry policy of a job.
type Retry struct {
	Max     int      `json:"max,omitempty" doc:"same as retries"`
	Backoff *Backoff `json:"backoff,omitempty" doc:"delay between attempts"`
	On      string   `json:"on,omitempty" enum:"any,failure,lost" doc:"retry after any unsuccessful attempt, only after failures, or only after lost ones"`
	Node    string   `json:"node,omitempty" enum:"any,same,different" doc:"run the next attempt on any member, on the same one, or on a different one"`
}

// Backoff is the delay between attempts.
type Backoff struct {
	Initial DurationOrDefault `json:"initial,omitempty" doc:"delay before the first retry; 0 disables all delays"`
	Factor  float64           `json:"factor,omitempty" doc:"factor by which the delay grows; at least 1"`
	Max     DurationOrDefault `json:"max,omitempty" doc:"maximum delay; 0 disables all delays"`
	Jitter  *float64          `json:"jitter,omitempty" doc:"random variation, as a fraction of the delay; 0 disables it"`
}

// Need is an edge of a chain: a job that starts this one, or that this one waits for.
type Need struct {
	Job string `json:"job" doc:"name of the job"`
	On  string `json:"on,omitempty" enum:"success,failure,lost,always,failure_or_loss" doc:"outcome that the job must have. 'failure' includes the loss of the job's member, and 'failure_or_loss' is another name for it"`
}

// Notify configures the webhooks of a job.
type Notify struct {
	On        string   `json:"on,omitempty" enum:"default,always,failure,never" doc:"notify always, only on failure, or never. By default the job's own webhooks get everything, and other receivers follow the cluster's settings"`
	When      Words    `json:"when,omitempty" enum:"failure,recovery,missed,slow,late" doc:"notify only when an execution fails, the job recovers, an execution is missed or slow, or finish_by cannot be met. It cannot be combined with on"`
	SlowAfter Duration `json:"slow_after,omitempty" doc:"an execution that runs longer is slow. Default: twice the usual duration, but at least 10 minutes"`
	Before    *Webhook `json:"before,omitempty" doc:"called when an execution starts"`
	After     *Webhook `json:"after,omitempty" doc:"called when an execution ends, is missed, or is slow"`

	AlertAfterFailures int      `json:"alert_after_failures,omitempty" minimum:"0" maximum:"1000" doc:"open an incident only after this many failed executions in a row. Events are not delayed. Default: 1, unless alert_after is set"`
	AlertAfter         Duration `json:"alert_after,omitempty" doc:"open an incident for failed or missed executions only after this long without a success, at most 30 days. With alert_after_failures, either one opens it"`

	Output bool `json:"output,omitempty" doc:"mail the owner every execution that has output, as cron does, and no other success except a recovery"`
}

// Webhook is an outgoing HTTP request.
type Webhook struct {
	URL     string            `json:"url" doc:"http or https URL; can be a template"`
	Headers map[string]string `json:"headers,omitempty" doc:"request headers; their values can be templates"`
	Payload string            `json:"payload,omitempty" doc:"template of the request body. Default: a summary in JSON"`
}

// Values of Job.Status. All but cancelled are Dkron's.
const (
	statusSuccess   = "success"
	statusFailed    = "failed"
	statusCancelled = "cancelled"

	statusPartlyFailed = "partially_failed"
)

// FromView returns the complete JSON form of a job. It shares maps with the view: do not modify them.
func FromView(v *orrerypb.JobView) Job { return fromView(v, wire.ToJob(v.GetRecord().GetJob())) }

// FromViewRedacted is FromView without possible secrets, for callers that may not write jobs.
func FromViewRedacted(v *orrerypb.JobView) Job {
	return fromView(v, wire.ToJob(v.GetRecord().GetJob()).ForReaders())
}

func fromView(v *orrerypb.JobView, w job.Job) Job {
	j, s := FromDomain(w), v.GetState()
	j.Disabled = s.GetDisabled()
	j.SuccessCount = s.GetSuccessCount()
	j.ErrorCount = s.GetErrorCount()
	j.LastSuccess, j.LastError = Time{wire.Time(s.GetLastSuccessNs())}, Time{wire.Time(s.GetLastErrorNs())}
	j.SkipCount, j.LastSkip = s.GetSkipCount(), Time{wire.Time(s.GetLastSkipNs())}
	j.DependentJobs = v.GetDependents()
	j.Next = wire.Time(s.GetNextNs())
	j.Version = s.GetVersion()
	j.CreatedAt, j.UpdatedAt = wire.Time(v.GetRecord().GetCreatedNs()), wire.Time(v.GetRecord().GetUpdatedNs())
	j.ScheduleText = DescribeSchedule(w, unknownCluster, j.CreatedAt)
	switch outcome := execution.Outcome(s.GetLastOutcome()); {
	case s.GetPartly():
		j.Status = statusPartlyFailed
	case outcome == execution.OutcomeSucceeded:
		j.Status = statusSuccess
	case outcome == execution.OutcomeFailed, outcome == execution.OutcomeLost:
		j.Status = statusFailed
	case outcome == execution.OutcomeCancelled:
		j.Status = statusCancelled
	}
	return j
}

// unnamedZone is a placeholder for the cluster's time zone. No schedule uses this alias of UTC.
const unnamedZone = "Etc/UCT"

// unknownCluster is used if the cluster's settings are unknown.
var unknownCluster = job.ClusterConfig{Zone: unnamedZone}

// DescribeSchedule returns a human-readable description of a job's schedule and needs, or "" if the schedule cannot be
// parsed. created is the job's creation time, from which @every counts.
func DescribeSchedule(w job.Job, cfg job.ClusterConfig, created time.Time) string {
	description, _ := describeSchedule(w, cfg, created)
	return description
}

// BriefSchedule returns [Job.ScheduleText] without the cluster's zone at its end.
func BriefSchedule(v *orrerypb.JobView) string {
	record := v.GetRecord()
	description, due := describeSchedule(wire.ToJob(record.GetJob()), unknownCluster, wire.Time(record.GetCreatedNs()))
	if due.zone == unnamedZone {
		return due.times
	}
	return description
}

// EndsWithZone reports whether the result of [DescribeSchedule] ends with a time zone.
func EndsWithZone(w job.Job, cfg job.ClusterConfig, created time.Time) bool {
	_, due := describeSchedule(w, cfg, created)
	return due.zone != ""
}

// describeSchedule is [DescribeSchedule]. If the description is only about due times, it also returns its parts.
func describeSchedule(w job.Job, cfg job.ClusterConfig, created time.Time) (string, dueTimesText) {
	var all []string
	var due dueTimesText
	if w.Schedule != "" || len(w.Needs)+len(w.Triggers) == 0 {
		due = descriptions.describe(w, cfg, created)
		all = append(all, due.whole)
	}
	if len(w.Needs) > 0 {
		all = append(all, "after "+DescribeNeeds(w))
	}
	if len(w.Triggers) > 0 {
		all = append(all, DescribeTriggers(w))
	}
	if len(w.WaitFor) > 0 {
		all = append(all, "waits for "+DescribeNeeds(job.Job{Needs: w.WaitFor}))
	}
	if len(all) > 1 {
		due = dueTimesText{}
	}
	return strings.Join(all, "; "), due
}

// dueTimesText describes the due times of a schedule.
type dueTimesText struct {
	whole string
	times string // whole without the zone
	zone  string // "" if the description needs none
}

// DescribeNeeds describes the jobs after which a job runs, such as "a and b has failed".
func DescribeNeeds(w job.Job) string {
	var all []string
	for _, need := range w.Needs {
		clause := need.Job
		switch need.On {
		case job.NeedFailure:
			clause += " has failed"
		case job.NeedLost:
			clause += " was lost"
		case job.NeedAlways:
			clause += " has ended"
		}
		all = append(all, clause)
	}
	if w.Join == job.JoinAny {
		return strings.Join(all, " or ")
	}
	return strings.Join(all, " and ")
}

// descriptions caches descriptions: long lists of jobs are requested often, and parsing a schedule takes longer
// than encoding its job.
var descriptions = descriptionCache{known: map[schedule.Spec]dueTimesText{}}

type descriptionCache struct {
	mu    sync.Mutex
	known map[schedule.Spec]dueTimesText
}

// maxCachedDescriptions limits the cache to a few megabytes.
const maxCachedDescriptions = 20_000

func (s *descriptionCache) describe(w job.Job, cfg job.ClusterConfig, created time.Time) dueTimesText {
	spec, anchored := schedule.Shared(w.ScheduleSpec(cfg, created))
	if anchored { // hardly any other job has it, and it is cheap to parse
		if cfg == unknownCluster {
			cfg = job.ClusterConfig{} // show the anchor in UTC
		}
		return describeSpec(w.ScheduleSpec(cfg, created), w.Days)
	}
	spec.StartsAt = 0
	spec.ExpiresAt = 0
	spec.Calendars = nil
	s.mu.Lock()
	description, ok := s.known[spec]
	s.mu.Unlock()
	if ok {
		return description
	}
	description = describeSpec(spec, w.Days)
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.known) >= maxCachedDescriptions {
		clear(s.known)
	}
	s.known[spec] = description
	return description
}

func describeSpec(spec schedule.Spec, days schedule.Days) dueTimesText {
	for _, name := range days.Calendars() { // only the names appear, so empty calendars do
		spec.Calendars = spec.Calendars.With(schedule.Calendar{Name: name})
		spec.Stored = true
	}
	parsed, err := schedule.Parse(spec)
	if err != nil {
		return dueTimesText{} // the time zone data has changed since the job was written
	}
	times, zone := schedule.DescribeParts(parsed)
	if zone == unnamedZone {
		return dueTimesText{times + ", the cluster's zone", times, zone}
	}
	return dueTimesText{parsed.Describe(), times, zone}
}

// Version is a version of a job's definition.
type Version struct {
	Version uint64    `json:"version"`
	Written time.Time `json:"written_at"`
	By      string    `json:"by,omitempty" doc:"name of the API token that wrote it; absent if unknown"`
	Changed []string  `json:"changed,omitempty" doc:"fields that differ from the previous version; absent for the oldest version kept"`
	Job     Job       `json:"job" doc:"its definition"`

	Definition  map[string]any `json:"definition,omitempty" doc:"job in the keys of the manual, without defaults"`
	ChangedKeys []string       `json:"changed_keys,omitempty" doc:"changed in the keys of the manual"`
}

// FormerRules is a key in exports of releases 1.2.0 and 1.3.0. It is refused.
type FormerRules struct {
	Rules int    `json:"rules" doc:"number of the rules that the job had"`
	Until string `json:"until" doc:"the day up to which they counted"`
}
