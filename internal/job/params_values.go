package job

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Value is the value of a parameter in one run, and where it came from.
type Value struct {
	Name   string
	Text   string // unless it is sealed
	Sealed []byte
	Secret bool // it must not be shown
	Source ValueSource

	Job       string // with SourceResult: whose result it is
	Execution execution.ID
}

// ValueSource says where a value came from. The first of these that has one counts.
type ValueSource string

const (
	SourceGiven   ValueSource = "given"   // for this run
	SourceResult  ValueSource = "result"  // of the first needed job that has it
	SourceRoot    ValueSource = "root"    // a parameter of the run that began the chain
	SourceDefault ValueSource = "default" // of the definition
)

// String describes the value without showing a secret: rows=12 from import 41.
func (v Value) String() string {
	text := v.Name + "=" + check.Shorten(v.Text)
	if v.Secret {
		text = v.Name + "=" + option.Redacted
	}
	switch v.Source {
	case SourceResult:
		return fmt.Sprintf("%s from %s %d", text, v.Job, v.Execution)
	case SourceRoot:
		return text + " from the first run of the chain"
	case SourceDefault:
		return text + " by default"
	}
	return text
}

// Values are the values of a run, sorted by name.
type Values []Value

// Given returns the values without their sources. Empty maps are nil.
func (vs Values) Given() (g Given) {
	for _, v := range vs {
		if v.Sealed != nil {
			g.Sealed = withEntry(g.Sealed, v.Name, v.Sealed)
		} else {
			g.Values = withEntry(g.Values, v.Name, v.Text)
		}
	}
	return g
}

func withEntry[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = value
	return m
}

// Parent is an ended run of a needed job. Besides its Results it has the results exit_code,
// outcome and output.
type Parent struct {
	Job       string
	Execution execution.ID
	Outcome   execution.Outcome
	ExitCode  int
	Output    []byte
	Results   map[string]string
}

// CheckDeclared returns an error with code Invalid if a given value has no parameter, as after an edit that has renamed it.
func (ps Params) CheckDeclared(given Given) error {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(given.Values)), slices.Sorted(maps.Keys(given.Sealed))) {
		if _, declared := ps[name]; !declared && name != unfitKey {
			return check.Invalidf("parameter %s: this run has a value for it, but the job no longer has the parameter", name)
		}
	}
	return nil
}

// Resolve returns a value for each parameter; see [ValueSource]. root has the values of the run
// that began the chain, and parents are in the order of Needs. Values of other names are ignored;
// see [Params.CheckDeclared]. The error has code Invalid, and names the first
// value that is missing or wrong.
func (ps Params) Resolve(given, root Given, parents []Parent) (Values, error) {
	if text, unfit := given.Values[unfitKey]; unfit {
		return nil, check.Invalidf("%s", text)
	}
	var all Values
	size := 0
	for _, name := range ps.Names() {
		p, field := ps[name], "parameter "+name
		v, found := given.value(name, SourceGiven)
		if !found {
			v, found = resultAt(p.path(name), parents)
		}
		if !found {
			v, found = root.value(name, SourceRoot)
		}
		switch {
		case !found && p.Default != nil:
			v = Value{Text: *p.Default, Source: SourceDefault}
		case !found && len(parents) > 0:
			return nil, check.Invalidf("%s: missing: no job in needs has the result %s, and there is no default", field, check.Shorten(p.path(name)))
		case !found:
			return nil, check.Invalidf("%s: missing: expected %s", field, p.expected())
		case v.Source == SourceResult:
			field += fmt.Sprintf(" from %s %d:", v.Job, v.Execution)
		}
		if v.Sealed == nil {
			if err := p.check(field, v.Text); err != nil {
				return nil, err
			}
		}
		if size += len(name) + len(v.Text) + max(len(v.Sealed)-sealOverhead, 0); size > MaxValueBytes {
			return nil, check.Invalidf("parameter %s: too long: the values of a run may total at most %d bytes; pass a reference to the data instead", name, MaxValueBytes)
		}
		v.Name, v.Secret = name, p.Secret || v.Sealed != nil
		all = append(all, v)
	}
	return all, nil
}

func (g Given) value(name string, source ValueSource) (Value, bool) {
	if sealed := g.Sealed[name]; sealed != nil {
		return Value{Sealed: sealed, Source: source}, true
	}
	text, found := g.Values[name]
	return Value{Text: text, Source: source}, found
}

// resultAt finds a result. A path that begins with the name of a parent refers only to that one;
// of several such names, the longest counts.
func resultAt(path string, parents []Parent) (Value, bool) {
	named := ""
	for _, p := range parents {
		if len(p.Job) > len(named) && strings.HasPrefix(path, p.Job+".") {
			named = p.Job
		}
	}
	for _, p := range parents {
		if named != "" && p.Job != named {
			continue
		}
		if text, found := p.result(strings.TrimPrefix(path, named+".")); found {
			return Value{Text: text, Source: SourceResult, Job: p.Job, Execution: p.Execution}, true
		}
	}
	return Value{}, false
}

// result returns the result at a path, which may continue into JSON.
func (p Parent) result(path string) (string, bool) {
	all := map[string]string{
		"exit_code": strconv.Itoa(p.ExitCode),
		"outcome":   p.Outcome.String(),
		"output":    strings.ToValidUTF8(strings.TrimRight(string(p.Output), "\r\n"), "\uFFFD"),
	}
	maps.Copy(all, p.Results)
	return valueAt(all, path)
}

// valueAt follows a path from values into the JSON that they hold. Keys may contain dots, as the
// names of members do: the longest that matches counts.
func valueAt(values map[string]string, path string) (string, bool) {
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '.') {
		text, found := values[path[:end]]
		switch {
		case found && end == len(path):
			return text, true
		case found:
			return valueAt(elementsOf([]byte(text)), path[end+1:])
		}
	}
	return "", false
}

// elementsOf returns the members of a JSON object by name, or the elements of a list by index.
// It returns nil for anything else.
func elementsOf(text []byte) map[string]string {
	var list []json.RawMessage
	if json.Unmarshal(text, &list) != nil {
		values, _ := parseValues(text)
		return values
	}
	object := map[string]json.RawMessage{}
	for i, element := range list {
		object[strconv.Itoa(i)] = element
	}
	return rawTexts(object)
}

func parseValues(text []byte) (map[string]string, error) {
	var object map[string]json.RawMessage
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return nil, check.Invalidf(`expected a JSON object, such as {"customer": 42}`)
	}
	if err := json.Unmarshal(text, &object); err != nil {
		return nil, check.Invalidf("expected one JSON object: %v", err)
	}
	return rawTexts(object), nil
}

// rawTexts unquotes strings, leaves out null, and keeps all else as compact JSON.
func rawTexts(object map[string]json.RawMessage) (values map[string]string) {
	for name, raw := range object {
		var text string
		if json.Unmarshal(raw, &text) != nil {
			var compact bytes.Buffer
			_ = json.Compact(&compact, raw) // it was parsed before
			text = compact.String()
		}
		if string(raw) != "null" {
			values = withEntry(values, name, text)
		}
	}
	return values
}

// ParseValues parses a JSON object of values by name. Numbers keep their spelling, lists and
// objects stay JSON, and null is no value. An empty body has none. The error has code Invalid.
func ParseValues(body []byte) (map[string]string, error) {
	if len(bytes.TrimSpace(body)) == 0 {
		return nil, nil
	}
	values, err := parseValues(body)
	if err != nil {
		return nil, check.Invalidf("parameters: %v", err)
	}
	return values, nil
}

// wholeBody is the path of a whole call or message.
const wholeBody = "."

// Extract returns the values in the body of a call or a message, checked as by Check. Other fields
// are ignored. The body must be JSON or empty, unless a parameter takes all of it or there are none.
func (ps Params) Extract(body []byte) (values map[string]string, err error) {
	if len(ps) == 0 {
		return nil, nil
	}
	fields, readable := elementsOf(body), json.Valid(body) || len(bytes.TrimSpace(body)) == 0
	for name, p := range ps {
		if p.From == wholeBody && len(body) > 0 {
			values, readable = withEntry(values, name, string(body)), true
		} else if text, found := valueAt(fields, p.path(name)); found {
			values = withEntry(values, name, text)
		}
	}
	if !readable {
		return nil, check.Invalidf("parameters: the body is not JSON; send JSON, or declare a parameter with from: . to get it as text")
	}
	for _, name := range ps.Names() {
		if _, found := values[name]; !found && ps[name].Default == nil {
			return nil, check.Invalidf("parameter %s: missing: expected %s at %s in the body", name, ps[name].expected(), check.Shorten(ps[name].path(name)))
		}
	}
	if err := ps.Check(Given{Values: values}); err != nil {
		return nil, err
	}
	return values, nil
}
