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
	"github.com/orrery-scheduler/orrery/store/internal/snapshot"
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

// versionForOldClient reads the version as the old releases do: from a plain snapshot, whose records it takes
// as they are.
func versionForOldClient(t *testing.T, snapshot []byte) uint32 {
	r := snapshotfile.NewReader(bytes.NewReader(snapshot))
	var header orrerypb.SnapshotHeader
	if err := r.ReadHeader(&header); err != nil || header.Format != snapshotfile.Plain {
		t.Fatalf("format %d: %v", header.Format, err)
	}
	for {
		_, body, err := r.Frame()
		must(err)
		chunk, err := r.DecodeChunk(snapshotfile.Plain, body)
		must(err)
		for i, key := range chunk.Keys {
			if string(key) == records.Meta.Key() {
				var meta orrerypb.StateMeta
				records.Decode(string(chunk.Values[i]), &meta)
				return meta.Version
			}
		}
	}
}

func TestTheFormForOldClientsRestoresWhole(t *testing.T) {
	for _, c := range []struct {
		count uint64
		piece int
	}{{10, 1}, {10, pieceWritten}, {snapshot.PackedFrom, pieceWritten}} {
		s := stateOfRecords(t, c.count)
		var old bytes.Buffer
		if err := snapshotfile.ForOldClients(&old, bytes.NewReader(written(s, c.piece))); err != nil {
			t.Fatal(err)
		}
		if version := versionForOldClient(t, old.Bytes()); version != snapshotfile.OldVersion {
			t.Errorf("%v: an old client sees version %d", c, version)
		}
		restored := newState(t)
		err := restored.Restore(bytes.NewReader(old.Bytes()))
		if err != nil || restored.Hash() != s.Hash() || restored.Meta().Version != Version {
			t.Errorf("%v: restored with hash %x and version %d, want %x: %v",
				c, restored.Hash(), restored.Meta().Version, s.Hash(), err)
		}
		restored.data.Offers = Version - 1
		if _, newer := errors.AsType[*snapshotfile.Newer](restored.Restore(&old)); !newer {
			t.Errorf("%v: a server that cannot apply it does not refuse it", c)
		}
	}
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
