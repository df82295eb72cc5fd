//go:build !wasip1

package main

import (
	"io"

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
	return sheet.Write(w, all)
}
