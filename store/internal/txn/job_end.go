package txn

import "github.com/orrery-scheduler/orrery/internal/feature"

// KeepsExpired reports whether expired jobs are kept.
func (tx *Tx) KeepsExpired() bool {
	return tx.Has(feature.JobEnds) && !tx.Knob("expiry-deletes")
}
