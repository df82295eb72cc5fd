package notify

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// The bytes of a title, and of the line about another job.
const maxTitle, maxLine = 200, 300

// maxOthers is how many others get a line in a message. The rest are only named.
const maxOthers = 20

// message is a text for people about an execution or an incident. A summary also lists other executions or incidents.
type message struct {
	title  string // one line
	good   bool
	asks   bool // for an approval; it overrides good
	why    string
	origin string // the execution's date, its file or key, and its values; "": none
	output string // the last lines; "": none
	link   string // to the web interface; "": none

	othersHead string   // "": that they are also affected
	others     []string // one line each
	names      []string // of their jobs
	lines      int      // how many of the others get their line
}

func (m *message) addOther(name, line string) {
	m.names = append(m.names, name)
	m.others = append(m.others, line)
	m.lines = min(len(m.others), maxOthers)
}

// body returns the message without its title.
func (m message) body() string {
	parts := []string{m.why, m.origin, section("Last output:", m.output), m.aboutOthers(), m.link}
	return plain(strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), "\n\n"))
}

// aboutOthers returns the lines of the first others, and names the jobs of the rest.
func (m message) aboutOthers() string {
	lines := slices.Clone(m.others[:m.lines])
	if rest := m.names[m.lines:]; len(rest) > 0 {
		names := strings.Join(slices.Compact(slices.Sorted(slices.Values(rest))), ", ")
		if len(lines) > 0 {
			names = fmt.Sprintf("and %d more: %s", len(rest), names)
		}
		lines = append(lines, names)
	}
	return section(cmp.Or(m.othersHead, "Also affected:"), strings.Join(lines, "\n"))
}

func section(head, text string) string {
	if text == "" {
		return ""
	}
	return head + "\n" + text
}

// truncated returns the body in at most limit bytes. First the further jobs of a summary are only named, instead of
// getting a line each. Then the output loses its start, since an error stands at its end. The link always stays.
func (m message) truncated(limit int) string {
	for m.lines > 0 && len(m.body()) > limit {
		m.lines--
	}
	if over := len(m.body()) - limit; over > 0 {
		m.output = tail(m.output, len(m.output)-over)
	}
	if len(m.body()) <= limit {
		return m.body()
	}
	link := ""
	if m.link != "" && len(m.link) < limit/2 {
		link = "\n\n" + m.link
	}
	m.link = ""
	return cut(m.body(), limit-len(link)) + link
}

// tail returns the end of a text in at most limit bytes, and marks that. It is "" if there is no room.
func tail(s string, limit int) string {
	if limit <= len("…") {
		return ""
	}
	return "…" + strings.ToValidUTF8(s[len(s)-limit+len("…"):], "")
}

// colours matches terminal escape sequences.
var colours = regexp.MustCompile(`\x1b\[[0-9;?]*[ -/]*[@-~]`)

// plain removes what only terminals can display. It marks the characters that reverse text, with which a value could show
// an approver 001 for 100.
func plain(text string) string {
	text = strings.ReplaceAll(colours.ReplaceAllString(strings.ToValidUTF8(text, "\ufffd"), ""), "\r\n", "\n")
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\r':
			return '\n'
		case unicode.Is(unicode.Bidi_Control, r):
			return unicode.ReplacementChar
		case r < ' ' && r != '\n' && r != '\t', r >= 0x7f && r < 0xa0:
			return -1
		}
		return r
	}, text)
}

// oneLine returns a text for a header or a title.
func oneLine(text string, limit int) string {
	return cut(strings.Join(strings.Fields(plain(text)), " "), limit)
}

// cut shortens a text to the given number of bytes, and marks that.
func cut(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return text.Shorten(s, max(0, limit-len("…")))
}
