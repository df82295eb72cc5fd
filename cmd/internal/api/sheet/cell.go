package sheet

import "regexp"

const (
	// formulaSign begins a formula in a spreadsheet. Some accept the full-width signs too.
	formulaSign = `[-=+@－＝＋＠]`
	// cellBreak may begin a cell within a value. A spreadsheet that splits at semicolons or tabs does not see the
	// quotes around the value, so it splits at line breaks too.
	cellBreak = `[;\t\n\v\f\r\x{85}\p{Zl}\p{Zp}]`
	// cellPadding is what a spreadsheet may drop after a cellBreak.
	cellPadding = `["\p{Zs}\p{Cf}\x00-\x08\x0e-\x1f]`
)

var (
	formulaAtStart    = regexp.MustCompile(`^[\pZ\p{Cc}\p{Cf}]*` + formulaSign)
	formulaAfterBreak = regexp.MustCompile(`(` + cellBreak + `)(` + cellPadding + `*` + formulaSign + `)`)
)

// plainText returns a user's text as a cell that a spreadsheet does not evaluate: a formula gets an apostrophe before it,
// also in a later line.
func plainText(text string) string {
	return formulaAfterBreak.ReplaceAllString(formulaAtStart.ReplaceAllString(text, "'$0"), "$1'$2")
}

var (
	// convertible matches what a spreadsheet may take for a number, date, time, truth value or error. Their forms
	// depend on its language, so any digit counts.
	convertible = regexp.MustCompile(`(?i)\pN|^\pZ*(#|(true|false)\pZ*$)`)
	// inert matches the characters of such values. None of them ends a string in a formula, or a cell.
	inert = regexp.MustCompile(`^[-+.,:/%()#!?'’\pL\pM\pN\p{Sc}\p{Zs}]*$`)
	// numeric matches a text that calls nothing, even as a formula.
	numeric = regexp.MustCompile(`^[-+.,:/%()\d ]*([eE][-+]?\d+)?$`)
)

// maxExcelString is the number of characters that Excel allows in a string within a formula.
const maxExcelString = 255

// excelText is [plainText] for a cell that Excel and LibreOffice keep as text: 0042 becomes the constant ="0042". Quotes
// alone do not stop Excel from converting it. A number that is too long for a constant gets an apostrophe.
func excelText(text string) string {
	isNumber, fits := numeric.MatchString(text), len(text) <= maxExcelString
	switch guarded := plainText(text); {
	case isNumber && !fits:
		return "'" + text
	case !fits, !convertible.MatchString(text), !inert.MatchString(text):
		return guarded
	case guarded != text && !isNumber: // a constant would become a formula when the sheet is saved as CSV
		return guarded
	}
	return `="` + text + `"`
}
