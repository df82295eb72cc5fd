package yaml

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v4"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// Marshal returns the YAML form of a value, with the names and the order of its JSON. It quotes all texts
// that a YAML 1.1 or 1.2 parser could misread.
func Marshal(value any) ([]byte, error) {
	written, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	all, err := ParseJSON(written)
	if err != nil {
		return nil, fmt.Errorf("write YAML: %w", err)
	}
	if len(all) == 0 {
		return []byte("null\n"), nil
	}
	var out bytes.Buffer
	d, err := yaml.NewDumper(&out, yaml.WithIndent(2), yaml.WithLineWidth(-1), yaml.WithCompactSeqIndent())
	if err != nil {
		return nil, err
	}
	if err := d.Dump(all[0].node()); err != nil {
		return nil, err
	}
	return escapeBidi(out.Bytes()), d.Close()
}

// escapeBidi escapes bidirectional control characters, which would make an editor display a misleading text.
// Strings that contain them are always in double quotes.
func escapeBidi(written []byte) []byte {
	if !bytes.ContainsFunc(written, text.IsBidiControl) {
		return written
	}
	var shown bytes.Buffer
	for _, r := range string(written) {
		if text.IsBidiControl(r) {
			fmt.Fprintf(&shown, `\u%04X`, r)
		} else {
			shown.WriteRune(r)
		}
	}
	return shown.Bytes()
}

func (v *Value) node() *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: v.Text}
	switch {
	case v.Kind == List:
		n.Kind = yaml.SequenceNode
		n.Tag = "!!seq"
	case v.Kind == Map:
		n.Kind = yaml.MappingNode
		n.Tag = "!!map"
	case v.None():
		n.Tag = "!!null"
		n.Value = "null"
	case v.Quoted:
		n.Tag, n.Style = "!!str", styleOf(v.Text)
	}
	for i := range v.items {
		n.Content = append(n.Content, v.items[i].node())
	}
	return n
}

// styleOf chooses how to write a text: plain, as a block or quoted.
func styleOf(s string) yaml.Style {
	switch {
	case canBePlain(s):
		return 0
	case strings.Contains(s, "\n") && canBeBlock(s):
		return yaml.LiteralStyle
	}
	return yaml.DoubleQuotedStyle
}

// canBePlain reports whether a string needs no quotes: it starts with a letter or a slash and is not a word with a
// special meaning.
func canBePlain(s string) bool {
	if s == "" || s != strings.TrimSpace(s) || strings.Contains(s+" ", ": ") ||
		strings.Contains(s, " #") || !printable(s, "") {
		return false
	}
	if first := []rune(s)[0]; first != '/' && !unicode.IsLetter(first) {
		return false
	}
	if _, word := Bool(s); word {
		return false
	}
	return !strings.EqualFold(s, "null")
}

// canBeBlock reports whether a text can be a block: editors would otherwise change leading or trailing spaces.
func canBeBlock(s string) bool {
	if !printable(s, "\n\t") || strings.HasSuffix(s, "\n\n") || strings.TrimLeft(s[:1], " \t\n") == "" {
		return false
	}
	for line := range strings.SplitSeq(s, "\n") {
		if line != strings.TrimRight(line, " \t") {
			return false
		}
	}
	return true
}

func printable(s, more string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) && !strings.ContainsRune(more, r) })
}
