// Package disk gives a member's data directory to one agent at a time, numbers its agents, and notices when it was
// copied or moved.
package disk

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/bbolt"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/cause"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
	"github.com/orrery-scheduler/orrery/internal/lineage"
)

// Dir is the data directory of a member, locked for this agent. Once it has an incarnation, it is safe for concurrent
// use.
type Dir struct {
	unlock func() error
	db     *bbolt.DB
	file   os.FileInfo   // of db, when it was opened
	place  lineage.Place // likewise
	spread bool          // see Spread

	mu      sync.Mutex
	home    home
	lineage []uint64 // the latest incarnations in that home, ascending
}

// Open locks a data directory, creating it if needed. The error says which process uses the directory, what is
// not writable, or what is damaged and how to recover. Damaged files are never deleted.
func Open(dir string) (*Dir, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("data-dir %s: %w: expected a directory writable by this user", dir, cause.WithoutPath(err))
	}
	unlock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, fileName)
	db, lineage, err := openFile(path)
	if err == nil {
		file, _ := os.Stat(path) // if nil, Intact only detects a deletion
		return &Dir{unlock: unlock, db: db, file: file, place: placeOf(path), home: readHome(db), lineage: lineage}, nil
	}
	_ = unlock()
	if errors.Is(err, os.ErrPermission) {
		return nil, fmt.Errorf("data-dir %s: %w: expected a directory writable by this user", dir, err)
	}
	if errors.Is(err, syscall.ENOSPC) {
		return nil, fmt.Errorf("data-dir %s: %w: free some space", dir, err)
	}
	return nil, fmt.Errorf("cannot read this member's incarnation from %s: %w. "+
		"Without it, attempts of an earlier agent could start again if the clock was set back since. "+
		"Restore the file from a backup or, once the clock is right, move it away and start again", path, err)
}

// Incarnation durably starts a new incarnation of the agent and returns its number. It is higher than all
// previous ones and at least now in Unix seconds, so it increases even if the directory was lost.
func (d *Dir) Incarnation(now time.Time) (uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.follow(d.home, d.lineage, now)
}

// Disown durably replaces the current incarnation in the lineage by a higher one, because another machine has the same
// number. Call it after [Dir.Incarnation].
func (d *Dir) Disown(now time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, err := d.follow(d.home, d.lineage[:len(d.lineage)-1], now)
	return err
}

// follow stores a home, with a lineage of the kept incarnations and a new one, which it returns.
func (d *Dir) follow(h home, kept []uint64, now time.Time) (uint64, error) {
	next := uint64(max(now.Unix(), 1))
	if d.Used() {
		next = max(next, slices.Max(d.lineage)+1)
	}
	if d.spread {
		next = lineage.Incarnation(h.ID+d.place.Boot(), next) // an image of the disk has the same home
	}
	h.Place = d.place
	if h.Moved {
		h.Foreign = latest(slices.Concat(h.Foreign, kept))
		kept = nil
	}
	lineage := latest(append(slices.Clone(kept), next))
	if err := writeLineage(d.db, h, lineage); err != nil {
		return 0, fmt.Errorf("store incarnation %d: %w", next, err)
	}
	d.home = h
	d.lineage = lineage
	return next, nil
}

// latest returns as many incarnations as a member remembers.
func latest(all []uint64) []uint64 { return all[max(0, len(all)-lineage.MaxRemembered):] }

// Lineage returns the latest incarnations that ran in the directory since it came here, ascending. The slice must not
// be modified.
func (d *Dir) Lineage() []uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.lineage
}

// Upgraded returns since when agents of release 1.1.0 or later have run in the directory, in whole seconds. After 1.1.0
// itself, it may be earlier. Call it after [Dir.Incarnation].
func (d *Dir) Upgraded() (since time.Time) {
	_ = d.db.View(func(tx *bbolt.Tx) error { // fails only once it is closed
		if value := tx.Bucket([]byte(memberBucket)).Get([]byte(upgradedKey)); len(value) == 8 {
			since = time.Unix(int64(binary.BigEndian.Uint64(value)), 0)
		}
		return nil
	})
	return since
}

// Used reports whether an agent has run in the directory before. Call it before [Dir.Incarnation].
func (d *Dir) Used() bool { return len(d.lineage) > 0 }

var errDeleted = errors.New("its data-dir was deleted or replaced while it ran: " +
	"if it is the only server, run orrery snapshot save first; then restart the agent")

// Intact returns an error if the directory, or its content, was deleted or replaced since it was opened. Files that are
// open can still be written then, and would be gone after a restart.
func (d *Dir) Intact() error {
	now, err := os.Stat(d.db.Path())
	if errors.Is(err, os.ErrNotExist) || (err == nil && d.file != nil && !os.SameFile(now, d.file)) {
		return errDeleted
	}
	return nil
}

// Close unlocks the directory.
func (d *Dir) Close() error { return errors.Join(d.db.Close(), d.unlock()) }

const (
	fileName       = "member.db"
	memberBucket   = "member"      // the bucket with incarnationKey
	notesBucket    = "records"     // the first release has kept notes of attempts in it
	incarnationKey = "incarnation" // the latest one
	lineageKey     = "lineage"     // the ones before it
	homeKey        = "home"        // see home
	upgradedKey    = "upgraded"    // see Upgraded; an incarnation is the second of its start
)

// openFile opens or creates a file and reads the latest incarnations.
func openFile(path string) (db *bbolt.DB, lineage []uint64, err error) {
	// In a damaged file, bbolt panics on invalid pages, and pages beyond the end of the file cause a memory
	// fault.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if what := recover(); what != nil {
			db = nil
			lineage = nil
			err = fmt.Errorf("it is damaged: %v", what)
		}
	}()
	if err = makeFile(path); err == nil {
		db, err = openBolt(path)
	}
	if err != nil {
		return nil, nil, cause.WithoutPath(err)
	}
	err = db.View(func(tx *bbolt.Tx) error {
		if b := tx.Bucket([]byte(memberBucket)); b != nil {
			for value := slices.Concat(
				b.Get([]byte(lineageKey)), b.Get([]byte(incarnationKey)),
			); len(value) >= 8; value = value[8:] {
				lineage = append(lineage, binary.BigEndian.Uint64(value))
			}
		}
		return nil
	})
	return db, lineage, err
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
	_ = os.Remove(next) // left by a failed start
	db, err := openBolt(next)
	if err != nil {
		return err
	}
	if err := errors.Join(db.Close(), os.Rename(next, path)); err != nil {
		return err
	}
	return durable.SyncFolder(filepath.Dir(path))
}

// writeLineage durably writes a home and its latest incarnations, at least one.
func writeLineage(db *bbolt.DB, h home, lineage []uint64) error {
	encoded, _ := json.Marshal(h) // cannot fail for this type
	var value []byte
	for _, incarnation := range lineage {
		value = binary.BigEndian.AppendUint64(value, incarnation)
	}
	last := len(value) - 8
	return db.Update(func(tx *bbolt.Tx) error {
		_ = tx.DeleteBucket([]byte(notesBucket)) // most files have none
		b, err := tx.CreateBucketIfNotExists([]byte(memberBucket))
		if err != nil {
			return err
		}
		if b.Get([]byte(upgradedKey)) == nil {
			since := value[:8]
			if b.Get([]byte(lineageKey)) == nil {
				since = value[last:]
			}
			if err := b.Put([]byte(upgradedKey), since); err != nil {
				return err
			}
		}
		return errors.Join(
			b.Put([]byte(homeKey), encoded),
			b.Put([]byte(lineageKey), value[:last]),
			b.Put([]byte(incarnationKey), value[last:]),
		)
	})
}

// probeSize is the most that a member stores at a time: a result, or a chunk of output.
const probeSize = 64 << 10

// Writable returns why nothing can be stored in an existing directory, or nil. It writes a temporary
// file, so it also detects quotas, read-only disks and a deleted directory.
func Writable(dir string) error {
	f, err := os.CreateTemp(dir, "probe-")
	if err == nil {
		if err := os.Remove(f.Name()); err != nil { // Windows removes no open file
			defer os.Remove(f.Name())
		}
		_, err = f.Write(make([]byte, probeSize))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return cause.WithoutPath(err)
	}
	return nil
}
