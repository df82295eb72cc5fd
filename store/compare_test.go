package store

import (
	"bytes"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestHashAtKnowsTheLatestEntries(t *testing.T) {
	s, err := Open()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	const term, last = 3, hashesKept + 100
	hashes := map[uint64]uint64{}
	for index := uint64(1); index <= last; index++ {
		s.Apply(index, term, &orrerypb.Entry{
			Term: term,
			Commands: []*orrerypb.Command{
				{AtNs: int64(index), Body: &orrerypb.Command_SetPaused{SetPaused: &orrerypb.SetPaused{}}},
			},
		})
		s.NoteHash()
		hashes[index] = s.Hash()
	}
	if hashes[last] == hashes[last-1] {
		t.Fatal("the entries do not change the state")
	}
	for index := uint64(0); index <= last+1; index++ {
		hash, known := s.HashAt(index, term)
		if want := index > 100 && index <= last; known != want || (known && hash != hashes[index]) {
			t.Fatalf("at %d: %x, %v, want %x, %v", index, hash, known, hashes[index], want)
		}
	}
	if _, known := s.HashAt(last, term+1); known {
		t.Error("an entry of another term is known")
	}

	var snapshot bytes.Buffer
	if _, err := s.Snapshot().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := s.RestoreAt(last+7, term, &snapshot); err != nil {
		t.Fatal(err)
	}
	s.NoteHash()
	if _, known := s.HashAt(last, term); known {
		t.Error("a hash of the replaced state is known")
	}
	if hash, known := s.HashAt(last+7, term); !known || hash != hashes[last] {
		t.Errorf("the restored state: %x, %v", hash, known)
	}
}
