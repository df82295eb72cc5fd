// Package yaml parses YAML and JSON into values with positions and decodes them into Go types. It also writes
// YAML that all parsers read alike.
//
// Values keep their spelling: where a string is expected, 07 is "07" and on is "on". Numbers and booleans may
// use any spelling of YAML 1.1 or 1.2, unless the two versions disagree on its meaning. Errors include the
// position and what is expected.
package yaml

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/aliasdata"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// Kind is the type of a value.
type Kind uint8

const (
	Scalar Kind = iota // string, number, boolean or null
	List
	Map
)

// Value is a value with its position. Aliases and merge keys are resolved.
type Value struct {
	text.Position
	Kind   Kind
	Quoted bool    // scalar only: always a string, whatever it looks like
	Block  bool    // scalar only: the text starts on the line after the position
	Text   string  // scalar only: the text as written
	Joined []Joint // scalar only: line ends that were folded into spaces
	items  []Value // items of a list; alternating names and values of a map
}

// Joint is a line end within a scalar that YAML folds into a space, as it does everywhere but in a | block.
type Joint struct{ Before, After string } // the two lines, trimmed

// Items iterates over the items of a list.
func (v *Value) Items() iter.Seq2[int, *Value] {
	return func(yield func(int, *Value) bool) {
		for i := range v.items {
			if !yield(i, &v.items[i]) {
				return
			}
		}
	}
}

// Pairs iterates over the names and values of a map, in order. Names are unique.
func (v *Value) Pairs() iter.Seq2[*Value, *Value] {
	return func(yield func(name, value *Value) bool) {
		for i := 0; i < len(v.items); i += 2 {
			if !yield(&v.items[i], &v.items[i+1]) {
				return
			}
		}
	}
}

// Names returns the names of a map, in order.
func (v *Value) Names() (names []string) {
	for name := range v.Pairs() {
		names = append(names, name.Text)
	}
	return names
}

// Only returns a copy of a map with the pairs whose names are selected. If that is one pair, the copy has its position.
func (v *Value) Only(selected func(name string) bool) *Value {
	size := 0 // a slice that grows would allocate several times as much
	for name := range v.Pairs() {
		if selected(name.Text) {
			size += 2
		}
	}
	part := &Value{Position: v.Position, Kind: Map, items: make([]Value, 0, size)}
	for name, value := range v.Pairs() {
		if selected(name.Text) {
			part.items = append(part.items, *name, *value)
		}
	}
	if part.Len() == 1 {
		part.Position = part.items[0].Position
	}
	return part
}

// PutBelow turns a scalar into a map that has it under a name. It leaves any other value, null and nil unchanged.
func (v *Value) PutBelow(name string) {
	if v != nil && v.Kind == Scalar && !v.None() {
		key := Value{Position: v.Position, Kind: Scalar, Quoted: true, Text: name}
		*v = Value{Position: v.Position, Kind: Map, items: []Value{key, *v}}
	}
}

// PutInList turns a scalar into a list of that one item. It leaves any other value, and null, unchanged.
func (v *Value) PutInList() {
	if v.Kind == Scalar && !v.None() {
		*v = Value{Position: v.Position, Kind: List, items: []Value{*v}}
	}
}

// Len returns the number of items or pairs.
func (v *Value) Len() int {
	if v.Kind == Map {
		return len(v.items) / 2
	}
	return len(v.items)
}

// None reports whether the value is null.
func (v *Value) None() bool {
	return v.Kind == Scalar && !v.Quoted && (v.Text == "" || v.Text == "~" || v.Text == "null")
}

// errorf returns an error about the value.
func (v *Value) errorf(format string, args ...any) error {
	return &text.Error{Position: v.Position, Text: fmt.Sprintf(format, args...)}
}

// Parse reads the YAML or JSON documents of a text returned by [text.Decode], without empty ones. Anchors
// are also valid in later documents. The error is of type [*text.Error].
func Parse(data []byte) ([]Value, error) {
	return ParseWithin(data, baseExpansion+expansionPerByte*len(data))
}

// ParseWithin is Parse for untrusted texts: aliases and merge keys may expand to at most limit values.
func ParseWithin(data []byte, limit int) ([]Value, error) {
	data = stripFences(data)
	start := bytes.TrimLeft(data, " \t\n")
	if !bytes.HasPrefix(start, []byte("{")) && !bytes.HasPrefix(start, []byte("[")) {
		return parseYAML(data, limit)
	}
	all, err := ParseJSON(data)
	var e *text.Error
	if err == nil || (errors.As(err, &e) && e.Text == noComments) { // YAML would read the comment as part of a string
		return all, err
	}
	found, errYAML := parseYAML(data, limit) // YAML flow maps look like JSON
	if errYAML != nil && bytes.HasPrefix(bytes.TrimLeft(start, "[{ \t\n"), []byte(`"`)) {
		return nil, err
	}
	return found, errYAML
}

// stripFences blanks out Markdown code fences, which are often copied along. Line numbers do not change.
func stripFences(data []byte) []byte {
	fence := []byte("```")
	if !bytes.HasPrefix(bytes.TrimLeft(data, " \t\n"), fence) {
		return data
	}
	var code []byte
	for line := range bytes.Lines(data) {
		if bytes.HasPrefix(bytes.TrimLeft(line, " \t"), fence) {
			line = []byte("\n")
		}
		code = append(code, line...)
	}
	return code
}

func parseYAML(data []byte, limit int) (all []Value, err error) {
	data, err = prepare(data)
	if err != nil {
		return nil, err
	}
	anchors, err := aliasdata.New(aliasdata.WithStream(true))
	if err != nil {
		return nil, err
	}
	loader, err := yaml.NewLoader(bytes.NewReader(data), yaml.WithPlugin(anchors))
	if err != nil {
		return nil, err
	}
	c := composer{data: data, anchored: map[*yaml.Node]*Value{}, budget: limit}
	for {
		var document yaml.Node
		err := loader.Load(&document)
		if errors.Is(err, io.EOF) {
			return all, nil
		}
		if err != nil {
			return nil, syntaxError(data, err)
		}
		if len(document.Content) == 0 {
			continue
		}
		v, err := c.value(document.Content[0], 0)
		if err != nil {
			return nil, err
		}
		if !v.None() {
			all = append(all, v)
		}
	}
}
