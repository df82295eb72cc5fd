package raftlog

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/orrery-scheduler/orrery/cmd/internal/convert"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/store"
)

// salvagedFile, in a damaged directory, has what remains of the state, in the form of a backup. A server does not go on
// from it by itself: work may have run after it, and a restore deals with that.
const salvagedFile = "salvaged.snapshot"

// remains is what the intact parts of a damaged directory tell.
type remains struct {
	voters []string  // in the latest configuration; nil: unknown
	last   uint64    // the highest index of an entry or a snapshot
	index  uint64    // up to which salvagedFile has the state; 0: there is no such file
	at     time.Time // of the latest command in that state; zero: none
	err    error     // why the file could not be written
}

// salvage writes salvagedFile from the newest intact snapshot in a directory and the entries that follow it without a
// gap, committed or not. It changes no other file.
func salvage(ctx context.Context, dir string, log *slog.Logger) (r remains) {
	r.voters = votersIn(dir)
	replay := convert.NewReplay(ctx, log)
	defer replay.Close()
	r.last = restoreIntact(dir, replay)
	scanLog(dir, func(e *raft.Log) {
		r.last = max(r.last, e.Index)
		if e.Index == replay.Index()+1 { // after an entry that cannot be applied, none is
			_ = replay.Apply(convert.Entry{Index: e.Index, Term: e.Term, Content: content(e)})
		}
	})
	if replay.Index() == 0 {
		return r
	}
	state, err := replay.State()
	if err != nil {
		r.err = err
		return r
	}
	r.err = writeState(filepath.Join(dir, salvagedFile), state)
	if r.err == nil {
		r.index = state.Index()
		r.at = wire.Time(state.Meta().GetLastAtNs())
	}
	return r
}

// restoreIntact gives a replay the newest snapshot that can be read, if any, and returns the index of the newest of all.
func restoreIntact(dir string, replay *convert.Replay) (newest uint64) {
	names, _ := snapshotsIn(filepath.Join(dir, snapshotsFolder)) // those that can be listed
	for _, name := range names {
		newest = max(newest, name.index)
		// The content has checksums of its own, so it is of use without its description.
		f, err := os.Open(filepath.Join(dir, snapshotsFolder, name.id, "state.bin"))
		if err != nil {
			continue
		}
		err = replay.Restore(name.index, name.term, f)
		_ = f.Close()
		if err == nil {
			break
		}
	}
	return newest
}

// writeState replaces a file with a snapshot of a state.
func writeState(path string, state *store.State) error {
	next := path + ".next"
	f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	snapshot := state.Snapshot()
	defer snapshot.Close()
	if _, err = snapshot.WriteTo(f); err == nil {
		err = durable.Sync(f)
	}
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(next)
		return err
	}
	return os.Rename(next, path)
}

// votersIn returns the voters of the latest configuration that can be read in a directory, or nil.
func votersIn(dir string) (names []string) {
	var latest raft.SnapshotMeta
	if snapshots, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, hclog.NewNullLogger()); err == nil {
		if all, _ := snapshots.List(); len(all) > 0 {
			latest = *all[0]
		}
	}
	scanLog(dir, func(e *raft.Log) {
		if e.Type == raft.LogConfiguration && e.Index > latest.Index {
			latest.Configuration = raft.DecodeConfiguration(e.Data)
		}
	})
	for _, s := range latest.Configuration.Servers {
		if s.Suffrage == raft.Voter {
			names = append(names, string(s.ID))
		}
	}
	return names
}

// scanLog calls each for the intact entries of the log in a directory, in order. It reads the segments without
// metaFile, so it may also find entries that were compacted.
func scanLog(dir string, each func(*raft.Log)) {
	files := &scannedFS{FS: fs.New()}
	filer := segment.NewFiler(filepath.Join(dir, logFolder), files)
	firsts, _ := filer.List() // by id; none if the folder cannot be read
	ids := slices.Sorted(maps.Keys(firsts))
	for i, id := range ids {
		end := uint64(math.MaxUint64)
		for _, later := range ids[i+1:] { // it begins where a tail was dropped
			end = min(end, firsts[later])
		}
		visit := func(_ types.SegmentInfo, stored types.LogEntry) (bool, error) {
			var e raft.Log
			err := new(wal.BinaryCodec).Decode(stored.Data, &e)
			if err == nil && e.Index == stored.Index && e.Index < end && verifyChecksum(&e) == nil {
				each(&e)
			}
			return true, nil
		}
		_ = reading(func() error { return filer.DumpSegment(firsts[id], id, 0, 0, visit) }) // the next may be intact
		files.close()
	}
}

// scannedFS remembers the file that it has opened, as [segment.Filer.DumpSegment] does not close it.
type scannedFS struct {
	*fs.FS
	open io.Closer // nil: none
}

// OpenReader implements [types.VFS].
func (s *scannedFS) OpenReader(dir, name string) (types.ReadableFile, error) {
	f, err := s.FS.OpenReader(dir, name)
	if err == nil {
		s.open = f
	}
	return f, err
}

func (s *scannedFS) close() {
	if s.open != nil {
		_ = s.open.Close()
		s.open = nil
	}
}
