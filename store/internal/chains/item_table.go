package chains

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A fan-out hands its children an item table, which has the state and the results of each item. A table can be large,
// so it is stored once, in the tree, instead of being copied to each child. Children read the table when they start.

// maxTablesBytes limits the total size of the item tables that are sent with one attempt. The tables and the rest of
// the attempt must fit into one message.
const maxTablesBytes = wire.MaxMessage / 2

// AddTables attaches to each parent of x that has fanned out either its item table or the reason why the table cannot
// be sent. The member writes the tables to a file that the job's command can read. AddTables does nothing unless x is
// running and its job can read files. x is modified, so it must be a private copy of the record.
func AddTables(t *kv.Tx, x *orrerypb.ExecutionRecord, j *job.Job) {
	hasTables := slices.ContainsFunc(x.Parents, (*orrerypb.Parent).GetFannedOut)
	if !hasTables || !facts.IsRunning(x) || !job.ReadsFiles(j) {
		return
	}
	// If the child fans out too, each of its attempts would carry the rows of all items. Such a job gets the tables
	// only if its options mention the file.
	wanted := !j.FansOut() || job.NamesItemsFile(j.ExecutorConfig)
	var tree *orrerypb.TreeRecord
	if wanted {
		tree = load.Tree(t, x.Root)
	}
	room := maxTablesBytes
	for _, p := range x.Parents {
		switch {
		case !p.FannedOut:
		case !wanted:
			p.TableProblem = "a job that fans out only gets the file if its options name " + job.ItemsVariable
		default:
			p.Table, p.TableProblem = tableForMember(p, tableOf(t, tree, p), room)
			room -= proto.Size(p.Table)
		}
	}
}

// tableForMember prepares the item table of the parent p for sending to a member, by removing the sealed values in
// place. It returns nil and an explanation for the user if table is nil, lacks some results, or is larger than room
// bytes.
func tableForMember(p *orrerypb.Parent, table *orrerypb.ItemTable, room int) (_ *orrerypb.ItemTable, problem string) {
	if table == nil {
		return nil, errTableGone(p).Error()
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

// handOnItems adds to end the members on which x ran and the counts of its items, and stores the item table of x in the
// tree.
func handOnItems(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution, end *orrerypb.Parent) {
	end.RanOn = RanOn(x.ExecutionRecord)
	end.FannedOut = items.HasRows(x.ExecutionRecord)
	rows := items.Rows(x.ExecutionRecord)
	end.Rows = uint32(len(rows))
	done := items.Filter(rows, items.State.GoesOn)
	if facts.IsFailure(x.Outcome) { // items that another chain has done continue there, and start no job here
		done = slices.DeleteFunc(done, func(row *orrerypb.ItemRow) bool { return row.Root != 0 })
	}
	end.RowsDone = uint32(len(done))
	if table := newTable(x.ExecutionRecord, rows); table != nil {
		tree.Tables = append(tree.Tables, table)
	}
}

// newTable returns the item table of the closed execution x. rows are the item rows of x, to which newTable adds the
// results in place. It returns nil if x has not fanned out, or if rows are missing because a repair under release 1.1.0
// did not keep them.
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

// tableOf returns the item table that belongs to the end parent, or nil if the table is gone. If the tree lacks the
// table, because a repair has replaced the end or a restore has lost the tree, the table is rebuilt from the parent's
// execution in the history. tree may be nil.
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

// latestTable is like [tableOf], but prefers the tree's current end of the parent's job. That end is newer than parent
// if the job was repaired since.
func latestTable(t *kv.Tx, tree *orrerypb.TreeRecord, parent *orrerypb.Parent) *orrerypb.ItemTable {
	return tableOf(t, tree, cmp.Or(facts.ParentNamed(tree.GetEnded(), parent.Job), parent))
}

// errTableGone returns the error for a child that needs the item table of parent when the table is no longer kept.
func errTableGone(parent *orrerypb.Parent) error {
	return check.Invalidf("the items of %s %d are no longer kept; run the chain again", parent.Job, parent.Execution)
}
