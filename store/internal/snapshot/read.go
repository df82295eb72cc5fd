package snapshot

import (
	"io"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Read returns the content of a snapshot, which the caller must close, and its header. offers is the newest version of
// Apply that the content may need. The error gives the reason and the byte offset, with code Invalid for an invalid
// snapshot and Unavailable if it could not be read.
func Read(r io.Reader, offers uint32) (*kv.Map, *orrerypb.SnapshotHeader, error) {
	content, err := records.NewMap()
	if err != nil {
		return nil, nil, err
	}
	in := reader{frames: snapshotfile.NewReader(r), into: content, offers: offers}
	if err := in.run(); err != nil {
		_ = content.Close()
		return nil, nil, err
	}
	return content, &in.header, nil
}

// reader is a snapshot being read into an empty map.
type reader struct {
	frames  *snapshotfile.Reader
	into    *kv.Map
	offers  uint32 // newest version of Apply that the snapshot may need
	header  orrerypb.SnapshotHeader
	last    string // last key read
	records uint64
}

func (in *reader) run() error {
	if err := in.frames.ReadHeader(&in.header); err != nil {
		return err
	}
	for {
		kind, body, err := in.frames.Frame()
		if err != nil {
			return err
		}
		switch kind {
		case snapshotfile.Chunk:
			if err := in.chunk(body); err != nil {
				return err
			}
		case snapshotfile.Trailer:
			if err := in.trailer(body); err != nil {
				return err
			}
			return in.checkVersion()
		default:
			return in.frames.Invalid("frame of kind %d, want a chunk (%d) or the trailer (%d)",
				kind, snapshotfile.Chunk, snapshotfile.Trailer)
		}
	}
}

func (in *reader) chunk(body []byte) error {
	c, err := in.frames.DecodeChunk(in.header.Format, body)
	if err != nil {
		return err
	}
	in.into.Update(func(t *kv.Tx) {
		for i := range c.Keys {
			key := string(c.Keys[i])
			if key <= in.last {
				err = in.frames.Invalid("key %q after %q, want ascending order", key, in.last)
				return
			}
			t.Put(key, string(c.Values[i]))
			in.last = key
			in.records++
		}
	})
	return err
}

func (in *reader) trailer(body []byte) error {
	var want orrerypb.SnapshotTrailer
	if err := proto.Unmarshal(body, &want); err != nil {
		return in.frames.Invalid("invalid trailer: %v", err)
	}
	if in.records != want.Records {
		return in.frames.Invalid("%d records were read, the trailer says %d", in.records, want.Records)
	}
	if got := in.into.Hash(); got != want.Hash {
		return in.frames.Invalid("the records have hash %016x, the trailer says %016x", got, want.Hash)
	}
	return in.frames.End()
}

// checkVersion rejects a state that needs a later version of Apply.
func (in *reader) checkVersion() error {
	var record string
	in.into.View(func(t *kv.Tx) { record, _ = t.Get(records.Meta.Key()) })
	var meta orrerypb.StateMeta
	if err := proto.Unmarshal([]byte(record), &meta); err != nil {
		return in.frames.Invalid("record %q: %v", records.Meta.Key(), err)
	}
	if meta.Version > in.offers {
		return &snapshotfile.Newer{
			Cause: in.frames.Invalid("the state needs version %d of apply, this server offers %d",
				meta.Version, in.offers),
			Header:  &in.header,
			Trailer: &orrerypb.SnapshotTrailer{Records: uint64(in.into.Len()), Hash: in.into.Hash()},
			Meta:    &meta,
		}
	}
	return nil
}
