package values

import (
	"cmp"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
)

// Of computes the parameter values of an execution of job. If the job follows a parent's items, the values that differ
// by item are left out; [OfSlot] includes them. The error describes a value that is missing, undeclared or invalid.
func Of(j *job.Job, x *orrerypb.ExecutionRecord) (job.Values, error) {
	if err := j.Params.CheckDeclared(wire.ToGiven(x.Given)); err != nil || len(j.Params) == 0 {
		return nil, err
	}
	parents := NeededParents(j, x)
	params := j.Params
	if followed := FollowedParent(j, x.Parents); followed != nil {
		params = job.SharedParams(j, wire.ToGiven(x.Given), wire.ToParent(followed))
	}
	values, err := params.Resolve(wire.ToGiven(x.Given), wire.ToGiven(x.Inherited), parents)
	withheld := slices.Concat(x.Given.GetWithheld(), x.Inherited.GetWithheld())
	if err := cmp.Or(err, job.CheckFallbacks(j, values, parents, withheld)); err != nil {
		return nil, err
	}
	return values, nil
}

// OfSlot computes the values of one slot of an execution: the values that [Of] returns, and the values that come from
// the slot's item. item may be nil.
func OfSlot(j *job.Job, x *orrerypb.ExecutionRecord, item *orrerypb.Item) (job.Values, error) {
	values, err := valuesWithSource(j, x, item.GetSource())
	if err != nil || j.Each.Name == "" {
		return values, err
	}
	own, err := j.Each.Values(item.GetText())
	return slices.SortedFunc(slices.Values(append(values, own...)), func(a, b job.Value) int {
		return cmp.Compare(a.Name, b.Name)
	}), err
}

// valuesWithSource is like [Of], but replaces the results of the followed parent with the results of one of its items,
// source. If source is nil or the job follows no parent, it equals Of.
func valuesWithSource(j *job.Job, x *orrerypb.ExecutionRecord, source *orrerypb.ItemRow) (job.Values, error) {
	followed := FollowedParent(j, x.Parents)
	if followed == nil || source == nil {
		return Of(j, x)
	}
	// Results that were dropped for their size only matter if some parameter differs by item.
	if source.ResultsCut &&
		len(job.SharedParams(j, wire.ToGiven(x.Given), wire.ToParent(followed))) < len(j.Params) {
		return nil, ResultsCutError(followed)
	}
	parents := slices.Clone(x.Parents)
	parents[slices.Index(parents, followed)] = itemAsParent(followed, source)
	return Of(j, &orrerypb.ExecutionRecord{Given: x.Given, Inherited: x.Inherited, Parents: parents})
}

// OfRoot returns the values that the children of an execution inherit, or nil if there are none. The root of a chain
// hands down its given values and the defaults of its other parameters. Any later execution passes on what it has
// inherited itself.
func OfRoot(j *job.Job, x *orrerypb.ExecutionRecord) *orrerypb.Values {
	if x.Inherited != nil || len(x.Parents) > 0 || len(j.Params) == 0 {
		return x.Inherited
	}
	values := &orrerypb.Values{Plain: map[string]string{}, Sealed: x.Given.GetSealed(), Withheld: x.Given.GetWithheld()}
	for name, param := range j.Params {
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

// Check returns an Invalid error if the values of a request do not fit the parameters that a job declares.
func Check(def *defs.Definition, values *orrerypb.Values) error {
	if err := def.Job.Params.Check(wire.ToGiven(values)); err != nil {
		return check.Invalidf("job %q: %v", def.Job.Name, err)
	}
	return nil
}

// PositionOf returns the position of a slot's item or member in the whole run, from 0, and the size of that run. A
// repair keeps the original numbers: if it reruns only the last of ten items, its slot 0 has index 9 and total 10. If
// item is nil, the results are the slot's number and the number of slots.
func PositionOf(x *orrerypb.ExecutionRecord, slot int, item *orrerypb.Item) (index, total uint32) {
	if item != nil {
		return item.Index, cmp.Or(item.Total, x.Total)
	}
	// Late slots do not count, because they may never run. A script that divides its work by the total thus leaves
	// nothing undone, and does nothing twice.
	onTime := facts.CountSlots(x)
	for i := len(x.Slots) - 1; i >= 0 && x.Slots[i].GetLate(); i-- {
		onTime--
	}
	return uint32(slot), uint32(onTime)
}

// ForClients returns the values of an execution, without the text of secret values. def is the execution's version of
// the job, or nil if that version is no longer kept; the values that were saved in the record are then returned. If
// values can be neither computed nor found there, the function falls back on the given values.
func ForClients(def *defs.Definition, x *orrerypb.ExecutionRecord) []*orrerypb.Value {
	if def == nil && x.Values != nil {
		return x.Values
	}
	var values job.Values
	if def != nil {
		values, _ = Of(&def.Job, x)
	}
	if values == nil {
		values = wire.ToGiven(x.Given).List()
	}
	return Redact(values)
}

// ForLists is like [ForClients], but sorts the values in the order in which the job declares its parameters, because a
// row of a list may only have room for the first few.
func ForLists(def *defs.Definition, x *orrerypb.ExecutionRecord) []*orrerypb.Value {
	values := ForClients(def, x)
	if def != nil {
		slices.SortStableFunc(values, func(a, b *orrerypb.Value) int {
			return cmp.Compare(def.Job.Params[a.Name].Position, def.Job.Params[b.Name].Position)
		})
	}
	return values
}

// Redact converts values to the form that clients get, in which secret values have no text.
func Redact(values job.Values) (shown []*orrerypb.Value) {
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

// WithoutSecrets returns a copy of values in which each secret has its name but no value. The copy shares the map of
// plain values. The result is nil if values is nil.
func WithoutSecrets(values *orrerypb.Values) *orrerypb.Values {
	if values == nil {
		return nil
	}
	shown := &orrerypb.Values{Plain: values.Plain, Sealed: map[string][]byte{}}
	for name := range values.Sealed {
		shown.Sealed[name] = nil
	}
	return shown
}

// GivenTo returns the values that a person has given in advance to the job uid of a chain, or nil. tree may be nil.
func GivenTo(tree *orrerypb.TreeRecord, uid uint64) *orrerypb.Values {
	for _, given := range tree.GetGiven() {
		if given.Uid == uid {
			return given.Values
		}
	}
	return nil
}
