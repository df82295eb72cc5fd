package chains

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
	"github.com/orrery-scheduler/orrery/store/internal/values"
)

// A chained execution receives two kinds of values: the ends of its parents, and the parameters of the tree's root. A
// repair can change both, because it has new results and may be given new parameters. A chained execution gets the
// current values when it is created, and is updated after each repair until it has slots.

// ParentsFor returns the ends of parents as the job j may see them: under the parent jobs' current names, and without
// the secret results that must not enter the scope of j. It does not modify parents.
func ParentsFor(tx *txn.Tx, j *txn.Job, parents []*orrerypb.Parent) []*orrerypb.Parent {
	parents = ParentsByCurrentName(tx, j, parents)
	for i, p := range parents {
		if p.Sealed != nil && !getsSecretsOf(tx.State, j, p.Sealed.Scope) {
			parents[i] = proto.CloneOf(p)
			parents[i].Sealed = nil
		}
	}
	return parents
}

// Inherit returns the parameters of a tree's root as the job j may see them. It is [ValuesFromScope] for values that
// record their own scope. For nil it returns nil.
func Inherit(tx *txn.Tx, j *txn.Job, params *orrerypb.Values) *orrerypb.Values {
	return ValuesFromScope(tx.State, j, params, params.GetScope())
}

// ValuesFromScope returns the part of given, which belongs to scope, that the job j may see. If secrets of that scope
// must not reach j, the result lacks the sealed values and lists their names as withheld. Otherwise the result is given
// itself, which may be nil.
func ValuesFromScope(s *txn.State, j *txn.Job, given *orrerypb.Values, scope string) *orrerypb.Values {
	if len(given.GetSealed()) == 0 || getsSecretsOf(s, j, scope) {
		return given
	}
	plain := &orrerypb.Values{Plain: given.Plain}
	plain.Withheld = append(slices.Sorted(maps.Keys(given.Sealed)), given.Withheld...)
	return plain
}

// getsSecretsOf reports whether the job j may receive secret values from scope: either j is in that scope, or the scope
// of j has no definition. Secrets never enter another defined scope, because the users who write jobs there could make
// a job print them.
func getsSecretsOf(s *txn.State, j *txn.Job, scope string) bool {
	return j.Scope == scope || s.Catalog.Scope(j.Scope) == nil
}

// rootValues returns the parameters that x hands down its tree, or nil if there are none. A root hands down its given
// values and its defaults; any other execution passes on what it has inherited.
func rootValues(x *txn.Execution) *orrerypb.Values {
	if x.Def == nil {
		return x.Inherited
	}
	return values.OfRoot(&x.Def.Job, x.ExecutionRecord)
}

// paramsFor returns the parameters that a tree hands down to the job j: the root's parameters, overridden by the values
// that were given to repairs of jobs upstream of j.
//
// For example, in the chain extract → load → report, extract ran with region=eu, and load was retried with region=us.
// Then report inherits region=us, while another child of extract inherits region=eu.
func paramsFor(tx *txn.Tx, tree *orrerypb.TreeRecord, j *txn.Job) *orrerypb.Values {
	params := tree.Inherited
	for _, correction := range tree.Corrections {
		from := tx.Job(correction.Uid)
		if params != nil && from != nil && slices.Contains(tx.Descendants(from, load.EdgeNeeds)[1:], j.Uid) {
			params = withOverrides(Inherit(tx, j, params), Inherit(tx, j, correction.Values))
		}
	}
	return params
}

// withOverrides returns a copy of base in which each value is replaced by the value of the same name in overrides.
// Names that only overrides has are ignored. The result can hold sealed values of only one scope, so a sealed value of
// a second scope is listed as withheld.
func withOverrides(base, overrides *orrerypb.Values) *orrerypb.Values {
	all := &orrerypb.Values{Plain: map[string]string{}, Sealed: map[string][]byte{}}
	replaced := valueNames(overrides)
	for _, name := range valueNames(base) {
		from := pick.If(slices.Contains(replaced, name), overrides, base)
		text, isPlain := from.Plain[name]
		switch {
		case isPlain:
			all.Plain[name] = text
		case from.Sealed[name] != nil && (len(all.Sealed) == 0 || all.Scope == from.Scope):
			all.Sealed[name] = from.Sealed[name]
			all.Scope = from.Scope
		default:
			all.Withheld = append(all.Withheld, name)
		}
	}
	return all
}

// valueNames returns the names of all plain, sealed and withheld values in params, in a deterministic order.
func valueNames(params *orrerypb.Values) (names []string) {
	for _, v := range wire.ToGiven(params).List() {
		names = append(names, v.Name)
	}
	return append(names, params.Withheld...)
}

// keepsValuesCurrent reports whether repairs update the values of chained executions that have not started. In older
// versions of the state, a child keeps the values with which it was queued.
func keepsValuesCurrent(tx *txn.Tx) bool {
	return !tx.Knob("repair-keeps-values")
}

// propagateRepair updates the parameters of a tree after the end of x has replaced an earlier end, and refreshes the
// tree's open executions that have no slots yet.
func propagateRepair(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) {
	if !keepsValuesCurrent(tx) {
		return
	}
	// If SharedGiven is set, the values of x were meant only for some chosen items, and are not handed down.
	if x.SharedGiven == nil {
		correctTree(tree, x)
	}
	for _, uid := range tree.Decided {
		for _, id := range load.OpenIDs(tx.KV, uid) {
			other := tx.Execution(id)
			if other.Root == tree.Root && !other.Closed() && !facts.HasSlots(other.ExecutionRecord) {
				refreshValues(tx, tree, other)
				tx.SaveExecution(other)
			}
		}
	}
}

// correctTree records in the tree the parameters of x, whose end has replaced an earlier end. If x has no parents, its
// parameters replace the root's. Otherwise the values given to x become a correction, which applies only to the jobs
// downstream of x; see [paramsFor].
func correctTree(tree *orrerypb.TreeRecord, x *txn.Execution) {
	tree.Corrections = slices.DeleteFunc(tree.Corrections, func(k *orrerypb.Correction) bool { return k.Uid == x.Uid })
	switch {
	case len(x.Parents) == 0 && tree.Inherited != nil:
		// Inherited must not become nil, or addEnd would set it from the next execution that ends.
		tree.Inherited = cmp.Or(rootValues(x), &orrerypb.Values{})
	case len(x.Parents) == 0:
		tree.Inherited = rootValues(x)
	case x.Given != nil:
		given := &orrerypb.Values{Plain: x.Given.Plain, Sealed: x.Given.Sealed, Scope: x.Scope}
		tree.Corrections = append(tree.Corrections, &orrerypb.Correction{Uid: x.Uid, Values: given})
	}
}

// refreshValues gives the chained execution x the current ends of its parents, and the tree's current parameters.
//
// If the tree no longer satisfies the needs of x, then x keeps its values. For example, a job that runs on failure
// still reports the failure that started it, even if a repair has succeeded since. x also keeps the ends of parents
// that an edit has removed from its needs.
func refreshValues(tx *txn.Tx, tree *orrerypb.TreeRecord, x *txn.Execution) {
	if len(x.Parents) == 0 || x.Def == nil || !keepsValuesCurrent(tx) {
		return
	}
	parents, ok := MatchNeeds(x.Def.Job, tree.Ended)
	if !ok || len(parents) == 0 {
		return
	}
	j := jobAsSeenBy(x)
	x.Parents = ParentsFor(tx, j, append(values.FormerParents(&x.Def.Job, x.Parents), parents...))
	x.Inherited = Inherit(tx, j, paramsFor(tx, tree, j))
}

// jobAsSeenBy returns a stand-in for the job of x, with the definition and the scope that x runs under. Both may be
// older than the job's current ones. The stand-in must not be saved.
func jobAsSeenBy(x *txn.Execution) *txn.Job {
	return &txn.Job{JobState: &orrerypb.JobState{Uid: x.Uid, Scope: x.Scope}, Def: x.Def}
}

// CurrentParents returns a copy of parents in which each end has the current name of its job, so that the end still
// matches the child's needs after a rename. It does not modify parents.
//
// needed are the jobs that the child needs. uidOf returns the uid of an execution's job, or 0 if the execution is
// unknown. The end of an unknown execution is renamed only if no needed job has the end's name now.
func CurrentParents(
	parents []*orrerypb.Parent, needed []*orrerypb.JobState, uidOf func(execution uint64) uint64,
) []*orrerypb.Parent {
	parents = slices.Clone(parents)
	for i, p := range parents {
		inUse := slices.ContainsFunc(needed, func(state *orrerypb.JobState) bool { return state.Name == p.Job })
		for _, state := range needed {
			if !facts.HadName(state, p.Job) {
				continue
			}
			if uid := uidOf(p.Execution); uid == state.Uid || (uid == 0 && !inUse) {
				parents[i] = proto.CloneOf(p)
				parents[i].Job = state.Name
			}
		}
	}
	return parents
}

// ParentsByCurrentName calls [CurrentParents] with the jobs that j needs now, and with the executions in the state.
func ParentsByCurrentName(tx *txn.Tx, j *txn.Job, parents []*orrerypb.Parent) []*orrerypb.Parent {
	if len(parents) == 0 || j.Def == nil {
		return slices.Clone(parents)
	}
	var needed []*orrerypb.JobState
	for _, need := range j.Def.Job.Needs {
		if parent := tx.JobNamed(need.Job); parent != nil {
			needed = append(needed, parent.JobState)
		}
	}
	return CurrentParents(parents, needed, func(id uint64) uint64 {
		if x := tx.Execution(id); x != nil {
			return x.Uid
		}
		return 0
	})
}

// GiveToLater notes values for the later jobs in the chain of the open repair x. Each job that the author may run gets
// those for which it has a parameter that is not secret.
func GiveToLater(tx *txn.Tx, x *txn.Execution, given map[string]string) {
	if len(given) == 0 {
		return
	}
	tree := tx.MustLoadTree(x.Root)
	for _, uid := range laterJobs(tx, x) {
		j := tx.Job(uid)
		own := wire.ToGiven(values.GivenTo(tree, uid)).With(job.Given{Values: given}).Values
		maps.DeleteFunc(own, func(name, _ string) bool {
			p, isDeclared := j.Def.Job.Params[name]
			return !isDeclared || p.Secret
		})
		if len(own) > 0 && tx.Rights.May(access.RoleRun, j.Scope) {
			tree.Given = slices.DeleteFunc(tree.Given, func(k *orrerypb.Correction) bool { return k.Uid == uid })
			tree.Given = append(tree.Given, &orrerypb.Correction{Uid: uid, Values: &orrerypb.Values{Plain: own}})
		}
	}
	tx.SaveTree(tree)
}
