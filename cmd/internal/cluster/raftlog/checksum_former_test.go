package raftlog

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/hashicorp/raft"
)

// Releases before version 6 stored no checksums, and one in 256 of their terms and barriers ends like one.
func TestFormerEntriesAreNotTakenForDamaged(t *testing.T) {
	for name, extensions := range map[string][]byte{
		"a term":    binary.BigEndian.AppendUint64(nil, checksumMark),
		"a barrier": bytes.Repeat([]byte{checksumMark}, barrierBytes),
	} {
		e := &raft.Log{Index: 19, Term: checksumMark, Extensions: extensions}
		if err := verifyChecksum(e); err != nil || !bytes.Equal(e.Extensions, extensions) {
			t.Errorf("%s: %v, with the extensions %x", name, err, e.Extensions)
		}
		stored := withChecksums([]*raft.Log{{Index: 19, Extensions: extensions}})[0]
		stored.Data = []byte("damage")
		if verifyChecksum(stored) == nil {
			t.Errorf("%s: damage is not noticed once it has a checksum", name)
		}
	}
}
