package limits

import (
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/store/internal/archive"
	"github.com/orrery-scheduler/orrery/store/internal/audit"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/requests"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// HistoryTable measures the bytes of closed executions, by scope. A row's age is the execution's key in
// [records.Closed], so the execution that ended first is the oldest.
var HistoryTable = &kv.Table{Space: records.Executions.Prefix, Read: func(key, value string) (kv.Row, bool) {
	if peek.Number(value, field.ExecutionOutcome) == 0 {
		return kv.Row{}, false
	}
	return kv.Row{
		Owner: peek.Bytes(value, field.ExecutionScope),
		Size:  int64(len(value)),
		Age:   records.Closed.Key(int64(peek.Number(value, field.ExecutionClosed)), records.LastNumber(key)),
	}, true
}}

// RoutineTable counts the routine executions, which are closed and are not failures, misses or repairs. A full history
// drops them first. A row's owner is the job's uid followed by the execution's scope. Rows are ordered by id, except
// that skips count as older than all runs.
var RoutineTable = &kv.Table{
	Space:   records.Executions.Prefix,
	GroupOf: scopeOfRoutineOwner,
	Read: func(key, value string) (kv.Row, bool) {
		var uid, outcome, missed, cause uint64
		var scope string
		// Read all five fields in one pass, without decoding: a full history has a million records.
		for f := (peek.Field{}); value != ""; {
			switch f, value = peek.Next(value); f.At {
			case field.ExecutionUID:
				uid = f.Number
			case field.ExecutionOutcome:
				outcome = f.Number
			case field.ExecutionMissed:
				missed = f.Number
			case field.ExecutionCause:
				cause = f.Number
			case field.ExecutionScope:
				scope = f.Bytes
			}
		}
		if outcome == 0 || history.IsNotable(uint32(outcome), missed != 0, uint32(cause)) {
			return kv.Row{}, false
		}
		age := pick.If(execution.Outcome(outcome) == execution.OutcomeSkipped, "0", "1") + key[len(key)-records.Digits:]
		return kv.Row{Owner: records.Number(uid) + scope, Size: 1, Age: age}, true
	},
}

// scopeOfRoutineOwner extracts the scope from the owner of a row of [RoutineTable], by cutting off the job's uid.
func scopeOfRoutineOwner(owner string) string { return owner[records.Digits:] }

// UsageStep is how many records [PrepareUsages] may process for each log entry: half a millisecond's work. At that
// pace a usage is complete before its table is full, unless entries add more than 64 records each on average.
const UsageStep = 256

// PrepareUsages builds the usage counts of large tables a little at a time, processing at most limit records. It
// starts on a table when the table has three quarters of the size at which its usage is needed. Building a usage all
// at once at that point would stall scheduling for seconds.
func PrepareUsages(s *txn.State, limit int) {
	prepare := func(of *kv.Table, used, neededAt int64) {
		if s.NoHistory || used < neededAt-neededAt/4 || s.KV.Count(of.Space) < UsageStep {
			return
		}
		limit -= s.KV.Prepare(of, limit)
	}
	config, bookings := s.Config(), int64(s.KV.Count(records.Bookings.Prefix))
	prepare(RoutineTable, s.Meta.HistoryBytes, config.HistoryMaxBytes)
	// Quotas and status count the waiting bookings long before the table is full.
	prepare(txn.WaitingBookingsTable, bookings, pick.If(s.Teams().Exist(), 0, int64(s.MaxBookings)/2))
	prepare(archive.Table, s.Meta.Archive.GetBytes(), s.ArchiveLimits.OutboxBytes())
	// The end of any run may add a gap, so this usage too is needed long before the outbox is full.
	prepare(archive.GapTable, s.Meta.Archive.GetBytes(), 2*archive.FileBytes)
	if s.Teams().Exist() {
		prepare(HistoryTable, s.Meta.HistoryBytes, config.HistoryMaxBytes)
		prepare(requests.Table, int64(s.Meta.Requests), int64(config.RequestsKept))
		prepare(audit.Table, int64(s.KV.Count(records.Audit.Prefix)), audit.MaxRows)
		prepare(doneTable, bookings, int64(s.MaxBookings))
	}
}
