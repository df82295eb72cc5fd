package raft

import "slices"

// Withhold stops or resumes the sending of snapshots, for a server whose state has diverged.
func (n *Node) Withhold(yes bool) {
	n.withheld = yes
	for _, p := range n.peers {
		if !yes && p.mode == catchUp { // the snapshot may have been replaced
			p.sending = n.snap
			p.has = 0
		}
	}
}

// Rebuild replaces the server's snapshot and state with another server's state after the entry at index in
// term, and delivers the later entries again. The log, the term and the vote stay. done is called once,
// with the reason if nothing was replaced. It must not be called again before that.
func (n *Node) Rebuild(index, term uint64, data []byte, done func(err string)) {
	n.lastID++
	s := &snapshot{id: n.lastID, index: index, term: term}
	if why := n.cannotAdopt(s); why != "" {
		done(why)
		return
	}
	n.adopting = s
	n.writeCopied(index)
	for piece := range slices.Chunk(data, n.cfg.PieceBytes) {
		n.writePiece(s, piece)
	}
	n.writeHead(s)
	n.whenDurable(func() {
		n.adopting = nil
		why := n.cannotAdopt(s)
		if why != "" {
			n.deletePieces(s)
		} else {
			n.stepDown("its state is rebuilt")
			n.abandon()
			n.replaceBy(s)
			n.applied = min(n.applied, s.index)
			n.restore()
		}
		done(why)
	})
	n.settle()
}

// cannotAdopt returns why the log cannot continue from s, or "".
func (n *Node) cannotAdopt(s *snapshot) string {
	term, known := n.log.term(s.index)
	switch {
	case n.restoring != 0 || s.index < n.snapshotIndex():
		return "another snapshot came first"
	case s.index > n.delivered || !known || term != s.term:
		return "the log does not reach the snapshot"
	}
	return ""
}
