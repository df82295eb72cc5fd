package leader

import (
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// NameOfUUID returns the name of the job whose UUID has a hash, or "".
func NameOfUUID(s *txn.State, hash string) (name string) {
	s.KV.View(func(t *kv.Tx) {
		if uid, ok := records.FirstID(t, records.UUIDs.Of(hash)); ok {
			name = load.Job(t, uid).Name
		}
	})
	return name
}
