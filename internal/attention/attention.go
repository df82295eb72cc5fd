// Package attention names the reasons why a job needs a person, and says when an acknowledgement covers one. The state
// finds most of them (store/internal/concerns), and the leader adds what only it knows.
package attention

import (
	"slices"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Kind is a reason. The values are stored, and are part of the API.
type Kind = string

// The kinds.
const (
	Late         Kind = "late"         // its finish_by cannot hold, or has not held
	Paused       Kind = "paused"       // by its pause_after
	Held         Kind = "held"         // a restore holds bookings that may have run
	Stuck        Kind = "stuck"        // a run is not expected to end by itself
	Failed       Kind = "failed"       // a run or a booking, and its work is not done
	Missed       Kind = "missed"       // a due time did not run, or got no ping
	Unplaced     Kind = "unplaced"     // no member can run it
	Stranded     Kind = "stranded"     // it waits for a run that has failed
	Disabled     Kind = "disabled"     // it is, between enabled jobs of a chain
	Waiting      Kind = "waiting"      // an execution has waited too long
	Approval     Kind = "approval"     // an execution waits for one
	Secret       Kind = "secret"       // one that it refers to is not set
	Trigger      Kind = "trigger"      // a trigger does not work
	Notification Kind = "notification" // a notification cannot be delivered
)

// Slow is the kind of an execution that takes longer than it should. It needs no attention, and is not among [Kinds]. It
// is only an incident, of the jobs that ask for that.
const Slow Kind = "slow"

// Kinds lists all kinds, the most urgent first.
var Kinds = []Kind{
	Late, Paused, Held, Stuck, Failed, Missed, Unplaced, Stranded, Disabled, Waiting, Approval,
	Secret, Trigger, Notification,
}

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

// CheckNote rejects the note of an acknowledgement or a dismissal that is too long, or no text. The error is Invalid.
func CheckNote(note string) error {
	if len(note) > MaxNote || !utf8.ValidString(note) {
		return check.Invalidf("note of %d bytes: expected a text of at most %d", len(note), MaxNote)
	}
	return nil
}

// CheckAcknowledgement is [CheckNote], and also rejects a duration outside the limits.
func CheckAcknowledgement(note string, span time.Duration) error {
	err := CheckNote(note)
	if err == nil && (span <= 0 || span > MaxAcknowledgedFor) {
		return check.Invalidf("for %v: expected a positive duration of at most %d days",
			span, MaxAcknowledgedFor/(24*time.Hour))
	}
	return err
}

// IsAcknowledged reports whether the acknowledgement of its job covers a concern at a time. Work that was left undone
// later is only covered by a lasting one. Once it has expired, it only covers what is not owed and has not happened again.
func IsAcknowledged(c *orrerypb.Concern, now time.Time) bool {
	a, work := c.GetAcknowledgement(), c.GetUndone()
	switch {
	case !slices.Contains(a.GetKinds(), c.GetKind()):
		return false
	case now.UnixNano() >= a.UntilNs:
		return c.AtNs <= a.AtNs && !IsOwed(c)
	case a.Lasting, work.GetFormer(), c.Kind == Unplaced: // which is acknowledged before its due times
		return true
	case c.Kind == Approval: // a later question is a new one
		return c.SinceNs <= a.AtNs
	case work == nil && IsOwed(c): // it sums up several
		return c.AtNs <= a.AtNs
	}
	return work.GetSinceNs() <= a.AtNs
}

// IsOwed reports whether a concern is about work that no run for another date, or with other values, makes up for.
func IsOwed(c *orrerypb.Concern) bool {
	return c.GetUndone().GetOwed() || c.GetDropped() > 0 || (c.GetBookings() > 0 && c.GetKind() != Held)
}

// Reaches reports whether an acknowledgement also covers the stranded jobs of a scope: its author had the role there.
func Reaches(a *orrerypb.Acknowledgement, scope string) bool {
	return a.Scope == scope || slices.Contains(a.Scopes, scope) || slices.Contains(a.Scopes, access.AllScopes)
}

// UpgradeProblem and the name of a job are the id of the problem that a conversion has changed what the job does.
const UpgradeProblem = "upgraded:"
