package repairs

import (
	"cmp"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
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

var dismissCommand = apply.Declare(apply.Command[*txn.Tx, *orrerypb.Dismiss]{
	Permit: func(tx *txn.Tx, command *orrerypb.Dismiss) error {
		return tx.CheckRoleOnJob(access.RoleRun, command.Job)
	},
	Apply: dismiss,
	Audit: func(_ *txn.Tx, command *orrerypb.Dismiss, answer *orrerypb.Answer) *orrerypb.AuditRecord {
		about := command.Note
		if command.Date != 0 {
			about = strings.TrimSuffix(schedule.Date(command.Date).String()+": "+about, ": ")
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

// dismissal is the undone work of one job that a Dismiss command selects.
type dismissal struct {
	undone   []*orrerypb.Undone // the selected records of undone work
	bookings []string           // the keys of the selected failed and held bookings
	late     bool               // the report that the job is late for its finish_by is dismissed
	dropped  bool               // the work that had no room for records, and was only counted, is dismissed
}

// dismiss declares undone work of a job as no longer needed: the work of one execution, the work of one date, or all
// work. It refuses if nothing matches, or if an open repair is doing some of the work.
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
		return apply.Refuse(check.Conflict,
			"job %q has no such undone work; it may be done or dismissed already. If it is stranded, dismiss the job that has failed",
			j.Name)
	}
	if repair := openRepairOf(tx, j, d.undone); repair != nil {
		return apply.Refuse(check.Conflict,
			"execution %d is retrying the work of execution %d; wait for it, or cancel it first",
			repair.Id, repair.Repairs)
	}
	d.apply(tx, j)
	tx.EmitJob(j, &orrerypb.Event{
		Kind:      event.Acknowledged,
		Reason:    attention.Dismissed,
		Execution: command.Execution,
		Date:      command.Date,
	})
	return txn.ChangedJob(j)
}

// DismissAgain repeats a dismissal that a restore has undone. It does nothing if the job has no such undone work, or if
// a repair is doing it.
func DismissAgain(tx *txn.Tx, j *txn.Job, execution uint64, date int32) {
	d := dismissalOf(tx, j, &orrerypb.Dismiss{Execution: execution, Date: date})
	if len(d.undone)+len(d.bookings) > 0 && openRepairOf(tx, j, d.undone) == nil {
		d.apply(tx, j)
	}
}

// apply takes the selected work off the list of j.
func (d dismissal) apply(tx *txn.Tx, j *txn.Job) {
	for _, u := range d.undone {
		dismissUndone(tx, j, u)
		history.ArchiveDismissal(tx, j, cmp.Or(u.Execution, u.Behind), u.Date)
	}
	for _, key := range d.bookings {
		bookings.Dismiss(tx, j, key)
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
}

// dismissalOf returns the undone work of j that matches the command's execution and date. A zero execution or date in
// the command matches all work. dismissalOf does not change the state.
func dismissalOf(tx *txn.Tx, j *txn.Job, command *orrerypb.Dismiss) (d dismissal) {
	selects := func(execution uint64, date int32) bool {
		return cmp.Or(command.Execution, execution) == execution && cmp.Or(command.Date, date) == date
	}
	d.dropped = j.UndoneDropped > 0 && selects(0, 0)
	d.late = j.Late != nil && selects(0, j.Late.Date)
	all := owed.AllUndone(tx.KV, j.JobState)
	for _, u := range all {
		if selects(cmp.Or(u.Execution, u.Behind), u.Date) {
			d.undone = append(d.undone, u)
			isLateWork := j.Late != nil && u.Owed && work.KeyOf(u).OfDate() == work.Key{Date: j.Late.Date}
			d.late = d.late || (isLateWork && u.Behind == 0)
		}
	}
	indices := []records.ByOwnerAndTime{records.FailedBookings}
	indices = append(indices, records.HeldBookings)
	for _, index := range indices {
		tx.KV.Scan(index.Of(j.Uid), "", func(row, _ string) bool {
			_, _, key := index.Split(row)
			if b := load.Booking(tx.KV, j.Uid, key); selects(cmp.Or(b.Execution, b.Continues), b.Date) {
				d.bookings = append(d.bookings, key)
			}
			return true
		})
	}
	return d
}

// openRepairOf returns an open repair that is retrying some of the work in undone, or nil. Such a repair would do the
// work in spite of the dismissal. The job's open executions are searched too, because the repaired execution, which
// links to its repair, may have left the history.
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

// dismissUndone removes the record u of undone work, and marks its execution as dismissed. This also dismisses the
// stranded jobs: the jobs further down the chain, which never ran because of the failure. If the work is owed, a
// stranded job for which the author lacks the role run is not dismissed, and gets its own record of undone work.
func dismissUndone(tx *txn.Tx, j *txn.Job, u *orrerypb.Undone) {
	owed.RemoveUndone(tx, j, owed.WorkKeyOf(u))
	owed.HandOn(tx, j, u, func(s owed.StrandedJob) bool { return !tx.Rights.May(access.RoleRun, s.Job.Scope) })
	if x := tx.Execution(u.Execution); x != nil {
		x.Dismissed = true
		tx.SaveExecution(x)
	}
}
