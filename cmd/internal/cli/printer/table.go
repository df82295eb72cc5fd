// Package printer formats the output of orrery and sim: tables that fit the terminal, progress, and text from
// jobs, which must not be able to control the terminal.
package printer

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

const (
	minWidth     = 12 // columns are never cut below this width
	legibleWidth = 24 // optional columns are dropped before a column is cut below this width
	gap          = "  "
)

// Table is text in aligned columns. Control characters in its cells are printed as spaces.
type Table struct {
	Columns    []string // the header; nil for none
	Rows       [][]string
	Optional   []string // columns to drop on a narrow terminal, in this order
	AlignRight []string // columns of numbers
	NoTruncate bool     // never cut cells, for example because they are sentences
}

// Add appends a row. Cells are formatted as by fmt.Sprint, times as by [Time].
func (t *Table) Add(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		if at, ok := cell.(time.Time); ok {
			cell = Time(at)
		}
		row[i] = fmt.Sprint(cell)
	}
	t.Rows = append(t.Rows, row)
}

// WithoutEmpty returns the table without those of the given columns that have only "-" in every row.
func (t Table) WithoutEmpty(columns ...string) Table {
	for _, name := range columns {
		i := slices.Index(t.Columns, name)
		if i < 0 || slices.ContainsFunc(t.Rows, func(row []string) bool { return row[i] != "-" }) {
			continue
		}
		rows := slices.Concat([][]string{t.Columns}, t.Rows)
		for r, row := range rows {
			rows[r] = slices.Concat(row[:i], row[i+1:])
		}
		t.Columns = rows[0]
		t.Rows = rows[1:]
	}
	return t
}

// Print writes the table, fitted to the terminal if w is one.
func (t Table) Print(w io.Writer) error {
	_, err := io.WriteString(w, t.Text(Width(w)))
	return err
}

// Text formats the table for a terminal of the given width; 0 is unlimited. To make it fit, it drops optional
// columns and cuts the widest cells, but never a time.
func (t Table) Text(width int) string {
	var rows [][]string
	for _, row := range slices.Concat([][]string{t.Columns}, t.Rows) {
		if row = slices.Clone(row); row != nil {
			for i := range row {
				row[i] = Plain(row[i])
			}
			rows = append(rows, row)
		}
	}
	if t.NoTruncate {
		width = 0
	}
	widths, tooNarrow := columnWidths(rows, width)
	for _, name := range t.Optional {
		if i := slices.Index(rows[0], name); tooNarrow && i >= 0 {
			for r := range rows {
				rows[r] = slices.Delete(rows[r], i, i+1)
			}
			widths, tooNarrow = columnWidths(rows, width)
		}
	}
	var text strings.Builder
	for _, row := range rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			padding := -widths[i]
			if slices.Contains(t.AlignRight, rows[0][i]) {
				padding = widths[i]
			}
			cells[i] = fmt.Sprintf("%*s", padding, Truncate(cell, widths[i]))
		}
		text.WriteString(strings.TrimRight(strings.Join(cells, gap), " ") + "\n")
	}
	return text.String()
}

// columnWidths narrows the widest columns until the rows fit into width, unless that is 0. tooNarrow is true if a
// column had to become illegible, or the rows still do not fit.
func columnWidths(rows [][]string, width int) (widths []int, tooNarrow bool) {
	if len(rows) == 0 {
		return nil, false
	}
	widths = make([]int, len(rows[0]))
	least := slices.Repeat([]int{minWidth}, len(widths))
	total := len(gap) * (len(widths) - 1)
	for i := range widths {
		for _, row := range rows {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
			if timeCell.MatchString(row[i]) {
				least[i] = max(least[i], len(row[i]))
			}
		}
		total += widths[i]
	}
	for ; width > 0 && total > width; total-- {
		widest := -1
		for i, w := range widths {
			if w > least[i] && (widest < 0 || w > widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			return widths, true
		}
		widths[widest]--
		tooNarrow = tooNarrow || widths[widest] < legibleWidth
	}
	return widths, tooNarrow
}

// Truncate cuts text to width characters, the last of which is "…". A width of 0 is unlimited.
func Truncate(text string, width int) string {
	if runes := []rune(text); width > 0 && len(runes) > width {
		return string(runes[:width-1]) + "…"
	}
	return text
}

// Plural formats a count with a regular noun: "1 job", "2 jobs".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// Bar draws part/whole as a bar of at least an eighth of a character. A table never cuts it.
func Bar(part, whole int) string {
	eighths := max(1, 8*minWidth*part/whole)
	return strings.Repeat("█", eighths/8) + []string{"", "▏", "▎", "▍", "▌", "▋", "▊", "▉"}[eighths%8]
}
