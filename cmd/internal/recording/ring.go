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

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/pace"
)

// Ring stores a member's most recent recordings in a directory, one file per part. It deletes the oldest files to
// stay within its limit.
type Ring struct {
	dir   string
	limit int64

	mu             sync.Mutex
	files          []ringFile // oldest first
	open           *os.File   // the last file; nil until this life writes one
	checkpointSize int64      // size of the last file after its checkpoint
}

type ringFile struct {
	number uint64
	size   int64
}

const extension = ".recording"

// OpenRing opens a directory as a ring of at most limit bytes, including existing files.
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
	return r, r.evict()
}

func (r *Ring) path(f ringFile) string {
	return filepath.Join(r.dir, fmt.Sprintf("%08d%s", f.number, extension))
}

// Part starts a new file.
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
	r.files = append(r.files, next)
	r.open = f
	r.checkpointSize = 0
	return nil
}

// Write appends to the last file without syncing. The data survives an agent crash, but not necessarily a power loss.
func (r *Ring) Write(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open == nil {
		return 0, fs.ErrClosed
	}
	n, err := r.open.Write(b)
	r.files[len(r.files)-1].size += int64(n)
	return n, errors.Join(err, r.evict())
}

// evict deletes the oldest files until the ring is within its limit.
func (r *Ring) evict() error {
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

// full reports whether the last file has grown since its checkpoint by a quarter of the limit, or by the checkpoint's
// size if that is more. This keeps the ring mostly full after an eviction.
func (r *Ring) full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.files) == 0 {
		return false
	}
	return r.files[len(r.files)-1].size-r.checkpointSize > max(r.limit/4, r.checkpointSize)
}

func (r *Ring) checkpointed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.files) > 0 {
		r.checkpointSize = r.files[len(r.files)-1].size
	}
}

// flushEvery bounds what is lost if the agent is killed. A panic in an actor loses nothing.
const flushEvery = time.Second

// piecePause follows each piece of a checkpoint, until the next flush is due. Followers take theirs at the same time.
const piecePause = time.Millisecond

// Keep flushes the recorder and takes checkpoints until ctx is done, and then flushes once more. Recording stops on a
// disk error or if the ring is too small.
func (r *Ring) Keep(ctx context.Context, recorder *Recorder) (err error) {
	defer func() {
		if err != nil {
			recorder.buffer.discard()
		}
	}()
	select {
	case <-recorder.started:
	case <-ctx.Done():
		return nil
	}
	r.checkpointed()
	ticker := time.NewTicker(flushEvery)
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
		if !r.full() && !recorder.buffer.dropping() {
			continue
		}
		switch err := recorder.checkpoint(ctx, pace.New(piecePause, flushEvery)); {
		case err == nil:
			r.checkpointed()
		case !errors.Is(err, ErrBusy):
			return err
		}
	}
}

// About describes the content of a ring.
type About struct {
	Since time.Time // start of the oldest part; zero if there is none
	Bytes int64
	Limit int64
}

// About describes the ring's content.
func (r *Ring) About() About {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := About{Bytes: r.size(), Limit: r.limit}
	if len(r.files) > 0 {
		a.Since = startOf(r.path(r.files[0]))
	}
	return a
}

// startOf returns the start time in a part's header, or zero.
func startOf(path string) time.Time {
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

// Save writes all parts, oldest first, masked unless mask is nil. Parts deleted in the meantime are omitted.
func (r *Ring) Save(ctx context.Context, w io.Writer, mask *Mask) error {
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
		if err := errors.Join(ctx.Err(), copyParts(w, b, mask)); err != nil {
			return err
		}
	}
	return nil
}

func copyParts(w io.Writer, b []byte, mask *Mask) error {
	parts, err := Parse(b)
	if err != nil {
		return nil // the agent died before it wrote the header
	}
	for _, p := range parts {
		to := w
		var former bytes.Buffer
		if mask != nil && p.Header.Layout != Layout() {
			to = &former
		}
		err := p.Copy(to, mask)
		if to == &former && err == nil {
			_, err = former.WriteTo(w)
		} else if to == &former {
			continue // skip a part of another release that cannot be masked completely
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Load reads recordings from files and from members' recording directories.
func Load(paths []string) (parts []*Part, err error) {
	for _, path := range paths {
		files := []string{path}
		if info, err := os.Stat(path); err == nil && info.IsDir() {
			if files, _ = filepath.Glob(filepath.Join(path, "*"+extension)); len(files) == 0 {
				return nil, fmt.Errorf("%s: no recording in this directory", path)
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
