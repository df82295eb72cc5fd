package raftlog

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/orrery-scheduler/orrery/store"
)

// sunk is a snapshot on its way to the disk.
type sunk struct {
	raft.SnapshotSink
	strings.Builder
}

func (s *sunk) Write(b []byte) (int, error) { return s.Builder.Write(b) }

// Chunks of a snapshot that the Store has dropped are ignored. A snapshot that it has sent completely
// is always written.
func TestASnapshotIsWrittenWholeOrNotAtAll(t *testing.T) {
	var asked []uint64
	l := &Log{cfg: Config{Deliver: func(_ string, msg any) { asked = append(asked, msg.(store.NextChunk).ID) }}}
	l.ctx, l.stop = context.WithCancel(t.Context())
	defer l.stop()
	begin := func() *pendingSnapshot {
		l.lastID++
		l.taking = &pendingSnapshot{
			l:         l,
			id:        l.lastID,
			chunks:    make(chan snapshotChunk, 1),
			gone:      make(chan struct{}),
			requested: true,
		}
		return l.taking
	}

	dropped := begin()
	l.abandonSnapshot()
	l.SnapshotChunk(dropped.id, 0, []byte("late"), false)
	if err := dropped.Persist(&sunk{}); err == nil || !strings.Contains(err.Error(), "replaced") {
		t.Errorf("a dropped snapshot is written: %v", err)
	}
	dropped.Release()
	if len(asked) > 0 {
		t.Errorf("more of a dropped snapshot is asked for: %v", asked)
	}

	given := begin()
	l.SnapshotChunk(given.id, 0, []byte("state"), true)
	l.abandonSnapshot()
	select {
	case <-given.gone:
		t.Error("a snapshot that was given is dropped")
	default:
	}
	given.Release()
	if len(asked) > 0 {
		t.Errorf("more is asked for than there is: %v", asked)
	}

	unwritten := begin() // the disk is full, say
	unwritten.Release()
	l.SnapshotChunk(unwritten.id, 0, []byte("one"), false)
	l.SnapshotChunk(unwritten.id, 0, []byte("two"), true)
	if !slices.Equal(asked, []uint64{unwritten.id}) || len(unwritten.chunks) > 0 || l.taking != nil {
		t.Errorf("asked for %v, want the rest of %d, which keeps the Store's memory", asked, unwritten.id)
	}
}

// A restore drops a snapshot in progress, as the Store does.
func TestARestoreDropsASnapshot(t *testing.T) {
	l := &Log{ctx: t.Context()}
	l.cfg.Deliver = func(_ string, msg any) {
		go func() {
			id := msg.(store.Restore).ID
			l.Restored(id-1, io.EOF) // the late answer to another one
			l.Restored(id, nil)
		}()
	}
	dropped := &pendingSnapshot{l: l, gone: make(chan struct{})}
	l.taking = dropped
	for range 2 { // the second one finds none to drop
		if err := l.restore(&raft.SnapshotMeta{Index: 7, Term: 1}, nil); err != nil {
			t.Fatal(err)
		}
	}
	select {
	case <-dropped.gone:
	default:
		t.Error("the snapshot is still waited for")
	}
}
