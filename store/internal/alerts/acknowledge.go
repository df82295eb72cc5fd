package alerts

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// An acknowledgement changes what summaries and alerts show, never what runs. It loses each kind once that is cured,
// so that the next problem of that kind is seen. A lasting one keeps them until its time has passed.

var acknowledgeCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Acknowledge]{
	Since: feature.Acknowledge,
	Permit: func(tx *txn.Tx, command *orrerypb.Acknowledge) error {
		return tx.CheckRoleOnJob(orrery.RoleRun, command.Job)
	},
	Apply: acknowledge,
	Audit: func(_ *txn.Tx, command *orrerypb.Acknowledge, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		if len(command.Kinds) == 0 {
			return &orrerypb.AuditRecord{Action: action.Unacknowledge, Job: command.Job, Version: answer.Version}
		}
		about := strings.TrimSuffix(strings.Join(command.Kinds, ", ")+": "+command.Note, ": ")
		return &orrerypb.AuditRecord{Action: action.Acknowledge, Job: command.Job, Version: answer.Version, About: about}
	},
})

// acknowledge replaces or withdraws the acknowledgement of a job.
func acknowledge(tx *txn.Tx, command *orrerypb.Acknowledge) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	switch invalid := attention.CheckAcknowledgement(command.Note, time.Duration(command.ForNs)); {
	case j == nil:
		return apply.Refusal(answers.NoJob(command.Job))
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
			Who:     tx.Author.GetWho(),
			AtNs:    tx.At,
			UntilNs: facts.AddCapped(tx.At, command.ForNs),
			Scope:   j.Scope,
		}
		if tx.Has(feature.Owed) {
			j.Acknowledgement.Lasting = command.Lasting
			j.Acknowledgement.Scopes = tx.Rights.Where(orrery.RoleRun)
		}
	}
	tx.SaveJob(j)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.Acknowledged})
	return &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Changed: true}
}

// Unacknowledge removes the kinds from a job's acknowledgement for which cured is true. The caller saves the job.
func Unacknowledge(j *txn.Job, cured func(attention.Kind) bool) {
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
func unacknowledgeCured(tx *txn.Tx, j *txn.Job) {
	if a := j.Acknowledgement; a == nil || (a.Lasting && tx.At < a.UntilNs) {
		return
	}
	Unacknowledge(j, func(kind attention.Kind) bool {
		switch kind {
		case attention.Trigger, attention.Notification, attention.Held:
			return false
		case attention.Disabled, attention.Secret: // an earlier release ends the kinds that it does not know
			return !tx.Has(feature.Owed)
		case attention.Stuck:
			return !tx.Has(feature.Stuck) || !hasOpenFrom(tx, j, j.Acknowledgement.AtNs)
		case attention.Approval:
			return j.Unapproved == 0
		case attention.Late:
			return j.Late == nil
		case attention.Failed:
			return j.BookingsFailed+j.Undone+j.UndoneDropped == 0
		case attention.Missed:
			return j.Undone == 0
		case attention.Stranded: // only the job that has failed knows whether this run was for the same work
			return !tx.Has(feature.Owed)
		}
		return true
	})
}
