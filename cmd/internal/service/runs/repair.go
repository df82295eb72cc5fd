package runs

import (
	"cmp"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Retry runs again what did not succeed in a target, and returns the parts of the first new execution. changed replace
// the values of their names. done is set whenever the repair has happened, even with an error.
func Retry(
	c *gateway.Client, t Target, changed map[string]string, wish Wish,
) (parts []api.Execution, done gateway.Written, err error) {
	t = selectByValues(c, t, changed)
	r := &orrerypb.Repair{}
	wish.addTo(r)
	old, invalid := t.prepare(c, r)
	changed = splitLater(c, old, r, changed)
	switch {
	case mayRepair(old, r) && succeededInArchive(c, old):
		invalid = check.Errorf(check.Conflict, "according to the archive, execution %d has succeeded, "+
			"so a retry would repeat its work; if you want that, use orrery job run %s", old.Id, old.JobName)
	case mayRepair(old, r):
		r.Values, invalid = valuesOfItems(c, old, r, changed)
	case old != nil && len(old.Lacking)+int(old.Progress.GetAway()) > 0: // it catches up on members
		r.Values, invalid = valuesOfRetry(c, old, changed)
	case len(changed) > 0:
		r.Values = &orrerypb.Values{} // the leader says why it cannot have any
	}
	if invalid == nil {
		invalid = askOfParents(c, r)
	}
	var v verdict
	if invalid == nil && old != nil && old.RepairedBy == 0 {
		v, invalid = wish.askOfRetry(c, old.Id, r, t.selecting(changed))
	}
	parts, done, err = repair(c.Unless(invalid), r)
	if err != nil {
		return parts, done, t.explainArchived(c, err)
	}
	v.warn(c)
	if mayRepair(old, r) && len(r.Items) == 0 {
		warnOfItems(c, old, changed)
	}
	if execution.Outcome(old.GetOutcome()) == execution.OutcomeSucceeded && len(r.Items) == 0 {
		warnOfDismissed(c, old, done.GetExecution())
	}
	return parts, done, nil
}

// succeededInArchive reports whether a restore or a recovery has cancelled a run whose success it could not read.
func succeededInArchive(c *gateway.Client, x *orrerypb.ExecutionRecord) bool {
	if execution.Reason(x.GetReason()) != execution.ReasonRestored {
		return false
	}
	ended, _ := c.Execution(execution.ID(x.Id)) // it warns if the archive is away
	return execution.Outcome(ended.GetOutcome()) == execution.OutcomeSucceeded
}

// RetryBooking is Retry for the last run of a booking, which may have left the history.
func RetryBooking(
	c *gateway.Client, job, key string, changed map[string]string, wish Wish,
) (parts []api.Execution, done gateway.Written, err error) {
	r := &orrerypb.Repair{Job: job, Booking: key}
	wish.addTo(r)
	b, invalid := c.LatestBooking(job, key)
	last := &orrerypb.ExecutionRecord{
		Id:      b.GetExecution(),
		JobName: job,
		Booking: key,
		Outcome: b.GetOutcome(),
		Given:   b.GetValues(),
	}
	if b.GetHeld() { // a restore has ended the execution that stands for it
		last.Id, last.Outcome = b.Continues, uint32(execution.OutcomeCancelled)
	}
	if invalid == nil && needsRepair(last) {
		r.Values, invalid = valuesOfBooking(c, b, last, r, changed)
	}
	var v verdict
	if invalid == nil && needsRepair(last) {
		v, invalid = wish.askOfRetry(c, last.Id, r, nil)
	}
	parts, done, err = repair(c.Unless(invalid), r)
	if err == nil {
		v.warn(c)
	}
	return parts, done, err
}

// valuesOfBooking returns the values of the retry r of a booking, as [readAgain] does. last outlines its last run.
func valuesOfBooking(
	c *gateway.Client, b *orrerypb.Booking, last *orrerypb.ExecutionRecord, r *orrerypb.Repair, changed map[string]string,
) (*orrerypb.Values, error) {
	record, err := c.PeekExecution(last.Id)
	if err != nil { // it has left the history
		return readAgain(c, last, b.GetBody(), changed)
	}
	changed = splitLater(c, record, r, changed)
	warnOfItems(c, record, changed)
	if own, err := correctionsOf(c, record, nil, changed); own != nil || err != nil {
		return valuesOfItems(c, record, r, changed)
	}
	if b.GetDueNs() == 0 { // an earlier release has kept no values
		last.Given = cmp.Or(record.GetSharedGiven(), record.GetGiven())
	}
	return readAgain(c, last, b.GetBody(), changed)
}

func needsRepair(x *orrerypb.ExecutionRecord) bool {
	outcome := execution.Outcome(x.GetOutcome())
	return x.GetId() != 0 && outcome != execution.OutcomeNone &&
		outcome != execution.OutcomeSucceeded && x.GetRepairedBy() == 0
}

func repair(c *gateway.Client, r *orrerypb.Repair) (parts []api.Execution, done gateway.Written, err error) {
	if done, err = c.Repair(r); err != nil {
		return nil, gateway.Written{}, err
	}
	record, err := c.PeekExecution(done.GetExecution())
	if check.CodeOf(err) == check.NotFound { // it has left the history since
		record = createdRepair(r, done.GetExecution())
	} else if err != nil {
		return nil, done, check.Errorf(
			check.Unknown, "the repair is execution %d, which could not be read afterwards: %v",
			done.GetExecution(), err,
		)
	}
	return api.FromExecution(record), done, nil
}

// createdRepair returns a record of a repair with only what its request determines.
func createdRepair(r *orrerypb.Repair, id uint64) *orrerypb.ExecutionRecord {
	record := &orrerypb.ExecutionRecord{
		Id:      id,
		JobName: r.Job,
		Cause:   uint32(execution.CauseRepair),
		State:   uint32(execution.StateQueued),
		Ready:   true,
	}
	if r.Done {
		record.State = uint32(execution.StateClosed)
		record.Outcome = uint32(execution.OutcomeSucceeded)
		record.Marked = true
	}
	return record
}
