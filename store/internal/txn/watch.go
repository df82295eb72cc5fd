package txn

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// RenewWatches has the watches handed out again, as a secret has changed.
func (tx *Tx) RenewWatches() {
	if tx.KV.Count(records.Watches.Prefix) > 0 {
		tx.Emit(&orrerypb.Event{Kind: event.WatchesChanged})
	}
}
