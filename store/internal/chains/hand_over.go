package chains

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
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// The jobs after an execution get more of it than its record shows: a longer end of its output, and its secret results,
// sealed. RunAttempt says which results are secret, and each slot keeps its Handed until the execution closes.

// HandOver returns what the jobs after an execution need from its attempts, or nil if there are none.
func HandOver(tx *txn.Tx, x *txn.Execution) *orrerypb.HandOver {
	if !tx.Has(feature.HandOver) {
		return nil
	}
	var children []*txn.Job
	for _, uid := range load.ChildIDs(tx.KV, x.JobName) {
		children = append(children, tx.Job(uid))
	}
	return handOverTo(tx.State, children, x)
}

// handOverTo is HandOver for given jobs.
func handOverTo(s *txn.State, children []*txn.Job, x *txn.Execution) (h *orrerypb.HandOver) {
	for _, child := range children {
		h = cmp.Or(h, &orrerypb.HandOver{})
		h.List = h.List ||
			(orrery.TakesList(child.Def.Job, x.JobName) && !x.FansOut() && !runsOnSeveral(x.Def, x.ExecutionRecord))
		if getsSecretsOf(s, child, x.Scope) {
			h.Secret = append(h.Secret, child.Def.Job.SecretResults(x.JobName)...)
		}
	}
	if h != nil {
		h.Secret = slices.Compact(slices.Sorted(slices.Values(h.Secret)))
	}
	return h
}

// ChainNeeds returns what the jobs before and after an open execution need of its members. Until it has slots, the
// current dependents count.
func ChainNeeds(s *txn.State, t *kv.Tx, x *orrerypb.ExecutionRecord, def *defs.Definition) orrery.Features {
	needs := wire.ParentFeatures(x, &def.Job) | featuresOf(x.HandOver, def)
	if !x.Ready || !s.Has(feature.HandOver) || s.KV.Count(records.Edges.Prefix) == 0 {
		return needs
	}
	for _, uid := range load.ChildIDs(t, x.JobName) {
		state := load.Job(t, uid)
		child := &txn.Job{JobState: state, Def: s.Definition(t, uid, state.Version)}
		t.Spend(workOfDefinition)
		needs |= featuresOf(handOverTo(s, []*txn.Job{child}, &txn.Execution{ExecutionRecord: x, Def: def}), def)
	}
	return needs
}

// workOfDefinition is about what it costs a query to parse a definition, and to look at its parameters.
const workOfDefinition = 50

// featuresOf returns what a member needs to hand on the results of a job. h may be nil.
func featuresOf(h *orrerypb.HandOver, def *defs.Definition) (needs orrery.Features) {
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

// NextNeeds is ChainNeeds for the next execution of a job.
func NextNeeds(s *txn.State, t *kv.Tx, j *orrerypb.JobState) orrery.Features {
	if s.KV.Count(records.Edges.Prefix) == 0 {
		return 0
	}
	return ChainNeeds(s, t,
		&orrerypb.ExecutionRecord{JobName: j.Name, Scope: j.Scope, Ready: true},
		s.Definition(t, j.Uid, j.Version),
	)
}

// KeepHanded keeps what the result of a slot's attempt has for the jobs after it.
func KeepHanded(x *txn.Execution, slot *orrerypb.SlotRecord, result *orrerypb.Result) {
	if x.HandOver == nil || (result.GetHanded() == nil && len(result.GetOutput()) <= orrery.MaxOutputTail) {
		return
	}
	// An earlier release sends none.
	slot.Handed = cmp.Or(proto.CloneOf(result.Handed), &orrerypb.Handed{Cut: result.Truncated})
	if len(slot.Handed.Output) == 0 && len(result.Output) > orrery.MaxOutputTail {
		slot.Handed.Output = result.Output
	}
}

// HandedOutput is the output of a closed execution for the jobs after it.
type HandedOutput struct {
	*orrerypb.Handed // of all slots, one after another
	stdout           handedStdout
}

// TakeHanded removes the output that the slots of a closing execution hold, and returns it.
func TakeHanded(tx *txn.Tx, x *txn.Execution) (all HandedOutput) {
	_, isNeeded := records.FirstID(tx.KV, records.Edges.Of(x.JobName))
	if isNeeded && tx.Has(feature.CurrentValues) {
		all.stdout = collectStdout(x)
	}
	var output, stdout []byte
	cut := false
	for _, slot := range x.Slots {
		result, h := facts.LastAttempt(slot).GetResult(), slot.Handed
		own := firstOf(h.GetOutput(), result.GetOutput())
		output, stdout = append(output, own...), append(stdout, firstOf(h.GetStdout(), own)...)
		cut = cut || h.GetCut() || (h == nil && result.GetTruncated())
		slot.Handed = nil
		if len(h.GetSealed()) > 0 {
			slot.Handed = &orrerypb.Handed{Sealed: h.Sealed, Cut: tx.Has(feature.CurrentValues)} // for a repair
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
func asParent(tx *txn.Tx, x *txn.Execution, handed HandedOutput) *orrerypb.Parent {
	p := &orrerypb.Parent{Job: x.JobName, Execution: x.Id, Outcome: x.Outcome, Output: handed.Output}
	if !tx.Has(feature.Values) {
		return p
	}
	for _, slot := range x.Slots { // the first that is not 0
		p.ExitCode = cmp.Or(p.ExitCode, facts.LastAttempt(slot).GetResult().GetExitCode())
	}
	p.Results, p.LeftOut = values.ResultsOf(x.ExecutionRecord)
	if x.Progress.GetItems() {
		p.ItemsLeftOut = uint32(len(p.LeftOut))
	}
	if tx.Has(feature.HandOver) {
		p.Stdout = handed.Stdout
		p.Cut = handed.Cut
		if sealed := SealedResults(x.ExecutionRecord, p.LeftOut); len(sealed) > 0 {
			p.Sealed = &orrerypb.Values{Sealed: sealed, Scope: x.Scope}
		}
	}
	if tx.Has(feature.CurrentValues) {
		makeExact(p, x.ExecutionRecord, handed.stdout)
	}
	p.MayShorten = tx.Has(feature.ShortOutput)
	return p
}

// SealedResults returns the sealed values for the results of [values.ResultsOf], by path.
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
				name, rest := orrery.Parent{Results: own.Plain}.ResultPath(path)
				all[name+"."+member+rest] = sealed
			}
		}
	}
	return all
}

// getsSecretsOf reports whether secret values from a scope reach a job. They do not enter another defined scope, whose
// writers could have their job print them.
func getsSecretsOf(s *txn.State, j *txn.Job, scope string) bool {
	return j.Scope == scope || s.Catalog.Scope(j.Scope) == nil
}

// Receive returns what a job gets of its parents.
func Receive(tx *txn.Tx, j *txn.Job, parents []*orrerypb.Parent) []*orrerypb.Parent {
	parents = ParentsByCurrentName(tx, j, parents)
	for i, p := range parents {
		if p.Sealed != nil && !getsSecretsOf(tx.State, j, p.Sealed.Scope) {
			parents[i] = proto.CloneOf(p)
			parents[i].Sealed = nil
		}
	}
	return parents
}
