package promise

// oneLeaderPerTerm checks that no term has two leaders. Two servers may both believe they
// lead, as a deposed leader may not know it yet, but never in the same term.
func oneLeaderPerTerm(t *checker) {
	first := map[uint64]Leadership{}
	for _, l := range t.Leaders {
		t.checks++
		other, known := first[l.Term]
		if !known {
			first[l.Term] = l
			continue
		}
		if other.Member != l.Member {
			t.violation(l.From, "%s led in term %d from %s, and so did %s from %s",
				l.Member, l.Term, moment(l.From), other.Member, moment(other.From))
		}
	}
}

// logMatching is the property of that name in the Raft paper: if two logs have an entry
// with the same index and term, that entry and all before it are the same. It is enough to
// compare each entry and the term of the previous one, because the previous entry is
// compared one after another. Committed entries must also be those in the logs.
func logMatching(t *checker) {
	logged := make(map[entryKey]*Logged, len(t.Logged))
	for i := range t.Logged {
		e := &t.Logged[i]
		t.checks++
		if e.PrevTerm > e.Term {
			t.violation(e.At, "%s wrote entry %d of term %d after one of term %d, but terms only grow",
				e.Member, e.Index, e.Term, e.PrevTerm)
		}
		at := entryKey{e.Index, e.Term}
		other := logged[at]
		if other == nil {
			logged[at] = e
			continue
		}
		t.checkEntries(other, e)
	}
	if len(t.Logged) == 0 {
		return
	}
	for i := range t.Commits {
		c := &t.Commits[i]
		t.checks++
		e := logged[entryKey{c.Index, c.Term}]
		switch {
		case e == nil:
			t.violation(c.At, "entry %d of term %d was committed at %s but is in no log", c.Index, c.Term, moment(c.At))
		case c.At < e.At:
			t.violation(c.At, "entry %d of term %d was committed at %s, before any server wrote it, which was at %s",
				c.Index, c.Term, moment(c.At), moment(e.At))
		case c.EntryHash != 0 && c.EntryHash != e.EntryHash:
			t.violation(c.At, "entry %d of term %d was committed at %s with content %016x; %s wrote content %016x",
				c.Index, c.Term, moment(c.At), c.EntryHash, e.Member, e.EntryHash)
		}
	}
}

// entryKey identifies an entry in a log.
type entryKey struct{ index, term uint64 }

// checkEntries compares two variants of an entry with the same index and term.
func (t *checker) checkEntries(a, b *Logged) {
	if a.EntryHash != b.EntryHash {
		t.violation(b.At, "entry %d of term %d is %016x in the log of %s and %016x in that of %s",
			a.Index, a.Term, a.EntryHash, a.Member, b.EntryHash, b.Member)
	}
	if a.PrevTerm != b.PrevTerm {
		t.violation(b.At, "before entry %d of term %d, there is term %d in the log of %s and term %d in that of %s",
			a.Index, a.Term, a.PrevTerm, a.Member, b.PrevTerm, b.Member)
	}
}

// replay is the member name used in the history for the replica that no fault affects.
const replay = "replay"

// statesAgree compares the state hashes of all servers with that of the replay at the
// same index, or with the first one reported if there is none. Since a state that differs
// keeps differing, only the first index of each divergence is evidence.
func statesAgree(t *checker) {
	expected := make(map[uint64]int, len(t.Commits)) // by index of the log, the position in the hashes
	for i, s := range t.Hashes {
		if known, ok := expected[s.Index]; !ok || (s.Member == replay && t.Hashes[known].Member != replay) {
			expected[s.Index] = i
		}
	}
	apart := map[string]bool{}
	for i, s := range t.Hashes {
		known := expected[s.Index]
		if known == i {
			continue
		}
		want := &t.Hashes[known]
		t.checks++
		differs := s.Hash != want.Hash
		if differs && !apart[s.Member] {
			t.violation(s.At, "%s has state %016x after %s %d, %s has %016x",
				s.Member, s.Hash, originText(s), s.Index, want.Member, want.Hash)
		}
		apart[s.Member] = differs
	}
}

// originText describes how a server reached its state.
func originText(s StateHash) string {
	if s.Restored {
		return "restoring the snapshot at index"
	}
	return "index"
}
