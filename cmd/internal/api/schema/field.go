package schema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// names says, by the path of a field, what its values name. For a map, it is what the keys name.
var names = map[string]string{
	"needs.job": api.KindJob, "wait_for.job": api.KindJob, "parent_job": api.KindJob, "jobs": api.KindJob,
	"member_of": api.KindJob,
	"days.only": api.KindCalendar, "days.except": api.KindCalendar,
	"uses": api.KindResource, "scope": api.KindScope,
	"secrets": "secret", "triggers.call": "secret-reference",
	"tags": "tag", "members": "tag", "timezone": "timezone",
}

// examples are the values to offer for fields that accept others too.
var examples = map[string][]any{
	"schedule": {"@hourly", "@daily", "@weekly", "@monthly", "@every 10m", "@manually", "@reboot"},
}

// describedDefaults are the paths of the fields that have a default, and whose description explains it.
var describedDefaults = []string{"compat", "delivery", "params.slash"}

// field describes a field of a struct. parent is the path of the struct with a dot at its end, or "". anchor is that of
// its section in the reference.
func field(f reflect.StructField, parent, anchor string) *node {
	path := parent + nameOf(f)
	s := value(f.Type, path, anchor)
	if path == "schedule" { // several may be given as a list
		s = oneOrMore(s)
	}
	if path == "retries" { // a number, or the long form
		s = value(reflect.TypeFor[api.Retries](), path, anchor)
		s.Types = slices.Insert(s.Types, 0, "integer")
	}
	if path == "needs" || path == "wait_for" { // a job's name stands for a need, and for a list of one
		s.Types = append(s.Types, "string")
		s.Items.Types = append(s.Items.Types, "string")
	}
	if nameOf(f) == "backoff" { // a duration stands for the initial one
		s.Types = append(s.Types, "string", "integer")
	}
	for _, one := range slices.DeleteFunc([]*node{s, s.Items}, func(n *node) bool { return n == nil }) {
		if kind := names[path]; kind != "" {
			annotate(one, map[string]any{"x-names": kind})
		}
		one.Examples = append(one.Examples, examples[path]...)
	}
	if words := f.Tag.Get("enum"); words != "" {
		restrict(s, strings.Split(words, ","))
	}
	if path == "quotas" {
		s.PropertyNames = &node{Pattern: "^(jobs|executions|runs|bookings|tokens)$"}
	}
	if f.Tag.Get("minimum") == "0" {
		s.Minimum = new(0.0)
	}
	if fallback := Default(f, path); fallback != nil {
		s.Default, _ = json.Marshal(fallback) // a string or a number
	}
	if slices.Contains(describedDefaults, path) {
		annotate(s, map[string]any{"x-default-described": true})
	}
	s.ReadOnly = f.Tag.Get("readOnly") != ""
	if s.ReadOnly || slices.Contains(OtherSpellings(), path) {
		hide(s)
	}
	return describe(s, Doc(f), anchor)
}

// value describes what the decoder of YAML accepts for a type. It panics for a type that it does not know.
func value(t reflect.Type, path, anchor string) *node {
	switch t {
	case reflect.TypeFor[api.Words]():
		s := oneOrMore(text())
		s.Items.Types = append(s.Items.Types, "object") // "2027-05-06: Ascension"
		s.Types = append(s.Types, "object")
		return s
	case reflect.TypeFor[api.Duration](), reflect.TypeFor[api.DurationOrDefault]():
		// Only 0 needs no unit.
		return &node{Types: []string{"string", "integer", "null"}, Minimum: new(0.0), Maximum: new(0.0)}
	case reflect.TypeFor[api.CountOrDefault]():
		return &node{Types: []string{"integer", "null"}, Minimum: new(0.0)}
	case reflect.TypeFor[api.Time](), reflect.TypeOf(api.Time{}.Time):
		return &node{Types: []string{"string", "null"}}
	case reflect.TypeFor[api.Each]():
		return each(anchor)
	case reflect.TypeFor[api.Steps]():
		return oneOrMore(text())
	case reflect.TypeFor[api.Threshold]():
		return &node{Types: []string{"integer", "string", "null"}, Pattern: `^\d+ *%?$`}
	case reflect.TypeFor[*api.ApprovalRule]():
		s := value(t.Elem(), path, anchor)
		s.Types = append(s.Types, "boolean")
		return s
	case reflect.TypeFor[api.Options]():
		return &node{Types: []string{"object", "null"}}
	case reflect.TypeFor[api.Processors]():
		return &node{Types: []string{"object", "null"}, AdditionalProperties: &node{Types: []string{"object", "null"}}}
	}
	switch t.Kind() {
	case reflect.Pointer:
		return value(t.Elem(), path, anchor)
	case reflect.String:
		return text()
	case reflect.Bool:
		return &node{Types: []string{"boolean", "null"}}
	case reflect.Int, reflect.Uint64:
		return &node{Types: []string{"integer", "null"}}
	case reflect.Float64:
		return &node{Types: []string{"number", "null"}}
	case reflect.Slice:
		return &node{Types: []string{"array", "null"}, Items: value(t.Elem(), path, anchor)}
	case reflect.Map:
		return &node{Types: []string{"object", "null"}, AdditionalProperties: value(t.Elem(), path, anchor)}
	case reflect.Struct:
		s := object()
		for _, f := range reflect.VisibleFields(t) {
			if nameOf(f) == "" || nameOf(f) == "-" {
				continue
			}
			add(s, nameOf(f), field(f, path+".", anchor))
			if t == reflect.TypeFor[api.Need]() && nameOf(f) == "job" {
				s.Required = []string{"job"}
			}
		}
		return s
	}
	panic(fmt.Sprintf("schema: %s has the type %s, which needs a case in value", path, t))
}

// each describes a number of shards, or one name with a list, a source or such a number.
func each(anchor string) *node {
	items := object()
	items.Types = []string{"object", "array", "integer"}
	items.Minimum = new(1.0)
	items.Maximum = new(float64(job.MaxItems))
	items.Required = []string{"from"}
	items.MaxItems = new(job.MaxItems)
	add(items, "from", describe(
		&node{Type: "string"},
		"a job in needs, for its items; or the path to a JSON list: a parameter, or a result such as `customers.ids`",
		anchor,
	))
	return &node{
		Types:                []string{"object", "integer", "null"},
		Minimum:              items.Minimum,
		Maximum:              items.Maximum,
		MinProperties:        new(1),
		MaxProperties:        new(1),
		AdditionalProperties: items,
	}
}

// text is any scalar: YAML needs no quotes around 42 or true, and they are read as they are written.
func text() *node { return &node{Types: []string{"string", "number", "boolean", "null"}} }

// orText accepts a string in place of a map that has its keys in allOf.
func orText(s *node) *node {
	return &node{Types: append(s.Types, "string"), If: &node{Type: "object"}, Then: &node{AllOf: s.AllOf}}
}

// oneOrMore accepts a value, or a list of them.
func oneOrMore(one *node) *node {
	return &node{Types: append(slices.Clone(one.Types), "array"), Items: one}
}

// restrict allows only some words as a value or, if it may be a list, as its items.
func restrict(s *node, words []string) {
	if s.Items == nil {
		s.Types, s.Enum = nil, append(anys(words), nil)
		return
	}
	s.Types, s.Items = []string{"string", "array", "null"}, &node{Enum: anys(words)}
	s.If, s.Then = &node{Type: "string"}, &node{Enum: anys(words)}
}

// options describes the options of an executor, a trigger or a processor.
func options(set *option.Set, anchor string) *node {
	s := &node{Types: []string{"object", "null"}}
	if !set.Later { // those may have options that we do not know
		s.AdditionalProperties = &node{Not: &node{}}
	}
	for _, o := range set.Options {
		add(s, o.Name, optionNode(o, anchor))
		if o.Former != "" {
			add(s, o.Former, hide(&node{Description: "former name of " + o.Name}))
		}
		if o.Required && o.Name != "command" { // that may be a field of the job
			s.Required = append(s.Required, o.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(set.Ignored)) {
		add(s, name, hide(&node{Description: "accepted from clients of Dkron, and ignored"}))
	}
	return s
}

// optionNode accepts any value, since each is converted to text, and may be a reference to a secret or a parameter.
func optionNode(o option.Option, anchor string) *node {
	s := &node{Examples: anys(o.Words)}
	o.Default = cmp.Or(o.Short, o.Default)
	var fallback any = o.Default
	switch o.Kind {
	case option.KindSwitch, option.KindShell:
		s.Examples = []any{true, false}
		fallback = o.Default == "true"
	case option.KindMethod:
		s.Examples = []any{"GET", "POST", "PUT", "PATCH", "DELETE", "HEAD"}
	}
	if o.Name == "pod" {
		addPodTemplate(s, anchor)
	}
	if o.Default != "" {
		s.Default, _ = json.Marshal(fallback) // a string or a boolean
	}
	return describe(s, o.About, anchor)
}

// addPodTemplate adds the keys of the option pod. Those below spec are left to Kubernetes.
func addPodTemplate(pod *node, anchor string) {
	anyMap := func(about string) *node { return describe(&node{Types: []string{"object", "null"}}, about, anchor) }
	metadata := anyMap("labels and annotations of the pod")
	add(metadata, "labels", anyMap("labels of the pod, beside Orrery's own"))
	add(metadata, "annotations", anyMap("annotations of the pod, beside Orrery's own"))
	add(pod, "metadata", metadata)
	add(pod, "spec", anyMap("a PodSpec of Kubernetes, with keys such as serviceAccountName, containers and volumes"))
	pod.Types = []string{"object", "string", "null"}
	pod.AdditionalProperties = &node{Not: &node{}}
}

func hide(s *node) *node { return annotate(s, map[string]any{"doNotSuggest": true}) }

func anys(words []string) (all []any) {
	for _, word := range words {
		all = append(all, word)
	}
	return all
}

func nameOf(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

func fieldNamed(t reflect.Type, name string) reflect.StructField {
	all := reflect.VisibleFields(t)
	return all[slices.IndexFunc(all, func(f reflect.StructField) bool { return nameOf(f) == name })]
}
