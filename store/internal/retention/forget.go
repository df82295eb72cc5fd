package retention

import (
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/requests"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

const (
	// forgetBatch is how many records one Forget command drops. That takes about two milliseconds, so the command
	// hardly delays the log entries behind it.
	forgetBatch = 200

	// defaultBatch applies to a command without a limit. It must not change, since logs have such commands.
	defaultBatch = 1000
)

// Plan returns the Forget command that enforces the current retention settings at now, or nil if there is nothing to
// drop. One command drops a limited batch, so call Plan again after it is applied. Plan changes no record.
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
		f.BookingsBeforeNs = now.Add(-job.BookingKept).UnixNano()
	}
	var hasHistory, hasAnswers, hasAudit, hasBookings bool
	s.KV.View(func(t *kv.Tx) {
		_, hasHistory = surplusHistory(s, t, f)
		_, hasAnswers = surplusRequest(s, t, f)
		_, hasAudit = audit.OldestBefore(t, f.AuditBeforeNs)
		_, hasBookings = surplusBookings(t, f)
	})
	if !hasHistory && !hasAnswers && !hasAudit && !hasBookings && len(f.EndedPauses) == 0 {
		return nil
	}
	return f
}

// ForgetCommand declares Forget, by which the leader drops a batch of records that exceed the limits of age or size.
var ForgetCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Forget]{
	AdminOnly: true,
	Apply:     forget,
	NoAudit:   apply.Internal,
})

// forget applies a Forget command. It deletes the expired jobs that the command names. It then drops executions,
// stored answers, audit entries and bookings, in that order and at most command.Limit in total, and finally the ended
// pauses. More in the answer is nonzero if the limit left something to drop.
func forget(tx *txn.Tx, command *orrerypb.Forget) *orrerypb.Answer {
	limit := command.Limit
	if limit == 0 {
		limit = defaultBatch
	}
	var jobs, rows, more uint32
	// mayDrop reports whether a record was found and still fits the batch, and counts the record if so.
	mayDrop := func(found bool) bool {
		if !found {
			return false
		}
		if rows >= limit {
			more++
			return false
		}
		rows++
		return true
	}
	tx.Flush() // brings Meta.HistoryBytes up to date, which surplusHistory compares with the limit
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
		bookings.DropOldest(tx, tx.Job(uid))
	}
	if executions > 0 {
		tx.Emit(&orrerypb.Event{Kind: event.HistoryForgotten, Count: uint64(executions)})
	}
	pauses := forgetPauses(tx, command)
	return &orrerypb.Answer{Changed: pauses+jobs+rows > 0, More: more}
}

// forgetPauses deletes the ended pauses that the command names, and returns their number. It deletes nothing if the
// catalog has changed since the leader planned the command, because a pause may have been extended.
func forgetPauses(tx *txn.Tx, command *orrerypb.Forget) (n uint32) {
	if command.Revision != tx.Meta.Revision {
		return 0
	}
	for _, name := range command.EndedPauses {
		if record := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)); record != nil {
			catalog.DeleteNamed(tx, record, execution.ReasonOver)
			n++
		}
	}
	return n
}
