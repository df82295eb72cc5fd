package backup

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// keepBoots keeps the boots of machines that either state has handled, or their @reboot jobs would run again. The
// machines of another cluster's backup may join this cluster under other names, so their boots are also kept by id.
func keepBoots(tx *txn.Tx, w *witnesses) {
	if !w.sawAll {
		replaceSpace(tx, records.InheritedBoots.Space, nil) // those members are still among the boots by name
		for _, record := range load.Records(tx.KV, records.Boots.Prefix) {
			boot := new(orrerypb.Boot)
			records.Decode(record.Value, boot)
			tx.KV.Put(records.InheritedBoots.Key(boot.Boot), record.Value)
		}
	}
	for _, boot := range w.replaced.boots {
		tx.KV.Put(boot.Key, boot.Value)
	}
}
