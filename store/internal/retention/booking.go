package retention

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// surplusBookings returns a job with bookings that are too old, or whose job is deleted.
func surplusBookings(t *kv.Tx, f *orrerypb.Forget) (uid uint64, ok bool) {
	key := records.FirstKey(t, records.OldestDone.Prefix)
	if key != "" && records.OldestDone.Time(key) < f.BookingsBeforeNs {
		return records.LastNumber(key), true
	}
	return 0, false
}
