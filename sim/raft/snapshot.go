package raft

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/orrery-scheduler/orrery/store"
)

// castagnoli has hardware support on amd64 and arm64.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checksum detects a snapshot that was assembled from parts of two. The checksums of frames and records cannot.
func checksum(data []byte) uint64 { return uint64(crc32.Checksum(data, castagnoli)) }

// snapshot is the state after the entry at index, as written by the Store.
type snapshot struct {
	id          uint64 // identifies it on this server; later ones have greater ids
	index, term uint64
	data        []byte
	pieces      uint64   // on the disk
	parts       [][]byte // as read from the disk, until they are written again

	sum uint64 // checksum of data

	size  uint64 // of the complete snapshot, while it is being received
	whole bool   // completely received, and being written to disk
}

// wantSnapshot asks the Store for a snapshot when enough entries were applied since the last one,
// and sometimes earlier.
func (n *Node) wantSnapshot() {
	if n.taking != nil || n.restoring != 0 {
		return
	}
	since := n.applied - min(n.applied, n.snapshotIndex())
	if since < n.cfg.SnapshotEvery {
		// One chance for every eighth of the way: often enough to hit whatever a snapshot may
		// interrupt, but not all the time.
		if since == 0 || n.applied < n.askedAt+max(1, n.cfg.SnapshotEvery/8) {
			return
		}
		n.askedAt = n.applied
		if !n.host.Chance("raft/early-snapshot") {
			return
		}
	}
	n.lastID++
	n.taking = &snapshot{id: n.lastID}
	n.note(Event{Kind: SnapshotBegun, Index: n.applied})
	n.deliver(store.SnapshotWanted{ID: n.lastID})
}

// snapshotIndex returns the index of the newest snapshot, or 0.
func (n *Node) snapshotIndex() uint64 {
	if n.snap == nil {
		return 0
	}
	return n.snap.index
}

// SnapshotChunk implements [store.Log]. It requests the next chunk once this one is on disk.
func (n *Node) SnapshotChunk(id, index uint64, chunk []byte, last bool) {
	s := n.taking
	if s == nil || s.id != id {
		return
	}
	if index > n.delivered || (s.pieces > 0 && s.index != index) {
		panic(fmt.Sprintf(
			"raft: %s got a chunk at index %d of a snapshot that started at %d, with %d entries delivered",
			n.cfg.Self, index, s.index, n.delivered,
		))
	}
	s.index = index
	n.writePiece(s, chunk)
	switch {
	case last:
		n.finish(s)
	case n.host.Chance("raft/abandon-snapshot"):
		n.abandon()
	default:
		n.whenDurable(func() {
			if n.taking == s {
				n.deliver(store.NextChunk{ID: id})
			}
		})
	}
	n.settle()
}

// writePiece adds a piece to s, in memory and on the disk.
func (n *Node) writePiece(s *snapshot, data []byte) {
	s.data = append(s.data, data...)
	n.disk.put(pieceKey(s.id, s.pieces), bytes.Clone(data))
	s.pieces++
}

// writeHead writes the head of s, which marks it as complete.
func (n *Node) writeHead(s *snapshot) {
	s.sum = checksum(s.data)
	var b []byte
	for _, v := range [...]uint64{s.index, s.term, s.pieces, uint64(len(s.data)), s.sum} {
		b = binary.AppendUvarint(b, v)
	}
	n.disk.put(headKey(s.id), b)
}

// finish makes a completely taken snapshot the newest one. Installing a newer one would have ended this one.
func (n *Node) finish(s *snapshot) {
	term, known := n.log.term(s.index)
	if !known {
		panic(fmt.Sprintf("raft: %s got a snapshot at %d, but its log starts at %d", n.cfg.Self, s.index, n.log.base+1))
	}
	s.term = term
	n.writeHead(s)
	n.whenDurable(func() {
		if n.taking == s {
			n.taking = nil
			n.replaceBy(s)
			n.note(Event{Kind: SnapshotTaken, Index: s.index})
		}
	})
}

// abandon drops the snapshot being taken, if there is one.
func (n *Node) abandon() {
	if s := n.taking; s != nil {
		n.note(Event{Kind: SnapshotAbandoned, Index: s.index})
		n.deletePieces(s)
		n.taking = nil
	}
}

func (n *Node) deletePieces(s *snapshot) {
	n.disk.delete(headKey(s.id))
	for i := range s.pieces {
		n.disk.delete(pieceKey(s.id, i))
	}
}

// replaceBy makes s, which is on disk, the newest snapshot. It deletes the previous one and the
// entries that s covers.
func (n *Node) replaceBy(s *snapshot) {
	if n.snap != nil {
		n.deletePieces(n.snap)
	}
	n.snap = s
	n.compact(s.index)
}

// restore passes the newest snapshot to the Store. Entries wait until the Store has read it.
func (n *Node) restore() {
	s := n.snap
	n.delivered = s.index
	n.restoring = s.id
	n.deliver(store.Restore{ID: s.id, Index: s.index, Term: s.term, From: bytes.NewReader(s.data)})
}

// Restored implements [store.Log]. It panics if the Store could not read the snapshot, because the
// server then has no state to continue with.
func (n *Node) Restored(id uint64, err error) {
	if err != nil {
		panic(fmt.Sprintf("raft: %s cannot restore snapshot %d: %v", n.cfg.Self, id, err))
	}
	if id != n.restoring {
		return // there is a newer one
	}
	n.restoring = 0
	n.applied = max(n.applied, n.delivered)
	n.settle()
}

// The rest of this file sends a snapshot to a follower whose next entry is no longer in the leader's log: piece by
// piece, each requested by the answer to the previous one.

func (n *Node) beginCatchUp(p *peer) {
	n.host.Probe(probeSnapshotSent)
	p.mode = catchUp
	p.sending = n.snap
	p.has = 0
	p.inflight = p.inflight[:0]
	n.sendPiece(p)
}

func (n *Node) sendPiece(p *peer) {
	s := p.sending
	p.sentAt = n.host.Now()
	if n.withheld {
		return
	}
	size := uint64(len(s.data))
	n.send(p, &message{
		kind: piece, term: n.term, index: s.index, logTerm: s.term, offset: p.has, size: size,
		sum: s.sum, data: s.data[p.has:min(p.has+uint64(n.cfg.PieceBytes), size)],
	})
}

// onPieceAnswer continues from the follower's position. A duplicated answer changes nothing. If the follower has less
// than before, it has restarted; the next piece is then sent when the heartbeat notices that there is no progress.
func (n *Node) onPieceAnswer(p *peer, m *message) {
	if n.role != leader || m.term != n.term || p.mode != catchUp || m.index != p.sending.index {
		return
	}
	size := uint64(len(p.sending.data))
	switch {
	case m.yes:
		p.match = max(p.match, m.index)
		p.mode = replicate
		p.next = p.match + 1
		p.sending = nil
		n.maybeTimeoutNow()
	case m.offset > p.has && m.offset <= size:
		p.has = m.offset
		if p.has < size {
			n.sendPiece(p)
		}
	default:
		p.has = min(p.has, m.offset)
	}
}

// onPiece handles a piece of the leader's snapshot.
func (n *Node) onPiece(p *peer, m *message) {
	if !n.acceptLeader(p, m) {
		n.answer(p, message{kind: pieceAnswer, term: n.term})
		return
	}
	if m.index <= min(n.commit, n.disk.stable) {
		n.answer(p, message{kind: pieceAnswer, term: n.term, index: m.index, yes: true})
		return
	}
	s := n.incoming
	if s == nil || s.index != m.index || s.term != m.logTerm || s.size != m.size || s.sum != m.sum {
		if s != nil && s.whole {
			return // being written to disk; the leader will ask again
		}
		if s != nil {
			n.host.Probe(probeSnapshotRestarted)
		}
		s = &snapshot{index: m.index, term: m.logTerm, size: m.size, sum: m.sum}
		n.incoming = s
	}
	if s.whole {
		return
	}
	if m.offset == uint64(len(s.data)) {
		s.data = append(s.data, m.data...)
	}
	if uint64(len(s.data)) >= s.size {
		n.received(p, s)
		return
	}
	n.answer(p, message{kind: pieceAnswer, term: n.term, index: s.index, offset: uint64(len(s.data))})
}

// received writes a complete snapshot to disk and then installs it.
func (n *Node) received(p *peer, s *snapshot) {
	if uint64(len(s.data)) != s.size || checksum(s.data) != s.sum {
		n.note(Event{
			Kind:  BadFrame,
			Index: s.index,
			Peer:  p.name,
			Text:  "the pieces of a snapshot do not make a whole",
		})
		n.incoming = nil
		return
	}
	s.whole = true
	n.lastID++
	s.id = n.lastID
	n.writeCopied(s.index)
	data := s.data
	s.data = make([]byte, 0, len(data))
	for len(data) > 0 {
		size := min(len(data), n.cfg.PieceBytes)
		n.writePiece(s, data[:size])
		data = data[size:]
	}
	n.writeHead(s)
	n.whenDurable(func() {
		n.incoming = nil
		n.install(p, s)
	})
}

// install makes s the newest snapshot, and passes it to the Store if that is behind. The log keeps only the entries
// that follow s.
func (n *Node) install(p *peer, s *snapshot) {
	if s.index <= n.snapshotIndex() {
		n.host.Probe(probeSnapshotOvertaken)
		n.deletePieces(s)
		return
	}
	if n.taking != nil {
		n.host.Probe(probeSnapshotEndsTaking)
	}
	n.abandon()
	if term, known := n.log.term(s.index); known && term == s.term {
		n.replaceBy(s)
	} else {
		n.host.Probe(probeSnapshotEndsLog)
		n.truncate(n.log.base + 1)
		n.log.reset(s.index, s.term)
		n.replaceBy(s)
	}
	n.disk.stable = max(n.disk.stable, s.index)
	n.disk.handed = max(n.disk.handed, s.index)
	n.commit = max(n.commit, s.index)
	n.note(Event{Kind: SnapshotInstalled, Index: s.index, Peer: p.name})
	if n.delivered < s.index {
		n.restore()
	} else {
		n.host.Probe(probeSnapshotOvertaken)
	}
	n.answer(p, message{kind: pieceAnswer, term: n.term, index: s.index, yes: true})
}
