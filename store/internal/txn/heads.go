package txn

import "github.com/orrery-scheduler/orrery/internal/feature"

// WantHeads asks the leader to recompute the next due times of all jobs before it fires again. A recomputation that is
// under way starts over. Before [feature.HeadsWanted], the request is an empty release of the zone data.
func (tx *Tx) WantHeads() {
	if tx.Has(feature.HeadsWanted) {
		tx.Meta.HeadsWanted = tx.Index
	} else {
		tx.Meta.Zones = ""
	}
}

// AwaitsHeads reports whether the leader has yet to complete such a recomputation.
func (tx *Tx) AwaitsHeads() bool { return tx.Meta.HeadsWanted != 0 || tx.Meta.Zones == "" }
