//go:build !wasip1

package main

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

func (s *outputFlags) isCSV() bool { return s.format == formatCSV || s.format == formatExcelCSV }

func (s *outputFlags) writeCSV(w io.Writer, all []api.Execution) error {
	if s.format == formatExcelCSV {
		return sheet.WriteExcel(w, all)
	}
	if !s.cost { // a loader such as SQL's COPY fails on columns that it does not expect
		all = slices.Clone(all)
		for i := range all {
			all[i].Cost = nil
		}
	}
	return sheet.Write(w, all)
}
