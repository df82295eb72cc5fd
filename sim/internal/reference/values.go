package reference

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// maxValueBytes is the size of the values of a run.
const maxValueBytes = 4096

// Values returns the parameters of a run. Each is the first of: the value that was given, a result of a parent in the
// order of needs, the same parameter of the chain's first run, its default. It fails if one has none, or if an edit has
// removed one that was given.
func (r *Run) Values() (values map[string]string, err error) {
	if len(r.Def.declared(r.given)) < len(r.given) {
		return nil, errors.New("a value has no parameter")
	}
	if !r.followsMembers() && len(r.parentMembers()) > 1 {
		return nil, errors.New("the job in member_of has run on several members")
	}
	for _, p := range r.Def.Params {
		if r.source == nil && r.perItem(p) {
			continue
		}
		value := r.value(p)
		if r.given[p.Name] == "" && r.lacksSource(p) {
			return nil, fmt.Errorf("parameter %s names a job that the run has not followed", p.Name)
		}
		if len(p.Name)+len(value) > maxValueBytes {
			return nil, fmt.Errorf("parameter %s cannot have its whole value", p.Name)
		}
		if value == "" {
			return nil, fmt.Errorf("parameter %s has no value", p.Name)
		}
		if values == nil {
			values = map[string]string{}
		}
		values[p.Name] = value
	}
	return values, nil
}

// declared returns those of some values for which a version has parameters.
func (v *Version) declared(values map[string]string) map[string]string {
	own := map[string]string{}
	for _, p := range v.Params {
		if value, ok := values[p.Name]; ok {
			own[p.Name] = value
		}
	}
	return own
}

func (r *Run) value(p scenario.Param) string {
	return cmp.Or(r.given[p.Name], r.handed(cmp.Or(p.From, p.Name)), r.inherited[p.Name], p.Default, r.emptyResult(p))
}

// emptyResult returns an object without items if a parameter takes its value from a run that had none, or else "".
func (r *Run) emptyResult(p scenario.Param) string {
	for _, parent := range r.parents {
		meant := strings.HasPrefix(p.From, parent.Def.Name+".") || (len(r.parents) == 1 && !strings.Contains(p.From, "."))
		if meant && parent.hasList() &&
			!slices.ContainsFunc(parent.rows(), func(p *Part) bool { return p.standing != letGo }) {
			return "{}"
		}
	}
	return ""
}

// merged returns a new map with the entries of both. Those of the second count.
func merged(first, second map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, first)
	maps.Copy(all, second)
	return all
}

// lacksSource reports whether a parameter names a job that was added to needs too late for a chained run.
func (r *Run) lacksSource(p scenario.Param) bool {
	return len(r.parents) > 0 && r.Def.Schedule.Join != scenario.JoinAny &&
		slices.ContainsFunc(r.Def.Schedule.Needs, func(n scenario.Need) bool {
			return strings.HasPrefix(p.From, n.Job+".") && r.parentsNamed(n.Job) == nil
		})
}

func (r *Run) parentsNamed(name string) []*Run {
	return where(r.parents, func(o *Run) bool { return o.Def.Name == name })
}

// formerParents returns the parents that an edit has taken out of needs.
func (r *Run) formerParents() []*Run {
	return where(r.parents, func(o *Run) bool { return !names(r.Def.Schedule.Needs, o.Job) })
}

// handed returns the result at a path, of the first parent that has it, or "".
func (r *Run) handed(path string) (value string) {
	var parents []*Run
	for _, need := range r.Def.Schedule.Needs {
		parents = append(parents, r.parentsNamed(need.Job)...)
	}
	for _, parent := range append(parents, r.formerParents()...) {
		name := strings.TrimPrefix(path, parent.Def.Name+".")
		if r.source != nil && parent == r.followed() {
			value = cmp.Or(value, r.source.ownResult(name))
		} else {
			value = cmp.Or(value, parent.result(name))
		}
	}
	return value
}

// handDown notes what the end of a run gives to the runs after it. If it replaces another end, those that have not
// started get it too.
func (s *Scheduler) handDown(r *Run) {
	t := r.tree
	replaces := r.Cause == Repaired || r.former != Open
	var unstarted []*Run
	if replaces {
		unstarted = where(s.open, func(o *Run) bool { return o.tree == t && o.Phase < Started })
	}
	formerHomes := map[*Run][]string{}
	for _, waiting := range unstarted {
		formerHomes[waiting] = waiting.homes(nil)
	}
	t.handing = where(t.handing, func(o *Run) bool { return o.Job != r.Job })
	if replaces {
		t.handing = where(t.handing, func(o *Run) bool { return o.Def.Name != r.Def.Name })
		t.corrections = where(t.corrections, func(o *Run) bool { return o.Job != r.Job })
	}
	if r.counts {
		t.handing = append(t.handing, r.frozen())
	}
	if r.parents == nil {
		t.values = map[string]string{}
		for _, p := range r.Def.Params {
			t.values[p.Name] = p.Default
		}
		if r.Def.Params != nil { // an edit may have removed them since it was booked
			maps.Copy(t.values, r.sharedValues())
		}
	} else if r.sharedValues() != nil {
		t.corrections = append(t.corrections, r)
	}
	for _, waiting := range unstarted {
		s.refreshValues(waiting)
		if !slices.Equal(formerHomes[waiting], waiting.homes(nil)) { // it begins to wait for other members
			waiting.ready = s.Now
		}
		if waiting.Job.Approval.Required && waiting.Phase != Waiting && !s.recalling {
			s.hold(waiting)
			s.toSettle = append(s.toSettle, waiting.Job)
		}
	}
}

// frozen returns a copy of a run that has ended, which stays as it is if the run is reopened.
func (r *Run) frozen() *Run {
	end := *r
	end.Parts = nil
	for _, p := range r.Parts {
		part := *p
		end.Parts = append(end.Parts, &part)
	}
	return &end
}

// handedTo returns the parameters of a chain's first run, as the repairs of the jobs before j have changed them.
func (s *Scheduler) handedTo(t *tree, j *Job) map[string]string {
	values := maps.Clone(t.values)
	for _, repair := range where(t.corrections, func(o *Run) bool { return o.Job != j && s.runsAfter(j, o.Job) }) {
		for name, value := range repair.sharedValues() {
			if values[name] != "" {
				values[name] = value
			}
		}
	}
	return values
}

// refreshValues gives a chained run the current values of its chain, if that still satisfies its needs.
func (s *Scheduler) refreshValues(r *Run) {
	parents := where(r.tree.handing, func(o *Run) bool { return names(r.Def.Schedule.Needs, o.Job) })
	if r.parents != nil && r.Def.satisfiedBy(parents) {
		r.parents = append(r.formerParents(), parents...)
		r.inherited = s.handedTo(r.tree, r.Job)
	}
}

// Values returns the parameters of a part: those of its run, with its own results if it follows an item, and its item.
func (p *Part) Values() (map[string]string, error) {
	r := p.Run
	if p.source != nil {
		own := *r
		own.source = p.source
		r = &own
	}
	values, err := r.Values()
	if name := p.Run.Def.Each.Name; name != "" && err == nil {
		return merged(map[string]string{name: p.Text}, values), nil
	}
	return values, err
}

// ownResult returns a result of a row, or "".
func (p *Part) ownResult(name string) string {
	if name == "exit_code" {
		return strconv.Itoa(p.result.Exit)
	}
	return p.result.Results[name]
}

// byMember reports whether a run is one of several members, even if only one has matched.
func (r *Run) byMember() bool { return r.Def.several }

// result returns a result of a run's last attempt, or "". A job for several members or items hands on an object by
// member or item.
func (r *Run) result(name string) string {
	parts := slices.Concat(r.carried, r.Parts)
	if name == "exit_code" {
		code := 0
		for _, p := range r.Parts {
			if p.outcome == r.Outcome {
				code = cmp.Or(code, p.result.Exit)
			}
		}
		return strconv.Itoa(code)
	}
	if r.marks != nil {
		return cmp.Or(r.results[name], r.marks.result(name))
	}
	if len(parts) == 1 && !r.byMember() && !r.hasItems() {
		return parts[0].result.Results[name]
	}
	byMember := map[string]string{}
	for _, p := range r.rows() {
		p = cmp.Or(r.elsewhere[p.Index], p)
		if value, ok := p.result.Results[name]; ok {
			byMember[cmp.Or(p.key, p.Member)] = value
		}
	}
	if len(byMember) == 0 {
		return ""
	}
	text, _ := json.Marshal(byMember) // strings always encode
	return string(text)
}
