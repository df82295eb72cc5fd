//go:build !wasip1

package main

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// TestNarrowTablesKeepWhatMatters: a time that is cut says nothing, and neither does the beginning of a
// reason. What is whole in a wide terminal gives way to them.
func TestNarrowTablesKeepWhatMatters(t *testing.T) {
	lost := api.Execution{ID: "1041", JobName: "nightly-backup", State: "lost", Reason: "silent", Cause: "scheduled", Due: noon, StartedAt: noon, FinishedAt: noon.Add(time.Minute), NodeName: "web1", Attempt: 1}
	waits := api.Execution{ID: "1042", JobName: "nightly-backup", State: "queued", Reason: "waits: no member has gpu=yes; web1 has no gpu", Cause: "scheduled", Due: noon}
	all := executionTable([]api.Execution{lost, waits})
	if exit := all.rows[0][len(all.columns)-1]; exit != "-" {
		t.Errorf("the exit code of a lost execution is %s", exit)
	}
	for width, gone := range map[int][]string{300: nil, 130: {"ATTEMPT"}, 100: {"ATTEMPT", "CAUSE", "DUE"}} {
		rows := [][]string{slices.Clone(all.columns), slices.Clone(all.rows[0]), slices.Clone(all.rows[1])}
		rows = fit(rows, width, all.spare)
		for _, name := range all.columns {
			if slices.Contains(rows[0], name) == slices.Contains(gone, name) {
				t.Errorf("with %d characters the columns are %q", width, rows[0])
			}
		}
		line := strings.Join(rows[2], "  ")
		if !strings.Contains(line, "waits: no member has g") || !slices.Contains(rows[1], instant(noon)) || utf8.RuneCountInString(line) > width {
			t.Errorf("with %d characters: %q", width, rows)
		}
	}
}
