package api

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Each gives a job items. It is written as a number of shards, or as the name of a parameter with a list, a source
// or such a number. Its fields are those of [job.Each].
type Each struct {
	Name   string
	List   []string
	From   string
	Shards int
}

const expectedEach = "expected {NAME: [a, b]}, {NAME: {from: JOB.RESULT}} or a number of shards"

func (e *Each) UnmarshalJSON(data []byte) error {
	*e = Each{}
	switch value := decodeAny(data).(type) {
	case []any:
		return check.Invalidf("the list needs the name of the parameter that gets each item: write {NAME: %s}",
			excerpt(data))
	case map[string]any:
		maps.DeleteFunc(value, isAnchor)
		names := slices.Sorted(maps.Keys(value))
		if i := slices.IndexFunc(names, isKeyOfJob); i >= 0 && len(names) > 1 {
			return check.Invalidf("%s does not belong inside each: write %s at the same level as each", names[i],
				keysOfJob[names[i]])
		} else if len(names) > 1 {
			return check.Invalidf(
				"%d names, such as %s and %s: expected one; to give each item several values, use a list of objects",
				len(names), names[0], names[1],
			)
		} else if len(names) == 0 || names[0] == "" {
			return check.Invalidf("%s: %s", excerpt(data), expectedEach)
		}
		e.Name = names[0]
		return e.setItems(value[e.Name])
	default:
		if advice := adviseOnRange("NAME", itemText(value)); advice != nil {
			return advice
		}
		return e.setShards(value)
	}
}

func isAnchor(key string, _ any) bool { return strings.HasPrefix(key, "x-") }

// setItems reads the value under the name.
func (e *Each) setItems(value any) error {
	switch value := value.(type) {
	case []any:
		for i, item := range value {
			if item == nil {
				return check.Invalidf("item %d of %s is null or empty: remove it, or put it in quotes", i, e.Name)
			}
			e.List = append(e.List, itemText(item))
		}
		return nil
	case map[string]any:
		maps.DeleteFunc(value, isAnchor)
		for key, path := range value {
			if len(value) == 1 && strings.EqualFold(key, "from") {
				e.From, _ = path.(string)
			}
		}
		if value["to"] != nil && value["from"] != nil {
			return notAList(e.Name, itemText(value["from"])+".."+itemText(value["to"]))
		}
		if e.From == "" {
			return check.Invalidf("%s: expected {from: PATH} with a parameter, or a result such as customers.ids",
				excerpt([]byte(itemText(value))))
		}
		return nil
	case string:
		if _, isNumber := yaml.Int(value); !isNumber {
			return notAList(e.Name, value)
		}
	}
	return e.setShards(value)
}

func (e *Each) setShards(value any) error {
	n, isNumber := yaml.Int(itemText(value))
	switch {
	case !isNumber:
		return check.Invalidf("%s: %s", excerpt([]byte(itemText(value))), expectedEach)
	case n < 1 || n > job.MaxItems:
		return check.Invalidf("%d: expected 1 to %d shards", n, job.MaxItems)
	}
	e.Shards = int(n)
	return nil
}

// decodeAny decodes JSON, or returns nil. Numbers keep their spelling.
func decodeAny(data []byte) (value any) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return nil
	}
	return value
}

// itemText returns a string as it is, and anything else as compact JSON with sorted keys.
func itemText(value any) string {
	if text, isString := value.(string); isString {
		return text
	}
	var text strings.Builder
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	_ = e.Encode(value) // it was decoded from JSON
	return strings.TrimSuffix(text.String(), "\n")
}

// MarshalJSON writes numbers and objects as such, unless that would change their text.
func (e Each) MarshalJSON() ([]byte, error) {
	var items any = e.Shards
	switch {
	case e.Name == "":
		return strconv.AppendInt(nil, int64(e.Shards), 10), nil
	case e.From != "":
		items = map[string]string{"from": e.From}
	case e.Shards == 0:
		list := make([]any, len(e.List))
		for i, item := range e.List {
			list[i] = decodeAny([]byte(item))
			if list[i] == nil || itemText(list[i]) != item {
				list[i] = item
			}
		}
		items = list
	}
	return json.Marshal(map[string]any{e.Name: items})
}

// Schema describes the type in OpenAPI.
func (Each) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{
		AnyOf: []*huma.Schema{{Type: huma.TypeInteger}, {Type: huma.TypeObject, AdditionalProperties: true}},
	}
}

// fanOut converts each, parallel and stop_after, and gives the items their parameters.
func (c *conversion) fanOut(w *job.Job, j *Job) {
	if e := j.Each; e != nil {
		w.Each = job.Each{Name: e.Name, List: e.List, From: e.From, Shards: e.Shards}
		*w = w.WithParams(w.Params)
	}
	c.parallel(w, j)
	c.stopAfter(w, j)
}

func (j *Job) setFanOut(w job.Job) {
	if e := w.Each; !e.IsZero() {
		j.Each = &Each{Name: e.Name, List: e.List, From: e.From, Shards: e.Shards}
	}
	if w.Parallel != (job.Parallel{}) {
		j.Parallel = Steps{Amount(w.Parallel.String())}
	}
	for _, step := range w.Canary {
		j.Canary = append(j.Canary, Amount(step.String()))
	}
	j.StopAfter = thresholdOf(int64(w.StopAfter))
	j.StopAfterPercent = w.StopAfterPercent
}

// RunParams returns the parameters that a caller can give: those that do not take their value from an item.
func (j *Job) RunParams() Params {
	w, _ := j.convert(job.ClusterConfig{})
	params := maps.Clone(j.Params)
	maps.DeleteFunc(params, func(name string, _ Param) bool { _, ofItem := w.Each.Params[name]; return ofItem })
	return params
}
