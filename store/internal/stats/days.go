package stats

import (
	"cmp"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// CountDay counts the end of an execution on the day of the leader's stamp. The counts are for
// the whole cluster: deleting or clearing a job does not reduce them.
func CountDay(tx *txn.Tx, outcome orrery.Outcome) {
	if !tx.Has(feature.DayCounts) || tx.State.NoHistory {
		return
	}
	switch outcome {
	case orrery.OutcomeSucceeded:
		dayOf(tx, tx.At).Succeeded++
	case orrery.OutcomeFailed, orrery.OutcomeLost:
		dayOf(tx, tx.At).Failed++
	}
}

// UncountDay takes back a failure that was counted at a time.
func UncountDay(tx *txn.Tx, at int64) {
	tx.FlushDay()
	if records.Load[orrerypb.DayCount](tx.KV, records.Days.Key(records.DayOf(at))).GetFailed() > 0 {
		dayOf(tx, at).Failed--
	}
}

// dayOf returns the count for the day of a stamp.
func dayOf(tx *txn.Tx, at int64) *orrerypb.DayCount {
	start := records.DayOf(at)
	if tx.Day != nil && tx.Day.DayNs == start {
		return tx.Day
	}
	tx.FlushDay()
	tx.Day = cmp.Or(records.Load[orrerypb.DayCount](tx.KV, records.Days.Key(start)), &orrerypb.DayCount{DayNs: start})
	return tx.Day
}
