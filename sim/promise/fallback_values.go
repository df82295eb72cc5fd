package promise

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// parametersPassed checks the values that processes got. The nearest counts: the one given for the run, a result of a
// job that it needs, the parameter of the chain's root, the default.
func parametersPassed(t *checker) {
	l := t.ledger()
	repaired := map[execution.ID]bool{} // by root
	for _, x := range l.executions {
		if x.repairs != nil || x.formerEnds != nil {
			repaired[cmp.Or(x.root, x.id)] = true
		}
	}
	for _, x := range l.executions {
		if x.version == nil || len(x.version.def.Params) == 0 || !t.covers(x.job.name) {
			continue
		}
		inherits := x.cause == execution.CauseChain || x.cause == execution.CauseRepair
		if inherits && (repaired[x.root] || !t.hasPlainParents(x)) {
			t.noteOnce("values after a repair, an edit, a ping or several processes need the reference scheduler")
			continue
		}
		t.checks++
		for _, name := range slices.Sorted(maps.Keys(x.version.def.Params)) {
			t.checkParameter(x, name)
		}
	}
}

// hasPlainParents reports whether each parent of an execution ran as one process, and no edit has come between them.
func (t *checker) hasPlainParents(x *executionFacts) bool {
	root := t.ledger().byID[x.root]
	if root == nil || root.version == nil || root.edited.happened() || root.created.before(x.version.point) {
		return false
	}
	return !slices.ContainsFunc(t.parentsOf(x), func(parent *executionFacts) bool {
		return parent.version == nil || parent.onSeveral() || parent.elsewhere()
	})
}

// checkParameter checks one parameter in all processes of an execution. Histories have neither secrets nor output.
func (t *checker) checkParameter(x *executionFacts, name string) {
	param := x.version.def.Params[name]
	if param.Secret || strings.Contains(cmp.Or(param.From, name), "output") {
		return
	}
	want, found := t.valueOf(x, name)
	for _, p := range t.ledger().processes[x.id] {
		got, has := p.Params[name]
		if got != want || !has || !found {
			t.violation(p.Started, "attempt %v of %s got %s=%q instead of %q", p.Attempt, p.Job, name, got, want)
		}
	}
}

func (t *checker) valueOf(x *executionFacts, name string) (value string, found bool) {
	if value, found := x.given[name]; found {
		return value, true
	}
	param := x.version.def.Params[name]
	for _, parent := range t.parentsOf(x) {
		result := strings.TrimPrefix(cmp.Or(param.From, name), parent.version.def.Name+".")
		if value, found := parent.results()[result]; found {
			return value, true
		}
	}
	if x.cause == execution.CauseChain {
		root := t.ledger().byID[x.root]
		if value, found := t.valueOf(root, name); found {
			return value, true
		}
	}
	if param.Default == nil {
		return "", false
	}
	return *param.Default, true
}

// results returns what a closed execution with one slot hands on.
func (x *executionFacts) results() map[string]string {
	all := map[string]string{"outcome": x.outcome.String(), "exit_code": "0"}
	if a := x.lastAttempts()[0]; a != nil && a.ended.before(x.closed) {
		maps.Copy(all, a.result.GetResults())
		all["exit_code"] = strconv.Itoa(int(a.result.GetExitCode()))
	}
	return all
}
