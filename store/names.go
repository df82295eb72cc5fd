package store

import (
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/edits"
	"github.com/orrery-scheduler/orrery/store/internal/index"
	"github.com/orrery-scheduler/orrery/store/internal/life"
	"github.com/orrery-scheduler/orrery/store/internal/limits"
	"github.com/orrery-scheduler/orrery/store/internal/upgrade"
)

// MissedAgain is the interval at which a job that keeps missing its runs is reported again, so that
// a job that is due every minute does not send a message every minute. It is shorter than a day,
// so that each miss of a daily job is reported and alerts that expire after a day are renewed.
const MissedAgain = alerts.MissedAgain

// MaxBookings is the maximum number of bookings in a cluster, including those that are done.
const MaxBookings = limits.MaxBookings

// Turn is the place in line of an execution that waits for members: lower turns are placed first. It
// combines the rank, from the job's priority, with the id. 0 is none.
type Turn = index.Turn

// Deprecated: Use [orrery.ReasonOver].
const ReasonOver = life.ReasonOver

// MaxJobs is how many jobs a cluster can have. Every server holds them in memory, and this is the largest number with
// which restarts, takeovers and restores are measured. A state from before the limit keeps what it has beyond it.
const MaxJobs = limits.MaxJobs

// The kinds of notifications.
const (
	NotificationBefore = alerts.NotificationBefore
	NotificationAfter  = alerts.NotificationAfter
	NotificationClosed = alerts.NotificationClosed
	NotificationMissed = alerts.NotificationMissed
	NotificationSlow   = alerts.NotificationSlow
	NotificationLate   = alerts.NotificationLate
)

// WritesPausedText is the error for writes of jobs while these are paused, with code
// Unavailable and the mark writes_paused: retrying only helps after the pause. Clients of Dkron
// know this text.
const WritesPausedText = edits.WritesPausedText

// The closed list of shared tables in Fill.of. The first ones drop rows when they are full, and the others refuse them.
const (
	TableJobs         = limits.TableJobs
	TableBookingBytes = limits.TableBookingBytes
)

// TimerKind says what a timer is for.
type TimerKind = index.TimerKind

const (
	TimerBackoff       = index.TimerBackoff
	TimerStartDeadline = index.TimerStartDeadline
	TimerDeadline      = index.TimerDeadline
	TimerSlow          = index.TimerSlow
	TimerFinishBy      = index.TimerFinishBy
)

// Timer is a timeout in the state.
type Timer = index.Timer

// TooOld is the value with which Apply panics if the cluster was raised to a version that this
// release does not know. This is not a bug: the server stops before it does anything wrong, and
// a newer release can continue.
type TooOld = upgrade.TooOld

// MaxWatches is the maximum number of triggers on files and brokers in a cluster: one member may get them all.
const MaxWatches = limits.MaxWatches
