package promise

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A ledger is a parsed log in which checkers can look up what was written and decided for each
// job, and what happened to executions and attempts. It records what was committed, not whether
// that was correct. Definitions, results and settings come from commands, never from the state
// of a replica.
type ledger struct {
	jobs        []*jobFacts // in the order of their creation
	executions  []*executionFacts
	facts       []fact      // for checkers that walk the log
	pauses      []pauseSpan // of the scheduler
	backfills   []*backfill
	followUps   []*executionFacts
	commits     []point    // after the last event of each
	catalogs    []*catalog // in order; the first one is empty
	fencedTwice []*attempt // with a fence that another attempt has
	revived     []revival
	unasked     []*jobFacts       // deleted without a request
	gaps        []*executionFacts // records of missed due times that were not caught up
	settings    []settings
	inspections []inspection
	mostOpen    int // concurrent executions
	mostJobs    int // existing at the same time

	former execution.ID // the last one before the history

	formerOpen     map[execution.ID]bool    // those of them that are open
	formerReopened map[*orrerypb.Event]bool // the resumptions that have taken back the end of one of them

	timetables map[timetableKey]*timetable
	byUID      map[job.UID]*jobFacts
	byID       map[execution.ID]*executionFacts
	byFence    map[execution.Fence]*attempt       // the first with each fence
	processes  map[execution.ID][]*Process        // by start
	parents    map[execution.ID][]*executionFacts // see parentsOf
}

// settings are those of the cluster from a point on.
type settings struct {
	point
	config job.ClusterConfig
}

// point is a position in the log.
type point struct {
	seq   int           // of the event, from 1; 0: it did not happen
	at    time.Duration // when the first server applied it
	wrote time.Duration // when the first server wrote its entry, which may have waited for a leader; at most at
	stamp int64         // the cluster's time, in unix nanoseconds
	term  uint64
	set   int           // how often that time was set before
	back  time.Duration // how far it was set back before, in all
}

func (p point) happened() bool { return p.seq > 0 }

// before reports whether p happened, and q did not happen before it.
func (p point) before(q point) bool { return p.seq > 0 && (q.seq == 0 || p.seq < q.seq) }

// fact is one thing of interest to a checker that walks the log: a write of a job, the
// close of an execution, or a chain decision that was taken.
type fact struct {
	point
	written *version
	deleted *jobFacts
	closed  *executionFacts
	chained *chainDecision
	repair  *executionFacts // that was created, or reopened: its end will replace another
}

// chainDecision is a committed chain decision.
type chainDecision struct {
	key   chainKey
	child *executionFacts
}

// chainKey identifies a chain decision. For a child with one need, parent is the execution that
// ended; for a join, it is the root of the tree.
type chainKey struct {
	parent execution.ID
	child  job.UID
}

// jobFacts has everything written and decided for one uid.
type jobFacts struct {
	formerNames []formerName // oldest first

	fired   map[int64][]*executionFacts // by due time
	initial *orrerypb.JobState          // nil unless it existed before the history

	uid     job.UID
	name    string
	created int64 // stamp of the first write
	updated int64 // the latest stamp of a write

	// Back to when @every reaches, if the job was created by a clock that was ahead; 0: it was not.
	reach int64

	versions   []*version // in order
	deleted    point
	decisions  []*decision
	executions []*executionFacts
	formerEnds []*executionFacts // of all of them
	bookings   []*booking
	keys       map[string]*booking // the latest with each key
	open       int                 // executions, so far
	over       point               // it is ephemeral, has succeeded, and was not written since

	rerun   point             // when a person last made its early due times due again
	cleared point             // its history, for the last time
	ended   execution.Outcome // outcome of the last execution
	trouble job.News          // problems since the last recovery
	missed  int64             // stamp of the last report of a missed run since the last recovery; 0: none
	slow    int               // open executions reported as slow
	backlog backlog
}

// revival is a decision about an ephemeral job that had succeeded.
type revival struct {
	point
	job  *jobFacts
	over point
}

// version is a version of a job, starting with its write.
type version struct {
	point
	job    *jobFacts
	number uint64
	def    job.Job
	config job.ClusterConfig // current at the write
	toggle bool              // it only enabled or disabled the job
	next   int64             // the head it set or kept; 0: none

	overtakes bool // its head is before a due time that was decided early, so the time in between is undecided

	calendars *calendars // current at the write

	// It was not written, but continues the previous version with other calendars, settings or reach.
	revised bool

	rewritten bool // by a rename or a detach

	reach int64 // that of its job
}

// decision moves a job's head.
type decision struct {
	point
	due      int64 // the head before it
	next     int64 // the head after it; 0: none
	elements []element
	version  *version // current then; nil: none
	config   job.ClusterConfig
	paused   bool
	undone   bool // it makes future due times undecided again: the cluster's time was ahead
}

// last returns the latest due time that is decided after a decision.
func (d *decision) last() int64 {
	if d.undone {
		return d.stamp
	}
	last := d.due
	for _, e := range d.elements {
		last = max(last, e.due, e.to)
	}
	return last
}

// element is the part of a decision about one due time or a span.
type element struct {
	due       int64
	to        int64 // 0: it fires
	reason    execution.Reason
	catchUp   bool
	passed    bool            // the state passed over it, as it had fired early
	execution *executionFacts // nil for a span, and if it was passed over
}

// executionFacts is one firing of a job.
type executionFacts struct {
	work
	settled      bool // its success has ended undone work or lateness
	leftDateOwed bool // it has succeeded with values of its own, while the regular work for its date was undone
	mayRecover   bool // whether its success is a recovery depends on what came before the history

	undone point // when a person, or a state before version 7, made its due time due again

	newer execution.Outcome // if it has ended again: that of the newest run that had ended then; none unless that is newer

	id          execution.ID
	job         *jobFacts
	fired       *version    // under which it was created
	version     *version    // that it runs: it follows edits until it has members
	edited      point       // when it last did
	holds       []pauseSpan // while its job was paused or disabled
	cause       execution.CauseKind
	due         int64
	root        execution.ID
	created     point
	date        schedule.Date
	backfill    *backfill         // that it belongs to; nil: none
	booking     *booking          // that it was created for; nil: none
	given       map[string]string // values of parameters
	repairs     *executionFacts   // nil: it is no repair
	marked      *orrerypb.Repair  // that marked it as done; nil: none
	pinned      bool              // its members were fixed when it was created
	waiting     point             // when it began to wait for other jobs
	freed       point             // when they had ended as required
	forced      point             // when a user released it
	laterWaits  []pauseSpan       // for other jobs, after it had passed them once
	redatedBy   int64             // how far steps of the time have moved its creation while it was open, in nanoseconds
	released    point             // when its turn in a backfill last came
	steppedBack bool              // it has given that turn to a regular run
	permitted   point             // when overlap allowed it to start
	formerTurns []pauseSpan       // in which it was permitted, until a resumed attempt took that back
	ready       point             // when it last began to wait for its first members
	policy      *version          // current then
	closed      point
	formerEnds  []*executionFacts // copies from each time that it was reopened
	reopened    point             // of such a copy
	cancelled   point             // when further attempts were ruled out
	dropped     bool              // it was cancelled with its backfill before it started
	outcome     execution.Outcome
	reason      execution.Reason
	skippedBy   *version // current when it was skipped
	others      int      // open executions of its job when it was skipped
	attempts    []*attempt
	withdrawn   []*attempt          // taken back, as they never started
	placement   placement.Placement // asked for when its members were chosen

	// The member of the first attempt of each slot, also if that was withdrawn; "": none yet.
	chosen []string

	booted       string   // the member whose boot has caused it; "": it has another cause
	away         []string // the members that its roll has left out
	named        []string // the items or members that a person has started it for; nil: all
	handsOnItems bool     // it has fanned out, and ended under a version in which items go on
	followsUp    bool     // it is a repair that nobody has asked for
	lacking      []string // the members that it has left out without being a roll, until they catch up
	silentDrop   bool     // the overlap policy has left its work to nobody, and no miss was reported
	completes    bool     // it repairs a run that has succeeded, so it is outside its tree
	redoes       bool     // it repairs a success, and the jobs after it follow anew
	dealtWith    bool     // it has a repair, or its undone work was done or dismissed

	taker       *executionFacts   // that has taken over from its retries, so that no job follows it; nil: none
	replacesDue bool              // a due time was skipped because this execution was to do its work
	adopted     []*executionFacts // see adoptedBy

	author   string   // who has asked for it; "": nobody known
	asked    point    // when it last asked for an approval
	approval approval // its last

	notifications []requiredNotification // required notifications
	outboxFull    bool                   // the outbox was full, so a notification may be missing

	// It was missed, which the lists of events leave out for the members' receivers.
	missedUnasked bool

	restatesFailure bool // it is a repair that has run nothing, and has left items undone

	assigned  bool          // an attempt was assigned, whether or not it ever started
	missed    point         // when it was found not to start in time
	slow      point         // when it was reported as slow
	slowAfter time.Duration // time after which its job wants it reported as slow; 0: never
}

// requiredNotification is a required notification of an execution, to the job's own webhook or to the members'.
type requiredNotification struct {
	since time.Duration
	kind  string
	own   bool
}

// attempt is one assignment of a slot.
type attempt struct {
	id        execution.AttemptID
	fence     execution.Fence
	member    string
	x         *executionFacts
	version   *version // of x at the assignment; if the attempt is withdrawn, x follows edits again
	assigned  point
	reported  point            // the first committed Finish, with or without an effect
	ended     point            // when its result was recorded, perhaps late
	lost      point            // when it was declared lost before that
	firstLost point            // when it was first declared lost, even if it was resumed since
	resumed   point            // when its loss was last taken back; lost has not happened then
	lostFor   execution.Reason // why it was declared lost
	withdrawn point            // when the state withdrew it, as it never started; it is not in x.attempts then
	outcome   execution.Outcome
	result    *orrerypb.Result // as recorded

	cancelled bool     // a person has cancelled its item alone
	asLost    *attempt // a copy from just before it was last resumed; nil: it never was
}

// over returns when the state learned that the attempt had ended.
func (a *attempt) over() point {
	if a.lost.happened() {
		return a.lost
	}
	return a.ended
}

// pauseSpan is a pause of the scheduler. If to did not happen, it is still paused.
type pauseSpan struct{ from, to point }

// current returns the current version, or nil if the job is deleted or was never written.
func (j *jobFacts) current() *version {
	if j.deleted.happened() || len(j.versions) == 0 {
		return nil
	}
	return j.versions[len(j.versions)-1]
}

// version returns a version as it was written, under the latest rules of the cluster, or nil.
func (j *jobFacts) version(number uint64) (found *version) {
	for _, v := range j.versions {
		if v.number == number && (found == nil || v.config.Compat != found.config.Compat || v.config.Zone != found.config.Zone) {
			found = v
		}
	}
	return found
}

// revision returns a version with the latest calendars and settings that it has had so far.
func (j *jobFacts) revision(v *version) *version {
	for _, later := range j.versions {
		if later.number == v.number {
			v = later
		}
	}
	return v
}

// slotBefore returns the previous attempt on the same slot, or nil.
func (a *attempt) slotBefore() *attempt {
	for _, b := range a.x.attempts {
		if b.id.Slot == a.id.Slot && b.id.N == a.id.N-1 {
			return b
		}
	}
	return nil
}

// attempt returns the assignment of an attempt with a fence, or nil.
func (l *ledger) attempt(id execution.AttemptID, fence execution.Fence) *attempt {
	if a := l.byFence[fence]; a == nil || a.id == id {
		return a
	}
	for _, a := range l.fencedTwice {
		if a.id == id && a.fence == fence {
			return a
		}
	}
	return nil
}

// assignmentOf returns the assignment that caused a process, or nil.
func (l *ledger) assignmentOf(p *Process) *attempt { return l.attempt(p.Attempt, p.Fence) }

// ledger parses the log on the first call.
func (h *History) ledger() *ledger {
	if h.log == nil {
		h.log = readLog(h)
	}
	return h.log
}

func readLog(h *History) *ledger {
	l := &ledger{
		byUID: map[job.UID]*jobFacts{}, byID: make(map[execution.ID]*executionFacts, len(h.Processes)),
		byFence:   make(map[execution.Fence]*attempt, len(h.Processes)),
		processes: make(map[execution.ID][]*Process, len(h.Processes)),
	}
	l.timetables = map[timetableKey]*timetable{}
	l.catalogs = []*catalog{
		{
			calendars:  &calendars{dates: map[string][]string{}},
			pauses:     map[string]pause.Pause{},
			capacities: map[string]int64{},
			scopes:     map[string]access.Scope{},
		},
	}
	r := reader{
		ledger:   l,
		members:  h.Members,
		isUnread: h.Opening != nil && h.Opening.Meta.GetRestored().GetUnread() != nil,
		openIn:   map[execution.ID]int{},
		after:    map[chainKey]work{},
		config:   job.ClusterConfig{}.WithDefaults(),
		wrote:    make(map[uint64]*Logged, len(h.Logged)),
	}
	for i := range h.Logged {
		r.wrote[h.Logged[i].Index] = &h.Logged[i] // the latest variant is the one that is committed
	}
	r.begin(h)
	for i := range h.Commits {
		r.read(&h.Commits[i])
		r.inspect(h.Commits[i].listings)
	}
	r.inspect(h.listings)
	for i := range h.Processes {
		p := &h.Processes[i]
		l.processes[p.Attempt.Execution] = append(l.processes[p.Attempt.Execution], p)
	}
	return l
}

// effective reports whether the i-th command of a commit took effect there, and is not a
// repetition that was answered as before.
func effective(c *Commit, i int) bool {
	return i < len(c.Answers) && c.Answers[i].GetChanged() && c.Answers[i].GetIndex() == c.Index
}

// admitted reports whether the commands of an entry were considered at all.
func admitted(c *Commit) bool { return c.Entry != nil && c.Entry.GetTerm() == c.Term }

// jobVersion identifies a version of a job.
type jobVersion struct {
	uid    job.UID
	number uint64
}

// finishesAttempt reports whether a Finish is about the attempt of an event.
func finishesAttempt(item *orrerypb.FinishItem, ref *orrerypb.AttemptRef) bool {
	id, fence := wire.ToAttempt(item.GetAttempt())
	otherID, otherFence := wire.ToAttempt(ref)
	return id == otherID && fence == otherFence
}

// Opening is the initial state of a history whose earlier log is not known. Executions that existed
// then, and their consequences, are not checked.
type Opening struct {
	At   time.Duration
	Meta *orrerypb.StateMeta
	Jobs []*orrerypb.JobView
	Open []execution.ID // the executions that had not ended

	Named []*orrerypb.NamedRecord // all versions of the calendars and pauses

	// Only after a break.
	Executions []*orrerypb.ExecutionRecord // the open ones
	Bookings   []StoredBooking
	outbox     []*orrerypb.Notification // oldest first
}

// start returns when the log of the history begins.
func (h *History) start() time.Duration {
	if h.Opening == nil {
		return 0
	}
	return h.Opening.At
}

// begin enters the jobs that existed when the history began.
func (r *reader) begin(h *History) {
	o := h.Opening
	if o == nil {
		return
	}
	r.stamp = h.stamp(o.At)
	r.at = o.At
	r.term = 0
	r.seq = 1
	r.former = execution.ID(o.Meta.GetLastExecution())
	r.formerOpen = map[execution.ID]bool{}
	r.formerReopened = map[*orrerypb.Event]bool{}
	for _, id := range o.Open {
		r.formerOpen[id] = true
	}
	r.paused = o.Meta.GetPaused()
	r.config = wire.ToConfig(o.Meta.GetConfig()).WithDefaults()
	if r.paused {
		r.pauses = append(r.pauses, pauseSpan{from: r.point})
	}
	for _, n := range slices.SortedFunc(slices.Values(o.Named), func(a, b *orrerypb.NamedRecord) int {
		return cmp.Compare(a.GetRevision(), b.GetRevision())
	}) {
		r.revise(func(c *catalog) {
			c.put(namedWrite{
				WriteNamed:    &orrerypb.WriteNamed{Named: n.GetNamed()},
				latest:        n.GetUpdatedNs(),
				reservesUsers: true,
			})
		})
	}
	for _, view := range o.Jobs {
		r.addExisting(view)
	}
}

// addExisting enters a job whose due times before its next one were decided earlier.
func (r *reader) addExisting(view *orrerypb.JobView) {
	record, state := view.GetRecord(), view.GetState()
	j := &jobFacts{
		uid:     job.UID(record.GetUid()),
		name:    record.GetJob().GetName(),
		created: record.GetCreatedNs(),
		keys:    map[string]*booking{},
		open:    int(state.GetOpen()),
		ended:   execution.Outcome(state.GetLastOutcome()),
		trouble: job.News(state.GetTrouble()),
		missed:  state.GetMissedNs(),
		fired:   map[int64][]*executionFacts{},
		initial: state,
		backlog: backlog{
			late:    schedule.Date(state.GetLate().GetDate()),
			partial: state.GetUndone()+state.GetUndoneDropped() > 0 || state.GetOpen() > 0,
		},
	}
	v := &version{
		point:  r.point,
		job:    j,
		number: record.GetVersion(),
		def:    withCompat(wire.ToJob(record.GetJob()), r.config),
		config: r.config,
		toggle: true,
		next:   state.GetNextNs(),
	}
	v.calendars = r.catalogAt(r.point).calendars
	if v.next != 0 {
		v.stamp = v.next - 1
	} else { // a ping may have claimed its last due time
		v.stamp = max(v.stamp, state.GetLastDecidedNs())
	}
	v.def.Disabled = state.GetDisabled() || state.GetOver()
	if state.GetOver() {
		j.over = r.point
	}
	j.versions = []*version{v}
	j.updated = max(v.stamp, state.GetLastDecidedNs())
	r.byUID[j.uid] = j
	r.jobs = append(r.jobs, j)
	r.alive = r.alive + 1
	r.open = r.open + j.open
	r.mostJobs = max(r.mostJobs, r.alive)
	r.facts = append(r.facts, fact{point: r.point, written: v})
}

// predatesHistory reports whether an execution, or the one that its chain began with, existed before
// the history.
func (r *reader) predatesHistory(x *executionFacts) bool {
	return x.id <= r.former || (x.root != 0 && x.root <= r.former)
}

// begin enters the heads of the jobs that existed when the history began.
func (w *revisions) begin() {
	if w.Opening == nil {
		return
	}
	for _, view := range w.Opening.Jobs {
		s := view.GetState()
		version := view.GetRecord().GetVersion()
		w.jobs[job.UID(s.GetUid())] = &jobHead{
			version:  version,
			under:    version,
			disabled: s.GetDisabled(),
			head:     s.GetNextNs(),
			latest:   s.GetLastDecidedNs(),
		}
	}
}

// The functions below model compat: dkron, as docs/dkron.md describes it.

// followsDkron reports whether a job runs by Dkron's rules.
func followsDkron(def job.Job, cfg job.ClusterConfig) bool {
	return cmp.Or(def.Compat, cfg.Compat) == schedule.CompatDkron
}

// withCompat returns a definition with the defaults of the scheduler whose rules it follows.
func withCompat(def job.Job, cfg job.ClusterConfig) job.Job {
	if !followsDkron(def, cfg) {
		return def
	}
	def.Retry.Node = cmp.Or(def.Retry.Node, job.RetrySame)
	def.Retry.Backoff = cmp.Or(def.Retry.Backoff, job.Backoff{
		Initial: 500 * time.Millisecond,
		Max:     10 * time.Second,
		Jitter:  -1,
	})
	def.DST = cmp.Or(def.DST, schedule.DST{Gap: schedule.GapSkip, Repeat: schedule.RepeatBoth})
	if strings.HasPrefix(def.Schedule, "@") {
		def.Timezone = ""
	}
	return def
}

// followsDkron reports whether the execution was fired under Dkron's rules.
func (x *executionFacts) followsDkron() bool { return x.version != nil && x.version.followsDkron() }

func (v *version) followsDkron() bool { return followsDkron(v.def, v.config) }

// tally returns what a closed execution adds to the counters of its job. Dkron counts attempts, not executions.
func (x *executionFacts) tally() (successes, errors uint64) {
	if x.outcome == execution.OutcomeSkipped || x.outcome == execution.OutcomeCancelled {
		return 0, 0
	}
	if !x.followsDkron() {
		if x.outcome == execution.OutcomeSucceeded {
			return 1, 0
		}
		return 0, 1
	}
	for _, a := range x.attempts {
		if a.outcome == execution.OutcomeSucceeded && !a.lost.happened() {
			successes++
		} else if a.outcome != execution.OutcomeSkipped || a.lost.happened() {
			errors++
		}
	}
	if x.outcome != execution.OutcomeSucceeded {
		errors = max(errors, 1)
	}
	return successes, errors
}

// partial reports whether a closed execution has both successful and failed attempts that count. Dkron does not take
// that for a success: no job runs after it, and an ephemeral job stays.
func (x *executionFacts) partial() bool {
	successes, errors := x.tally()
	return successes > 0 && errors > 0
}

// ignoresOverlap reports whether the execution ignores the overlap policy, as Dkron's manual runs do.
func (x *executionFacts) ignoresOverlap() bool {
	return x.cause == execution.CauseManual && x.followsDkron()
}
