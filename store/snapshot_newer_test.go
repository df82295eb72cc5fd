package store

import (
	"bytes"
	"errors"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// stateOfRecords returns a state of today's version with some audit rows and many other records.
func stateOfRecords(t *testing.T, count uint64) *State {
	s := newState(t)
	s.data.Meta.Version = Version
	s.data.KV.Update(func(t *kv.Tx) {
		t.Put(records.Meta.Key(), records.Encode(s.data.Meta))
		for i := range count {
			t.Put(records.Due.Key(int64(i), i), "")
		}
		for i := range uint64(10) {
			t.Put(records.Audit.Key(1, i), records.Encode(&orrerypb.AuditRecord{Id: i, AtNs: 1}))
		}
	})
	return s
}

func TestOnlyAnIntactSnapshotCountsAsNewer(t *testing.T) {
	format := snapshotfile.AppendFrame(
		nil, snapshotfile.Header, marshal(&orrerypb.SnapshotHeader{Format: snapshotfile.Packed + 1}),
	)
	format = snapshotfile.AppendFrame(format, 9, []byte("a frame of a new kind"))
	format = snapshotfile.AppendFrame(format, snapshotfile.Trailer, marshal(&orrerypb.SnapshotTrailer{Records: 1}))
	older := newState(t)
	older.data.Offers = Version - 1
	isNewer := func(snapshot []byte) bool {
		err := older.Restore(bytes.NewReader(snapshot))
		if check.CodeOf(err) != check.Invalid {
			t.Fatalf("%v, want it refused as invalid", err)
		}
		_, is := errors.AsType[*snapshotfile.Newer](err)
		return is
	}
	for what, snapshot := range map[string][]byte{
		"format":  format,
		"version": written(stateOfRecords(t, 1), pieceWritten),
	} {
		if !isNewer(snapshot) || isNewer(append(bytes.Clone(snapshot), 0)) {
			t.Errorf("a newer %s: want it recognized, unless something follows", what)
		}
		for i := range snapshot {
			flipped := bytes.Clone(snapshot)
			flipped[i] ^= 1
			if isNewer(flipped) || isNewer(snapshot[:i]) {
				t.Errorf("a newer %s counts as intact when it is damaged or cut at byte %d", what, i)
			}
		}
	}
}
