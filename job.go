package orrery

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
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

	Schedule  string // see ParseSchedule; "" only with Needs, Params or Triggers
	Timezone  string // IANA name; "" is the one that Schedule names, or the cluster's
	DST       DST
	Days      Days // limits or moves the days of Schedule
	ForDate   ForDate
	StartsAt  time.Time // no scheduled or chained runs before it; the anchor of @every; zero: none
	ExpiresAt time.Time // no due time from then on; zero: none
	Disabled  bool
	Ephemeral bool // deleted after its first success

	Tags     map[string]string // member tags to match; "value:n" asks for n members
	Targets  Targets
	Metadata map[string]string
	Labels   map[string]string

	Overlap     Overlap
	QueueLimit  int // executions that may wait, with OverlapQueue; 0 is 1
	QueueKeep   QueueKeep
	MaxParallel int // concurrent executions, with OverlapAllow; 0 is no limit
	Priority    int // among executions waiting for a member, the highest is placed first; -100 to 100

	Misfire       Misfire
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

	Executor       string
	ExecutorConfig map[string]string
	Processors     map[string]map[string]string
	History        int // closed executions kept; 0 is 20; or NoHistory

	Notify Notify

	Compat Compat // by default the cluster's

	// Legacy makes the options mean what they did before release 1.0.0: see [Job.LegacyChanges]. The cluster sets it
	// for jobs that were stored then.
	Legacy bool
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

// Misfire says what happens to due times that passed while the scheduler could not fire.
type Misfire uint8

const (
	MisfireOnce Misfire = iota // the latest is fired as a catch-up, the others are skipped
	MisfireSkip                // all are skipped
	MisfireAll                 // each is fired, within MisfireWindow and MisfireMax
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

// Targets says how many matching members an execution runs on.
type Targets uint8

const (
	TargetsOne Targets = iota // one, or the n that a tag asks for
	TargetsAll                // every alive member that matches
)

// Join says when a job with several Needs runs.
type Join uint8

const (
	JoinAll Join = iota // after all have ended as required
	JoinAny             // after the first one, once per root execution
)

// Need makes a job run after Job has ended with an outcome that matches On.
type Need struct {
	Job string
	On  NeedOn
}

// NeedOn selects the outcomes that start a dependent job. Skipped and cancelled match only
// NeedAlways.
type NeedOn uint8

const (
	NeedSuccess NeedOn = iota
	NeedFailure
	NeedLost
	NeedAlways
)

// Matches reports whether a parent's outcome meets the need. Skipped and cancelled only meet NeedAlways.
func (w NeedOn) Matches(outcome Outcome) bool {
	switch w {
	case NeedSuccess:
		return outcome == OutcomeSucceeded
	case NeedFailure:
		return outcome == OutcomeFailed
	case NeedLost:
		return outcome == OutcomeLost
	}
	return w == NeedAlways
}

// Retry says how often, when and where a slot is retried.
type Retry struct {
	Max     int // further attempts; 0: none
	Backoff Backoff
	On      RetryOn
	Node    RetryNode
}

// Backoff is the delay between the end of an attempt and the start of the next.
type Backoff struct {
	Initial time.Duration // 0 is 5 s, or Max if that is shorter; NoTime with a Factor of 1000 is none
	Factor  int           // thousandths: 2000 doubles; 0 is 2000; at least 1000
	Max     time.Duration // 0 is 5 min, or Initial if that is longer
	Jitter  int           // thousandths of the delay, in both directions; 0 is 100; negative is none
}

// RetryOn says which outcomes of an attempt are retried.
type RetryOn uint8

const (
	RetryOnAny     RetryOn = iota // failed, timed out or lost
	RetryOnFailure                // failed or timed out
	RetryOnLost                   // lost
)

// RetryNode says where the next attempt runs.
type RetryNode uint8

const (
	RetryAny RetryNode = iota
	RetrySame
	RetryDifferent // never on the previous attempt's member, while another matches
)

// Names of executors that other parts of a job refer to. Members may offer more.
const (
	ExecutorShell = "shell"
	ExecutorHTTP  = "http"
	ExecutorGRPC  = "grpc"
)

const (
	defaultQueueLimit    = 1 // one waiting execution covers every cause; a second would repeat its work
	defaultMisfireWindow = 24 * time.Hour
	defaultMisfireMax    = 100
	defaultKillGrace     = 10 * time.Second
	defaultHistory       = 20
)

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
	setDefault(&j.History, defaultHistory)
	return j
}

// defaultDelivery picks the safer risk for an executor. Two copies of a command may destroy
// each other's work; an HTTP request carries a key by which its server can recognize a repeat.
// Nothing is known of the others.
func defaultDelivery(executor string) Delivery {
	if executor == ExecutorHTTP || executor == ExecutorGRPC {
		return DeliveryAtLeastOnce
	}
	return DeliveryExclusive
}

// CommandLine summarizes what an executor runs, in one line: its required options and the
// method of an HTTP request. option returns the value of an option, or "".
func CommandLine(executor string, option func(name string) string) string {
	set, known := ExecutorOptions(executor)
	if !known { // a plugin
		set = &OptionSet{Options: []Option{{Name: "command", Required: true}, {Name: "url", Required: true}}}
	}
	var line []string
	if executor == ExecutorHTTP {
		line = append(line, strings.ToUpper(option("method")))
	}
	for _, o := range set.Options {
		if o.Required {
			line = append(line, option(o.Name))
		}
	}
	return strings.TrimSpace(strings.Join(line, " "))
}

// ScheduleSpec returns everything that determines the job's due times. created is when the job
// was first accepted; zero means now. It anchors @every if the job has no start time, so edits
// do not shift the phase. It is rounded down to whole seconds, so the first due time may come
// up to a second early, but never immediately.
func (j Job) ScheduleSpec(cfg ClusterConfig, created time.Time) ScheduleSpec {
	spec := ScheduleSpec{
		Text:      j.Schedule,
		Zone:      j.zoneName(cfg),
		DST:       j.DST,
		Only:      strings.Join(j.Days.Only, "\n"),
		Except:    strings.Join(j.Days.Except, "\n"),
		Instead:   j.Days.Instead,
		ForDate:   j.ForDate,
		Name:      j.Name,
		Anchor:    specNanos(created.Truncate(time.Second)),
		StartsAt:  specNanos(j.StartsAt),
		ExpiresAt: specNanos(j.ExpiresAt),
		Stored:    !created.IsZero(),
	}
	if !j.StartsAt.IsZero() {
		spec.Anchor = spec.StartsAt
	}
	if j.Days.Calendars() != nil {
		spec.Calendars = cfg.Calendars
	}
	if j.asDkron(cfg) {
		spec.followDkron()
	}
	return spec
}

// draftSchedule parses the schedule of a job that is not stored yet, and whose calendars cfg may lack.
func (j Job) draftSchedule(cfg ClusterConfig) (*Schedule, error) {
	cfg.Calendars = cfg.Calendars.assuming(j.Days)
	return ParseSchedule(j.ScheduleSpec(cfg, time.Time{}))
}

// ScopeKey is the key of Metadata that holds the scope of a job. Dkron's clients preserve metadata.
const ScopeKey = "orrery/scope"

// Scope returns the scope that the job belongs to, such as a team, or "".
func (j Job) Scope() string { return j.Metadata[ScopeKey] }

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
		j.ExpiresAt.Equal(other.ExpiresAt)
}

// Location returns the time zone of the job's schedule: its Timezone, the zone that the schedule
// names, or the cluster's.
func (j Job) Location(cfg ClusterConfig) (*time.Location, error) {
	_, named, _ := cutZone(strings.TrimSpace(j.Schedule))
	return LoadZone(cmp.Or(j.Timezone, named, cfg.WithDefaults().Zone))
}

// zoneName returns the time zone for the job's schedule, or "" if the schedule names its own: a
// default must not conflict with that.
func (j Job) zoneName(cfg ClusterConfig) string {
	prefix, _, _ := cutZone(strings.TrimSpace(j.Schedule))
	switch {
	case j.asDkron(cfg) && prefix != "":
		return ""
	case j.Timezone != "" && !j.ignoresTimezone(cfg), prefix != "":
		return j.Timezone
	}
	return cfg.WithDefaults().Zone
}

// specNanos encodes a time for a ScheduleSpec: 0 for none, and times outside the horizon as
// its nearest end, where nothing is due either.
func specNanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return horizonNanos(t)
}

// SameWork reports whether two versions of a job do the same work: same executor, options and
// processors. When, where and how often they run does not matter.
func (j Job) SameWork(other Job) bool {
	return j.Executor == other.Executor &&
		maps.Equal(j.ExecutorConfig, other.ExecutorConfig) &&
		maps.EqualFunc(j.Processors, other.Processors, maps.Equal)
}

// FindCycle returns the shortest cycle of needs through name, as a path of job names that
// begins and ends with name, or nil if there is none. needs returns the jobs that a job runs
// after, nil for unknown jobs. Among equally short cycles, the order of needs decides.
func FindCycle(name string, needs func(job string) []string) []string {
	reachedFrom := map[string]string{}
	for queue := []string{name}; len(queue) > 0; queue = queue[1:] {
		job := queue[0]
		for _, need := range needs(job) {
			if need == name {
				return pathBack(name, job, reachedFrom)
			}
			if _, seen := reachedFrom[need]; !seen {
				reachedFrom[need] = job
				queue = append(queue, need)
			}
		}
	}
	return nil
}

// pathBack walks from last, which needs name, back to the start of the search.
func pathBack(name, last string, reachedFrom map[string]string) []string {
	path := []string{name}
	for job := last; job != name; job = reachedFrom[job] {
		path = append(path, job)
	}
	path = append(path, name)
	slices.Reverse(path)
	return path
}

// HaveCommonRoot reports whether jobs have a common root: a job that each of them is or runs
// after, directly or indirectly. A job that needs them all is decided once per execution of
// that root. jobs must not be empty; needs is as for [FindCycle].
func HaveCommonRoot(jobs []string, needs func(job string) []string) bool {
	common, _ := ancestors(jobs[0], needs)
	for _, job := range jobs[1:] {
		_, those := ancestors(job, needs)
		common = slices.DeleteFunc(common, func(name string) bool { return !those[name] })
	}
	return len(common) > 0
}

// ancestors returns a job and all that it runs after, at any distance, as a list and as a set.
func ancestors(name string, needs func(string) []string) (all []string, set map[string]bool) {
	all, set = []string{name}, map[string]bool{name: true}
	for i := 0; i < len(all); i++ {
		for _, need := range needs(all[i]) {
			if !set[need] {
				all, set[need] = append(all, need), true
			}
		}
	}
	return all, set
}

// Depths returns the length of the longest dependency chain below each job. Jobs of depth 0 need
// no others, so writing jobs by ascending depth writes parents first. needs maps each job to the
// jobs it runs after. A chain ends where it closes a cycle.
func Depths(needs map[string][]string) map[string]int {
	depths := make(map[string]int, len(needs))
	type visit struct {
		job         string
		next, depth int32 // the next need to visit, and the depth from the earlier ones
	}
	var path []visit // recursion would take ten times the memory for a long chain
	for _, job := range slices.Sorted(maps.Keys(needs)) {
		if _, known := depths[job]; !known {
			depths[job], path = 0, append(path, visit{job: job})
		}
		for len(path) > 0 {
			v := &path[len(path)-1]
			if int(v.next) == len(needs[v.job]) {
				depths[v.job], path = int(v.depth), path[:len(path)-1]
				continue
			}
			need := needs[v.job][v.next]
			if depth, known := depths[need]; known {
				v.next, v.depth = v.next+1, max(v.depth, int32(depth)+1)
			} else {
				depths[need], path = 0, append(path, visit{job: need})
			}
		}
	}
	return depths
}
