package definition

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/text/yaml"
)

var startOfText = text.Position{Line: 1, Column: 1}

func errorAt(at text.Position, format string, args ...any) error {
	return &text.Error{Position: at, Text: fmt.Sprintf(format, args...)}
}

// Source is the text of a job, from which errors get their positions. The zero value has no positions. It is small,
// because a request keeps one for each job of a list.
type Source struct {
	value        *yaml.Value // for JSON, nil until a position is needed
	json         []byte
	line, column int32 // where json starts
}

func sourceOf(raw rawValue) Source {
	return Source{json: raw.text, line: int32(raw.at.Line), column: int32(raw.at.Column)}
}

func (s Source) start() text.Position {
	return text.Position{Line: int(s.line), Column: int(s.column)}
}

// Compact returns the source without cached parse results.
func (s Source) Compact() Source {
	if s.json != nil {
		s.value = nil
	}
	return s
}

// Read decodes the job again. It must have been decoded without errors before.
func (s Source) Read() *Definition {
	if s.json == nil {
		return fromYAML(s.value)
	}
	d, _ := fromJSON(rawValue{text: s.json, at: s.start()})
	return d
}

// Locate returns the position of an error as file:line:column.
func (d *Definition) Locate(err error) string { return d.PositionOf(d.Mistake(d.Name(), err)) }

// PositionOf returns the position of a mistake as file:line:column.
func (d *Definition) PositionOf(m api.Mistake) string {
	return text.Position{Line: m.Line, Column: m.Column}.In(d.file)
}

// Mistake returns an error with its field and position. An error that has no position gets that of the field that
// its message starts with, as the messages of [orrery.Job.Problems] do, or that of the job if the field is missing.
func (s *Source) Mistake(job string, err error) api.Mistake {
	return s.MistakeIn(job, err.Error(), err)
}

// MistakeIn is Mistake for an error whose message does not start with the field, but about does.
func (s *Source) MistakeIn(job, about string, err error) api.Mistake {
	m := api.Mistake{Kind: kindOf(s.value), Job: job, Message: err.Error()}
	var located *text.Error
	if errors.As(err, &located) {
		m.Message = listPrefix.ReplaceAllString(located.Text, "")
		m.Field, m.Line, m.Column = leadingField(m.Message), located.Line, located.Column
		return m
	}
	m.Field = leadingField(about)
	if s.value == nil && s.json != nil {
		s.value, _ = yaml.ParseJSONAt(s.json, s.start()) // on failure, it has only the position of the job
	}
	if s.value == nil {
		return m
	}
	at := s.value.Position
	if found, path := findValue(s.value, about); found != nil {
		m.Field, at = path, found.Position
		if path == "retries" && !strings.HasPrefix(m.Message, path) {
			m.Message = strings.Replace(m.Message, "retry.max", path, 1)
		}
		if path == "schedule" {
			at.Column += scheduleErrorOffset(found)
		}
	}
	m.Line, m.Column = at.Line, at.Column
	return m
}

// listPrefix matches the prefix of errors about a job in a list.
var listPrefix = regexp.MustCompile(`^(?:jobs)?\[\d+\]\.?`)

// fieldPrefix matches the field at the start of an error.
var fieldPrefix = regexp.MustCompile(`^([a-z_]+(?:\.[a-z_]+)*)[ :\[]`)

// fieldSpellings maps the phrases that some errors start with to field names.
var fieldSpellings = strings.NewReplacer("job name ", "name ", "dst gap ", "dst.gap ", "dst repeat ", "dst.repeat ")

// leadingField returns the job's field at the start of an error, or "".
func leadingField(message string) string {
	found := fieldPrefix.FindStringSubmatch(normalizeField(message))
	if found == nil {
		return ""
	}
	first, _, _ := strings.Cut(found[1], ".")
	if !api.IsField(first) {
		return ""
	}
	return found[1]
}

func normalizeField(message string) string {
	const longest = len("dst repeat ")
	head := message[:min(len(message), longest)]
	return fieldSpellings.Replace(head) + message[len(head):]
}

// shorthands maps fields to the fields that a definition may use instead.
var shorthands = map[string]string{"retry": "retries", "overlap": "concurrency", "needs": "parent_job", "executor_config": "command", "executor": "command"}

// nextName matches the next name of a path in an error: retry.max, tags["rack"], executor_config: timeout.
var nextName = regexp.MustCompile(`^[.: \[]*(?:("(?:[^"\\]|\\.)*")\]?|([\w-]+))`)

// findValue returns the innermost value that an error names, with its path, or nil if the job does not have it.
func findValue(job *yaml.Value, message string) (found *yaml.Value, path string) {
	var names []string
	at := job
	for rest := normalizeField(message); ; {
		next := nextName.FindStringSubmatch(rest)
		if next == nil {
			break
		}
		name := next[2]
		if next[1] != "" {
			name, _ = strconv.Unquote(next[1])
		}
		inner := child(at, name)
		if inner == nil && at == job {
			if other := shorthands[name]; other != "" {
				return child(job, other), other
			}
		}
		if inner == nil {
			break
		}
		if at.Kind == yaml.Map {
			names = append(names, name)
		}
		at, found, rest = inner, inner, rest[len(next[0]):]
	}
	return found, strings.Join(names, ".")
}

// child returns the value of a name in a map. In a list, including joined schedules, it returns the string
// that equals name, or the map whose job is name.
func child(v *yaml.Value, name string) *yaml.Value {
	switch v.Kind {
	case yaml.Map:
		for key, value := range v.Pairs() {
			if strings.EqualFold(key.Text, name) {
				return value
			}
		}
	default:
		for _, item := range v.Items() {
			if job := child(item, "job"); item.Kind == yaml.Scalar && item.Text == name || job != nil && job.Text == name {
				return item
			}
		}
	}
	return nil
}

// scheduleErrorOffset returns the offset of the error within a schedule, in characters. It is 0 for strings with line
// breaks or escapes.
func scheduleErrorOffset(v *yaml.Value) int {
	at, known := orrery.MistakeAt(orrery.ScheduleSpec{Text: v.Text})
	if !known || v.Kind != yaml.Scalar || v.Block || strings.ContainsAny(v.Text, "\n\"\\'") {
		return 0
	}
	n := utf8.RuneCountInString(v.Text[:at])
	if v.Quoted {
		n++
	}
	return n
}
