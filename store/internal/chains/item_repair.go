package chains

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// RecallRows completes the rows of a repair that began under release 1.1.0, as far as the history has the executions
// before it. Its slots must have ended.
func RecallRows(tx *txn.Tx, x *txn.Execution) {
	lacksRows := func() bool { return len(x.Slots)+len(x.Others) < int(x.Total) }
	if x.Progress == nil || x.PartOfList || len(x.Others) > 0 || !lacksRows() || !tx.Has(feature.ItemRows) {
		return
	}
	for repair := x; lacksRows(); {
		earlier := tx.Execution(repair.Repairs)
		if earlier == nil || earlier.RepairedBy != repair.Id {
			break
		}
		x.Others = append(x.Others, items.Filter(items.Rows(earlier.ExecutionRecord), items.Succeeded.Is)...)
		repair = earlier
	}
	items.Sort(x.Others)
	items.CountOthers(x.Progress, x.Others)
}

// RowsToRetry returns the rows of an execution that its repair runs, unless a person chooses.
func RowsToRetry(repair *txn.Execution, old *orrerypb.ExecutionRecord) []*orrerypb.ItemRow {
	return items.Filter(items.Rows(old), func(s items.State) bool {
		return s.Left() || (s == items.Away && repair.Completes)
	})
}

// RerunRows gives a repair the rows and results of an execution, and limits it to some of those rows.
func RerunRows(x *txn.Execution, old *orrerypb.ExecutionRecord, again []*orrerypb.ItemRow) {
	x.Others = items.Rows(old)
	x.OfMembers = items.IsRoll(old)
	x.Total = old.Total
	x.Carried = values.ResultsByKey(old)
	x.Members = nil
	x.Rerun = nil
	for _, row := range again {
		item := &orrerypb.Item{Index: row.Index, Text: row.Text}
		if x.OfMembers {
			x.Members = append(x.Members, row.Text)
			item.Text = ""
		}
		x.Rerun = append(x.Rerun, item)
		x.Total = max(x.Total, row.Index+1) // members that were away come last
		delete(x.Carried, items.Key(old, row))
	}
}

// RowAt returns the row with an index among sorted ones, or nil.
func RowAt(rows []*orrerypb.ItemRow, index uint32) *orrerypb.ItemRow {
	i, found := slices.BinarySearchFunc(rows, index, func(row *orrerypb.ItemRow, index uint32) int {
		return cmp.Compare(row.Index, index)
	})
	if !found {
		return nil
	}
	return rows[i]
}
