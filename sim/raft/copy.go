package raft

import "encoding/binary"

// Copied returns the index of the latest snapshot that this server got from another, or 0 if there was none or
// [Node.Confirm] followed.
func (n *Node) Copied() uint64 { return n.copied }

// Confirm records that the state after the entry at index is the cluster's. That has no effect on a later copy.
func (n *Node) Confirm(index uint64) {
	if n.copied != 0 && n.copied <= index {
		n.copied = 0
		n.disk.delete(copiedKey)
		n.settle()
	}
}

// writeCopied adds the index of a copy to the current batch.
func (n *Node) writeCopied(index uint64) {
	n.copied = index
	n.disk.put(copiedKey, binary.AppendUvarint(nil, index))
}
