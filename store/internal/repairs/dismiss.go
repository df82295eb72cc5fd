package repairs

import (
	"cmp"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/alerts"
	"github.com/orrery-scheduler/orrery/store/internal/answers"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/bookings"
	"github.com/orrery-scheduler/orrery/store/internal/event"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/owed"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// A person can let undone work go. Unlike a run that is marked as done, it has not succeeded: no job follows it, and
// it can still be retried.

var dismissCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Dismiss]{
	Since: feature.Owed,
	Permit: func(tx *txn.Tx, command *orrerypb.Dismiss) error {
		return tx.CheckRoleOnJob(orrery.RoleRun, command.Job)
	},
	Apply: dismiss,
	Audit: func(_ *txn.Tx, command *orrerypb.Dismiss, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		about := command.Note
		if command.Date != 0 {
			about = strings.TrimSuffix(orrery.Date(command.Date).String()+": "+about, ": ")
		}
		return &orrerypb.AuditRecord{
			Action:    attention.ActionDismiss,
			Job:       command.Job,
			Version:   answer.Version,
			Execution: command.Execution,
			About:     about,
		}
	},
})

// dismissal is what a command lets go.
type dismissal struct {
	undone   []*orrerypb.Undone
	bookings []string // the keys of failed ones
	late     bool
	dropped  bool // the work that was only counted
}

// dismiss ends the undone work of a job that a command selects.
func dismiss(tx *txn.Tx, command *orrerypb.Dismiss) *orrerypb.Answer {
	j := tx.JobNamed(command.Job)
	if j == nil {
		return apply.Refusal(answers.NoJob(command.Job))
	}
	if err := attention.CheckNote(command.Note); err != nil {
		return apply.Refusal(err)
	}
	d := dismissalOf(tx, j, command)
	if len(d.undone)+len(d.bookings) == 0 && !d.late && !d.dropped {
		return apply.Refuse(orrery.Conflict,
			"job %q has no such undone work; it may be done or dismissed already. If it is stranded, dismiss the job that has failed",
			j.Name)
	}
	if repair := openRepairOf(tx, j, d.undone); repair != nil {
		return apply.Refuse(orrery.Conflict,
			"execution %d is retrying the work of execution %d; wait for it, or cancel it first", repair.Id, repair.Repairs)
	}
	owed.MigrateJob(tx, j)
	for _, u := range d.undone {
		letGo(tx, j, u)
	}
	for _, key := range d.bookings {
		b := load.Booking(tx.KV, j.Uid, key)
		b.Dismissed = true
		bookings.Set(tx, j, key, b)
	}
	if d.late {
		j.Late = nil
	}
	if d.dropped {
		owed.ClearUndone(tx, j)
	}
	j.Dismissed = j.Late == nil && !alerts.HasUndoneRuns(tx, j)
	history.Trim(tx, j)
	tx.SaveJob(j)
	tx.EmitJob(j, &orrerypb.Event{
		Kind:      event.Acknowledged,
		Reason:    attention.Dismissed,
		Execution: command.Execution,
		Date:      command.Date,
	})
	return txn.ChangedJob(j)
}

// dismissalOf returns what a command selects. It changes nothing.
func dismissalOf(tx *txn.Tx, j *txn.Job, command *orrerypb.Dismiss) (d dismissal) {
	selects := func(execution uint64, date int32) bool {
		return cmp.Or(command.Execution, execution) == execution && cmp.Or(command.Date, date) == date
	}
	d.dropped = j.UndoneDropped > 0 && selects(0, 0)
	d.late = j.Late != nil && selects(0, j.Late.Date)
	all := owed.AllUndone(tx.KV, j.JobState)
	if !j.UndoneKnown {
		all = owed.InferUndone(tx.KV, j.JobState, func(id uint64) *orrerypb.ExecutionRecord { return owed.ExecutionRecord(tx, id) })
	}
	for _, u := range all {
		if selects(cmp.Or(u.Execution, u.Behind), u.Date) {
			d.undone = append(d.undone, u)
			d.late = d.late || (j.Late != nil && u.Behind == 0 && owed.WorkKeyOf(u) == owed.WorkKey(j.Late.Date, 0))
		}
	}
	tx.KV.Scan(records.FailedBookings.Of(j.Uid), "", func(row, _ string) bool {
		_, _, key := records.FailedBookings.Split(row)
		if b := load.Booking(tx.KV, j.Uid, key); selects(b.Execution, b.Date) {
			d.bookings = append(d.bookings, key)
		}
		return true
	})
	return d
}

// openRepairOf returns a repair that would still do some of this work after its dismissal, or nil.
// The execution that it repairs may have left the history.
func openRepairOf(tx *txn.Tx, j *txn.Job, undone []*orrerypb.Undone) *txn.Execution {
	repairs := map[uint64]*txn.Execution{}
	for _, id := range load.OpenIDs(tx.KV, j.Uid) {
		if x := tx.Execution(id); x.Repairs != 0 {
			repairs[x.Repairs] = x
		}
	}
	for _, u := range undone {
		repair := cmp.Or(repairs[u.Execution], tx.Execution(owed.ExecutionRecord(tx, u.Execution).GetRepairedBy()))
		if repair != nil && !repair.Closed() {
			return repair
		}
	}
	return nil
}

// letGo removes a record, and with it the jobs that are stranded behind its execution. Those in which the author lacks
// the role get records of their own, if the work is owed.
func letGo(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone) {
	owed.RemoveUndone(tx, j, owed.WorkKeyOf(u))
	owed.HandOn(tx, j, u, func(s owed.StrandedJob) bool { return !tx.Rights.May(orrery.RoleRun, s.Job.Scope) })
	if x := tx.Execution(u.Execution); x != nil {
		x.Dismissed = true
		tx.Save(x)
	}
}
