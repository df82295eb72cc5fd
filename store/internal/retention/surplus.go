package retention

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/field"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/peek"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/requests"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A record is surplus if it is older than a Forget command allows, or is the next to drop from a table that is too
// large. Planning and applying the command both use these functions, so the two agree on what is surplus.

// surplusHistory returns the id of the next closed execution to drop, because the execution is too old or the
// cluster's history is too large. ok is false if the history is within both limits.
func surplusHistory(s *txn.State, t *kv.Tx, f *orrerypb.Forget) (id uint64, ok bool) {
	key, ok := surplusRow(s, t,
		limits.HistoryTable,
		records.Closed.Prefix,
		f.ClosedBeforeNs,
		f.HistoryMaxBytes > 0 && s.Meta.HistoryBytes > f.HistoryMaxBytes,
	)
	if !ok {
		return 0, false
	}
	if records.Closed.Time(key) >= f.ClosedBeforeNs {
		// Only the size is exceeded, so prefer a routine execution to one that may be a failure.
		key = cmp.Or(nextRoutine(s, t, records.LastNumber(key)), key)
	}
	return records.LastNumber(key), true
}

// nextRoutine chooses a routine execution (no failure, miss or repair) to drop in place of candidate. Within the
// candidate's team, it takes the oldest routine execution of the job that has most. The result is the row's age in
// [limits.RoutineTable], which ends with the execution's id, or "" if there is no such row.
//
// A job's last routine execution is never chosen. Otherwise, while failures fill the history, each success would
// vanish before anyone could look it up.
func nextRoutine(s *txn.State, t *kv.Tx, candidate uint64) (age string) {
	record, _ := t.Get(records.Executions.Key(candidate))
	team := s.Teams().Of(peek.Bytes(record, field.ExecutionScope))
	a := t.Usage(limits.RoutineTable).Longest(func(scope string) bool { return s.Teams().Of(scope) == team })
	if a != nil && a.Rows > 1 {
		age = a.Oldest()
	}
	return age
}

// surplusRequest returns the key in [records.RequestAges] of the next stored answer to drop, because the answer is too
// old or there are too many. ok is false if the answers are within both limits.
func surplusRequest(s *txn.State, t *kv.Tx, f *orrerypb.Forget) (key string, ok bool) {
	return surplusRow(s, t,
		requests.Table,
		records.RequestAges.Prefix,
		f.RequestsBeforeNs,
		f.RequestsKept > 0 && s.Meta.Requests > uint64(f.RequestsKept),
	)
}

// surplusBookings returns the uid of a job that has a booking to drop, because the booking ended too long ago or the
// job is deleted. ok is false if there is no such job.
func surplusBookings(t *kv.Tx, f *orrerypb.Forget) (uid uint64, ok bool) {
	key := records.FirstKey(t, records.OldestDone.Prefix)
	if key != "" && records.OldestDone.Time(key) < f.BookingsBeforeNs {
		return records.LastNumber(key), true
	}
	return 0, false
}

// surplusRow returns the next row to drop from a table, as a key under index, the prefix that orders the table by
// time. That is the oldest row if its time is earlier than before. Otherwise, if tooFull is set, it is the oldest row
// of the team that has most.
func surplusRow(s *txn.State, t *kv.Tx, of *kv.Table, index string, before int64, tooFull bool) (key string, ok bool) {
	switch key = records.FirstKey(t, index); {
	case key == "":
	case records.TimeAfter(index, key) < before:
		return key, true
	case tooFull:
		return s.Teams().NextToDrop(t, of, index), true
	}
	return "", false
}
