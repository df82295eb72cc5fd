//go:build !wasip1

package main

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// A truncated time or reason is useless, so optional columns are dropped first.
func TestNarrowTablesDropOptionalColumns(t *testing.T) {
	lost := api.Execution{
		ID:         "1041",
		JobName:    "nightly-backup",
		State:      "lost",
		Reason:     "silent",
		Cause:      "scheduled",
		Due:        noon,
		StartedAt:  noon,
		FinishedAt: noon.Add(time.Minute),
		NodeName:   "web1",
		Attempt:    1,
	}
	waits := api.Execution{
		ID:      "1042",
		JobName: "nightly-backup",
		State:   "queued",
		Reason:  "waits: no member has gpu=yes; web1 has no gpu",
		Cause:   "scheduled",
		Due:     noon,
	}
	all := executionTable([]api.Execution{lost, waits})
	if exit := all.Rows[0][len(all.Columns)-1]; exit != "-" {
		t.Errorf("the exit code of a lost execution is %s", exit)
	}
	for width, gone := range map[int][]string{300: nil, 130: {"ATTEMPT"}, 100: {"ATTEMPT", "CAUSE", "DUE"}} {
		lines := strings.Split(all.Text(width), "\n")
		for _, name := range all.Columns {
			if slices.Contains(strings.Fields(lines[0]), name) == slices.Contains(gone, name) {
				t.Errorf("width %d: the header is %q", width, lines[0])
			}
		}
		if !strings.Contains(lines[2], "waits: no member has g") ||
			!strings.Contains(lines[1], printer.Time(noon)) ||
			utf8.RuneCountInString(lines[2]) > width {
			t.Errorf("width %d: %q", width, lines)
		}
	}
}
