// Package snapshot copies a map of records to a stream and back, in the format of package snapshotfile. It copies
// records as they are, including the fields that this build does not know.
package snapshot

import (
	"fmt"
	"slices"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// maxPiece bounds the result of Next: 16 MiB take tens of milliseconds, the longest that an apply should wait.
const maxPiece = 16 << 20

// PackedFrom is the number of records from which a state is packed, to about a fifth. A smaller one has some megabytes.
const PackedFrom = 50_000

// Point is the entry after which a snapshot is taken, and the version that the state had then.
type Point struct {
	Index, Term uint64
	Version     uint32
	Cluster     string // that the state is a backup of; "": unknown, or it is none
}

// Bugs are faults that tests and simulations plant. Each also disables the checks of the writer and the reader, which
// would catch it. The zero value has none.
type Bugs struct {
	Without []string // prefixes of spaces to leave out
	OfNow   bool     // write the current values
}

// Writer writes a map as it was at one point, in pieces, while the map changes. It is not safe for concurrent use.
type Writer struct {
	cut     *kv.View
	header  *orrerypb.SnapshotHeader
	whole   orrerypb.SnapshotTrailer // the map when the writer was opened
	written orrerypb.SnapshotTrailer // what was written so far
	body    []byte                   // memory for the next chunk
	chunks  chunkWriter
	begun   bool
	ended   bool
	bugs    Bugs
}

// NewWriter returns a writer of the current content, which costs nothing yet. Always close it.
func NewWriter(content *kv.Map, at Point, bugs Bugs) Writer {
	format := uint32(snapshotfile.Plain)
	if content.Len() >= PackedFrom {
		format = snapshotfile.Packed
	}
	return Writer{
		cut:    content.Cut(),
		header: &orrerypb.SnapshotHeader{Format: format, Index: at.Index, Term: at.Term, Cluster: at.Cluster, Version: at.Version},
		whole:  orrerypb.SnapshotTrailer{Records: uint64(content.Len()), Hash: content.Hash()},
		bugs:   bugs,
	}
}

// Index returns the index of the last entry in the snapshot.
func (w *Writer) Index() uint64 { return w.header.Index }

// Next returns the next piece, with about max bytes of records: only its last record may exceed them. last means that
// there are no more. It panics if the written records do not match the map, because the log before a snapshot is
// discarded.
func (w *Writer) Next(max int) (piece []byte, last bool) {
	if w.ended {
		panic("store: snapshot read after its end")
	}
	if !w.begun {
		w.begun = true
		piece = snapshotfile.AppendFrame(piece, snapshotfile.Header, wire.Marshal(w.header))
	}
	done := w.fillBody(min(max, maxPiece))
	if len(w.body) > 0 {
		piece = w.chunks.append(piece, w.header.Format, w.body)
	}
	if !done {
		return piece, false
	}
	if w.bugs.OfNow || len(w.bugs.Without) > 0 {
		w.whole.Records = w.written.Records
		w.whole.Hash = w.written.Hash
	}
	if w.written.Records != w.whole.Records || w.written.Hash != w.whole.Hash {
		panic(fmt.Sprintf("store: snapshot of index %d has %d records with hash %x, the state had %d with %x",
			w.header.Index, w.written.Records, w.written.Hash, w.whole.Records, w.whole.Hash))
	}
	w.Close()
	return snapshotfile.AppendFrame(piece, snapshotfile.Trailer, wire.Marshal(&w.whole)), true
}

// fillBody encodes the next records as a SnapshotChunk, without building that message.
func (w *Writer) fillBody(max int) (done bool) {
	w.body = w.body[:0]
	if w.bugs.OfNow {
		w.cut.Forget()
	}
	return w.cut.Read(func(key, value string) bool {
		if slices.Contains(w.bugs.Without, kv.SpaceOf(key)) {
			return true
		}
		w.written.Records++
		w.written.Hash += snapshotfile.RecordHash(key, value)
		w.body = appendRecord(w.body, key, value)
		return len(w.body) < max
	})
}

// Close releases the writer. Closing it twice, or after its end, is harmless.
func (w *Writer) Close() {
	w.ended = true
	w.cut.Close()
}

// appendRecord appends a key and its value to an encoded SnapshotChunk.
func appendRecord(chunk []byte, key, value string) []byte {
	chunk = protowire.AppendString(protowire.AppendTag(chunk, 1, protowire.BytesType), key)
	return protowire.AppendString(protowire.AppendTag(chunk, 2, protowire.BytesType), value)
}

// chunkWriter frames chunks, and keeps its memory for the next.
type chunkWriter struct{ packed []byte }

func (w *chunkWriter) append(b []byte, format uint32, chunk []byte) []byte {
	if format == snapshotfile.Packed {
		//lint:ignore SA1019 S2 is part of the stored format
		w.packed = s2.Encode(w.packed[:cap(w.packed)], chunk)
		chunk = w.packed
	}
	return snapshotfile.AppendFrame(slices.Grow(b, len(chunk)+64), snapshotfile.Chunk, chunk)
}
