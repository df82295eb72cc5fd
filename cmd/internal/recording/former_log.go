package recording

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/internal/snapshotfile"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// IsFormer reports whether a release up to 1.3.0 has written a recording. Only the converter can apply its entries.
func (h Header) IsFormer() bool { return h.Offers < store.FirstVersion }

// TraceFormer returns the effects of the entries that follow the checkpoint of a complete part of such a recording.
func (p *Part) TraceFormer(entries []convert.Entry) (_ []convert.Effect, err error) {
	defer recoverCorrupt(&err)
	return convert.Trace(context.Background(), &convert.Data{Snapshot: p.snapshot().Bytes(), Entries: entries})
}

// formerLog follows the log in such a recording, in place of a state.
type formerLog struct {
	*cluster
	snapshot []byte // the latest that the member has had; empty: none
	at       uint64 // its index
	index    uint64 // of the latest entry that was followed
	hash     uint64 // of the state after that entry; 0 after a snapshot
}

// restore begins again with a snapshot, which may be empty.
func (l *formerLog) restore(from io.Reader) (err error) {
	var header orrerypb.SnapshotHeader
	if l.snapshot, err = io.ReadAll(from); err == nil && len(l.snapshot) > 0 {
		err = snapshotfile.NewReader(bytes.NewReader(l.snapshot)).ReadHeader(&header)
	}
	l.at, l.index, l.hash = header.Index, header.Index, 0
	return err
}

// apply returns the effect of the next entry. All servers have the same, so the cluster keeps it for the others.
func (l *formerLog) apply(m store.Committed) convert.Effect {
	id := entryID{m.Index, m.Term}
	if _, known := l.effects[id]; !known {
		l.trace(m)
	}
	l.index, l.hash = m.Index, l.effects[id].Hash
	return l.effects[id]
}

// trace has the converter apply the entries that follow the snapshot without a gap, through m and beyond.
func (l *formerLog) trace(m store.Committed) {
	l.entry(0, 0) // collects them
	byIndex := map[uint64]convert.Entry{}
	byTerm := func(a, b entryID) int { return cmp.Compare(a.term, b.term) }
	for _, id := range slices.SortedFunc(maps.Keys(l.entries), byTerm) {
		if id.index > m.Index || id.term <= m.Term { // after a recovery, an index can have had two entries
			byIndex[id.index] = convert.Entry{Index: id.index, Term: id.term, Content: l.entries[id]}
		}
	}
	data := &convert.Data{Snapshot: l.snapshot}
	for index := l.at + 1; byIndex[index].Index != 0; index++ {
		data.Entries = append(data.Entries, byIndex[index])
	}
	effects, err := convert.Trace(context.Background(), data)
	if err != nil {
		panic(corruptError{err.Error()})
	}
	for i, e := range data.Entries {
		l.effects[entryID{e.Index, e.Term}] = effects[i]
	}
}
