package scenario

import (
	"slices"
	"strconv"
	"time"
)

// Job is a job of the cluster and the behavior of its process. Zero fields mean the product's default, and a process
// that exits immediately, succeeds, writes nothing and obeys signals.
type Job struct {
	Name     string
	Times    int // 0 for a single job called Name; else a family of jobs called Name-1 … Name-Times
	Schedule Schedule

	// The behavior of the process.

	Takes       Range    // drawn for each attempt
	Fails       Chance   // for each attempt not covered by FailsFirst
	FailsFirst  int      // how many attempts of each execution always fail; excludes Fails
	FailsFor    []string // the items whose attempts always fail; excludes Fails and FailsFirst
	Hangs       Chance   // the probability that an attempt does not end by itself
	IgnoresTerm bool     // only KILL ends it
	Output      int      // bytes
	Results     []string // the names of those that it writes
	Lists       List     // one more result

	// The options of the product.

	Retries       int
	Backoff       Backoff
	RetryOn       RetryOn
	RetryAfter    RetryAfter
	Overlap       Overlap
	QueueLimit    int
	QueueKeep     QueueKeep
	MaxParallel   int
	Priority      int // -100 to 100
	Misfire       Misfire
	MisfireWindow time.Duration
	MisfireMax    int
	Timeout       time.Duration
	Deadline      time.Duration
	StartDeadline time.Duration
	SlowAfter     time.Duration // also sends every kind of notification to the job's own webhook
	NotifyOn      NotifyOn      // also gives the job its own webhook for ends
	NotifyBefore  bool          // the job has its own webhook for starts
	KillGrace     time.Duration
	Delivery      Delivery
	OnLost        OnLost
	On            []Place
	Everywhere    bool
	Each          Each
	Parallel      Parallel
	StopAfter     int
	Zone          string // not validated here
	Gap           Gap
	Repeat        Repeat
	StartsAt      time.Duration // after the start of the run
	Expires       time.Duration // after the start of the run
	Disabled      bool
	Ephemeral     bool
	History       int
	Compat        Compat
	Scope         string
	Days          Days
	ForDate       Shift  // "": the day on which it is due
	WaitsFor      []Need // all of them
	FinishBy      string // a time of day; not validated here
	Params        []Param
	Uses          []Pair // amounts of resources
	ResourceQueue int
	WorkingDays   WorkingDays // "": W counts the dates that the runs are for
	PauseAfter    int
	LatestOnly    bool
	ReadsDate     bool          // its options name $ORRERY_DATE
	Watches       string        // a pattern of files; not validated here
	Listens       string        // a topic
	Settles       time.Duration // of its files; 0: [Settle]
	Broker        string        // of its topic; "": the one that exists
	Elsewhere     bool          // steps report its runs; the behavior of the process does not apply
	Su            string        // the user that it chooses

	Canary           []Parallel // the batches before Parallel applies
	StopAfterPercent int        // of the total; excludes StopAfter
	MemberOf         string     // a job that it needs; not validated here
	Approval         Approval

	Secrets      []string // that its command takes in variables
	NotifySecret string   // it is the address of the job's own webhook for starts

	Line int
}

// Names lists the jobs that j defines: itself, or its family.
func (j Job) Names() []string {
	if j.Times == 0 {
		return []string{j.Name}
	}
	names := make([]string, j.Times)
	for i := range names {
		names[i] = j.Name + "-" + strconv.Itoa(i+1)
	}
	return names
}

// Upstream returns the jobs that j needs, and those that it waits for.
func (j Job) Upstream() []Need { return slices.Concat(j.Schedule.Needs, j.WaitsFor) }

// Schedule is when a job is due.
type Schedule struct {
	Kind  ScheduleKind
	Every time.Duration // of Every
	Cron  string        // of Cron; not validated here
	At    time.Duration // of AtOnce, after the start of the run
	Join  Join          // of After
	Needs []Need        // of After; at least one
}

// ScheduleKind is the kind of a schedule.
type ScheduleKind string

// The schedules. After is due when parents end.
const (
	Every    ScheduleKind = "every"
	Cron     ScheduleKind = "cron"
	AtOnce   ScheduleKind = "at"
	Manually ScheduleKind = "manually"
	After    ScheduleKind = "after"
)

// Need is one parent of a job and the outcome that counts.
type Need struct {
	Job string
	On  Condition
}

// Condition is a set of outcomes of a parent.
type Condition string

// The conditions; a scenario that names none means success.
const (
	OnSuccess Condition = "success"
	OnFailure Condition = "failure"
	OnAlways  Condition = "always"
	OnLoss    Condition = "lost"
)

var conditions = vocabulary[Condition]{kind: "outcome", words: []Condition{OnSuccess, OnFailure, OnAlways, OnLoss}}

// Join says whether all parents or any of them must have ended as needed.
type Join string

// The joins. A job with one parent has JoinAll.
const (
	JoinAll Join = "and"
	JoinAny Join = "or"
)

// Backoff is the wait before retries: Initial before the first, then longer by Factor each time, up to Max.
type Backoff struct {
	Initial time.Duration
	Factor  int // thousandths
	Max     time.Duration
	Jitter  Chance // the random part of the wait, in both directions
}

// Place selects by a tag the members on which a job is placed.
type Place struct {
	Key, Value string
	Count      int // how many of them; 0 if not given
}

// RetryOn is the member on which a retry runs.
type RetryOn string

// The choices of a member for a retry.
const (
	RetryOnSame      RetryOn = "same"
	RetryOnAny       RetryOn = "any"
	RetryOnDifferent RetryOn = "different"
)

var retryOns = vocabulary[RetryOn]{
	kind:  "member for retries",
	words: []RetryOn{RetryOnSame, RetryOnAny, RetryOnDifferent},
}

// WorkingDays says which days W counts if the runs are for other dates than those of their start.
type WorkingDays string

// The counts besides the usual one.
const (
	WorkingStarts WorkingDays = "starts"         // the days of the starts, if their dates are working days
	WeekdayStarts WorkingDays = "weekday-starts" // the days of the starts, from Monday to Friday
)

var workingDays = vocabulary[WorkingDays]{kind: "count", words: []WorkingDays{WorkingStarts, WeekdayStarts}}

// Compat selects the scheduler whose rules a job follows. A job defaults to the cluster's value, and the cluster to
// CompatNone.
type Compat string

// The schedulers whose rules a job can follow.
const (
	CompatNone  Compat = "none"
	CompatDkron Compat = "dkron"
)

var compats = vocabulary[Compat]{kind: "compatibility", words: []Compat{CompatNone, CompatDkron}}

// RetryAfter selects the outcomes of an attempt that are retried.
type RetryAfter string

// The values of retry-after.
const (
	RetryAfterAny     RetryAfter = "any"
	RetryAfterFailure RetryAfter = "failure"
	RetryAfterLoss    RetryAfter = "lost"
)

var retryAfters = vocabulary[RetryAfter]{
	kind:  "attempt outcome",
	words: []RetryAfter{RetryAfterAny, RetryAfterFailure, RetryAfterLoss},
}

// Overlap is what happens when a job is due while it still runs.
type Overlap string

// The overlap policies. "forbid", as Dkron calls it, is parsed as OverlapSkip.
const (
	OverlapAllow   Overlap = "allow"
	OverlapSkip    Overlap = "skip"
	OverlapQueue   Overlap = "queue"
	OverlapReplace Overlap = "replace"
)

// overlapForbid is a synonym of OverlapSkip.
const overlapForbid Overlap = "forbid"

var overlaps = vocabulary[Overlap]{
	kind:  "overlap policy",
	words: []Overlap{OverlapAllow, overlapForbid, OverlapSkip, OverlapQueue, OverlapReplace},
}

// QueueKeep says which executions stay when the queue is full.
type QueueKeep string

// The values of queue-keep.
const (
	KeepFirst  QueueKeep = "first"
	KeepLatest QueueKeep = "latest"
)

var queueKeeps = vocabulary[QueueKeep]{kind: "end of the queue", words: []QueueKeep{KeepFirst, KeepLatest}}

// Misfire is what happens to due times that passed while no leader could fire them.
type Misfire string

// The misfire policies.
const (
	MisfireSkip Misfire = "skip"
	MisfireOnce Misfire = "once"
	MisfireAll  Misfire = "all"
)

var misfires = vocabulary[Misfire]{kind: "misfire policy", words: []Misfire{MisfireSkip, MisfireOnce, MisfireAll}}

// Delivery says whether an attempt on a cut-off member is stopped early, or may run twice.
type Delivery string

// The delivery guarantees.
const (
	Exclusive   Delivery = "exclusive"
	AtLeastOnce Delivery = "at-least-once"
)

var deliveries = vocabulary[Delivery]{kind: "delivery", words: []Delivery{Exclusive, AtLeastOnce}}

// OnLost is what happens to an execution whose member was lost.
type OnLost string

// The rules for lost members.
const (
	LostFails   OnLost = "fail"
	LostRetries OnLost = "retry"
	LostWaits   OnLost = "wait"
)

var onLosts = vocabulary[OnLost]{kind: "rule for lost members", words: []OnLost{LostFails, LostRetries, LostWaits}}

// NotifyOn selects the executions that cause notifications.
type NotifyOn string

// The values of notify-on.
const (
	NotifyAlways  NotifyOn = "always"
	NotifyFailure NotifyOn = "failure"
	NotifyNever   NotifyOn = "never"
)

var notifyOns = vocabulary[NotifyOn]{
	kind:  "notification rule",
	words: []NotifyOn{NotifyAlways, NotifyFailure, NotifyNever},
}

// Gap is what happens to a due time that a DST transition skips.
type Gap string

// The rules for a gap.
const (
	GapShift Gap = "shift"
	GapSkip  Gap = "skip"
)

var gaps = vocabulary[Gap]{kind: "rule for a gap", words: []Gap{GapShift, GapSkip}}

// Repeat is what happens to a due time that occurs twice in a DST transition.
type Repeat string

// The rules for a repeated hour.
const (
	RepeatFirst Repeat = "first"
	RepeatLast  Repeat = "last"
	RepeatBoth  Repeat = "both"
)

var repeats = vocabulary[Repeat]{kind: "rule for a repeated hour", words: []Repeat{RepeatFirst, RepeatLast, RepeatBoth}}
