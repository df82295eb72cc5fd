package archive

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// folder is a Bucket in a directory. The directory itself is never created: a missing one is a typo, or a
// share that is not mounted.
type folder struct {
	root   string
	calls  chan struct{} // one for each system call in progress
	pinned *os.Root      // the directory that was at root; nil: each call uses the one that is there
}

// maxFolderCalls bounds the threads that a hanging share can hold.
const maxFolderCalls = 32

func newFolder(root string) *folder {
	return &folder{root: root, calls: make(chan struct{}, maxFolderCalls)}
}

// pin returns a folder that stays in the directory that is at the root now, even if a share is mounted or unmounted
// there. Files that were opened in it outlive release.
func (f *folder) pin(ctx context.Context) (_ *folder, release func(), _ error) {
	dir, err := interruptibly(ctx, f, f.openRoot, func(late *os.Root) { late.Close() })
	if err != nil {
		return nil, nil, f.failure("open", "", err)
	}
	return &folder{f.root, f.calls, dir}, func() { dir.Close() }, nil
}

func (f *folder) openRoot() (*os.Root, error) {
	if f.pinned != nil {
		return f.pinned.OpenRoot(".")
	}
	dir, err := os.OpenRoot(f.root)
	if err != nil {
		return nil, cmp.Or(f.present(), err)
	}
	return dir, nil
}

// open opens an object or a folder. The error has code NotFound if it is not there, although the root is.
func (f *folder) open(name string) (*os.File, error) {
	dir, path, err := f.locate(name)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	file, err := dir.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, missing(f.path(name))
	}
	return file, err
}

// interruptibly calls do, but returns when ctx ends, as calls to a network share can block forever. A result
// that comes too late goes to discard, if that is not nil.
func interruptibly[T any](ctx context.Context, f *folder, do func() (T, error), discard func(T)) (none T, _ error) {
	if err := ctx.Err(); err != nil {
		return none, err
	}
	select {
	case f.calls <- struct{}{}:
	case <-ctx.Done():
		return none, ctx.Err()
	}
	type result struct {
		value T
		err   error
	}
	done := make(chan result)
	go func() {
		defer func() { <-f.calls }()
		value, err := do()
		select {
		case done <- result{value, err}:
		case <-ctx.Done():
			if err == nil && discard != nil {
				discard(value)
			}
		}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

func (f *folder) path(name string) string { return filepath.Join(f.root, filepath.FromSlash(name)) }

// present returns why the directory cannot be used, or nil.
func (f *folder) present() error {
	switch info, err := os.Stat(f.root); {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the folder %s does not exist: create or mount it on every server", f.root)
	case err != nil:
		return err
	case !info.IsDir():
		return fmt.Errorf("%s is not a folder", f.root)
	}
	return nil
}

// failure leaves out the path of the system call, which may be that of a temporary file.
func (f *folder) failure(verb, name string, err error) error {
	if call, ok := errors.AsType[*fs.PathError](err); ok {
		err = call.Err
	} else if call, ok := errors.AsType[*os.LinkError](err); ok {
		err = call.Err
	}
	return failure(verb, f.path(name), err)
}

// objectFailure is failure for a call about one file or folder.
func (f *folder) objectFailure(verb, name string, err error) error {
	for _, cause := range []error{fs.ErrPermission, fs.ErrExist, syscall.EROFS, syscall.EISDIR, syscall.EIO, errBrokenLink} {
		if errors.Is(err, cause) {
			return Refused(f.failure(verb, name, err))
		}
	}
	return f.failure(verb, name, err)
}

func (f *folder) Put(ctx context.Context, name string, body io.ReadSeeker) error {
	if err := checkName(name); err != nil {
		return err
	}
	if _, err := body.Seek(0, io.SeekStart); err != nil {
		return f.failure("write", name, err)
	}
	if err := ctx.Err(); err != nil {
		return f.failure("write", name, err)
	}
	revocable := &revocableReader{r: body}
	defer revocable.revoke()
	patient, stop := outlast(ctx)
	defer stop()
	_, err := interruptibly(patient, f, func() (any, error) { return nil, f.write(name, revocable) }, nil)
	if errors.Is(err, context.Canceled) {
		err = ctx.Err() // which may be the deadline
	}
	if err != nil {
		return unlessStored(ctx, f, name, body, f.objectFailure("write", name, err))
	}
	return nil
}

// cancelledWriteGrace is how long a cancelled write is waited for. A server that stops then leaves no temporary file
// behind, unless the share hangs.
const cancelledWriteGrace = 3 * time.Second

// outlast returns a context that has the deadline of ctx, but ends only cancelledWriteGrace after ctx is cancelled.
func outlast(ctx context.Context) (_ context.Context, stop func()) {
	patient, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stopWatching := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			time.AfterFunc(cancelledWriteGrace, cancel)
		} else {
			cancel()
		}
	})
	return patient, func() {
		stopWatching()
		cancel()
	}
}

// revocableReader keeps an abandoned write from reading a body that its owner uses again.
type revocableReader struct {
	mu sync.Mutex
	r  io.ReadSeeker
}

func (l *revocableReader) Read(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.r == nil {
		return 0, fs.ErrClosed
	}
	return l.r.Read(p)
}

func (l *revocableReader) Seek(offset int64, whence int) (int64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.r == nil {
		return 0, fs.ErrClosed
	}
	return l.r.Seek(offset, whence)
}

func (l *revocableReader) revoke() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.r = nil
}

// write gives a file its name only once it is durable. The umask decides whether the group may write too.
func (f *folder) write(name string, body io.Reader) error {
	root, path, err := f.locate(name)
	if err != nil {
		return err
	}
	defer root.Close()
	dir := filepath.Dir(path)
	if err := root.MkdirAll(dir, 0o770); err != nil {
		return err
	}
	temporary := filepath.Join(dir, ".part-"+rand.Text())
	file, err := root.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o660)
	if err != nil {
		return err
	}
	if _, err = io.Copy(file, body); err == nil {
		err = durable.Sync(file)
	}
	if err := errors.Join(err, file.Close()); err != nil {
		_ = root.Remove(temporary) // listings ignore one that stays
		return err
	}
	err = publish(root, temporary, path)
	// A file that cannot be replaced may count as this one, so its name must be durable too.
	return cmp.Or(syncUpFrom(root, dir), err)
}

// publish gives a temporary file its name. A folder that only grows forbids renaming, but allows a second name.
func publish(root *os.Root, temporary, path string) error {
	err := root.Rename(temporary, path)
	if err == nil {
		return nil
	}
	defer root.Remove(temporary)
	if root.Link(temporary, path) == nil {
		return nil
	}
	return err
}

// syncUpFrom syncs all folders up to the root: another server may have created any, and crashed before syncing it.
func syncUpFrom(root *os.Root, dir string) error {
	for ; ; dir = filepath.Dir(dir) {
		entries, err := root.Open(dir)
		if err != nil {
			return err
		}
		if err := errors.Join(durable.Sync(entries), entries.Close()); err != nil || dir == "." {
			return err
		}
	}
}

func (f *folder) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return f.GetRange(ctx, name, 0, math.MaxInt64)
}

func (f *folder) GetRange(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	open := func() (*os.File, error) { return f.open(name) }
	file, err := interruptibly(ctx, f, open, func(late *os.File) { late.Close() })
	if err != nil {
		return nil, f.objectFailure("read", name, err)
	}
	return &folderFile{
		ctx:    ctx,
		folder: f,
		name:   name,
		file:   file,
		part:   io.NewSectionReader(file, offset, length),
	}, nil
}

// folderFile reads into its own buffer, which an abandoned call may still fill.
type folderFile struct {
	ctx            context.Context
	folder         *folder
	name           string
	file           *os.File
	part           *io.SectionReader
	buffer, unread []byte
}

func (r *folderFile) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if r.buffer == nil {
			r.buffer = make([]byte, min(64<<10, r.part.Size()))
		}
		n, err := interruptibly(r.ctx, r.folder, func() (int, error) { return r.part.Read(r.buffer) }, nil)
		if err == io.EOF && n == 0 {
			return 0, err
		} else if err != nil && err != io.EOF {
			return 0, r.folder.objectFailure("read", r.name, err)
		}
		r.unread = r.buffer[:n]
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

func (r *folderFile) Close() error { return r.file.Close() }

func (f *folder) List(ctx context.Context, folder string) ([]Object, error) {
	if err := checkFolder(folder); err != nil {
		return nil, err
	}
	found, err := interruptibly(ctx, f, func() ([]Object, error) { return f.entries(folder) }, nil)
	if err != nil {
		return nil, f.objectFailure("list", folder, err)
	}
	return sorted(found), nil
}

func (f *folder) entries(name string) (found []Object, _ error) {
	dir, err := f.open(name)
	if check.CodeOf(err) == check.NotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer dir.Close()
	for len(found) <= MaxListed {
		infos, err := dir.Readdir(1024)
		if err == io.EOF {
			return found, nil
		} else if err != nil {
			return nil, err
		}
		for _, info := range infos {
			if !strings.HasPrefix(info.Name(), ".") {
				found = append(found, f.describe(name, info))
			}
		}
	}
	return nil, errTooMany
}

func sorted(all []Object) []Object {
	slices.SortFunc(all, func(a, b Object) int { return strings.Compare(a.Name, b.Name) })
	return all
}
