package archive_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestRowsWithOneIDAreOneRunOnlyIfARestoreHasEndedIt(t *testing.T) {
	rowOf := func(createdNs int64, reason execution.Reason) *orrerypb.ArchiveRow {
		x := &orrerypb.ExecutionRecord{Id: 7, Uid: 1, CreatedNs: createdNs, Reason: string(reason)}
		return &orrerypb.ArchiveRow{Number: 1, Body: &orrerypb.ArchiveRow_Execution{Execution: x}}
	}
	for reason, want := range map[execution.Reason]int{execution.ReasonRestored: 1, "": 2} {
		search, archived := archive.NewSearch(archive.Query{Limit: 5}), rowOf(200, "")
		search.AddKept([]*orrerypb.ArchiveRow{rowOf(100, reason)})
		search.Add(archived)
		if rows := search.WithoutFiles(nil).Rows; len(rows) != want || rows[0] != archived {
			t.Errorf("with the reason %q: %v", reason, rows)
		}
	}
}
