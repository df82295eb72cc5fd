// Package attention names the reasons why a job needs a person, and says when an acknowledgement covers one. The state
// finds most of them (store/attention.go), and the leader adds what only it knows.
package attention

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Kind is a reason. The values are stored, and are part of the API.
type Kind = string

// The kinds.
const (
	Late         Kind = "late"         // its finish_by cannot hold, or has not held
	Paused       Kind = "paused"       // by its pause_after
	Held         Kind = "held"         // a restore holds bookings that may have run
	Failed       Kind = "failed"       // its last run, or a booking
	Missed       Kind = "missed"       // a due time did not run, or got no ping
	Unplaced     Kind = "unplaced"     // no member can run it
	Stranded     Kind = "stranded"     // it waits for a run that has failed
	Waiting      Kind = "waiting"      // an execution has waited too long
	Trigger      Kind = "trigger"      // a trigger does not work
	Notification Kind = "notification" // a notification cannot be delivered
)

// Kinds lists all kinds, the most urgent first.
var Kinds = []Kind{Late, Paused, Held, Failed, Missed, Unplaced, Stranded, Waiting, Trigger, Notification}

const (
	// LongWait is how long an execution may wait for a member, or for other runs of its job.
	LongWait = time.Minute

	// LongInLine is that time for resources of the cluster, which exist to make runs wait.
	LongInLine = time.Hour

	// Ahead is how long before a due time it is reported that no member could run it: the night's jobs by day.
	Ahead = 24 * time.Hour

	// AcknowledgedFor is how long an acknowledgement covers a problem that continues, by default: until the next
	// working day sees it again.
	AcknowledgedFor = 24 * time.Hour

	// MaxAcknowledgedFor bounds that time, so that no problem is silenced for good.
	MaxAcknowledgedFor = 92 * 24 * time.Hour

	// MaxNote is the maximum length of an acknowledgement's note, in bytes.
	MaxNote = 500
)

// IsAcknowledged reports whether a concern is covered at a time: by its kind, and either the acknowledgement has not
// expired, or the problem has not happened again since it was given.
func IsAcknowledged(c *orrerypb.Concern, now time.Time) bool {
	a := c.GetAcknowledgement()
	return slices.Contains(a.GetKinds(), c.GetKind()) && (now.UnixNano() < a.GetUntilNs() || c.GetAtNs() <= a.GetAtNs())
}
