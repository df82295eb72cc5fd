package store

// Hash returns a hash of all records. It is equal on all servers that have applied the same entries, and 0 for the
// empty state.
func (s *State) Hash() uint64 { return s.data.KV.Hash() }

// hashesKept is the number of recent entries for which a state remembers its hash. It covers a few seconds of the
// busiest log, and more entries than a server can lag before it is reported as behind.
const hashesKept = 8192

// pastHashes is a ring buffer of the state's hash after each of the latest entries.
type pastHashes struct {
	first uint64 // the log index of the first hash that was noted, which went into ring[0]
	ring  []pastHash
}

type pastHash struct{ index, term, hash uint64 }

// NoteHash remembers the current hash for [State.HashAt]. Call it after each Apply and Restore.
func (s *State) NoteHash() {
	p, now := &s.past, pastHash{s.data.Index, s.data.Term, s.Hash()}
	if len(p.ring) == 0 {
		p.first = s.data.Index
	}
	if at := (s.data.Index - p.first) % hashesKept; at < uint64(len(p.ring)) {
		p.ring[at] = now
	} else {
		p.ring = append(p.ring, now)
	}
}

// HashAt returns what [State.Hash] was after the entry at index in term. known is false if that entry is
// not among the last few thousand that were noted since the last Restore. The term matters after the
// recovery of a lost quorum, when servers may have applied different entries at one index.
func (s *State) HashAt(index, term uint64) (hash uint64, known bool) {
	p := &s.past
	at := (index - p.first) % hashesKept
	if at >= uint64(len(p.ring)) || p.ring[at].index != index || p.ring[at].term != term {
		return 0, false
	}
	return p.ring[at].hash, true
}
