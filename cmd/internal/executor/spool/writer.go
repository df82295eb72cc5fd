package spool

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
)

// Limits bound the stored output. Zero fields mean their defaults.
type Limits struct {
	Attempt int64         // bytes per attempt; 0 is 64 MB. Of further output, only the end is kept
	Total   int64         // bytes per member; 0 is 1 GB
	Age     time.Duration // since the attempt's end; 0 is 7 days
}

const (
	maxAttempt = 64 << 20
	maxTotal   = 1 << 30
	maxAge     = 7 * 24 * time.Hour
)

// MaxFile is well above the size of any file with the default limits. It bounds what is accepted from other machines as
// the output of one attempt.
const MaxFile = 2 * maxAttempt

func (l Limits) withDefaults() Limits {
	l.Attempt = cmp.Or(l.Attempt, maxAttempt)
	l.Total = cmp.Or(l.Total, maxTotal)
	l.Age = cmp.Or(l.Age, maxAge)
	return l
}

// block is the minimum size that a file counts as, which also bounds the number of files.
const block = 4 << 10

// Dir is the directory for writing. Other supervisors may use it too, until their last attempt has
// ended. Each supervisor counts the files that it found and wrote, and never deletes a file that
// another is writing.
type Dir struct {
	path   string
	limits atomic.Pointer[Limits]

	mu    sync.Mutex          // held while files are deleted
	total int64               // of all files, in whole blocks
	old   map[string]*holding // by scope
}

type closed struct {
	name string
	cost int64
	at   time.Time
}

// Create creates or opens the directory.
func Create(path string) (*Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, fmt.Errorf("create spool: %w", err)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, fmt.Errorf("read spool: %w", err)
	}
	d := &Dir{path: path, old: map[string]*holding{}}
	d.SetLimits(Limits{})
	var found []closed
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || !info.Mode().IsRegular() {
			continue // deleted in the meantime, or not ours
		}
		found = append(found, closed{e.Name(), cost(info.Size()), info.ModTime()})
	}
	slices.SortFunc(found, func(a, b closed) int { return a.at.Compare(b.at) })
	scopes := scopesIn(path, entries)
	for _, c := range found {
		d.countFile(scopes[c.name], c)
	}
	return d, nil
}

func cost(size int64) int64 { return max(1, (size+block-1)/block) * block }

// SetLimits changes the limits without touching the disk.
func (d *Dir) SetLimits(l Limits) { d.limits.Store(new(l.withDefaults())) }

// Limit changes the limits, and deletes the files that exceed them.
func (d *Dir) Limit(l Limits) {
	d.SetLimits(l)
	d.Sweep()
}

// Sweep deletes files that are too old, and more beyond the total limit. Files being written stay.
func (d *Dir) Sweep() {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := time.Now().Add(-d.limits.Load().Age)
	busy := map[string]int{} // how many of a scope's oldest files are being written
	for {
		scope, some := d.nextToDelete(before, busy)
		if !some {
			return
		}
		path := filepath.Join(d.path, d.old[scope].files[busy[scope]].name)
		if written(path) {
			busy[scope]++
			continue
		}
		d.forget(scope, busy[scope])
		_ = os.Remove(path)
		removeLinks(path)
	}
}

// nextToDelete returns a scope whose oldest file, after those that are busy, is from before a time; or else, beyond the
// total limit, the scope that has most.
func (d *Dir) nextToDelete(before time.Time, busy map[string]int) (scope string, some bool) {
	var most int64
	for name, h := range d.old {
		switch {
		case busy[name] == len(h.files):
		case h.files[busy[name]].at.Before(before):
			return name, true
		case h.cost > most:
			scope, most = name, h.cost
		}
	}
	return scope, most > 0 && d.total > d.limits.Load().Total
}

// Writer writes one attempt's output. It creates the file with the first byte. It is safe for
// concurrent use.
type Writer struct {
	dir       *Dir
	attempt   execution.AttemptID
	scope     string
	createdNs int64
	limit     int64

	mu        sync.Mutex
	file      *os.File
	size      int64
	midLine   [Stderr + 1]bool // by stream
	overflow  overflow
	truncated bool
	closed    bool
	why       string
	err       error
}

// Writer returns the writer for an attempt without touching the disk.
func (d *Dir) Writer(a execution.AttemptID) *Writer {
	return &Writer{dir: d, attempt: a, limit: d.limits.Load().Attempt}
}

// RemoveStale deletes the output of an earlier attempt with the same id, unless w has already replaced that output. Ids
// are issued twice after a restore, for example.
func (w *Writer) RemoveStale() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.file != nil {
		return
	}
	path := file(w.dir.path, w.attempt)
	if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() {
		_ = os.Remove(path) // the first write replaces it too
		removeLinks(path)
	}
}

// InScope says which scope the output counts for, before the first write. It returns w.
func (w *Writer) InScope(scope string) *Writer {
	w.scope = scope
	return w
}

// OfExecution tells w when the attempt's execution was created, or 0 if that is unknown. Call it before the first
// write. It returns w.
func (w *Writer) OfExecution(createdNs int64) *Writer {
	w.createdNs = createdNs
	return w
}

// Resume returns a writer that continues the output of an attempt whose supervisor died, after
// calling each for its records.
func (d *Dir) Resume(a execution.AttemptID, each func(Record)) *Writer {
	w := d.Writer(a)
	f, err := os.OpenFile(file(d.path, a), os.O_WRONLY, 0)
	if err != nil {
		return w // nothing was written
	}
	write(f)
	_, _, _ = d.Reader().read(a, Any, 0, func(r Record) error {
		if r.Begin < w.limit {
			each(r)
		} else { // not the next bytes of its stream
			w.overflow.marked = true
		}
		w.size = r.Next
		return nil
	})
	// Without a torn record, or the last one.
	w.file = f
	w.err = f.Truncate(w.size)
	d.mu.Lock()
	defer d.mu.Unlock()
	for scope, h := range d.old {
		if i := slices.IndexFunc(h.files, func(c closed) bool { return c.name == a.String() }); i >= 0 {
			w.scope = scope
			d.forget(scope, i) // Close counts it
		}
	}
	return w
}

// Write stores p. Beyond the limit it keeps only the end, and after a disk error nothing. Lost output never affects
// a job.
func (w *Writer) Write(stream Stream, p []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(p) > 0 && !w.truncated && !w.closed {
		n := min(int64(len(p)), maxRecord)
		if w.size < w.limit {
			n = min(n, w.limit-w.size)
			w.store(Record{Stream: stream, At: time.Now(), Data: p[:n]})
			w.midLine[stream] = p[n-1] != '\n'
		} else {
			w.holdBack(stream, p[:n])
		}
		p = p[n:]
	}
}

// store appends a record, unless the disk has refused an earlier one.
func (w *Writer) store(r Record) {
	if !w.truncated {
		w.truncated = !w.append(r)
	}
}

// append writes one record completely or not at all.
func (w *Writer) append(r Record) bool {
	if w.file == nil {
		w.file, w.err = os.OpenFile(file(w.dir.path, w.attempt), os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
		if w.err != nil {
			return false
		}
		write(w.file)
		setLinks(w.file.Name(), w.scope, w.createdNs)
	}
	if _, err := w.file.WriteAt(r.Encode(), w.size); err != nil {
		w.err = err
		_ = w.file.Truncate(w.size) // the disk is full: shrinking still works
		if w.size == 0 {            // without a file, readers get the end of the output from the state, and a warning
			_ = os.Remove(w.file.Name())
			removeLinks(w.file.Name())
			_ = w.file.Close()
			w.file = nil
		}
		return false
	}
	w.size += int64(header + len(r.Data))
	return true
}

// Failed sets the reason of a failure, in one line, before Close. It does not create a file.
func (w *Writer) Failed(why string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.why = why
}

// Close closes the file. It reports whether output was dropped, with the disk error that caused
// it, if any.
func (w *Writer) Close() (truncated bool, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return w.truncated, w.err
	}
	w.closed = true
	if w.file == nil {
		return w.truncated, w.err
	}
	w.storeOverflow()
	left := byte(0)
	if w.truncated {
		left = 1
	}
	// Without it, a reader needs another source for the end.
	w.append(Record{Stream: ended, At: time.Now(), Data: append([]byte{left}, w.why...)})
	_ = w.file.Close()
	w.dir.ended(w.attempt, w.scope, w.size)
	return w.truncated, w.err
}

func (d *Dir) ended(a execution.AttemptID, scope string, size int64) {
	d.mu.Lock()
	d.countFile(scope, closed{a.String(), cost(size), time.Now()})
	d.mu.Unlock()
	d.Sweep()
}

// Reader returns a reader of the directory that considers all attempts ended.
func (d *Dir) Reader() *Spool {
	return Open(d.path, func(execution.AttemptID) bool { return false })
}
