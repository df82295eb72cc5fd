package chains

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Children receive more from an execution than the history keeps: a longer tail of the output, and the secret results
// in sealed form. This is the hand-over. It has three steps:
//
//   - When the execution gets its slots, [HandOver] computes what the children ask for. The request travels to the
//     member with each attempt.
//   - When an attempt ends, [storeHanded] stores the member's answer in the slot's field Handed.
//   - When the execution closes, [TakeHandedOutput] removes the output from the slots, for use in the execution's end.

// HandOver returns what the children of x ask of its attempts: whether they may take values from the results, which
// results must be sealed, and whether a result may be a long list of items. It returns nil if the job has no children.
func HandOver(tx *txn.Tx, x *txn.Execution) *orrerypb.HandOver {
	var children []*txn.Job
	for _, uid := range load.ChildIDs(tx.KV, x.JobName) {
		children = append(children, tx.Job(uid))
	}
	return handOverTo(tx.State, children, x)
}

// handOverTo returns what the given children ask of the attempts of x, or nil if children is empty. See [HandOver].
func handOverTo(s *txn.State, children []*txn.Job, x *txn.Execution) (h *orrerypb.HandOver) {
	for _, child := range children {
		h = cmp.Or(h, &orrerypb.HandOver{})
		h.List = h.List ||
			(job.TakesList(child.Def.Job, x.JobName) && !x.FansOut() && !runsOnSeveral(x.Def, x.ExecutionRecord))
		takes := job.TakesWrittenResults(child.Def.Job, x.JobName) || x.Def.Job.FansOut() // through the file of items
		h.Taken = h.Taken || takes
		if getsSecretsOf(s, child, x.Scope) {
			h.Secret = append(h.Secret, child.Def.Job.SecretResults(x.JobName)...)
		}
	}
	if h != nil {
		h.Secret = slices.Compact(slices.Sorted(slices.Values(h.Secret)))
	}
	return h
}

// storeHanded stores in slot.Handed the output and the sealed results that an attempt has reported for the children of
// x. It does nothing if x has no hand-over, or if the result has nothing beyond what the attempt's record keeps anyway.
func storeHanded(x *txn.Execution, slot *orrerypb.SlotRecord, result *orrerypb.Result) {
	if x.HandOver == nil || (result.GetHanded() == nil && len(result.GetOutput()) <= execution.MaxOutputTail) {
		return
	}
	// A member sends no Handed if the job got its first child while the attempt ran.
	slot.Handed = cmp.Or(proto.CloneOf(result.Handed), &orrerypb.Handed{Cut: result.Truncated})
	if len(slot.Handed.Output) == 0 && len(result.Output) > execution.MaxOutputTail {
		slot.Handed.Output = result.Output
	}
}

// newEnd returns the end of the closed execution x: the outcome, exit code, results and output that its children see.
func newEnd(tx *txn.Tx, x *txn.Execution, handed HandedOutput) *orrerypb.Parent {
	p := &orrerypb.Parent{Job: x.JobName, Execution: x.Id, Outcome: x.Outcome, Output: handed.Output}
	// The exit code of the execution is the first nonzero exit code among its slots.
	for _, slot := range x.Slots {
		p.ExitCode = cmp.Or(p.ExitCode, facts.LastAttempt(slot).GetResult().GetExitCode())
	}
	p.Results, p.LeftOut = values.ResultsOf(x.ExecutionRecord)
	if x.Progress.GetItems() {
		p.ItemsLeftOut = uint32(len(p.LeftOut))
	}
	p.Stdout = handed.Stdout
	p.Cut = handed.Cut
	if sealed := SealedResults(x.ExecutionRecord, p.LeftOut); len(sealed) > 0 {
		p.Sealed = &orrerypb.Values{Sealed: sealed, Scope: x.Scope}
	}
	makeExact(tx, p, x.ExecutionRecord, handed.stdout)
	p.CancelledLate = x.Outcome == uint32(execution.OutcomeSucceeded) && x.Cancelling == string(execution.ReasonUser)
	return p
}

// makeExact marks in the end p which results of x are incomplete, and whether its stdout is. A child whose parameter
// takes an incomplete value then fails, instead of running with a part of the value.
func makeExact(tx *txn.Tx, p *orrerypb.Parent, x *orrerypb.ExecutionRecord, stdout handedStdout) {
	p.Exact = true
	p.Partial = partialResults(tx, x, p.Results, p.LeftOut)
	p.Several = stdout.several
	p.Cut = !stdout.whole
	p.Stdout = nil
	// To save space, stdout is stored only if it differs from the combined output.
	if !slices.Equal(stdout.text, p.Output) {
		p.Stdout = stdout.text
		p.NoStdout = len(stdout.text) == 0
	}
}

// runsOnSeveral reports whether x is treated as having several slots: it has more than one, it fans out, or its job
// asks for several or all matching members. The last case holds even if only one member matches, so that the shape of
// the results does not depend on the size of the cluster.
func runsOnSeveral(def *defs.Definition, x *orrerypb.ExecutionRecord) bool {
	return len(x.Slots) > 1 || x.Progress != nil || def.Job.Placement(job.ClusterConfig{}).Count() != 1
}

// StoreResult keeps in a slot what its last attempt hands on to child jobs: the results and the output. The attempt's
// record must already contain the result.
func StoreResult(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord, result *orrerypb.Result) {
	keepLatestResults(tx, x, slot)
	storeHanded(x, slot, result)
}
