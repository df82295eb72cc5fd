package limits

import (
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// MaxJobs is how many jobs a cluster can have. Every server holds all jobs in memory, and this is the largest number
// with which restarts, takeovers and restores are measured. A cluster that had more jobs before the limit existed
// keeps them.
const MaxJobs = 1_000_000

// MaxBookings is how many bookings a cluster can have, including the bookings that are done.
const MaxBookings = 1_000_000

// MaxWatches is how many triggers on files and message brokers a cluster can have. The limit is low because a single
// member may have to watch all of them.
const MaxWatches = 1000

// BackfillsKept is how many backfills the state holds, whether in progress or ended. Each record takes a few
// kilobytes.
const BackfillsKept = 200

// MaxNamed is how many calendars, pauses, resources and scopes a cluster can have, by kind. It must not be modified.
var MaxNamed = map[string]int{
	wire.KindCalendar: schedule.MaxCalendars,
	wire.KindPause:    pause.MaxPauses,
	wire.KindResource: placement.MaxResources,
	wire.KindScope:    access.MaxScopes,
}

// The names of two shared tables, as refusals and status show them. Package reads names the other tables.
const (
	TableJobs         = "jobs"
	TableBookingBytes = "bytes of bookings"
)
