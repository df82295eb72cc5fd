package runs

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Retry runs again what did not succeed in a target, and returns the parts of the first new execution. changed replace
// the values of their names. done is set whenever the repair has happened, even with an error.
func Retry(
	c *gateway.Client, t Target, changed map[string]string, wish Wish,
) (parts []api.Execution, done gateway.Written, err error) {
	t = selectByValues(c, t, changed)
	r := &orrerypb.Repair{Intent: uint32(wish.Intent), Confirmed: wish.Confirmed}
	old, invalid := t.prepare(c, r)
	switch {
	case mayRepair(old, r) && succeededInArchive(c, old):
		invalid = orrery.Errorf(orrery.Conflict, "execution %d has succeeded, which only the archive knows, "+
			"so a retry would repeat its work; if you want that, use orrery job run %s", old.Id, old.JobName)
	case mayRepair(old, r):
		r.Values, invalid = valuesOfItems(c, old, r, changed)
	case len(changed) > 0:
		r.Values = &orrerypb.Values{} // the leader says why it cannot have any
	}
	var v verdict
	if invalid == nil && old != nil && old.RepairedBy == 0 {
		v, invalid = wish.askOfRetry(c, old.Id, r, t.selecting(changed))
	}
	parts, done, err = repair(c.Unless(invalid), r)
	if err != nil {
		return parts, done, t.explainArchived(c, err)
	}
	v.warn(c, wish)
	if mayRepair(old, r) && old.Repairs != 0 && v.standing.GetDoubt() == "" {
		// A standing knows only the attempts of old, and not the lost ones of the executions that old was to repair.
		c.Warn("", explain.LossesOf(c, old).AboutRetry()...)
	}
	if mayRepair(old, r) && len(r.Items) == 0 {
		warnOfItems(c, old, changed)
	}
	return parts, done, nil
}

// succeededInArchive reports whether a restore or a recovery has cancelled a run whose success it could not read.
func succeededInArchive(c *gateway.Client, x *orrerypb.ExecutionRecord) bool {
	if orrery.Reason(x.GetReason()) != orrery.ReasonRestored {
		return false
	}
	ended, _ := c.Execution(orrery.ExecutionID(x.Id)) // it warns if the archive is away
	return orrery.Outcome(ended.GetOutcome()) == orrery.OutcomeSucceeded
}

// RetryBooking is Retry for the last run of a booking, which may have left the history.
func RetryBooking(
	c *gateway.Client, job, key string, changed map[string]string, wish Wish,
) (parts []api.Execution, done gateway.Written, err error) {
	r := &orrerypb.Repair{Job: job, Booking: key}
	b, invalid := c.LatestBooking(job, key)
	last := &orrerypb.ExecutionRecord{
		Id:      b.GetExecution(),
		JobName: job,
		Booking: key,
		Outcome: b.GetOutcome(),
		Given:   b.GetValues(),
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
		v.warn(c, wish)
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
	warnOfItems(c, record, changed)
	if hasCorrections(c, record, changed) {
		return valuesOfItems(c, record, r, changed)
	}
	if b.GetDueNs() == 0 { // an earlier release has kept no values
		last.Given = cmp.Or(record.GetSharedGiven(), record.GetGiven())
	}
	return readAgain(c, last, b.GetBody(), changed)
}

func needsRepair(x *orrerypb.ExecutionRecord) bool {
	outcome := orrery.Outcome(x.GetOutcome())
	return x.GetId() != 0 && outcome != orrery.OutcomeNone &&
		outcome != orrery.OutcomeSucceeded && x.GetRepairedBy() == 0
}

// valuesOfRetry is readAgain with the body that the booking of an execution has kept.
func valuesOfRetry(
	c *gateway.Client, old *orrerypb.ExecutionRecord, changed map[string]string,
) (*orrerypb.Values, error) {
	var body *orrerypb.Body
	if key := store.BookingKeyOf(old); key != "" {
		b, err := c.LatestBooking(old.GetJobName(), key)
		if err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return nil, err
		}
		if b.GetExecution() == old.GetId() {
			body = b.GetBody()
		}
	}
	return readAgain(c, old, body, changed)
}

// readAgain returns all given values of a retry, checked against today's definition, or nil if they stay the same.
// The first of these counts: the changed ones, those of the old execution, those in the body.
func readAgain(
	c *gateway.Client, old *orrerypb.ExecutionRecord, body *orrerypb.Body, changed map[string]string,
) (*orrerypb.Values, error) {
	shared := cmp.Or(old.GetSharedGiven(), old.GetGiven()) // what was given for some items is not for the others
	former := wire.ToGiven(shared)
	if len(changed) == 0 && body == nil && former.Unfit() == "" {
		return nil, nil
	}
	view, err := latestJobOf(c, old)
	if err != nil {
		return nil, err
	}
	job := gateway.DefinitionOf(view)
	if err := job.Params.CheckNames(orrery.Given{Values: changed}); err != nil {
		return nil, err
	}
	kept, plain := job.Params.Declared(former), map[string]string{}
	content, lost := c.OpenBody(body)
	if lost == nil {
		if plain, err = job.Params.ExtractWith(content, kept.With(orrery.Given{Values: changed})); err != nil {
			return nil, err
		}
	}
	plain = orrery.Given{Values: plain}.With(orrery.Given{Values: changed}).Values
	err = checkRetry(c, job, old, kept.With(orrery.Given{Values: plain}))
	if lost != nil && former.Unfit() != "" && (err != nil || (len(changed) == 0 && len(job.Params) > 0)) {
		return nil, orrery.Invalidf("execution %d: %v; %v: give the values yourself",
			old.GetId(), cmp.Or(err, errors.New(former.Unfit())), lost)
	} else if err != nil {
		return nil, err
	}
	sealed, err := c.SealUnchecked(job.Params, plain)
	values := cmp.Or(wire.FromGiven(kept.With(sealed)), &orrerypb.Values{})
	values.Withheld = slices.DeleteFunc(slices.Clone(shared.GetWithheld()), func(name string) bool {
		_, given := plain[name]
		return given
	})
	return values, err
}

// latestJobOf returns the job of an execution, which keeps a former name in a scope that the job has left.
func latestJobOf(c *gateway.Client, x *orrerypb.ExecutionRecord) (*orrerypb.JobView, error) {
	name := x.GetJobName()
	view, err := c.LatestJob(name)
	if x.GetUid() == 0 || view.GetState().GetUid() == x.GetUid() {
		return view, err
	}
	err = c.EachJob(&orrerypb.ListJobsRequest{Brief: true}, func(job *orrerypb.JobView) bool {
		if job.GetState().GetUid() == x.GetUid() {
			name = job.GetState().GetName()
		}
		return name == x.GetJobName()
	})
	if err != nil {
		return nil, err
	}
	return c.LatestJob(name)
}

// checkRetry returns the error for which the retry of an execution would fail with these given values. If it gets other
// parents, only the state knows what they hand on, so only the given values are checked.
func checkRetry(c *gateway.Client, job orrery.Job, old *orrerypb.ExecutionRecord, given orrery.Given) error {
	retry := &orrerypb.ExecutionRecord{
		Given:     wire.FromGiven(given),
		Inherited: old.GetInherited(),
		Parents:   currentParents(c, job, old),
	}
	if mayGetOtherParents(c, job, retry.Parents) {
		job.Params = maps.Clone(job.Params)
		maps.DeleteFunc(job.Params, func(name string, _ orrery.Param) bool {
			_, isGiven := given.Values[name]
			return !isGiven && given.Sealed[name] == nil
		})
	}
	_, err := store.ValuesOf(&job, retry)
	return err
}

// mayGetOtherParents reports whether a job needs more than the parents of one of its executions, or one of those may
// have ended again.
func mayGetOtherParents(c *gateway.Client, job orrery.Job, parents []*orrerypb.Parent) bool {
	return len(parents) > 0 && slices.ContainsFunc(job.Needs, func(need orrery.Need) bool {
		i := slices.IndexFunc(parents, func(p *orrerypb.Parent) bool { return p.GetJob() == need.Job })
		if i < 0 || orrery.Outcome(parents[i].GetOutcome()) == orrery.OutcomeSucceeded {
			return i < 0
		}
		now, err := c.PeekExecution(parents[i].GetExecution())
		return err != nil || !needsRepair(now)
	})
}

// currentParents returns the parents of an execution of a job under the names that their jobs have now.
func currentParents(c *gateway.Client, job orrery.Job, x *orrerypb.ExecutionRecord) []*orrerypb.Parent {
	var needed []*orrerypb.JobState
	for _, need := range job.Needs {
		if view, err := c.PeekJob(need.Job); err == nil {
			needed = append(needed, view.GetState())
		}
	}
	return store.CurrentParents(x.GetParents(), needed, func(id uint64) uint64 {
		parent, _ := c.PeekExecution(id)
		return parent.GetUid()
	})
}

func repair(c *gateway.Client, r *orrerypb.Repair) (parts []api.Execution, done gateway.Written, err error) {
	if done, err = c.Repair(r); err != nil {
		return nil, gateway.Written{}, err
	}
	record, err := c.PeekExecution(done.GetExecution())
	if orrery.CodeOf(err) == orrery.NotFound { // it has left the history since
		record = createdRepair(r, done.GetExecution())
	} else if err != nil {
		return nil, done, orrery.Errorf(
			orrery.Unknown, "the repair is execution %d, which could not be read afterwards: %v",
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
		Cause:   uint32(orrery.CauseRepair),
		State:   uint32(orrery.StateQueued),
		Ready:   true,
	}
	if r.Done {
		record.State = uint32(orrery.StateClosed)
		record.Outcome = uint32(orrery.OutcomeSucceeded)
		record.Marked = true
	}
	return record
}
