package chains

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/items"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A run that has fanned out hands on a table, with a row and the results of each item. A table may be large, so only
// the tree keeps it. The jobs after the run read it there when they start.

// maxTablesBytes bounds the tables of one attempt, which must fit a message.
const maxTablesBytes = wire.MaxMessage / 2

// handOnItems notes in the end of an execution where it ran, and keeps its table in its tree.
func handOnItems(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution, end *orrerypb.Parent) {
	if !tx.Has(feature.ItemRows) {
		return
	}
	end.RanOn = RanOn(x.ExecutionRecord)
	end.FannedOut = items.HasRows(x.ExecutionRecord)
	rows := items.Rows(x.ExecutionRecord)
	end.Rows = uint32(len(rows))
	end.RowsDone = items.Count(rows, items.State.GoesOn)
	if table := newTable(x.ExecutionRecord, rows); table != nil {
		tree.Tables = append(tree.Tables, table)
	}
}

// dropEnds removes the ends of a job from a tree, with their tables.
func dropEnds(tree *orrerypb.TreeRecord, name string) {
	tree.Ended = slices.DeleteFunc(tree.Ended, func(p *orrerypb.Parent) bool { return p.Job == name })
	tree.Tables = slices.DeleteFunc(tree.Tables, func(table *orrerypb.ItemTable) bool {
		return !slices.ContainsFunc(tree.Ended, func(p *orrerypb.Parent) bool { return p.Execution == table.Execution })
	})
}

// newTable adds the results to the rows of a closed execution, and returns them as its table. It returns nil if the
// execution has not fanned out, or lacks the rows that a repair under release 1.1.0 has dropped.
func newTable(x *orrerypb.ExecutionRecord, rows []*orrerypb.ItemRow) *orrerypb.ItemTable {
	if !items.HasRows(x) || (len(rows) < int(x.Total) && !x.PartOfList) {
		return nil
	}
	results := values.ResultsByKey(x)
	for _, row := range rows {
		row.Results = results[items.Key(x, row)]
		row.ResultsCut = row.Results != nil && len(row.Results.Plain) == 0
	}
	return &orrerypb.ItemTable{Execution: x.Id, Rows: rows, Total: x.Total, ByIndex: x.ByIndex, Scope: x.Scope}
}

// tableOf returns the table of a parent, or nil if it is gone. The history stands in if a repair has replaced that end,
// or a restore has lost the tree. tree may be nil.
func tableOf(t *kv.Tx, tree *orrerypb.TreeRecord, parent *orrerypb.Parent) *orrerypb.ItemTable {
	for _, table := range tree.GetTables() {
		if table.Execution == parent.Execution {
			return table
		}
	}
	x := load.Execution(t, parent.Execution)
	if x.GetJobName() != parent.Job || x.Outcome != parent.Outcome {
		return nil
	}
	return newTable(x, items.Rows(x))
}

func tableGone(parent *orrerypb.Parent) error {
	return orrery.Invalidf("the items of %s %d are no longer kept; run the chain again", parent.Job, parent.Execution)
}

// AddTables gives the parents in a fresh copy of a running execution what its members need for the file of items.
func AddTables(t *kv.Tx, x *orrerypb.ExecutionRecord, job *orrery.Job) {
	if !slices.ContainsFunc(x.Parents, (*orrerypb.Parent).GetFannedOut) || !facts.IsRunning(x) || !jobs.ReadsFiles(job) {
		return
	}
	wanted := !job.FansOut() || jobs.NamesItemsFile(job.ExecutorConfig) // each item would get the rows of all
	var tree *orrerypb.TreeRecord
	if wanted {
		tree = load.Tree(t, x.Root)
	}
	room := maxTablesBytes
	for _, p := range x.Parents {
		switch {
		case !p.FannedOut:
		case !wanted:
			p.TableProblem = "a job that fans out only gets the file if its options name " + jobs.ItemsVariable
		default:
			p.Table, p.TableProblem = tableForMember(p, tableOf(t, tree, p), room)
			room -= proto.Size(p.Table)
		}
	}
}

// tableForMember removes the sealed values from a table, or says why it cannot be sent whole. table may be nil.
func tableForMember(p *orrerypb.Parent, table *orrerypb.ItemTable, room int) (_ *orrerypb.ItemTable, problem string) {
	if table == nil {
		return nil, tableGone(p).Error()
	}
	for _, row := range table.Rows {
		if row.ResultsCut {
			return nil, values.ResultsCutError(p).Error()
		}
		if row.Results != nil {
			row.Results.Sealed = nil
		}
	}
	if proto.Size(table) > room {
		return nil, fmt.Sprintf("the items of all jobs in needs may total at most %d bytes", maxTablesBytes)
	}
	return table, ""
}
