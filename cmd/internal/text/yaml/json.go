package yaml

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/text"
)

// ParseJSON is like [Parse], but accepts only a sequence of JSON values.
func ParseJSON(data []byte) ([]Value, error) {
	return parseJSON(&jsonReader{data: stripFences(data), position: text.Position{Line: 1, Column: 1}})
}

// ParseJSONAt parses one valid JSON value that starts at the given position of a larger text. Like package json,
// it accepts repeated names. It fails only if the value is nested too deeply.
func ParseJSONAt(data []byte, at text.Position) (*Value, error) {
	all, err := parseJSON(&jsonReader{data: data, position: at, allowRepeats: true})
	if len(all) == 0 {
		return &Value{Position: at}, err
	}
	return &all[0], nil
}

func parseJSON(r *jsonReader) (all []Value, err error) {
	r.tokens = json.NewDecoder(bytes.NewReader(r.data))
	r.tokens.UseNumber()
	for {
		r.valueStart = int(r.tokens.InputOffset())
		token, err := r.next()
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, r.syntaxError(err)
		}
		v, err := r.value(token, 0)
		if err != nil {
			return nil, r.syntaxError(err)
		}
		if !v.None() {
			all = append(all, v)
		}
	}
}

type jsonReader struct {
	data       []byte
	tokens     *json.Decoder
	valueStart int           // earliest start of the outermost value
	at         int           // bytes read so far
	position   text.Position // position of at

	allowRepeats bool // a map may have a name twice
}

// next reads a token and moves to its start.
func (r *jsonReader) next() (json.Token, error) {
	r.move(int(r.tokens.InputOffset()))
	token, err := r.tokens.Token()
	if err == nil {
		rest := r.data[r.at:]
		r.move(r.at + len(rest) - len(bytes.TrimLeft(rest, " \t\r\n,:")))
	}
	return token, err
}

// move advances to an offset. It never goes back, so that long lines take linear time.
func (r *jsonReader) move(to int) {
	to = max(to, r.at)
	r.at, r.position = to, r.position.After(r.data[r.at:to])
}

func (r *jsonReader) value(token json.Token, depth int) (Value, error) {
	v := Value{Position: r.position}
	switch token := token.(type) {
	case string:
		v.Text, v.Quoted = token, true
	case json.Number:
		v.Text = token.String()
	case bool:
		v.Text = "false"
		if token {
			v.Text = "true"
		}
	case json.Delim:
		if depth > maxDepth {
			return v, v.errorf("more than %d levels", maxDepth)
		}
		v.Kind = List
		if token == '{' {
			v.Kind = Map
		}
		return v, r.items(&v, depth)
	}
	return v, nil
}

func (r *jsonReader) items(v *Value, depth int) error {
	var seen map[string]text.Position
	if v.Kind == Map && !r.allowRepeats {
		seen = map[string]text.Position{}
	}
	for r.tokens.More() {
		token, err := r.next()
		if err != nil {
			return err
		}
		item, err := r.value(token, depth+1)
		if err != nil {
			return err
		}
		if seen != nil && len(v.items)%2 == 0 {
			if first, ok := seen[item.Text]; ok {
				return item.errorf("%s is set twice, first on line %d", item.Text, first.Line)
			}
			seen[item.Text] = item.Position
		}
		v.items = append(v.items, item)
	}
	_, err := r.next() // closing bracket
	return err
}

const noComments = "JSON has no comments"

// syntaxError returns an error with the position and, for common mistakes, the cause.
func (r *jsonReader) syntaxError(err error) error {
	var located *text.Error
	if errors.As(err, &located) {
		return err
	}
	offset := len(r.data)
	var syntax *json.SyntaxError // only Unmarshal consistently sets the offset after the byte
	if err = json.Unmarshal(r.data[r.valueStart:], new(json.RawMessage)); errors.As(err, &syntax) && !strings.HasPrefix(syntax.Error(), "unexpected end") {
		offset = r.valueStart + int(syntax.Offset) - 1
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
