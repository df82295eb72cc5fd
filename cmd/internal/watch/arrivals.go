package watch

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/job"
)

const (
	// goneKept is how long a file is remembered after it has left: longer than the key of its run.
	goneKept = 2 * job.BookingKept

	// saveEvery is how often the time of the last scan is saved while no file changes.
	saveEvery = time.Hour

	// unusedKept is how long the memory of a pattern is kept after its last scan.
	unusedKept = 90 * 24 * time.Hour

	// farAhead is how far a file's time may be ahead before it is taken for wrong.
	farAhead = time.Hour
)

// arrivals remembers when a member first saw each file of a pattern. No stamp of a file says that: chown renews its
// ctime, and moving its folder does not. It is safe for concurrent use.
type arrivals struct {
	path string // where it is saved; those of one folder differ only in the extension

	mu      sync.Mutex
	last    lastScan
	files   map[uint64]sighting // by Name; nil: not loaded
	saved   int64               // last.Began, when it was saved
	unsaved bool
}

// lastScan is the last complete scan. It is saved before the sightings.
type lastScan struct {
	Began  int64 // 0: there was none
	Device uint64
}

// sighting is one version of a file. Times are Unix nanoseconds.
type sighting struct {
	Name     uint64 // hash of its path, size and mtime
	Inode    uint64
	Born     int64
	Changed  int64 // as last seen
	Arrived  int64
	Returned int64 // see [actors.File]
	Gone     int64 // 0: it is there
}

// arrivalsPath returns where the arrivals of a pattern are saved. Another user may see other files.
func arrivalsPath(dir, pattern, user string) string {
	folder, own := sha256.Sum256([]byte(fixedFolder(pattern))), sha256.Sum256([]byte(pattern+"\x00"+user))
	return filepath.Join(dir, fmt.Sprintf("%x.%x", folder[:8], own[:8]))
}

// note returns the files of a scan with their arrivals. They are correct even with an error, until the member restarts.
func (a *arrivals) note(l listing) ([]actors.File, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var kin map[uint64]sighting
	if a.files == nil {
		kin = a.load()
	}
	files, present := make([]actors.File, len(l.files)), make(map[uint64]bool, len(l.files))
	for i, f := range l.files {
		s := a.sight(f, l.began, kin)
		a.unsaved = a.unsaved || s != a.files[s.Name]
		a.files[s.Name] = s
		present[s.Name] = true
		files[i] = f.File
		if s.Returned != 0 {
			files[i].Returned = time.Unix(0, s.Returned).UTC()
		}
		files[i].Arrived = time.Unix(0, s.Arrived).UTC()
	}
	if l.complete {
		a.last = lastScan{l.began.UnixNano(), l.device}
	}
	a.forget(present, l)
	if !a.unsaved && time.Duration(a.last.Began-a.saved).Abs() < saveEvery {
		return files, nil
	}
	if err := a.save(); err != nil {
		return files, fmt.Errorf("cannot save which files have arrived: %w", err)
	}
	return files, nil
}

// sight returns what is known of a file that is there. kin has what the folder's other patterns know.
func (a *arrivals) sight(f foundFile, now time.Time, kin map[uint64]sighting) sighting {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%d\x00%d", f.Path, f.Size, f.Modified.UnixNano()))
	name, changed := binary.BigEndian.Uint64(sum[:]), f.Changed.UnixNano()
	s, known := a.files[name]
	if !known {
		s, known = kin[name]
	}
	switch {
	case !known:
		s = sighting{Name: name, Arrived: f.placed.UnixNano()}
		if f.device == a.last.Device { // the files of a drive that has just been mounted are not new
			s.Arrived = max(s.Arrived, a.last.Began)
		}
	case changed != s.Changed && (s.Gone != 0 || s.Inode != f.inode || s.Born != f.born): // neither is proof alone
		s.Arrived = max(changed, a.last.Began)
		s.Returned = changed
	}
	if s.Arrived > now.Add(farAhead).UnixNano() { // or it would stay young after its key is forgotten
		s.Arrived = now.UnixNano()
	}
	s.Inode = f.inode
	s.Born = f.born
	s.Changed = changed
	s.Gone = 0
	return s
}

// forget marks the files that a complete scan lacks as gone. Of the absent ones, it keeps the latest MaxFiles.
func (a *arrivals) forget(present map[uint64]bool, l listing) {
	var absent []sighting
	for name, s := range a.files {
		switch {
		case present[name]:
			continue
		case s.Gone == 0 && l.complete:
			s.Gone = l.began.UnixNano()
			a.files[name] = s
			a.unsaved = true
		case s.Gone != 0 && l.began.Sub(time.Unix(0, s.Gone)) > goneKept:
			delete(a.files, name)
			continue
		}
		absent = append(absent, s)
	}
	if surplus := len(absent) - MaxFiles; surplus > 0 {
		slices.SortFunc(absent, func(a, b sighting) int {
			return cmp.Compare(cmp.Or(a.Gone, a.Arrived), cmp.Or(b.Gone, b.Arrived))
		})
		for _, s := range absent[:surplus] {
			delete(a.files, s.Name)
		}
	}
}

// load reads what was saved. A pattern that is new gets the sightings of the folder's other patterns as its kin, so
// that an edit forgets nothing. It also removes what has not been used for long.
func (a *arrivals) load() (kin map[uint64]sighting) {
	a.last, a.files = readArrivals(a.path)
	a.saved = a.last.Began
	kin = map[uint64]sighting{}
	dir, own := filepath.Split(a.path)
	entries, _ := os.ReadDir(dir) // at first it does not exist
	for _, entry := range entries {
		name := entry.Name()
		switch info, err := entry.Info(); {
		case err != nil || name == own:
		case time.Since(info.ModTime()) > unusedKept:
			_ = os.Remove(filepath.Join(dir, name)) // or the next time
		case a.last.Began == 0 && name == own[:len(own)-len(filepath.Ext(own))]+filepath.Ext(name):
			_, files := readArrivals(filepath.Join(dir, name))
			for _, s := range files {
				if other, known := kin[s.Name]; !known || s.Changed > other.Changed {
					kin[s.Name] = s
				}
			}
		}
	}
	return kin
}

// readArrivals returns nothing for a file that is missing or damaged: the stamps of the files then stand in, as at the
// first scan.
func readArrivals(path string) (last lastScan, files map[uint64]sighting) {
	files = map[uint64]sighting{}
	data, _ := os.ReadFile(path)
	end := len(data) - sha256.Size
	if end < binary.Size(last) || sha256.Sum256(data[:end]) != [sha256.Size]byte(data[end:]) {
		return last, files
	}
	n, _ := binary.Decode(data, binary.BigEndian, &last) // neither can be too short
	all := make([]sighting, (end-n)/binary.Size(sighting{}))
	_, _ = binary.Decode(data[n:], binary.BigEndian, all)
	for _, s := range all {
		files[s.Name] = s
	}
	return last, files
}

func (a *arrivals) save() error {
	data, _ := binary.Append(nil, binary.BigEndian, a.last) // both have a fixed size
	data, _ = binary.Append(data, binary.BigEndian, slices.Collect(maps.Values(a.files)))
	sum := sha256.Sum256(data)
	if err := os.Mkdir(filepath.Dir(a.path), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(a.path), "new-")
	if err != nil {
		return err
	}
	_, err = f.Write(append(data, sum[:]...))
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), a.path)
	}
	if err != nil {
		_ = os.Remove(f.Name()) // or load does
		return err
	}
	a.saved = a.last.Began
	a.unsaved = false
	return nil
}
