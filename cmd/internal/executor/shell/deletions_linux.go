package shell

import (
	"bytes"
	"encoding/binary"
	"path/filepath"
	"sync"

	"golang.org/x/sys/unix"
)

// deletions reports that a file was deleted, even if it has been created again since. A rename is no deletion. All
// attempts share one inotify instance, because a user gets only 128 of them. The zero value is ready for concurrent use.
type deletions struct {
	mu      sync.Mutex
	fd      int
	watches map[int32]*deletionWatch // nil: fd is not open yet
}

// deletionWatch watches one file. Methods on nil do nothing.
type deletionWatch struct {
	of      *deletions
	id      int32
	name    string
	deleted bool
}

// watch watches a file, which need not exist. Its folder must exist, and have no other watch. The result is nil if the
// kernel refuses.
func (d *deletions) watch(path string) *deletionWatch {
	fd, err := d.open()
	if err != nil {
		return nil
	}
	id, err := unix.InotifyAddWatch(fd, filepath.Dir(path), unix.IN_DELETE|unix.IN_ONLYDIR|unix.IN_DONT_FOLLOW)
	if err != nil {
		return nil
	}
	w := &deletionWatch{of: d, id: int32(id), name: filepath.Base(path)}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.watches[w.id] = w
	return w
}

// open returns the inotify instance, which stays open until the process ends.
func (d *deletions) open() (fd int, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.watches != nil {
		return d.fd, nil
	}
	d.fd, err = unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err == nil {
		d.watches = map[int32]*deletionWatch{}
	}
	return d.fd, err
}

// readEvents passes the waiting events to their watches. mu must be held.
func (d *deletions) readEvents() {
	var buffer [4096]byte
	for {
		n, err := unix.Read(d.fd, buffer[:])
		if err != nil {
			return // no more events wait
		}
		for events := buffer[:n]; len(events) > 0; {
			var event unix.InotifyEvent
			header, _ := binary.Decode(events, binary.NativeEndian, &event) // the kernel returns only whole events
			end := header + int(event.Len)
			name := string(bytes.TrimRight(events[header:end], "\x00"))
			if w := d.watches[event.Wd]; w != nil && w.name == name {
				w.deleted = true
			}
			events = events[end:]
		}
	}
}

// take reports whether the file was deleted since the previous call.
func (w *deletionWatch) take() bool {
	if w == nil {
		return false
	}
	w.of.mu.Lock()
	defer w.of.mu.Unlock()
	w.of.readEvents()
	deleted := w.deleted
	w.deleted = false
	return deleted
}

func (w *deletionWatch) close() {
	if w == nil {
		return
	}
	w.of.mu.Lock()
	defer w.of.mu.Unlock()
	_, _ = unix.InotifyRmWatch(w.of.fd, uint32(w.id)) // the watch has already ended if its folder was deleted
	delete(w.of.watches, w.id)
	w.of.readEvents() // the end of a watch is an event too, and the kernel's queue is bounded
}
