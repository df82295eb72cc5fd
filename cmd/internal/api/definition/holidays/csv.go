package holidays

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
	"unicode"
)

// readCSV reads a table with one holiday on each line, or one for each of several years. The last line before the first
// date names the columns. Lines that begin with # and have no date are comments.
func (r *reader) readCSV(data []byte) (rows []row, err error) {
	in := csv.NewReader(bytes.NewReader(data))
	in.Comma = separator(data)
	in.FieldsPerRecord = -1
	in.LazyQuotes = true
	var header []string
	var layouts [][]string // the field of each column, for each holiday of a line
	for {
		cells, err := in.Read()
		var malformed *csv.ParseError
		switch {
		case err == io.EOF && rows == nil:
			return nil, errorAt(
				1,
				"expected iCalendar, which begins with BEGIN:VCALENDAR, or JSON or CSV with dates such as 2027-05-06",
			)
		case errors.As(err, &malformed):
			return nil, errorAt(malformed.Line, "%v", malformed.Err)
		case err != nil:
			return rows, nil
		}
		for i := range cells {
			cells[i] = strings.TrimSpace(cells[i])
		}
		line, _ := in.FieldPos(0)
		switch dated := slices.ContainsFunc(cells, looksLikeDate); {
		case strings.Join(cells, "") == "",
			!dated && strings.HasPrefix(cells[0], "#") && (cells[0] != "#" || len(cells) == 1):
			continue
		case layouts == nil && !dated:
			header = cells
			continue
		case layouts == nil:
			layouts = r.layoutsOf(header, cells, line)
		}
		for n, columns := range layouts {
			w := row{line, map[string][]string{}}
			for i, cell := range cells[:min(len(cells), len(columns))] {
				w.add(columns[i], cell)
			}
			if w.list(dateFields) != nil ||
				(n == 0 && !slices.ContainsFunc(cells, looksLikeDate)) || len(layouts) == 1 {
				rows = append(rows, w)
			}
		}
	}
}

// layoutsOf returns the fields of the columns once for each column of dates that has the name of the first, apart from
// digits: such tables have a column for each year. It notes other columns of dates.
func (r *reader) layoutsOf(header, first []string, line int) (layouts [][]string) {
	columns := nameColumns(header, first)
	date := slices.IndexFunc(columns, func(c string) bool { return slices.Contains(dateFields, c) })
	var dates, titles []int
	for i, name := range header {
		switch isDate := i < len(first) && looksLikeDate(first[i]); {
		case date >= 0 && date < len(header) && fieldName(name) == fieldName(header[date]) && (isDate || i == date):
			dates = append(dates, i)
		case isDate && !slices.Contains(endFields, columns[i]) && i != date:
			r.note(line, name, "is a column of dates that is not read: to use it, name it date")
		}
		title := slices.Index(columns, titleFields[0])
		if title >= 0 && title < len(header) && fieldName(name) == fieldName(header[title]) {
			titles = append(titles, i)
		}
	}
	if len(dates) < 2 {
		return [][]string{columns}
	}
	for n := range dates {
		own := slices.Clone(columns)
		choose := func(among []int, field string) {
			for _, i := range among {
				own[i] = ""
			}
			own[among[n]] = field
		}
		choose(dates, dateFields[0])
		if len(titles) == len(dates) {
			choose(titles, titleFields[0])
		}
		layouts = append(layouts, own)
	}
	return layouts
}

// separator returns the one that most lines have. Spreadsheets choose it by their language.
func separator(data []byte) rune {
	lines := func(r rune) (n int) {
		for line := range bytes.Lines(data) {
			if bytes.ContainsRune(line, r) {
				n++
			}
		}
		return n
	}
	return slices.MaxFunc([]rune{'\t', ';', ','}, func(a, b rune) int { return lines(a) - lines(b) })
}

// nameColumns returns the field of each column. Where the header has no known name for the date or the title, the first
// line of holidays shows which they are. Without a header, a second date is the last day.
func nameColumns(header, first []string) []string {
	columns := make([]string, max(len(header), len(first)))
	for i, name := range header {
		columns[i] = fieldName(name)
	}
	known := slices.Concat(dateFields, endFields, titleFields, offFields, typeFields, regionFields)
	guess := func(names []string, fits func(cell string) bool) {
		for i, cell := range first {
			named := slices.ContainsFunc(columns, func(c string) bool { return slices.Contains(names, c) })
			if !named && !slices.Contains(known, columns[i]) && fits(cell) {
				columns[i] = names[0]
			}
		}
	}
	guess(dateFields, looksLikeDate)
	if header == nil {
		guess(endFields, looksLikeDate)
	}
	guess(titleFields, func(cell string) bool {
		return !looksLikeDate(cell) && strings.ContainsFunc(cell, unicode.IsLetter)
	})
	return columns
}
