package concerns

import (
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

// held adds the bookings of a job that a restore holds, even if the job is disabled.
func (in *inspection) held(uid uint64) {
	if in.HidesJob(uid) {
		return
	}
	j, restored := load.Job(in.KV, uid), in.State.Meta.Restored.GetAtNs()
	in.add(j, attention.Held, restored, in.now.UnixNano()).Bookings = j.BookingsHeld
}
