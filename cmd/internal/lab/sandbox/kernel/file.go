package kernel

import (
	"errors"
	"io"

	"github.com/orrery-scheduler/orrery/sim/files"
)

// fileErrno converts an error of the disk.
func fileErrno(err error) errno {
	var e files.Error
	if !errors.As(err, &e) {
		return errIO
	}
	switch e {
	case files.NotExist:
		return errNoEntry
	case files.Exist:
		return errExist
	case files.IsDir:
		return errIsDir
	case files.NotDir:
		return errNotDir
	case files.NotEmpty:
		return errNotEmpty
	case files.NoSpace:
		return errNoSpace
	case files.Invalid:
		return errInvalid
	case files.NameTooLong:
		return errNameTooLong
	case files.TooBig:
		return errTooBig
	case files.BadHandle:
		return errBadFD
	case files.NotSupported:
		return errNotSup
	}
	return errIO
}

// errnoOf is fileErrno, but returns success for nil.
func errnoOf(err error) errno {
	if err == nil {
		return success
	}
	return fileErrno(err)
}

// file is an open file of the disk.
type file struct {
	alwaysReady
	of     *files.File
	at     int64
	append bool // writes go to the end
	sync   bool // each write is synced before it returns
}

func (*file) kind() uint8 { return typeFile }

func (f *file) flags() (flags uint16) {
	if f.append {
		flags |= flagAppend
	}
	if f.sync {
		flags |= flagSync
	}
	return flags
}

// setFlags sets how writes work.
func (f *file) setFlags(flags uint16) {
	f.append = flags&flagAppend != 0
	f.sync = flags&(flagSync|flagDSync) != 0
}

// close ignores errors: only a power loss can cause one, which also ends the process.
func (f *file) close() { _ = f.of.Close() }

func (f *file) read(_ *Process, b []byte) (int, errno) {
	n, failure := f.readAt(b, f.at)
	f.at += int64(n)
	return n, failure
}

func (f *file) readAt(b []byte, offset int64) (int, errno) {
	n, err := f.of.ReadAt(b, offset)
	if err == io.EOF {
		err = nil
	}
	return n, errnoOf(err)
}

func (f *file) write(p *Process, b []byte) (n int, failure errno) {
	if !f.append {
		n, failure = f.writeAt(p, b, f.at)
		f.at += int64(n)
		return n, failure
	}
	n, err := f.of.Append(b)
	if size, err := f.of.Size(); err == nil {
		f.at = size
	}
	return f.written(p, n, err)
}

func (f *file) writeAt(p *Process, b []byte, offset int64) (int, errno) {
	n, err := f.of.WriteAt(b, offset)
	return f.written(p, n, err)
}

// written returns the result of a write. A partial write succeeds; the next one returns the error.
func (f *file) written(p *Process, n int, err error) (int, errno) {
	if n > 0 {
		p.touch(f.of)
	}
	if f.sync && n > 0 {
		if failure := p.synced(f.of); failure != success {
			return 0, failure
		}
	}
	if n > 0 {
		return n, success
	}
	return n, errnoOf(err)
}

// handle returns the open file or directory behind a descriptor.
func (p *Process) handle(fd uint64) (*files.File, errno) {
	switch d := p.table.get(fd).(type) {
	case *file:
		return d.of, success
	case *directory:
		return d.of, success
	}
	return nil, p.wrongType(fd)
}

// fdAdvise ignores the advice.
func fdAdvise(*Process, *file, []uint64) errno { return success }

func fdAllocate(_ *Process, f *file, a []uint64) errno {
	return errnoOf(f.of.Allocate(int64(a[1]), int64(a[2])))
}

func fdFilestatSetSize(p *Process, f *file, a []uint64) errno {
	p.touch(f.of)
	return errnoOf(f.of.Truncate(int64(a[1])))
}

func fdPread(p *Process, f *file, a []uint64) errno {
	return p.transferAt(a, f.readAt)
}

func fdPwrite(p *Process, f *file, a []uint64) errno {
	return p.transferAt(a, func(b []byte, offset int64) (int, errno) { return f.writeAt(p, b, offset) })
}

// transferAt is transfer for calls with an offset.
func (p *Process) transferAt(a []uint64, do func(b []byte, offset int64) (int, errno)) errno {
	offset := int64(a[3])
	n, failure := p.transfer(a[1], a[2], func(b []byte) (int, errno) {
		n, failure := do(b, offset)
		offset += int64(n)
		return n, failure
	})
	p.put32(a[4], n)
	return failure
}

// The origins for fd_seek.
const (
	seekStart   = 0
	seekCurrent = 1
	seekEnd     = 2
)

// notSeekable is wrongType for fd_seek.
func (p *Process) notSeekable(fd uint64) errno {
	if failure := p.wrongType(fd); failure != errInvalid {
		return failure
	}
	return errSeek
}

func fdSeek(p *Process, f *file, a []uint64) errno {
	from := int64(0)
	switch uint32(a[2]) {
	case seekStart:
	case seekCurrent:
		from = f.at
	case seekEnd:
		size, err := f.of.Size()
		if err != nil {
			return fileErrno(err)
		}
		from = size
	default:
		return errInvalid
	}
	at := from + int64(a[1])
	if at < 0 {
		return errInvalid
	}
	f.at = at
	p.put64(a[3], uint64(at))
	return success
}

func fdTell(p *Process, f *file, a []uint64) errno {
	p.put64(a[1], uint64(f.at))
	return success
}

// syncing is a descriptor for the result of an asynchronous sync. It becomes readable when the disk
// is done. The first read returns the errno in four bytes, the next one the end of the file.
// Closing it early does not stop the sync.
type syncing struct {
	i           interest
	done, taken bool
	answer      errno
}

// answerSize is the size of the result in bytes.
const answerSize = 4

func (*syncing) kind() uint8           { return typeDatagrams }
func (*syncing) flags() uint16         { return flagNonBlock }
func (s *syncing) canRead() bool       { return s.done }
func (*syncing) canWrite() bool        { return false }
func (s *syncing) interest() *interest { return &s.i }
func (*syncing) close()                {}

func (s *syncing) read(_ *Process, b []byte) (int, errno) {
	switch {
	case !s.done:
		return 0, errAgain
	case s.taken:
		return 0, success
	case len(b) < answerSize:
		return 0, errInvalid
	}
	s.taken = true
	le.PutUint32(b, uint32(s.answer))
	return answerSize, success
}

// orrerySync starts to sync a file or directory, without waiting.
func orrerySync(p *Process, a []uint64) errno {
	f, failure := p.handle(a[0])
	switch {
	case failure != success:
		return failure
	case p.table.full():
		return errTooMany
	}
	s := &syncing{}
	p.put32(a[1], p.table.add(s))
	f.Sync(func(err error) {
		s.done, s.answer = true, errnoOf(err)
		p.ready(s, &s.i)
	})
	return success
}

// synced syncs a file, and blocks all goroutines of the guest meanwhile.
func (p *Process) synced(f *files.File) errno {
	done, failure := false, success
	f.Sync(func(err error) {
		done, failure = true, errnoOf(err)
		p.wake()
	})
	for !done {
		p.park()
	}
	return failure
}

func fdSync(p *Process, a []uint64) errno {
	f, failure := p.handle(a[0])
	if failure != success {
		return failure
	}
	return p.synced(f)
}
