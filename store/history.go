package store

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// closeIfDone closes an execution if all its slots have ended, and saves it otherwise. The outcome
// is the first that applies: cancelled, failed, lost, succeeded.
func (c *transaction) closeIfDone(x *execution) {
	worst := x.Slots[0]
	for _, slot := range x.Slots {
		if slot.State != uint32(orrery.StateClosed) {
			c.save(x)
			return
		}
		if severity(slot) > severity(worst) {
			worst = slot
		}
	}
	outcome := orrery.Outcome(worst.Outcome)
	c.close(x, outcome, c.closeReason(x, worst))
}

// severity orders the outcomes of slots: the highest is that of the execution. So it only counts
// as skipped if no slot started.
func severity(slot *orrerypb.SlotRecord) int {
	switch orrery.Outcome(slot.Outcome) {
	case orrery.OutcomeCancelled:
		return 3
	case orrery.OutcomeFailed:
		return 2
	case orrery.OutcomeLost:
		return 1
	case orrery.OutcomeSkipped:
		return -1
	}
	return 0
}

// closeReason returns the reason for the outcome of the decisive slot: why it was stopped, or the
// reason of its last attempt.
func (c *transaction) closeReason(x *execution, slot *orrerypb.SlotRecord) orrery.Reason {
	last := lastAttempt(slot)
	switch {
	case slot.Outcome == uint32(orrery.OutcomeSucceeded):
		return orrery.ReasonNone
	case x.Cancelling != "" && slot.Outcome == uint32(stoppedOutcome(x.Cancelling)):
		return orrery.Reason(x.Cancelling)
	case slot.Outcome == uint32(orrery.OutcomeCancelled):
		return orrery.ReasonDeleted
	case last == nil:
		return orrery.ReasonUnplaced
	}
	return orrery.Reason(last.Reason)
}

// close sets the outcome of an execution, and everything that follows: counters, history,
// chains, notifications, and waiting executions.
func (c *transaction) close(x *execution, outcome orrery.Outcome, reason orrery.Reason) {
	j := c.job(x.Uid)
	c.setSkipsApart(j)
	x.Outcome, x.Reason = uint32(outcome), string(reason)
	x.ClosedNs, x.ClosedIndex, x.Ready = c.at, c.s.index, false
	if c.raisedTo(versionTook) {
		x.TookNs = took(x.ExecutionRecord)
	}
	if outcome == orrery.OutcomeSkipped {
		c.unfire(j, x)
	}
	c.countFailures(j, x)
	c.endBooking(j, x)
	switch {
	case c.s.noHistory:
		c.drop(x)
	case outcome == orrery.OutcomeSkipped && c.raisedTo(versionSkips):
		c.keepSkip(j, x)
	default:
		c.save(x)
	}
	end := c.endOf(j, x)
	c.count(j, x)
	c.countDay(outcome)
	c.s.ends.add(c.at, endKind{x.Scope, outcome})
	c.emitClosed(x)
	c.countInBackfill(j, x)
	if x.SkippedToNs == 0 { // a gap of due times is not an end
		c.chain(x)
	}
	if outcome != orrery.OutcomeSkipped {
		c.notifyEnd(x, end)
	}
	c.recordEnd(j, x)
	c.trim(j)
	if outcome == orrery.OutcomeSucceeded && !partly(x) && c.fulfils(j, x) {
		c.retire(j)
	}
	c.releaseVersion(j, x.JobVersion)
	c.release(j)
	c.reviewBackfill(x.Backfill)
}

// took returns the run time of a closed execution: that of its longest slot, or 0 if none ran. An attempt counts
// by its member's monotonic clock, and earlier ones with their back-offs by the leaders' stamps.
func took(x *orrerypb.ExecutionRecord) (longest int64) {
	for _, slot := range x.Slots {
		if last := lastAttempt(slot); last != nil {
			ran := last.EndedNs - last.AssignedNs
			if result := last.Result; result.GetStartedNs() != 0 && result.FinishedNs != 0 {
				ran = result.FinishedNs - result.StartedNs
			}
			longest = max(longest, ran+max(0, last.AssignedNs-slot.Attempts[0].AssignedNs))
		}
	}
	return longest
}

// count adds an end to the counters of a job. Skips do not count, as the job did not run.
func (c *transaction) count(j *job, x *execution) {
	outcome := orrery.Outcome(x.Outcome)
	if outcome == orrery.OutcomeSkipped {
		return
	}
	if isFailure(x.Outcome) {
		c.s.jobIndex.streaks.add(failure{uid: j.Uid, at: c.at, first: !isFailure(j.LastOutcome)})
	}
	successes, errors := tallied(x)
	j.LastOutcome, j.Partly = uint32(outcome), successes > 0 && errors > 0
	j.SuccessCount += successes
	j.ErrorCount += errors
	if successes > 0 {
		j.LastSuccessNs = c.at
	}
	if errors > 0 {
		j.LastErrorNs = c.at
	}
	if errors > 0 && outcome != orrery.OutcomeSucceeded && c.raisedTo(versionSkips) {
		j.LastFailure = x.Id
	}
	c.saveJob(j)
}

// daysKept is the number of days with a count. Days on which nothing ended have none, so the
// oldest may be more than a year ago.
const daysKept = 365

const day = int64(24 * time.Hour)

// countDay counts the end of an execution on the day of the leader's stamp. The counts are for
// the whole cluster: deleting or clearing a job does not reduce them.
func (c *transaction) countDay(outcome orrery.Outcome) {
	if !c.raisedTo(versionDayCounts) || c.s.noHistory {
		return
	}
	switch outcome {
	case orrery.OutcomeSucceeded:
		c.today().Succeeded++
	case orrery.OutcomeFailed, orrery.OutcomeLost:
		c.today().Failed++
	}
}

// today returns the count for the day of the current command.
func (c *transaction) today() *orrerypb.DayCount {
	start := c.at - ((c.at%day)+day)%day
	if c.day != nil && c.day.DayNs == start {
		return c.day
	}
	c.flushDay()
	c.day = cmp.Or(load[orrerypb.DayCount](c.t, dayKey(start)), &orrerypb.DayCount{DayNs: start})
	return c.day
}

// flushDay writes the current count, and drops the oldest if there are too many.
func (c *transaction) flushDay() {
	if c.day == nil {
		return
	}
	c.t.put(dayKey(c.day.DayNs), encode(c.day))
	c.day = nil
	if c.t.kv.count(daySpace) > daysKept {
		c.t.del(firstKey(c.t, daySpace))
	}
}

// A job's history contains its latest runs, up to its limit, and the latest failure. From
// version 3 on, skips are stored separately: otherwise a job that is due each second during a
// long run would lose its history in seconds.

// skipsKept is how many skip records a job keeps at most: each covers a span of due times, or
// one manual request.
const skipsKept = 20

// setSkipsApart reorders a history from before version 3 when it first changes: a raise cannot
// process all histories at once.
func (c *transaction) setSkipsApart(j *job) {
	if j.SkipsApart || !c.raisedTo(versionSkips) {
		return
	}
	j.SkipsApart = true
	var latest uint64 // index of the entry with which a run failed
	for _, id := range allIDs(c.t, pastPrefix(j.Uid)) {
		x := c.execution(id)
		switch orrery.Outcome(x.Outcome) {
		case orrery.OutcomeSkipped:
			x.Skips = 1
			c.save(x)
			j.SkipCount++
			j.LastSkipNs = max(j.LastSkipNs, x.ClosedNs)
		case orrery.OutcomeFailed, orrery.OutcomeLost:
			if x.ClosedIndex >= latest {
				latest, j.LastFailure = x.ClosedIndex, id
			}
		}
	}
	c.saveJob(j)
}

// keepSkip adds a skip to the history. It extends the previous record if they only differ in
// their due times and no job runs after this one.
func (c *transaction) keepSkip(j *job, x *execution) {
	j.SkipCount++
	j.LastSkipNs = c.at
	created := x.share == share{} // by the command that skips it
	_, parent := firstID(c.t, edgePrefix(j.Name))
	if last := c.execution(j.LastSkip); created && !parent && last != nil && continues(last.ExecutionRecord, x.ExecutionRecord) {
		last.SkippedToNs = max(x.DueNs, x.SkippedToNs)
		last.Skips++
		last.ClosedNs, last.ClosedIndex = x.ClosedNs, x.ClosedIndex
		x.gone = true
		c.save(last)
		c.saveJob(j)
		return
	}
	x.Skips = 1
	c.save(x)
	if created {
		j.LastSkip = x.Id
	}
	c.saveJob(j)
}

// continues reports whether a skip follows the last one directly, with the same reason and
// blocker. last_skip shows that no other execution came in between.
func continues(last, x *orrerypb.ExecutionRecord) bool {
	return x.DueNs > last.DueNs && x.Cause == last.Cause && orrery.CauseKind(x.Cause) == orrery.CauseScheduled &&
		x.Reason == last.Reason && x.Blocker == last.Blocker && x.Pause == last.Pause && x.JobVersion == last.JobVersion
}

// trim cuts a job's history to its limit. That of a deleted job just expires.
func (c *transaction) trim(j *job) {
	for c.setSkipsApart(j); !j.Deleted && !c.s.noHistory; {
		id, ok := c.surplus(j)
		if !ok {
			return
		}
		c.drop(c.execution(id))
	}
}

// runsKept returns how many runs a job keeps besides its latest failure: 0 with [orrery.NoHistory].
func runsKept(def *Definition) uint64 { return uint64(max(def.Job.History, 0)) }

// surplus returns the oldest closed execution of a job beyond its limit.
func (c *transaction) surplus(j *job) (id uint64, ok bool) {
	history := runsKept(j.def)
	switch {
	case c.s.knobs["skips-push-runs"] && j.Kept > history && j.Kept > j.SkipsKept:
		return firstID(c.t, pastPrefix(j.Uid))
	case j.SkipsKept > min(history, skipsKept):
		return firstID(c.t, skipPrefix(j.Uid))
	}
	c.t.scan(pastPrefix(j.Uid), "", func(key, _ string) bool {
		id = lastNumber(key)
		spared := id == j.LastFailure && !c.s.knobs["successes-push-failure"]
		if spared {
			history++ // kept in addition to later ones
		}
		return spared
	})
	return id, j.Kept-j.SkipsKept > history
}

// clearHistory deletes the closed executions of a job and resets its counters and latest
// outcomes. Open executions stay, and count when they end.
//
// It drops as many as a job may keep, as an edit that shortens the history does.
func (c *transaction) clearHistory(command *orrerypb.ClearHistory) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil {
		return refuse(orrery.NotFound, "no job %q", command.Job)
	}
	past := pastIDs(c.t, j.Uid)
	if len(past) == 0 && !counts(j) {
		return &orrerypb.Answer{Uid: j.Uid, Version: j.Version}
	}
	for _, id := range past {
		c.drop(c.execution(id))
	}
	j.SuccessCount, j.ErrorCount, j.LastOutcome, j.Partly = 0, 0, 0, false
	j.LastSuccessNs, j.LastErrorNs = 0, 0
	j.SkipCount, j.LastSkipNs = 0, 0
	j.CountsSinceNs = c.at
	c.saveJob(j)
	c.emitJob(j, &orrerypb.Event{Kind: EventHistoryCleared, Count: uint64(len(past))})
	return changedJob(j)
}

// counts reports whether a job has any record of how its executions ended.
func counts(j *job) bool { return j.LastOutcome != 0 || j.SuccessCount+j.ErrorCount+j.SkipCount > 0 }

// forgetBatch is how many records one Forget drops: about a millisecond's work, so that it
// does not delay other entries.
const forgetBatch = 1000

// forget drops what retention no longer keeps, up to the total limit: expired jobs, then the
// oldest history, answers and audit rows. The answer says whether there is more.
func (c *transaction) forget(command *orrerypb.Forget) *orrerypb.Answer {
	limit := command.Limit
	if limit == 0 {
		limit = forgetBatch
	}
	var jobs, records, more uint32
	for _, expired := range command.Expired[:min(len(command.Expired), int(limit))] {
		if c.expire(expired) {
			jobs++
		}
	}
	c.flush() // update the history's size first
	for ; ; records++ {
		id, ok := surplusHistory(c.t, c.meta, command)
		if !ok {
			break
		}
		if records == limit {
			more++
			break
		}
		c.drop(c.execution(id))
	}
	dropped := records
	for ; ; records++ {
		key, ok := surplusRequest(c.t, c.meta, command)
		if !ok {
			break
		}
		if records >= limit {
			more++
			break
		}
		c.forgetRequest(key)
	}
	for ; ; records++ {
		key, ok := surplusAudit(c.t, command)
		if !ok {
			break
		}
		if records >= limit {
			more++
			break
		}
		c.t.del(key)
	}
	for ; ; records++ {
		uid, ok := surplusBookings(c.t, command)
		if !ok {
			break
		}
		if records >= limit {
			more++
			break
		}
		c.dropBooking(c.job(uid))
	}
	if dropped > 0 {
		c.emit(&orrerypb.Event{Kind: EventHistoryForgotten, Count: uint64(dropped)})
	}
	return &orrerypb.Answer{Changed: c.forgetPauses(command)+jobs+records > 0, More: more}
}

// expire deletes a job that is over, unless it changed, or has work, dependents or undecided
// due times.
func (c *transaction) expire(expired *orrerypb.ExpiredJob) bool {
	j := c.job(expired.Uid)
	if j == nil || j.Version != expired.Version || !over(c.t, j.JobState, expiryOf(j.JobState, j.def, c.keepsExpired()), c.at) {
		return false
	}
	c.remove(j, orrery.ReasonDeleted)
	return true
}

// over reports whether a job is past its expiry and nothing depends on it any more.
func over(t *tx, j *orrerypb.JobState, expiry, now int64) bool {
	due := dueOf(j)
	if expiry == 0 || expiry > now || j.Open > 0 || (due != 0 && due <= now) {
		return false
	}
	_, needed := firstID(t, edgePrefix(j.Name))
	return !needed
}

// surplusHistory returns the oldest closed execution if it is too old or the total history too
// large.
func surplusHistory(t *tx, meta *orrerypb.StateMeta, f *orrerypb.Forget) (id uint64, ok bool) {
	t.scan(closedSpace, "", func(key, _ string) bool {
		id = lastNumber(key)
		ok = timeOf(closedSpace, key) < f.ClosedBeforeNs || f.HistoryMaxBytes > 0 && meta.HistoryBytes > f.HistoryMaxBytes
		return false
	})
	return id, ok
}

// surplusRequest returns the index key of the oldest request if it is too old or there are too
// many.
func surplusRequest(t *tx, meta *orrerypb.StateMeta, f *orrerypb.Forget) (asked string, ok bool) {
	t.scan(askedSpace, "", func(key, _ string) bool {
		asked = key
		ok = timeOf(askedSpace, key) < f.RequestsBeforeNs || f.RequestsKept > 0 && meta.Requests > uint64(f.RequestsKept)
		return false
	})
	return asked, ok
}

// forgetRequest drops an answer and raises the floor above it: retries of older requests get
// the answer Unknown.
func (c *transaction) forgetRequest(asked string) {
	id := asked[len(askedSpace)+17:]
	c.t.del(asked)
	c.t.del(requestKey(id))
	c.meta.Requests--
	c.meta.RequestFloorNs = max(c.meta.RequestFloorNs, timeOf(askedSpace, asked)+1)
}

// expiredBatch is how many expired jobs one Forget names.
const expiredBatch = 100

// Retention returns the command that drops what is too old or too much at now, by the current
// settings, or nil. If one command is not enough, call it again.
func (s *State) Retention(now time.Time) *orrerypb.Forget {
	config := s.Config()
	f := &orrerypb.Forget{
		ClosedBeforeNs:   now.Add(-config.HistoryMaxAge).UnixNano(),
		HistoryMaxBytes:  config.HistoryMaxBytes,
		RequestsBeforeNs: now.Add(-config.RequestsMaxAge).UnixNano(),
		RequestsKept:     int64(config.RequestsKept),
		AuditBeforeNs:    now.Add(-AuditMaxAge).UnixNano(),
		Limit:            forgetBatch,
		EndedPauses:      s.catalog.endedPauses(now),
		Revision:         s.meta.Revision,
	}
	if s.kv.count(forgetSpace) > 0 {
		f.BookingsBeforeNs = now.Add(-orrery.BookingKept).UnixNano()
	}
	var history, requests, audit, bookings bool
	s.kv.view(func(t *tx) {
		_, history = surplusHistory(t, s.meta, f)
		_, requests = surplusRequest(t, s.meta, f)
		_, audit = surplusAudit(t, f)
		_, bookings = surplusBookings(t, f)
		f.Expired = s.expired(t, now.UnixNano())
	})
	if !history && !requests && !audit && !bookings && len(f.Expired)+len(f.EndedPauses) == 0 {
		return nil
	}
	return f
}

// expired returns the ephemeral jobs to delete after a success, before version 3; see
// apply_job.go. Jobs past their expires_at stay, as they do in later versions, although servers of
// version 2 delete them. Jobs with work or dependents are examined again each time; there are few.
func (s *State) expired(t *tx, now int64) []*orrerypb.ExpiredJob {
	var expired []*orrerypb.ExpiredJob
	t.scan(expirySpace, "", func(key, _ string) bool {
		if timeOf(expirySpace, key) > now || len(expired) == expiredBatch {
			return false
		}
		j := loadJob(t, lastNumber(key))
		done := j.SuccessCount > 0 && s.definition(t, j.Uid, j.Version).Record.Job.Ephemeral
		if !done && !s.knobs["expiry-deletes"] {
			return true
		}
		if over(t, j, timeOf(expirySpace, key), now) {
			expired = append(expired, &orrerypb.ExpiredJob{Uid: j.Uid, Version: j.Version})
		}
		return true
	})
	return expired
}
