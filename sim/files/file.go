package files

import (
	"slices"

	"github.com/orrery-scheduler/orrery/netsim"
)

// File is an open file or directory. After Close or a power loss, all its methods return
// BadHandle.
type File struct {
	disk    *Disk
	node    *node
	flags   Flags
	life    uint64
	closed  bool
	listing []Entry // the snapshot that Entries returns
}

// Flags returns the flags that the file was opened with.
func (f *File) Flags() Flags { return f.flags }

// use returns an error unless the file is open with the needed flags.
func (f *File) use(need Flags) error {
	switch {
	case f.closed || f.life != f.disk.life:
		return BadHandle
	case need&^f.flags != 0:
		return BadHandle
	case need != 0 && f.node.kind == Directory:
		return IsDir
	}
	return nil
}

// ReadAt reads from offset, which must not be negative. Like any io.ReaderAt, it returns
// io.EOF if it reads less than requested.
func (f *File) ReadAt(b []byte, offset int64) (int, error) {
	if offset < 0 {
		return 0, Invalid
	}
	if err := f.use(Read); err != nil {
		return 0, err
	}
	return f.node.read(b, offset)
}

// WriteAt writes at offset, or at the end if the file was opened with AtEnd. n is the
// number of bytes written even if there is an error, as the disk may fill up halfway. A gap
// between the end and offset becomes a hole of zeros. Errors: BadHandle, IsDir, NoSpace,
// TooBig; Invalid for a negative offset.
func (f *File) WriteAt(b []byte, offset int64) (n int, err error) {
	if offset < 0 {
		return 0, Invalid
	}
	if err := f.use(Write); err != nil {
		return 0, err
	}
	if f.flags&AtEnd != 0 {
		offset = f.node.size
	}
	if offset > MaxSize-int64(len(b)) {
		return 0, TooBig
	}
	return f.disk.write(f.node, b, offset)
}

// Append is like WriteAt at the end of the file.
func (f *File) Append(b []byte) (n int, err error) { return f.WriteAt(b, f.node.size) }

// Truncate sets the size of a file. If it grows, the new part is zeros that use no space.
// Errors: BadHandle, IsDir, TooBig; Invalid for a negative size.
func (f *File) Truncate(size int64) error {
	if err := f.use(Write); err != nil {
		return err
	}
	switch {
	case size < 0:
		return Invalid
	case size > MaxSize:
		return TooBig
	}
	f.disk.resize(f.node, size)
	return nil
}

// Allocate reserves space for length bytes from offset and extends the file to include
// them. It does all or nothing. Errors: BadHandle, IsDir, NoSpace, TooBig; Invalid for a
// negative offset or a length below one.
func (f *File) Allocate(offset, length int64) error {
	if err := f.use(Write); err != nil {
		return err
	}
	switch {
	case offset < 0 || length <= 0:
		return Invalid
	case length > MaxSize || offset > MaxSize-length:
		return TooBig
	}
	return f.disk.allocate(f.node, offset, length)
}

// Size returns the size in bytes. Errors: BadHandle.
func (f *File) Size() (int64, error) {
	if err := f.use(0); err != nil {
		return 0, err
	}
	return f.node.size, nil
}

// Stat describes the file. Errors: BadHandle.
func (f *File) Stat() (Stat, error) {
	if err := f.use(0); err != nil {
		return Stat{}, err
	}
	return f.node.stat(), nil
}

// SetTimes sets the times in Stat. Errors: BadHandle.
func (f *File) SetTimes(times Times) error {
	if err := f.use(0); err != nil {
		return err
	}
	f.node.times = times
	return nil
}

// Entries returns the entries of a directory by name, without the first skip ones. With
// skip 0 it reads the directory; later calls continue in that snapshot, so that positions
// do not change when files are created or removed. Callers must not change the result.
// Errors: BadHandle, NotDir.
func (f *File) Entries(skip uint64) ([]Entry, error) {
	if err := f.use(0); err != nil {
		return nil, err
	}
	if f.node.kind != Directory {
		return nil, NotDir
	}
	if skip == 0 || f.listing == nil {
		f.listing = f.node.list()
	}
	return f.listing[min(skip, uint64(len(f.listing))):], nil
}

// Sync makes everything written so far durable: for a file its bytes, size and original name; for a directory its
// entries and its own name. done is called once, with nil, IO or BadHandle, from the host's timer and never from
// within a call of this package. It is not called after a power loss. Writes are included if they happen before the
// disk starts the sync. The file may be closed in the meantime.
func (f *File) Sync(done func(error)) {
	if err := f.use(0); err != nil {
		f.disk.host.After(0, func() { done(err) })
		return
	}
	f.disk.enqueue(request{f.node, done})
}

// Close closes the file. If it was removed, its space becomes free. Errors: BadHandle.
func (f *File) Close() error {
	if err := f.use(0); err != nil {
		return err
	}
	f.closed = true
	f.node.open--
	f.disk.release(f.node)
	return nil
}

// request is a call of Sync.
type request struct {
	node *node
	done func(error)
}

// capture is a block as it was when a sync started.
type capture struct {
	node  *node
	index int64
	page  *page
	kept
}

// DuringNextSync calls f halfway through the next sync, the worst time for a power loss. A
// later call replaces one that has not happened yet.
func (d *Disk) DuringNextSync(f func()) { d.during = f }

func (d *Disk) enqueue(r request) {
	d.waiting = append(d.waiting, r)
	if d.stop == nil {
		d.begin()
	}
}

// begin starts a sync for all waiting requests.
func (d *Disk) begin() {
	d.syncing, d.waiting = d.waiting, d.syncing[:0]
	d.sealed = d.committed
	for i, r := range d.syncing {
		d.sealed = max(d.sealed, r.node.covers)
		if !slices.ContainsFunc(d.syncing[:i], func(o request) bool { return o.node == r.node }) {
			d.capture(r.node)
		}
	}
	took := netsim.Between(d.chance, d.config.Sync.Lo, d.config.Sync.Hi)
	slow := netsim.Between(d.chance, d.config.Slow.Lo, d.config.Slow.Hi)
	if netsim.PPM(d.chance, d.config.SlowPPM) {
		took = slow
	}
	d.stop = d.host.After(took, d.finish)
	if d.during != nil {
		d.host.After(took/2, d.during)
		d.during = nil
	}
}

func (d *Disk) capture(n *node) {
	for _, index := range n.dirty {
		p := n.pages[index]
		p.shared = true
		d.inFlight = append(d.inFlight, capture{n, index, p, kept{p.data, n.cut}})
	}
}

// finish ends a sync. It starts the next one before it reports this one, so that new
// requests have to wait.
func (d *Disk) finish() {
	if d.config.Hangs {
		d.stalled = true
		return
	}
	finished := d.syncing
	var failure error
	switch broken := netsim.PPM(d.chance, d.config.FailPPM); {
	case broken:
		failure = IO
		d.fail()
	case !d.config.Lies:
		d.succeed()
	}
	clear(d.inFlight)
	d.syncing = nil
	d.inFlight = d.inFlight[:0]
	d.stop = nil
	if len(d.waiting) > 0 {
		d.begin()
	}
	for _, r := range finished {
		r.done(failure)
	}
}

func (d *Disk) succeed() {
	d.commit(d.sealed)
	for _, c := range d.inFlight {
		c.node.diskBlocks[c.index] = c.kept
	}
	d.markClean()
}

// fail ends a failed sync: each block either reaches the disk or stays only in memory,
// marked clean. The journal does not change.
func (d *Disk) fail() {
	for _, c := range d.inFlight {
		if netsim.PPM(d.chance, netsim.Million/2) && c.page.born <= d.committed {
			c.node.diskBlocks[c.index] = c.kept
		}
	}
	d.markClean()
}

// markClean marks the written pages as clean, unless they have changed since.
func (d *Disk) markClean() {
	for _, c := range d.inFlight {
		if c.page.data == c.data {
			c.page.dirty = false
		}
	}
	for _, r := range d.syncing {
		r.node.dirty = slices.DeleteFunc(r.node.dirty, func(index int64) bool { return !r.node.pages[index].dirty })
	}
}
