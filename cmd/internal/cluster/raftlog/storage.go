package raftlog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// logFile stores entries, and raft's term and vote.
type logFile interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

// storage is everything that a log needs.
type storage struct {
	logFile
	cached    raft.LogStore // the log with a cache of its newest entries
	snapshots raft.SnapshotStore
}

// entriesCached is how many entries followers and the state machine usually still need. An
// entry has up to a megabyte.
const entriesCached = 128

// snapshotsKept is two, so that a snapshot can still be sent while the next one is taken, and replace it if it is
// damaged.
const snapshotsKept = 2

// logFolder has raft-wal's files.
const logFolder = "log"

// openStorage opens or creates the directory; "" means in memory.
func openStorage(dir string, logger hclog.Logger) (s storage, err error) {
	if dir == "" {
		return newMemory(), nil
	}
	snapshots := filepath.Join(dir, snapshotsFolder)
	if err := os.MkdirAll(snapshots, 0o700); err != nil {
		return storage{}, err
	}
	if err := dropUnfinished(snapshots); err != nil {
		return storage{}, err
	}
	fileStore, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, logger)
	if err != nil {
		return storage{}, fmt.Errorf("snapshot directory: %w", err)
	}
	var file logFile
	err = reading(func() (err error) {
		if err = checkMetaFile(dir); err == nil {
			file, err = openFile(filepath.Join(dir, logFolder), logger)
		}
		return err
	})
	if errors.Is(err, syscall.ENOSPC) {
		return storage{}, fmt.Errorf("log directory %s: %w: free some space", filepath.Join(dir, logFolder), err)
	}
	if err != nil {
		return storage{}, fmt.Errorf("log directory %s: %w", filepath.Join(dir, logFolder), err)
	}
	return newStorage(file, fileStore), nil
}

// checkMetaFile fails if metaFile is missing and no other server has the log. raft-wal would delete all entries.
func checkMetaFile(dir string) error {
	_, err := os.Stat(filepath.Join(dir, logFolder, metaFile))
	if !errors.Is(err, os.ErrNotExist) || runtime.GOOS == "wasip1" { // see openFile
		return nil
	}
	hasEntries := false
	scanLog(dir, func(*raft.Log) { hasEntries = true })
	if hasEntries && len(votersIn(dir)) <= 1 {
		return errors.New(metaFile + " is missing")
	}
	return nil
}

func newStorage(file logFile, snapshots raft.SnapshotStore) storage {
	cached, err := raft.NewLogCache(entriesCached, file)
	if err != nil {
		panic("raftlog: " + err.Error()) // only for sizes below 1
	}
	return storage{logFile: file, cached: cached, snapshots: snapshots}
}

// dropUnfinished deletes incomplete snapshots left by a crash.
func dropUnfinished(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".tmp") {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// memory is lost when the process ends.
type memory struct{ *raft.InmemStore }

func (memory) Close() error { return nil }

func newMemory() storage { return newStorage(memory{raft.NewInmemStore()}, &memorySnapshots{}) }

// memorySnapshots keeps snapshots in memory and behaves like raft's file store. Raft's own
// in-memory store also shows unfinished and abandoned ones.
type memorySnapshots struct {
	mu  sync.Mutex
	all []memorySnapshot // complete ones, newest first
}

// memorySnapshot is one of raft's stores with a single snapshot.
type memorySnapshot struct {
	*raft.InmemSnapshotStore
	index, term uint64
}

// memorySink adds a snapshot to the store when it is complete.
type memorySink struct {
	raft.SnapshotSink
	store *memorySnapshots
	made  memorySnapshot
}

// Create implements [raft.SnapshotStore].
func (s *memorySnapshots) Create(
	version raft.SnapshotVersion,
	index, term uint64,
	servers raft.Configuration,
	serversIndex uint64,
	trans raft.Transport,
) (raft.SnapshotSink, error) {
	made := memorySnapshot{raft.NewInmemSnapshotStore(), index, term}
	sink, err := made.InmemSnapshotStore.Create(version, index, term, servers, serversIndex, trans)
	if err != nil {
		return nil, err
	}
	return &memorySink{sink, s, made}, nil
}

// Close implements [raft.SnapshotSink].
func (k *memorySink) Close() error {
	if err := k.SnapshotSink.Close(); err != nil {
		return err
	}
	s := k.store
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = slices.Insert(s.all, 0, k.made)
	slices.SortStableFunc(s.all, func(a, b memorySnapshot) int {
		return cmp.Or(cmp.Compare(b.term, a.term), cmp.Compare(b.index, a.index))
	})
	s.all = s.all[:min(snapshotsKept, len(s.all))]
	return nil
}

// List implements [raft.SnapshotStore].
func (s *memorySnapshots) List() (all []*raft.SnapshotMeta, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, made := range s.all {
		list, err := made.List()
		if err != nil {
			return nil, err
		}
		all = append(all, list...)
	}
	return all, nil
}

// Open implements [raft.SnapshotStore].
func (s *memorySnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, made := range s.all {
		if meta, from, err := made.Open(id); err == nil {
			return meta, from, nil
		}
	}
	return nil, nil, fmt.Errorf("there is no snapshot %s", id)
}

// A server that cannot store entries must not count toward the quorum. Raft alone would count its
// heartbeats and votes, so a leader would stay or be elected and commit nothing. The server still
// receives heartbeats: it knows the leader, and its jobs keep their leases.

// failedFor is the minimum time that a failed write counts, and the interval between checks for free space.
const failedFor = time.Second

// failedWrite is the latest write that failed.
type failedWrite struct {
	err  error
	at   time.Time
	size uint64 // in bytes
}

var errDeleted = errors.New("its log was deleted or replaced while it ran: " +
	"if no other server has the state, run orrery snapshot save first; then restart the agent")

// Unwritable returns why this server cannot store entries, or nil. While it cannot, it abstains. The error is
// [ErrHangs] if a write does not return.
func (l *Log) Unwritable() error {
	if l.hangs() {
		return ErrHangs
	}
	if l.deleted.Load() {
		return errDeleted
	}
	if w := l.failedWrite.Load(); w != nil {
		return w.err
	}
	return nil
}

// checkSpace clears a failed write once there is enough free space for it.
func (l *Log) checkSpace() {
	w := l.failedWrite.Load()
	if w == nil || time.Since(w.at) < failedFor {
		return
	}
	var still *failedWrite
	if l.wal != nil && l.wal.reserve.probe(w.size) != nil {
		still = &failedWrite{w.err, time.Now(), w.size}
	}
	l.failedWrite.CompareAndSwap(w, still)
}

// metaFile is raft-wal's file with the list of segments, the term and the vote.
const metaFile = "wal-meta.db"

// CheckFiles notices whether the log's files were deleted or replaced. Writes to them still succeed, and
// would be gone after a restart. Call it periodically.
func (l *Log) CheckFiles() {
	if l.wal == nil {
		return
	}
	dir := l.wal.reserve.dir
	meta, err := os.Stat(filepath.Join(dir, metaFile))
	files, unread := os.ReadDir(dir)
	switch {
	case errors.Is(err, os.ErrNotExist):
		l.deleted.Store(true)
	case err == nil && unread == nil: // other errors prove nothing
		segments := false
		for _, f := range files {
			segments = segments || filepath.Ext(f.Name()) == ".wal"
		}
		l.deleted.Store(!segments || !os.SameFile(meta, l.wal.meta))
	}
}

// guardedLog is the log as raft writes it, below the cache, which would hide the causes of errors.
type guardedLog struct {
	logFile
	l *Log
}

// StoreLog implements [raft.LogStore].
func (g guardedLog) StoreLog(e *raft.Log) error { return g.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore].
func (g guardedLog) StoreLogs(entries []*raft.Log) error {
	if g.l.deleted.Load() {
		return errDeleted
	}
	began := time.Now()
	err := g.l.writes.Do(func() error { return g.logFile.StoreLogs(entries) })
	if len(entries) > 0 {
		g.l.wrote(entries[0].Term, time.Since(began), err)
	}
	if err != nil {
		w := &failedWrite{err: err, at: time.Now()}
		for _, e := range entries {
			w.size += uint64(len(e.Data))
		}
		g.l.failedWrite.Store(w)
	}
	return err
}

// DeleteRange implements [raft.LogStore]. A range that ends before the last entry is a compaction.
func (g guardedLog) DeleteRange(from, to uint64) error {
	last, err := g.LastIndex()
	if err != nil {
		return err
	}
	if to < last {
		to = g.l.compactsUpTo(from, to)
	}
	if to < from {
		return nil
	}
	return g.l.writes.Do(func() error { return g.logFile.DeleteRange(from, to) })
}

// Set implements [raft.StableStore].
func (g guardedLog) Set(key, value []byte) error {
	return g.l.writes.Do(func() error { return g.logFile.Set(key, value) })
}

// SetUint64 implements [raft.StableStore].
func (g guardedLog) SetUint64(key []byte, n uint64) error {
	return g.l.writes.Do(func() error { return g.logFile.SetUint64(key, n) })
}

// IsMonotonic implements [raft.MonotonicLogStore], as the store below does.
func (g guardedLog) IsMonotonic() bool {
	m, ok := g.logFile.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// termStore is raft's stable store. Raft panics if it cannot store a new term, so that write is retried
// until it succeeds.
type termStore struct {
	raft.StableStore
	l *Log
}

// SetUint64 implements [raft.StableStore].
func (s termStore) SetUint64(key []byte, n uint64) error {
	if !bytes.Equal(key, termKey) || n == 1 { // raft handles the errors of votes, and of a bootstrap
		return s.StableStore.SetUint64(key, n)
	}
	if s.l.transport.raft.Load() == nil { // raft starts by storing the term that it has read
		if stored, err := s.l.storedUint64(termKey); err == nil && stored == n {
			return nil
		}
	}
	for {
		err := s.StableStore.SetUint64(key, n)
		if err == nil {
			return nil
		}
		s.l.failedWrite.Store(&failedWrite{err: err, at: time.Now()})
		if !s.l.sleep(failedFor / 2) {
			return nil // the log is closing
		}
	}
}

// rejectIfUnwritable replies with an error if this server cannot write. passes reports whether
// raft should get the returned RPC: heartbeats pass, unless they would wait for a disk that hangs.
func (l *Log) rejectIfUnwritable(rpc raft.RPC) (_ raft.RPC, passes bool) {
	err := l.Unwritable()
	if err == nil {
		return rpc, true
	}
	hangs := errors.Is(err, ErrHangs)
	if hangs && l.needsNoDisk(rpc) {
		return rpc, true // if all disks are slow, rejected heartbeats would depose one leader after another
	}
	go reject(rpc, fmt.Errorf("%w: %w", errUnwritable, err))
	if hangs {
		l.observeLeader(rpc)
		l.recheckLeader()
		return rpc, false
	}
	m, ok := rpc.Command.(*raft.AppendEntriesRequest)
	rpc.RespChan = make(chan raft.RPCResponse, 1) // discard raft's reply
	return rpc, ok && len(m.Entries) == 0
}
