package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/klauspost/compress/s2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxPiece bounds the result of Next: 16 MiB take tens of milliseconds, the longest that an apply should wait.
const maxPiece = 16 << 20

// Snapshot is the state at one point in time, written in pieces while applies continue. Several may
// be open at once; each costs a look-up per change, and memory for records that change before they
// are written.
type Snapshot struct {
	cut     *cut
	header  *orrerypb.SnapshotHeader
	whole   orrerypb.SnapshotTrailer // the state when the snapshot was opened
	written orrerypb.SnapshotTrailer // what was written so far
	body    []byte                   // memory for the next chunk
	chunks  chunkWriter
	begun   bool
	ended   bool

	without   []string // knobs: spaces to leave out
	unchecked bool     // knobs: skip the check of what was written
}

// Snapshot opens a snapshot of the current state, which costs nothing yet. It stays valid when
// Restore replaces the state. Always close it.
func (s *State) Snapshot() *Snapshot {
	p := &Snapshot{
		cut:    s.kv.cut(),
		header: &orrerypb.SnapshotHeader{Format: s.snapshotFormat(), Index: s.index, Term: s.term},
		whole:  orrerypb.SnapshotTrailer{Records: uint64(s.kv.len()), Hash: s.kv.hash()},
	}
	p.mutate(s.knobs)
	return p
}

// Index returns the index of the last entry in the snapshot.
func (p *Snapshot) Index() uint64 { return p.header.Index }

// Next returns the next piece, with about max bytes of records: only its last record may exceed them. last
// means that there are no more. It panics if the written records do not match the state,
// because the log before a snapshot is discarded.
func (p *Snapshot) Next(max int) (piece []byte, last bool) {
	if p.ended {
		panic("store: snapshot read after its end")
	}
	if !p.begun {
		p.begun = true
		piece = appendFrame(piece, frameHeader, wire.Marshal(p.header))
	}
	done := p.records(min(max, maxPiece))
	if len(p.body) > 0 {
		piece = p.chunks.append(piece, p.header.Format, p.body)
	}
	if !done {
		return piece, false
	}
	if p.unchecked {
		p.whole.Records, p.whole.Hash = p.written.Records, p.written.Hash
	}
	if p.written.Records != p.whole.Records || p.written.Hash != p.whole.Hash {
		panic(fmt.Sprintf("store: snapshot of index %d has %d records with hash %x, the state had %d with %x",
			p.header.Index, p.written.Records, p.written.Hash, p.whole.Records, p.whole.Hash))
	}
	p.Close()
	return appendFrame(piece, frameTrailer, wire.Marshal(&p.whole)), true
}

// records encodes a SnapshotChunk of alternating keys and values into body, without building
// the message.
func (p *Snapshot) records(max int) (done bool) {
	p.body = p.body[:0]
	return p.cut.read(func(key, value string) bool {
		if slices.Contains(p.without, spaceOf(key)) {
			return true
		}
		p.written.Records++
		p.written.Hash += recordHash(key, value)
		p.body = protowire.AppendString(protowire.AppendTag(p.body, 1, protowire.BytesType), key)
		p.body = protowire.AppendString(protowire.AppendTag(p.body, 2, protowire.BytesType), value)
		return len(p.body) < max
	})
}

// pieceWritten is the size of the writes of WriteTo.
const pieceWritten = 256 << 10

// WriteTo writes the remaining pieces. It implements [io.WriterTo].
func (p *Snapshot) WriteTo(w io.Writer) (int64, error) {
	var written int64
	for {
		piece, last := p.Next(pieceWritten)
		n, err := w.Write(piece)
		written += int64(n)
		if err != nil || last {
			return written, err
		}
	}
}

// Close releases the snapshot. Closing it twice, or after its end, is harmless.
func (p *Snapshot) Close() {
	p.ended = true
	p.cut.close()
}

// The formats of snapshots. In every future format, the first frame must stay a header, so that older builds can
// report the format.
const (
	formatPlain  = 1
	formatPacked = 2 // each chunk is a block of S2

	snapshotFormat = formatPacked // the newest
)

// packedFrom is the number of records from which a state is packed, to about a fifth. A smaller one has some megabytes.
const packedFrom = 50_000

// snapshotFormat returns the format to write: one that every server of the cluster reads.
func (s *State) snapshotFormat() uint32 {
	if s.meta.Version >= versionPacked && s.kv.len() >= packedFrom {
		return formatPacked
	}
	return formatPlain
}

// chunkWriter frames chunks, and keeps its memory for the next.
type chunkWriter struct{ packed []byte }

func (w *chunkWriter) append(b []byte, format uint32, chunk []byte) []byte {
	if format == formatPacked {
		w.packed = s2.Encode(w.packed[:cap(w.packed)], chunk)
		chunk = w.packed
	}
	return appendFrame(slices.Grow(b, len(chunk)+64), frameChunk, chunk)
}

// The kinds of frames, in order: one header, any number of chunks, one trailer.
const (
	frameHeader  byte = 1
	frameChunk   byte = 2
	frameTrailer byte = 3
)

// maxFrame exceeds any frame that Snapshot writes: a piece of at most maxPiece and one more
// record. A greater length is damage.
const maxFrame = 256 << 20

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// appendFrame appends length, kind, body and a CRC-32C of the three, little-endian.
func appendFrame(b []byte, kind byte, body []byte) []byte {
	if len(body) > maxFrame {
		panic("store: record too long for a snapshot")
	}
	start := len(b)
	b = binary.AppendUvarint(b, uint64(len(body)))
	b = append(b, kind)
	b = append(b, body...)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// frameReader reads frames and tracks the position for errors.
type frameReader struct {
	from *bufio.Reader
	at   int64 // start of the current frame
	next int64 // start of the next one
	body bytes.Buffer
}

// read returns the next frame. The body is valid until the next call.
func (r *frameReader) read() (kind byte, body []byte, err error) {
	r.at = r.next
	length, err := r.length()
	if err != nil {
		return 0, nil, err
	}
	// The buffer grows with the data, not to the claimed length.
	r.body.Reset()
	rest := int64(1 + length + crc32.Size)
	if _, err := io.CopyN(&r.body, r.from, rest); err != nil {
		return 0, nil, r.broken(err)
	}
	prefix := binary.AppendUvarint(nil, length)
	r.next = r.at + int64(len(prefix)) + rest
	b := r.body.Bytes()
	content, seal := b[:1+length], binary.LittleEndian.Uint32(b[1+length:])
	sum := crc32.Update(crc32.Checksum(prefix, castagnoli), castagnoli, content)
	if sum != seal {
		return 0, nil, r.invalid("frame checksum is %08x, want %08x", sum, seal)
	}
	return content[0], content[1:], nil
}

// length reads the varint that starts a frame.
func (r *frameReader) length() (uint64, error) {
	head, err := r.from.Peek(binary.MaxVarintLen32) // every frame is longer
	if err != nil {
		return 0, r.broken(err)
	}
	length, n := binary.Uvarint(head)
	if n <= 0 || length > maxFrame {
		return 0, r.invalid("frame is longer than %d bytes", maxFrame)
	}
	_, err = r.from.Discard(n)
	return length, err
}

// end checks that nothing follows.
func (r *frameReader) end() error {
	r.at = r.next
	_, err := r.from.ReadByte()
	switch {
	case err == io.EOF:
		return nil
	case err == nil:
		return r.invalid("unexpected data after the trailer")
	default:
		return r.broken(err)
	}
}

// invalid returns an error about the current frame.
func (r *frameReader) invalid(format string, args ...any) error {
	return orrery.Invalidf("restore snapshot: at byte %d: "+format, append([]any{r.at}, args...)...)
}

// broken distinguishes a truncated snapshot from a read error.
func (r *frameReader) broken(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return r.invalid("the snapshot is truncated")
	}
	return orrery.Errorf(orrery.Unavailable, "restore snapshot: at byte %d: %v", r.at, err)
}

// Restore replaces the whole state by the snapshot in r. Records are copied unchanged,
// including fields that this build does not know. On error the state is unchanged; the error
// gives the reason and the byte offset, with code Invalid for an invalid snapshot and
// Unavailable if it could not be read.
func (s *State) Restore(r io.Reader) error {
	fresh, err := openKV()
	if err != nil {
		return err
	}
	in := snapshotReader{frames: frameReader{from: bufio.NewReader(r)}, into: fresh, offers: s.offers}
	if err := in.run(); err != nil {
		_ = fresh.close()
		return err
	}
	if s.knobs["restore-keeps-old-rows"] {
		keepOldRows(s.kv, fresh)
	}
	old := s.kv
	s.adopt(fresh, in.header.Index, in.header.Term)
	old.retire()
	s.endTwin()
	s.dropped, s.recalled = s.recalled, nil
	return nil
}

// RestoreAt is like Restore for a snapshot that the log took after the given entry. index and term
// override those in the snapshot, which can differ in snapshots of earlier releases, after two
// backups were restored concurrently.
func (s *State) RestoreAt(index, term uint64, r io.Reader) error {
	if err := s.Restore(r); err != nil {
		return err
	}
	s.index, s.term = index, term
	return nil
}

// snapshotReader is a snapshot being read into an empty kv.
type snapshotReader struct {
	frames  frameReader
	into    *kv
	offers  uint32 // newest version of Apply that the snapshot may need
	header  orrerypb.SnapshotHeader
	last    string // last key read
	records uint64

	unpacked []byte // memory for the next chunk
}

func (in *snapshotReader) run() error {
	if err := in.readHeader(); err != nil {
		return err
	}
	for {
		kind, body, err := in.frames.read()
		if err != nil {
			return err
		}
		switch kind {
		case frameChunk:
			if err := in.chunk(body); err != nil {
				return err
			}
		case frameTrailer:
			if err := in.trailer(body); err != nil {
				return err
			}
			return in.checkVersion()
		default:
			return in.frames.invalid("frame of kind %d, want a chunk (%d) or the trailer (%d)", kind, frameChunk, frameTrailer)
		}
	}
}

func (in *snapshotReader) readHeader() error {
	kind, body, err := in.frames.read()
	if err != nil {
		return err
	}
	if kind != frameHeader {
		return in.frames.invalid("frame of kind %d, want the header (%d)", kind, frameHeader)
	}
	if err := proto.Unmarshal(body, &in.header); err != nil {
		return in.frames.invalid("invalid header: %v", err)
	}
	if got := in.header.Format; got == 0 || got > snapshotFormat {
		return in.frames.invalid("snapshot format %d, this version reads up to %d", got, snapshotFormat)
	}
	return nil
}

// decodeChunk returns a chunk with as many keys as values.
func (in *snapshotReader) decodeChunk(body []byte) (c *orrerypb.SnapshotChunk, err error) {
	if in.header.Format == formatPacked {
		if n, _ := s2.DecodedLen(body); n > maxFrame { // Decode reports other damage
			return nil, in.frames.invalid("chunk is longer than %d bytes", maxFrame)
		}
		in.unpacked, err = s2.Decode(in.unpacked[:cap(in.unpacked)], body)
		body = in.unpacked
	}
	if c = new(orrerypb.SnapshotChunk); err == nil {
		err = proto.Unmarshal(body, c)
	}
	if err != nil {
		return nil, in.frames.invalid("invalid chunk: %v", err)
	}
	if len(c.Keys) != len(c.Values) {
		return nil, in.frames.invalid("chunk has %d keys but %d values", len(c.Keys), len(c.Values))
	}
	return c, nil
}

func (in *snapshotReader) chunk(body []byte) error {
	c, err := in.decodeChunk(body)
	if err != nil {
		return err
	}
	in.into.update(func(t *tx) {
		for i := range c.Keys {
			key := string(c.Keys[i])
			if key <= in.last {
				err = in.frames.invalid("key %q after %q, want ascending order", key, in.last)
				return
			}
			t.put(key, string(c.Values[i]))
			in.last = key
			in.records++
		}
	})
	return err
}

func (in *snapshotReader) trailer(body []byte) error {
	var want orrerypb.SnapshotTrailer
	if err := proto.Unmarshal(body, &want); err != nil {
		return in.frames.invalid("invalid trailer: %v", err)
	}
	if in.records != want.Records {
		return in.frames.invalid("%d records were read, the trailer says %d", in.records, want.Records)
	}
	if got := in.into.hash(); got != want.Hash {
		return in.frames.invalid("the records have hash %016x, the trailer says %016x", got, want.Hash)
	}
	return in.frames.end()
}

// checkVersion rejects a state that needs a later version of Apply.
func (in *snapshotReader) checkVersion() error {
	var record string
	in.into.view(func(t *tx) { record, _ = t.get(metaKey) })
	var meta orrerypb.StateMeta
	if err := proto.Unmarshal([]byte(record), &meta); err != nil {
		return in.frames.invalid("record %q: %v", metaKey, err)
	}
	if meta.Version > in.offers {
		return in.frames.invalid("the state needs version %d of apply, this server offers %d", meta.Version, in.offers)
	}
	return nil
}

// recordTypes are the message types by key space. All other spaces only contain names.
var recordTypes = map[string]proto.Message{
	metaKey: (*orrerypb.StateMeta)(nil), jobSpace: (*orrerypb.JobState)(nil), defSpace: (*orrerypb.JobRecord)(nil),
	execSpace: (*orrerypb.ExecutionRecord)(nil), outboxSpace: (*orrerypb.OutboxRow)(nil), treeSpace: (*orrerypb.TreeRecord)(nil),
	requestSpace: (*orrerypb.RequestRecord)(nil), noteSpace: (*orrerypb.Notification)(nil), secretSpace: (*orrerypb.SecretRecord)(nil),
	auditSpace: (*orrerypb.AuditRecord)(nil), namedSpace: (*orrerypb.NamedRecord)(nil), bookingSpace: (*orrerypb.Booking)(nil), backfillSpace: (*orrerypb.BackfillRecord)(nil),
	slotSpace: (*orrerypb.SlotRecord)(nil), shelfSpace: (*orrerypb.ExecutionRecord)(nil),
	droppedSpace: (*orrerypb.DroppedWrite)(nil), archiveSpace: (*orrerypb.ArchiveRow)(nil),
}

// Rewrite copies a snapshot. change receives each record with its message type, and may modify its
// bytes in place. Errors are those of [State.Restore] for an invalid snapshot, or those of w.
func Rewrite(w io.Writer, r io.Reader, change func(record []byte, is protoreflect.MessageDescriptor)) error {
	in := snapshotReader{frames: frameReader{from: bufio.NewReader(r)}}
	if err := in.readHeader(); err != nil {
		return err
	}
	if _, err := w.Write(appendFrame(nil, frameHeader, wire.Marshal(&in.header))); err != nil {
		return err
	}
	var whole orrerypb.SnapshotTrailer
	var chunks chunkWriter
	for {
		kind, body, err := in.frames.read()
		if err != nil {
			return err
		}
		if kind == frameTrailer {
			_, err := w.Write(appendFrame(nil, frameTrailer, wire.Marshal(&whole)))
			return err
		}
		c, err := in.decodeChunk(body)
		if err != nil {
			return err
		}
		changed := make([]byte, 0, len(body))
		for i, key := range c.Keys {
			if is := recordTypes[spaceOf(string(key))]; is != nil {
				change(c.Values[i], is.ProtoReflect().Descriptor())
			}
			whole.Records++
			whole.Hash += recordHash(string(key), string(c.Values[i]))
			changed = protowire.AppendBytes(protowire.AppendTag(changed, 1, protowire.BytesType), key)
			changed = protowire.AppendBytes(protowire.AppendTag(changed, 2, protowire.BytesType), c.Values[i])
		}
		if _, err := w.Write(chunks.append(nil, in.header.Format, changed)); err != nil {
			return err
		}
	}
}
