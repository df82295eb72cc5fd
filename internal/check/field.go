package check

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Field says which value of a definition an error is about, in the notation of messages:
//
//	retry.backoff.max           a field
//	tags["rack"]                a key of a map, or an entry of a list
//	executor_config: timeout    a field of a part that has its own checks
//
// "" is no field.
type Field string

// Head returns the outermost field, without keys and parts: retry.backoff.max, tags or executor_config.
func (f Field) Head() string {
	if end := strings.IndexAny(string(f), " :["); end >= 0 {
		return string(f[:end])
	}
	return string(f)
}

// Path returns the names, keys and entries that lead to the value, from the outside in.
func (f Field) Path() (path []string) {
	for rest := string(f); ; {
		rest = strings.TrimLeft(rest, ".: [")
		if quoted, err := strconv.QuotedPrefix(rest); err == nil && rest[0] == '"' {
			name, _ := strconv.Unquote(quoted)
			path, rest = append(path, name), strings.TrimPrefix(rest[len(quoted):], "]")
			continue
		}
		end := 0
		for end < len(rest) && rest[end] != '.' && IsNameByte(rest[end]) {
			end++
		}
		if end == 0 {
			return path
		}
		path, rest = append(path, rest[:end]), rest[end:]
	}
}

// FieldOf returns the field of the first Error in err's chain, or "" if it has none.
func FieldOf(err error) Field {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.field
	}
	return ""
}

// IsMissing reports whether err is about a required field that has no value.
func IsMissing(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.missing
}

// Parts are the parts of a message, for a caller that has its own name for the field. Joined, they are the message.
type Parts struct {
	Field     string // as the message spells it
	Separator string // ": "; " " before a value; "" before a position
	Complaint string
}

// PartsOf returns the parts of err's message. One that does not begin with a field, such as that of a wrapped
// error, is all complaint. err must not be nil.
func PartsOf(err error) Parts {
	if e, ok := err.(*Error); ok && e.parts.joined() == e.Text { // callers may change Text
		return e.parts
	}
	return Parts{Complaint: err.Error()}
}

func (p Parts) joined() string { return p.Field + p.Separator + p.Complaint }

// invalid returns the Error with code Invalid that consists of the parts.
func (p Parts) invalid() *Error {
	return &Error{Code: Invalid, Text: p.joined(), field: Field(p.Field), parts: p}
}

// answerSpellings are the beginnings of answers that do not spell their field as a definition does.
var answerSpellings = [][2]string{{"job name ", "name "}, {"dst gap ", "dst.gap "}, {"dst repeat ", "dst.repeat "}}

// FieldOfAnswer returns the field of an error that came from another member. Such an error is only a code and a
// text: answers are stored in the replicated state, so all releases must write the same ones. The text begins
// with the field, but nothing marks its end, so Path may continue with words that no definition has.
func FieldOfAnswer(text string) Field {
	for _, spelling := range answerSpellings {
		if rest, found := strings.CutPrefix(text, spelling[0]); found {
			return Field(spelling[1] + rest)
		}
	}
	return Field(text)
}

// Key returns the field of a key in a map.
func Key(field, key string) string { return field + "[" + Quote(key) + "]" }

// Fieldf returns an Error with code Invalid about a field: "timezone: unknown time zone".
func Fieldf(field, format string, args ...any) error {
	return Parts{field, ": ", fmt.Sprintf(format, args...)}.invalid()
}

// Valuef is Fieldf for a format that begins with the field's value: "priority 200: expected -100 to 100".
func Valuef(field, format string, args ...any) error {
	return Parts{field, " ", fmt.Sprintf(format, args...)}.invalid()
}

// Entryf is Fieldf for an entry of a list, or a key of a map: `needs "a": listed twice`.
func Entryf(field, entry, format string, args ...any) error {
	return At(Valuef(field, "%s: %s", Quote(entry), fmt.Sprintf(format, args...)), field, entry)
}

// Missingf is Fieldf for a required field that has no value: "executor: missing: expected shell".
func Missingf(field, format string, args ...any) error {
	e := Parts{field, ": ", "missing: " + fmt.Sprintf(format, args...)}.invalid()
	e.missing = true
	return e
}

// Named returns an Error with code Invalid for the message of a library that was given the field as a name, and
// usually begins with it: "payload:1: unclosed action".
func Named(field, text string) error {
	rest, found := strings.CutPrefix(text, field)
	if !found {
		return At(Invalidf("%s", text), field)
	}
	if complaint, found := strings.CutPrefix(rest, ": "); found {
		return Parts{field, ": ", complaint}.invalid()
	}
	return Parts{field, "", rest}.invalid()
}

// Within returns the error of a part as an error of the field that holds the part. err must not be nil.
func Within(field string, err error) error { return wrap(field, ": ", err) }

// OfValue is Within for the error of a parser, which begins with the value: `finish_by "7": expected a time`.
func OfValue(field string, err error) error { return wrap(field, " ", err) }

func wrap(field, separator string, err error) error {
	e := Parts{field, separator, err.Error()}.invalid()
	e.missing = IsMissing(err)
	if inner := FieldOf(err); inner != "" {
		e.field += ": " + inner
	}
	return e
}

// At returns err with the same code and text, as an error about a field, or about entries within it. It is for
// messages that do not begin with their field. It returns nil for nil.
func At(err error, field string, entries ...string) error {
	if err == nil {
		return nil
	}
	for _, entry := range entries {
		field += "[" + strconv.Quote(entry) + "]"
	}
	return &Error{
		Code:    CodeOf(err),
		Text:    err.Error(),
		field:   Field(field),
		missing: IsMissing(err),
		parts:   PartsOf(err),
	}
}
