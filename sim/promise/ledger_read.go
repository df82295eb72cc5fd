package promise

import (
	"cmp"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// reader walks the log and fills a ledger. Events give the order of what happened, commands the
// details.
type reader struct {
	*ledger
	point
	config   job.ClusterConfig // current
	paused   bool
	isUnread bool  // the archive of a restore, so that requests with new keys are held
	open     int   // executions, so far
	alive    int   // jobs, so far
	latest   int64 // of all stamps since the cluster's time was set

	dated    map[string]bool    // see isDated; nil: a job has changed since
	dateRead map[string]bool    // see owesReadDate; it is renewed with dated
	piped    map[*jobFacts]bool // see inPipeline; likewise
	ended    work               // of the execution that ended last
	after    map[chainKey]work  // for each decision, that of the ends that it followed

	openIn   map[execution.ID]int // by root: open executions, and decisions in the outbox
	repaired []execution.ID       // the roots of the open chains in which an end was replaced

	members []Member

	deletedPause pause.Pause // the latest

	// Of the current commit.
	commit    *Commit
	puts      map[jobVersion]*orrerypb.Job
	configs   []*orrerypb.ClusterConfig
	named     []namedWrite
	stops     []bool // for each cancellation of a backfill, whether it includes what runs
	books     []*orrerypb.BookRequest
	requested map[execution.ID]*orrerypb.Command // by the execution in its answer
	boots     map[uint64][]string                // by job: the members whose boots start it, in order
	finishes  []*orrerypb.FinishItem
	wrote     map[uint64]*Logged // entries by index
	deletes   map[job.UID]bool   // requested by clients
}

func (r *reader) read(c *Commit) {
	if !admitted(c) {
		return
	}
	r.commit = c
	r.at = c.At
	r.term = c.Term
	r.point.wrote = c.At
	if l := r.wrote[c.Index]; l != nil && l.Term == c.Term {
		r.point.wrote = min(l.At, c.At)
	}
	r.commands(c)
	for _, e := range c.Events {
		r.seq++
		r.stamp = e.GetAtNs()
		r.event(e)
	}
	r.seq++ // for reports that cause no event
	r.commits = append(r.commits, r.point)
	r.trackOutdated()
	for _, item := range r.finishes {
		a := r.attempt(wire.ToAttempt(item.GetAttempt()))
		if a != nil && !a.reported.happened() && !isForged(item.GetResult()) {
			a.reported = r.point
		}
	}
}

// commands collects the commands behind the events of a commit.
func (r *reader) commands(c *Commit) {
	r.puts = nil
	r.configs = nil
	r.named = nil
	r.stops = nil
	r.finishes = nil
	r.deletes = nil
	r.books = nil
	r.requested = nil
	r.boots = nil
	for i, command := range c.Entry.GetCommands() {
		r.latest = max(r.latest, command.GetAtNs())
		switch body := command.GetBody().(type) {
		case *orrerypb.Command_Book:
			if effective(c, i) {
				r.books = append(r.books, body.Book.GetRequest())
			}
		case *orrerypb.Command_Trigger, *orrerypb.Command_Repair:
			if effective(c, i) {
				if r.requested == nil {
					r.requested = map[execution.ID]*orrerypb.Command{}
				}
				r.requested[execution.ID(c.Answers[i].GetExecution())] = command
				r.noteBoot(command.GetTrigger().GetBoot())
			}
		case *orrerypb.Command_SetClock:
			if effective(c, i) {
				r.latest = command.GetAtNs() + body.SetClock.GetByNs()
			}
		case *orrerypb.Command_StartBackfill:
			if effective(c, i) {
				r.backfill(c.Answers[i].GetExecution()).request = body.StartBackfill.GetRequest()
			}
		case *orrerypb.Command_CancelBackfill:
			if effective(c, i) {
				r.stops = append(r.stops, body.CancelBackfill.GetRunning())
			}
		case *orrerypb.Command_WriteNamed:
			if effective(c, i) && !body.WriteNamed.GetDelete() {
				r.named = append(r.named, namedWrite{
					WriteNamed: body.WriteNamed,
					version:    c.Answers[i].GetVersion(),
					latest:     r.latest,
				})
			}
		case *orrerypb.Command_RerunEarly:
			if j := r.byUID[job.UID(body.RerunEarly.GetBase().GetUid())]; j != nil && effective(c, i) {
				j.rerun = r.point
				r.rerunEarly(j, command.GetAtNs())
			}
		case *orrerypb.Command_Finish:
			r.finishes = append(r.finishes, body.Finish.GetItems()...)
		case *orrerypb.Command_PutJob:
			if effective(c, i) {
				if r.puts == nil {
					r.puts = map[jobVersion]*orrerypb.Job{}
				}
				answer := c.Answers[i]
				r.puts[jobVersion{job.UID(answer.GetUid()), answer.GetVersion()}] = body.PutJob.GetJob()
			}
		case *orrerypb.Command_DeleteJob:
			if effective(c, i) {
				if r.deletes == nil {
					r.deletes = map[job.UID]bool{}
				}
				r.deletes[job.UID(c.Answers[i].GetUid())] = true
			}
		case *orrerypb.Command_WriteJobs:
			if effective(c, i) {
				r.list(c, body.WriteJobs)
			}
		case *orrerypb.Command_SetClusterConfig:
			if effective(c, i) {
				r.configs = append(r.configs, body.SetClusterConfig.GetConfig())
			}
		}
	}
}

// list collects the jobs of a list, whose uids and versions only the events have.
func (r *reader) list(c *Commit, list *orrerypb.WriteJobs) {
	if r.puts == nil {
		r.puts = map[jobVersion]*orrerypb.Job{}
	}
	if r.deletes == nil {
		r.deletes = map[job.UID]bool{}
	}
	for _, e := range c.Events {
		switch e.GetKind() {
		case store.EventJobPut:
			for _, put := range list.GetPuts() {
				if put.GetJob().GetName() == e.GetJob() {
					r.puts[jobVersion{job.UID(e.GetUid()), e.GetVersion()}] = put.GetJob()
				}
			}
		case store.EventJobDeleted:
			for _, d := range list.GetDeletes() {
				if d.GetName() == e.GetJob() {
					r.deletes[job.UID(e.GetUid())] = true
				}
			}
		}
	}
}

func (r *reader) event(e *orrerypb.Event) {
	switch e.GetKind() {
	case store.EventJobPut, store.EventJobEnabled, store.EventJobDisabled:
		r.written(e)
	case store.EventJobDeleted:
		r.deleted(e)
	case store.EventJobRenamed:
		r.renamed(r.job(e), e.GetName())
	case store.EventJobOver:
		r.over(r.job(e))
	case store.EventDecided:
		j := r.job(e)
		r.revive(j)
		j.decisions = append(j.decisions, &decision{
			point:   r.point,
			due:     e.GetDueNs(),
			next:    e.GetNextNs(),
			version: j.current(),
			config:  r.config,
			paused:  r.paused,
		})
	case store.EventPassedOver:
		r.decided(r.job(e), element{
			due:     e.GetDueNs(),
			to:      e.GetSkippedToNs(),
			reason:  execution.Reason(e.GetReason()),
			passed:  true,
			catchUp: execution.CauseKind(e.GetCause()) == execution.CauseCatchUp,
		})
	case store.EventDueMoved, store.EventDueAgain:
		r.moved(r.job(e), e)
	case store.EventClockSet:
		r.set++
		r.back += max(0, -time.Duration(e.GetForNs()))
		r.redateOpen(e.GetForNs())
		if len(r.catalogs) > 1 {
			r.revise(func(c *catalog) { c.stepped(r.stamp + e.GetForNs()) })
		}
	case store.EventCalendarPut, store.EventPausePut, store.EventResourcePut, store.EventScopePut:
		r.putNamed(e)
	case store.EventResourceDeleted:
		r.revise(func(c *catalog) { delete(c.capacities, e.GetName()) })
	case store.EventScopeDeleted:
		r.revise(func(c *catalog) { delete(c.scopes, e.GetName()) })
	case store.EventBooked:
		r.booked(r.job(e), e)
	case store.EventBookingCancelled:
		if b := r.job(e).keys[e.GetName()]; b != nil {
			b.withdrawn = r.point
			r.endHold(r.job(e), b)
		}
	case store.EventPauseDeleted:
		r.deletedPause = r.catalogAt(r.point).pauses[e.GetName()]
		r.revise(func(c *catalog) { delete(c.pauses, e.GetName()) })
	case store.EventExecutionCreated:
		r.created(e)
	case store.EventWaiting:
		r.waits(e)
	case store.EventLeftLine:
		x := r.execution(e)
		x.steppedBack = x.backfill != nil
		if e.GetReason() == string(execution.ReasonOverlap) {
			x.formerTurns = append(x.formerTurns, pauseSpan{from: x.permitted, to: r.point})
			x.permitted = point{}
		}
	case store.EventReleased:
		r.released(r.execution(e))
	case store.EventHeld:
		if x := r.execution(e); !x.heldAt(r.point) {
			x.holds = append(x.holds, pauseSpan{from: r.point})
			x.permitted = point{}
		}
	case store.EventHoldEnded:
		if x := r.execution(e); x.holds != nil {
			x.holds[len(x.holds)-1].to = r.point
		}
	case eventAsked:
		r.execution(e).asked = r.point
	case eventApproved:
		r.approves(r.execution(e))
	case store.EventForced:
		r.execution(e).forced = r.point
	case store.EventExecutionUpdated:
		x := r.execution(e)
		x.version = x.job.version(e.GetVersion())
		x.edited = r.point
	case store.EventBackfillStarted:
		r.backfill(e.GetBackfill()).point = r.point
	case store.EventBackfillCancelled:
		r.cancelled(r.backfill(e.GetBackfill()))
	case store.EventLate:
		r.job(e).backlog.late = schedule.Date(e.GetDate())
		r.trouble(r.job(e), job.NewsLate)
	case store.EventExecutionReady:
		x := r.execution(e)
		r.permit(x)
		if len(x.attempts) == 0 {
			x.chosen = nil // all were withdrawn, and its members are chosen again
		}
		if !x.assigned {
			x.ready = r.point
		}
	case store.EventExecutionClosed, store.EventSkipped:
		r.closed(e)
	case store.EventMissed:
		r.missed(e)
	case store.EventSlow:
		x := r.execution(e)
		x.slow = r.point
		if x.formerEnds == nil {
			x.job.slow++
		}
		r.trouble(x.job, job.NewsSlow)
		r.requireNews(x, store.NotificationSlow, job.Occasion{News: job.NewsSlow})
	case store.EventHistoryCleared:
		r.job(e).cleared = r.point
		r.job(e).backlog.undone = nil
		r.job(e).backlog.count(r.commit.Index)
	case store.EventAcknowledged:
		if e.GetReason() == reasonDismissed {
			r.job(e).backlog.dismiss(execution.ID(e.GetExecution()), schedule.Date(e.GetDate()))
			r.job(e).backlog.count(r.commit.Index)
		}
	case notificationStuck: // the event has the name of its notification
		r.require(r.execution(e), notificationStuck, false, true)
	case store.EventCancelling:
		if a := r.attempt(wire.ToAttempt(e.GetAttempt())); a != nil {
			a.cancelled = true
		} else if x := r.execution(e); e.GetAttempt() == nil && !x.cancelled.happened() {
			x.cancelled = r.point
		}
	case store.EventAttemptAssigned, store.EventAttemptEnded, store.EventAttemptLost, store.EventAttemptWithdrawn:
		r.attempted(e)
	case store.EventAttemptResumed:
		r.resumed(e)
	case store.EventOutboxAdded:
		r.openIn[execution.ID(e.GetRoot())]++
		r.after[chainKey{execution.ID(e.GetParent()), job.UID(e.GetUid())}] = r.handedWork(e)
	case store.EventOutboxSettled:
		x := r.execution(e)
		x.cause = execution.CauseChain
		r.openIn[x.root]--
		key := chainKey{execution.ID(e.GetParent()), x.job.uid}
		x.owed = r.after[key].owed
		x.firm = r.after[key].firm
		x.chain = r.after[key].chain
		x.work = r.workOf(x, e) // one that is refused is never created
		if !r.predatesHistory(x) {
			r.facts = append(r.facts, fact{point: r.point, chained: &chainDecision{key, x}})
		}
	case store.EventNotificationDropped:
		r.execution(e).outboxFull = true
	case store.EventPaused:
		r.paused = true
		r.pauses = append(r.pauses, pauseSpan{from: r.point})
	case store.EventUnpaused:
		r.paused = false
		if n := len(r.pauses); n > 0 {
			r.pauses[n-1].to = r.point
		}
	case store.EventConfigSet:
		if len(r.configs) > 0 {
			r.config = wire.ToConfig(r.configs[0]).WithDefaults()
			r.configs = r.configs[1:]
			r.settings = append(r.settings, settings{r.point, r.config})
			r.configured()
		}
	}
}

// configured applies new settings to the jobs that a client wrote ahead of them. One that has been due, or gets
// another zone or misfire_after, continues with a copy of its version, and so do its open executions.
func (r *reader) configured() {
	for _, j := range r.jobs {
		v := j.current()
		if v == nil {
			continue
		}
		if len(j.decisions) > 0 || v.config.Zone != r.config.Zone || v.config.MisfireAfter != r.config.MisfireAfter {
			v = r.continued(v)
		}
		v.def = withCompat(v.def, r.config)
		v.config = r.config
		for _, x := range j.executions {
			if !x.closed.happened() && x.version != nil && x.version.number == v.number {
				if x.fired == x.version && x.fired.config.Zone == v.config.Zone { // its date stays
					x.fired = v
				}
				x.version = v
			}
		}
	}
}

// continued makes a copy of a job's current version the current one, and returns it.
func (r *reader) continued(v *version) *version {
	next := *v
	next.point = r.point
	next.revised = true
	next.rewritten = false
	next.overtakes = false
	v.job.versions = append(v.job.versions, &next)
	return &next
}

// moved enters the move of a head to a time that was decided, or that is before the job's last write. Either happened
// by a clock that was ahead.
func (r *reader) moved(j *jobFacts, e *orrerypb.Event) {
	next, until := e.GetNextNs(), j.updated
	if n := len(j.decisions); n > 0 {
		until = max(until, j.decisions[n-1].last())
	}
	if next == 0 || (next > until && e.GetKind() != store.EventDueAgain) {
		return
	}
	if v := j.current(); v != nil && next < j.created {
		j.reach = min(next, cmp.Or(j.reach, next))
		r.continued(v).reach = j.reach
	}
	j.updated = min(j.updated, r.stamp)
	j.decisions = append(j.decisions, &decision{point: r.point, due: e.GetDueNs(), next: next, undone: true})
}

// job returns the job of an event.
func (r *reader) job(e *orrerypb.Event) *jobFacts {
	uid := job.UID(e.GetUid())
	j := r.byUID[uid]
	if j == nil {
		j = &jobFacts{
			uid:     uid,
			name:    e.GetJob(),
			created: e.GetAtNs(),
			keys:    map[string]*booking{},
			fired:   map[int64][]*executionFacts{},
		}
		r.byUID[uid] = j
		r.jobs = append(r.jobs, j)
		r.alive++
		r.mostJobs = max(r.mostJobs, r.alive)
	}
	return j
}

func (r *reader) deleted(e *orrerypb.Event) {
	r.dated = nil
	r.piped = nil
	j := r.job(e)
	if !j.deleted.happened() {
		r.alive--
	}
	ephemeral := len(j.versions) > 0 && j.versions[len(j.versions)-1].def.Ephemeral
	if !r.deletes[j.uid] && !ephemeral {
		r.unasked = append(r.unasked, j)
	}
	j.deleted = r.point
	if e.GetReason() == string(execution.ReasonOver) {
		j.deleted.stamp = 0 // a due time at the same moment is not required
	}
	r.facts = append(r.facts, fact{point: r.point, deleted: j})
}

// over treats a job as disabled and without required due times, from now on or from the write
// that left it that way.
func (r *reader) over(j *jobFacts) {
	v := j.current()
	if v == nil {
		return
	}
	if !j.over.happened() {
		j.over = r.point
	}
	if v.seq == r.seq-1 {
		v.def.Disabled = true
		return
	}
	off := *v
	off.point = point{seq: r.seq, at: r.at, term: r.term}
	off.toggle = true
	off.def.Disabled = true
	off.next = 0
	j.versions = append(j.versions, &off)
}

// revive records a decision for a job that was over.
func (r *reader) revive(j *jobFacts) {
	if j.over.happened() {
		r.revived = append(r.revived, revival{r.point, j, j.over})
	}
}

// inForce returns the current version with its effective overlap policy: ephemeral jobs run alone.
func (r *reader) inForce(j *jobFacts) *version {
	v := j.current()
	if v == nil || !v.def.Ephemeral || v.def.Overlap != job.OverlapAllow {
		return v
	}
	alone := *v
	alone.def.Overlap = job.OverlapSkip
	return &alone
}

// fulfilled reports whether a success completes the job: it is ephemeral, and the execution ran
// its current definition.
func (r *reader) fulfilled(x *executionFacts) bool {
	v := x.job.current()
	if x.outcome != execution.OutcomeSucceeded ||
		v == nil || !v.def.Ephemeral || x.version == nil || x.partial() {
		return false
	}
	return x.version.def.SameWork(v.def)
}

// written makes a version of a job the current one.
func (r *reader) written(e *orrerypb.Event) {
	r.dated = nil
	r.piped = nil
	j := r.job(e)
	if e.GetKind() == store.EventJobPut && r.puts[jobVersion{j.uid, e.GetVersion()}] == nil && j.current() != nil {
		r.rewritten(j, e)
		return
	}
	j.over = point{}
	j.updated = max(j.updated, r.stamp)
	if r.stamp < j.created {
		j.reach = min(r.stamp, cmp.Or(j.reach, r.stamp))
	}
	v := &version{
		point:     r.point,
		job:       j,
		reach:     j.reach,
		number:    e.GetVersion(),
		config:    r.config,
		next:      e.GetNextNs(),
		calendars: r.catalogAt(r.point).calendars,
	}
	if e.GetKind() == store.EventJobPut {
		v.def = withCompat(wire.ToJob(r.puts[jobVersion{j.uid, v.number}]), r.config)
	} else if former := j.current(); former != nil {
		v.def = former.def
		v.toggle = true
		v.def.Disabled = e.GetKind() == store.EventJobDisabled
	}
	v.overtakes = j.isOvertakenBy(v)
	j.versions = append(j.versions, v)
	r.facts = append(r.facts, fact{point: r.point, written: v})
}

// execution returns the execution of an event, and creates it if it is new.
func (r *reader) execution(e *orrerypb.Event) *executionFacts {
	id := execution.ID(e.GetExecution())
	if id <= r.former {
		return &executionFacts{id: id, job: r.job(e), created: r.point}
	}
	x := r.byID[id]
	if x == nil {
		x = &executionFacts{id: id, job: r.job(e), root: execution.ID(e.GetRoot()), created: r.point}
		x.version = x.job.version(e.GetVersion())
		x.fired = x.version
		x.job.open++
		r.open++
		r.openIn[x.root]++
		r.mostOpen = max(r.mostOpen, r.open)
		r.byID[id] = x
		r.executions, x.job.executions = append(r.executions, x), append(x.job.executions, x)
	}
	return x
}

func (r *reader) created(e *orrerypb.Event) {
	x := r.execution(e)
	x.cause = execution.CauseKind(e.GetCause())
	x.due = e.GetDueNs()
	x.date = schedule.Date(e.GetDate())
	if e.GetBackfill() != 0 {
		x.backfill = r.backfill(e.GetBackfill())
		x.backfill.executions = append(x.backfill.executions, x)
	}
	command := r.requested[x.id]
	x.author = command.GetAuthor().GetWho()
	switch x.cause {
	case execution.CauseManual:
		x.given = command.GetTrigger().GetManual().GetValues().GetPlain()
		x.named = command.GetTrigger().GetManual().GetItems()
	case execution.CauseBoot:
		x.booted = r.nextBoot(e.GetUid())
	case execution.CauseBackfill:
		if x.backfill != nil {
			x.given = x.backfill.request.GetValues().GetPlain()
		}
	case execution.CauseBooking:
		x.booking = x.job.keys[e.GetName()]
		if x.booking != nil {
			x.given, x.booking.runs = x.source().GetValues().GetPlain(), append(x.booking.runs, x)
		}
	case execution.CauseRepair:
		x.repairs = r.byID[execution.ID(e.GetRepairs())]
		x.given = command.GetRepair().GetValues().GetPlain()
		x.named = command.GetRepair().GetItems()
		x.followsUp = r.commit.FollowsUp(e)
		if x.followsUp {
			r.followUps = append(r.followUps, x)
		}
		x.redoes = command.GetRepair().GetRedo()
		if old := x.repairs; old != nil {
			x.completes = !x.redoes && (old.completes || old.outcome == execution.OutcomeSucceeded)
			x.redoes = x.redoes || (old.redoes && old.keepsFormerEnd())
			old.dealtWith = old.dealtWith || old.outcome == execution.OutcomeSucceeded
		}
		r.takeLacking(x)
		if command.GetRepair().GetDone() {
			x.marked = command.GetRepair()
			x.adopted = r.adoptedBy(x)
		}
		if !r.predatesHistory(x) {
			r.facts = append(r.facts, fact{point: r.point, repair: x})
		}
	case execution.CauseScheduled, execution.CauseCatchUp:
		x.job.fired[x.due] = append(x.job.fired[x.due], x)
		r.decided(x.job, element{due: x.due, catchUp: x.cause == execution.CauseCatchUp, execution: x})
	}
	x.work = r.workOf(x, e)
}

// decided adds an element to the job's current decision.
func (r *reader) decided(j *jobFacts, e element) {
	if len(j.decisions) == 0 {
		j.decisions = append(j.decisions, &decision{point: r.point, due: e.due, config: r.config, paused: r.paused})
	}
	last := j.decisions[len(j.decisions)-1]
	last.elements = append(last.elements, e)
}

// redateOpen moves the creation of each open execution by a step of the cluster's time, so that it keeps its age.
func (r *reader) redateOpen(byNs int64) {
	for _, x := range r.executions {
		if !x.closed.happened() {
			x.redatedBy = min(x.redatedBy, r.stamp-x.created.stamp) + byNs
		}
	}
}

// waits begins a wait for other jobs. The event has a reason if the execution had passed them before.
func (r *reader) waits(e *orrerypb.Event) {
	x := r.execution(e)
	if e.GetReason() == "" {
		x.waiting = r.point
		return
	}
	x.laterWaits = append(x.laterWaits, pauseSpan{from: r.point})
	if x.permitted.happened() {
		x.formerTurns = append(x.formerTurns, pauseSpan{from: x.permitted, to: r.point})
	}
	x.permitted = point{}
}

// released ends a wait for other jobs or for a turn. A run of a backfill that has stepped back is permitted again. Any
// other run begins to wait for the members that it is pinned to.
func (r *reader) released(x *executionFacts) {
	if n := len(x.laterWaits); n > 0 && !x.laterWaits[n-1].to.happened() {
		x.laterWaits[n-1].to = r.point
		return
	}
	if x.waiting.happened() && !x.freed.happened() {
		x.freed = r.point
		return
	}
	x.steppedBack = false
	x.released = r.point
	x.pinned = x.backfill == nil
	if len(x.attempts) == 0 {
		x.giveUpTurn(r.point)
	}
	r.permit(x)
}

func (r *reader) permit(x *executionFacts) {
	if !x.permitted.happened() {
		x.permitted, x.policy = r.point, r.inForce(x.job)
	}
}

func (r *reader) closed(e *orrerypb.Event) {
	if e.GetSkippedToNs() != 0 {
		r.decided(r.job(e), element{due: e.GetDueNs(), to: e.GetSkippedToNs(), reason: execution.Reason(e.GetReason())})
		r.trackGap(r.job(e), e)
		return
	}
	x := r.execution(e)
	if x.closed.happened() {
		return
	}
	r.trackOutdated()
	delete(r.formerOpen, x.id)
	x.job.open--
	r.open--
	r.openIn[x.root]--
	x.closed, x.reason = r.point, execution.Reason(e.GetReason())
	x.handsOnItems = x.fansOut()
	x.outcome = execution.Outcome(e.GetOutcome())
	if e.GetKind() == store.EventSkipped {
		x.outcome = execution.OutcomeSkipped
		x.skippedBy = r.inForce(x.job)
		x.others = x.job.open
	}
	x.dropped = x.outcome == execution.OutcomeCancelled &&
		len(x.attempts) == 0 && x.ofBackfill() && x.backfill.cancelled.happened()
	if r.fulfilled(x) {
		x.job.over = r.point
	}
	x.newer = x.newerOutcome()
	isDropped := x.outcome == execution.OutcomeSkipped || x.outcome == execution.OutcomeCancelled
	if isDropped && x.cause != execution.CauseChain && x.repairs == nil && !x.missed.happened() && !x.ownDate {
		x.dueOfRoot = 0 // any other due time makes up for it
	}
	x.taker = r.takerOf(x)
	r.noteStandIn(x)
	if x.repairs != nil || x.formerEnds != nil {
		r.repaired = append(r.repaired, x.root)
	}
	r.ended = x.work
	r.noteSilentDrop(x)
	r.trackWork(x, e)
	r.requireEnd(x)
	if !r.predatesHistory(x) {
		r.facts = append(r.facts, fact{point: r.point, closed: x})
	}
}

func (r *reader) attempted(e *orrerypb.Event) {
	x := r.execution(e)
	id, fence := wire.ToAttempt(e.GetAttempt())
	if e.GetKind() == store.EventAttemptAssigned {
		r.permit(x)
		if !x.assigned && x.fansOut() && !x.hasItems() && !x.pinned {
			x.chosen = r.commit.MembersOf(e)
			x.away = r.commit.AwayOf(e)
		}
		r.noteLacking(x, e)
		r.assigned(&attempt{id: id, fence: fence, member: e.GetMember(), x: x, assigned: r.point})
		return
	}
	a := r.attempt(id, fence)
	switch {
	case a == nil:
	case e.GetKind() == store.EventAttemptWithdrawn:
		a.withdrawn = r.point
		a.x.withdrawn = append(a.x.withdrawn, a)
		x.attempts = slices.DeleteFunc(x.attempts, func(b *attempt) bool { return b == a })
		if len(x.attempts) == 0 && len(x.chosen) == 1 && !x.fansOut() {
			x.chosen = nil // its members are chosen again
		}
	case e.GetKind() == store.EventAttemptLost:
		a.lostFor = execution.Reason(e.GetReason())
		a.lost = r.point
		a.firstLost = cmp.Or(a.firstLost, r.point)
		a.outcome = execution.OutcomeLost
	case !a.ended.happened():
		a.result = r.result(e.GetAttempt())
		a.ended = r.point
		if !e.GetLate() {
			a.outcome = execution.Outcome(e.GetOutcome())
		}
	}
}

func (r *reader) assigned(a *attempt) {
	a.version = a.x.version
	if a.version != nil && (!a.x.assigned || a.x.chosen == nil) {
		a.x.placement = a.version.def.Placement(r.config)
	}
	if !a.x.assigned {
		a.x.assigned = true
		r.requireStart(a.x)
	}
	for len(a.x.chosen) <= a.id.Slot { // pinned slots begin in any order
		a.x.chosen = append(a.x.chosen, "")
	}
	a.x.chosen[a.id.Slot] = cmp.Or(a.x.chosen[a.id.Slot], a.member)
	a.x.attempts = append(a.x.attempts, a)
	if other := r.byFence[a.fence]; other != nil {
		r.fencedTwice = append(r.fencedTwice, a)
	} else {
		r.byFence[a.fence] = a
	}
}

// result returns the result in the Finish behind an event. It is a forged one only if there is no other.
func (r *reader) result(ref *orrerypb.AttemptRef) (result *orrerypb.Result) {
	for _, item := range r.finishes {
		if finishesAttempt(item, ref) {
			if result = item.GetResult(); !isForged(result) {
				break
			}
		}
	}
	return result
}
