package values

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// An execution keeps what its values are computed from: those that were given for it, the
// parameters of its root, and the results of its parents. Apply only copies these. Types are checked
// by the leader, when it accepts a request and when it sends an attempt.

// FormerParents returns the parents that a job no longer needs, in a new slice.
func FormerParents(job *orrery.Job, parents []*orrerypb.Parent) []*orrerypb.Parent {
	return slices.DeleteFunc(slices.Clone(parents), func(p *orrerypb.Parent) bool {
		return slices.ContainsFunc(job.Needs, func(n orrery.Need) bool { return n.Job == p.Job })
	})
}

// FollowedParent returns the parent whose items a job follows, or nil. A result of that name in another parent keeps
// the meaning that it has in release 1.1.0.
func FollowedParent(job *orrery.Job, parents []*orrerypb.Parent) *orrerypb.Parent {
	name := jobs.Followed(job)
	parent := facts.ParentNamed(parents, name)
	hasList := func(p *orrerypb.Parent) bool { return !p.FannedOut && p.Results[name] != "" }
	if !parent.GetFannedOut() || slices.ContainsFunc(parents, hasList) {
		return nil
	}
	return parent
}

// itemAsParent returns a followed parent as one item sees it: as a run with that item's results, and without output.
func itemAsParent(parent *orrerypb.Parent, source *orrerypb.ItemRow) *orrerypb.Parent {
	return &orrerypb.Parent{
		Job:       parent.Job,
		Execution: cmp.Or(source.Execution, parent.Execution),
		Outcome:   uint32(orrery.OutcomeSucceeded),
		ExitCode:  source.ExitCode,
		Results:   source.Results.GetPlain(),
		Sealed:    source.Results,
		Exact:     true,
		Cut:       true,
	}
}

func ResultsCut(p *orrerypb.Parent) error {
	return orrery.Invalidf(
		"results of %s %d were not kept, as those of all items may total at most %d bytes; hand on references instead",
		p.Job, p.Execution, MaxResultBytes)
}

const MaxResultBytes = 512 << 10 // of their results

// Check rejects the values of a request that do not fit a job. The error is Invalid.
func Check(def *defs.Definition, values *orrerypb.Values) error {
	if err := def.Job.Params.Check(wire.ToGiven(values)); err != nil {
		return orrery.Invalidf("job %q: %v", def.Job.Name, err)
	}
	return nil
}

// Of returns the values of an execution of a job. If it follows the items of a parent, those that differ by item
// are left out. The error says what does not fit.
func Of(job *orrery.Job, x *orrerypb.ExecutionRecord) (orrery.Values, error) {
	if err := job.Params.CheckDeclared(wire.ToGiven(x.Given)); err != nil || len(job.Params) == 0 {
		return nil, err
	}
	parents := NeededParents(job, x)
	params := job.Params
	if followed := FollowedParent(job, x.Parents); followed != nil {
		params = jobs.SharedParams(job, wire.ToGiven(x.Given), wire.ToParent(followed))
	}
	values, err := params.Resolve(wire.ToGiven(x.Given), wire.ToGiven(x.Inherited), parents)
	withheld := slices.Concat(x.Given.GetWithheld(), x.Inherited.GetWithheld())
	if err := cmp.Or(err, jobs.CheckFallbacks(job, values, parents, withheld)); err != nil {
		return nil, err
	}
	return values, nil
}

// OfSlot is like [Of], and adds the values that an item gives. item may be nil.
func OfSlot(job *orrery.Job, x *orrerypb.ExecutionRecord, item *orrerypb.Item) (orrery.Values, error) {
	values, err := valuesWithSource(job, x, item.GetSource())
	if err != nil || job.Each.Name == "" {
		return values, err
	}
	own, err := job.Each.Values(item.GetText())
	return slices.SortedFunc(slices.Values(append(values, own...)), func(a, b orrery.Value) int {
		return cmp.Compare(a.Name, b.Name)
	}), err
}

// valuesWithSource is like [Of], with the results that an item has in the followed parent. source may be nil.
func valuesWithSource(job *orrery.Job, x *orrerypb.ExecutionRecord, source *orrerypb.ItemRow) (orrery.Values, error) {
	followed := FollowedParent(job, x.Parents)
	if followed == nil || source == nil {
		return Of(job, x)
	}
	if source.ResultsCut && len(jobs.SharedParams(job, wire.ToGiven(x.Given), wire.ToParent(followed))) < len(job.Params) {
		return nil, ResultsCut(followed)
	}
	parents := slices.Clone(x.Parents)
	parents[slices.Index(parents, followed)] = itemAsParent(followed, source)
	return Of(job, &orrerypb.ExecutionRecord{Given: x.Given, Inherited: x.Inherited, Parents: parents})
}

// PositionOf returns the index of the item or member in a slot of an execution, and how many the run has. A repair has
// those of the first run. item may be nil.
func PositionOf(x *orrerypb.ExecutionRecord, slot int, item *orrerypb.Item) (index, total uint32) {
	if item == nil {
		return uint32(slot), uint32(facts.CountSlots(x))
	}
	return item.Index, x.Total
}

// NeededParents returns the parents of an execution of a job, in the order of its needs. Those that an edit has
// taken out of them come last.
func NeededParents(job *orrery.Job, x *orrerypb.ExecutionRecord) (parents []orrery.Parent) {
	for _, need := range job.Needs {
		for _, p := range x.Parents {
			if p.Job == need.Job {
				parents = append(parents, wire.ToParent(p))
			}
		}
	}
	for _, p := range FormerParents(job, x.Parents) {
		if p.Exact {
			parents = append(parents, wire.ToParent(p))
		}
	}
	return jobs.ParentsFor(job, parents)
}

// ShownValues returns the values of an execution for clients. If they cannot be computed, because
// they do not fit or the job's version is gone, it returns the kept ones, or else the given ones.
func ShownValues(def *defs.Definition, x *orrerypb.ExecutionRecord) []*orrerypb.Value {
	if def == nil && x.Values != nil {
		return x.Values
	}
	var values orrery.Values
	if def != nil {
		values, _ = Of(&def.Job, x)
	}
	if values == nil {
		values = wire.ToGiven(x.Given).List()
	}
	return Show(values)
}

// ListedValues is ShownValues in the author's order: a row may have room only for the first.
func ListedValues(def *defs.Definition, x *orrerypb.ExecutionRecord) []*orrerypb.Value {
	values := ShownValues(def, x)
	if def != nil {
		slices.SortStableFunc(values, func(a, b *orrerypb.Value) int {
			return cmp.Compare(def.Job.Params[a.Name].Position, def.Job.Params[b.Name].Position)
		})
	}
	return values
}

// Show returns values for clients: secret ones have no text.
func Show(values orrery.Values) (shown []*orrerypb.Value) {
	for _, v := range values {
		if v.Secret {
			v.Text = ""
		}
		shown = append(shown, &orrerypb.Value{
			Name:      v.Name,
			Value:     v.Text,
			Secret:    v.Secret,
			Source:    string(v.Source),
			Job:       v.Job,
			Execution: uint64(v.Execution),
		})
	}
	return shown
}

// RootValues returns the parameters that an execution of a job hands down its tree: those of its root or, if it is
// one, its given values and its defaults. It is nil if there are none.
func RootValues(job *orrery.Job, x *orrerypb.ExecutionRecord) *orrerypb.Values {
	if x.Inherited != nil || len(x.Parents) > 0 || len(job.Params) == 0 {
		return x.Inherited
	}
	values := &orrerypb.Values{Plain: map[string]string{}, Sealed: x.Given.GetSealed(), Withheld: x.Given.GetWithheld()}
	for name, param := range job.Params {
		if param.Default != nil && values.Sealed[name] == nil {
			values.Plain[name] = *param.Default
		}
	}
	maps.Copy(values.Plain, x.Given.GetPlain())
	if len(values.Sealed) > 0 {
		values.Scope = x.Scope
	}
	return values
}

// ResultsOf returns what a closed execution hands to the jobs after it: the results of its last
// attempt, or objects by member or item for a job that has several. leftOut are those that did
// not fit.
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
		results, leftOut = orrery.MergeResults(plain)
		return results, slices.Sorted(slices.Values(append(leftOut, cut...)))
	case len(x.Slots) == 0:
		return nil, nil
	}
	return facts.LastAttempt(x.Slots[0]).GetResult().GetResults(), nil
}

// KeyOf returns the name of a slot's results: its member, the text of its item, or its index.
func KeyOf(x *orrerypb.ExecutionRecord, slot *orrerypb.SlotRecord) string {
	switch {
	case !x.Progress.GetItems():
		return slot.Member
	case x.ByIndex:
		return strconv.Itoa(int(slot.Item.Index))
	}
	return slot.Item.Text
}

// ResultsByKey returns the results of each member or item that has some, including those that a repair
// carries over. Those that were cut are empty.
func ResultsByKey(x *orrerypb.ExecutionRecord) map[string]*orrerypb.Values {
	all := map[string]*orrerypb.Values{}
	maps.Copy(all, x.Carried)
	for _, slot := range x.Slots {
		if results := facts.LastAttempt(slot).GetResult().GetResults(); len(results) > 0 || slot.ResultsCut {
			all[KeyOf(x, slot)] = &orrerypb.Values{Plain: results, Sealed: slot.Handed.GetSealed()}
		}
	}
	return all
}

// WithResults returns a copy of a result with other results.
func WithResults(r *orrerypb.Result, results map[string]string) *orrerypb.Result {
	r = proto.CloneOf(r)
	r.Results = results
	return r
}
