package job

import (
	"cmp"
	"maps"
	"math"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// UID distinguishes successive jobs of the same name. It comes from a counter in the replicated
// state; 0 is no job.
type UID uint64

// Job is a job as its user defined it: what to run, when and where, and how to handle failures.
// Zero fields mean their defaults; WithDefaults makes these explicit, and Validate finds
// errors.
type Job struct {
	Name        string // letters and digits of any script, '_', '-' and '.'; 1 to 128 bytes
	DisplayName string
	Description string
	Owner       string
	OwnerEmail  string

	Schedule string // see schedule.Parse; "" only with Needs, Params or Triggers
	Timezone string // IANA name; "" is the one that Schedule names, or the cluster's
	DST      schedule.DST
	Days     schedule.Days // limits or moves the days of Schedule
	ForDate  schedule.ForDate

	WorkingDays schedule.WorkingDays // what W counts, with Days and ForDate

	StartsAt  time.Time // no scheduled or chained runs before it; the anchor of @every; zero: none
	ExpiresAt time.Time // no due time from then on; zero: none
	Disabled  bool
	Ephemeral bool // deleted after its first success

	Tags     map[string]string // member tags to match; "value:n" asks for n members
	Targets  placement.Targets
	Metadata map[string]string
	Labels   map[string]string

	Overlap     Overlap
	QueueLimit  int // executions that may wait, with OverlapQueue; 0 is 1
	QueueKeep   QueueKeep
	MaxParallel int // concurrent executions, with OverlapAllow; 0 is no limit
	Priority    int // among executions waiting for a member, the highest is placed first; -100 to 100

	Misfire       schedule.Misfire
	MisfireWindow time.Duration // how far back a missed due time is still caught up; 0 is 24 h, NoTime is not at all
	MisfireMax    int           // maximum number of catch-ups, with MisfireAll; 0 is 100

	Retry Retry

	Timeout       time.Duration // of one attempt; 0: none
	KillGrace     time.Duration // between TERM and KILL; 0 is 10 s, NoTime is none
	StartDeadline time.Duration // how late after its due time an execution may start; 0: none
	Deadline      time.Duration // of the whole execution, from its creation; 0: none

	OnLost   OnLost
	Delivery Delivery // by default it follows the executor: at least once for http, exclusive for all others

	Needs []Need // the jobs that this one runs after
	Join  Join

	WaitFor  []Need // hold a run back until these jobs have ended as required on its date; see WaitLimit
	FinishBy string // time of day in the job's zone by which it should have succeeded: see ParseTimeOfDay; "": none

	Params     Params
	Triggers   []Trigger
	Uses       map[string]int64 // amounts that each attempt holds, by name: see Resource
	PauseAfter int              // failures in a row after which the job is paused; 0: never

	LatestOnly bool // a success makes the undone work of all earlier runs needless, whatever their values

	ResourceQueue int // due times that may wait for what the job uses; 0 is 10, or no limit with a StartDeadline

	Each      Each     // the items of a run
	Parallel  Parallel // how many items or members of a run are in progress at once
	StopAfter int      // failed items or members after which no more start; 0: never

	Canary           []Parallel // batches that must succeed one after another before Parallel applies
	StopAfterPercent int        // instead of StopAfter: 1 to 100 percent of the items or members

	MemberOf string // a job in Needs, on whose member its chained runs are placed; "": none
	Approval Approval

	Executor       string
	ExecutorConfig map[string]string
	Processors     map[string]map[string]string
	History        int // latest runs kept, or NoHistory; 0 is 100. From 100 on, older failures, misses and repairs are kept too

	Notify Notify

	Compat schedule.Compat // by default the cluster's
}

// Overlap says what happens to a new execution while an older one of its job is open. An
// execution in back-off, or on a silent member, counts as open.
type Overlap uint8

const (
	OverlapAllow   Overlap = iota // both run
	OverlapSkip                   // the new one is skipped; its record names the older one
	OverlapQueue                  // the new one waits its turn
	OverlapReplace                // the old one is cancelled, and the new one waits for it to end
)

// QueueKeep says which execution is skipped when a queue is full.
type QueueKeep uint8

const (
	QueueKeepFirst  QueueKeep = iota // the new one is skipped
	QueueKeepLatest                  // the oldest one in the queue is skipped
)

// OnLost says what happens to an attempt whose member was silent for too long.
type OnLost uint8

const (
	OnLostRetry OnLost = iota // start another attempt, if any remain
	OnLostFail                // the slot ends as lost
	OnLostWait                // wait for the member, however long it takes
)

// Delivery says what to risk when it is unknown whether a job ran: to skip a run, or to run
// twice.
type Delivery uint8

const (
	DeliveryDefault     Delivery = iota // AtLeastOnce for http, Exclusive for all others
	DeliveryExclusive                   // never two at once: a cut-off member stops it before another starts
	DeliveryAtLeastOnce                 // a cut-off member lets it finish
)

const (
	defaultQueueLimit    = 1 // one waiting execution covers every cause; a second would repeat its work
	defaultMisfireWindow = 24 * time.Hour
	defaultMisfireMax    = 100
	defaultKillGrace     = 10 * time.Second
)

// DefaultHistory is how many of its latest runs a job keeps unless it says otherwise, as in Dkron.
const DefaultHistory = 100

// NoHistory is the History of a job that keeps no closed execution except its latest failure.
// The value is unlikely to be written by mistake.
const NoHistory = math.MinInt32

// WithDefaults returns j with all defaults explicit, so stored jobs keep their meaning when a
// default changes. Fields that do not apply, such as QueueLimit without OverlapQueue, stay
// zero. So does Timezone if the schedule names its zone. WithDefaults is idempotent.
func (j Job) WithDefaults(cfg ClusterConfig) Job {
	j.Timezone = j.zoneName(cfg)
	if j.asDkron(cfg) {
		j = j.withDkronDefaults()
	}
	if j.Elsewhere() {
		j = j.withElsewhereDefaults()
	}
	if j.Overlap == OverlapQueue {
		setDefault(&j.QueueLimit, defaultQueueLimit)
	}
	setDefault(&j.MisfireWindow, defaultMisfireWindow)
	setDefault(&j.MisfireMax, defaultMisfireMax)
	j.Retry.Backoff = j.Retry.Backoff.WithDefaults()
	setDefault(&j.KillGrace, defaultKillGrace)
	setDefault(&j.Delivery, defaultDelivery(j.Executor))
	setDefault(&j.History, DefaultHistory)
	return j
}

// defaultDelivery picks the safer risk for an executor. Two copies of a command may destroy
// each other's work; an HTTP request carries a key by which its server can recognize a repeat.
// Nothing is known of the others.
func defaultDelivery(executor string) Delivery {
	if executor == option.ExecutorHTTP || executor == option.ExecutorGRPC {
		return DeliveryAtLeastOnce
	}
	return DeliveryExclusive
}

// ScheduleSpec returns everything that determines the job's due times. created is when the job
// was first accepted; zero means now. It anchors @every if the job has no start time, so edits
// do not shift the phase. It is rounded down to whole seconds, so the first due time may come
// up to a second early, but never immediately.
func (j Job) ScheduleSpec(cfg ClusterConfig, created time.Time) schedule.Spec {
	spec := schedule.Spec{
		Text:      j.Schedule,
		Zone:      j.zoneName(cfg),
		DST:       j.DST,
		Only:      strings.Join(j.Days.Only, "\n"),
		Except:    strings.Join(j.Days.Except, "\n"),
		Instead:   j.Days.Instead,
		ForDate:   j.ForDate,
		Name:      j.Name,
		Anchor:    schedule.SpecNanos(created.Truncate(time.Second)),
		StartsAt:  schedule.SpecNanos(j.StartsAt),
		ExpiresAt: schedule.SpecNanos(j.ExpiresAt),
		Stored:    !created.IsZero(),
	}
	if schedule.CountsWorkingDays(spec) { // otherwise equal schedules have equal specs
		spec.WorkingDays = j.WorkingDays
	}
	if !j.StartsAt.IsZero() {
		spec.Anchor = spec.StartsAt
	}
	if j.Days.Calendars() != nil {
		spec.Calendars = cfg.Calendars
	}
	if j.asDkron(cfg) {
		schedule.FollowDkron(&spec)
	}
	return spec
}

// DraftSchedule parses the schedule of a job that is not stored yet, and whose calendars cfg may lack.
func DraftSchedule(j Job, cfg ClusterConfig) (*schedule.Schedule, error) {
	cfg.Calendars = schedule.AssumeCalendars(cfg.Calendars, j.Days)
	return schedule.Parse(j.ScheduleSpec(cfg, time.Time{}))
}

// ScopeKey is the key of Metadata that holds the scope of a job. Dkron's clients preserve metadata.
const ScopeKey = "orrery/scope"

// Scope returns the scope that the job belongs to, such as a team, or "".
func (j Job) Scope() string { return j.Metadata[ScopeKey] }

// DueTimesFollowName reports whether the job would be due at other times under another name.
func DueTimesFollowName(j Job) bool { return strings.Contains(j.Schedule, "~") }

// SameSchedule reports whether two versions of a job have the same due times. It compares what
// the user wrote: equivalent schedules that are written differently count as different.
func (j Job) SameSchedule(other Job) bool {
	return j.Name == other.Name && // ~ derives its values from the name
		j.Compat == other.Compat &&
		j.Schedule == other.Schedule &&
		j.Timezone == other.Timezone &&
		j.DST == other.DST &&
		j.Days.Equal(other.Days) &&
		j.ForDate == other.ForDate &&
		j.StartsAt.Equal(other.StartsAt) &&
		j.ExpiresAt.Equal(other.ExpiresAt) &&
		j.WorkingDays == other.WorkingDays
}

// Location returns the time zone of the job's schedule: its Timezone, the zone that the schedule
// names, or the cluster's.
func (j Job) Location(cfg ClusterConfig) (*time.Location, error) {
	named, _ := schedule.NamedZone(j.Schedule)
	return schedule.LoadZone(cmp.Or(j.Timezone, named, cfg.WithDefaults().Zone))
}

// zoneName returns the time zone for the job's schedule, or "" if the schedule names its own: a
// default must not conflict with that.
func (j Job) zoneName(cfg ClusterConfig) string {
	_, named := schedule.NamedZone(j.Schedule)
	switch {
	case j.asDkron(cfg) && named:
		return ""
	case j.Timezone != "" && !j.ignoresTimezone(cfg), named:
		return j.Timezone
	}
	return cfg.WithDefaults().Zone
}

// SameWork reports whether two versions of a job do the same work: same executor, options and
// processors. When, where and how often they run does not matter.
func (j Job) SameWork(other Job) bool {
	return j.Executor == other.Executor &&
		maps.Equal(j.ExecutorConfig, other.ExecutorConfig) &&
		maps.EqualFunc(j.Processors, other.Processors, maps.Equal)
}

// Placement returns where the job runs. With CompatDkron or cfg.DkronPlacement, a job without items
// whose tags give no count runs on every matching member.
func (j Job) Placement(cfg ClusterConfig) placement.Placement {
	p := placement.Placement{
		Tags:     j.Tags,
		Targets:  j.Targets,
		Executor: j.Executor,
		Uses:     j.Uses,
		Job:      j.Name,
		Host:     HolderOf(&j, j.Params.defaults).Host,
		Scope:    j.Scope(),
	}
	placedAsInDkron := (cfg.DkronPlacement && j.Compat != schedule.CompatNone) || j.asDkron(cfg)
	if placedAsInDkron && j.Each.IsZero() && j.MemberOf == "" && placement.AskedCount(p.Tags) == 0 {
		p.Targets = placement.TargetsAll
	}
	return p
}

// MisfirePolicy returns the job's policy with all defaults explicit.
func (j Job) MisfirePolicy(cfg ClusterConfig) schedule.MisfirePolicy {
	cfg = cfg.WithDefaults()
	j = j.WithDefaults(cfg)
	return schedule.WithDeadline(schedule.MisfirePolicy{
		Policy: j.Misfire,
		After:  cfg.MisfireAfter,
		Window: j.MisfireWindow,
		Max:    j.MisfireMax,
	}, j.StartDeadline)
}

// UnplacedPolicy returns the job's policy for due times that find no member within
// MisfireAfter. If the schedule has a Grace, they wait that long.
func (j Job) UnplacedPolicy(cfg ClusterConfig) schedule.MisfirePolicy {
	p := j.MisfirePolicy(cfg)
	if s, err := schedule.Parse(j.ScheduleSpec(cfg, time.Time{})); err == nil && s.Grace() > 0 {
		p.Policy, p.Window = schedule.MisfireOnce, s.Grace()
	}
	return p
}

// DateAt returns the date of a run that is started manually at t. For due times, see [schedule.Schedule.DateOf].
func (j Job) DateAt(cfg ClusterConfig, t time.Time) schedule.Date {
	return schedule.DateOf(t, j.dateZone(cfg)) + j.ForDate.Shift()
}

// dateZone returns the zone in which the job's days begin. It is that of its due times, which
// under Dkron's rules may not be its Timezone.
func (j Job) dateZone(cfg ClusterConfig) *time.Location {
	j.Timezone = j.zoneName(cfg)
	zone, _ := j.Location(cfg) // a valid job has one
	return cmp.Or(zone, time.UTC)
}

// defaultWaitLimit ends a wait when the next day's run is due.
const defaultWaitLimit = 24 * time.Hour

// WaitLimit returns how long after its due time a run waits for the jobs in WaitFor.
func (j Job) WaitLimit() time.Duration { return cmp.Or(j.StartDeadline, defaultWaitLimit) }
