package yaml

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// ParseJSON is like [Parse], but accepts only a sequence of JSON values.
func ParseJSON(data []byte) (all []Value, err error) {
	r := jsonReader{data: stripFences(data), position: text.Position{Line: 1, Column: 1}}
	for syntax := json.NewDecoder(bytes.NewReader(r.data)); ; {
		if err := syntax.Decode(new(json.RawMessage)); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, r.syntaxError()
		}
		v, err := r.value(int(syntax.InputOffset()), 0)
		if err != nil {
			return nil, err
		}
		if !v.None() {
			all = append(all, v)
		}
	}
}

// ParseJSONAt parses one valid JSON value that starts at the given position of a larger text. Like package json,
// it accepts repeated names. It fails only if the value is nested too deeply, and then returns only its position.
func ParseJSONAt(data []byte, at text.Position) (*Value, error) {
	r := jsonReader{data: data, position: at, allowRepeats: true}
	v, err := r.value(len(data), 0)
	if err != nil {
		v = Value{Position: at}
	}
	return &v, err
}

// jsonReader converts JSON whose syntax has been checked to values.
type jsonReader struct {
	data         []byte
	offset       int           // of the next unread byte
	position     text.Position // of that byte
	allowRepeats bool          // a map may have a name twice
}

func (r *jsonReader) advance(to int) {
	r.offset, r.position = to, r.position.After(r.data[r.offset:to])
}

// peek skips white space and separators and returns the next byte.
func (r *jsonReader) peek() byte {
	r.advance(len(r.data) - len(bytes.TrimLeft(r.data[r.offset:], " \t\r\n,:")))
	return r.data[r.offset]
}

// value reads the next value, which ends at or before the offset limit.
func (r *jsonReader) value(limit, depth int) (Value, error) {
	first := r.peek()
	v := Value{Position: r.position}
	if first == '[' || first == '{' {
		v.Kind = List
		if first == '{' {
			v.Kind = Map
		}
		err := r.items(&v, limit, depth)
		return v, err
	}
	start, end := NextJSON(r.data[:limit], r.offset)
	r.advance(end)
	literal := r.data[start:end]
	switch first {
	case 'n':
	case '"':
		v.Text = unquote(literal)
		v.Quoted = true
	default:
		v.Text = string(literal)
	}
	return v, nil
}

func unquote(literal []byte) string {
	if bytes.IndexByte(literal, '\\') < 0 && utf8.Valid(literal) {
		return string(literal[1 : len(literal)-1])
	}
	var s string
	_ = json.Unmarshal(literal, &s) // the syntax is valid
	return s
}

func (r *jsonReader) items(v *Value, limit, depth int) error {
	if depth > maxDepth {
		return v.errorf("more than %d levels", maxDepth)
	}
	seen := map[string]text.Position{}
	for r.advance(r.offset + 1); r.peek() != ']' && r.peek() != '}'; {
		item, err := r.value(limit, depth+1)
		if err != nil {
			return err
		}
		if v.Kind == Map && !r.allowRepeats && len(v.items)%2 == 0 {
			if first, ok := seen[item.Text]; ok {
				return item.errorf("%s is set twice, first on line %d", item.Text, first.Line)
			}
			seen[item.Text] = item.Position
		}
		if len(v.items) == cap(v.items) {
			// append grows long slices in small steps, and slices.Grow allocates twice under the race detector.
			v.items = append(make([]Value, 0, 2*len(v.items)+2), v.items...)
		}
		v.items = append(v.items, item)
	}
	r.advance(r.offset + 1)
	return nil
}

// NextJSON returns the start and end offsets of the first value or name at or after from, in valid JSON. They are
// equal at the end of a list or an object.
func NextJSON(data []byte, from int) (start, end int) {
	start = len(data) - len(bytes.TrimLeft(data[from:], " \t\r\n,:"))
	depth, quoted := 0, false
	for end = start; end < len(data); end++ {
		switch c := data[end]; {
		case quoted && c == '\\':
			end++
		case c == '"':
			quoted = !quoted
		case quoted:
		case c == '{' || c == '[':
			depth++
		case depth > 0 && (c == '}' || c == ']'):
			depth--
		case depth == 0 && strings.IndexByte(" \t\r\n,:}]", c) >= 0:
			return start, end
		}
	}
	return start, len(data)
}

const noComments = "JSON has no comments"

// truncatedPhrase begins the error of encoding/json for a text that ends early.
const truncatedPhrase = "unexpected end"

// syntaxError returns the position of the error in the next value and, for common mistakes, its cause.
func (r *jsonReader) syntaxError() error {
	offset := len(r.data)
	var syntax *json.SyntaxError // only Unmarshal consistently sets the offset after the byte
	err := json.Unmarshal(r.data[r.offset:], new(json.RawMessage))
	if errors.As(err, &syntax) && !strings.HasPrefix(syntax.Error(), truncatedPhrase) {
		offset = r.offset + int(syntax.Offset) - 1
	}
	before := bytes.TrimRight(r.data[:offset], " \t\n")
	what := fmt.Sprint(err)
	switch rest := r.data[offset:]; {
	case len(rest) == 0:
		what = "unexpected end: a bracket or a quote is not closed"
	case strings.ContainsRune("]}", rune(rest[0])) && bytes.HasSuffix(before, []byte(",")):
		what = "unexpected comma after the last value"
	case rest[0] == '/':
		what = noComments
	}
	return &text.Error{Position: text.At(r.data, offset), Text: what}
}
