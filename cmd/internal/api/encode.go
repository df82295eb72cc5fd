package api

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/internal/option"
)

// column is a struct field with its JSON name.
type column struct {
	name     string
	key      string // the quoted name with a leading comma and a trailing colon
	index    int
	optional bool // omitted if empty
}

func columnsOf(t reflect.Type) (all []column) {
	for i := range t.NumField() {
		name, options, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		if name != "" && name != "-" {
			all = append(all, column{name, `,"` + name + `":`, i, strings.HasPrefix(options, "omit")})
		}
	}
	return all
}

var jobColumns = columnsOf(reflect.TypeFor[Job]())

// AppendJSON appends the same JSON as json.Marshal, but several times as fast, since lists may contain ten
// thousand jobs.
func (j *Job) AppendJSON(b []byte) []byte {
	start, v := len(b), reflect.ValueOf(j).Elem()
	for i := range jobColumns {
		c := &jobColumns[i]
		if field := v.Field(c.index); !c.optional || !isEmpty(field) {
			b = appendValue(append(b, c.key...), field)
		}
	}
	b[start] = '{' // in place of the first comma
	return append(b, '}')
}

func isEmpty(v reflect.Value) bool {
	return v.IsZero() || ((v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.Len() == 0)
}

// appendValue appends the addressable value of a field. It leaves rare types to package json.
func appendValue(b []byte, v reflect.Value) []byte {
	switch v := v.Addr().Interface().(type) {
	case *string:
		return appendString(b, *v)
	case *bool:
		return strconv.AppendBool(b, *v)
	case *int:
		return strconv.AppendInt(b, int64(*v), 10)
	case *uint64:
		return strconv.AppendUint(b, *v, 10)
	case *time.Time:
		return appendTime(b, *v)
	case *Time:
		if !v.IsZero() {
			text, _ := v.MarshalJSON() // never fails for valid dates
			return append(b, text...)
		}
		return append(b, "null"...)
	case *[]string:
		if *v == nil { // fast path: most jobs have no dependents
			return append(b, "null"...)
		}
	case *map[string]string:
		return appendMap(b, *v)
	case *Options:
		return appendMap(b, *v)
	case *Processors:
		return appendEach(b, *v, appendMap)
	}
	text, _ := json.Marshal(v.Interface()) // strings and finite numbers never fail
	return append(b, text...)
}

// appendString appends a JSON string. It leaves escaping to package json.
func appendString(b []byte, s string) []byte {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c >= utf8.RuneSelf || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			text, _ := json.Marshal(s) // strings never fail
			return append(b, text...)
		}
	}
	return append(append(append(b, '"'), s...), '"')
}

func appendTime(b []byte, t time.Time) []byte {
	return append(t.AppendFormat(append(b, '"'), time.RFC3339Nano), '"')
}

func appendMap(b []byte, m map[string]string) []byte { return appendEach(b, m, appendString) }

// appendEach appends the entries sorted by key.
func appendEach[V any](b []byte, m map[string]V, value func([]byte, V) []byte) []byte {
	if m == nil {
		return append(b, "null"...)
	}
	keys := make([]string, 0, 8) // stays on the stack, unlike slices.Sorted
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	b = append(b, '{')
	for i, key := range keys {
		if i > 0 {
			b = append(b, ',')
		}
		b = value(append(appendString(b, key), ':'), m[key])
	}
	return append(b, '}')
}

// Fields is an ordered list of named fields. Its JSON form is an object.
type Fields []Field

// Field is one of Fields.
type Field struct {
	Name  string
	Value any
}

// Definition returns the fields that a user would write to create the job, in order, without defaults and
// read-only fields.
func (j Job) Definition() Fields {
	if j.Concurrency == "allow" {
		j.Concurrency = ""
	}
	var fields Fields
	v := reflect.ValueOf(j.Folded())
	for _, c := range jobColumns {
		if value := v.Field(c.index); !isEmpty(value) && v.Type().Field(c.index).Tag.Get("readOnly") == "" {
			fields = append(fields, Field{c.name, asWritten(value.Interface(), j.Executor)})
		}
	}
	return fields
}

// asWritten converts the options in a field to their natural types: switches to booleans, variables, headers
// and pods to maps. An option that would not survive the round trip stays a string.
func asWritten(value any, executor string) any {
	switch value := value.(type) {
	case *ApprovalRule:
		if *value == (ApprovalRule{}) {
			return true
		}
	case Options:
		set, _ := option.OfExecutor(executor)
		return optionsAsWritten(set, value)
	case Processors:
		all := map[string]any{}
		for name, options := range value {
			set, _ := option.OfProcessor(name)
			all[name] = optionsAsWritten(set, options)
		}
		return all
	}
	return value
}

func optionsAsWritten(set *option.Set, options map[string]string) map[string]any {
	all := map[string]any{}
	for name, text := range options {
		all[name] = text
	}
	if set == nil { // a plugin
		return all
	}
	for _, o := range set.Options {
		text, given := options[o.Name]
		if !given {
			continue
		}
		var written any
		switch o.Kind {
		case option.KindSwitch, option.KindShell:
			written = text == "true"
		case option.KindVariables:
			written = mapOf(set.Read(options).Variables(o.Name))
		case option.KindHeaders:
			written = mapOf(set.Read(options).Headers(o.Name))
		case option.KindJSON, option.KindArguments:
			if set.Name != option.ExecutorKubernetes { // programs expect strings from the older executors
				continue
			}
			written = option.DecodeJSON(text)
		default:
			continue
		}
		if again, _ := option.TextOf(o.Name, written); again == text && written != nil {
			all[o.Name] = written
		}
	}
	return all
}

func mapOf(pairs []option.Pair) map[string]any {
	all := map[string]any{}
	for _, p := range pairs {
		all[p.Name] = p.Value
	}
	return all
}

func (f Fields) MarshalJSON() ([]byte, error) {
	text := []byte{'{'}
	for i, field := range f {
		if i > 0 {
			text = append(text, ',')
		}
		value, err := json.Marshal(field.Value)
		if err != nil {
			return nil, err
		}
		text = append(append(appendString(text, field.Name), ':'), value...)
	}
	return append(text, '}'), nil
}

var (
	jobFields   = fieldsOf(reflect.TypeFor[Job]())
	nowFields   = fieldsOf(reflect.TypeFor[JobNow]())
	namedFields = fieldsOf(reflect.TypeFor[Named]())
)
