package chains

import (
	"cmp"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/feature"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A repair changes what its tree hands down: it has other results, and may have other parameters. A chained execution
// gets the current ones when it is created, and follows repairs until it has slots.

func keepsValuesCurrent(tx *txn.Tx) bool {
	return tx.Has(feature.CurrentValues) && !tx.Knob("repair-keeps-values")
}

// handDownAgain updates the values of a tree, and of the executions that wait in it, after the end of x has replaced
// another.
func handDownAgain(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) {
	if !keepsValuesCurrent(tx) {
		return
	}
	if x.SharedGiven == nil { // otherwise its values were for some items alone
		correctTree(tree, x)
	}
	for _, uid := range tree.Decided {
		for _, id := range load.OpenIDs(tx.KV, uid) {
			other := tx.Execution(id)
			if other.Root == tree.Root && !other.Closed() && !facts.HasSlots(other.ExecutionRecord) {
				refreshValues(tx, tree, other)
				tx.Save(other)
			}
		}
	}
}

// correctTree makes a tree hand down the values of an execution that has replaced another.
func correctTree(tree *orrerypb.TreeRecord, x *txn.Execution) {
	tree.Corrections = slices.DeleteFunc(tree.Corrections, func(k *orrerypb.Correction) bool { return k.Uid == x.Uid })
	switch {
	case len(x.Parents) == 0 && tree.Inherited != nil:
		tree.Inherited = cmp.Or(rootValues(x), &orrerypb.Values{}) // with nil, the next end would set them
	case len(x.Parents) == 0:
		tree.Inherited = rootValues(x)
	case x.Given != nil:
		values := &orrerypb.Values{Plain: x.Given.Plain, Sealed: x.Given.Sealed, Scope: x.Scope}
		tree.Corrections = append(tree.Corrections, &orrerypb.Correction{Uid: x.Uid, Values: values})
	}
}

// refreshValues gives a chained execution what its tree hands down now. If the tree no longer satisfies its needs, it
// keeps what it has: an alarm stays about the failure that has raised it. It also keeps the parents that an edit has
// taken out of its needs.
func refreshValues(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) {
	if len(x.Parents) == 0 || x.Def == nil || !keepsValuesCurrent(tx) {
		return
	}
	parents, ok := Joined(x.Def.Job, tree.Ended)
	if !ok || len(parents) == 0 {
		return
	}
	j := asJob(x)
	x.Parents = Receive(tx, j, append(values.FormerParents(&x.Def.Job, x.Parents), parents...))
	x.Inherited = Inherit(tx, j, handedDown(tx, tree, j))
}

// asJob returns the job as an execution has it. It may have kept an earlier version, in another scope.
func asJob(x *txn.Execution) *txn.Job {
	return &txn.Job{JobState: &orrerypb.JobState{Uid: x.Uid, Scope: x.Scope}, Def: x.Def}
}

// handedDown returns the parameters of a tree's root, as the repairs of the jobs before j have corrected them.
func handedDown(tx *txn.Tx, tree *orrerypb.TreeRecord, j *txn.Job) *orrerypb.Values {
	values := tree.Inherited
	for _, correction := range tree.Corrections {
		from := tx.Job(correction.Uid)
		if values != nil && from != nil && slices.Contains(tx.Descendants(from, load.EdgeNeeds)[1:], j.Uid) {
			values = corrected(Inherit(tx, j, values), Inherit(tx, j, correction.Values))
		}
	}
	return values
}

// corrected returns values in which others replace those of the same name. It adds no name.
func corrected(values, others *orrerypb.Values) *orrerypb.Values {
	all := &orrerypb.Values{Plain: map[string]string{}, Sealed: map[string][]byte{}}
	replaced := valueNames(others)
	for _, name := range valueNames(values) {
		from := pick.If(slices.Contains(replaced, name), others, values)
		text, isPlain := from.Plain[name]
		switch {
		case isPlain:
			all.Plain[name] = text
		case from.Sealed[name] != nil && (len(all.Sealed) == 0 || all.Scope == from.Scope):
			all.Sealed[name] = from.Sealed[name]
			all.Scope = from.Scope
		default:
			all.Withheld = append(all.Withheld, name)
		}
	}
	return all
}

// valueNames returns the names of values, including the withheld ones, in a fixed order.
func valueNames(values *orrerypb.Values) (names []string) {
	for _, v := range wire.ToGiven(values).List() {
		names = append(names, v.Name)
	}
	return append(names, values.Withheld...)
}
