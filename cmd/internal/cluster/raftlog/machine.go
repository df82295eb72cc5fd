package raftlog

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/store"
)

// machine is raft's state machine for the log. Raft calls it from one goroutine.
type machine struct{ l *Log }

// void answers a proposal that raft appended in another term than it was made in.
const void = "void"

// ApplyBatch implements [raft.BatchingFSM].
func (m machine) ApplyBatch(entries []*raft.Log) []any {
	m.l.delivering.Lock()
	defer m.l.delivering.Unlock()
	answers := make([]any, len(entries))
	for i, e := range entries {
		if !m.l.deliverAny(e) {
			break // the log is closing
		}
		if isVoid(e) {
			answers[i] = void
		}
	}
	return answers
}

// Apply implements [raft.FSM].
func (m machine) Apply(e *raft.Log) any { return m.ApplyBatch([]*raft.Log{e})[0] }

// Snapshot implements [raft.FSM].
func (m machine) Snapshot() (raft.FSMSnapshot, error) {
	m.l.delivering.Lock()
	defer m.l.delivering.Unlock()
	if m.l.rebuilding.Load() {
		return nil, errRebuilding
	}
	return m.l.takeSnapshot()
}

// Restore implements [raft.FSM].
func (m machine) Restore(from io.ReadCloser) error {
	m.l.delivering.Lock()
	defer m.l.delivering.Unlock()
	select {
	case <-m.l.ready:
		v := snapshotReaderOf(from)
		if m.l.alreadyDelivered(v.meta.Index, v.meta.Term) { // a leader that got no answer in time sends it again
			return nil
		}
		m.l.notifyWatch(SnapshotInstalled, m.l.raft.CurrentTerm(), v.meta.Index)
		return m.l.restoreAny(v.meta, from)
	case <-m.l.ctx.Done():
		return raft.ErrRaftShutdown
	}
}

// isVoid reports whether an entry was appended in another term than it was proposed in.
func isVoid(e *raft.Log) bool {
	return len(e.Extensions) == 8 && binary.BigEndian.Uint64(e.Extensions) != e.Term
}

// content returns the part of an entry for the Store.
func content(e *raft.Log) []byte {
	if e.Type != raft.LogCommand || isVoid(e) {
		return nil
	}
	return e.Data
}

// awaitReady waits until the initial state is dealt with, and returns false if the log closes first.
func (l *Log) awaitReady() bool {
	select {
	case <-l.ready:
		return true
	case <-l.ctx.Done():
		return false
	}
}

// deliverEntry delivers an entry to the Store, preceded by any that raft hides from the FSM. It
// waits while the Store is behind, and returns false when the log closes.
func (l *Log) deliverEntry(e *raft.Log) bool {
	for {
		l.mu.Lock()
		next, full := l.delivered+1, l.delivered-min(l.delivered, l.applied) >= window
		l.mu.Unlock()
		switch {
		case e.Index < next: // raft reinstalled a snapshot that Restore skipped
			return true
		case full:
			select {
			case <-l.progress:
			case <-l.ctx.Done():
				return false
			}
		case next < e.Index:
			var own raft.Log
			if err := l.disk.cached.GetLog(next, &own); err != nil {
				l.fail(fmt.Errorf("read entry %d of the log: %w", next, err))
				<-l.ctx.Done()
				return false
			}
			l.commit(&own)
		default:
			l.commit(e)
			return true
		}
	}
}

// alreadyDelivered reports whether the Store has received everything up to index. A later term at
// that index means another history: servers recovered together may have had different log tails.
func (l *Log) alreadyDelivered(index, term uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return index <= l.delivered && term <= l.catchUp.deliveredTerm
}

// commit delivers an entry. If it is this server's barrier, leadership is announced.
func (l *Log) commit(e *raft.Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.delivered = e.Index
	l.growth.add(e)
	l.catchUp.delivered(e.Term, e.Index)
	l.deliver(actors.StoreName, store.Committed{Index: e.Index, Term: e.Term, Entry: content(e)})
	if l.barrier != nil && bytes.Equal(l.barrier, e.Extensions) {
		l.barrier = nil
		l.term = e.Term
		l.catchUp.leaderCommitted(e.Term, e.Index)
		l.deliver(actors.StoreName, store.LeadershipGained{Term: e.Term, Converted: l.sinceConversion()})
	}
}

// pendingRestore is a snapshot that the Store is reading.
type pendingRestore struct {
	id   uint64
	done chan error
}

// restoreInitial delivers the initial state to the Store.
func (l *Log) restoreInitial() {
	if v := l.initialSnapshot; v != nil {
		err := l.restoreAny(v.meta, v)
		_ = v.Close()
		if l.ctx.Err() != nil {
			return
		}
		if err != nil {
			l.fail(fmt.Errorf("restore snapshot %s: %w", v.meta.ID, err))
			return
		}
		l.notifyWatch(SnapshotRestored, l.raft.CurrentTerm(), v.meta.Index)
	}
	l.prepareConversion()
	close(l.ready)
}

// restore replaces the Store's state. Actors of the leader know the old state, so their
// leadership ends.
func (l *Log) restore(meta *raft.SnapshotMeta, from io.Reader) error {
	r := &pendingRestore{done: make(chan error, 1)}
	l.mu.Lock()
	l.abandonSnapshot()
	l.loseLeadership()
	l.lastID++
	r.id = l.lastID
	l.restoring = r
	l.deliver(actors.StoreName, store.Restore{ID: r.id, Index: meta.Index, Term: meta.Term, From: from})
	l.mu.Unlock()
	select {
	case err := <-r.done:
		if err != nil {
			return err
		}
	case <-l.ctx.Done():
		return raft.ErrRaftShutdown
	}
	l.mu.Lock()
	l.delivered = meta.Index
	l.applied = meta.Index
	l.growth = growth{}
	l.catchUp.delivered(meta.Term, meta.Index)
	l.checkCaughtUp()
	l.mu.Unlock()
	return nil
}

// Restored implements [store.Log].
func (l *Log) Restored(id uint64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := l.restoring; r != nil && r.id == id {
		l.restoring = nil
		r.done <- err
	}
}

// pendingSnapshot is a snapshot being read from the Store, one chunk per request. The next
// chunk is requested when the previous one has been written.
type pendingSnapshot struct {
	l         *Log
	id        uint64
	index     uint64
	chunks    chan snapshotChunk // holds one
	gone      chan struct{}      // closed when the Store has dropped it
	requested bool               // a chunk was requested
	done      bool               // the Store has sent the last chunk, or dropped the snapshot
	dropped   bool               // the writer has stopped; the remaining chunks are discarded
}

type snapshotChunk struct {
	data []byte
	last bool
}

// takeSnapshot requests the state after the last delivered entry: the request follows that entry
// in the Store's mailbox, and raft delivers no other until takeSnapshot returns.
func (l *Log) takeSnapshot() (raft.FSMSnapshot, error) {
	if !l.awaitReady() {
		return nil, raft.ErrRaftShutdown
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.holdsFormer {
		return nil, errNotConverted
	}
	l.lastID++
	t := &pendingSnapshot{
		l:         l,
		id:        l.lastID,
		index:     l.delivered,
		chunks:    make(chan snapshotChunk, 1),
		gone:      make(chan struct{}),
		requested: true,
	}
	l.taking = t
	l.openSnapshots++
	l.notifyWatch(SnapshotBegun, l.raft.CurrentTerm(), t.index)
	l.deliver(actors.StoreName, store.SnapshotWanted{ID: t.id})
	return t, nil
}

// abandonSnapshot forgets a snapshot that the Store drops. l.mu must be held.
func (l *Log) abandonSnapshot() {
	if t := l.taking; t != nil {
		t.done = true
		close(t.gone)
		l.taking = nil
	}
}

// SnapshotChunk implements [store.Log].
func (l *Log) SnapshotChunk(id, index uint64, chunk []byte, last bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := l.taking
	if t == nil || t.id != id || !t.requested {
		return
	}
	if index != t.index {
		panic(fmt.Sprintf("raftlog: snapshot %d was requested at index %d but taken at %d", id, t.index, index))
	}
	t.requested = false
	if last {
		t.done = true
		l.taking = nil
	}
	if t.dropped {
		t.requestNext()
	} else {
		t.chunks <- snapshotChunk{bytes.Clone(chunk), last} // the previous chunk was taken
	}
}

// requestNext requests the next chunk, unless there is none or it is pending. l.mu must be held.
func (t *pendingSnapshot) requestNext() {
	if !t.done && !t.requested {
		t.requested = true
		t.l.deliver(actors.StoreName, store.NextChunk{ID: t.id})
	}
}

// Persist implements [raft.FSMSnapshot].
func (t *pendingSnapshot) Persist(sink raft.SnapshotSink) error {
	if traced, ok := sink.(*tracedSink); ok {
		traced.own = true
	}
	spread := t.l.snapshotPace()
	for {
		var p snapshotChunk
		select {
		case p = <-t.chunks:
		case <-t.gone:
			return fmt.Errorf("the state was replaced during the snapshot")
		case <-t.l.ctx.Done():
			return raft.ErrRaftShutdown
		}
		if _, err := sink.Write(p.data); err != nil {
			return err
		}
		if p.last {
			t.l.notifyWatch(SnapshotTaken, t.l.raft.CurrentTerm(), t.index)
			return nil // raft closes the sink
		}
		spread.Pause(t.l.ctx)
		t.l.mu.Lock()
		t.requestNext()
		t.l.mu.Unlock()
	}
}

// Release implements [raft.FSMSnapshot]. An incomplete snapshot is read to its end: an open one
// costs the Store memory with every change.
func (t *pendingSnapshot) Release() {
	t.l.mu.Lock()
	defer t.l.mu.Unlock()
	t.dropped = true
	t.l.openSnapshots--
	t.requestNext()
}

// snapshotStore wraps raft's store. Its open snapshots know their index and term, which raft does
// not pass to the state machine.
type snapshotStore struct{ raft.SnapshotStore }

// snapshotReader is a snapshot being read.
type snapshotReader struct {
	io.ReadCloser
	meta *raft.SnapshotMeta
}

// Open implements [raft.SnapshotStore].
func (s snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, from, err := s.SnapshotStore.Open(id)
	if err != nil {
		return nil, nil, err
	}
	return meta, &snapshotReader{from, meta}, nil
}

// newest opens the newest snapshot, or returns nil.
func (s snapshotStore) newest() (*snapshotReader, error) {
	all, err := s.List()
	if err != nil || len(all) == 0 {
		return nil, err
	}
	_, from, err := s.Open(all[0].ID)
	if err != nil {
		return nil, fmt.Errorf("snapshot %s cannot be read: %w", all[0].ID, err)
	}
	return from.(*snapshotReader), nil
}

// snapshotReaderOf unwraps what Open returned.
func snapshotReaderOf(from io.ReadCloser) *snapshotReader {
	if wrapped, ok := from.(raft.ReadCloserWrapper); ok {
		from = wrapped.WrappedReadCloser()
	}
	return from.(*snapshotReader)
}
