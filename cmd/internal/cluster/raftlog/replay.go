package raftlog

import (
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// ReadLog calls each for the entries in the directory of a server that is not running, as the Store
// would get them. The last ones may not be committed.
func ReadLog(dir string, each func(store.Committed)) (err error) {
	disk, err := openStorage(dir, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	first, err := disk.FirstIndex()
	if err != nil {
		return err
	}
	last, err := disk.LastIndex()
	for index := max(first, 1); index <= last && err == nil; index++ {
		var e raft.Log
		if err = disk.GetLog(index, &e); err == nil {
			each(store.Committed{Index: e.Index, Term: e.Term, Entry: content(&e)})
		}
	}
	return err
}

// DroppedBeforeSnapshot returns the [store.State.DroppedWrites] of the entries that the newest snapshot
// replaces. It can tell only while the log begins with its first entry, as that of a quiet cluster
// does after a backup; otherwise there are none. Call it before Start.
func (l *Log) DroppedBeforeSnapshot() ([]*orrerypb.DroppedWrite, error) {
	first, err := l.disk.FirstIndex()
	if err != nil || first != 1 || l.initialSnapshot == nil {
		return nil, err
	}
	state, err := store.Open()
	if err != nil {
		return nil, err
	}
	defer state.Close()
	for state.Index() < l.initialSnapshot.meta.Index {
		if !state.MayDropWrites() {
			return nil, nil
		}
		var e raft.Log
		if err := l.disk.GetLog(state.Index()+1, &e); err != nil {
			return nil, fmt.Errorf("read entry %d of the log: %w", state.Index()+1, err)
		}
		entry, err := wire.DecodeEntry(content(&e))
		if err != nil {
			return nil, fmt.Errorf("read entry %d of the log: %w", e.Index, err)
		}
		state.Apply(e.Index, e.Term, entry)
	}
	if len(state.DroppedWrites()) == 0 {
		return nil, nil
	}
	dropped, hash := state.DroppedWrites(), state.Hash()
	_, from, err := l.snapshots.Open(l.initialSnapshot.meta.ID)
	if err != nil {
		return nil, err
	}
	defer from.Close()
	if err := state.Restore(from); err != nil || state.Hash() != hash { // this server has been running on another state
		return nil, err
	}
	return dropped, nil
}
