package promise

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery"
)

// parametersPassed checks the parameters that processes got. The nearest value counts: the one given for the run, a
// result of the last attempt of a job that it needs, the parameter of the chain's root, the default.
func parametersPassed(t *checker) {
	l := t.ledger()
	if t.Opening != nil {
		return // earlier values are not known
	}
	for _, x := range l.executions {
		if x.version == nil || ((len(x.version.def.Params) == 0 || len(x.attempts) == 0) && !x.hasItems()) ||
			!t.covers(x.job.name) {
			continue
		}
		t.checks++
		missing := slices.ContainsFunc(slices.Collect(maps.Keys(x.givenValues())), func(name string) bool {
			_, declared := x.version.def.Params[name]
			return !declared
		})
		for name, param := range x.version.def.Params {
			found := t.checkParameter(x, name, param)
			missing = missing || !found || param.Type != orrery.ParamText || param.Choices != nil // it may not fit
		}
		if x.hasItems() {
			_, isList := t.itemsOf(x)
			missing = missing || !isList || x.version.def.Each.Params != nil
		}
		if x.reason == orrery.ReasonParameters && !missing && x.source().GetSource() == "" && !t.lacksHome(x) {
			t.violation(x.closed.at, "execution %d of %s failed at %s for its parameters, although each had a value",
				x.id, x.job.name, moment(x.closed.at))
		}
	}
}

// checkParameter checks one parameter in all processes of an execution. It reports whether each slot had a value.
func (t *checker) checkParameter(x *execution, name string, param orrery.Param) (always bool) {
	sources := []*item{nil}
	if t.followedBy(x) != nil && x.assigned {
		sources = nil
		for _, one := range t.planOf(x).slots {
			sources = append(sources, one.source)
		}
	}
	known := !param.Secret && !strings.Contains(cmp.Or(param.From, name), "output")
	always = true
	for _, source := range sources {
		want, found := t.valueOf(x, source, name, param)
		found = found && len(name)+len(want) <= orrery.MaxValueBytes
		always = always && found
		for _, p := range t.ledger().processes[x.id] {
			got, has := p.Params[name]
			if known && t.sourceOf(x, p.Attempt.Slot) == source && (got != want || !has || !found) {
				t.violation(p.Started, "attempt %v of %s got %s=%q instead of %q", p.Attempt, p.Job, name, got, want)
			}
		}
	}
	return always
}

// original returns the execution that x repairs, directly or not, or else x.
func (x *execution) original() *execution {
	for x.repairs != nil {
		x = x.repairs
	}
	return x
}

// valueOf returns the value of a parameter: for the item that follows source, or for all if that is nil.
func (t *checker) valueOf(x *execution, source *item, name string, param orrery.Param) (value string, found bool) {
	def, h := x.version.def, t.heritageOf(x)
	if value, found := x.givenValues()[name]; found && !x.dropsValue(source, name, param) {
		return value, true
	}
	isExact := func(parent *execution) bool { return parent.closed.at >= t.raised(currentValuesFrom) }
	var parents []*execution
	for _, need := range def.Needs {
		before := len(parents)
		for _, parent := range h.parents {
			if parent.job.name == need.Job {
				parents = append(parents, parent)
			}
		}
		if len(parents) == before && strings.HasPrefix(param.From, need.Job+".") && def.Join != orrery.JoinAny &&
			slices.ContainsFunc(h.parents, isExact) {
			return "", false // the job was added to its needs too late
		}
	}
	for _, parent := range formerParents(def, h.parents) {
		if isExact(parent) {
			parents = append(parents, parent)
		}
	}
	for _, parent := range parents {
		results := t.results(parent)
		if source != nil && parent == t.followedBy(x) {
			results = source.results
		}
		if value, found := results[strings.TrimPrefix(cmp.Or(param.From, name), parent.job.name+".")]; found {
			return value, true
		}
	}
	if value, found := h.values[name]; found {
		return value, true
	}
	if param.Default != nil {
		return *param.Default, true
	}
	for _, parent := range parents {
		meant := strings.HasPrefix(param.From, parent.job.name+".") ||
			(len(parents) == 1 && !strings.Contains(param.From, "."))
		if meant && isExact(parent) && t.hadNoItems(parent) {
			return "{}", true
		}
	}
	return "", false
}

// hadNoItems reports whether the list of an execution was empty, or all its items were let go.
func (t *checker) hadNoItems(x *execution) bool {
	return x.hasItems() && x.hasRows() &&
		!slices.ContainsFunc(t.rowsOf(x), func(one item) bool { return one.state != itemLetGo })
}

// lastAttempts returns the last attempt of each slot.
func (x *execution) lastAttempts() map[int]*attempt {
	last := map[int]*attempt{}
	for _, a := range x.attempts {
		last[a.id.Slot] = a
	}
	return last
}

// resultsByPart returns what the last attempts of a closed execution wrote, by member or item. A repair keeps those
// that it left out.
func (t *checker) resultsByPart(x *execution) map[string]map[string]string {
	all := map[string]map[string]string{}
	if x.repairs != nil &&
		(x.marked != nil || (x.onSeveral() && (x.continues() == nil || x.continues().hasItems() == x.hasItems()))) {
		all = t.resultsByPart(x.repairs)
	}
	var items []item
	if x.hasItems() {
		items, _ = t.itemsOf(x)
	}
	if x.fansOut() && !x.markedWhole() {
		for _, one := range t.planOf(x).others {
			delete(all, one.key)
			if one.state != itemLetGo {
				all[one.key] = one.results
			}
		}
	}
	last := x.lastAttempts()
	for slot := range len(x.chosen) {
		if a := last[slot]; a != nil {
			key := a.member
			if slot < len(items) {
				key = items[slot].key
			}
			delete(all, key)
			if a.ended.before(x.closed) && len(a.result.GetResults()) > 0 {
				all[key] = a.result.GetResults()
			}
		}
	}
	return all
}

func (x *execution) onSeveral() bool {
	lostItems := x.continues() != nil && x.continues().hasItems() && x.marked == nil
	return x.hasItems() || len(x.chosen) > 1 || (x.repairs != nil && !lostItems && x.repairs.onSeveral()) ||
		x.version.def.Placement(orrery.ClusterConfig{}).Count() != 1
}

// results returns what a closed execution hands on, by path. Those of several members or items are objects.
func (t *checker) results(x *execution) map[string]string {
	all := map[string]string{}
	objects := map[string]map[string]string{}
	exit := int64(0)
	if x.version == nil {
		return all
	}
	for member, results := range t.resultsByPart(x) {
		for name, value := range results {
			all[name] = value
			if x.onSeveral() {
				if objects[name] == nil {
					objects[name] = map[string]string{}
				}
				objects[name][member] = value
				all[name+"."+member] = value
			}
		}
	}
	for name, object := range objects {
		text, _ := json.Marshal(object) // strings cannot fail
		all[name] = string(text)
	}
	for slot, last := 0, x.lastAttempts(); slot < len(x.chosen); slot++ {
		if a := last[slot]; a != nil {
			exit = cmp.Or(exit, int64(a.result.GetExitCode()), a.pingedExit)
		}
	}
	all["outcome"] = x.outcome.String()
	all["exit_code"] = strconv.FormatInt(exit, 10)
	if x.markedWhole() {
		maps.Copy(all, x.marked.GetResults())
	}
	return all
}
