package job

import (
	"bytes"
	"cmp"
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

	SourceItem ValueSource = "item" // see Each.Values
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

// CheckDeclared returns an error with code Invalid if a given value has no parameter, as after an edit that
// has renamed it.
func (ps Params) CheckDeclared(given Given) error {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(given.Values)), slices.Sorted(maps.Keys(given.Sealed))) {
		if _, declared := ps[name]; !declared && name != unfitKey {
			return check.Invalidf("parameter %s: this run has a value for it, but the job no longer has the parameter",
				name)
		}
	}
	return nil
}

// Resolve returns a value for each parameter; see [ValueSource]. root has the values of the run
// that began the chain, and parents are in the order of Needs. Values of other names are ignored;
// see [Params.CheckDeclared]. The error has code Invalid, and names the first
// value that is missing or wrong.
func (ps Params) Resolve(given, root Given, parents []Parent) (Values, error) {
	if text := given.Unfit(); text != "" {
		return nil, check.Invalidf("%s", text)
	}
	var all Values
	size := 0
	for _, name := range ps.Names() {
		p, field := ps[name], "parameter "+name
		v, found := given.value(name, SourceGiven)
		if !found {
			var err error
			if v, found, err = resultAt(p, p.path(name), parents); err != nil {
				return nil, check.Invalidf("%s %v", field, err)
			}
		}
		if !found {
			v, found = root.value(name, SourceRoot)
		}
		switch {
		case !found && p.Default != nil:
			v = Value{Text: *p.Default, Source: SourceDefault}
		case !found && len(parents) == 1 && parents[0].NoItems && !strings.Contains(p.path(name), "."):
			v = Value{Text: emptyResult, Source: SourceResult, Job: parents[0].Job, Execution: parents[0].Execution}
		case !found && len(parents) > 0:
			return nil, check.Invalidf("%s: missing: no job in needs has the result %s, and there is no default",
				field, check.Shorten(p.path(name)))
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
		size += len(name) + len(v.Text) + max(len(v.Sealed)-sealOverhead, 0)
		if size > MaxValueBytes {
			return nil, check.Invalidf("parameter %s: too long: the values of a run may total at most %d bytes; pass a reference to the data instead", name, MaxValueBytes)
		}
		v.Name = name
		v.Secret = p.Secret || v.Sealed != nil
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

// valueAt follows a path from values into the JSON that they hold. Keys may contain dots, as the
// names of members do: the longest that matches counts.
func valueAt(values map[string]string, path string) (string, bool) {
	switch name := resultOf(values, path); name {
	case "":
		return "", false
	case path:
		return values[name], true
	default:
		return valueAt(elementsOf([]byte(values[name])), path[len(name)+1:])
	}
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
		if string(raw) != "null" {
			values = withEntry(values, name, rawText(raw))
		}
	}
	return values
}

func rawText(raw json.RawMessage) (text string) {
	if json.Unmarshal(raw, &text) == nil {
		return text
	}
	var compact bytes.Buffer
	_ = json.Compact(&compact, raw) // it was parsed before
	return compact.String()
}

// ParseValues parses a JSON object of values by name. Numbers keep their spelling, lists and
// objects stay JSON, and null is no value. An empty body or null has none. The error has code Invalid.
func ParseValues(body []byte) (map[string]string, error) {
	if text := bytes.TrimSpace(body); len(text) == 0 || string(text) == "null" {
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

// MaxKeptBody is the size in bytes up to which the body of a call or a message is kept for a retry.
const MaxKeptBody = 64 << 10

// Extract returns the values in the body of a call or a message, checked as by Check. Other fields
// are ignored. The body must be JSON or empty, unless a parameter takes all of it or there are none.
func (ps Params) Extract(body []byte) (map[string]string, error) {
	return ps.ExtractWith(body, Given{})
}

// ExtractWith is Extract for a retry, in which the given values take the place of those in the body.
// They are checked too, but not returned.
func (ps Params) ExtractWith(body []byte, given Given) (values map[string]string, err error) {
	if len(ps) == 0 {
		return nil, nil
	}
	fields, readable := elementsOf(body), json.Valid(body) || len(bytes.TrimSpace(body)) == 0
	var missing error
	for _, name := range ps.Names() {
		p := ps[name]
		if _, replaced := given.value(name, SourceGiven); replaced {
			readable = true
		} else if p.From == wholeBody && len(body) > 0 {
			values, readable = withEntry(values, name, string(body)), true
		} else if text, found := valueAt(fields, p.path(name)); found {
			values = withEntry(values, name, text)
		} else if p.Default == nil && missing == nil {
			missing = check.Invalidf("parameter %s: missing: expected %s at %s in the body",
				name, p.expected(), check.Shorten(p.path(name)))
		}
	}
	if !readable {
		return nil, check.Invalidf(
			"parameters: the body is not JSON; send JSON, or declare a parameter with from: . to get it as text",
		)
	}
	if err := cmp.Or(missing, ps.Check(Given{Values: values}.With(given))); err != nil {
		return nil, err
	}
	return values, nil
}

// With returns the values of g and other. Of two with one name, that of other counts.
func (g Given) With(other Given) Given {
	kept := slices.DeleteFunc(g.List(), func(v Value) bool {
		_, replaced := other.value(v.Name, SourceGiven)
		return replaced
	})
	return append(kept, other.List()...).Given()
}

// Declared returns the given values that have a parameter.
func (ps Params) Declared(g Given) Given {
	return slices.DeleteFunc(g.List(), func(v Value) bool {
		_, declared := ps[v.Name]
		return !declared
	}).Given()
}
