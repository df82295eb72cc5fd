package raft

import (
	"bytes"
	"slices"

	"github.com/orrery-scheduler/orrery/store"
)

// replacementMark begins an entry that holds a whole state. No entry of the Store begins like that.
const replacementMark = "\x00replacement\x00"

// Freeze makes a leader refuse proposals for the rest of its term. It reports whether its Store has applied the whole
// log, whose last index it returns. Call it until then, and then [Node.Replace].
func (n *Node) Freeze() (last uint64, applied bool) {
	if n.role != leader || !n.lead.gained {
		return 0, false
	}
	n.lead.frozen = true
	return n.log.last(), n.applied == n.log.last()
}

// Replace appends an entry that replaces the state of each server, and ends this leadership once it is committed. state
// is a snapshot for the index after that of Freeze. Like any entry, it may be lost with its leader.
func (n *Node) Replace(state []byte) {
	n.append(n.term, slices.Concat([]byte(replacementMark), state))
	n.settle()
}

// deliverReplacement passes the state in the entry at n.delivered to the Store. Actors that have led under the former
// state learn first that they no longer do.
func (n *Node) deliverReplacement(term uint64, state []byte) {
	if n.lead.gained {
		n.stepDown("a snapshot is restored")
	}
	n.reportLost()
	n.abandon()
	n.lastID++
	n.restoring = n.lastID
	n.deliver(store.Restore{ID: n.restoring, Index: n.delivered, Term: term, From: bytes.NewReader(state)})
}
