package snapshot

import (
	"io"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Rewrite copies a snapshot. change receives each record that is a message, with its type, and may modify its bytes in
// place. The error is like that of [Read], or that of w.
func Rewrite(w io.Writer, r io.Reader, change func(record []byte, is protoreflect.MessageDescriptor)) error {
	frames := snapshotfile.NewReader(r)
	var header orrerypb.SnapshotHeader
	if err := frames.ReadHeader(&header); err != nil {
		return err
	}
	if _, err := w.Write(snapshotfile.AppendFrame(nil, snapshotfile.Header, wire.Marshal(&header))); err != nil {
		return err
	}
	var whole orrerypb.SnapshotTrailer
	var chunks chunkWriter
	for {
		kind, body, err := frames.Frame()
		if err != nil {
			return err
		}
		if kind == snapshotfile.Trailer {
			_, err := w.Write(snapshotfile.AppendFrame(nil, snapshotfile.Trailer, wire.Marshal(&whole)))
			return err
		}
		c, err := frames.DecodeChunk(header.Format, body)
		if err != nil {
			return err
		}
		changed := make([]byte, 0, len(body))
		for i := range c.Keys {
			key := string(c.Keys[i])
			if space := records.SpaceOf(key); space != nil && space.Record != nil {
				change(c.Values[i], space.Record.ProtoReflect().Descriptor())
			}
			value := string(c.Values[i])
			whole.Records++
			whole.Hash += snapshotfile.RecordHash(key, value)
			changed = appendRecord(changed, key, value)
		}
		if _, err := w.Write(chunks.append(nil, header.Format, changed)); err != nil {
			return err
		}
	}
}
