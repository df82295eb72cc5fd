package chains

import (
	"iter"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// What an execution hands on is bounded. A Parent names the results that lack something, so that a job which takes one
// fails, instead of working with a part or with its default.

// maxPartialBytes bounds those names. It has room for a short name for each item of the longest list.
const maxPartialBytes = 16 * orrery.MaxItems

// nameSet collects the names of results, up to maxPartialBytes. [jobs.UnknownResults] stands for the rest.
type nameSet struct {
	names map[string]bool
	size  int
}

func newNameSet(names []string) *nameSet {
	s := &nameSet{names: map[string]bool{}}
	s.add(slices.Values(names))
	return s
}

func (s *nameSet) add(names iter.Seq[string]) {
	for _, name := range slices.Sorted(names) {
		switch {
		case s.names[name]:
		case s.size+len(name) > maxPartialBytes:
			s.names[jobs.UnknownResults] = true
		default:
			s.names[name] = true
			s.size += len(name)
		}
	}
}

func (s *nameSet) sorted() []string { return slices.Sorted(maps.Keys(s.names)) }

// NoteCutResults keeps the names of results for whose values the record of an execution has no room.
func NoteCutResults(tx *txn.Tx, x *txn.Execution, results map[string]string) {
	if tx.Has(feature.CurrentValues) {
		names := newNameSet(x.Partial)
		names.add(maps.Keys(results))
		x.Partial = names.sorted()
	}
}

// partialResults returns the names of the results of a closed execution that may lack an item or a member, sorted.
func partialResults(x *orrerypb.ExecutionRecord, results map[string]string, leftOut []string) []string {
	if x.Marked {
		return slices.Clone(x.Partial)
	}
	if len(leftOut) == 0 {
		return nil
	}
	names, byKey := newNameSet(nil), values.ResultsByKey(x)
	names.add(maps.Keys(results))
	names.add(slices.Values(x.Partial))
	for _, key := range leftOut {
		names.add(maps.Keys(byKey[key].Plain))
		if len(byKey[key].Plain)+len(x.Partial) == 0 { // an earlier version has cut them
			names.names[jobs.UnknownResults] = true
		}
	}
	return names.sorted()
}

// MarkPartial notes what the results lack that a repair, marked as done, takes over. The given ones are whole.
func MarkPartial(x *txn.Execution, old *orrerypb.ExecutionRecord, given map[string]string) {
	results, leftOut := values.ResultsOf(old)
	x.Partial = slices.DeleteFunc(partialResults(old, results, leftOut), func(name string) bool {
		_, replaced := given[name]
		return replaced
	})
	if len(x.Partial) > 0 {
		x.LeftOut = leftOut
	}
}

// handedStdout is the result output of an execution.
type handedStdout struct {
	text    []byte
	several bool // text is an object by item or member
	whole   bool
}

// collectStdout returns the result output of a closing execution, whose slots still have their Handed. If it has
// several and needs a repair, it keeps the output of those that have succeeded.
func collectStdout(x *txn.Execution) handedStdout {
	switch {
	case x.Marked:
		return handedStdout{whole: x.Total == 0} // what its items or members have written is not handed on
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
			all[key] = jobs.OutputText(text)
			if slot.Outcome == uint32(orrery.OutcomeSucceeded) {
				succeeded[key] = all[key]
			}
		}
	}
	x.Outputs = nil
	if x.Outcome != uint32(orrery.OutcomeSucceeded) && x.HandOver != nil {
		_, x.Outputs = jobs.MergeOutputs(succeeded)
	}
	text, merged := jobs.MergeOutputs(all)
	return handedStdout{text: text, several: true, whole: len(merged) == max(int(x.Total), len(x.Slots))}
}

// stdoutOf returns the end of what the last attempt of a slot wrote to stdout, and whether it is exactly that stream.
func stdoutOf(x *txn.Execution, slot *orrerypb.SlotRecord) (text []byte, whole bool) {
	result, h := facts.LastAttempt(slot).GetResult(), slot.Handed
	if h.GetNoStdout() || result.GetReason() == string(orrery.ReasonParameters) {
		return nil, true
	}
	text = firstOf(h.GetStdout(), firstOf(h.GetOutput(), result.GetOutput()))
	if h != nil {
		return text, !h.Cut
	}
	// The record has both streams in one. It is all that is left if no job needed this one when the attempt started, if
	// the slot had no room, or if the execution has closed before.
	hasStderr := x.Def.Job.Executor == orrery.ExecutorShell || x.Def.Job.Executor == orrery.ExecutorDocker
	mixed := hasStderr && !x.Elsewhere && len(text) > 0 &&
		(x.HandOver == nil || slot.ResultsCut || facts.IsReopened(x.ExecutionRecord))
	return text, !mixed && !result.GetTruncated()
}

// makeExact completes the end of an execution for its children.
func makeExact(p *orrerypb.Parent, x *orrerypb.ExecutionRecord, stdout handedStdout) {
	p.Exact = true
	p.Partial = partialResults(x, p.Results, p.LeftOut)
	p.Several = stdout.several
	p.Cut = !stdout.whole
	p.Stdout = nil
	if !slices.Equal(stdout.text, p.Output) {
		p.Stdout = stdout.text
		p.NoStdout = len(stdout.text) == 0
	}
}
