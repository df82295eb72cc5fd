package files

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/orrery-scheduler/orrery/netsim"
)

// maxJournal is how many changes may wait for a sync. Older ones become durable by themselves, as
// ext4 commits its journal every five seconds.
const maxJournal = 1024

// A journalEntry is one metadata change. Changes reach the disk completely or not at all, and in order.
type journalEntry struct {
	kind   changeKind
	dir    *node // the directory that has the name
	name   string
	toDir  *node // renamed only
	toName string
	node   *node
	from   int64 // grown only: the size before
	size   int64 // the size after
}

type changeKind uint8

const (
	linked changeKind = iota
	unlinked
	renamed
	grown   // by a write
	resized // by a truncation
)

// log adds a change to the journal and returns its number.
func (d *Disk) log(c journalEntry) uint64 {
	d.journal = append(d.journal, c)
	seq := d.committed + uint64(len(d.journal))
	if len(d.journal) > maxJournal {
		// A running sync has captured blocks as they were before later changes, so only what it
		// covers may be committed.
		oldest := d.committed + maxJournal/2
		if d.stop != nil {
			oldest = min(oldest, d.sealed)
		}
		d.commit(oldest)
	}
	return seq
}

// commit makes all changes up to a number durable.
func (d *Disk) commit(upTo uint64) {
	if upTo <= d.committed {
		return
	}
	n := upTo - d.committed
	for i := range d.journal[:n] {
		d.journal[i].apply(d.committed + 1 + uint64(i))
	}
	left := copy(d.journal, d.journal[n:])
	clear(d.journal[left:])
	d.journal = d.journal[:left]
	d.committed = upTo
}

// apply makes a change on the disk. number is its number in the journal.
func (c *journalEntry) apply(number uint64) {
	switch c.kind {
	case linked:
		c.dir.kept[c.name] = c.node
	case unlinked:
		delete(c.dir.kept, c.name)
	case renamed:
		delete(c.dir.kept, c.name)
		c.toDir.kept[c.toName] = c.node
	case grown:
		c.node.diskSize = c.size
	case resized:
		shorter := c.size < c.node.diskSize
		c.node.diskSize = c.size
		if shorter { // otherwise clip could remove blocks written after this change that reached the disk before it
			c.node.clip(number)
		}
	}
}

// clip removes from the disk everything beyond the end of a file that was truncated by the change with
// the given number. It keeps data that was written after the truncation and reached the disk first.
func (n *node) clip(number uint64) {
	first := blocks(n.diskSize)
	for index := range n.diskBlocks {
		if index >= first {
			delete(n.diskBlocks, index)
		}
	}
	if last := n.diskBlocks[first-1]; last.data != nil && last.cut < number && n.diskSize%blockSize != 0 {
		own := *last.data // the block may be shared
		clear(own[n.diskSize%blockSize:])
		n.diskBlocks[first-1] = kept{&own, last.cut}
	}
}

// PowerLoss cuts the power, with the effects described in the package comment. Open files become invalid, and running
// syncs never complete. The next boot can use the disk immediately.
func (d *Disk) PowerLoss() {
	d.stalled = false
	if d.stop != nil {
		d.stop()
	}
	d.syncing = nil
	d.waiting = nil
	d.inFlight = nil
	d.stop = nil
	d.keepJournalPrefix()
	alive := d.reachable()
	d.keepBlocks(alive)
	d.nodes = len(alive) - 1
	d.used = 0
	for _, n := range alive {
		n.boot()
		d.used += int64(len(n.pages))
	}
	d.life++
}

// keepJournalPrefix randomly decides how much of the journal is on the disk. If the next change is the
// growth of a file, the file may have grown partially, to any block boundary.
func (d *Disk) keepJournalPrefix() {
	d.commit(d.committed + netsim.Below(d.chance, uint64(len(d.journal)+1)))
	if len(d.journal) > 0 && d.journal[0].kind == grown {
		c := d.journal[0]
		first, steps := c.from/blockSize, (c.size-1)/blockSize-c.from/blockSize
		if step := int64(netsim.Below(d.chance, uint64(steps+1))); step > 0 {
			c.node.diskSize = (first + step) * blockSize
		}
	}
	clear(d.journal)
	d.journal = d.journal[:0]
}

// reachable returns the nodes that have a name on the disk, by number.
func (d *Disk) reachable() []*node {
	d.root.parent = d.root
	all := []*node{d.root}
	for i := 0; i < len(all); i++ {
		for _, child := range all[i].kept {
			child.parent = all[i]
			all = append(all, child)
		}
	}
	slices.SortFunc(all, func(a, b *node) int { return cmp.Compare(a.number, b.number) })
	return all
}

// keepBlocks randomly decides which dirty blocks are on the disk. One of them may be torn.
func (d *Disk) keepBlocks(alive []*node) {
	var dirty []capture
	for _, n := range alive {
		slices.Sort(n.dirty)
		for _, index := range n.dirty {
			if p := n.pages[index]; p.born <= d.committed {
				dirty = append(dirty, capture{n, index, p, kept{p.data, n.cut}})
			}
		}
	}
	if len(dirty) == 0 {
		return
	}
	torn := netsim.Below(d.chance, 2*uint64(len(dirty))) // half the time, none
	share := uint32(netsim.Below(d.chance, netsim.Million+1))
	for i, c := range dirty {
		switch keep := netsim.PPM(d.chance, share); {
		case uint64(i) == torn:
			c.node.diskBlocks[c.index] = kept{data: d.tear(c.node.diskBlocks[c.index].data, c.data)}
		case keep:
			c.node.diskBlocks[c.index] = c.kept
		}
	}
}

// tear returns a block of which only the first or only the last sectors were written.
func (d *Disk) tear(old, new *block) *block {
	var head, tail block
	if new != nil {
		head = *new
	}
	if old != nil {
		tail = *old
	}
	if netsim.PPM(d.chance, netsim.Million/2) {
		head, tail = tail, head
	}
	at := sectorSize * (1 + netsim.Below(d.chance, blockSize/sectorSize-1))
	copy(head[at:], tail[at:])
	return &head
}

// boot resets a node to what is on the disk.
func (n *node) boot() {
	n.open = 0
	n.covers = 0
	n.orphaned = false
	if n.kind == Directory {
		n.names = maps.Clone(n.kept)
		return
	}
	n.clip(math.MaxUint64)
	n.size = n.diskSize
	n.cut = 0
	n.dirty = nil
	n.pages = make(map[int64]*page, len(n.diskBlocks))
	for index, k := range n.diskBlocks {
		n.pages[index] = &page{data: k.data, shared: true}
		n.diskBlocks[index] = kept{data: k.data} // numbers of lost truncations are used again, so cut would mislead
	}
}
