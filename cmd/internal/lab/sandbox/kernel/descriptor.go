package kernel

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/orrery-scheduler/orrery/sim/files"
)

// maxDescriptors limits the open descriptors of a process; beyond it, calls fail with EMFILE. It is
// no more than the usual limit of a daemon on Linux.
const maxDescriptors = 16_384

// File types of WASI.
const (
	typeCharacter = 2
	typeDirectory = 3
	typeFile      = 4
	typeDatagrams = 5
	typeStream    = 6
)

// Flags of a descriptor.
const (
	flagAppend   = 0x01
	flagDSync    = 0x02
	flagNonBlock = 0x04
	flagSync     = 0x10
)

// descriptor is an open file, socket or device.
type descriptor interface {
	kind() uint8 // one of WASI's file types
	flags() uint16
	canRead() bool
	canWrite() bool
	interest() *interest
	close()
}

// reader and writer are needed for fd_read and fd_write. errAgain means that the call would block;
// reading nothing without an error is the end.
type reader interface {
	read(p *Process, b []byte) (int, errno)
}

type writer interface {
	write(p *Process, b []byte) (int, errno)
}

// alwaysReady is embedded by descriptors that never block.
type alwaysReady struct{ i interest }

func (*alwaysReady) canRead() bool         { return true }
func (*alwaysReady) canWrite() bool        { return true }
func (a *alwaysReady) interest() *interest { return &a.i }

// table holds the descriptors of a process, by number.
type table struct {
	open []descriptor // nil: free
	free int          // the smallest free number
}

// rootFD is the root directory, which is open from the start, after standard input, output and error.
const rootFD = 3

func (t *table) init(d *files.Disk) error {
	f, err := d.Open(rootName, files.Read|files.OnlyDir)
	if err != nil {
		return fmt.Errorf("open the root of the disk: %w", err)
	}
	root := &directory{of: f, path: "."}
	t.open = []descriptor{&terminal{}, &terminal{}, &terminal{}, root}
	t.free = len(t.open)
	return nil
}

// get returns a descriptor, or nil if none is open under that number.
func (t *table) get(fd uint64) descriptor {
	if n := uint64(uint32(fd)); n < uint64(len(t.open)) {
		return t.open[n]
	}
	return nil
}

// full reports whether no descriptor can be added.
func (t *table) full() bool { return t.free >= maxDescriptors }

// add adds a descriptor under the smallest free number. The caller must have checked full.
func (t *table) add(d descriptor) uint32 {
	if t.free == len(t.open) {
		t.open = append(t.open, nil)
	}
	fd := t.free
	t.open[fd] = d
	for t.free++; t.free < len(t.open) && t.open[t.free] != nil; t.free++ {
	}
	return uint32(fd)
}

// remove frees a number.
func (t *table) remove(fd uint64) {
	n := int(uint32(fd))
	t.open[n] = nil
	t.free = min(t.free, n)
}

// closeAll closes all descriptors, in order.
func (t *table) closeAll() {
	for _, d := range slices.Clone(t.open) {
		if d != nil {
			d.close()
		}
	}
	t.open = nil
	t.free = 0
}

func fdClose(p *Process, a []uint64) errno {
	d := p.table.get(a[0])
	if d == nil {
		return errBadFD
	}
	p.table.remove(a[0])
	d.close()
	return success
}

// fdRenumber moves a descriptor to the number of another one, which it closes.
func fdRenumber(p *Process, a []uint64) errno {
	from, to := p.table.get(a[0]), p.table.get(a[1])
	switch {
	case from == nil || to == nil:
		return errBadFD
	case from == to:
		return success
	}
	p.table.remove(a[0])
	p.table.open[uint32(a[1])] = from
	to.close()
	return success
}

func fdFdstatGet(p *Process, a []uint64) errno {
	d := p.table.get(a[0])
	if d == nil {
		return errBadFD
	}
	b := p.bytes(a[1], 24)
	clear(b)
	b[0] = d.kind()
	le.PutUint16(b[2:], d.flags())
	le.PutUint64(b[8:], ^uint64(0))  // all rights
	le.PutUint64(b[16:], ^uint64(0)) // and all inheriting rights
	return success
}

// fdFdstatSetFlags changes how a file is written. For other descriptors only the non-blocking flag
// is supported, and they never block anyway.
func fdFdstatSetFlags(p *Process, a []uint64) errno {
	d := p.table.get(a[0])
	if d == nil {
		return errBadFD
	}
	flags := uint16(a[1])
	if f, ok := d.(*file); ok {
		f.setFlags(flags)
		return success
	}
	if flags&^flagNonBlock != 0 {
		p.unsupported("fd_fdstat_set_flags", a[0], a[1])
	}
	return success
}

// transfer reads or writes a list of buffers, until one is not transferred completely.
func (p *Process) transfer(pieces, count uint64, do func(b []byte) (int, errno)) (total uint32, failure errno) {
	for i := uint64(0); i < uint64(uint32(count)); i++ {
		v := p.bytes(pieces+8*i, 8)
		b := p.bytes(uint64(le.Uint32(v)), uint64(le.Uint32(v[4:])))
		if len(b) == 0 && uint32(count) > 1 {
			continue
		}
		n, failure := do(b)
		total += uint32(n)
		if failure != success && total == 0 {
			return 0, failure
		}
		if failure != success || n < len(b) {
			break
		}
	}
	return total, success
}

func fdRead(p *Process, a []uint64) errno {
	r, ok := p.table.get(a[0]).(reader)
	if !ok {
		return p.wrongType(a[0])
	}
	n, failure := p.transfer(a[1], a[2], func(b []byte) (int, errno) { return r.read(p, b) })
	p.put32(a[3], n)
	return failure
}

func fdWrite(p *Process, a []uint64) errno {
	w, ok := p.table.get(a[0]).(writer)
	if !ok {
		return p.wrongType(a[0])
	}
	n, failure := p.transfer(a[1], a[2], func(b []byte) (int, errno) { return w.write(p, b) })
	p.put32(a[3], n)
	return failure
}

// wrongType returns the error for an operation that a descriptor does not support.
func (p *Process) wrongType(fd uint64) errno {
	d := p.table.get(fd)
	switch {
	case d == nil:
		return errBadFD
	case d.kind() == typeDirectory:
		return errIsDir
	}
	return errInvalid
}

// maxLine limits a line of output, in bytes; longer ones are split.
const maxLine = 64 << 10

// console splits the guest's output into lines. Standard output and error share it, like a terminal.
type console struct{ line []byte }

func (c *console) print(h Host, b []byte) {
	for len(b) > 0 {
		end := bytes.IndexByte(b, '\n')
		piece := b
		if end >= 0 {
			piece = b[:end]
		}
		piece = piece[:min(len(piece), maxLine-len(c.line))]
		c.line = append(c.line, piece...)
		b = b[len(piece):]
		if len(b) > 0 && b[0] == '\n' {
			b = b[1:]
			c.emit(h)
		} else if len(c.line) == maxLine {
			c.emit(h)
		}
	}
}

func (c *console) emit(h Host) {
	line := string(c.line)
	c.line = c.line[:0]
	h.Output(line)
}

// flush passes on an incomplete last line.
func (c *console) flush(h Host) {
	if len(c.line) > 0 {
		c.emit(h)
	}
}

// terminal is standard input, which is empty, output and error.
type terminal struct{ alwaysReady }

func (*terminal) kind() uint8   { return typeCharacter }
func (*terminal) flags() uint16 { return flagNonBlock }
func (*terminal) close()        {}

func (*terminal) read(*Process, []byte) (int, errno) { return 0, success }

func (*terminal) write(p *Process, b []byte) (int, errno) {
	p.console.print(p.host, b)
	return len(b), success
}

// maxUnread limits the unread bytes of a device. A guest that exceeds it is ended.
const maxUnread = 64 << 20

// maxMessage limits a guest's message to a device, in bytes; a longer one fails with EMSGSIZE.
const maxMessage = 16 << 20

// device is the guest's end of a message channel. Each write sends one message. A read returns at most one; if the
// buffer is too small, the next read continues it.
type device struct {
	name   string
	host   Device
	i      interest
	unread [][]byte
	first  int  // index of the first unread message
	size   int  // unread bytes
	ended  bool // by the host; nothing follows the unread messages
	closed bool // by the guest
}

func (*device) kind() uint8           { return typeDatagrams }
func (*device) flags() uint16         { return flagNonBlock }
func (d *device) canRead() bool       { return d.first < len(d.unread) || d.ended }
func (*device) canWrite() bool        { return true }
func (d *device) interest() *interest { return &d.i }

func (d *device) close() {
	d.closed = true
	d.unread = nil
	d.first = 0
	d.host.Close()
}

func (d *device) read(_ *Process, b []byte) (int, errno) {
	switch {
	case !d.canRead():
		return 0, errAgain
	case d.first == len(d.unread):
		return 0, success
	}
	message := d.unread[d.first]
	n := copy(b, message)
	d.size -= n
	if n < len(message) {
		d.unread[d.first] = message[n:]
		return n, success
	}
	d.unread[d.first] = nil
	d.first++
	if d.first == len(d.unread) {
		d.unread = d.unread[:0]
		d.first = 0
	}
	return n, success
}

func (d *device) write(_ *Process, b []byte) (int, errno) {
	if len(b) > maxMessage {
		return 0, errTooLong
	}
	d.host.Receive(append([]byte(nil), b...))
	return len(b), success
}

// deliver handles a message from the host.
func (d *device) deliver(p *Process, message []byte) {
	switch {
	case d.closed || d.ended:
		return
	case len(message) == 0:
		d.ended = true
		p.ready(d, &d.i)
		return
	}
	d.size += len(message)
	if d.size > maxUnread {
		p.fail("the guest left %d bytes of device %s unread", d.size, d.name)
		return
	}
	d.unread = append(d.unread, message)
	p.ready(d, &d.i)
}

func orreryDevice(p *Process, a []uint64) (descriptor, errno) {
	name := p.text(a[0], a[1])
	host, err := p.host.Device(name)
	if err != nil {
		return nil, errNoDevice
	}
	d := &device{name: name, host: host}
	host.Attach(func(message []byte) { d.deliver(p, message) })
	return d, success
}
