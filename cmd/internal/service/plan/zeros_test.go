package plan

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/schema"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// These tests write every kind of zero into every key of the schema. What is stored decides whether it differs from
// an absent key, and all that compares or shows definitions must agree with that.

var zeros = []any{0, "0s", false, "", []any{}, map[string]any{}}

// surroundings has valid definitions of each kind. Some keys have an effect only beside others.
var surroundings = map[string][]string{
	api.KindJob: {
		`{"name":"a","schedule":"@daily","command":"true"}`,
		`{"name":"a","schedule":"0 0 2 * * *","command":"true","compat":"dkron"}`,
		`{"name":"a","schedule":"@daily","command":"true","overlap":"queue","misfire":"all","retries":2,"each":3,
			"uses":{"slots":1},"needs":[{"job":"b"}],"wait_for":[{"job":"c"}],
			"notify":{"before":{"url":"http://a"},"after":{"url":"http://a"}}}`,
		`{"name":"a","command":"true","triggers":[{"file":"/in/*"}]}`,
	},
	api.KindCalendar: {`{"calendar":"a","dates":["12-25"]}`},
	api.KindPause:    {`{"pause":"a"}`, `{"pause":"a","schedule":"@daily","for":"1h"}`},
	api.KindResource: {`{"resource":"a","capacity":1}`},
	api.KindScope:    {`{"scope":"a","run_as":["any"]}`},
}

// schemaKey is the part of a JSON Schema that leads to keys.
type schemaKey struct {
	Properties                  map[string]*schemaKey
	Items, AdditionalProperties *schemaKey
	Description                 string
	Default                     any
	ReadOnly                    bool
}

// UnmarshalJSON reads the schemas true and false as one without keys.
func (k *schemaKey) UnmarshalJSON(data []byte) error {
	type plain schemaKey
	if data[0] != '{' {
		return nil
	}
	return json.Unmarshal(data, (*plain)(k))
}

// walk visits all keys below k. A list has the step "0", and a map the step "runs", which is also a quota.
func (k *schemaKey) walk(path []string, visit func([]string, *schemaKey)) {
	below := map[string]*schemaKey{"0": k.Items, "runs": k.AdditionalProperties}
	maps.Copy(below, k.Properties)
	for step, key := range below {
		if key != nil && !key.ReadOnly {
			longer := append(slices.Clone(path), step)
			visit(longer, key)
			key.walk(longer, visit)
		}
	}
}

// withValue sets the value at a path of decoded JSON. nil only creates what is above it.
func withValue(in any, path []string, value any) any {
	switch {
	case len(path) == 0 && value == nil:
		return in
	case len(path) == 0:
		return value
	case path[0] == "0":
		list, _ := in.([]any)
		return []any{withValue(append(list, nil)[0], path[1:], value)}
	}
	object, isObject := in.(map[string]any)
	if !isObject {
		object = map[string]any{}
	}
	if inner := withValue(object[path[0]], path[1:], value); inner != nil {
		object[path[0]] = inner
	}
	return object
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func fromJSON[T any](text []byte) T {
	var value T
	err := json.Unmarshal(text, &value)
	return must(value, err)
}

var noSettings job.ClusterConfig

// throughFile writes a definition as YAML and reads it. It returns nil if that is refused.
func throughFile(value any) *definition.Definition {
	all, err := definition.ParseFile("a.yml", must(yaml.Marshal(value)))
	if err != nil || len(all) != 1 || len(all[0].Problems(noSettings)) > 0 {
		return nil
	}
	return &all[0]
}

func recordOf(d *definition.Definition) proto.Message {
	switch {
	case d == nil:
		return nil
	case d.Named != nil:
		return d.Named.ToWire(noSettings)
	}
	sent := proto.CloneOf(wire.FromJob(must(d.Job.ToDomain(noSettings)))) // as on the wire, an empty map is none
	return wire.FromJob(wire.ToJob(sent))
}

// zeroCase is a valid definition with a zero, and the same without it.
type zeroCase struct {
	path          string
	key           *schemaKey
	zero          any
	with, without *definition.Definition
}

func (c zeroCase) String() string { return fmt.Sprintf("%s: %s", c.path, must(json.Marshal(c.zero))) }

func (c zeroCase) isStored() bool { return !proto.Equal(recordOf(c.with), recordOf(c.without)) }

func zeroCases(t *testing.T, kinds ...string) (all []zeroCase) {
	root := fromJSON[struct{ Definitions map[string]*schemaKey }](schema.JSON())
	for _, kind := range kinds {
		if surroundings[kind] == nil {
			t.Fatalf("a %s needs surroundings", kind)
		}
		for _, text := range surroundings[kind] {
			read := func(path []string, value any) *definition.Definition {
				return throughFile(withValue(fromJSON[any]([]byte(text)), path, value))
			}
			if read(nil, nil) == nil {
				t.Fatalf("invalid: %s", text)
			}
			root.Definitions[kind].walk(nil, func(path []string, key *schemaKey) {
				without := read(path, nil)
				for _, zero := range zeros {
					if with := read(path, zero); with != nil && without != nil {
						all = append(all, zeroCase{strings.Join(path, "."), key, zero, with, without})
					}
				}
			})
		}
	}
	return all
}

func TestAZeroOfAJobIsAChangeIfItIsStored(t *testing.T) {
	for _, c := range zeroCases(t, api.KindJob) {
		with, without := must(c.with.Job.ToDomain(noSettings)), must(c.without.Job.ToDomain(noSettings))
		for verb, edit := range map[string][2]job.Job{"adding": {without, with}, "removing": {with, without}} {
			view := &orrerypb.JobView{Record: &orrerypb.JobRecord{Job: wire.FromJob(edit[0])}}
			plan := compare(view, edit[1], noSettings, true)
			if plan.writes() != c.isStored() {
				t.Errorf("%s %s: the action is %s", verb, c, plan.action)
			}
		}
		if named := api.Differing(api.FromDomain(with), api.FromDomain(without)); (named != nil) != c.isStored() {
			t.Errorf("%s: the versions differ in %q", c, named)
		}
	}
}

func TestAZeroOfAJobSurvivesBeingShown(t *testing.T) {
	writable := api.JobFields(slices.Collect(maps.Keys(
		fromJSON[struct{ Definitions map[string]schemaKey }](schema.JSON()).Definitions[api.KindJob].Properties,
	)))
	for _, c := range zeroCases(t, api.KindJob) {
		stored := recordOf(c.with)
		job := api.FromDomain(wire.ToJob(stored.(*orrerypb.Job)))
		for form, again := range map[string]*definition.Definition{
			"an export":       throughFile(job.Definition()),
			"the editor":      throughFile(job.AsWritten()),
			"a response":      {Job: fromJSON[api.Job](job.AppendJSON(nil))},
			"selected fields": {Job: fromJSON[api.Job](writable.Append(nil, job, api.JobNow{}))},
		} {
			if got := recordOf(again); !proto.Equal(got, stored) {
				t.Errorf("%s: %s has %v, want %v", c, form, got, stored)
			}
		}
	}
}

func TestZerosOfOtherDefinitions(t *testing.T) {
	for _, c := range zeroCases(t, api.NamedKinds...) {
		with := api.FromNamed(c.with.Named.ToWire(noSettings))
		without := api.FromNamed(c.without.Named.ToWire(noSettings))
		if changes := with.ChangesTo(without); (changes != nil) != c.isStored() {
			t.Errorf("%s: the changes are %v", c, changes)
		}
		if got := recordOf(throughFile(with)); !proto.Equal(got, recordOf(c.with)) {
			t.Errorf("%s: an export has %v", c, got)
		}
	}
}

// A key that has a default must store its 0, or say what it means.
func TestAZeroDoesNotSelectADefaultSilently(t *testing.T) {
	for _, c := range zeroCases(t, append([]string{api.KindJob}, api.NamedKinds...)...) {
		hasDefault := c.key.Default != nil || strings.Contains(c.key.Description, "Default")
		isExplained := strings.Contains(c.key.Description, "; 0 ") || len(c.with.Warnings()) > 0
		isQuantity := (c.zero == 0 || c.zero == "0s") && c.path != "rules" // that names a release
		if isQuantity && hasDefault && !c.isStored() && !isExplained {
			t.Errorf("%s selects the default", c)
		}
	}
}

func TestAnEmptyListThatDoesNotMeanNoneGivesAWarning(t *testing.T) {
	warned := map[string]bool{}
	for _, c := range zeroCases(t, append([]string{api.KindJob}, api.NamedKinds...)...) {
		if _, isList := c.zero.([]any); isList && len(c.with.Warnings()) > 0 {
			warned[c.path] = true
		}
	}
	want := []string{"notify.when", "notify_when"} // an empty days.only, or jobs of a pause, is refused
	if got := slices.Sorted(maps.Keys(warned)); !slices.Equal(got, want) {
		t.Errorf("warnings about %q, want %q", got, want)
	}
}
