package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// segmentBytes is the preallocated size of a log file: large compared to entries, but small
// enough for the disks of small clusters.
const segmentBytes = 16 << 20

// walFile is raft-wal with one segment in reserve. raft-wal blocks forever if the disk is full
// when it begins a segment. With the reserve, an earlier write fails instead, which can be
// retried.
//
// A conflicting tail of the log is deleted only when its replacement is stored. Raft deletes the
// tail first and, if storing the replacement fails on a full disk, still relies on the old
// entries: without them it would reject all entries until a restart.
type walFile struct {
	*wal.WAL
	reserve *reserve
	meta    os.FileInfo // of metaFile, when it was opened

	mu           sync.Mutex
	truncateFrom uint64 // raft has deleted the entries from here on; 0: none
}

func openFile(dir string, logger hclog.Logger) (logFile, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	r := &reserve{dir: dir}
	if err := r.ensure(); err != nil {
		return nil, err
	}
	w, err := wal.Open(dir,
		wal.WithLogger(logger), wal.WithSegmentSize(segmentBytes),
		wal.WithSegmentFiler(segmentFiler{segment.NewFiler(dir, segmentFS{fs.New()}), r}))
	if err != nil {
		return nil, err
	}
	meta, _ := os.Stat(filepath.Join(dir, metaFile)) // missing only in the sandbox, where files are never deleted
	return &walFile{WAL: w, reserve: r, meta: meta}, nil
}

// StoreLog implements [raft.LogStore].
func (f *walFile) StoreLog(e *raft.Log) error { return f.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements [raft.LogStore].
func (f *walFile) StoreLogs(entries []*raft.Log) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.reserve.ensure(); err != nil {
		return err
	}
	if f.truncateFrom != 0 && len(entries) > 0 && entries[0].Index == f.truncateFrom {
		last, err := f.LastIndex()
		if err == nil {
			err = f.WAL.DeleteRange(f.truncateFrom, last) // starts a new segment, which has space for the entries
		}
		if err != nil {
			return err
		}
	}
	f.truncateFrom = 0
	return f.WAL.StoreLogs(withChecksums(entries))
}

// GetLog implements [raft.LogStore]. raft-wal still finds entries deleted from the head of its
// newest file.
func (f *walFile) GetLog(index uint64, e *raft.Log) error {
	if first, err := f.FirstIndex(); err == nil && index < first {
		return raft.ErrLogNotFound
	}
	if err := f.WAL.GetLog(index, e); err != nil {
		return err
	}
	return verifyChecksum(e)
}

// DeleteRange implements [raft.LogStore].
func (f *walFile) DeleteRange(from, to uint64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	first, err := f.FirstIndex()
	if err != nil {
		return err
	}
	if from > first {
		f.truncateFrom = from
		return nil
	}
	return f.WAL.DeleteRange(from, to)
}

// segmentFiler creates segments from the reserve.
type segmentFiler struct {
	types.SegmentFiler
	reserve *reserve
}

func (f segmentFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	f.reserve.release()
	return f.SegmentFiler.Create(info)
}

// reserve is a file with the size of a segment.
type reserve struct {
	dir string

	mu      sync.Mutex
	held    bool
	refused error
	asked   time.Time
}

const reserveName = "reserve"

// ensure reserves space for a segment. If the disk is full, it retries once a second.
func (r *reserve) ensure() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held {
		return nil
	}
	if r.refused != nil && time.Since(r.asked) < time.Second {
		return r.refused
	}
	r.asked = time.Now()
	if err := r.allocate(reserveName, segmentBytes); err != nil {
		r.refused = fmt.Errorf("no space for the next %d MiB of the log: %w", segmentBytes>>20, err)
		return r.refused
	}
	r.held = true
	r.refused = nil
	return nil
}

// probe returns nil if there is space for the reserve and a write of that size. The last write of a
// segment goes beyond its end, followed by its index.
func (r *reserve) probe(size uint64) error {
	const name, index = "probe", 1 << 20
	if err := r.ensure(); err != nil {
		return err
	}
	if err := r.allocate(name, size+index); err != nil {
		return err
	}
	return os.Remove(filepath.Join(r.dir, name))
}

// allocate creates a file like a segment.
func (r *reserve) allocate(name string, size uint64) error {
	path := filepath.Join(r.dir, name)
	if err := os.Remove(path); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	f, err := fs.New().Create(r.dir, name, size)
	if err != nil {
		_ = os.Remove(path)
		return err
	}
	return f.Close()
}

func (r *reserve) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = os.Remove(filepath.Join(r.dir, reserveName))
	r.held = false
}

// raft-wal verifies only the most recent entries, and only when it opens. A flipped bit in an older
// entry would become a command that no other server has, and the states would diverge. So each
// entry is stored with a checksum, hidden from raft: it follows the entry's extensions and ends with
// checksumMark. Entries of earlier releases have none.
const (
	checksumBytes = crc32.Size + 1
	checksumMark  = 0xC5
)

// formerExtensions are the lengths of a term and of a barrier in those releases. Either may end with
// checksumMark by chance. No entry with a checksum has such a length.
var formerExtensions = []int{8, barrierBytes}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum returns the checksum of everything in an entry that matters.
func checksum(e *raft.Log, extensions []byte) uint32 {
	head := binary.LittleEndian.AppendUint64(make([]byte, 0, 17), e.Index)
	head = append(binary.LittleEndian.AppendUint64(head, e.Term), byte(e.Type))
	return crc32.Update(crc32.Update(crc32.Checksum(head, castagnoli), castagnoli, e.Data), castagnoli, extensions)
}

// withChecksums returns copies of entries as they are stored.
func withChecksums(entries []*raft.Log) []*raft.Log {
	stored := make([]*raft.Log, len(entries))
	for i, e := range entries {
		c := *e
		c.Extensions = binary.LittleEndian.AppendUint32(slices.Clone(e.Extensions), checksum(e, e.Extensions))
		c.Extensions = append(c.Extensions, checksumMark)
		stored[i] = &c
	}
	return stored
}

// verifyChecksum checks an entry that was read, and removes its checksum.
func verifyChecksum(e *raft.Log) error {
	own := len(e.Extensions) - checksumBytes
	if own < 0 || e.Extensions[own+crc32.Size] != checksumMark || slices.Contains(formerExtensions, len(e.Extensions)) {
		return nil
	}
	sum := binary.LittleEndian.Uint32(e.Extensions[own:])
	e.Extensions = e.Extensions[:own:own]
	if own == 0 {
		e.Extensions = nil
	}
	if got := checksum(e, e.Extensions); got != sum {
		return fmt.Errorf("entry %d of the log is damaged on disk: checksum %08x, want %08x", e.Index, got, sum)
	}
	return nil
}
