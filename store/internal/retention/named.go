package retention

import (
	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/catalog"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// forgetPauses deletes ended pauses, unless a definition has changed since the leader found them.
func forgetPauses(tx *txn.Tx, command *orrerypb.Forget) (n uint32) {
	if command.Revision != tx.Meta.Revision {
		return 0
	}
	for _, name := range command.EndedPauses {
		if record := defs.Current(tx.State.Catalog, defs.RefOf(wire.KindPause, name)); record != nil {
			catalog.DeleteNamed(tx, record, orrery.ReasonOver)
			n++
		}
	}
	return n
}
