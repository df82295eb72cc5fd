package recording

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Ring stores the latest output of a member's recorders in a folder, with one file per part.
// The oldest files are deleted to make room.
type Ring struct {
	dir   string
	limit int64

	mu    sync.Mutex
	files []ringFile // oldest first
	open  *os.File   // the last one; nil: this life has written nothing
	whole int64      // size of the last one after its checkpoint
}

type ringFile struct {
	number uint64
	size   int64
}

const extension = ".recording"

// OpenRing opens a folder as a ring of at most limit bytes, including existing files.
func OpenRing(dir string, limit int64) (*Ring, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	r := &Ring{dir: dir, limit: limit}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		number, err := strconv.ParseUint(strings.TrimSuffix(e.Name(), extension), 10, 64)
		if info, statErr := e.Info(); err == nil && statErr == nil {
			r.files = append(r.files, ringFile{number, info.Size()})
		}
	}
	slices.SortFunc(r.files, func(a, b ringFile) int { return cmp.Compare(a.number, b.number) })
	return r, r.makeRoom()
}

func (r *Ring) path(f ringFile) string {
	return filepath.Join(r.dir, fmt.Sprintf("%08d%s", f.number, extension))
}

// Part begins a new file.
func (r *Ring) Part() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := ringFile{number: 1}
	if len(r.files) > 0 {
		next.number = r.files[len(r.files)-1].number + 1
	}
	f, err := os.OpenFile(r.path(next), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if r.open != nil {
		r.open.Close() // it is unbuffered
	}
	r.files, r.open, r.whole = append(r.files, next), f, 0
	return nil
}

// Write appends to the last file without syncing: data survives a crash of the agent, but a
// crash of the machine only if it was already on disk.
func (r *Ring) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		return 0, fs.ErrClosed
	}
	n, err := r.open.Write(b)
	r.files[len(r.files)-1].size += int64(n)
	return n, errors.Join(err, r.makeRoom())
}

// makeRoom deletes the oldest files.
func (r *Ring) makeRoom() error {
	for r.size() > r.limit {
		if len(r.files) == 1 && r.open != nil {
			return fmt.Errorf("the state of this cluster does not fit into %d bytes", r.limit)
		}
		if err := os.Remove(r.path(r.files[0])); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		r.files = r.files[1:]
	}
	return nil
}

func (r *Ring) size() (all int64) {
	for _, f := range r.files {
		all += f.size
	}
	return all
}

// Close closes the last file.
func (r *Ring) Close() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		return nil
	}
	err := r.open.Close()
	r.open = nil
	return err
}

// full reports whether the last file has grown by a quarter of the limit since its checkpoint,
// or by the checkpoint's size if that is more. So the ring always contains most of what it
// could.
func (r *Ring) full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.files) == 0 {
		return false
	}
	return r.files[len(r.files)-1].size-r.whole > max(r.limit/4, r.whole)
}

func (r *Ring) checkpointed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.files) > 0 {
		r.whole = r.files[len(r.files)-1].size
	}
}

// often is the interval between writes, and so what is lost if the agent is killed. After a
// panic in an actor nothing is lost.
const often = time.Second

// Keep writes recorded data until ctx ends, and then the rest. On an error of the disk, or if
// the ring is too small, recording stops.
func (r *Ring) Keep(ctx context.Context, recorder *Recorder) (err error) {
	defer func() {
		if err != nil {
			recorder.tape.forget()
		}
	}()
	select {
	case <-recorder.begun:
	case <-ctx.Done():
		return nil
	}
	r.checkpointed()
	ticker := time.NewTicker(often)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return recorder.Flush()
		case <-ticker.C:
		}
		if err := recorder.Flush(); err != nil {
			return err
		}
		if !r.full() && !recorder.tape.lost() {
			continue
		}
		switch err := recorder.Checkpoint(); {
		case err == nil:
			r.checkpointed()
		case !errors.Is(err, ErrBusy):
			return err
		}
	}
}

// About describes the content of a ring.
type About struct {
	Since time.Time // of the oldest part; zero: there is none
	Bytes int64
	Limit int64
}

// About describes the ring's content.
func (r *Ring) About() About {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := About{Bytes: r.size(), Limit: r.limit}
	if len(r.files) > 0 {
		a.Since = begunAt(r.path(r.files[0]))
	}
	return a
}

// begunAt returns the start of a part from its first line, or zero.
func begunAt(path string) time.Time {
	f, err := os.Open(path)
	if err != nil {
		return time.Time{}
	}
	defer f.Close()
	line := make([]byte, 4096)
	n, _ := io.ReadFull(f, line)
	h, _, err := parseHeader(line[:n])
	if err != nil {
		return time.Time{}
	}
	return h.At
}

// Save writes all parts, oldest first. Parts deleted in the meantime are omitted.
func (r *Ring) Save(ctx context.Context, w io.Writer, masked bool) error {
	r.mu.Lock()
	files := slices.Clone(r.files)
	r.mu.Unlock()
	for _, f := range files {
		b, err := os.ReadFile(r.path(f))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		if err := errors.Join(ctx.Err(), copyParts(w, b, masked)); err != nil {
			return err
		}
	}
	return nil
}

func copyParts(w io.Writer, b []byte, masked bool) error {
	parts, err := Parse(b)
	if err != nil {
		return nil // the agent ended before it wrote a line
	}
	for _, p := range parts {
		to := w
		var former bytes.Buffer
		if masked && p.Header.Layout != Layout() {
			to = &former
		}
		err := p.Copy(to, masked)
		if to == &former && err == nil {
			_, err = former.WriteTo(w)
		} else if to == &former {
			continue // of another release, which this one cannot mask as a whole
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Load reads recordings from files and from folders of members.
func Load(paths []string) (parts []*Part, err error) {
	for _, path := range paths {
		files := []string{path}
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			if files, _ = filepath.Glob(filepath.Join(path, "*"+extension)); len(files) == 0 {
				return nil, fmt.Errorf("%s: there is no recording in this folder", path)
			}
		}
		for _, file := range files {
			b, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			if len(bytes.TrimSpace(b)) == 0 {
				continue
			}
			more, err := Parse(b)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			parts = append(parts, more...)
		}
	}
	if len(parts) == 0 {
		return nil, fmt.Errorf("%s: nothing was recorded", strings.Join(paths, ", "))
	}
	return parts, nil
}
