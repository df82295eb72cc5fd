package explain

import (
	"fmt"
	"regexp"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// Clients show instants in their own zone, and link executions. So while an explanation is put together, its text has
// marks around these, which say what they mean. Every exported function removes them, with finish or unmarked.

// The kinds of marks, by their value.
const (
	markInstant   = "t" // in the form of RFC 3339
	markExecution = "x" // its ID
	markShort     = "s" // what a brief version has in place of the text
)

// markEdge begins and ends a mark. It is a noncharacter, which Unicode reserves for internal use.
const markEdge = "\uFDD0"

// marks matches a mark. Its groups are the kind, the value and the text.
var marks = regexp.MustCompile(markEdge + `([txs])([\w:-]*)\|([^` + markEdge + `]+)` + markEdge)

// sentenceEnd matches the full stop and the space after a sentence, and the first character of the next.
var sentenceEnd = regexp.MustCompile(`\. [A-Z` + markEdge + `]`)

func mark(kind, value, text string) string { return markEdge + kind + value + "|" + text + markEdge }

// formatTime formats a time in UTC, with a mark.
func formatTime(t time.Time) string {
	t = t.UTC()
	return mark(markInstant, t.Format(time.RFC3339), t.Format("2006-01-02 15:04:05Z"))
}

func formatNanos(ns int64) string { return formatTime(wire.Time(ns)) }

// formatExecution names an execution, with a mark.
func formatExecution(id uint64) string {
	number := api.FormatID(id)
	return mark(markExecution, number, "execution "+number)
}

// attemptCount is the number of an attempt, and how many a job allows.
type attemptCount struct{ n, of int }

// format appends the numbers to words. If the job allows one attempt, a mark offers short in place of it all.
func (a attemptCount) format(words, short string) string {
	text := fmt.Sprintf("%s %d of %d", words, a.n, a.of)
	if a.of > 1 {
		return text
	}
	return mark(markShort, short, text)
}

// unmarked returns a text without its marks.
func unmarked(marked string) string { return marks.ReplaceAllString(marked, "$3") }

// finish turns the marks in the text of an explanation into its Sentences.
func finish(w api.Why) api.Why {
	begin := 0
	for _, end := range sentenceEnd.FindAllStringIndex(w.Text, -1) {
		w.Sentences = append(w.Sentences, piecesOf(w.Text[begin:end[0]+len(".")]))
		begin = end[0] + len(". ")
	}
	if begin < len(w.Text) {
		w.Sentences = append(w.Sentences, piecesOf(w.Text[begin:]))
	}
	w.Text = unmarked(w.Text)
	return w
}

// piecesOf returns a piece for each mark, and for each text between them.
func piecesOf(marked string) (pieces []api.Piece) {
	between := marks.Split(marked, -1)
	found := marks.FindAllStringSubmatch(marked, -1)
	for i, text := range between {
		if text != "" {
			pieces = append(pieces, api.Piece{Text: text})
		}
		if i < len(found) {
			pieces = append(pieces, pieceOf(found[i][1], found[i][2], found[i][3]))
		}
	}
	return pieces
}

func pieceOf(kind, value, text string) api.Piece {
	p := api.Piece{Text: text}
	switch kind {
	case markInstant:
		p.At, _ = time.Parse(time.RFC3339, value) // it stays plain text after the year 9999
	case markExecution:
		p.Execution = value
	case markShort:
		p.Short = &value
	}
	return p
}
