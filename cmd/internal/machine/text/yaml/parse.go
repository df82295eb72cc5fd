package yaml

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v4"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// Limits on the number of values that aliases and merge keys may expand to, since a few lines can expand to
// billions. The base suffices for a file of a thousand jobs.
const (
	baseExpansion    = 100_000
	expansionPerByte = 10 // per byte
)

// maxDepth limits nesting, far beyond any real document.
const maxDepth = 100

// composer converts the library's nodes to values.
type composer struct {
	data     []byte
	lines    []string              // lines of data, split on first use
	anchored map[*yaml.Node]*Value // nil while the value is being composed
	budget   int                   // number of values that may still be created
}

func positionOf(n *yaml.Node) text.Position { return text.Position{Line: n.Line, Column: n.Column} }

func (c *composer) value(n *yaml.Node, depth int) (v Value, err error) {
	if n.Kind == yaml.AliasNode {
		return c.alias(n)
	}
	v = Value{Position: positionOf(n)}
	c.budget--
	if c.budget < 0 {
		return v, v.errorf("aliases and merge keys expand to too much text")
	}
	if depth > maxDepth {
		return v, v.errorf("more than %d levels", maxDepth)
	}
	if err := c.checkTag(n); err != nil {
		return v, err
	}
	switch n.Kind {
	case yaml.ScalarNode:
		err = c.scalar(n, &v)
	case yaml.SequenceNode:
		v.Kind = List
		v.items = make([]Value, len(n.Content))
		for i := 0; i < len(v.items) && err == nil; i++ {
			v.items[i], err = c.value(n.Content[i], depth+1)
		}
	case yaml.MappingNode:
		v.Kind = Map
		err = c.pairs(n, &v, depth)
	}
	if n.Anchor != "" {
		c.anchored[n] = &v
	}
	return v, err
}

// alias copies an anchored value. All values in it count again towards the limit, since callers visit them
// again.
func (c *composer) alias(n *yaml.Node) (Value, error) {
	v := c.anchored[n.Alias]
	at := Value{Position: positionOf(n)}
	if v == nil {
		return at, at.errorf("*%s refers to a value that contains it", n.Value)
	}
	c.budget -= v.size()
	if c.budget < 0 {
		return at, at.errorf("aliases and merge keys expand to too much text")
	}
	return *v, nil
}

// size returns the number of values in v, all of which have counted towards the limit.
func (v *Value) size() int {
	n := 1
	for i := range v.items {
		n += v.items[i].size()
	}
	return n
}

// pairs reads a map. Its own entries override merged ones, and earlier merged maps override later ones.
func (c *composer) pairs(n *yaml.Node, v *Value, depth int) error {
	v.items = make([]Value, 0, len(n.Content))
	seen := make(map[string]text.Position, len(n.Content)/2)
	var merged []Value
	for i := 0; i < len(n.Content); i += 2 {
		name, err := c.value(n.Content[i], depth+1)
		if err != nil {
			return err
		}
		if name.Kind != Scalar {
			return name.errorf("a list or a map instead of a name: a string that starts with [ or { needs quotes")
		}
		value, err := c.value(n.Content[i+1], depth+1)
		if err != nil {
			return err
		}
		if n.Style&yaml.FlowStyle != 0 && value.None() && !name.Quoted && strings.Contains(name.Text, ":") {
			return name.errorf("%s: expected a space after the colon", name.Text)
		}
		if name.Text == "<<" && !name.Quoted {
			merged = append(merged, value)
			continue
		}
		if first, ok := seen[name.Text]; ok {
			return name.errorf("%s is set twice, first on line %d", name.Text, first.Line)
		}
		seen[name.Text] = name.Position
		v.items = append(v.items, name, value)
	}
	for _, from := range merged {
		if err := c.merge(&from, v, seen); err != nil {
			return err
		}
	}
	return nil
}

func (c *composer) merge(from, v *Value, seen map[string]text.Position) error {
	switch from.Kind {
	case List:
		for _, item := range from.Items() {
			if item.Kind != Map {
				return item.errorf("<<: expected maps")
			}
			if err := c.merge(item, v, seen); err != nil {
				return err
			}
		}
	case Map:
		for name, value := range from.Pairs() {
			if _, ok := seen[name.Text]; !ok {
				seen[name.Text] = name.Position
				v.items = append(v.items, *name, *value)
			}
		}
	default:
		return from.errorf("<<: expected a map, such as *defaults")
	}
	return nil
}

// scalar reads a scalar as written.
func (c *composer) scalar(n *yaml.Node, v *Value) error {
	v.Text = n.Value
	v.Quoted = n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0
	v.Block = n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0
	if n.Style&yaml.LiteralStyle == 0 {
		v.Joined = c.joints(n)
	}
	if n.Style&(yaml.DoubleQuotedStyle|yaml.LiteralStyle) == 0 && strings.Contains(v.Text, `\ `) {
		v.Text = c.joinContinuations(n.Line, v.Text)
	}
	if v.Quoted || (n.Style&yaml.TaggedStyle != 0 && n.Tag == "!!str") {
		v.Quoted = true
		return nil
	}
	v.Text = strings.TrimFunc(v.Text, unicode.IsSpace) // including other spaces copied from web pages
	first, _ := utf8.DecodeRuneInString(v.Text)
	last, _ := utf8.DecodeLastRuneInString(v.Text)
	if strings.ContainsRune("“”„‘’‚", first) && strings.ContainsRune("“”‘’", last) {
		return v.errorf("%s: curly quotes are part of the string: use \" or '", v.Text)
	}
	if quote := openQuote(v.Text); quote != 0 && strings.ContainsRune(n.LineComment, quote) {
		return v.errorf(
			"%s: the string ends here because # after a space starts a comment: put the whole string in quotes",
			v.Text,
		)
	}
	return nil
}

// joinContinuations removes backslashes at line ends. YAML folds the line end into a space, and a shell would treat
// the escaped space as part of a word.
func (c *composer) joinContinuations(line int, s string) string {
	c.splitLines()
	limit := line + strings.Count(s, " ") + strings.Count(s, "\n") // maximum number of lines
	for ; line < min(limit, len(c.lines)); line++ {
		before, after := strings.Fields(c.lines[line-1]), strings.Fields(c.lines[line])
		if len(before) == 0 || len(after) == 0 || !strings.HasSuffix(before[len(before)-1], `\`) {
			continue
		}
		word := before[len(before)-1]
		s = strings.Replace(s, word+" "+after[0], strings.TrimSuffix(word, `\`)+" "+after[0], 1)
	}
	return s
}

func (c *composer) splitLines() {
	if c.lines == nil {
		c.lines = strings.Split(string(c.data), "\n")
	}
}

// joints finds the line ends that YAML folded into spaces, by comparing a scalar with its source lines. It
// stops at the first escape sequence.
func (c *composer) joints(n *yaml.Node) (all []Joint) {
	if !strings.Contains(n.Value, " ") {
		return nil
	}
	c.splitLines()
	at, begins := max(n.Line, 1), max(n.Column-1, 0)
	switch {
	case n.Style&yaml.FoldedStyle != 0:
		at, begins = at+1, 0 // below the >
	case n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0:
		begins++
	}
	before, left := "", n.Value
	for ; at <= len(c.lines) && left != ""; at++ {
		line := []rune(c.lines[at-1])
		written := strings.TrimSpace(string(line[min(begins, len(line)):]))
		begins = 0
		if written == "" {
			continue
		}
		text := strings.TrimLeft(left, " \n")
		space := left[:len(left)-len(text)]
		if !strings.HasPrefix(text, written) {
			written = strings.TrimRight(written, `"'`) // the closing quote
		}
		if !strings.HasPrefix(text, written) {
			return all
		}
		if before != "" && space == " " {
			all = append(all, Joint{before, written})
		}
		before, left = written, strings.TrimSpace(text[len(written):])
		if left != "" {
			left = text[len(written):]
		}
	}
	return all
}

// checkTag rejects tags that would change the type of a value. Usually such a tag is an unquoted command that
// starts with !.
func (c *composer) checkTag(n *yaml.Node) error {
	known := []string{"!!str", "!!int", "!!float", "!!bool", "!!null", "!!timestamp", "!!seq", "!!map"}
	if n.Tag != "!" && (n.Style&yaml.TaggedStyle == 0 || slices.Contains(known, n.Tag)) {
		return nil
	}
	if at, what := quotingAdvice(c.data, n.Line); what != "" {
		return &text.Error{Position: at, Text: what}
	}
	return &text.Error{
		Position: positionOf(n),
		Text:     fmt.Sprintf("unknown tag %s: a string that starts with ! needs quotes", n.Tag),
	}
}

// prepare fixes harmless input that the library rejects or misreads, without moving any character: version
// directives that it does not know and no-break spaces around names.
func prepare(data []byte) ([]byte, error) {
	if i := bytes.IndexFunc(data, isForbidden); i >= 0 {
		r, _ := utf8.DecodeRune(data[i:])
		return nil, &text.Error{
			Position: text.At(data, i),
			Text: fmt.Sprintf("the character %U is not allowed here: remove it or write \"\\u%04x\" in quotes",
				r, r),
		}
	}
	if !bytes.HasPrefix(data, []byte("%")) &&
		!bytes.Contains(data, []byte("\n%")) &&
		!bytes.Contains(data, []byte("\u00a0")) {
		return data, nil
	}
	prepared := make([]byte, 0, len(data))
	directives := true // directives are allowed here
	for line := range bytes.Lines(data) {
		if directives && bytes.HasPrefix(line, []byte("%YAML")) {
			line = append([]byte("#"), line[1:]...)
		}
		if before := beforeValue.Find(line); bytes.ContainsRune(before, '\u00a0') {
			line = append(bytes.ReplaceAll(before, []byte("\u00a0"), []byte(" ")), line[len(before):]...)
		}
		if len(bytes.TrimSpace(line)) > 0 && line[0] != '#' && line[0] != '%' {
			directives = bytes.HasPrefix(line, []byte("..."))
		}
		prepared = append(prepared, line...)
	}
	return prepared, nil
}

// beforeValue matches the part of a line before a value.
var beforeValue = regexp.MustCompile(`^[ \x{a0}]*(?:-[ \x{a0}]+)*(?:[\w.-]+:[ \x{a0}]+)?`)

// isForbidden reports control characters and line ends that only YAML 1.1 knows.
func isForbidden(r rune) bool {
	return (r < ' ' && r != '\n' && r != '\t') || (0x7f <= r && r < 0xa0) ||
		r == '\u2028' || r == '\u2029' || r == 0xfffe || r == 0xffff
}

// syntaxError replaces an error of the library with one that says how to fix the text.
func syntaxError(data []byte, err error) error {
	var e *yaml.LoadError
	if !errors.As(err, &e) {
		return &text.Error{Text: err.Error()}
	}
	at := text.Position{Line: e.Mark.Line, Column: e.Mark.Column}
	start := text.Position{Line: e.ContextMark.Line, Column: e.ContextMark.Column}
	if odd, what := quotingAdvice(data, at.Line); what != "" {
		return &text.Error{Position: odd, Text: what}
	}
	what := e.Message
	is := func(libraryPhrase string) bool { return strings.HasPrefix(e.Message, libraryPhrase) }
	switch {
	case is("mapping values are not allowed"):
		what = "unexpected name: value: is the line indented like those around it?"
	case is("block sequence entries are not allowed"):
		what = "unexpected list item: start a new line with the -"
	case is("found character that cannot start any token"):
		what = "this line is indented with a tab: use spaces"
		if line := []rune(lineOf(data, at.Line)); at.Column > 0 && at.Column <= len(line) && line[at.Column-1] != '\t' {
			what = fmt.Sprintf("a string that starts with %c needs quotes", line[at.Column-1])
		}
	case is("found a tab character that violates indentation"):
		what = "this line is indented with a tab: use spaces"
	case is("found unexpected end of stream"):
		at, what = start, "the quote is not closed"
	case is("did not find expected ','"):
		at, what = start, "the bracket is not closed or a comma is missing"
	case is("did not find expected alphabetic or numeric character"):
		what = "a string that starts with * or & needs quotes"
	case is("found unknown escape character"):
		what = `unknown escape in double quotes: write \\ or use single quotes`
	case is("could not find expected ':'"):
		at, what = start, "expected a colon and a space after the name"
	case is("did not find expected key"), is("did not find expected '-' indicator"):
		what = "expected name: value, indented like the lines before it"
	}
	return &text.Error{Position: at, Text: what}
}

// valueLine matches a line with a named value or a list item.
var valueLine = regexp.MustCompile(`^(?:\s*(?:- +)*[\w.-]+:\s+|\s*(?:- +)+)(\S.*?)\s*$`)

// Unquoted values that YAML misreads.
var (
	startsWithIndicator = regexp.MustCompile(
		"^(?:[*&!%@`]|\\{\\{|[|>]\\s*[^\\s#0-9+-]|\\[.*\\]\\s*[^\\s#]|\\{.*\\}\\s*[^\\s#])",
	)
	afterQuotes = regexp.MustCompile(`^(?:"(?:[^"\\]|\\.)*"|'(?:[^']|'')*')\s*[^\s#]`)
	hasColon    = regexp.MustCompile(`^[^"'\[{].*:(?: |$)`)
)

// quotingAdvice finds a value on the given line that needs quotes, and returns its position and the advice.
func quotingAdvice(data []byte, line int) (text.Position, string) {
	written := lineOf(data, line)
	found := valueLine.FindStringSubmatchIndex(written)
	if found == nil {
		return text.Position{}, ""
	}
	value, why := withoutComment(written[found[2]:found[3]]), ""
	switch {
	case strings.Count(value, "}") > strings.Count(value, "{") || strings.Count(value, "]") > strings.Count(value, "["):
		return text.Position{}, "" // the line closes a flow collection
	case startsWithIndicator.MatchString(value):
		why = "a string that starts with " + value[:1]
	case afterQuotes.MatchString(value):
		why = "a string that continues after its quotes"
	case hasColon.MatchString(value):
		why = "a string with a colon followed by a space"
	default:
		return text.Position{}, ""
	}
	return text.Position{
		Line:   line,
		Column: utf8.RuneCountInString(written[:found[2]]) + 1,
	}, why + " must be quoted as a whole: " + quoted(value)
}

// withoutComment cuts a value where a comment begins, unless # is within an open quote and thus part of the
// value.
func withoutComment(value string) string {
	for i := range value {
		if value[i] == '#' && i > 0 && value[i-1] == ' ' && openQuote(value[:i]) == 0 {
			return strings.TrimSpace(value[:i])
		}
	}
	return value
}

// openQuote returns the quote that is opened at the start of a word and not closed, or 0.
func openQuote(s string) (quote rune) {
	before := ' '
	for _, r := range s {
		switch {
		case r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\'') && strings.ContainsRune(" \t\n=(", before):
			quote = r
		}
		before = r
	}
	return quote
}

func lineOf(data []byte, line int) string {
	for ; line > 1; line-- {
		data = data[bytes.IndexByte(data, '\n')+1:]
	}
	first, _, _ := bytes.Cut(data, []byte("\n"))
	return string(first)
}

// quoted quotes a text in the style that needs fewer changes.
func quoted(value string) string {
	if !strings.ContainsAny(value, `"\`) {
		return `"` + value + `"`
	}
	return `'` + strings.ReplaceAll(value, `'`, `''`) + `'`
}
