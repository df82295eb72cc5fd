package raftlog

import (
	"strconv"

	"github.com/hashicorp/raft"
)

// Watch observes raft for tests. Its methods are called concurrently from inside raft: they
// must not block and must not call the log.
type Watch interface {
	// Logged reports an entry that is about to be written: its data for the Store, or nil, and
	// the term of the previous entry, or 0 for the first. Rewritten entries are reported again.
	Logged(index, term, prevTerm uint64, data []byte)

	// Raft reports another event, with its term.
	Raft(kind RaftEvent, term uint64, text string)
}

// RaftEvent is an event in raft.
type RaftEvent string

const (
	BecameCandidate   RaftEvent = "candidate" // it asks for votes or pre-votes; the term is that of the candidacy
	BecameLeader      RaftEvent = "leader"
	BecameFollower    RaftEvent = "follower"  // the term is that of its leadership or candidacy
	SnapshotBegun     RaftEvent = "snapshot"  // of the state at the index in the text; likewise the next three
	SnapshotTaken     RaftEvent = "taken"     // it was written
	SnapshotInstalled RaftEvent = "installed" // from another server or an operator
	SnapshotRestored  RaftEvent = "restored"  // the initial state of the log when the server started
	TailDropped       RaftEvent = "dropped"   // entries from the index on differed from the leader's
)

// notifyWatch reports an event at an index to the Watch, if there is one.
func (l *Log) notifyWatch(kind RaftEvent, term, index uint64) {
	if l.cfg.Watch != nil {
		l.cfg.Watch.Raft(kind, term, "index "+strconv.FormatUint(index, 10))
	}
}

// stateChanged reports a change of raft's state. Raft calls it before it increases its term, for a
// candidacy or because of another server.
func (l *Log) stateChanged(r *raft.Raft, state raft.RaftState) {
	if l.cfg.Watch == nil {
		return
	}
	last := r.LastIndex()
	term := r.CurrentTerm()
	switch state {
	case raft.Candidate:
		l.notifyWatch(BecameCandidate, term+1, last)
	case raft.Leader:
		l.notifyWatch(BecameLeader, term, last)
	case raft.Follower:
		l.notifyWatch(BecameFollower, term, last)
	}
}

// watched wraps storage to report entries before they are written.
func watched(s storage, w Watch) storage {
	return newStorage(&watchedFile{logFile: s.logFile, watch: w, snapshots: s.snapshots}, s.snapshots)
}

type watchedFile struct {
	logFile
	watch     Watch
	snapshots raft.SnapshotStore
}

// StoreLog implements [raft.LogStore].
func (f *watchedFile) StoreLog(e *raft.Log) error { return f.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore].
func (f *watchedFile) StoreLogs(entries []*raft.Log) error {
	var before *raft.Log
	for _, e := range entries {
		prevTerm := uint64(0)
		if before != nil && before.Index == e.Index-1 {
			prevTerm = before.Term
		} else {
			prevTerm = f.termBefore(e.Index)
		}
		f.watch.Logged(e.Index, e.Term, prevTerm, content(e))
		before = e
	}
	return f.logFile.StoreLogs(entries)
}

// termBefore returns the term of the entry before an index, from the log or the snapshot that
// precedes it.
func (f *watchedFile) termBefore(index uint64) uint64 {
	var before raft.Log
	if f.GetLog(index-1, &before) == nil {
		return before.Term
	}
	all, err := f.snapshots.List()
	if err == nil && len(all) > 0 && all[0].Index == index-1 {
		return all[0].Term
	}
	return 0
}

// DeleteRange implements [raft.LogStore].
func (f *watchedFile) DeleteRange(from, to uint64) error {
	var e raft.Log
	if first, err := f.FirstIndex(); err == nil && from > first && f.GetLog(from, &e) == nil {
		f.watch.Raft(TailDropped, e.Term, "index "+strconv.FormatUint(from, 10))
	}
	return f.logFile.DeleteRange(from, to)
}

// IsMonotonic implements [raft.MonotonicLogStore], as the file below does.
func (f *watchedFile) IsMonotonic() bool {
	m, ok := f.logFile.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}
