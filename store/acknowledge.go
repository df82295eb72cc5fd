package store

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
)

// An acknowledgement changes what summaries and alerts show, never what runs. It loses each kind once that is cured,
// so that the next problem of that kind is seen. A lasting one keeps them until its time has passed.

var acknowledgeCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Acknowledge]{
	Since: feature.Acknowledge,
	Permit: func(c *transaction, command *orrerypb.Acknowledge) error {
		return c.checkRoleOnJob(orrery.RoleRun, command.Job)
	},
	Apply: (*transaction).acknowledge,
	Audit: func(_ *transaction, command *orrerypb.Acknowledge, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		if len(command.Kinds) == 0 {
			return &orrerypb.AuditRecord{Action: ActionUnacknowledge, Job: command.Job, Version: answer.Version}
		}
		about := strings.TrimSuffix(strings.Join(command.Kinds, ", ")+": "+command.Note, ": ")
		return &orrerypb.AuditRecord{Action: ActionAcknowledge, Job: command.Job, Version: answer.Version, About: about}
	},
})

// acknowledge replaces or withdraws the acknowledgement of a job.
func (c *transaction) acknowledge(command *orrerypb.Acknowledge) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	switch invalid := attention.CheckAcknowledgement(command.Note, time.Duration(command.ForNs)); {
	case j == nil:
		return apply.Refusal(noJob(command.Job))
	case len(command.Kinds) == 0 && j.Acknowledgement == nil:
		return apply.Unchanged()
	case len(command.Kinds) == 0:
		j.Acknowledgement = nil
	case invalid != nil:
		return apply.Refusal(invalid)
	default:
		j.Acknowledgement = &orrerypb.Acknowledgement{
			Kinds:   command.Kinds,
			Note:    command.Note,
			Who:     c.Author.GetWho(),
			AtNs:    c.At,
			UntilNs: after(c.At, command.ForNs),
			Scope:   j.Scope,
		}
		if c.Has(feature.Owed) {
			j.Acknowledgement.Lasting = command.Lasting
			j.Acknowledgement.Scopes = c.Rights.Where(orrery.RoleRun)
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
	a.Kinds = slices.DeleteFunc(slices.Clone(a.Kinds), cured)
	if len(a.Kinds) == 0 {
		j.Acknowledgement = nil
	}
}

// unacknowledgeCured removes the kinds from a job's acknowledgement that a success has ended. The caller saves the job.
func (c *transaction) unacknowledgeCured(j *job) {
	if a := j.Acknowledgement; a == nil || (a.Lasting && c.At < a.UntilNs) {
		return
	}
	unacknowledge(j, func(kind attention.Kind) bool {
		switch kind {
		case attention.Trigger, attention.Notification, attention.Held:
			return false
		case attention.Disabled, attention.Secret: // an earlier release ends the kinds that it does not know
			return !c.Has(feature.Owed)
		case attention.Stuck:
			return !c.Has(feature.Stuck) || !c.hasOpenFrom(j, j.Acknowledgement.AtNs)
		case attention.Approval:
			return j.Unapproved == 0
		case attention.Late:
			return j.Late == nil
		case attention.Failed:
			return j.BookingsFailed+j.Undone+j.UndoneDropped == 0
		case attention.Missed:
			return j.Undone == 0
		case attention.Stranded: // only the job that has failed knows whether this run was for the same work
			return !c.Has(feature.Owed)
		}
		return true
	})
}

// acknowledgementOf returns the acknowledgement of a job, unless another scope gave it.
func acknowledgementOf(j *orrerypb.JobState) *orrerypb.Acknowledgement {
	if j.Acknowledgement.GetScope() != j.Scope {
		return nil
	}
	return j.Acknowledgement
}

// ConcernOf returns a concern about a job that persists, with only what all kinds have.
func ConcernOf(j *orrerypb.JobState, kind attention.Kind, now time.Time) *orrerypb.Concern {
	return &orrerypb.Concern{
		Job:             j.Name,
		Uid:             j.Uid,
		Scope:           j.Scope,
		Kind:            kind,
		AtNs:            now.UnixNano(),
		Culprit:         j.Name,
		Acknowledgement: acknowledgementOf(j),
	}
}
