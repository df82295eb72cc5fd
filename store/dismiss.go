package store

import (
	"cmp"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/apply"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// A person can let undone work go. Unlike a run that is marked as done, it has not succeeded: no job follows it, and
// it can still be retried.

var dismissCommand = apply.Declare(apply.Command[*transaction, *orrerypb.Dismiss]{
	Since: feature.Owed,
	Permit: func(c *transaction, command *orrerypb.Dismiss) error {
		return c.checkRoleOnJob(orrery.RoleRun, command.Job)
	},
	Apply: (*transaction).dismiss,
	Audit: func(_ *transaction, command *orrerypb.Dismiss, answer *orrerypb.Answer) *orrerypb.AuditRecord {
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
func (c *transaction) dismiss(command *orrerypb.Dismiss) *orrerypb.Answer {
	j := c.jobNamed(command.Job)
	if j == nil {
		return apply.Refusal(noJob(command.Job))
	}
	if err := attention.CheckNote(command.Note); err != nil {
		return apply.Refusal(err)
	}
	d := c.dismissalOf(j, command)
	if len(d.undone)+len(d.bookings) == 0 && !d.late && !d.dropped {
		return apply.Refuse(orrery.Conflict,
			"job %q has no such undone work; it may be done or dismissed already. If it is stranded, dismiss the job that has failed",
			j.Name)
	}
	if repair := c.openRepairOf(j, d.undone); repair != nil {
		return apply.Refuse(orrery.Conflict,
			"execution %d is retrying the work of execution %d; wait for it, or cancel it first", repair.Id, repair.Repairs)
	}
	c.adoptFormer(j)
	for _, u := range d.undone {
		c.letGo(j, u)
	}
	for _, key := range d.bookings {
		b := loadBooking(c.Tx, j.Uid, key)
		b.Dismissed = true
		c.setBooking(j, key, b)
	}
	if d.late {
		j.Late = nil
	}
	if d.dropped {
		c.clearUndone(j)
	}
	j.Dismissed = j.Late == nil && !c.hasUndoneRuns(j)
	c.trim(j)
	c.saveJob(j)
	c.emitJob(j, &orrerypb.Event{
		Kind:      EventAcknowledged,
		Reason:    attention.Dismissed,
		Execution: command.Execution,
		Date:      command.Date,
	})
	return changedJob(j)
}

// dismissalOf returns what a command selects. It changes nothing.
func (c *transaction) dismissalOf(j *job, command *orrerypb.Dismiss) (d dismissal) {
	selects := func(execution uint64, date int32) bool {
		return cmp.Or(command.Execution, execution) == execution && cmp.Or(command.Date, date) == date
	}
	d.dropped = j.UndoneDropped > 0 && selects(0, 0)
	d.late = j.Late != nil && selects(0, j.Late.Date)
	all := allUndone(c.Tx, j.JobState)
	if !j.UndoneKnown {
		all = formerUndone(c.Tx, j.JobState, c.recordOf)
	}
	for _, u := range all {
		if selects(cmp.Or(u.Execution, u.Behind), u.Date) {
			d.undone = append(d.undone, u)
			d.late = d.late || (j.Late != nil && u.Behind == 0 && workOf(u) == owedWork(j.Late.Date, 0))
		}
	}
	c.Tx.Scan(records.FailedBookings.Of(j.Uid), "", func(row, _ string) bool {
		_, _, key := records.FailedBookings.Split(row)
		if b := loadBooking(c.Tx, j.Uid, key); selects(b.Execution, b.Date) {
			d.bookings = append(d.bookings, key)
		}
		return true
	})
	return d
}

// openRepairOf returns a repair that would still do some of this work after its dismissal, or nil.
// The execution that it repairs may have left the history.
func (c *transaction) openRepairOf(j *job, undone []*orrerypb.Undone) *execution {
	repairs := map[uint64]*execution{}
	for _, id := range openIDs(c.Tx, j.Uid) {
		if x := c.execution(id); x.Repairs != 0 {
			repairs[x.Repairs] = x
		}
	}
	for _, u := range undone {
		repair := cmp.Or(repairs[u.Execution], c.execution(c.recordOf(u.Execution).GetRepairedBy()))
		if repair != nil && !repair.closed() {
			return repair
		}
	}
	return nil
}

// letGo removes a record, and with it the jobs that are stranded behind its execution. Those in which the author lacks
// the role get records of their own, if the work is owed.
func (c *transaction) letGo(j *job, u *orrerypb.Undone) {
	c.removeUndone(j, workOf(u))
	c.handOnUndone(j, u, func(s strandedJob) bool { return !c.Rights.May(orrery.RoleRun, s.job.Scope) })
	if x := c.execution(u.Execution); x != nil {
		x.Dismissed = true
		c.save(x)
	}
}
