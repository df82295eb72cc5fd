package api

import (
	"errors"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// These types accompany texts that a client may want to show in its own way, so that it need not parse them.

// Piece is a part of a text. At most one of At, Execution and Short is set.
type Piece struct {
	Text      string    `json:"text"`
	At        time.Time `json:"at,omitzero" doc:"the instant that the text names"`
	Execution string    `json:"execution,omitempty" doc:"the execution that the text names"`
	Short     *string   `json:"short,omitempty" doc:"what a brief version has in place of the text; may be empty"`
}

// JoinPieces returns the text that consists of the pieces.
func JoinPieces(pieces []Piece) string {
	var b strings.Builder
	for _, p := range pieces {
		b.WriteString(p.Text)
	}
	return b.String()
}

// WarningParts are the parts of a warning that names a field or a position.
type WarningParts struct {
	Warning string `json:"warning" doc:"the whole text, as in warnings"`
	Field   string `json:"field,omitempty" doc:"the field that it begins with"`
	Missing bool   `json:"missing,omitempty" doc:"that field has no value"`
	Line    int    `json:"line,omitempty" doc:"line in the submitted text, from 1"`
	Column  int    `json:"column,omitempty" doc:"column in characters, from 1"`
	Message string `json:"message" doc:"the text without the field and the position"`
}

// partsOfWarning returns the parts of the warning that consists of prefix and the text of doubt, which is not nil.
// ok is false unless doubt has a position, or begins with a field and a colon.
func partsOfWarning(prefix string, doubt error) (w WarningParts, ok bool) {
	w.Warning = prefix + doubt.Error()
	if located, is := errors.AsType[*text.Error](doubt); is && located.Line > 0 {
		w.Line = located.Line
		w.Column = located.Column
		w.Message = prefix + located.Text
		return w, true
	}
	parts := check.PartsOf(doubt)
	if parts.Separator != ": " {
		return WarningParts{}, false
	}
	w.Field = parts.Field
	w.Missing = check.IsMissing(doubt)
	w.Message = prefix + parts.Complaint
	return w, true
}

// SplitWarnings returns a warning for each doubt, which is prefix and its text, and the parts of those that have any.
func SplitWarnings(prefix string, doubts ...error) (warnings []string, parts []WarningParts) {
	for _, doubt := range doubts {
		warnings = append(warnings, prefix+doubt.Error())
		if w, ok := partsOfWarning(prefix, doubt); ok {
			parts = append(parts, w)
		}
	}
	return warnings, parts
}
