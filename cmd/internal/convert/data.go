package convert

import (
	"bufio"
	"bytes"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Data is a state in the form in which an earlier release has stored it.
type Data struct {
	Snapshot    []byte // empty if the log begins with its first entry
	Index, Term uint64 // the snapshot's place in the log; 0 for a backup
	Entries     []Entry
}

// Entry is a committed entry of the log. Content is empty for raft's own entries.
type Entry struct {
	Index, Term uint64
	Content     []byte
}

// IsFormerEntry reports whether the content of an entry must be converted. Every release begins an entry with the
// version that it needs, so the rest is not decoded.
func IsFormerEntry(content []byte) bool {
	const needsVersion = 1 // the field of orrerypb.Entry
	field, kind, n := protowire.ConsumeTag(content)
	if field != needsVersion || kind != protowire.VarintType {
		return false
	}
	version, n := protowire.ConsumeVarint(content[n:])
	return n > 0 && version < store.FirstVersion
}

// maxHeader is more than the first frame of any snapshot has.
const maxHeader = 1024

// IsFormerSnapshot reports whether a snapshot must be converted, without consuming any of it. It is false for what does
// not begin like a snapshot, so that the store says what is wrong with it.
func IsFormerSnapshot(from *bufio.Reader) bool {
	head, _ := from.Peek(maxHeader) // a snapshot may be shorter
	var header orrerypb.SnapshotHeader
	return snapshotfile.NewReader(bytes.NewReader(head)).ReadHeader(&header) == nil && header.Version < store.FirstVersion
}

// ReadData reads a snapshot that must be converted, and verifies its checksums, so that damage is refused at once. It
// fails like [store.State.Restore].
func ReadData(index, term uint64, from io.Reader) (*Data, error) {
	snapshot, err := io.ReadAll(from)
	if err != nil {
		return nil, check.Errorf(check.Unavailable, "read the snapshot: %v", err)
	}
	if err := store.Rewrite(io.Discard, bytes.NewReader(snapshot), func([]byte, protoreflect.MessageDescriptor) {}); err != nil {
		return nil, err
	}
	return &Data{Snapshot: snapshot, Index: index, Term: term}, nil
}

// LastIndex returns the index of the last entry that the data include.
func (d *Data) LastIndex() uint64 {
	if len(d.Entries) == 0 {
		return d.Index
	}
	return d.Entries[len(d.Entries)-1].Index
}

// hasContent reports whether the data, which may be nil, have more than raft's own entries.
func (d *Data) hasContent() bool {
	return d != nil && (len(d.Snapshot) > 0 || slices.ContainsFunc(d.Entries, func(e Entry) bool { return len(e.Content) > 0 }))
}
