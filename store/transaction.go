package store

import (
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// transaction applies one entry. It decodes each record once, however many commands use it. Each
// save updates the indices and counters; the records are written at the end of the entry.
type transaction struct {
	s       *State
	t       *tx
	meta    *orrerypb.StateMeta
	at      int64            // stamp of the current command
	author  *orrerypb.Author // of the command; nil for internal ones
	rights  orrery.Rights    // of that author
	scope   string           // of what the command changes, for its audit row
	revised bool             // named definitions have changed since the command was computed
	events  []*orrerypb.Event

	jobs       map[uint64]*job
	executions map[uint64]*execution
	unsaved    []*job // records to write, in the order of their first save
	unwritten  []*execution
	day        *orrerypb.DayCount // the day being counted; nil once written

	stopping uint64 // the backfill whose executions are being ended; 0: none

	deferDeletes bool          // a list is being written, so deleteUnneeded is deferred
	deferred     []orrery.Need // the arguments of the deferred calls
}

// job is a job within a transaction.
type job struct {
	*orrerypb.JobState
	def         *Definition  // current version; nil once deleted and no longer kept
	due, expiry int64        // its positions in these indices; 0: none
	marks       bookingMarks // likewise
	dirty, gone bool
	blocked     bool // no waiting execution may start
	noMember    bool // its catch-ups find no member
}

// execution is an execution within a transaction.
type execution struct {
	*orrerypb.ExecutionRecord
	def         *Definition // version that it fired under; nil: closed, and no longer kept
	indexKeys   []indexKey
	share       share // its contribution to the job's counters
	counted     int64 // its bytes in the history
	dirty, gone bool
}

func newTransaction(s *State, t *tx) *transaction {
	return &transaction{
		s: s, t: t, meta: s.meta, rights: everything,
		jobs: make(map[uint64]*job), executions: make(map[uint64]*execution),
	}
}

// job returns a job by uid, or nil if it has no record.
func (c *transaction) job(uid uint64) *job {
	if j, ok := c.jobs[uid]; ok {
		if j.gone {
			return nil
		}
		return j
	}
	state := loadJob(c.t, uid)
	if state == nil {
		return nil
	}
	j := &job{JobState: state, def: c.s.definition(c.t, uid, state.Version), marks: storedMarks(state)}
	j.due, j.expiry = wakeOf(state), expiryOf(state, j.def, c.keepsExpired())
	c.jobs[uid] = j
	if c.s.knobs["old-record-drops-field"] && c.raisedTo(versionSkips) && !j.SkipsApart {
		j.NextNs = 0
		c.saveJob(j)
	}
	return j
}

// jobNamed returns the job that currently has the name, or nil.
func (c *transaction) jobNamed(name string) *job {
	uid, ok := lookupName(c.t, name)
	if !ok {
		return nil
	}
	return c.job(uid)
}

// execution returns an execution by id, or nil.
func (c *transaction) execution(id uint64) *execution {
	if x, ok := c.executions[id]; ok {
		if x.gone {
			return nil
		}
		return x
	}
	value, ok := c.t.get(execKey(id))
	if !ok {
		return nil
	}
	x := &execution{ExecutionRecord: new(orrerypb.ExecutionRecord)}
	decode(value, x.ExecutionRecord)
	x.def = c.s.definition(c.t, x.Uid, x.JobVersion)
	x.indexKeys, x.share = indexKeysOf(x.ExecutionRecord, x.def), shareOf(x.ExecutionRecord)
	if x.closed() {
		x.counted = int64(len(value))
	}
	c.executions[id] = x
	return x
}

// saveJob updates the indices of a job and schedules its record for writing.
func (c *transaction) saveJob(j *job) {
	if j.PausedBy != "" && !holdable(j.JobState) {
		c.hold(j, "", 0)
	}
	if due := wakeOf(j.JobState); due != j.due {
		c.move(dueKey, j.Uid, j.due, due)
		j.due = due
	}
	if expiry := expiryOf(j.JobState, j.def, c.keepsExpired()); expiry != j.expiry {
		c.move(expiryKey, j.Uid, j.expiry, expiry)
		j.expiry = expiry
	}
	if !j.dirty {
		j.dirty = true
		c.unsaved = append(c.unsaved, j)
	}
}

// move changes the position of a number in an index ordered by time. 0 means none.
func (c *transaction) move(key func(int64, uint64) string, id uint64, from, to int64) {
	if from != 0 {
		c.t.del(key(from, id))
	}
	if to != 0 {
		c.t.put(key(to, id), "")
	}
}

// save updates the indices of an execution and the counters of its job, and schedules its
// record for writing.
func (c *transaction) save(x *execution) {
	x.State = uint32(stateOf(x.ExecutionRecord))
	c.reindex(x, indexKeysOf(x.ExecutionRecord, x.def))
	c.setShare(x, shareOf(x.ExecutionRecord))
	if !x.dirty {
		x.dirty = true
		c.unwritten = append(c.unwritten, x)
	}
}

// reindex replaces the index keys of an execution.
func (c *transaction) reindex(x *execution, indexKeys []indexKey) {
	for _, p := range x.indexKeys {
		if !slices.Contains(indexKeys, p) {
			c.t.del(p.key)
		}
	}
	for _, p := range indexKeys {
		if !slices.Contains(x.indexKeys, p) {
			c.t.put(p.key, p.value)
		}
	}
	x.indexKeys = indexKeys
}

// setShare replaces an execution's contribution to the counters of its job.
func (c *transaction) setShare(x *execution, to share) {
	if x.share == to {
		return
	}
	j := c.job(x.Uid)
	if x.share == (share{}) && to.open > 0 {
		j.LastSkip = 0 // later skips start a new record
	}
	to.apply(j.JobState, x.share)
	c.meta.BackfillsWaiting += to.backfillsWaiting - x.share.backfillsWaiting
	if by := to.awaiting - x.share.awaiting; by != 0 {
		c.meta.Awaiting += by
		c.updateBackfill(x.Backfill, func(b *orrerypb.BackfillRecord) { b.Awaiting += by })
	}
	x.share = to
	c.saveJob(j)
}

// drop removes a closed execution from the history.
func (c *transaction) drop(x *execution) {
	j := c.job(x.Uid)
	if j.LastFailure == x.Id {
		j.LastFailure = 0
	}
	if j.LastSkip == x.Id {
		j.LastSkip = 0
	}
	c.forgetBroken(x)
	c.reindex(x, nil)
	c.setShare(x, share{})
	c.meta.HistoryBytes -= x.counted
	c.t.del(execKey(x.Id))
	c.s.unsuccessful.Delete(x.Id)
	x.gone = true
	c.releaseJob(j)
}

// undo resets the derived data to match the records after a rollback. Its cost is proportional
// to the transaction.
func (c *transaction) undo() {
	s := c.s
	s.versions.clear()
	s.ends.fresh, s.jobIndex.streaks.fresh = s.ends.fresh[:0], s.jobIndex.streaks.fresh[:0]
	s.kv.view(func(t *tx) {
		s.meta = loadMeta(t)
		if s.catalog.Revision() != s.meta.Revision {
			s.catalog = loadCatalog(t, s.meta)
		}
		for id := range c.executions {
			value, _ := t.get(execKey(id))
			setMembership(&s.unsuccessful, id, isUnsuccessful(uint32(peekNumber(value, executionOutcome))))
		}
		for uid := range c.jobs {
			j := loadJob(t, uid)
			if j == nil {
				j = &orrerypb.JobState{Uid: uid, Deleted: true}
			}
			s.jobIndex.update(j)
		}
	})
}

// flush writes the saved records.
func (c *transaction) flush() {
	for _, x := range c.unwritten {
		x.dirty = false
		if x.gone {
			continue
		}
		value := encode(x.ExecutionRecord)
		if x.closed() {
			c.meta.HistoryBytes += int64(len(value)) - x.counted
			x.counted = int64(len(value))
		}
		c.t.put(execKey(x.Id), value)
		if isUnsuccessful(x.Outcome) {
			c.s.unsuccessful.Insert(x.Id)
		}
	}
	for _, j := range c.unsaved {
		j.dirty = false
		if j.Bookings+j.BookingsDone > 0 || j.marks != (bookingMarks{}) {
			c.markBookings(j)
		}
		if !j.gone {
			c.t.put(jobKey(j.Uid), encode(j.JobState))
		}
		c.s.jobIndex.update(j.JobState)
	}
	c.unwritten, c.unsaved = c.unwritten[:0], c.unsaved[:0]
	c.flushDay()
	c.t.put(metaKey, encode(c.meta))
}

// releaseJob removes the record of a deleted job once nothing refers to it.
func (c *transaction) releaseJob(j *job) {
	if j.Deleted && j.Open == 0 && j.Kept == 0 && j.Outbox == 0 && j.Bookings+j.BookingsDone == 0 {
		c.t.del(jobKey(j.Uid))
		j.gone = true
	}
}

// releaseVersion drops a version of a job unless it is current or recent, or an open execution
// fired under it.
func (c *transaction) releaseVersion(j *job, version uint64) {
	if !j.Deleted && (j.Version == version || j.Oldest != 0 && j.Oldest <= version) {
		return
	}
	if _, used := firstID(c.t, openVersionPrefix(j.Uid, version)); !used {
		c.t.del(defKey(j.Uid, version))
		c.s.versions.drop(j.Uid, version)
	}
}

func (x *execution) closed() bool { return x.Outcome != uint32(orrery.OutcomeNone) }

// The kinds of events, a closed list. Besides the fields listed here, each event has an index, its
// position among the events of its entry, and a stamp. An event about a job has the job, uid, version
// and scope, and one about an execution also its cause and its backfill.
const (
	EventJobPut      = "job_put"      // next
	EventJobDeleted  = "job_deleted"  // reason: over, if no client requested it
	EventJobOver     = "job_over"     // ephemeral and done; stays for jobs that need it, and is not due
	EventJobEnabled  = "job_enabled"  // next
	EventJobDisabled = "job_disabled" //

	EventDecided = "decided" // the head due was decided; next, number of fires, and skips: due to skipped_to, reason, name of the pause

	EventDueMoved   = "due_moved"   // the head moved from due to next, because of newer zone data, a new zone of the cluster, or a calendar
	EventPassedOver = "passed_over" // part of a decision that had fired early: due and cause, or due, skipped_to and reason
	EventRanEarly   = "ran_early"   // the due times from due to skipped_to have fired, and are ahead again after a step of the time
	EventDueAgain   = "due_again"   // on request, the head moved from due back to next, and early runs are repeated
	EventJobHeld    = "job_held"    // the head due waits until next, for the pause name

	EventCalendarPut     = "calendar_put"     // name, version
	EventCalendarDeleted = "calendar_deleted" // name, version
	EventPausePut        = "pause_put"        // or resumed: name, version
	EventPauseDeleted    = "pause_deleted"    // name, version; reason: over, if no client requested it
	EventResourcePut     = "resource_put"     // name, version
	EventResourceDeleted = "resource_deleted" // name, version
	EventScopePut        = "scope_put"        // name, version
	EventScopeDeleted    = "scope_deleted"    // name, version
	EventWatchesChanged  = "watches_changed"  // triggers on files or brokers, or secrets that they may use

	EventBooked           = "booked"            // name: the key, due; reason: replaced
	EventBookingCancelled = "booking_cancelled" // name: the key
	EventBookingsDue      = "bookings_due"      // a booking of the job can start at next, which is earlier than before

	EventExecutionCreated = "execution_created" // execution, due, date, parent, root
	EventExecutionReady   = "execution_ready"   // it may start and waits for members: rank, lined
	EventLeftLine         = "left_line"         // it waited for resources, and waits for another execution of its job again
	EventExecutionClosed  = "execution_closed"  // outcome, reason, due
	EventSkipped          = "skipped"           // closed by policy without starting: reason, due, skipped_to, parent: the blocker, name of the pause, lined
	EventCancelling       = "cancelling"        // no further attempts: reason
	EventMissed           = "missed"            // it did not start in time, and still may: reason, due, skipped_to
	EventWatched          = "watched"           // it started, and is reported if it takes longer than for_ns
	EventSlow             = "slow"              // it takes longer than for_ns

	EventWaiting  = "waiting"  // it waits for other jobs: due, date
	EventReleased = "released" // that wait, or the one for its turn in a backfill, is over: due, date

	EventBackfillStarted   = "backfill_started"   // backfill, its first job, count
	EventBackfillCancelled = "backfill_cancelled" // backfill, its first job
	EventBackfillEnded     = "backfill_ended"     // likewise; all its executions are closed

	EventFinishWatched = "finish_watched" // the job's finish_by is checked at next, or never: date
	EventLate          = "late"           // it cannot hold: date, due: the promised time, next: the expected end, reason: the culprit

	EventAttemptAssigned = "attempt_assigned" // attempt, member, incarnation
	EventAttemptEnded    = "attempt_ended"    // outcome, reason; late: without any other effect
	EventAttemptLost     = "attempt_lost"     // reason
	EventBackoffSet      = "backoff_set"      // for_ns, of the attempt that ended

	EventAttemptWithdrawn = "attempt_withdrawn" // it never started, and its slot is placed again: reason
	EventAttemptOrphaned  = "attempt_orphaned"  // another machine has its member's name, and it may still run
	EventAttemptFound     = "attempt_found"     // its own machine has the name again

	EventOutboxAdded   = "outbox_added"   // a chain decision is due: job is the child; parent, root
	EventOutboxSettled = "outbox_settled" // it was carried out: execution, parent, root

	EventNotificationDropped = "notification_dropped" // execution, notification: the outbox was full

	EventPaused           = "paused"          // due times are not fired
	EventUnpaused         = "unpaused"        //
	EventWritesPaused     = "writes_paused"   // jobs are neither created nor changed
	EventWritesUnpaused   = "writes_unpaused" //
	EventConfigSet        = "config_set"
	EventClockSet         = "clock_set"         // the leader's time was set forward by for_ns, or back
	EventVersionRaised    = "version_raised"    // version
	EventHistoryForgotten = "history_forgotten" // count
	EventHistoryCleared   = "history_cleared"   // count
	EventSecretSet        = "secret_set"        // or replaced
	EventSecretRemoved    = "secret_removed"    //
	EventTokensRevoked    = "tokens_revoked"    // or logins: count

	EventCommandPanicked = "command_panicked" // a bug: the command had no effect. reason, and its job or execution
)

// emit adds an event.
func (c *transaction) emit(e *orrerypb.Event) {
	if c.s.bug != nil {
		c.s.bug(e)
	}
	e.Index, e.Nth, e.AtNs = c.s.index, uint32(len(c.events)), c.at
	c.events = append(c.events, e)
}

// emitJob adds an event about a job.
func (c *transaction) emitJob(j *job, e *orrerypb.Event) {
	e.Job, e.Uid, e.Version, e.Scope = j.Name, j.Uid, j.Version, j.Scope
	c.emit(e)
}

// emitExecution adds an event about an execution, with its cause, under the version it fired
// under.
func (c *transaction) emitExecution(x *execution, e *orrerypb.Event) {
	e.Job, e.Uid, e.Version, e.Execution, e.Cause = x.JobName, x.Uid, x.JobVersion, x.Id, x.Cause
	e.Backfill, e.Scope = x.Backfill, x.Scope
	c.emit(e)
}

func (c *transaction) emitCreated(x *execution) {
	c.emitExecution(x, &orrerypb.Event{Kind: EventExecutionCreated, DueNs: x.DueNs, Date: x.Date, Parent: x.Parent, Root: x.Root, Repairs: x.Repairs, Name: x.Booking})
}

func (c *transaction) emitReady(x *execution) {
	c.emitExecution(x, &orrerypb.Event{Kind: EventExecutionReady, Rank: x.Rank, Lined: len(x.def.Job.Uses) > 0})
}

// emitAttempt adds an event about the current or an earlier attempt of a slot.
func (c *transaction) emitAttempt(x *execution, slot int, a *orrerypb.AttemptRecord, e *orrerypb.Event) {
	e.Attempt = &orrerypb.AttemptRef{Execution: x.Id, Slot: uint32(slot), N: a.N, Fence: a.Fence}
	e.Member, e.Outcome, e.Reason = a.Member, a.Outcome, a.Reason
	c.emitExecution(x, e)
}

func (c *transaction) emitClosed(x *execution) {
	e := &orrerypb.Event{Kind: EventExecutionClosed, Outcome: x.Outcome, Reason: x.Reason, DueNs: x.DueNs, Date: x.Date, Root: x.Root}
	if x.Outcome == uint32(orrery.OutcomeSkipped) {
		e.Kind, e.SkippedToNs, e.Parent, e.Name = EventSkipped, x.SkippedToNs, x.Blocker, x.Pause
		e.Lined = x.def != nil && len(x.def.Job.Uses) > 0
	}
	c.emitExecution(x, e)
}
