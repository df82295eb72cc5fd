package cronjob

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// report collects the notes of a conversion, and its first error.
type report struct {
	notes []string
	err   error
}

func (r *report) note(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(r.notes, note) {
		r.notes = append(r.notes, note)
	}
}

func (r *report) fail(format string, args ...any) {
	if r.err == nil {
		r.err = check.Invalidf(format, args...)
	}
}

// object is a map in a manifest. A field of the wrong type fails the report, and reads as if it were absent.
type object struct {
	fields map[string]any // never nil
	path   string         // with a final dot, unless it is empty
	report *report
}

func (o object) has(name string) bool { return o.fields[name] != nil }

// refuse fails without showing the value, which may be a password.
func (o object) refuse(name, expected string) {
	if o.has(name) {
		o.report.fail("%s%s: expected %s", o.path, name, expected)
	} else {
		o.report.fail("%s%s: missing: expected %s", o.path, name, expected)
	}
}

func field[T any](o object, name, expected string) T {
	value, ok := o.fields[name].(T)
	if !ok && o.has(name) {
		o.refuse(name, expected)
	}
	return value
}

func (o object) text(name string) string { return field[string](o, name, "a string in quotes") }
func (o object) flag(name string) bool   { return field[bool](o, name, "true or false, without quotes") }
func (o object) list(name string) []any  { return field[[]any](o, name, "a list") }

// choice returns one of the choices. The first is the default.
func (o object) choice(name string, choices ...string) string {
	value := o.text(name)
	if slices.Contains(choices, value) {
		return value
	}
	if value != "" {
		o.refuse(name, "one of "+strings.Join(choices, ", "))
	}
	return choices[0]
}

// count returns a whole number from 0. It stops at 68 years of seconds, so that no duration overflows.
func (o object) count(name string, absent int) int {
	if !o.has(name) {
		return absent
	}
	number, _ := o.fields[name].(json.Number)
	n, err := number.Float64()
	if err != nil || n < 0 || n != math.Trunc(n) {
		o.refuse(name, "a whole number from 0, without quotes")
		return absent
	}
	return int(min(n, math.MaxInt32))
}

// child returns the map in a field, or an empty one that is not part of o.
func (o object) child(name string) object {
	fields := field[map[string]any](o, name, "fields such as name: value")
	if fields == nil {
		fields = map[string]any{}
	}
	return object{fields, o.path + name + ".", o.report}
}

// ensure is like child, but adds the map if it is absent.
func (o object) ensure(name string) object {
	child := o.child(name)
	o.fields[name] = child.fields
	return child
}

// children returns the maps in a list.
func (o object) children(name string) (all []object) {
	for i, item := range o.list(name) {
		fields, ok := item.(map[string]any)
		if !ok {
			o.refuse(name, "a list of items with fields")
			return nil
		}
		all = append(all, object{fields, fmt.Sprintf("%s%s[%d].", o.path, name, i), o.report})
	}
	return all
}

// add appends an item to a list.
func (o object) add(name string, item map[string]any) { o.fields[name] = append(o.list(name), item) }

// texts returns a copy of a map of strings.
func (o object) texts(name string) map[string]string {
	child, all := o.child(name), map[string]string{}
	for _, key := range check.SortedKeys(child.fields) {
		all[key] = child.text(key)
	}
	return all
}
