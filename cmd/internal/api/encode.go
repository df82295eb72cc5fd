package api

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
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
	return v.IsZero() || (v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.Len() == 0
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
	v := reflect.ValueOf(j)
	for _, c := range jobColumns {
		if value := v.Field(c.index); !isEmpty(value) && v.Type().Field(c.index).Tag.Get("readOnly") == "" {
			fields = append(fields, Field{c.name, asWritten(value.Interface(), j.Executor)})
		}
	}
	return fields
}

// asWritten converts the options in a field to their natural types: switches to booleans, variables and headers
// to maps. An option that would not survive the round trip stays a string.
func asWritten(value any, executor string) any {
	switch value := value.(type) {
	case Options:
		set, _ := orrery.ExecutorOptions(executor)
		return optionsAsWritten(set, value)
	case Processors:
		all := map[string]any{}
		for name, options := range value {
			set, _ := orrery.ProcessorOptions(name)
			all[name] = optionsAsWritten(set, options)
		}
		return all
	}
	return value
}

func optionsAsWritten(set *orrery.OptionSet, options map[string]string) any {
	if set == nil { // a plugin
		return options
	}
	all := map[string]any{}
	for name, text := range options {
		all[name] = text
	}
	for _, o := range set.Options {
		text, given := options[o.Name]
		if !given {
			continue
		}
		var written any
		switch o.Kind {
		case orrery.OptionSwitch, orrery.OptionShell:
			written = text == "true"
		case orrery.OptionVariables:
			written = mapOf(set.Read(options).Variables(o.Name))
		case orrery.OptionHeaders:
			written = mapOf(set.Read(options).Headers(o.Name))
		default:
			continue
		}
		if again, _ := orrery.OptionValue(o.Name, written); again == text {
			all[o.Name] = written
		}
	}
	return all
}

func mapOf(pairs []orrery.Pair) map[string]any {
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
		text = append(append(append(text, '"'), field.Name...), `":`...)
		text = append(text, value...)
	}
	return append(text, '}'), nil
}

// JobNow is the current and recent activity of a job. Its fields are only returned on request.
type JobNow struct {
	Recent  []Run  `json:"recent" doc:"latest runs, newest first"`
	Running uint64 `json:"running" doc:"number of executions that have started and not ended"`
	Waiting uint64 `json:"waiting" doc:"number of executions that have not started"`
	Command string `json:"command" doc:"what the job runs, in one line, without possible secrets"`

	Failing *Streak `json:"failing,omitempty" doc:"absent or null unless the last run failed or was lost"`
}

// Streak is a job's current series of failed or lost runs.
type Streak struct {
	Since    time.Time `json:"since" doc:"when the first of them ended"`
	Failures uint64    `json:"failures" doc:"number of runs"`
	Cut      bool      `json:"cut,omitempty" doc:"the streak may be longer: after a restart, a server only knows the runs in the job's history"`
}

// FromStreak converts a streak to its JSON form; nil stays nil.
func FromStreak(s *orrerypb.Streak) *Streak {
	if s == nil {
		return nil
	}
	return &Streak{Since: wire.Time(s.GetSinceNs()), Failures: s.GetFailures(), Cut: s.GetCut()}
}

// Run is a short form of an execution.
type Run struct {
	ID     string    `json:"id"`
	State  string    `json:"state" enum:"running,backoff,cancelling,succeeded,failed,lost,cancelled"`
	Reason string    `json:"reason,omitempty" doc:"reason for the outcome"`
	At     time.Time `json:"at" doc:"when it ended or, while it runs, when it started"`
	Took   float64   `json:"took" doc:"duration in seconds; 0 if it has not ended or never started"`
}

// NowOf combines the definition of a job with its runs.
func NowOf(v *orrerypb.JobView, runs *orrerypb.JobRuns) JobNow {
	return JobNow{
		Recent: FromRuns(runs.GetRuns()), Running: runs.GetRunning(), Waiting: runs.GetWaiting(),
		Command: commandLine(v.GetRecord().GetJob()), Failing: FromStreak(runs.GetStreak()),
	}
}

// FromRuns converts runs to their JSON form.
func FromRuns(runs []*orrerypb.Run) []Run {
	all := make([]Run, len(runs))
	for i, r := range runs {
		all[i] = Run{
			ID: FormatID(r.GetId()), Reason: r.GetReason(), At: wire.Time(r.GetStartedNs()),
			State: StateOf(&orrerypb.ExecutionRecord{State: r.GetState(), Outcome: r.GetOutcome()}),
		}
		if r.GetClosedNs() != 0 {
			all[i].At = wire.Time(r.GetClosedNs())
		}
		if r.GetStartedNs() != 0 {
			all[i].Took = max(0, time.Duration(cmp.Or(r.GetTookNs(), r.GetClosedNs()-r.GetStartedNs())).Round(time.Millisecond).Seconds())
		}
	}
	return all
}

// maxCommandBytes is the maximum length of a command line in lists, in bytes.
const maxCommandBytes = 300

func commandLine(j *orrerypb.Job) string {
	options := orrery.RedactOptions(j.GetExecutorConfig())
	line := orrery.CommandLine(j.GetExecutor(), func(name string) string { return options[name] })
	return text.Shorten(strings.Join(strings.Fields(line), " "), maxCommandBytes)
}

var jobFields, nowFields, namedFields = fieldsOf(reflect.TypeFor[Job]()), fieldsOf(reflect.TypeFor[JobNow]()), fieldsOf(reflect.TypeFor[Named]())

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
		switch near := orrery.Nearest(name, known); {
		case ofJob || ofNow:
		case near != "":
			return nil, orrery.Invalidf("fields: %q: unknown field; did you mean %s?", name, near)
		default:
			return nil, orrery.Invalidf("fields: %q: unknown field: expected a field of a job, or recent, running, waiting, failing or command", name)
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return nil, orrery.Invalidf("fields: expected comma-separated names, such as name,schedule_text,recent")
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

// Differing returns the names of the fields whose values differ in JSON. All empty values are equal.
func Differing(x, y Job) []string { return differing(jobColumns, &x, &y) }

// ChangesTo returns the fields in which another definition differs.
func (n Named) ChangesTo(other Named) (all []FieldChange) {
	for _, name := range differing(namedColumns, &n, &other) {
		i := namedFields[name].index
		all = append(all, FieldChange{name, reflect.ValueOf(n).Field(i).Interface(), reflect.ValueOf(other).Field(i).Interface()})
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
