package store

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An execution keeps what its values are computed from: those that were given for it, the
// parameters of its root, and the results of its parents. Apply only copies these. Types are checked
// by the leader, when it accepts a request and when it sends an attempt.

// CheckValues rejects the values of a request that do not fit a job. The error is Invalid.
func CheckValues(def *Definition, values *orrerypb.Values) error {
	if err := def.Job.Params.Check(wire.ToGiven(values)); err != nil {
		return orrery.Invalidf("job %q: %v", def.Job.Name, err)
	}
	return nil
}

// ValuesOf returns the values of an execution of a job. The error says what does not fit.
func ValuesOf(job *orrery.Job, x *orrerypb.ExecutionRecord) (orrery.Values, error) {
	if err := job.Params.CheckDeclared(wire.ToGiven(x.Given)); err != nil || len(job.Params) == 0 {
		return nil, err
	}
	var parents []orrery.Parent
	for _, need := range job.Needs {
		for _, p := range x.Parents {
			if p.Job == need.Job {
				parents = append(parents, wire.ToParent(p))
			}
		}
	}
	return job.Params.Resolve(wire.ToGiven(x.Given), wire.ToGiven(x.Inherited), parents)
}

// shownValues returns the values of an execution for clients. If they cannot be computed, because
// they do not fit or the job's version is gone, it returns the given ones.
func shownValues(def *Definition, x *orrerypb.ExecutionRecord) []*orrerypb.Value {
	var values orrery.Values
	if def != nil {
		values, _ = ValuesOf(&def.Job, x)
	}
	if values == nil {
		values = wire.ToGiven(x.Given).List()
	}
	return ShowValues(values)
}

// listedValues is shownValues in the author's order: a row may have room only for the first.
func listedValues(def *Definition, x *orrerypb.ExecutionRecord) []*orrerypb.Value {
	values := shownValues(def, x)
	if def != nil {
		slices.SortStableFunc(values, func(a, b *orrerypb.Value) int {
			return cmp.Compare(def.Job.Params[a.Name].Position, def.Job.Params[b.Name].Position)
		})
	}
	return values
}

// ShowValues returns values for clients: secret ones have no text.
func ShowValues(values orrery.Values) (shown []*orrerypb.Value) {
	for _, v := range values {
		if v.Secret {
			v.Text = ""
		}
		shown = append(shown, &orrerypb.Value{Name: v.Name, Value: v.Text, Secret: v.Secret, Source: string(v.Source), Job: v.Job, Execution: uint64(v.Execution)})
	}
	return shown
}

// RootValues returns the parameters that an execution of a job hands down its tree: those of its root or, if it is
// one, its given values and its defaults. It is nil if there are none.
func RootValues(job *orrery.Job, x *orrerypb.ExecutionRecord) *orrerypb.Values {
	if x.Inherited != nil || len(x.Parents) > 0 || len(job.Params) == 0 {
		return x.Inherited
	}
	values := &orrerypb.Values{Plain: map[string]string{}, Sealed: x.Given.GetSealed()}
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

func rootValues(x *execution) *orrerypb.Values {
	if x.def == nil {
		return x.Inherited
	}
	return RootValues(&x.def.Job, x.ExecutionRecord)
}

// inherit returns what a job gets of a root's values.
func (c *transaction) inherit(j *job, values *orrerypb.Values) *orrerypb.Values {
	if len(values.GetSealed()) > 0 && !c.getsSecretsOf(j, values.Scope) {
		return &orrerypb.Values{Plain: values.Plain}
	}
	return values
}

// ResultsOf returns what a closed execution hands to the jobs after it: the results of its last
// attempt, or objects by member for a job that runs on several. leftOut are the members that did
// not fit.
func ResultsOf(x *orrerypb.ExecutionRecord) (results map[string]string, leftOut []string) {
	switch {
	case x.Marked:
		return x.Results, nil
	case x.ByMember:
		plain := map[string]map[string]string{}
		for member, own := range resultsByMember(x) {
			plain[member] = own.Plain
		}
		return orrery.MergeResults(plain)
	case len(x.Slots) == 0:
		return nil, nil
	}
	return lastAttempt(x.Slots[0]).GetResult().GetResults(), nil
}

// resultsByMember returns the results of each member that has some, including those that a repair
// carries over.
func resultsByMember(x *orrerypb.ExecutionRecord) map[string]*orrerypb.Values {
	all := map[string]*orrerypb.Values{}
	maps.Copy(all, x.Carried)
	for _, slot := range x.Slots {
		if results := lastAttempt(slot).GetResult().GetResults(); len(results) > 0 {
			all[slot.Member] = &orrerypb.Values{Plain: results, Sealed: slot.Handed.GetSealed()}
		}
	}
	return all
}

// keepResults prepares a record for the result of a slot's latest attempt. Only the results of the
// last attempt count, so those of earlier attempts are dropped.
func (c *transaction) keepResults(x *execution, slot *orrerypb.SlotRecord) {
	last := lastAttempt(slot)
	if !c.raisedTo(versionValues) {
		return // older servers keep them too, as a field that they do not know
	}
	for _, a := range slot.Attempts {
		if results := a.Result.GetResults(); a != last && len(results) > 0 {
			a.Result = withResults(a.Result, nil)
			if c.s.knobs["results-of-first-attempt"] {
				last.Result = withResults(last.Result, results)
			}
		}
	}
	x.ByMember = x.ByMember || len(last.Result.GetResults()) > 0 && runsOnSeveral(x.def, x.ExecutionRecord)
}

// withResults returns a copy of a result with other results.
func withResults(r *orrerypb.Result, results map[string]string) *orrerypb.Result {
	r = proto.CloneOf(r)
	r.Results = results
	return r
}

// runsOnSeveral reports whether a job asks for all matching members or for several, or the cluster's settings gave
// an execution several.
func runsOnSeveral(def *Definition, x *orrerypb.ExecutionRecord) bool {
	return len(x.Slots) > 1 || def.Job.Placement(orrery.ClusterConfig{}).Count() != 1
}
