package values

import (
	"maps"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// MaxResultBytes limits the total size of the results that an execution keeps for all of its items or members.
const MaxResultBytes = 512 << 10

// ResultsOf returns the results that a closed execution hands to its child jobs. Usually these are the results of the
// last attempt. If the execution ran for several members or items, each result is an object with one entry for each of
// them, and leftOut names the members or items whose results did not fit. A repair that was marked as done has its
// results in its own record.
func ResultsOf(x *orrerypb.ExecutionRecord) (results map[string]string, leftOut []string) {
	switch {
	case x.Marked:
		return x.Results, x.LeftOut
	case x.ByMember:
		plain := map[string]map[string]string{}
		var cut []string
		for key, own := range ResultsByKey(x) {
			plain[key] = own.Plain
			if len(own.Plain) == 0 {
				cut = append(cut, key)
			}
		}
		results, leftOut = job.MergeResults(plain)
		return results, slices.Sorted(slices.Values(append(leftOut, cut...)))
	case len(x.Slots) == 0:
		return nil, nil
	}
	return facts.LastAttempt(x.Slots[0]).GetResult().GetResults(), nil
}

// ResultsByKey returns the results of each member or item that has any, by [ResultKey]. For a repair, it includes the
// results carried over from the original execution. A slot whose results were dropped for their size has an empty
// entry.
func ResultsByKey(x *orrerypb.ExecutionRecord) map[string]*orrerypb.Values {
	all := map[string]*orrerypb.Values{}
	maps.Copy(all, x.Carried)
	doneElsewhere := map[uint32]bool{} // the results of these items are among the carried ones
	for _, row := range x.DoneElsewhere {
		doneElsewhere[row.Index] = true
	}
	for _, slot := range x.Slots {
		if doneElsewhere[slot.Item.GetIndex()] {
			continue
		}
		if results := facts.LastAttempt(slot).GetResult().GetResults(); len(results) > 0 || slot.ResultsCut {
			all[ResultKey(x, slot)] = &orrerypb.Values{Plain: results, Sealed: slot.Handed.GetSealed()}
		}
	}
	return all
}

// ResultKey returns the key under which a slot's results appear among those of the whole execution: the name of the
// slot's member, or the text of its item. If the items' texts are not usable as names, the key is the item's index.
func ResultKey(x *orrerypb.ExecutionRecord, slot *orrerypb.SlotRecord) string {
	switch {
	case !x.Progress.GetItems():
		return slot.Member
	case x.ByIndex:
		return strconv.Itoa(int(slot.Item.Index))
	}
	return slot.Item.Text
}

// WithResults returns a deep copy of an attempt's report r, in which the named results are replaced.
func WithResults(r *orrerypb.Result, results map[string]string) *orrerypb.Result {
	r = proto.CloneOf(r)
	r.Results = results
	return r
}

// ResultsCutError returns the Invalid error for an execution that needs results which its parent p had to drop because
// of [MaxResultBytes].
func ResultsCutError(p *orrerypb.Parent) error {
	return check.Invalidf(
		"results of %s %d were not kept, as those of all items may total at most %d bytes; hand on references instead",
		p.Job, p.Execution, MaxResultBytes)
}
