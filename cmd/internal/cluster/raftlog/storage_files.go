package raftlog

import (
	"os"
	"path/filepath"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
)

// segmentFS is raft-wal's file system, with the syncs of package durable. They are cheaper, and in the
// sandbox they block only the calling goroutine.
type segmentFS struct{ *fs.FS }

// Create implements [types.VFS].
func (p segmentFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := p.FS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	return &segmentFile{&f.(*fs.File).File, dir}, nil
}

// OpenWriter implements [types.VFS].
func (p segmentFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := p.FS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	return &segmentFile{f.(*os.File), ""}, nil
}

// Delete implements [types.VFS].
func (segmentFS) Delete(dir, name string) error {
	if err := os.Remove(filepath.Join(dir, name)); err != nil {
		return err
	}
	return durable.SyncFolder(dir)
}

// segmentFile is a file of the log.
type segmentFile struct {
	*os.File
	unsyncedDir string // the directory to sync after the file's first sync; "": none
}

// Sync implements [types.WritableFile]. As with raft-wal's own files, the first sync of a new
// file also makes its name durable, once, after its content.
func (f *segmentFile) Sync() error {
	if err := durable.SyncData(f.File); err != nil {
		return err
	}
	dir := f.unsyncedDir
	f.unsyncedDir = ""
	if dir == "" {
		return nil
	}
	return durable.SyncFolder(dir)
}
