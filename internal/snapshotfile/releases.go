package snapshotfile

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Newer is the error for a snapshot of a later release whose checksums hold. It can be kept, but not restored.
type Newer struct {
	Cause   error // with the code Invalid
	Header  *orrerypb.SnapshotHeader
	Trailer *orrerypb.SnapshotTrailer
	Meta    *orrerypb.StateMeta // nil if the format is unknown
}

func (n *Newer) Error() string { return n.Cause.Error() }
func (n *Newer) Unwrap() error { return n.Cause }

// checkNewer reads the remaining frames of an unknown format. It returns a [*Newer] if they are intact.
func (r *Reader) checkNewer(h *orrerypb.SnapshotHeader, cause error) error {
	kind, body, err := r.Frame()
	for err == nil && kind != Trailer {
		kind, body, err = r.Frame()
	}
	trailer := new(orrerypb.SnapshotTrailer)
	if err == nil {
		err = proto.Unmarshal(body, trailer)
	}
	if err == nil {
		err = r.End()
	}
	if err != nil {
		return fmt.Errorf("%w, and it is not intact: %v", cause, err)
	}
	return &Newer{Cause: cause, Header: h, Trailer: trailer}
}

// The command lines up to 1.1.0 keep a snapshot only if their own store can open it, and all of them send the same
// request. So a snapshot for them is plain, and differs from the state in two records, which every
// later release undoes.
const (
	// MetaKey is the key of the state's StateMeta.
	MetaKey = "meta"

	// OldVersion is the newest version of the state that the command line of 48d6b2b opens. It must not be lower: a
	// server of version 2 has no audit log, and would not stop at GuardKey.
	OldVersion = 5

	// oldVersionField is appended to the StateMeta: field 1 again, with OldVersion. Decoders take the last value.
	oldVersionField = "\x08\x05"

	// GuardKey is that of an empty row of the audit log. The old command lines do not read that log. The old servers
	// parse the last 16 bytes of its keys as numbers before a restore changes anything, and abort the request
	// at this one.
	GuardKey = "audit/~upgrade to read"
)

// ForOldClients copies a snapshot into the form that the command lines up to 1.1.0 keep, and their servers refuse. It
// needs the memory of one chunk. Damage in the original remains damage in the copy. Errors are those of [Reader],
// or of w.
func ForOldClients(w io.Writer, from io.Reader) error {
	r, h := NewReader(from), new(orrerypb.SnapshotHeader)
	if err := r.ReadHeader(h); err != nil {
		return err
	}
	plain := &orrerypb.SnapshotHeader{Format: Plain, Index: h.Index, Term: h.Term, Cluster: h.Cluster}
	if err := writeFrame(w, Header, plain); err != nil {
		return err
	}
	var added orrerypb.SnapshotTrailer
	for {
		kind, body, err := r.Frame()
		if err != nil {
			return err
		}
		if kind == Trailer {
			var whole orrerypb.SnapshotTrailer
			if err := proto.Unmarshal(body, &whole); err != nil {
				return r.Invalid("invalid trailer: %v", err)
			}
			return writeFrame(w, Trailer, &orrerypb.SnapshotTrailer{
				Records: whole.Records + added.Records,
				Hash:    whole.Hash + added.Hash,
			})
		}
		c, err := r.DecodeChunk(h.Format, body)
		if err != nil {
			return err
		}
		changeForOldClients(c, &added)
		if err := writeFrame(w, Chunk, c); err != nil {
			return err
		}
	}
}

// changeForOldClients makes those of the two changes that belong in a chunk, and adds their effect on the
// trailer to added.
func changeForOldClients(c *orrerypb.SnapshotChunk, added *orrerypb.SnapshotTrailer) {
	find := func(key string) (int, bool) {
		return slices.BinarySearchFunc(c.Keys, []byte(key), slices.Compare[[]byte])
	}
	if i, _ := find(GuardKey); i < len(c.Keys) && added.Records == 0 {
		c.Keys, c.Values = slices.Insert(c.Keys, i, []byte(GuardKey)), slices.Insert(c.Values, i, []byte{})
		added.Records++
		added.Hash += RecordHash(GuardKey, "")
	}
	if i, found := find(MetaKey); found {
		meta := string(c.Values[i])
		c.Values[i] = []byte(meta + oldVersionField)
		added.Hash += RecordHash(MetaKey, meta+oldVersionField) - RecordHash(MetaKey, meta)
	}
}

// OriginalMeta returns the StateMeta of a snapshot that has [GuardKey] as it was in the state.
func OriginalMeta(record string) string { return strings.TrimSuffix(record, oldVersionField) }

func writeFrame(w io.Writer, kind byte, m proto.Message) error {
	body, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	_, err = w.Write(AppendFrame(nil, kind, body))
	return err
}
