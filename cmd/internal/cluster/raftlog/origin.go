package raftlog

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// origin is the latest snapshot that this server did not take of its own state: one from another server, from a
// restore, or from the recovery of a lost quorum. Earlier snapshots and the log do not lead to it. The zero value means
// that there was none, or only under an earlier release.
type origin struct {
	Snapshot string `json:"snapshot"`        // its id
	Copied   uint64 `json:"copied,omitzero"` // see [Log.Copied]
}

// originKey is the origin's key in raft's stable store.
var originKey = []byte("orrery-origin")

// loadOrigin reads the stored origin.
func (l *Log) loadOrigin() error {
	var o origin
	data, err := l.disk.Get(originKey)
	if err != nil && !isNotFound(err) {
		return err
	}
	if len(data) > 0 {
		if err := json.Unmarshal(data, &o); err != nil {
			return fmt.Errorf("read the origin of the state: %w", err)
		}
	}
	l.origin.Store(&o)
	return nil
}

// limitCopied lowers the index of a copy to that of the initial snapshot. A crash may have kept the copy from being
// completed, and the log may never reach its index.
func (l *Log) limitCopied() {
	o, index := *l.origin.Load(), uint64(1)
	if l.initialSnapshot != nil {
		index = l.initialSnapshot.meta.Index
	}
	o.Copied = min(o.Copied, index)
	l.origin.Store(&o)
}

// updateOrigin changes the origin. The change is durable when it returns; after an error there is none.
func (l *Log) updateOrigin(change func(*origin)) error {
	l.originMu.Lock()
	defer l.originMu.Unlock()
	was := *l.origin.Load()
	o := was
	change(&o)
	if o == was {
		return nil
	}
	data, err := json.Marshal(o)
	if err == nil {
		err = l.disk.Set(originKey, data)
	}
	if err == nil {
		l.origin.Store(&o)
	}
	return err
}

// Copied returns the index at which this server's state was copied from another server or from a backup. It is 0 if
// that never happened, or if [Log.Confirm] followed. It is set, durably, before the Store gets the copy.
func (l *Log) Copied() uint64 { return l.origin.Load().Copied }

// Confirm records that the state after the entry at index is known to be the cluster's. That has no effect on a copy
// from a later index.
func (l *Log) Confirm(index uint64) error {
	return l.updateOrigin(func(o *origin) {
		if o.Copied <= index {
			o.Copied = 0
		}
	})
}

// tracedSnapshots is a store that records each snapshot as the origin, unless the state machine has written it.
type tracedSnapshots struct {
	raft.SnapshotStore
	l *Log
}

// Create implements [raft.SnapshotStore].
func (s tracedSnapshots) Create(
	version raft.SnapshotVersion,
	index, term uint64,
	servers raft.Configuration,
	serversIndex uint64,
	trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, servers, serversIndex, trans)
	if err != nil {
		return nil, err
	}
	return &tracedSink{SnapshotSink: sink, l: s.l, index: index}, nil
}

// tracedSink is a snapshot that is being written.
type tracedSink struct {
	raft.SnapshotSink
	l     *Log
	index uint64
	own   bool // it has this server's state
}

// Close implements [raft.SnapshotSink]. The origin comes first, so that no crash leaves a copy that is not known as
// one.
func (k *tracedSink) Close() error {
	if k.own {
		return k.SnapshotSink.Close()
	}
	err := k.l.updateOrigin(func(o *origin) {
		o.Snapshot = k.ID()
		if !k.l.recovering.Load() { // a recovery continues this server's own state
			o.Copied = k.index
		}
	})
	if err != nil {
		return errors.Join(fmt.Errorf("record the origin of the state: %w", err), k.Cancel())
	}
	return k.SnapshotSink.Close()
}
