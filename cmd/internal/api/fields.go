package api

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// fieldsOf maps JSON names to the fields of a struct.
func fieldsOf(t reflect.Type) map[string]column {
	fields := map[string]column{}
	for _, c := range columnsOf(t) {
		fields[c.name] = c
	}
	return fields
}

// IsField reports whether name is the JSON name of a field of [Job] or [Named].
func IsField(name string) bool { return jobFields[name].name != "" || namedFields[name].name != "" }

// JobFields is a set of field names of [Job] and [JobNow].
type JobFields []string

// ParseJobFields reads comma-separated names.
func ParseJobFields(text string) (JobFields, error) {
	var names JobFields
	known := slices.Concat(slices.Sorted(maps.Keys(jobFields)), slices.Sorted(maps.Keys(nowFields)))
	for name := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ' ' }) {
		if names.Has(name) {
			continue
		}
		_, ofJob := jobFields[name]
		_, ofNow := nowFields[name]
		switch near := check.Nearest(name, known); {
		case ofJob || ofNow:
		case near != "":
			return nil, check.Invalidf("fields: %q: unknown field; did you mean %s?", name, near)
		default:
			return nil, check.Invalidf("fields: %q: unknown field: expected a field of a job, or recent, running, waiting, failing, attention or command", name)
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return nil, check.Invalidf("fields: expected comma-separated names, such as name,schedule_text,recent")
	}
	return names, nil
}

// Has reports whether f contains any of the names.
func (f JobFields) Has(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return slices.Contains(f, name) })
}

// Append appends a JSON object with only these fields, including empty ones.
func (f JobFields) Append(b []byte, j Job, now JobNow) []byte {
	ofJob, ofNow := reflect.ValueOf(&j).Elem(), reflect.ValueOf(&now).Elem()
	b = append(b, '{')
	for i, name := range f {
		if i > 0 {
			b = append(b, ',')
		}
		value := ofJob.Field(jobFields[name].index)
		if c, ok := nowFields[name]; ok {
			value = ofNow.Field(c.index)
		}
		b = appendValue(append(appendString(b, name), ':'), value)
	}
	return append(b, '}')
}

// Field returns the value of a field by its JSON name, which must exist.
func (j Job) Field(name string) any {
	return reflect.ValueOf(j).Field(jobFields[name].index).Interface()
}

// WithField returns the job with another value in a field. name and value are as for [Job.Field].
func (j Job) WithField(name string, value any) Job {
	reflect.ValueOf(&j).Elem().Field(jobFields[name].index).Set(reflect.ValueOf(value))
	return j
}

// Differing returns the names of the fields whose values differ in JSON. All empty values are equal.
func Differing(x, y Job) []string { return differing(jobColumns, &x, &y) }

// ChangesTo returns the fields in which another definition differs.
func (n Named) ChangesTo(other Named) (all []FieldChange) {
	for _, name := range differing(namedColumns, &n, &other) {
		i := namedFields[name].index
		all = append(all, FieldChange{
			name, reflect.ValueOf(n).Field(i).Interface(), reflect.ValueOf(other).Field(i).Interface(),
		})
	}
	return all
}

func differing(columns []column, x, y any) (names []string) {
	of, other := reflect.ValueOf(x).Elem(), reflect.ValueOf(y).Elem()
	for _, c := range columns {
		a, b := of.Field(c.index), other.Field(c.index)
		if !bytes.Equal(appendValue(nil, a), appendValue(nil, b)) && !(isEmpty(a) && isEmpty(b)) {
			names = append(names, c.name)
		}
	}
	return names
}
