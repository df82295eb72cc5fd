package printer

import (
	"encoding/csv"
	"io"
	"regexp"
)

// formulaSign begins a formula in a spreadsheet. Some accept the full-width signs too.
const formulaSign = `[-=+@－＝＋＠]`

var (
	formulaAtStart        = regexp.MustCompile(`^[\s\pZ]*` + formulaSign)
	formulaAfterSeparator = regexp.MustCompile(`([;\t])([ "]*` + formulaSign + `)`) // some split cells there too
)

// CSVText returns a user's text as a cell that a spreadsheet does not evaluate: a formula gets an apostrophe before it.
func CSVText(text string) string {
	return formulaAfterSeparator.ReplaceAllString(formulaAtStart.ReplaceAllString(text, "'$0"), "$1'$2")
}

// WriteCSV writes rows as CSV. Cells with users' text must have passed [CSVText].
func WriteCSV(w io.Writer, rows [][]string) error { return csv.NewWriter(w).WriteAll(rows) }
