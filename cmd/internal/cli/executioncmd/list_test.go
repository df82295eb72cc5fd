package executioncmd

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/sheet"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/await"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var noon = time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)

func TestMemoryIsRoundedUp(t *testing.T) {
	for want, cost := range map[string]*api.Cost{
		"-":      nil,
		"1.0GiB": {MemoryBytes: 1<<30 - 1},
		"1.1GiB": {MemoryBytes: 1<<30 + 1},
	} {
		if got := memoryCell(cost); got != want {
			t.Errorf("%+v is shown as %s, want %s", cost, got, want)
		}
	}
	if got := memoryCell(&api.Cost{MemoryBytes: 63 << 20, MemoryAtMost: true}); got != "little" {
		t.Errorf("people see the supervisor's size as %s", got)
	}
}

func TestTheMembersThatWereLeftOutAreShown(t *testing.T) {
	parts := api.FromExecution(&orrerypb.ExecutionRecord{
		Id: 7, Slots: []*orrerypb.SlotRecord{{}, {}}, Absent: []string{"w1", "w2"}, AbsentCount: 2,
	})
	if columns := executionTable(parts).Columns; columns[len(columns)-1] != "LEFT OUT" {
		t.Errorf("the table has %v", columns)
	}
	var csv strings.Builder
	if err := sheet.Write(&csv, parts); err != nil || !strings.Contains(csv.String(), ",w1 w2,2") {
		t.Errorf("the CSV is %q, %v", csv.String(), err)
	}
	var stderr strings.Builder
	printed := map[string]bool{}
	for _, part := range parts {
		await.PrintRunWarnings(&stderr, public.Execution{Group: part.Group, Warnings: part.Warnings}, printed)
	}
	const want = "warning: this execution left out w1 and w2, which were not available; see orrery execution why 7\n"
	if stderr.String() != want {
		t.Errorf("it printed %q, want %q", &stderr, want)
	}
}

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
