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

// Values returns the parameters of a run. Each is the first of: the value that was given, a result of a parent in the
// order of needs, the same parameter of the chain's first run, its default. It fails if one has none, or if an edit has
// removed one that was given.
func (r *Run) Values() (values map[string]string, err error) {
	if len(r.Def.declared(r.given)) < len(r.given) {
		return nil, errors.New("a value has no parameter")
	}
	for _, p := range r.Def.Params {
		value := r.value(p)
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
	value := cmp.Or(r.given[p.Name], r.handed(cmp.Or(p.From, p.Name)))
	root := r.tree.root
	if r.parents != nil {
		if i := slices.IndexFunc(root.Def.Params, func(o scenario.Param) bool { return o.Name == p.Name }); i >= 0 {
			value = cmp.Or(value, root.value(root.Def.Params[i]))
		}
	}
	return cmp.Or(value, p.Default)
}

// handed returns the result at a path, of the first parent that has it, or "".
func (r *Run) handed(path string) (value string) {
	for _, need := range r.Def.Schedule.Needs {
		for _, parent := range where(r.parents, func(o *Run) bool { return o.Def.Name == need.Job }) {
			value = cmp.Or(value, parent.result(strings.TrimPrefix(path, need.Job+".")))
		}
	}
	return value
}

// Values returns the parameters of a part: those of its run, and its item.
func (p *Part) Values() (map[string]string, error) {
	values, err := p.Run.Values()
	if name := p.Run.Def.Each.Name; name != "" && err == nil {
		all := map[string]string{name: p.Text}
		maps.Copy(all, values)
		return all, nil
	}
	return values, err
}

// byMember reports whether a run is one of several members, even if only one has matched.
func (r *Run) byMember() bool { return r.Def.several }

// result returns a result of a run's last attempt, or "". A job for several members or items hands on an object by
// member or item.
func (r *Run) result(name string) string {
	parts := slices.Concat(r.carried, r.Parts)
	if name == "exit_code" {
		code := 0
		for _, p := range parts {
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
	for _, p := range parts {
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
