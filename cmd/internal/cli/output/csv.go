package output

import (
	"io"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/sheet"
)

// The forms of CSV, as values of --output.
const (
	formatCSV      = "csv"
	formatExcelCSV = "csv-excel"
)

// IsCSV reports whether --output selects one of the CSV formats, which [Show] does not print.
func (out *Flags) IsCSV() bool { return out.Format == formatCSV || out.Format == formatExcelCSV }

// WriteCSV writes executions in the selected CSV format.
func (out *Flags) WriteCSV(w io.Writer, all []api.Execution) error {
	if out.Format == formatExcelCSV {
		return sheet.WriteExcel(w, all)
	}
	if !out.cost {
		// Omit the columns for CPU time and memory unless --cost asks for them. A loader such as SQL's COPY fails on
		// columns that it does not expect.
		all = slices.Clone(all)
		for i := range all {
			all[i].Cost = nil
		}
	}
	return sheet.Write(w, all)
}
