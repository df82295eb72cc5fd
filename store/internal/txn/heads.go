package txn

// WantHeads asks the leader to recompute the next due times of all jobs before it fires again. A recomputation that is
// under way starts over.
func (tx *Tx) WantHeads() {
	tx.Meta.HeadsWanted = tx.Index
}

// AwaitsHeads reports whether the leader has yet to complete such a recomputation.
func (tx *Tx) AwaitsHeads() bool { return tx.Meta.HeadsWanted != 0 || tx.Meta.Zones == "" }
