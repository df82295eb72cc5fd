package reference

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/internal/oracle"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Never is later than all times.
const Never time.Duration = 1 << 62

// Cluster is what a scheduler is given.
type Cluster struct {
	Start    time.Time
	End      time.Duration                    // no time after it is asked about
	Zone     string                           // of jobs and pauses that name none
	LoadZone func(name string) *time.Location // must know all zones that are named
	Settings scenario.Cluster
	Members  []*Member
}

// Scheduler is the state of a cluster. It is not safe for concurrent use.
type Scheduler struct {
	Cluster

	Now     time.Duration // callers set it before each call
	Led     time.Duration // when the cluster last got a new leader; callers set it
	Author  string        // who asks, or ""; callers set it
	Runs    []*Run        // all, in the order of their creation
	Closed  []*Run        // in the order of their ends
	Notices []Notice

	jobs       []*Job // that exist, oldest first
	dependents []*Job // those of them that have ever needed or waited for another
	promising  []*Job // those that have ever had a finish_by
	spent      []*Job // those that have ever been over
	named      map[string]*Job
	open       []*Run // oldest first
	follows    []*Follow
	backfills  []*Backfill // that have not ended
	toSettle   []*Job      // whose runs have ended since the last call of settle
	paused     bool        // the whole schedule
	recalling  bool        // see recall.go
	writing    bool        // a list of jobs is half written
	effort     *effort     // nil: no limit

	WritesPaused  bool // no job may be written; callers set it
	ArchiveUnread bool // it may know keys that the cluster lacks since a restore, so new keys are held; callers set it

	crons     map[string]*oracle.Schedule // see readCron
	calendars map[string][]string
	pauses    []*pause
	holds     []*hold // those of them that runs are held by: in force at the last step of the kind Hold
	resources map[string]int
	scopes    map[string]scenario.Definition
	secrets   map[string]string // their scopes
	tokens    []APIToken

	versionFloor uint64 // of the latest restore

	reconfigured time.Duration // when the waits end that began under a former misfire_after

	resized   time.Duration          // when a resource was last written
	redefined time.Duration          // when a scope was last written
	freed     map[site]time.Duration // when some of a resource was last given back
}

// New returns a scheduler without jobs.
func New(c Cluster) *Scheduler {
	return &Scheduler{
		Cluster:   c,
		named:     map[string]*Job{},
		crons:     map[string]*oracle.Schedule{},
		calendars: map[string][]string{},
		resources: map[string]int{},
		scopes:    map[string]scenario.Definition{},
		secrets:   map[string]string{},
		freed:     map[site]time.Duration{},
	}
}

// Job is a job from its creation to its deletion. A later job of the same name is another one.
type Job struct {
	*Version // the current one

	created time.Duration // an interval counts from it, so it never changes

	// An interval continues backwards to it: the job may have been created by a clock that was ahead.
	reaches time.Duration

	Recalled bool // something that happened to it was recalled, so its undone work is unknown

	KeptBookings bool // the latest restore has left its bookings as they were
	restored     bool // it was in a snapshot that was restored
	revived      bool // the cluster had deleted it before the latest restore

	editors      []string // of all its versions
	leastHistory int      // likewise

	deleted bool
	over    bool // it is ephemeral and has succeeded, but other jobs need it

	next    time.Duration   // the first due time that has not come
	claimed []time.Duration // those that have fired before they came: for a ping, or by a wrong clock
	early   time.Duration   // the latest that has run before the time stepped back; 0: none
	decided time.Duration   // the latest that was fired or skipped
	overdue []time.Duration // those that have come, and are not decided

	overtaken time.Duration // the claimed due time before which an edit has last added others; 0: none

	calendarEdits []calendarEdit // since the job was created, oldest first

	sources []source

	open      []*Run
	ends      map[string]*Run // the latest on each date
	failures  int             // in a row
	succeeded time.Duration   // when it last did
	bookings  bookings
	pinged    lastPing
	history   []*Run // of a job elsewhere, oldest first
	cleared   int    // the length of Scheduler.Closed when its history was last cleared
	trouble   trouble
	promises  promises
	settled   []string      // the dates whose promise was kept or reported
	reported  time.Duration // the latest finish_by that was reported as late
}

// Version is one definition of a job, with the defaults filled in. A run follows edits until it has members.
type Version struct {
	scenario.Job
	Number uint64 // from 1

	several bool // it asks for several members itself, regardless of the cluster's settings
	zone    *time.Location

	limitsQueue       bool // its author has written a queue_limit
	countsWorkingDays bool // its schedule has a W
}

// Run is an execution, or the record of due times that were skipped together.
type Run struct {
	Job     *Job
	Def     *Version
	Cause   Cause
	Due     time.Duration // 0: it has no due time
	Through time.Duration // the last due time of a record of skipped ones; else 0
	Date    string
	Created time.Duration

	Phase   Phase
	Parts   []*Part // one for each member or item, once it has started
	Outcome Outcome
	Reason  string // of an outcome other than success, in the product's words

	Recalled bool // its beginning was not seen, so its times and notifications are unknown

	PredatesRestore bool // so the cluster may have forgotten it, or know another end

	work

	inherited map[string]string // the values that its chain hands down to it
	waived    []string          // what a user has released it from; see Scheduler.obstacles
	heldSince time.Duration     // since when a hold of its parts has stopped its deadline; 0: none has
	heldFor   time.Duration     // how long earlier holds have
	lastHeld  time.Duration     // until when its parts were last held; Never while they are
	keeps     bool              // it is a roll that holds the cluster's resources until it ends

	starter    string // who has asked for it, or ""
	unapproved bool   // it is a repair that has ended for lack of an approval
	askedAgain bool   // its question is not its first
	question   question
	only       []string // the items or members that a person has started it for; none: all
	aside      []*Part  // the rows that it does not run, and that have not succeeded
	lacking    []*Part  // the members that it has left out without being a roll, until they catch up
	queuedBoot bool     // it is for a boot, and had to wait for its turn
	repair     Repair   // that has created it
	completes  bool     // it repairs a run that has succeeded, for members that were away; nothing follows it
	redoes     bool     // it repairs a success, and the jobs after it follow anew
	adopted    bool     // it is the copy of an end in another chain; see adoptLaterJobs
	dismissed  bool     // a person has let its undone work go
	doer       *Run     // the run, other than its repair, that has done the work which it left
	yieldedTo  *Run     // the run that has taken over from this repair or due time before its start
	standsIn   bool     // a due time was skipped because this run was to do its work
	itemRuns   []*tree  // of a catch-up: the chains that people have started for some of its items
	halted     bool     // stop_after or a canary lets no more parts start
	source     *Part    // only in the copy that finds the values of a part: see there

	number     int           // its index in Runs
	began      time.Duration // its deadline counts from here; Never while it waits for other jobs or for its backfill
	ready      time.Duration // when it became Ready
	started    time.Duration
	ended      time.Duration
	itemEnded  time.Duration // when an attempt of one of its items last ended
	rejoined   time.Duration // when it last went to the back of the queue; 0: it has the place of its creation
	stopping   string        // the reason why it gets no further attempts
	stopped    time.Duration
	superseded bool          // it is for a start of a machine that has started again
	unplaced   bool          // it found no member in time
	counts     bool          // its end may start other jobs
	shift      time.Duration // how far the time was stepped since its creation
	stopsChain bool          // it has succeeded although a user had cancelled it
	withParent bool          // it was cancelled at once, because such a run is its parent
	dueAgain   bool          // it was early, and a user has asked that its due time fire again
	wasHeld    bool
	starved    bool    // it has been overtaken for too long
	older      bool    // it had started when pause_after last paused its job
	paused     bool    // its end has paused its job
	former     Outcome // that it had when it was last reopened
	missed     bool
	slow       bool
	pinned     []string // it runs on exactly these members
	isEmptied  bool     // other chains have done all the members that it was pinned to
	file       string   // the key of its booking, which may be that of a file
	runID      string   // of its pings
	given      map[string]string
	shared     map[string]string // of a repair: what was given to its original
	results    map[string]string // that it was marked as done with
	marks      *Run              // the run that it marks as done
	carried    []*Part           // of a repair: the parts that had succeeded
	again      []Item            // of a repair: what it runs again
	elsewhere  map[int]*Part     // by index: the rows that it has left, and that another chain has done since
	repairedBy *Run
	repairs    *Run // that it takes the place of; nil: none
	parents    []*Run
	tree       *tree
	backfill   *Backfill
}

// Cause is why a run exists, in the product's words.
type Cause string

// The causes.
const (
	Scheduled  Cause = "scheduled"
	CatchUp    Cause = "catch_up"
	Manual     Cause = "manual"
	Chained    Cause = "chain"
	Backfilled Cause = "backfill"
	Booted     Cause = "boot"
	Booked     Cause = "booking"
	Repaired   Cause = "repair"
	Pinged     Cause = "ping"
)

// Phase is how far a run has come.
type Phase int

// The phases, in their order.
const (
	Waiting Phase = iota // for other jobs, or for a ping
	Held                 // while its job is paused or disabled
	Queued               // behind other runs of its job
	Ready                // for members and resources
	Started
	Closed
)

// Outcome is how a run, or one of its parts, has ended. Of several parts, the highest counts.
type Outcome int

// The outcomes.
const (
	Open Outcome = iota
	Skipped
	Succeeded
	Lost
	Failed
	Cancelled
)

// String returns the product's word.
func (o Outcome) String() string {
	return [...]string{"none", "skipped", "succeeded", "lost", "failed", "cancelled"}[o]
}

// Step is something that must happen.
type Step struct {
	Subject
	At time.Duration // not before; it may have passed
	By time.Duration // not after
}

// Subject identifies a step. Fields that its kind does not need are nil.
type Subject struct {
	Kind   Kind
	Job    *Job
	Run    *Run
	Part   *Part
	Follow *Follow
}

// Kind is a kind of step. It completes the sentence "The scheduler must …".
type Kind string

// The kinds of steps.
const (
	Hold        Kind = "apply its pauses"
	Fire        Kind = "decide its due time"
	OpenBooking Kind = "start its booking"
	Chain       Kind = "run it after its parents"
	Start       Kind = "give it to a member"
	Retry       Kind = "give its next attempt to a member"
	Launch      Kind = "start its process"
	Kill        Kind = "end its process"
	Report      Kind = "record its end"
	Miss        Kind = "report that it has no member"
	Strand      Kind = "give up its member"
	Expire      Kind = "skip it as too late"
	Deadline    Kind = "stop it at its deadline"
	Slow        Kind = "report it as slow"
	Late        Kind = "report it as late"
	Wake        Kind = "look again" // a pause begins or ends
)

func step(of Subject, at time.Duration) Step { return Step{of, at, at} }

func (r *Run) step(kind Kind, at time.Duration) Step {
	return step(Subject{Kind: kind, Job: r.Job, Run: r}, at)
}

// Agenda lists what must happen if nobody acts. Each step that is taken changes it.
func (s *Scheduler) Agenda() []Step {
	all := []Step{step(Subject{Kind: Wake}, s.nextPauseChange()), s.holdStep()}
	for _, j := range s.jobs {
		all = append(all, coming(s.fireStep(j), s.bookingStep(j), s.lateStep(j))...)
	}
	for _, f := range s.follows {
		all = append(all, step(Subject{Kind: Chain, Job: f.Job, Follow: f}, f.at))
	}
	for _, r := range s.open {
		all = append(all, s.Timers(r)...)
	}
	return coming(append(all, s.placementSteps()...)...)
}

func coming(all ...Step) []Step {
	return slices.DeleteFunc(all, func(st Step) bool { return st.At >= Never })
}

// Timers lists the steps of a run that depend on nothing but time.
func (s *Scheduler) Timers(r *Run) []Step {
	if r.Phase == Closed {
		return nil
	}
	all := []Step{r.step(Expire, s.expiry(r)), r.step(Deadline, r.deadline()), s.slowStep(r)}
	for _, p := range r.Parts {
		all = append(all, s.processStep(p))
	}
	return coming(all...)
}

// Take takes a step that leaves no choice: none of Start, Retry, Kill and Report. See [Scheduler.Assign],
// [Scheduler.Retry], [Scheduler.Exit] and [Scheduler.Report] for those.
func (s *Scheduler) Take(st Subject) {
	switch st.Kind {
	case Hold:
		s.applyPauses()
	case Fire:
		s.Fire(st.Job, s.Now)
	case OpenBooking:
		s.openBooking(st.Job)
	case Chain:
		s.follow(st.Follow)
	case Launch:
		st.Part.State = Running
		st.Part.launched = s.Now
	case Miss:
		s.miss(st.Run)
	case Strand:
		if st.Run.FansOut() {
			_ = s.GiveUp(st.Part) // the agenda has it only without its member
		} else {
			s.strand(st.Part)
		}
	case Expire:
		s.expire(st.Run)
	case Deadline:
		s.stop(st.Run, "deadline")
	case Slow:
		s.reportSlow(st.Run)
	case Wake:
		s.settle(s.jobs...)
	case Late:
		p := s.promise(st.Job)
		_ = s.ReportLate(st.Job, p.date, p.by) // it has a promise
	}
	s.settle(st.Job)
}

// create adds a run, which is the root of its own tree unless it has one.
func (s *Scheduler) create(j *Job, r Run) *Run {
	s.effort.spend(roundEffort)
	r.Job = j
	r.Def = cmp.Or(r.Def, j.Version)
	r.Created = s.Now
	r.began = Never
	r.number = len(s.Runs)
	if r.tree == nil {
		r.tree = &tree{root: &r}
	}
	r.tree.open++
	r.work = s.workOf(&r)
	r.Recalled = r.Recalled || r.tree.root.Recalled
	j.Recalled = j.Recalled || r.Recalled || s.recalling
	s.Runs = append(s.Runs, &r)
	s.open = append(s.open, &r)
	j.open = append(j.open, &r)
	return &r
}

// Job returns the job of a name, or nil.
func (s *Scheduler) Job(name string) *Job { return s.named[name] }

// JobCount returns how many jobs exist.
func (s *Scheduler) JobCount() int { return len(s.jobs) }

// Configure changes the settings that may change while a cluster runs.
func (s *Scheduler) Configure(misfireAfter time.Duration, notifyWhen scenario.News) {
	if misfireAfter != s.misfireAfter() {
		s.reconfigured = max(s.reconfigured, s.Now+s.misfireAfter())
	}
	s.Settings.MisfireAfter = misfireAfter
	s.Settings.NotifyWhen = notifyWhen
}

func (s *Scheduler) misfireAfter() time.Duration {
	return cmp.Or(s.Settings.MisfireAfter, 10*time.Second)
}

func (s *Scheduler) heartbeat() time.Duration { return cmp.Or(s.Settings.Heartbeat, time.Second) }

// where returns the elements that match, in a new slice.
func where[T any](all []T, match func(T) bool) (some []T) {
	for _, one := range all {
		if match(one) {
			some = append(some, one)
		}
	}
	return some
}

// without returns the other elements. It reuses the slice.
func without[T comparable](all []T, one T) []T {
	if i := slices.Index(all, one); i >= 0 {
		return slices.Delete(all, i, i+1)
	}
	return all
}
