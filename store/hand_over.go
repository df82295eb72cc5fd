package store

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/placement"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// The jobs after an execution get more of it than its record shows: a longer end of its output, and its secret results,
// sealed. RunAttempt says which results are secret, and each slot keeps its Handed until the execution closes.

// handOver returns what the jobs after an execution need from its attempts, or nil if there are none.
func (c *transaction) handOver(x *execution) *orrerypb.HandOver {
	if !c.Has(feature.HandOver) {
		return nil
	}
	var children []*job
	for _, uid := range dependentIDs(c.Tx, x.JobName) {
		children = append(children, c.job(uid))
	}
	return c.s.handOverTo(children, x)
}

// handOverTo is handOver for given jobs.
func (s *State) handOverTo(children []*job, x *execution) (h *orrerypb.HandOver) {
	for _, child := range children {
		h = cmp.Or(h, &orrerypb.HandOver{})
		h.List = h.List ||
			(orrery.TakesList(child.def.Job, x.JobName) && !x.fansOut() && !runsOnSeveral(x.def, x.ExecutionRecord))
		if s.getsSecretsOf(child, x.Scope) {
			h.Secret = append(h.Secret, child.def.Job.SecretResults(x.JobName)...)
		}
	}
	if h != nil {
		h.Secret = slices.Compact(slices.Sorted(slices.Values(h.Secret)))
	}
	return h
}

// chainNeeds returns what the jobs before and after an open execution need of its members. Until it has slots, the
// current dependents count.
func (s *State) chainNeeds(t *tx, x *orrerypb.ExecutionRecord, def *Definition) orrery.Features {
	needs := wire.ParentFeatures(x, &def.Job) | featuresOf(x.HandOver, def)
	if !x.Ready || !s.has(feature.HandOver) || s.kv.Count(records.Edges.Prefix) == 0 {
		return needs
	}
	for _, uid := range dependentIDs(t, x.JobName) {
		state := loadJob(t, uid)
		child := &job{JobState: state, def: s.definition(t, uid, state.Version)}
		t.Spend(workOfDefinition)
		needs |= featuresOf(s.handOverTo([]*job{child}, &execution{ExecutionRecord: x, def: def}), def)
	}
	return needs
}

// workOfDefinition is about what it costs a query to parse a definition, and to look at its parameters.
const workOfDefinition = 50

// featuresOf returns what a member needs to hand on the results of a job. h may be nil.
func featuresOf(h *orrerypb.HandOver, def *Definition) (needs orrery.Features) {
	if h != nil {
		needs |= placement.WholeHandOver
	}
	if h.GetList() {
		needs |= placement.ListResults
	}
	for _, path := range h.GetSecret() {
		if _, passesOn := def.Job.Params[path]; !passesOn { // then the value comes from the chain's first run
			needs |= placement.SecretResults
		}
	}
	return needs
}

// nextNeeds is chainNeeds for the next execution of a job.
func (s *State) nextNeeds(t *tx, j *orrerypb.JobState) orrery.Features {
	if s.kv.Count(records.Edges.Prefix) == 0 {
		return 0
	}
	return s.chainNeeds(t,
		&orrerypb.ExecutionRecord{JobName: j.Name, Scope: j.Scope, Ready: true},
		s.definition(t, j.Uid, j.Version),
	)
}

// keepHanded keeps what the result of a slot's attempt has for the jobs after it.
func keepHanded(x *execution, slot *orrerypb.SlotRecord, result *orrerypb.Result) {
	if x.HandOver == nil || (result.GetHanded() == nil && len(result.GetOutput()) <= orrery.MaxOutputTail) {
		return
	}
	// An earlier release sends none.
	slot.Handed = cmp.Or(proto.CloneOf(result.Handed), &orrerypb.Handed{Cut: result.Truncated})
	if len(slot.Handed.Output) == 0 && len(result.Output) > orrery.MaxOutputTail {
		slot.Handed.Output = result.Output
	}
}

// handedOutput is the output of a closed execution for the jobs after it.
type handedOutput struct {
	*orrerypb.Handed // of all slots, one after another
	stdout           handedStdout
}

// takeHanded removes the output that the slots of a closing execution hold, and returns it.
func (c *transaction) takeHanded(x *execution) (all handedOutput) {
	_, isNeeded := records.FirstID(c.Tx, records.Edges.Of(x.JobName))
	if isNeeded && c.Has(feature.CurrentValues) {
		all.stdout = collectStdout(x)
	}
	var output, stdout []byte
	cut := false
	for _, slot := range x.Slots {
		result, h := lastAttempt(slot).GetResult(), slot.Handed
		own := firstOf(h.GetOutput(), result.GetOutput())
		output, stdout = append(output, own...), append(stdout, firstOf(h.GetStdout(), own)...)
		cut = cut || h.GetCut() || (h == nil && result.GetTruncated())
		slot.Handed = nil
		if len(h.GetSealed()) > 0 {
			slot.Handed = &orrerypb.Handed{Sealed: h.Sealed, Cut: c.Has(feature.CurrentValues)} // for a repair
		}
	}
	x.HandOver = nil
	if slices.Equal(stdout, output) {
		stdout = nil
	}
	const most = orrery.MaxChainOutput
	all.Handed = &orrerypb.Handed{
		Output: output[:min(len(output), most)],
		Stdout: stdout[:min(len(stdout), most)],
		Cut:    cut,
	}
	return all
}

func firstOf(text, otherwise []byte) []byte {
	if len(text) > 0 {
		return text
	}
	return otherwise
}

// asParent returns the part of an execution that its children see.
func (c *transaction) asParent(x *execution, handed handedOutput) *orrerypb.Parent {
	p := &orrerypb.Parent{Job: x.JobName, Execution: x.Id, Outcome: x.Outcome, Output: handed.Output}
	if !c.Has(feature.Values) {
		return p
	}
	for _, slot := range x.Slots { // the first that is not 0
		p.ExitCode = cmp.Or(p.ExitCode, lastAttempt(slot).GetResult().GetExitCode())
	}
	p.Results, p.LeftOut = ResultsOf(x.ExecutionRecord)
	if x.Progress.GetItems() {
		p.ItemsLeftOut = uint32(len(p.LeftOut))
	}
	if c.Has(feature.HandOver) {
		p.Stdout = handed.Stdout
		p.Cut = handed.Cut
		if sealed := sealedResults(x.ExecutionRecord, p.LeftOut); len(sealed) > 0 {
			p.Sealed = &orrerypb.Values{Sealed: sealed, Scope: x.Scope}
		}
	}
	if c.Has(feature.CurrentValues) {
		makeExact(p, x.ExecutionRecord, handed.stdout)
	}
	p.MayShorten = c.Has(feature.ShortOutput)
	return p
}

// sealedResults returns the sealed values for the results of [ResultsOf], by path.
func sealedResults(x *orrerypb.ExecutionRecord, leftOut []string) map[string][]byte {
	switch {
	case x.Marked:
		return x.SealedResults
	case !x.ByMember:
		return first(x.Slots).GetHanded().GetSealed()
	}
	all, byMember := map[string][]byte{}, resultsByKey(x)
	for _, member := range slices.Sorted(maps.Keys(byMember)) {
		own := byMember[member]
		if !slices.Contains(leftOut, member) {
			for path, sealed := range own.Sealed {
				name, rest := orrery.Parent{Results: own.Plain}.ResultPath(path)
				all[name+"."+member+rest] = sealed
			}
		}
	}
	return all
}

// MarkedResults returns the results of a repair that is marked as done: those of the old execution, overridden by the
// given ones.
func MarkedResults(
	old *orrerypb.ExecutionRecord, given *orrerypb.Repair,
) (results map[string]string, sealed map[string][]byte) {
	former, leftOut := ResultsOf(old)
	all := withGivenResults(&orrerypb.Values{Plain: former, Sealed: sealedResults(old, leftOut)}, given)
	return all.Plain, all.Sealed
}

// getsSecretsOf reports whether secret values from a scope reach a job. They do not enter another defined scope, whose
// writers could have their job print them.
func (s *State) getsSecretsOf(j *job, scope string) bool {
	return j.Scope == scope || s.catalog.Scope(j.Scope) == nil
}

// receive returns what a job gets of its parents.
func (c *transaction) receive(j *job, parents []*orrerypb.Parent) []*orrerypb.Parent {
	parents = c.currentParents(j, parents)
	for i, p := range parents {
		if p.Sealed != nil && !c.s.getsSecretsOf(j, p.Sealed.Scope) {
			parents[i] = proto.CloneOf(p)
			parents[i].Sealed = nil
		}
	}
	return parents
}
