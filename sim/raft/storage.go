package raft

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/sim/disk"
)

// What a server keeps on its disk, by key:
//
//	raft/vote                  the term, and the candidate voted for
//	raft/copied                the index of a snapshot from another server, until it is confirmed
//	raft/log/INDEX             an entry: its term, the term of the entry before, its data
//	raft/snap/ID/PIECE         a part of a snapshot
//	raft/snap/ID/head          its metadata; written after all parts
//
// Numbers in keys have 16 hexadecimal digits, so that keys sort as numbers do.
const (
	voteKey    = "raft/vote"
	copiedKey  = "raft/copied"
	logPrefix  = "raft/log/"
	snapPrefix = "raft/snap/"
	headName   = "head"
)

func numberedKey(prefix string, n uint64) string {
	const digits = "0123456789abcdef"
	var b [40]byte
	key := append(b[:0], prefix...)
	for shift := 60; shift >= 0; shift -= 4 {
		key = append(key, digits[n>>shift&15])
	}
	return string(key)
}

func logKey(index uint64) string { return numberedKey(logPrefix, index) }

func pieceKey(id, piece uint64) string { return numberedKey(numberedKey(snapPrefix, id)+"/", piece) }

func headKey(id uint64) string { return numberedKey(snapPrefix, id) + "/" + headName }

// writer writes records to disk in batches, one at a time. Records collected during a write go into the next batch. So
// after a power loss, the disk has a prefix of what was written, plus any part of the last batch.
type writer struct {
	collected []disk.Record
	writing   []disk.Record
	batch     uint64 // number of the batch being collected, from 1
	durable   uint64 // all batches up to this one are on disk
	voteBatch uint64 // the batch with the latest vote or term
	stable    uint64 // the log is on disk up to here
	writingTo uint64 // value of stable once the current batch is durable
	handed    uint64 // entries up to here were passed to the disk
	failed    bool   // the last write failed
	waiting   []waiter

	began time.Duration // when the current batch was passed to the disk
}

// waiter is a function to call when a batch is durable.
type waiter struct {
	batch uint64
	do    func()
}

func (w *writer) put(key string, value []byte) {
	w.collected = append(w.collected, disk.Record{Key: key, Value: value})
}

func (w *writer) delete(key string) {
	w.collected = append(w.collected, disk.Record{Key: key, Delete: true})
}

// newest returns the batch of the latest record.
func (w *writer) newest() uint64 {
	if len(w.collected) > 0 {
		return w.batch
	}
	return w.batch - 1
}

// forget adjusts the state after the log was truncated before index.
func (w *writer) forget(index uint64) {
	w.stable = min(w.stable, index-1)
	w.writingTo = min(w.writingTo, index-1)
	w.handed = min(w.handed, index-1)
}

// pending reports whether some records are not on disk yet.
func (n *Node) pending() bool {
	return n.disk.newest() > n.disk.durable && !n.cfg.broken.deliverUnpersisted
}

// whenDurable calls do once everything written so far is on disk, immediately if it already is.
func (n *Node) whenDurable(do func()) {
	if n.pending() {
		n.disk.waiting = append(n.disk.waiting, waiter{n.disk.newest(), do})
		return
	}
	do()
}

// flush writes the collected records unless a write is in progress.
func (n *Node) flush() {
	w := &n.disk
	if n.cfg.broken.deliverUnpersisted {
		w.stable = n.log.last()
	}
	if len(w.collected) == 0 || len(w.writing) > 0 {
		return
	}
	w.writing = w.collected
	w.collected = nil
	w.writingTo = n.log.last()
	w.handed = w.writingTo
	w.began = n.host.Now()
	w.batch++
	n.host.Write(w.writing, n.wrote)
}

// wrote handles the result of a write. A failed batch is written again completely.
func (n *Node) wrote(err string) {
	w := &n.disk
	if err != "" {
		w.failed = true
		n.note(Event{Kind: DiskFailed, Text: err})
		if n.role == leader && len(n.peers) > 0 {
			n.send(n.successor(), &message{kind: timeoutNow, term: n.term})
		}
		n.stepDown("its disk fails")
		n.host.After(n.cfg.RetryWriteAfter, n.writeAgain)
		n.settle()
		return
	}
	w.failed = false
	w.writing = nil
	w.durable = w.batch - 1
	w.stable = max(w.stable, w.writingTo)
	for len(w.waiting) > 0 && w.waiting[0].batch <= w.durable {
		do := w.waiting[0].do
		w.waiting = w.waiting[1:]
		do()
	}
	if n.role == leader && n.diskIsSlow() {
		n.host.Probe(probeDiskSlow)
		n.TransferLeadership()
	}
	n.settle()
}

func (n *Node) writeAgain() {
	n.host.Probe(probeWriteRetried)
	n.host.Write(n.disk.writing, n.wrote)
}

func (n *Node) writeVote() {
	n.disk.put(voteKey, append(binary.AppendUvarint(nil, n.term), n.vote...))
	n.disk.voteBatch = n.disk.batch
}

// append adds an entry to the log and to the current batch. It copies data.
func (n *Node) append(term uint64, data []byte) {
	value := make([]byte, 0, 2*binary.MaxVarintLen64+len(data))
	value = binary.AppendUvarint(value, term)
	value = binary.AppendUvarint(value, n.log.lastTerm())
	head := len(value)
	value = append(value, data...)
	n.log.entries = append(n.log.entries, entry{term, value[head:]})
	n.disk.put(logKey(n.log.last()), value)
}

// truncate removes index and everything after it.
func (n *Node) truncate(index uint64) {
	for i := index; i <= n.log.last(); i++ {
		n.disk.delete(logKey(i))
	}
	n.log.truncate(index)
	n.disk.forget(index)
}

// compact removes entries covered by the snapshot, except the trailing ones.
func (n *Node) compact(index uint64) {
	if index < n.log.base+n.cfg.TrailingEntries+1 {
		return
	}
	to := index - n.cfg.TrailingEntries
	for i := n.log.base + 1; i <= to; i++ {
		n.disk.delete(logKey(i))
	}
	n.log.compact(to)
}

// recover reads the disk. A power loss may have torn unconfirmed records, and a failed write may have left some of its
// records. Inconsistent records are deleted, so that they cannot come back later.
//
// The rest is written again and counts as durable only after that, because the previous run may have ended before it
// learned that a write had failed.
func (n *Node) recover(records []disk.Record) {
	logged := map[uint64]*diskEntry{} // never iterated over
	var indexes []uint64
	kept := snapshotRecords{}
	for _, r := range records {
		switch {
		case r.Key == voteKey:
			n.recoverVote(r.Value)
		case r.Key == copiedKey:
			n.copied, _ = binary.Uvarint(r.Value)
		case strings.HasPrefix(r.Key, logPrefix):
			index, ok := numberIn(strings.TrimPrefix(r.Key, logPrefix))
			e := decodeEntry(r.Value)
			if !ok || e == nil {
				n.disk.delete(r.Key)
				continue
			}
			logged[index] = e
			indexes = append(indexes, index)
		case strings.HasPrefix(r.Key, snapPrefix):
			kept.add(r)
		}
	}
	n.recoverSnapshot(&kept)
	n.recoverLog(logged)
	// The vote may be older than the log. The server cannot have voted in the log's term, because it would have made
	// that durable first.
	if last := n.log.lastTerm(); last > n.term {
		n.host.Probe(probeVoteOlder)
		n.term = last
		n.vote = ""
	}
	n.rewrite(logged)
	n.dropStrays(indexes)
}

func (n *Node) recoverVote(value []byte) {
	term, size := binary.Uvarint(value)
	if size > 0 {
		n.term = term
		n.vote = string(value[size:])
	}
}

// recoverLog builds the log around the snapshot: back to the earliest entry on the disk, and
// forward as long as each entry follows the previous one.
func (n *Node) recoverLog(logged map[uint64]*diskEntry) {
	if n.snap != nil {
		n.log.reset(n.snap.index, n.snap.term)
	}
	n.commit = n.log.base
	first, term := n.log.base, n.log.baseTerm
	for e := logged[first]; e != nil && e.term == term && first > 0; e = logged[first] {
		first, term = first-1, e.before
	}
	n.log.reset(first, term)
	for e := logged[first+1]; e != nil && e.before == n.log.lastTerm(); e = logged[n.log.last()+1] {
		n.log.entries = append(n.log.entries, entry{e.term, e.data})
	}
}

func (n *Node) rewrite(logged map[uint64]*diskEntry) {
	if n.term > 0 {
		n.writeVote()
	}
	if n.copied != 0 {
		n.writeCopied(n.copied)
	}
	if s := n.snap; s != nil {
		for i, data := range s.parts {
			n.disk.put(pieceKey(s.id, uint64(i)), data)
		}
		n.writeHead(s)
		s.parts = nil
	}
	for index := n.log.base + 1; index <= n.log.last(); index++ {
		n.disk.put(logKey(index), logged[index].value)
	}
}

// dropStrays deletes records that belong neither to the log nor to its snapshot. Those after the end of the log are
// deleted immediately, before new entries use their keys. The others are deleted once the snapshot is durable,
// because they would be needed if it were lost.
func (n *Node) dropStrays(indexes []uint64) {
	dropped := false
	for _, index := range slices.Backward(indexes) {
		if index > n.log.last() {
			n.disk.delete(logKey(index))
			dropped = true
		}
	}
	if dropped {
		n.host.Probe(probeTailDropped)
		n.note(Event{Kind: TailDropped, Index: n.log.last()})
	}
	n.whenDurable(n.sweep)
}

// sweep deletes all unneeded records. It looks at the disk again, because writes of the previous run may
// have finished since the boot, and a failed delete may have left records that the boot did not see.
func (n *Node) sweep() {
	for _, r := range n.host.Records() {
		if !n.owns(r.Key) {
			n.disk.delete(r.Key)
		}
	}
}

// owns reports whether a record belongs to the vote, the log, or a snapshot that is kept, being
// taken or being received.
func (n *Node) owns(key string) bool {
	if rest, ok := strings.CutPrefix(key, logPrefix); ok {
		index, valid := numberIn(rest)
		return valid && index > n.log.base && index <= n.log.last()
	}
	if rest, ok := strings.CutPrefix(key, snapPrefix); ok {
		id, _, _ := strings.Cut(rest, "/")
		number, valid := numberIn(id)
		return valid &&
			slices.ContainsFunc([]*snapshot{n.snap, n.taking, n.incoming, n.adopting}, func(s *snapshot) bool {
				return s != nil && s.id == number
			})
	}
	return key == voteKey || (key == copiedKey && n.copied != 0)
}

// recoverSnapshot finds the newest complete snapshot.
func (n *Node) recoverSnapshot(kept *snapshotRecords) {
	for i := range kept.groups {
		b := &kept.groups[i]
		n.lastID = max(n.lastID, b.id)
		s := b.open()
		if s == nil {
			n.host.Probe(probeSnapshotUnreadable)
		} else if n.snap == nil || s.index > n.snap.index {
			n.snap = s
		}
	}
}

// diskEntry is an entry on the disk, with the term of the previous entry.
type diskEntry struct {
	term, before uint64
	data         []byte
	value        []byte // the whole record
}

func decodeEntry(value []byte) *diskEntry {
	term, a := binary.Uvarint(value)
	if a <= 0 {
		return nil
	}
	before, b := binary.Uvarint(value[a:])
	if b <= 0 || before > term {
		return nil
	}
	return &diskEntry{term, before, value[a+b:], value}
}

// snapshotRecords groups the records of snapshots. They must be added in key order.
type snapshotRecords struct {
	groups []recordGroup
}

// recordGroup holds the records of one snapshot.
type recordGroup struct {
	id     uint64
	head   []byte
	pieces map[uint64][]byte // never iterated over
}

func (s *snapshotRecords) add(r disk.Record) {
	id, name, ok := strings.Cut(strings.TrimPrefix(r.Key, snapPrefix), "/")
	number, valid := numberIn(id)
	if !ok || !valid {
		return
	}
	if len(s.groups) == 0 || s.groups[len(s.groups)-1].id != number {
		s.groups = append(s.groups, recordGroup{id: number, pieces: map[uint64][]byte{}})
	}
	b := &s.groups[len(s.groups)-1]
	if name == headName {
		b.head = r.Value
	} else if piece, ok := numberIn(name); ok {
		b.pieces[piece] = r.Value
	}
}

// open returns the snapshot, or nil if a part is missing or does not belong to it.
func (b *recordGroup) open() *snapshot {
	s, r := &snapshot{id: b.id}, reader{rest: b.head}
	s.index = r.number()
	s.term = r.number()
	s.pieces = r.number()
	size := r.number()
	s.sum = r.number()
	if r.err != nil {
		return nil
	}
	for i := range s.pieces {
		part, ok := b.pieces[i]
		if !ok {
			return nil
		}
		s.data = append(s.data, part...)
		s.parts = append(s.parts, part)
	}
	if uint64(len(s.data)) != size || checksum(s.data) != s.sum {
		return nil
	}
	return s
}

func numberIn(key string) (uint64, bool) {
	v, err := strconv.ParseUint(key, 16, 64)
	return v, err == nil && len(key) == 16
}
