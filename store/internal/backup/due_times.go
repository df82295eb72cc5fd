package backup

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/starts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// Each due time between the backup and the restore ends in one of three ways:
//
//	it has run, as a witness knows          no record, since the witness has the true one
//	its work matters, and nobody knows      an execution in doubt
//	a later due time makes up for it        part of a span of skipped due times
//
// Without SkipMissed, the due times after the latest that has run are left to the job's misfire policy instead.

// SettleBatch is how many overdue jobs one transaction settles. It bounds memory: a transaction keeps each job decoded,
// at a few kilobytes, and in yesterday's backup nearly every job is overdue.
const SettleBatch = 1000

// overdueJobs returns the uids of the jobs whose next due time is not after now, earliest first.
func overdueJobs(s *txn.State, now time.Time) (uids []uint64) {
	s.KV.View(func(t *kv.Tx) {
		t.Scan(records.Due.Prefix, "", func(key, _ string) bool {
			if records.Due.Time(key) > now.UnixNano() {
				return false
			}
			uids = append(uids, records.LastNumber(key))
			return true
		})
	})
	return uids
}

// settleDueTimes decides the past due times of a job up to the latest one that is known to have run or, with
// SkipMissed, all past due times.
func (r *restorer) settleDueTimes(tx *txn.Tx, uid uint64) {
	j, now := tx.Job(uid), r.as.Floor
	if j == nil || facts.NextDue(j.JobState) == 0 {
		return
	}
	def := tx.State.WithSchedule(tx.KV, uid, j.Version)
	times, head := tx.State.Catalog.Timeline(def, j.JobState)
	if times == nil || head.IsZero() || head.After(now) {
		return
	}
	policy := def.Job.MisfirePolicy(tx.State.Config())
	lastRun := wire.Time(min(r.witnesses.lastDueRun(j.JobState), tx.At))
	all := schedule.Settle(times, head, now, execution.ReasonRestored)
	ran := schedule.Settle(times, head, lastRun, execution.ReasonRestored)
	m := r.report.missedOf(j.Name)
	m.From = all.Skipped.From
	m.To = all.Skipped.To
	// A job with a single due time, as with @at, may have run unseen, and must never run twice.
	isSpent := OnlyDue(times).Equal(head) && now.Sub(head) >= times.Misfire(policy).After
	if !isSpent {
		m.Runs += len(schedule.Decide(times, policy, ran.Next, now).Fires)
	}
	switch {
	case r.as.SkipMissed:
		r.skipDueTimes(tx, j, times, all.Skipped)
	case !ran.Due.IsZero():
		r.skipDueTimes(tx, j, times, ran.Skipped)
	case isSpent:
		r.skipDueTimes(tx, j, times, all.Skipped)
	case isSpent:
		starts.Settle(tx, j, wire.FromDecision(schedule.Settle(times, head, now, execution.ReasonMisfire)))
	}
}

// skipDueTimes decides the due times of a span, which begins at the job's head, without running any.
func (r *restorer) skipDueTimes(tx *txn.Tx, j *txn.Job, times *schedule.Schedule, span schedule.Span) {
	head, lastRun := span.From, wire.Time(r.witnesses.lastDueRun(j.JobState))
	skipUpTo := func(last time.Time) {
		ran := schedule.Settle(times, head, minTime(last, lastRun), execution.ReasonRestored)
		starts.Pass(tx, j, wire.FromDecision(ran))
		starts.Settle(tx, j, wire.FromDecision(schedule.Settle(times, ran.Next, last, execution.ReasonRestored)))
	}
	for _, due := range r.dueTimesInDoubt(tx, j, times, span) {
		skipUpTo(wire.Time(due.DueNs - 1))
		head = times.Next(wire.Time(due.DueNs))
		x := starts.SkipInDoubt(tx, j, due, wire.Nanos(head))
		r.report.addExecution(restore.Hold, x.ExecutionRecord, "")
	}
	skipUpTo(span.To)
}

func minTime(a, b time.Time) time.Time { return slices.MinFunc([]time.Time{a, b}, time.Time.Compare) }

// dueTimesInDoubt returns those due times of a span, in order, whose work no witness has seen end, and no later due time
// makes up for.
func (r *restorer) dueTimesInDoubt(
	tx *txn.Tx, j *txn.Job, times *schedule.Schedule, span schedule.Span,
) []*orrerypb.FireTime {
	if j.Def.Job.Elsewhere() || tx.Knob("restore-forgets-due-times") {
		return nil
	}
	seen, decided := restore.JobsIn(r.witnesses.evidence)[j.Uid], r.witnesses.lastDecided(tx, j)
	pauses := defs.AllJobPauses(tx.State.Catalog).OfJob(j.Name, j.Scope)
	nextDate := schedule.Date(0)
	if next := times.Next(span.To); !next.IsZero() {
		nextDate = times.DateOf(next)
	}
	isSettled := func(due *orrerypb.FireTime) bool {
		switch {
		case due.DueNs <= decided, isSkippedOnPurpose(pauses, wire.Time(due.DueNs)):
			return true
		case !owed.OwesDate(tx, j, due.Date):
			isLast := due.DueNs == wire.Nanos(span.To) && due.DueNs > r.witnesses.lastDueRun(j.JobState)
			return !isLast || polls(times, span.To)
		case seen.KnowsDueTime(due):
			return true
		}
		return !due.SharesDate && (schedule.Date(due.Date) == nextDate || owed.IsDateSettled(tx, j, due.Date))
	}
	return slices.DeleteFunc(piecesOfWork(times, span), isSettled)
}

// piecesOfWork returns a due time for each piece of work in a span, in order: the last of each date, or each due time
// if for_date tells them apart. It has at most the latest [schedule.MaxFires] of those, and one for each earlier date.
func piecesOfWork(times *schedule.Schedule, span schedule.Span) (all []*orrerypb.FireTime) {
	for due := span.To; !due.Before(span.From) && !due.IsZero() && len(all) < 2*schedule.MaxFires; {
		date := times.DateOf(due)
		piece := &orrerypb.FireTime{DueNs: wire.Nanos(due), Date: int32(date)}
		piece.SharesDate = len(all) < schedule.MaxFires && schedule.SharesShiftedDate(times, due)
		all = append(all, piece)
		if !piece.SharesDate {
			due = minTime(due, schedule.FirstFor(times, date))
		}
		due = times.Prev(due.Add(-1))
	}
	slices.Reverse(all)
	return all
}

// isSkippedOnPurpose reports whether a due time is in a pause that drops what it holds, such as that of `job skip`.
func isSkippedOnPurpose(pauses pause.Pauses, due time.Time) bool {
	for _, p := range pauses {
		if w, ok := p.Window(due); ok && w.Contains(due) && p.Missed == pause.MissedSkip {
			return true
		}
	}
	return false
}

// A job polls if it is due again within pollsWithin, or was due less than pollsAfter before. The second limit is for a
// job that runs every few minutes, but not at night.
const (
	pollsWithin = 12 * time.Hour
	pollsAfter  = time.Hour
)

// polls reports whether a job runs so often around a due time that nobody would want to make up for that one. times may
// be nil.
func polls(times *schedule.Schedule, due time.Time) bool {
	if times == nil {
		return false
	}
	next, previous := times.Next(due), times.Prev(due.Add(-1))
	return !next.IsZero() && (next.Sub(due) < pollsWithin || due.Sub(previous) < pollsAfter)
}

// OnlyDue returns the due time of a schedule that has exactly one, such as @at. For any other schedule it returns the
// zero time.
func OnlyDue(s *schedule.Schedule) time.Time {
	due := s.Next(time.Time{})
	if !s.Next(due).IsZero() {
		return time.Time{}
	}
	return due
}
