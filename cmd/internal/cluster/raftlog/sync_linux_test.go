package raftlog

import (
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/nosync"
)

// Acknowledged entries and granted votes are on disk.
func TestTheLogIsSynced(t *testing.T) {
	nosync.Test(t, func(t *testing.T, fail func()) {
		s, err := openStorage(t.TempDir(), hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		if err := s.cached.StoreLog(&raft.Log{Index: 1, Term: 1}); err != nil {
			t.Fatal(err)
		}
		fail()
		if err := s.cached.StoreLog(&raft.Log{Index: 2, Term: 1}); err == nil {
			t.Error("an entry is stored on a disk that syncs nothing")
		}
		if err := s.SetUint64([]byte("CurrentTerm"), 7); err == nil {
			t.Error("a term is stored on a disk that syncs nothing")
		}
		if sink, err := s.snapshots.Create(raft.SnapshotVersionMax, 1, 1, raft.Configuration{}, 1, nil); err == nil &&
			sink.Close() == nil {
			t.Error("a snapshot is stored on a disk that syncs nothing")
		}
	})
}
