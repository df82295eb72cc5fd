package archive_test

import (
	"os"
	"path/filepath"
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

func TestAnArchiveThatIsPartlyCopiedIsNotWhole(t *testing.T) {
	for lacks, isWhole := range map[string]bool{
		"nothing":        true,
		"2027/03/01":     true, // it is from before the snapshot
		"2027/03/03":     false,
		"2027":           false,
		"2027/03/0[12]":  false,
		"2027/03/0[2-4]": false,
	} {
		dir := t.TempDir()
		b := openFolder(t, dir)
		h := newHistory(t).grow(b, 4, 2)
		gone, _ := filepath.Glob(dir + "/runs/" + lacks)
		indexes, _ := filepath.Glob(dir + "/runs/index*")
		for _, name := range append(gone, indexes...) {
			succeed(t, os.RemoveAll(name))
		}
		snapshot := &orrerypb.StateMeta{LastExecution: 3, LastAtNs: marchAt(2, 1).UnixNano()}
		_, missing := archive.ReadEvidence(t.Context(), b, snapshot, nil)
		if err := archive.CheckWhole(t.Context(), b, missing, h.files[2]); (err == nil) != isWhole {
			t.Errorf("without %s: %v", lacks, err)
		}
	}
}
