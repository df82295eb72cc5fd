package retention

import (
	"cmp"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/requests"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// forgetBatch is how many records one Forget drops: about a millisecond's work, so that it
// does not delay other entries.
const forgetBatch = 1000

var ForgetCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Forget]{
	Since:     feature.Basics,
	AdminOnly: true,
	Apply:     forget,
	NoAudit:   apply.Internal,
})

// forget drops what retention no longer keeps, up to the total limit: expired jobs, then the
// oldest history, answers and audit rows. The answer says whether there is more.
func forget(tx *txn.Tx, command *orrerypb.Forget) *orrerypb.Answer {
	limit := command.Limit
	if limit == 0 {
		limit = forgetBatch
	}
	var jobs, rows, more uint32
	for _, expired := range command.Expired[:min(len(command.Expired), int(limit))] {
		if expire(tx, expired) {
			jobs++
		}
	}
	mayDrop := func(surplus bool) bool {
		if !surplus {
			return false
		}
		if rows >= limit {
			more++
			return false
		}
		rows++
		return true
	}
	tx.Flush() // update the history's size first
	for {
		id, ok := surplusHistory(tx.State, tx.KV, command)
		if !mayDrop(ok) {
			break
		}
		history.Drop(tx, tx.Execution(id))
	}
	executions := rows
	for {
		key, ok := surplusRequest(tx.State, tx.KV, command)
		if !mayDrop(ok) {
			break
		}
		requests.Forget(&tx.Context, key)
	}
	for {
		key, ok := audit.OldestBefore(tx.KV, command.AuditBeforeNs)
		if !mayDrop(ok) {
			break
		}
		tx.ArchiveOutbox().ForgetAudit(key)
	}
	for {
		uid, ok := surplusBookings(tx.KV, command)
		if !mayDrop(ok) {
			break
		}
		bookings.Drop(tx, tx.Job(uid))
	}
	if executions > 0 {
		tx.Emit(&orrerypb.Event{Kind: event.HistoryForgotten, Count: uint64(executions)})
	}
	pauses := forgetPauses(tx, command)
	return &orrerypb.Answer{Changed: pauses+jobs+rows > 0, More: more}
}

// expire deletes a job that is over, unless it changed, or has work, dependents or undecided
// due times.
func expire(tx *txn.Tx, expired *orrerypb.ExpiredJob) bool {
	j := tx.Job(expired.Uid)
	if j == nil || j.Version != expired.Version ||
		!mayExpire(tx.KV, j.JobState, index.ExpiryOf(j.JobState, j.Def, tx.KeepsExpired()), tx.At) {
		return false
	}
	life.Remove(tx, j, orrery.ReasonDeleted)
	return true
}

// mayExpire reports whether a job is past its expiry and nothing depends on it any more.
func mayExpire(t *kv.Tx, j *orrerypb.JobState, expiry, now int64) bool {
	due := facts.NextDue(j)
	if expiry == 0 || expiry > now || j.Open > 0 || (due != 0 && due <= now) {
		return false
	}
	_, needed := records.FirstID(t, records.Edges.Of(j.Name))
	return !needed
}

// surplusHistory returns a closed execution that is too old, or the next to drop if the total history is too large.
func surplusHistory(s *txn.State, t *kv.Tx, f *orrerypb.Forget) (id uint64, ok bool) {
	key, ok := surplus(s, t,
		limits.HistoryTable,
		records.Closed.Prefix,
		f.ClosedBeforeNs,
		f.HistoryMaxBytes > 0 && s.Meta.HistoryBytes > f.HistoryMaxBytes,
	)
	if !ok {
		return 0, false
	}
	if records.Closed.Time(key) >= f.ClosedBeforeNs && s.Has(feature.KeptByAge) {
		key = cmp.Or(nextRoutine(s, t, records.LastNumber(key)), key)
	}
	return records.LastNumber(key), true
}

// nextRoutine returns the row of limits.RoutineTable that a full history drops instead of an execution, or "": the oldest of
// the job with most, in the same team. A job's last row stays, or no run could be looked up while failures
// fill the history.
func nextRoutine(s *txn.State, t *kv.Tx, instead uint64) (age string) {
	record, _ := t.Get(records.Executions.Key(instead))
	team := s.Teams().Of(peek.Bytes(record, field.ExecutionScope))
	a := t.Usage(limits.RoutineTable).Longest(func(scope string) bool { return s.Teams().Of(scope) == team })
	if a != nil && a.Rows > 1 {
		age = a.Oldest()
	}
	return age
}

// surplusRequest is like surplusHistory, and returns the index key of a request.
func surplusRequest(s *txn.State, t *kv.Tx, f *orrerypb.Forget) (asked string, ok bool) {
	return surplus(s, t,
		requests.Table,
		records.RequestAges.Prefix,
		f.RequestsBeforeNs,
		f.RequestsKept > 0 && s.Meta.Requests > uint64(f.RequestsKept),
	)
}

// surplus returns the key, in a table's index by time, of a row from before a time, or else of the next to drop if
// the table is too full.
func surplus(s *txn.State, t *kv.Tx, of *kv.Table, index string, before int64, tooFull bool) (key string, ok bool) {
	switch key = records.FirstKey(t, index); {
	case key == "":
	case records.TimeAfter(index, key) < before:
		return key, true
	case tooFull:
		return s.Teams().NextToDrop(t, of, index), true
	}
	return "", false
}

// expiredBatch is how many expired jobs one Forget names.
const expiredBatch = 100

// Plan returns the command that drops what is too old or too much at now, by the current
// settings, or nil. If one command is not enough, call it again.
func Plan(s *txn.State, now time.Time) *orrerypb.Forget {
	config := s.Config()
	f := &orrerypb.Forget{
		ClosedBeforeNs:   now.Add(-config.HistoryMaxAge).UnixNano(),
		HistoryMaxBytes:  config.HistoryMaxBytes,
		RequestsBeforeNs: now.Add(-config.RequestsMaxAge).UnixNano(),
		RequestsKept:     int64(config.RequestsKept),
		AuditBeforeNs:    now.Add(-audit.MaxAge).UnixNano(),
		Limit:            forgetBatch,
		EndedPauses:      defs.EndedPauses(s.Catalog, now),
		Revision:         s.Meta.Revision,
	}
	if s.KV.Count(records.OldestDone.Prefix) > 0 {
		f.BookingsBeforeNs = now.Add(-orrery.BookingKept).UnixNano()
	}
	var history, answers, auditRows, bookings bool
	s.KV.View(func(t *kv.Tx) {
		_, history = surplusHistory(s, t, f)
		_, answers = surplusRequest(s, t, f)
		_, auditRows = audit.OldestBefore(t, f.AuditBeforeNs)
		_, bookings = surplusBookings(t, f)
		f.Expired = expired(s, t, now.UnixNano())
	})
	if !history && !answers && !auditRows && !bookings && len(f.Expired)+len(f.EndedPauses) == 0 {
		return nil
	}
	return f
}

// expired returns the ephemeral jobs to delete after a success, before version 3; see job_end.go. Jobs past their
// expires_at stay, as they do in later versions, although servers of version 2 delete them. Jobs with work or
// dependents are examined again each time; there are few.
func expired(s *txn.State, t *kv.Tx, now int64) []*orrerypb.ExpiredJob {
	var expired []*orrerypb.ExpiredJob
	t.Scan(records.Expiries.Prefix, "", func(key, _ string) bool {
		if records.Expiries.Time(key) > now || len(expired) == expiredBatch {
			return false
		}
		j := load.Job(t, records.LastNumber(key))
		done := j.SuccessCount > 0 && s.Definition(t, j.Uid, j.Version).Record.Job.Ephemeral
		if !done && !s.Knobs["expiry-deletes"] {
			return true
		}
		if mayExpire(t, j, records.Expiries.Time(key), now) {
			expired = append(expired, &orrerypb.ExpiredJob{Uid: j.Uid, Version: j.Version})
		}
		return true
	})
	return expired
}
