package scenario

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// token is a word, a quoted string, or one of the signs , | >.
type token struct {
	text   string
	quoted bool
}

func (t token) isSign() bool { return !t.quoted && (t.text == "," || t.text == "|" || t.text == ">") }

// show formats t for an error.
func (t token) show() string {
	if t.quoted {
		return "the string " + quote(t.text)
	}
	return quote(t.text)
}

// line reads one line of a scenario, word by word. After the first error all reads return zero values, so callers can
// read the whole line and check for an error once at the end.
type line struct {
	no      int
	toks    []token
	comment string // at the end of the line, without its # sign and the blanks around it
	pos     int
	err     string // "" if there is none
}

// split cuts a line into tokens and a comment.
func split(no int, text string) *line {
	l := &line{no: no}
	if !utf8.ValidString(text) {
		l.fail("the line is not UTF-8 text")
		return l
	}
	if i := strings.IndexFunc(text, func(r rune) bool { return unicode.IsControl(r) && r != '\t' }); i >= 0 {
		l.failf("the line contains the control character %q", text[i:i+1])
		return l
	}
	for text = skipBlanks(text); text != "" && text[0] != '#' && l.ok(); text = skipBlanks(text) {
		text = l.take(text)
	}
	l.comment = strings.TrimSpace(strings.TrimPrefix(text, "#"))
	return l
}

// isBlank accepts tabs and all spaces, since text that is copied from a web page often has no-break spaces.
func isBlank(r rune) bool { return r == '\t' || unicode.Is(unicode.Zs, r) }

func endsWord(r rune) bool { return isBlank(r) || strings.ContainsRune(`,|>"#`, r) }

func skipBlanks(text string) string { return strings.TrimLeftFunc(text, isBlank) }

// take moves the first token of text into l and returns the rest.
func (l *line) take(text string) string {
	switch text[0] {
	case '"':
		return l.takeString(text[1:])
	case ',', '|', '>':
		l.toks = append(l.toks, token{text: text[:1]})
		return text[1:]
	}
	end := strings.IndexFunc(text, endsWord)
	if end < 0 {
		end = len(text)
	}
	l.toks = append(l.toks, token{text: text[:end]})
	return text[end:]
}

// takeString moves a string, without its opening quote, into l. A backslash escapes a quote or a backslash.
func (l *line) takeString(text string) string {
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		switch c := text[i]; c {
		case '"':
			l.toks = append(l.toks, token{text: b.String(), quoted: true})
			return text[i+1:]
		case '\t':
			l.fail("a string must not contain a tab")
			return ""
		case '\\':
			i++
			if i == len(text) || (text[i] != '"' && text[i] != '\\') {
				l.fail(`a backslash in a string must be followed by " or \`)
				return ""
			}
			b.WriteByte(text[i])
		default:
			b.WriteByte(c)
		}
	}
	l.fail(`unterminated string: the closing " is missing`)
	return ""
}

// quoteString writes what takeString reads.
func quoteString(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}

func (l *line) ok() bool { return l.err == "" }

func (l *line) fail(text string) {
	if l.ok() {
		l.err = text
	}
}

func (l *line) failf(format string, args ...any) { l.fail(fmt.Sprintf(format, args...)) }

// more reports whether there are unread tokens.
func (l *line) more() bool { return l.ok() && l.pos < len(l.toks) }

// ahead returns the word after the next n without consuming any, or "" if there is none.
func (l *line) ahead(n int) string {
	if !l.ok() || l.pos+n >= len(l.toks) || l.toks[l.pos+n].quoted {
		return ""
	}
	return l.toks[l.pos+n].text
}

// accept reads the next word if it is the one given.
func (l *line) accept(word string) bool {
	if l.ahead(0) != word {
		return false
	}
	l.pos++
	return true
}

// expect reads the next word, which must be the one given.
func (l *line) expect(word string) {
	if got := l.next(strconv.Quote(word)); l.ok() && (got.quoted || got.text != word) {
		l.failf("expected %q instead of %s", word, got.show())
	}
}

// end fails if there are unread tokens.
func (l *line) end() {
	if l.more() {
		l.failf("unexpected %s; the line should end before it", l.toks[l.pos].show())
	}
}

// next reads one token; what describes it in the error for a line that ends too early.
func (l *line) next(what string) token {
	if !l.ok() {
		return token{}
	}
	if l.pos == len(l.toks) {
		l.failf("%s is missing at the end of the line", what)
		return token{}
	}
	l.pos++
	return l.toks[l.pos-1]
}

// word reads an ordinary word.
func (l *line) word(what string) string {
	t := l.next(what)
	if t.quoted || t.isSign() {
		l.failf("expected %s instead of %s", what, t.show())
	}
	return t.text
}

// text reads a quoted string that is not empty.
func (l *line) text(what string) string {
	t := l.next(what)
	if l.ok() && (!t.quoted || strings.TrimSpace(t.text) == "") {
		l.failf("expected %s instead of %s", what, t.show())
	}
	return t.text
}

// maxName limits names, which are repeated in every line of a trace.
const maxName = 100

// name reads the name of a job, a probe or a knob.
func (l *line) name(what string) string {
	t := l.next(what)
	if l.ok() && t.isSign() {
		l.failf("expected %s instead of %s", what, t.show())
	}
	if l.ok() && len(t.text) > maxName {
		l.failf("name %s is longer than %d bytes", quote(t.text), maxName)
	}
	if l.ok() && !isName(t.text) {
		l.failf("name %s can contain only letters, digits, '_', '-' and '.'", quote(t.text))
	}
	return t.text
}

// jobNames reads a list of different jobs.
func (l *line) jobNames() []string {
	return unique(l, list(l, func() string { return l.name("a job's name") }))
}

// cron reads a cron expression.
func (l *line) cron() string { return l.text(`a cron expression in quotes (such as "0 * * * * *")`) }

// list reads words separated by commas, each with the function given.
func list[T any](l *line, read func() T) []T {
	items := []T{read()}
	for l.accept(",") {
		items = append(items, read())
	}
	return items
}

func isName(s string) bool {
	for i := range len(s) {
		switch c := s[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '_', c == '-', c == '.':
		default:
			return false
		}
	}
	return s != ""
}

// maxCount limits every number in a scenario.
const maxCount = 1_000_000_000

// count reads a whole number of at least low.
func (l *line) count(what string, low int) int {
	word := l.word(what)
	if !l.ok() {
		return 0
	}
	n, err := strconv.ParseUint(word, 10, 62)
	if err != nil || int(n) < low || n > maxCount {
		l.failf("%s is not %s; want a whole number from %d to %d", quote(word), what, low, maxCount)
	}
	return int(n)
}

// value reads a word and parses it.
func value[T any](l *line, what string, parse func(string) (T, error)) T {
	word := l.word(what)
	if !l.ok() {
		return *new(T)
	}
	v, err := parse(word)
	if err != nil {
		l.fail(err.Error())
	}
	return v
}

// moment reads a time as a duration since the start of the run; it may be 0s.
func (l *line) moment() time.Duration { return value(l, "a duration", parseDuration) }

// duration reads a duration that is not zero.
func (l *line) duration() time.Duration {
	d := l.moment()
	if l.ok() && d == 0 {
		l.failf("%q is too short; the duration must be positive", l.toks[l.pos-1].text)
	}
	return d
}

// span reads a duration or a range; it may start at 0s.
func (l *line) span() Range { return value(l, "a duration or a range", parseRange) }

// positive reads a duration or a range above 0s.
func (l *line) positive() Range {
	r := l.span()
	if l.ok() && r.Lo == 0 {
		l.failf("%q starts at zero; the duration must be positive", l.toks[l.pos-1].text)
	}
	return r
}

// chance reads a percentage.
func (l *line) chance() Chance { return value(l, "a percentage", parseChance) }

// vocabulary is a closed list of words of one kind.
type vocabulary[T ~string] struct {
	kind  string // what the words are: "verb", "promise"
	words []T
}

func (v vocabulary[T]) has(word string) bool { return slices.Contains(v.words, T(word)) }

// read takes the next word of l, which must be one of v.
func (v vocabulary[T]) read(l *line) T {
	word := l.word(article(v.kind) + " (" + v.list() + ")")
	if l.ok() && !v.has(word) {
		l.fail(v.unknown(word))
	}
	return T(word)
}

// unknown returns the error for an unknown word.
func (v vocabulary[T]) unknown(word string) string {
	return fmt.Sprintf("unknown %s %s%s (want one of %s)", v.kind, quote(word), didYouMean(word, v.words), v.list())
}

func (v vocabulary[T]) list() string { return join(v.words) }

func join[T ~string](words []T) string {
	texts := make([]string, len(words))
	for i, w := range words {
		texts[i] = string(w)
	}
	return strings.Join(texts, ", ")
}

// article puts a or an before a noun.
func article(noun string) string {
	if strings.ContainsAny(noun[:1], "aeiou") {
		return "an " + noun
	}
	return "a " + noun
}

// didYouMean returns a hint with the known word nearest to a misspelled one, or "".
func didYouMean[T ~string](word string, known []T) string {
	if best, ok := nearest(word, known); ok {
		return fmt.Sprintf("; did you mean %s?", best)
	}
	return ""
}

// nearest returns the first of the known words that takes the fewest edits to reach. It allows at most two edits, and
// at most half as many as the word has letters.
func nearest[T ~string](word string, known []T) (best T, ok bool) {
	limit := min(2, len(word)/2)
	for _, k := range known {
		if len(word)-len(k) > limit || len(k)-len(word) > limit {
			continue // too far apart, and expensive for a long word
		}
		if d := check.TypoDistance(word, string(k)); d <= limit {
			best = k
			ok = true
			limit = d - 1
		}
	}
	return best, ok
}

// maxQuoted limits quoted words, so that an error fits on a line of a terminal.
const maxQuoted = 40

// quote quotes a word of the file for an error.
func quote(word string) string {
	if runes := []rune(word); len(runes) > maxQuoted {
		word = string(runes[:maxQuoted]) + "…"
	}
	return strconv.Quote(word)
}

// Error is one mistake in a scenario.
type Error struct {
	File string
	Line int    // from 1; 0 if it concerns no line
	Text string // the problem, and the accepted alternatives
}

func (e Error) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %s", e.File, e.Text)
	}
	return fmt.Sprintf("%s:%d: %s", e.File, e.Line, e.Text)
}

// Errors is returned by Parse and Check. It has 1 to maxErrors errors, in the order of the file.
type Errors []Error

// maxErrors limits how many errors are reported together.
const maxErrors = 10

func (es Errors) Error() string {
	texts := make([]string, len(es))
	for i, e := range es {
		texts[i] = e.Error()
	}
	return strings.Join(texts, "\n")
}
