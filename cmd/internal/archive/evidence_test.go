package archive_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/restore"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestEvidenceHasTheLateResultOfAnOldExecution(t *testing.T) {
	b := openFolder(t, t.TempDir())
	newHistory(t).grow(b, 3, 2)
	write(t, b, ended(7, 1, "a", marchAt(1, 0), marchAt(4, 0), "late"))
	snapshot := &orrerypb.StateMeta{LastExecution: 6, LastAtNs: marchAt(3, 12).UnixNano()}
	evidence, missing := archive.ReadEvidence(t.Context(), b, snapshot, nil)
	if ends := restore.EndsIn(evidence); len(ends) != 1 || ends[0].Id != 1 || len(missing.Warnings()) > 0 {
		t.Errorf("the ends are %v, with the warnings %q", ends, missing.Warnings())
	}
}
