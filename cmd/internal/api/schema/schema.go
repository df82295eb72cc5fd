// Package schema describes files of definitions in JSON Schema, so that editors can complete and check them. It has
// the sources of docs/reference.md: the fields of [api.Job] and [api.Named], and the tables of options.
//
// The schema knows keys, types and fixed values, in their usual spelling. What needs a parser or a cluster, such as a
// schedule or the name of a parent, is left to package definition and the services.
//
// Beside draft 7, which is what editors support, it uses these annotations:
//
//	markdownDescription  the description and a link, for yaml-language-server
//	doNotSuggest         the key is accepted, but not offered
//	x-reference          the URL of the key's section in the reference
//	x-default-described  the description says what the default is, and says it better than the keyword default
//	x-names              the kind of thing that a value names: see [names]
package schema

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/google/jsonschema-go/jsonschema"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// File is the name under which the schema is served, and kept in docs.
const File = "definitions.schema.json"

type node = jsonschema.Schema

// JSON returns the schema of one document of a file. Callers must not modify it.
func JSON() []byte { return encoded() }

var encoded = sync.OnceValue(func() []byte {
	text, err := json.MarshalIndent(document(), "", "  ")
	if err != nil {
		panic("schema: " + err.Error())
	}
	return append(text, '\n')
})

// anchorKeys matches the keys that readers ignore, so that they can hold YAML anchors.
const anchorKeys = "^x-"

// document tells the forms of a document apart by their keys, as package definition does. With if and then, an editor
// reports the mistake in the form that was meant; with oneOf, it would report that no form fits.
func document() *node {
	definitions := map[string]*node{api.KindJob: jobNode()}
	for _, kind := range api.NamedKinds {
		definitions[kind] = named(kind)
	}
	for _, set := range option.ExecutorSets() {
		definitions["executor."+set.Name] = options(set, set.Name)
	}
	definitions["definition"] = firstOf(ref(api.KindJob),
		when(hasKey("name"), ref(api.KindJob)),
		when(hasKey(api.KindCalendar), ref(api.KindCalendar)),
		when(hasKey(api.KindPause), ref(api.KindPause)),
		when(hasKey(api.KindResource), ref(api.KindResource)),
		when(hasKey(api.KindScope), ref(api.KindScope)))
	definitions["list"] = &node{Types: []string{"array", "null"}, Items: ref("definition")}
	definitions["declaration"] = declaration()

	root := firstOf(ref("definition"),
		when(&node{Types: []string{"array", "null"}}, ref("list")),
		when(hasKey(api.KindPause), ref("definition")), // a pause has the key jobs too
		when(hasKey("jobs"), ref("declaration")),
		when(&node{Type: "object", MinProperties: new(1), PropertyNames: &node{Pattern: anchorKeys}}, &node{}))
	root.Schema = "http://json-schema.org/draft-07/schema#"
	root.Definitions = definitions
	root.Title = "Orrery definitions"
	root.Description = "A job, calendar, pause, resource or scope, or a list of them"
	return root
}

// jobNode describes a job, whose executor decides which options it takes.
func jobNode() *node {
	s := object()
	s.Required = []string{"name"}
	t := reflect.TypeFor[api.Job]()
	for _, section := range sections {
		for _, name := range section.fields {
			add(s, name, field(fieldNamed(t, name), "", section.anchor))
			if name == "command" {
				addExecutors(s)
			}
			if name == "retries" {
				add(s, "backoff", field(fieldNamed(reflect.TypeFor[api.Retries](), "backoff"), "retries.", section.anchor))
			}
		}
	}
	byExecutor := func(condition *node, executor string) {
		s.AllOf = append(s.AllOf, when(condition, &node{
			Properties: map[string]*node{"executor_config": ref("executor." + executor)},
		}))
	}
	for _, set := range option.ExecutorSets() {
		condition := hasKey("executor")
		condition.Properties = map[string]*node{"executor": {Const: new(any(set.Name))}}
		if set.Name != option.ExecutorKubernetes { // in this spelling it may be a plugin
			byExecutor(condition, set.Name)
		}
		if !set.Later { // no enum: plugins add executors
			s.Properties["executor"].Examples = append(s.Properties["executor"].Examples, set.Name)
		}
	}
	byExecutor(&node{Required: []string{"command"}, Not: hasKey("executor")}, option.ExecutorShell)

	for _, set := range option.ProcessorSets() {
		add(s.Properties["processors"], set.Name, describe(options(set, set.Name), set.About, set.Name))
	}
	trigger := s.Properties["triggers"].Items
	for _, set := range option.TriggerSets() {
		if broker := trigger.Properties[set.Name]; slices.Contains(broker.Types, "object") {
			trigger.Properties[set.Name] = describe(options(set, "triggers"), broker.Description, "triggers")
		}
	}
	return s
}

// addExecutors gives a job the options of its command, and a key for each other executor.
func addExecutors(job *node) {
	add(job, api.KeyScript, describe(&node{Types: []string{"string", "null"}}, AboutScript, option.ExecutorShell))
	for _, o := range CommandOptions() {
		add(job, o.Name, optionNode(o, option.ExecutorShell))
	}
	for _, name := range api.ExecutorKeys() {
		set, _ := option.OfExecutor(name)
		key := &node{Types: []string{"object", "null"}, AllOf: []*node{ref("executor." + name)}}
		if name == option.ExecutorHTTP {
			key = orText(key)
		}
		add(job, name, describe(key, set.About, name))
	}
}

// named describes one of [api.NamedKinds].
func named(kind string) *node {
	s := object()
	s.Required = []string{kind}
	for _, f := range NamedFields(kind) {
		add(s, nameOf(f), field(f, "", kind+"s"))
	}
	delete(s.Properties[kind].Extra, "x-names") // it is a new name
	return s
}

// NamedFields returns the fields of [api.Named] that a kind has.
func NamedFields(kind string) []reflect.StructField {
	return slices.DeleteFunc(reflect.VisibleFields(reflect.TypeFor[api.Named]()), func(f reflect.StructField) bool {
		kinds := f.Tag.Get("kind")
		return kinds != "" && !strings.Contains(kinds, kind)
	})
}

// declaration describes a list under the key jobs.
func declaration() *node {
	s := object()
	add(s, "jobs", ref("list"))
	for _, name := range []string{"scope", "prune", "prune_scope"} {
		add(s, name, field(fieldNamed(reflect.TypeFor[api.Declaration](), name), "", "lists"))
	}
	return s
}

// object returns a map without keys. It may be null, as YAML reads a key without a value.
func object() *node {
	return &node{
		Types:                []string{"object", "null"},
		PatternProperties:    map[string]*node{anchorKeys: {}},
		AdditionalProperties: &node{Not: &node{}},
	}
}

// add gives a map another key. The order is that in which editors offer them.
func add(to *node, key string, value *node) {
	if to.Properties == nil {
		to.Properties = map[string]*node{}
	}
	to.Properties[key] = value
	to.PropertyOrder = append(to.PropertyOrder, key)
}

func annotate(s *node, annotations map[string]any) *node {
	maps.Copy(annotations, s.Extra)
	s.Extra = annotations
	return s
}

func ref(name string) *node            { return &node{Ref: "#/definitions/" + name} }
func hasKey(key string) *node          { return &node{Type: "object", Required: []string{key}} }
func when(condition, then *node) *node { return &node{If: condition, Then: then} }

// firstOf applies the first case whose condition holds, or else otherwise.
func firstOf(otherwise *node, cases ...*node) *node {
	for _, c := range slices.Backward(cases) {
		c.Else, otherwise = otherwise, c
	}
	return otherwise
}
