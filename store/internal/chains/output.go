package chains

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// HandedOutput is the output of a closed execution, on its way from [TakeHandedOutput] to [ContinueAfter].
type HandedOutput struct {
	*orrerypb.Handed // the output of all slots, concatenated
	stdout           handedStdout
}

// handedStdout is the standard output of an execution, which children can read as the result named "output".
type handedStdout struct {
	text    []byte
	several bool // text is a JSON object with an entry for each item or member
	whole   bool // nothing is missing from text, and no stderr is mixed in
}

// TakeHandedOutput returns the output that the slots of the closing execution x hold for its children, and removes that
// output from the record, so that the history stays small. The concatenated output is cut after [execution.MaxChainOutput]
// bytes. The outcome of x must be set already.
func TakeHandedOutput(tx *txn.Tx, x *txn.Execution) (all HandedOutput) {
	// collectStdout comes first, because it reads the fields Handed and HandOver, which are cleared below.
	_, isNeeded := records.FirstID(tx.KV, records.Edges.Of(x.JobName))
	if isNeeded {
		all.stdout = collectStdout(x)
	}
	var output, stdout []byte
	cut := false
	for _, slot := range x.Slots {
		result, h := facts.LastAttempt(slot).GetResult(), slot.Handed
		own := firstNonEmpty(h.GetOutput(), result.GetOutput())
		output, stdout = append(output, own...), append(stdout, firstNonEmpty(h.GetStdout(), own)...)
		cut = cut || h.GetCut() || (h == nil && result.GetTruncated())
		slot.Handed = nil
		if len(h.GetSealed()) > 0 {
			// The sealed results stay in the record, because a repair takes them over.
			slot.Handed = &orrerypb.Handed{Sealed: h.Sealed, Cut: true}
		}
	}
	x.HandOver = nil
	if slices.Equal(stdout, output) {
		stdout = nil
	}
	const limit = execution.MaxChainOutput
	all.Handed = &orrerypb.Handed{
		Output: output[:min(len(output), limit)],
		Stdout: stdout[:min(len(stdout), limit)],
		Cut:    cut,
	}
	return all
}

// collectStdout returns the standard output of the closing execution x, whose slots must still have their Handed.
//
// If x has several items or members and has not succeeded, collectStdout also stores the stdout of the successful slots
// in x.Outputs. A repair runs only the other slots, and needs the stored part to hand on the output of the whole run.
func collectStdout(x *txn.Execution) handedStdout {
	switch {
	case x.Marked:
		// An execution that is marked as done hands on no output. If the run had items or members, their output is
		// therefore missing.
		return handedStdout{whole: x.Total == 0}
	case len(x.Slots) == 0 && x.Progress == nil:
		return handedStdout{whole: true}
	case x.Total <= 1 && (x.Elsewhere || !runsOnSeveral(x.Def, x.ExecutionRecord)):
		text, whole := stdoutOf(x, x.Slots[0])
		return handedStdout{text: text, whole: whole}
	}
	all := map[string]string{}
	if int(x.Total) > len(x.Slots) || facts.IsReopened(x.ExecutionRecord) {
		maps.Copy(all, x.Outputs)
	}
	succeeded := maps.Clone(all)
	for _, slot := range x.Slots {
		if text, whole := stdoutOf(x, slot); whole {
			key := values.ResultKey(x.ExecutionRecord, slot)
			all[key] = job.OutputText(text)
			if slot.Outcome == uint32(execution.OutcomeSucceeded) {
				succeeded[key] = all[key]
			}
		}
	}
	x.Outputs = nil
	if x.Outcome != uint32(execution.OutcomeSucceeded) && x.HandOver != nil {
		_, x.Outputs = job.MergeOutputs(succeeded)
	}
	text, merged := job.MergeOutputs(all)
	return handedStdout{text: text, several: true, whole: len(merged) == max(int(x.Total), len(x.Slots))}
}

// stdoutOf returns the tail of what the last attempt of a slot wrote to stdout. whole is false if text is truncated, or
// may have stderr mixed in.
func stdoutOf(x *txn.Execution, slot *orrerypb.SlotRecord) (text []byte, whole bool) {
	result, h := facts.LastAttempt(slot).GetResult(), slot.Handed
	if items.IsSpared(slot) { // the output of a late result is not handed on
		return nil, false
	}
	if h.GetNoStdout() || result.GetReason() == string(execution.ReasonParameters) {
		return nil, true
	}
	text = firstNonEmpty(h.GetStdout(), firstNonEmpty(h.GetOutput(), result.GetOutput()))
	if h != nil {
		return text, !h.Cut
	}
	// Without Handed, text comes from the attempt's record, which combines stdout and stderr. A separate stdout may be
	// missing for three reasons: the job had no children when the attempt started, the slot exceeded its size limit, or
	// the execution has closed once before.
	hasStderr := x.Def.Job.Executor == option.ExecutorShell || x.Def.Job.Executor == option.ExecutorDocker
	mixed := hasStderr && !x.Elsewhere && len(text) > 0 &&
		(x.HandOver == nil || slot.ResultsCut || facts.IsReopened(x.ExecutionRecord))
	return text, !mixed && !result.GetTruncated()
}

// firstNonEmpty returns text, or fallback if text is empty.
func firstNonEmpty(text, fallback []byte) []byte {
	if len(text) > 0 {
		return text
	}
	return fallback
}
