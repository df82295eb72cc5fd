package raftlog

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/orrery-scheduler/orrery/store"
)

// A state that has diverged is rebuilt below raft: another server's snapshot becomes this server's
// newest one, and the entries after it are delivered again. The log, the term and the vote do not
// change, so the server keeps every entry that it has acknowledged, and keeps counting for the quorum.

var (
	errWithheld   = errors.New("its state has diverged")
	errRebuilding = errors.New("the state is being rebuilt")
)

// WithholdState stops or resumes the sending of snapshots to other servers, which would spread a
// state that has diverged.
func (l *Log) WithholdState(yes bool) { l.withholdsState.Store(yes) }

// SendState writes a current snapshot for another server's [Log.Rebuild]: a line of JSON with raft's
// description, and the state.
func (l *Log) SendState(ctx context.Context, w io.Writer) error {
	if l.withholdsState.Load() {
		return errWithheld
	}
	from, err := l.snapshot(ctx)
	if err != nil {
		return err
	}
	defer from.Close()
	if err := json.NewEncoder(w).Encode(snapshotReaderOf(from).meta); err != nil {
		return err
	}
	_, err = io.Copy(w, from)
	return err
}

// maxMeta bounds the description of a snapshot in bytes, enough for a thousand servers.
const maxMeta = 1 << 17

// Rebuild replaces this server's state with what fetch returns: the output of another server's
// [Log.SendState], which fetch must request only when it is called. If the error is nil, the new state is durable
// and the Store has read it. Rebuild can be repeated after any error.
func (l *Log) Rebuild(ctx context.Context, fetch func() (io.ReadCloser, error)) error {
	if l.rebuilding.Swap(true) {
		return errRebuilding
	}
	defer l.rebuilding.Store(false)
	if err := l.await(ctx, l.writesNoSnapshot); err != nil { // a snapshot of the old state might become the newest
		return fmt.Errorf("wait for a snapshot to be written: %w", err)
	}
	from, err := fetch()
	if err != nil {
		return err
	}
	defer from.Close()
	meta, sink, err := l.receiveState(from)
	if err != nil {
		return err
	}
	if err := l.await(ctx, func() bool { return l.lastDelivered() >= meta.Index }); err != nil {
		return errors.Join(fmt.Errorf("wait for entry %d: %w", meta.Index, err), sink.Cancel())
	}
	err = l.adopt(meta, sink)
	if l.leaderTerm() == 0 && l.raft.State() == raft.Leader { // as after Restore
		l.stepDown()
	}
	return err
}

// receiveState copies what SendState wrote to a snapshot that is not complete yet, and verifies its checksums.
func (l *Log) receiveState(r io.Reader) (meta raft.SnapshotMeta, sink raft.SnapshotSink, err error) {
	from := bufio.NewReaderSize(r, maxMeta)
	line, err := from.ReadSlice('\n')
	if err == nil {
		err = json.Unmarshal(line, &meta)
	}
	if err != nil {
		return meta, nil, fmt.Errorf("read the description of the snapshot: %w", err)
	}
	sink, err = l.snapshots.Create(
		meta.Version, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, l.transport,
	)
	if err != nil {
		return meta, nil, err
	}
	if err := store.Rewrite(sink, from, func([]byte, protoreflect.MessageDescriptor) {}); err != nil {
		return meta, nil, errors.Join(err, sink.Cancel())
	}
	return meta, sink, nil
}

// await polls until done returns true.
func (l *Log) await(ctx context.Context, done func() bool) error {
	for !done() {
		if err := ctx.Err(); err != nil {
			return err
		}
		if !l.sleep(10 * time.Millisecond) {
			return raft.ErrRaftShutdown
		}
	}
	return nil
}

func (l *Log) writesNoSnapshot() bool {
	l.delivering.Lock() // a snapshot may be about to begin
	defer l.delivering.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.openSnapshots == 0
}

func (l *Log) lastDelivered() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.delivered
}

// adopt completes a snapshot, passes it to the Store, and delivers the entries after it again. Raft's
// state machine waits meanwhile, and then finds the Store where it left it.
func (l *Log) adopt(meta raft.SnapshotMeta, sink raft.SnapshotSink) error {
	l.delivering.Lock()
	defer l.delivering.Unlock()
	var last raft.Log // stays zero if there is nothing to deliver
	err := l.checkContinues(meta)
	if delivered := l.lastDelivered(); err == nil && delivered > meta.Index {
		err = l.disk.cached.GetLog(delivered, &last)
	}
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	if err := sink.Close(); err != nil {
		return err
	}
	newest, err := l.snapshots.newest()
	if err != nil {
		return err
	}
	defer newest.Close()
	if newest.meta.ID != sink.ID() {
		return fmt.Errorf("snapshot %s counts as newer than %s", newest.meta.ID, sink.ID())
	}
	if err := l.restore(newest.meta, newest); err != nil {
		return err
	}
	if !l.deliverEntry(&last) {
		return raft.ErrRaftShutdown
	}
	return nil
}

// checkContinues returns nil if this server's log continues from a snapshot, and the server has no newer snapshot.
func (l *Log) checkContinues(meta raft.SnapshotMeta) error {
	all, err := l.snapshots.List()
	if err != nil {
		return err
	}
	var at raft.Log
	if len(all) > 0 && all[0].Index >= meta.Index {
		at.Index = all[0].Index
		at.Term = all[0].Term
	} else if err := l.disk.cached.GetLog(meta.Index, &at); err != nil {
		return fmt.Errorf("read entry %d of the log: %w", meta.Index, err)
	}
	if at.Index != meta.Index || at.Term != meta.Term {
		return fmt.Errorf("the snapshot is at entry %d of term %d, this server at entry %d of term %d",
			meta.Index, meta.Term, at.Index, at.Term)
	}
	return nil
}
