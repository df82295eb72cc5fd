//go:build !wasip1

package main

import (
	"strings"
	"testing"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/sheet"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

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
		printRunWarnings(&stderr, public.Execution{Group: part.Group, Warnings: part.Warnings}, printed)
	}
	const want = "warning: this execution left out w1 and w2, which were not available; see orrery execution why 7\n"
	if stderr.String() != want {
		t.Errorf("it printed %q, want %q", &stderr, want)
	}
}
