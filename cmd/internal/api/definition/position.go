package definition

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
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
	line, column int32 // where the text in the json field starts within its document
}

func sourceOf(raw rawValue) Source {
	return Source{json: raw.text, line: int32(raw.at.Line), column: int32(raw.at.Column)}
}

func (s Source) start() text.Position {
	return text.Position{Line: int(s.line), Column: int(s.column)}
}

// parsed returns the source's syntax tree with line and column numbers, and parses JSON text on first use. It returns
// nil if the source has no text that can be parsed.
func (s *Source) parsed() *yaml.Value {
	if s.value == nil && s.json != nil {
		s.value, _ = yaml.ParseJSONAt(s.json, s.start())
	}
	return s.value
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
	return fromJSON(rawValue{text: s.json, at: s.start()})
}

// Locate returns the position of an error as file:line:column.
func (d *Definition) Locate(err error) string { return d.PositionOf(d.Mistake(d.Name(), err)) }

// PositionOf returns the position of a mistake as file:line:column.
func (d *Definition) PositionOf(m api.Mistake) string {
	return text.Position{Line: m.Line, Column: m.Column}.In(d.file)
}

// Mistake returns an error with its field and position. An error that has no position gets that of its field, or
// that of the job if the field is missing. err may be an answer of the cluster.
func (s *Source) Mistake(job string, err error) api.Mistake {
	return s.MistakeIn(job, string(cmp.Or(check.FieldOf(err), check.FieldOfAnswer(err.Error()))), err)
}

// MistakeIn is Mistake for an error about the given field, whatever err says. "" is the job as a whole.
func (s *Source) MistakeIn(job, field string, err error) api.Mistake {
	m := api.Mistake{Kind: kindOf(s.value), Job: job, Message: err.Error()}
	if located, ok := errors.AsType[*text.Error](err); ok {
		skip := listPrefix(located.Path)
		m.Message, m.Field = located.Text[skip:], knownField(check.Field(located.Path[skip:]))
		m.Line = located.Line
		m.Column = located.Column
		return m
	}
	about := check.Field(field)
	m.Field = knownField(about)
	if s.parsed() == nil {
		return m
	}
	m.Message = s.RespellError(err)
	about = check.Field(s.Respell(field))
	at := s.value.Position
	if found, path := findValue(s.value, about.Path()); found != nil {
		m.Field = path
		at = found.Position
		if path == "retries" && about.Head() == "retry.max" { // name the shorthand that the job uses
			m.Message = path + m.Message[len(about.Head()):]
		}
		if path == "schedule" {
			at.Column += scheduleErrorOffset(found)
		}
	}
	m.Line = at.Line
	m.Column = at.Column
	return m
}

// listPrefix returns how many bytes at the start of a path select a job of a list, as in jobs[3].retry.
func listPrefix(path string) int {
	if !strings.HasPrefix(path, "[") && !strings.HasPrefix(path, "jobs[") {
		return 0
	}
	_, rest, _ := strings.Cut(path, "]")
	return len(path) - len(strings.TrimPrefix(rest, "."))
}

// knownField returns the outermost field if definitions have it and its path consists of field names, or else "".
func knownField(f check.Field) string {
	head := f.Head()
	first, _, _ := strings.Cut(head, ".")
	if !api.IsField(first) || strings.Trim(head, "abcdefghijklmnopqrstuvwxyz_.") != "" {
		return ""
	}
	return head
}

// shorthands maps fields to the fields that a definition may use instead.
var shorthands = map[string]string{
	"retry":           "retries",
	"overlap":         "concurrency",
	"needs":           "parent_job",
	"executor_config": "command",
	"executor":        "command",
}

// findValue follows a path as far as the job has it. It returns the innermost value with the keys that lead to it,
// or nil if the job lacks even the outermost.
func findValue(job *yaml.Value, path []string) (found *yaml.Value, keys string) {
	var names []string
	at := job
	for _, name := range path {
		inner := child(at, name)
		if other := shorthands[name]; inner == nil && at == job && other != "" {
			return child(job, other), other
		}
		if inner == nil {
			break
		}
		if at.Kind == yaml.Map {
			names = append(names, name)
		}
		at, found = inner, inner
	}
	return found, strings.Join(names, ".")
}

// child returns the value of a name in a map. In a list, including joined schedules, it returns the string
// that equals name, the map whose job is name, or the map at an index such as [0].
func child(v *yaml.Value, name string) *yaml.Value {
	switch v.Kind {
	case yaml.Map:
		for key, value := range v.Pairs() {
			if strings.EqualFold(key.Text, name) {
				return value
			}
		}
	default:
		for i, item := range v.Items() {
			if item.Kind == yaml.Map && name == "["+strconv.Itoa(i)+"]" {
				return item
			}
			job := child(item, "job")
			if (item.Kind == yaml.Scalar && item.Text == name) || (job != nil && job.Text == name) {
				return item
			}
		}
	}
	return nil
}

// scheduleErrorOffset returns the offset of the error within a schedule, in characters. It is 0 for strings with line
// breaks or escapes.
func scheduleErrorOffset(v *yaml.Value) int {
	at, known := schedule.MistakeAt(schedule.Spec{Text: v.Text})
	if !known || v.Kind != yaml.Scalar || v.Block || strings.ContainsAny(v.Text, "\n\"\\'") {
		return 0
	}
	n := utf8.RuneCountInString(v.Text[:at])
	if v.Quoted {
		n++
	}
	return n
}
