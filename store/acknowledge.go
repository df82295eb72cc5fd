package store

import (
	"slices"
	"time"
	"unicode/utf8"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// An acknowledgement changes what summaries and alerts show, never what runs. It loses each kind once that is cured,
// so that the next problem of that kind is seen.

// acknowledge replaces or withdraws the acknowledgement of a job.
func (c *transaction) acknowledge(command *orrerypb.Acknowledge) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	switch span := time.Duration(command.ForNs); {
	case j == nil:
		return refusal(noJob(command.Job))
	case len(command.Kinds) == 0 && j.Acknowledgement == nil:
		return unchanged()
	case len(command.Kinds) == 0:
		j.Acknowledgement = nil
	case len(command.Note) > attention.MaxNote || !utf8.ValidString(command.Note):
		return refuse(orrery.Invalid, "note of %d bytes: expected a text of at most %d", len(command.Note), attention.MaxNote)
	case span <= 0 || span > attention.MaxAcknowledgedFor:
		return refuse(orrery.Invalid, "for %v: expected a positive duration of at most %d days", span, attention.MaxAcknowledgedFor/(24*time.Hour))
	default:
		j.Acknowledgement = &orrerypb.Acknowledgement{
			Kinds: command.Kinds, Note: command.Note, Who: c.author.GetWho(), AtNs: c.at, UntilNs: after(c.at, command.ForNs), Scope: j.Scope,
		}
	}
	c.saveJob(j)
	c.emitJob(j, &orrerypb.Event{Kind: EventAcknowledged})
	return &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Changed: true}
}

// unacknowledge removes the kinds from a job's acknowledgement for which cured is true. The caller saves the job.
func unacknowledge(j *job, cured func(attention.Kind) bool) {
	a := j.Acknowledgement
	if a == nil {
		return
	}
	if a.Kinds = slices.DeleteFunc(slices.Clone(a.Kinds), cured); len(a.Kinds) == 0 {
		j.Acknowledgement = nil
	}
}

// curedBySuccess reports whether a successful run of the job ends a problem of a kind.
func (j *job) curedBySuccess(kind attention.Kind) bool {
	return kind != attention.Trigger && kind != attention.Notification && (kind != attention.Failed || j.BookingsFailed == 0)
}

// acknowledgementOf returns the acknowledgement of a job, unless another scope gave it.
func acknowledgementOf(j *orrerypb.JobState) *orrerypb.Acknowledgement {
	if j.Acknowledgement.GetScope() != j.Scope {
		return nil
	}
	return j.Acknowledgement
}

// ConcernOf returns a concern about a job that goes on, with only what all kinds have.
func ConcernOf(j *orrerypb.JobState, kind attention.Kind, now time.Time) *orrerypb.Concern {
	return &orrerypb.Concern{Job: j.Name, Uid: j.Uid, Scope: j.Scope, Kind: kind, AtNs: now.UnixNano(), Culprit: j.Name, Acknowledgement: acknowledgementOf(j)}
}
