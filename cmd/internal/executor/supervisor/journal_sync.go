package supervisor

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
)

// syncInterval is the usual time between two syncs. Results are less urgent than due times:
// under load they share syncs, which leaves the disk to the raft log.
const syncInterval = 20 * time.Millisecond

// syncBatch is how many results of processes are synced without waiting for syncInterval: half of a
// member's default slots. Each attempt holds its slot of the member until its result is reported, so in
// a burst the cores would idle.
var syncBatch = 2 * runtime.NumCPU()

// syncSoon schedules a sync, after which done is called without any lock. mu must be held.
func (j *journal) syncSoon(done func(error)) {
	j.waiting = append(j.waiting, done)
	if !j.syncing {
		j.syncing = true
		go j.syncAll()
	}
}

// awaitSync returns when all that was written is durable.
func (j *journal) awaitSync() error {
	done := make(chan error, 1)
	j.mu.Lock()
	j.syncSoon(func(err error) { done <- err })
	j.mu.Unlock()
	return <-done
}

// countProcess counts the result of a process that waits for a sync. mu must be held.
func (j *journal) countProcess() {
	j.processesWaiting++
	if j.processesWaiting == syncBatch {
		j.syncNow <- struct{}{}
	}
}

// syncAll syncs while there are waiting callers.
func (j *journal) syncAll() {
	j.mu.Lock()
	defer j.mu.Unlock()
	for len(j.waiting) > 0 {
		if left := syncInterval - time.Since(j.synced); left > 0 {
			j.mu.Unlock()
			select {
			case <-time.After(left):
			case <-j.syncNow:
			}
			j.mu.Lock()
		}
		select {
		case <-j.syncNow: // for this sync
		default:
		}
		j.synced = time.Now()
		waiting := j.waiting
		j.waiting = nil
		j.processesWaiting = 0
		mostlyObsolete := j.inherited || (j.size > rewriteAt && j.size > 4*j.rewrittenSize)
		j.mu.Unlock()

		err := j.sync()
		for _, done := range waiting {
			done(err)
		}
		if mostlyObsolete {
			_ = j.renew() // if the disk is full, the old file stays in use
		}
		j.mu.Lock()
	}
	j.syncing = false
}

// sync makes all that was written durable.
func (j *journal) sync() error {
	j.syncMu.Lock()
	defer j.syncMu.Unlock()
	return errors.Join(j.file.Sync(), j.syncName())
}

// syncName makes the latest rename durable, unless it is. syncMu must be held.
func (j *journal) syncName() error {
	if !j.renamed {
		return nil
	}
	err := durable.SyncFolder(filepath.Dir(j.path))
	j.renamed = err != nil
	return err
}

// reset rewrites the file. Call it once before adding records, when the found process groups are gone.
func (j *journal) reset() error {
	for fence, n := range j.records {
		if n.ended == nil {
			delete(j.records, fence)
		} else {
			j.records[fence] = fenceRecords{ended: n.ended, detached: n.detached}
		}
	}
	return j.renew()
}

// keepFile continues the intact file of the previous supervisor, after reset has failed on a full disk. Each sync tries
// the rewrite again.
func (j *journal) keepFile() error {
	f, err := os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.file = f
	j.inherited = true
	j.size, err = f.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	_ = j.add(&supervisorpb.Note{Body: &supervisorpb.Note_Life{Life: j.current}}) // it may fit into the last block
	return nil
}

// renew replaces the file, which may have been deleted, with one that only has current records. If that cannot be
// written, the old one stays. Records may be added meanwhile: they go to both files.
func (j *journal) renew() error {
	j.syncMu.Lock()
	defer j.syncMu.Unlock()
	if j.closed { // the path may belong to the next supervisor
		return os.ErrClosed
	}
	if err := j.rewrite(j.beginRewrite()); err != nil {
		return fmt.Errorf("write journal: %w", err)
	}
	return nil
}

// beginRewrite returns the current records, and begins to collect later ones.
func (j *journal) beginRewrite() []*supervisorpb.Note {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.duringRewrite = new(bytes.Buffer)
	all := []*supervisorpb.Note{{Body: &supervisorpb.Note_Life{Life: j.current}}}
	for _, fence := range slices.Sorted(maps.Keys(j.records)) {
		r := j.records[fence]
		all = append(all, r.ended, r.group, r.detached)
	}
	return slices.DeleteFunc(all, func(record *supervisorpb.Note) bool { return record == nil })
}

// rewrite completes what beginRewrite has begun.
func (j *journal) rewrite(records []*supervisorpb.Note) error {
	defer func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.duringRewrite = nil
	}()
	b, err := appendRecords(nil, records)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(j.path+".new", os.O_CREATE|os.O_TRUNC|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	old := j.file
	_, err = f.Write(b)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = j.switchTo(f, int64(len(b)))
	}
	if err != nil {
		f.Close()
		return err
	}
	if old != nil {
		old.Close()
	}
	j.renamed = true
	return j.syncName()
}

// switchTo makes a rewritten file of a size the journal. The records that it adds need no sync yet: they had none in
// the old file, so none of them was reported.
func (j *journal) switchTo(f *os.File, size int64) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	added, err := j.duringRewrite.WriteTo(f)
	if err != nil {
		return err
	}
	if err := os.Rename(f.Name(), j.path); err != nil {
		return err
	}
	j.file = f
	j.size = size + added
	j.rewrittenSize = size
	j.inherited = false
	return nil
}
