package files

import (
	"bytes"
	"io"
	"slices"

	"github.com/orrery-scheduler/orrery/netsim"
)

const (
	blockSize  = 4096 // as in ext4 and the page cache
	sectorSize = 512  // a disk writes a sector completely or not at all

	// MaxSize is the size of the largest file, in bytes, as in ext4.
	MaxSize = 16 << 40

	// earlyPPM is the probability, in parts per million, that a dirty block reaches the disk before it is changed
	// again. Linux may write blocks back at any time.
	earlyPPM = 10_000
)

// Kind is the type of a directory entry. The zero value is a file.
type Kind uint8

const (
	Regular   Kind = iota // a file
	Directory             // a directory
)

// Times are set only by callers, in their own units. They survive a power loss.
type Times struct {
	Accessed uint64
	Modified uint64
}

// Stat describes a file or directory.
type Stat struct {
	Kind   Kind
	Number uint64 // unique and never reused; 0 for the root
	Size   int64  // in bytes; 0 for directories
	Times  Times
}

type block [blockSize]byte

var zeros block

// page is one block of a file as readers see it. A page shared with the disk or a running sync is
// copied before it changes.
type page struct {
	data *block // nil: zeros

	// The last truncation before the page was created; the disk cannot have the page until that is committed.
	born uint64

	dirty  bool // is in the node's list of dirty pages
	shared bool // data is also used by the disk or a sync
}

// kept is a block on the disk.
type kept struct {
	data *block // nil: zeros
	cut  uint64 // the last truncation of the file before the block was written, which the block already reflects
}

// node is a file or directory, both as readers see it and as it is on the disk.
type node struct {
	number   uint64
	kind     Kind
	times    Times
	open     int
	orphaned bool
	covers   uint64 // the last change that a sync of this node makes durable

	// For directories.
	parent *node
	names  map[string]*node
	kept   map[string]*node // on the disk

	// For files.
	size       int64
	diskSize   int64 // on the disk
	pages      map[int64]*page
	diskBlocks map[int64]kept // on the disk; may reach beyond diskSize
	dirty      []int64        // pages that the next sync must write, in any order
	cut        uint64         // the last truncation that removed pages
}

func newNode(number uint64, kind Kind) *node {
	n := &node{number: number, kind: kind}
	if kind == Directory {
		n.names, n.kept = map[string]*node{}, map[string]*node{}
	} else {
		n.pages = map[int64]*page{}
		n.diskBlocks = map[int64]kept{}
	}
	return n
}

func (n *node) stat() Stat {
	return Stat{Kind: n.kind, Number: n.number, Size: n.size, Times: n.times}
}

// within reports whether a directory is other or below it.
func (n *node) within(other *node) bool {
	for ; n != n.parent; n = n.parent {
		if n == other {
			return true
		}
	}
	return n == other
}

// read fills b from offset.
func (n *node) read(b []byte, offset int64) (int, error) {
	if offset >= n.size {
		return 0, io.EOF
	}
	var err error
	if left := n.size - offset; int64(len(b)) > left {
		b, err = b[:left], io.EOF
	}
	for done := 0; done < len(b); {
		at := offset + int64(done)
		from := zeros[:]
		if p := n.pages[at/blockSize]; p != nil && p.data != nil {
			from = p.data[:]
		}
		done += copy(b[done:], from[at%blockSize:])
	}
	return len(b), err
}

// write writes b at offset. If the disk fills up, it writes the first part.
func (d *Disk) write(n *node, b []byte, offset int64) (written int, err error) {
	for written < len(b) {
		at := offset + int64(written)
		part := b[written:min(len(b), written+int(blockSize-at%blockSize))]
		p := n.pages[at/blockSize]
		if p == nil {
			if p = d.addPage(n, at/blockSize); p == nil {
				err = NoSpace
				break
			}
		} else if p.dirty {
			d.writeEarly(n, at/blockSize, p)
		}
		p.put(part, int(at%blockSize))
		n.markDirty(at/blockSize, p)
		written += len(part)
	}
	if end := offset + int64(written); written > 0 && end > n.size {
		d.grow(n, end)
	}
	return written, err
}

// addPage adds a block of zeros to a file. It returns nil if the disk is full.
func (d *Disk) addPage(n *node, index int64) *page {
	if d.config.Full || d.used >= d.space {
		return nil
	}
	d.used++
	p := &page{born: n.cut}
	n.pages[index] = p
	return p
}

// writeEarly sometimes writes a block to the disk before a sync asks for it.
func (d *Disk) writeEarly(n *node, index int64, p *page) {
	if netsim.PPM(d.chance, earlyPPM) && !p.shared && p.born <= d.committed {
		n.diskBlocks[index] = kept{p.data, n.cut}
		p.shared = true
	}
}

// put changes part of a page. Pages of zeros use no memory.
func (p *page) put(part []byte, at int) {
	whole := len(part) == blockSize
	if (p.data == nil || whole) && bytes.Equal(part, zeros[:len(part)]) {
		p.data = nil
		p.shared = false
		return
	}
	if p.data == nil || p.shared {
		own := new(block)
		if p.data != nil && !whole {
			*own = *p.data
		}
		p.data = own
		p.shared = false
	}
	copy(p.data[at:], part)
}

// markDirty marks a page as not yet on the disk.
func (n *node) markDirty(index int64, p *page) {
	if !p.dirty {
		p.dirty = true
		n.dirty = append(n.dirty, index)
	}
}

// grow records that a write has extended a file. Until the next sync begins, further growth is part
// of the same change.
func (d *Disk) grow(n *node, size int64) {
	last := len(d.journal) - 1
	if last >= 0 && d.journal[last].kind == grown && d.journal[last].node == n && n.covers > d.sealed {
		d.journal[last].size = size
	} else {
		n.covers = d.log(journalEntry{kind: grown, node: n, from: n.size, size: size})
	}
	n.size = size
}

// resize truncates a file, or extends it with a hole.
func (d *Disk) resize(n *node, size int64) {
	if size == n.size {
		return
	}
	n.covers = d.log(journalEntry{kind: resized, node: n, size: size})
	if size < n.size {
		n.cut = n.covers
		d.cutPages(n, size)
	}
	n.size = size
}

// cutPages removes the content of a file beyond size.
func (d *Disk) cutPages(n *node, size int64) {
	first := blocks(size)
	for index := range n.pages {
		if index >= first {
			delete(n.pages, index)
			d.used--
		}
	}
	n.dirty = slices.DeleteFunc(n.dirty, func(index int64) bool { return index >= first })
	if p := n.pages[first-1]; p != nil && p.data != nil && size%blockSize != 0 {
		p.put(zeros[size%blockSize:], int(size%blockSize))
		n.markDirty(first-1, p)
	}
}

// blocks returns the number of blocks needed for size bytes.
func blocks(size int64) int64 { return (size + blockSize - 1) / blockSize }

// allocate adds the missing blocks of a range, and extends the file to include it. It does all or nothing.
func (d *Disk) allocate(n *node, offset, length int64) error {
	first, end := offset/blockSize, blocks(offset+length)
	if end-first > d.space {
		return NoSpace
	}
	missing := int64(0)
	for index := first; index < end; index++ {
		if n.pages[index] == nil {
			missing++
		}
	}
	if missing > 0 && (d.config.Full || missing > d.space-d.used) {
		return NoSpace
	}
	for index := first; index < end; index++ {
		if n.pages[index] == nil {
			n.markDirty(index, d.addPage(n, index))
		}
	}
	if end := offset + length; end > n.size {
		d.resize(n, end)
	}
	return nil
}
