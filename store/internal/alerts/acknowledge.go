package alerts

import (
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/action"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// By an acknowledgement, a user says that certain kinds of a job's problems are known. That changes what summaries and
// alerts show, never what runs. When a problem is resolved, its kind leaves the acknowledgement, so that the next
// problem of that kind is noticed. A lasting acknowledgement survives successes until it expires.

var acknowledgeCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Acknowledge]{
	Permit: func(tx *txn.Tx, command *orrerypb.Acknowledge) error {
		return tx.CheckRoleOnJob(access.RoleRun, command.Job)
	},
	Apply: acknowledge,
	Audit: func(_ *txn.Tx, command *orrerypb.Acknowledge, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		if len(command.Kinds) == 0 {
			return &orrerypb.AuditRecord{Action: action.Unacknowledge, Job: command.Job, Version: answer.Version}
		}
		about := strings.TrimSuffix(strings.Join(command.Kinds, ", ")+": "+command.Note, ": ")
		return &orrerypb.AuditRecord{
			Action: action.Acknowledge, Job: command.Job, Version: answer.Version, About: about,
		}
	},
})

// acknowledge replaces the acknowledgement of a job, or withdraws it if the command names no kind of problem.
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
		j.Acknowledgement.Lasting = command.Lasting
		j.Acknowledgement.Scopes = tx.Rights.Where(access.RoleRun)
	}
	tx.SaveJob(j)
	tx.EmitJob(j, &orrerypb.Event{Kind: event.Acknowledged})
	return &orrerypb.Answer{Uid: j.Uid, Version: j.Version, Changed: true}
}

// Unacknowledge removes from a job's acknowledgement each kind of problem for which cured returns true. An
// acknowledgement without kinds is deleted. The caller saves the job.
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

// unacknowledgeCured runs after a success, and removes the kinds of problems that are now resolved from the job's
// acknowledgement. A lasting acknowledgement is left alone until it expires. The caller saves the job.
func unacknowledgeCured(tx *txn.Tx, j *txn.Job) {
	if a := j.Acknowledgement; a == nil || (a.Lasting && tx.At < a.UntilNs) {
		return
	}
	Unacknowledge(j, func(kind attention.Kind) bool {
		switch kind {
		case attention.Trigger, attention.Notification, attention.Held, attention.Disabled, attention.Secret:
			return false
		case attention.Stuck:
			return !hasOpenCreatedBy(tx, j, j.Acknowledgement.AtNs)
		case attention.Approval:
			return j.Unapproved == 0
		case attention.Late:
			return j.Late == nil
		case attention.Failed:
			return j.BookingsFailed+j.Undone+j.UndoneDropped == 0
		case attention.Missed:
			return j.Undone == 0
		case attention.Stranded:
			// Only the failed job earlier in the chain knows whether this success was for the stranded work.
			return false
		}
		return true
	})
}

// hasOpenCreatedBy reports whether the job still has an open execution that was created at or before the given time.
func hasOpenCreatedBy(tx *txn.Tx, j *txn.Job, at int64) bool {
	return slices.ContainsFunc(load.OpenIDs(tx.KV, j.Uid), func(id uint64) bool {
		x := tx.Execution(id)
		return !x.Closed() && x.CreatedNs <= at
	})
}
