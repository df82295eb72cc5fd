package txn

import (
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/defs"
	"github.com/orrery-scheduler/orrery/store/internal/index"
)

const (
	// BookingBytesKept bounds their memory if they have long keys or many values.
	BookingBytesKept = 400 << 20

	// bookingOverhead is the memory of a booking's two rows, without its key and record.
	bookingOverhead = 220
)

// HasRoom reports whether a booking of a job could start now, without queuing or being skipped.
func HasRoom(j *orrerypb.JobState, def *defs.Definition) bool {
	return j.BookedAhead < MaxBookedAhead && MayStart(j, def, defs.OverlapOf(def, true), index.LaneCurrent)
}
