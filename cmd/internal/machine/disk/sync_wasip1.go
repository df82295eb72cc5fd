package disk

import (
	"go.etcd.io/bbolt"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/durable"
)

// Use the non-blocking sync for all bbolt files of the guest, including those of other packages. The
// variable exists only in the guest's copy of bbolt.
func init() { bbolt.SyncFile = durable.Sync }
