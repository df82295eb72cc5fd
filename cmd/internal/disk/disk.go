// Package disk gives a member's data directory to one agent at a time, and numbers its agents.
package disk

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"syscall"
	"time"

	"go.etcd.io/bbolt"

	"github.com/orrery-scheduler/orrery/cmd/internal/durable"
)

// Dir is the data directory of a member, locked for this agent.
type Dir struct {
	unlock func() error
	db     *bbolt.DB
	last   uint64      // incarnation; 0: none
	file   os.FileInfo // of db, when it was opened
}

// Open locks a data directory, creating it if needed. The error says which process uses the directory, what is
// not writable, or what is damaged and how to recover. Damaged files are never deleted.
func Open(dir string) (*Dir, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("data-dir %s: %w: expected a directory writable by this user", dir, plain(err))
	}
	unlock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, fileName)
	db, last, err := openFile(path)
	if err == nil {
		file, _ := os.Stat(path) // nil: Intact cannot tell
		return &Dir{unlock: unlock, db: db, last: last, file: file}, nil
	}
	_ = unlock()
	if errors.Is(err, os.ErrPermission) {
		return nil, fmt.Errorf("data-dir %s: %w: expected a directory writable by this user", dir, err)
	}
	if errors.Is(err, syscall.ENOSPC) {
		return nil, fmt.Errorf("data-dir %s: %w: free some space", dir, err)
	}
	return nil, fmt.Errorf("the number of this member's latest agent cannot be read from %s: %w. "+
		"Without it, attempts of an earlier agent could start again if the clock was set back since. "+
		"Restore the file from a backup or, once the clock is right, move it away and start again", path, err)
}

// plain returns the system's message without the operation and the path.
func plain(err error) error {
	var of *os.PathError
	if errors.As(err, &of) {
		return of.Err
	}
	return err
}

// Incarnation durably starts a new incarnation of the agent and returns its number. It is higher than all
// previous ones and at least now in Unix seconds, so it increases even if the directory was lost.
func (d *Dir) Incarnation(now time.Time) (uint64, error) {
	next := max(uint64(max(now.Unix(), 1)), d.last+1)
	if err := writeLast(d.db, next); err != nil {
		return 0, fmt.Errorf("store incarnation %d: %w", next, err)
	}
	d.last = next
	return next, nil
}

// Used reports whether an agent has run in the directory before. Call it before [Dir.Incarnation].
func (d *Dir) Used() bool { return d.last > 0 }

// HasNotes reports whether the latest agent was of the first release and ran jobs. Call it before [Dir.Incarnation].
func (d *Dir) HasNotes() (yes bool) {
	_ = d.db.View(func(tx *bbolt.Tx) error { // fails only once it is closed
		yes = tx.Bucket([]byte(notes)) != nil
		return nil
	})
	return yes
}

var errDeleted = errors.New("its data-dir was deleted or replaced while it ran: restart the agent")

// Intact returns an error if the directory, or its content, was deleted or replaced since it was opened. Files that are
// open can still be written then, and would be gone after a restart.
func (d *Dir) Intact() error {
	now, err := os.Stat(d.db.Path())
	if errors.Is(err, os.ErrNotExist) || err == nil && d.file != nil && !os.SameFile(now, d.file) {
		return errDeleted
	}
	return nil
}

// Close unlocks the directory.
func (d *Dir) Close() error { return errors.Join(d.db.Close(), d.unlock()) }

// The file is shared with the first release, which also kept notes of attempts in it.
const (
	fileName = "member.db"
	member   = "member"  // the bucket with lastLife
	notes    = "records" // the bucket of the first release
	lastLife = "incarnation"
)

// openFile opens or creates a file and reads the latest incarnation.
func openFile(path string) (db *bbolt.DB, last uint64, err error) {
	// In a damaged file, bbolt panics on invalid pages, and pages beyond the end of the file cause a memory
	// fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if what := recover(); what != nil {
			db, last, err = nil, 0, fmt.Errorf("it is damaged: %v", what)
		}
	}()
	if err = makeFile(path); err == nil {
		db, err = openBolt(path)
	}
	if err != nil {
		return nil, 0, plain(err)
	}
	err = db.View(func(tx *bbolt.Tx) error {
		if b := tx.Bucket([]byte(member)); b != nil {
			if value := b.Get([]byte(lastLife)); len(value) == 8 {
				last = binary.BigEndian.Uint64(value)
			}
		}
		return nil
	})
	return db, last, err
}

func openBolt(path string) (*bbolt.DB, error) {
	return bbolt.Open(path, 0o600, &bbolt.Options{Timeout: time.Second, FreelistType: bbolt.FreelistMapType})
}

// makeFile creates the file if it does not exist. It renames a complete file into place, since a partial
// one, left by a full disk, would look damaged.
func makeFile(path string) error {
	if info, err := os.Stat(path); err == nil && info.Size() > 0 {
		return nil
	}
	next := path + ".next"
	_ = os.Remove(next) // of a start that failed
	db, err := openBolt(next)
	if err != nil {
		return err
	}
	if err := errors.Join(db.Close(), os.Rename(next, path)); err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(path))
}

// writeLast durably writes the latest incarnation.
func writeLast(db *bbolt.DB, incarnation uint64) error {
	return db.Update(func(tx *bbolt.Tx) error {
		_ = tx.DeleteBucket([]byte(notes)) // most files have none
		b, err := tx.CreateBucketIfNotExists([]byte(member))
		if err != nil {
			return err
		}
		return b.Put([]byte(lastLife), binary.BigEndian.AppendUint64(nil, incarnation))
	})
}

// probed is enough for what a member stores at a time: a result, or a piece of output.
const probed = 64 << 10

// Writable returns why nothing can be stored in an existing directory, or nil. It writes a file that is deleted
// at once, so it also notices quotas, disks that have become read-only, and a directory that is gone.
func Writable(dir string) error {
	f, err := os.CreateTemp(dir, "probe-")
	if err == nil {
		_ = os.Remove(f.Name())
		_, err = f.Write(make([]byte, probed))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return plain(err)
	}
	return nil
}
