// Package sheet writes executions as CSV, for the command line and the API. A spreadsheet never evaluates users' text.
package sheet

import (
	"encoding/csv"
	"io"
	"strconv"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// Write writes a header, and a row for each part of an execution.
func Write(w io.Writer, all []api.Execution) error {
	out := csv.NewWriter(w)
	for row := range executionRows(all, plainText) {
		if err := out.Write(row); err != nil {
			return err
		}
	}
	out.Flush()
	return out.Error()
}

// WriteExcel is [Write] in a form in which Excel and LibreOffice keep text such as 0042. It begins with a byte order
// mark, without which Excel does not read UTF-8.
//
// It adds a first column that numbers the rows below the header. If a line began with a constant, a spreadsheet that
// expects another separator would take all of that line for a formula.
func WriteExcel(w io.Writer, all []api.Execution) error {
	if _, err := io.WriteString(w, "\ufeff"); err != nil {
		return err
	}
	out := csv.NewWriter(w)
	first, written := "row", 0
	for row := range executionRows(all, excelText) {
		if err := out.Write(append([]string{first}, row...)); err != nil {
			return err
		}
		written++
		first = strconv.Itoa(written)
	}
	out.Flush()
	return out.Error()
}
