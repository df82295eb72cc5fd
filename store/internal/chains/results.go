package chains

import (
	"iter"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// Results are the named values that an attempt reports for the children of its job. Their total size is limited, so a
// large fan-out may lose the results of some items. A result that lacks an item or a member is called partial. An end
// lists its partial results, so that a child which takes such a result fails, instead of running with incomplete data
// or with the parameter's default.

// keepLatestResults drops the results of all attempts of a slot except the latest, because only the latest attempt's
// results are handed on. If that attempt has results and x runs on several members or items, it also marks the results
// of x as keyed by member or item.
func keepLatestResults(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord) {
	last := facts.LastAttempt(slot)
	for _, a := range slot.Attempts {
		if results := a.Result.GetResults(); a != last && len(results) > 0 {
			a.Result = values.WithResults(a.Result, nil)
			if tx.Knob("results-of-first-attempt") {
				last.Result = values.WithResults(last.Result, results)
			}
		}
	}
	x.ByMember = x.ByMember || (len(last.Result.GetResults()) > 0 && runsOnSeveral(x.Def, x.ExecutionRecord))
}

// ReviewByMember stops keying the results of x by member, if only slots that have since been removed were the reason.
func ReviewByMember(x *txn.Execution) {
	x.ByMember = x.ByMember && runsOnSeveral(x.Def, x.ExecutionRecord)
}

// trimSlot shrinks a slot of a fan-out to its share of the size limits, after one of the slot's attempts has ended. p
// is the progress of the execution. final says that no retry follows, so the slot's results are charged to
// p.ResultBytes.
//
// Results that do not fit are dropped entirely, and slot.ResultsCut is set. Trimming does not affect the members'
// spools, which keep the output of each attempt.
func trimSlot(tx *txn.Tx, p *orrerypb.Progress, slot *orrerypb.SlotRecord, final bool) {
	last := facts.LastAttempt(slot)
	results := proto.Size(&orrerypb.Values{Plain: last.Result.GetResults(), Sealed: slot.Handed.GetSealed()})
	fits := p.ResultBytes+uint64(results) <= values.MaxResultBytes
	switch {
	case results == 0:
	case final && fits:
		p.ResultBytes += uint64(results)
	case final || results > values.MaxResultBytes/int(p.Slots):
		last.Result = values.WithResults(last.Result, nil)
		slot.Handed = nil
		slot.ResultsCut = true
		results = 0
	}
	// While the slot is too large, give up the least useful data first: excerpts, earlier attempts, the output for
	// children, and then the beginning of the last attempt's output.
	surplus := func() int { return proto.Size(slot) - proto.Size(slot.Item) - results - txn.MaxSlotsBytes/int(p.Slots) }
	for _, a := range slot.Attempts {
		if len(a.Result.GetExcerpt()) > 0 && surplus() > 0 {
			a.Result = withoutExcerpt(a.Result)
		}
	}
	for len(slot.Attempts) > 1 && surplus() > 0 {
		slot.Attempts = slot.Attempts[1:]
	}
	if h := slot.Handed; h != nil && surplus() > 0 {
		h.Output = nil
		h.Stdout = nil
		h.Cut = true
	}
	if cut := min(surplus(), len(last.Result.GetOutput())); cut > 0 {
		last.Result = proto.CloneOf(last.Result) // the log entry shares the result, and must not change
		last.Result.Output = last.Result.Output[cut:]
		last.Result.Truncated = true
	}
}

// withoutExcerpt returns a copy, since the log entry shares the result.
func withoutExcerpt(r *orrerypb.Result) *orrerypb.Result {
	r = proto.CloneOf(r)
	r.Excerpt = nil
	return r
}

// SealedResults returns the encrypted values of the secret results of x, keyed by their paths in the results that
// [values.ResultsOf] returns. If results are keyed by member or item, the path includes the key: the result "token" of
// member db1 has the path "token.db1". The members or items in leftOut are omitted.
func SealedResults(x *orrerypb.ExecutionRecord, leftOut []string) map[string][]byte {
	switch {
	case x.Marked:
		return x.SealedResults
	case !x.ByMember:
		return pick.First(x.Slots).GetHanded().GetSealed()
	}
	all, byMember := map[string][]byte{}, values.ResultsByKey(x)
	for _, member := range slices.Sorted(maps.Keys(byMember)) {
		own := byMember[member]
		if !slices.Contains(leftOut, member) {
			for path, sealed := range own.Sealed {
				name, rest := job.Parent{Results: own.Plain}.ResultPath(path)
				all[name+"."+member+rest] = sealed
			}
		}
	}
	return all
}

// noteCutResults adds the names of results to x.Partial, after [trimSlot] has dropped their values for lack of room.
func noteCutResults(tx *txn.Tx, x *txn.Execution, results map[string]string) {
	names := newNameSet(tx, x.ExecutionRecord)
	names.add(slices.Values(x.Partial))
	names.add(maps.Keys(results))
	x.Partial = names.sorted()
}

// MarkPartial records in x, a repair that is marked as done, which of the results that it takes over from old are
// partial. given are the results that the user has supplied: each replaces the old result of its name, and is complete.
func MarkPartial(tx *txn.Tx, x *txn.Execution, old *orrerypb.ExecutionRecord, given map[string]string) {
	results, leftOut := values.ResultsOf(old)
	x.Partial = slices.DeleteFunc(partialResults(tx, old, results, leftOut), func(name string) bool {
		_, replaced := given[name]
		return replaced
	})
	if len(x.Partial) > 0 {
		x.LeftOut = leftOut
	}
}

// partialResults returns the sorted names of the results of the closed execution x that may lack an item or a member.
// results and leftOut are what [values.ResultsOf] returns for x.
func partialResults(tx *txn.Tx, x *orrerypb.ExecutionRecord, results map[string]string, leftOut []string) []string {
	if x.Marked {
		return slices.Clone(x.Partial)
	}
	if len(leftOut) == 0 {
		return nil
	}
	names, byKey := newNameSet(tx, x), values.ResultsByKey(x)
	names.add(maps.Keys(results))
	names.add(slices.Values(x.Partial))
	for _, key := range leftOut {
		names.add(maps.Keys(byKey[key].Plain))
		// Earlier versions of the state dropped results without recording their names.
		if len(byKey[key].Plain)+len(x.Partial) == 0 {
			names.names[job.UnknownResults] = true
		}
	}
	return names.sorted()
}

// maxPartialBytes limits the total length of the names of an execution's partial results. It allows a name of 16 bytes
// for each item of the longest possible list.
const maxPartialBytes = 16 * job.MaxItems

// nameSet is a set of result names whose total length is at most maxPartialBytes. If a name does not fit, the set gets
// the placeholder [jobs.UnknownResults] instead.
//
// The placeholder fails only parameters with from, because any other may simply be meant to have its default. So the
// names that such parameters take are kept beyond the limit.
type nameSet struct {
	names map[string]bool
	size  int             // the total length of the names, in bytes
	taken map[string]bool // the names of the dependent jobs' parameters that have no from
}

// newNameSet returns an empty set for the results of x.
func newNameSet(tx *txn.Tx, x *orrerypb.ExecutionRecord) *nameSet {
	s := &nameSet{names: map[string]bool{}, taken: map[string]bool{}}
	for _, uid := range load.ChildIDs(tx.KV, tx.Job(x.Uid).Name) {
		for name, param := range tx.Job(uid).Def.Job.Params {
			s.taken[name] = s.taken[name] || param.From == ""
		}
	}
	return s
}

// add inserts names in sorted order, so that every server keeps the same names when the set overflows.
func (s *nameSet) add(names iter.Seq[string]) {
	for _, name := range slices.Sorted(names) {
		switch {
		case s.names[name]:
		case s.taken[name]:
			s.names[name] = true
		case s.size+len(name) > maxPartialBytes:
			s.names[job.UnknownResults] = true
		default:
			s.names[name] = true
			s.size += len(name)
		}
	}
}

func (s *nameSet) sorted() []string { return slices.Sorted(maps.Keys(s.names)) }

// FitSlot shrinks the slot of a fan-out after an attempt, so that all slots fit into the execution's record, and notes
// the names of any results that were dropped for that. final means that no retry follows.
func FitSlot(tx *txn.Tx, x *txn.Execution, slot *orrerypb.SlotRecord, final bool) {
	results := facts.LastAttempt(slot).Result.GetResults() // trimSlot may drop them
	trimSlot(tx, x.Progress, slot, final)
	if slot.ResultsCut {
		noteCutResults(tx, x, results)
	}
}

// CarryResults gives x the results of items that other executions have done, by [items.Key]. x hands them to its child
// jobs. An item whose results would take the total beyond [values.MaxResultBytes] gets an empty entry instead.
func CarryResults(x *txn.Execution, results map[string]*orrerypb.Values) {
	if len(results) == 0 {
		return
	}
	all := map[string]*orrerypb.Values{} // the execution that x repairs may share x.Carried
	size := 0
	for key, carried := range x.Carried {
		all[key] = carried
		size += proto.Size(carried)
	}
	for _, key := range slices.Sorted(maps.Keys(results)) {
		all[key] = &orrerypb.Values{}
		if with := size + proto.Size(results[key]); with <= values.MaxResultBytes {
			all[key] = results[key]
			size = with
		}
	}
	x.Carried = all
	x.ByMember = true
}
