package runs

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// valuesOfItems is [valuesOfRetry] with the corrections that the retried items last ran with. If there are any, it
// limits the retry r to those items.
func valuesOfItems(
	c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair, changed map[string]string,
) (*orrerypb.Values, error) {
	own, err := correctionsOf(c, old, r.Items, changed)
	rows := items.Filter(rowsOfRepair(old, r.Items), items.State.Left)
	switch {
	case err != nil:
		return nil, err
	case own == nil:
		return valuesOfRetry(c, old, changed)
	case len(r.Items) > len(rows):
		return nil, check.Errorf(check.Conflict,
			"%s last ran with corrected values; retry the other items separately", api.ListItems(rows))
	case len(r.Items) == 0:
		for _, row := range rows {
			r.Items = append(r.Items, items.IndexName(row.Index))
		}
	}
	corrected := proto.CloneOf(old)
	corrected.SharedGiven = nil
	corrected.Given = wire.FromGiven(wire.ToGiven(cmp.Or(old.SharedGiven, old.Given)).With(wire.ToGiven(own)))
	values, err := valuesOfRetry(c, corrected, changed)
	return cmp.Or(values, corrected.Given), err
}

// correctionsOf is [work.Corrections] for the named items that x has left, or for all of them. x must have its items,
// which records in lists lack.
func correctionsOf(
	c *gateway.Client, x *orrerypb.ExecutionRecord, names []string, changed map[string]string,
) (*orrerypb.Values, error) {
	rows := items.Filter(rowsOfRepair(x, names), items.State.Left)
	return work.Corrections(x, rows, &orrerypb.Values{Plain: changed}, func(id uint64) *orrerypb.ExecutionRecord {
		ran, _ := c.PeekExecution(id) // the history keeps failures longest
		return ran
	})
}

// splitLater divides the changed values between the job of old and the later jobs in its chain. A value goes into
// r.Later if an edit would make a later job use a default for that parameter: for example area=us, after the later
// job's parameter region was renamed to area. It returns the values for the job of old. old may be nil.
func splitLater(
	c *gateway.Client, old *orrerypb.ExecutionRecord, r *orrerypb.Repair, changed map[string]string,
) (own map[string]string) {
	if old == nil || len(changed) == 0 {
		return changed
	}
	retry := &orrerypb.Repair{Execution: old.Id, Done: r.Done, Redo: r.Redo, Archived: r.Archived}
	standing, _ := c.Linearizable().Work(&orrerypb.WorkRequest{Retry: retry}) // the next question reports a failure
	if len(standing.GetLater()) == 0 {
		return changed
	}
	view, _ := latestJobOf(c, old) // likewise
	own = maps.Clone(changed)
	r.Later = map[string]string{}
	for name, text := range changed {
		lacksIt := func(later *orrerypb.Standing) bool { return slices.Contains(later.Defaulted, name) }
		p, isOwn := gateway.DefinitionOf(view).Params[name]
		if p.Secret || !slices.ContainsFunc(standing.Later, lacksIt) {
			continue
		}
		r.Later[name] = text
		if !isOwn {
			delete(own, name)
		}
	}
	return own
}

// valuesOfRetry is readAgain with the body that the booking of an execution has kept.
func valuesOfRetry(
	c *gateway.Client, old *orrerypb.ExecutionRecord, changed map[string]string,
) (*orrerypb.Values, error) {
	var body *orrerypb.Body
	if key := store.BookingKeyOf(old); key != "" {
		b, err := c.LatestBooking(old.GetJobName(), key)
		if err != nil && check.CodeOf(err) != check.NotFound {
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
	j := gateway.DefinitionOf(view)
	if err := j.Params.CheckNames(job.Given{Values: changed}); err != nil {
		return nil, err
	}
	kept, plain := j.Params.Declared(former), map[string]string{}
	content, lost := c.OpenBody(body)
	if lost == nil {
		if plain, err = j.Params.ExtractWith(content, kept.With(job.Given{Values: changed})); err != nil {
			return nil, err
		}
	}
	plain = job.Given{Values: plain}.With(job.Given{Values: changed}).Values
	err = checkRetry(c, j, old, kept.With(job.Given{Values: plain}))
	if lost != nil && former.Unfit() != "" && (err != nil || (len(changed) == 0 && len(j.Params) > 0)) {
		return nil, check.Invalidf("execution %d: %v; %v: give the values yourself",
			old.GetId(), cmp.Or(err, errors.New(former.Unfit())), lost)
	} else if err != nil {
		return nil, err
	}
	sealed, err := c.SealUnchecked(j.Params, plain)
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

// checkRetry returns the error that the given values would cause in a retry of old. The retry may get other parent
// executions than old had, for example if a failed parent has been repaired. Only the store knows the results of those
// parents, so in that case only the parameters with a given value are checked.
func checkRetry(c *gateway.Client, j job.Job, old *orrerypb.ExecutionRecord, given job.Given) error {
	retry := &orrerypb.ExecutionRecord{
		Given:     wire.FromGiven(given),
		Inherited: old.GetInherited(),
		Parents:   currentParents(c, j, old),
	}
	if mayGetOtherParents(c, j, retry.Parents) {
		j.Params = maps.Clone(j.Params)
		maps.DeleteFunc(j.Params, func(name string, _ job.Param) bool {
			_, isGiven := given.Values[name]
			return !isGiven && given.Sealed[name] == nil
		})
	}
	_, err := store.ValuesOf(&j, retry)
	return err
}

// mayGetOtherParents reports whether a job needs more than the parents of one of its executions, or one of those may
// have ended again.
func mayGetOtherParents(c *gateway.Client, j job.Job, parents []*orrerypb.Parent) bool {
	return len(parents) > 0 && slices.ContainsFunc(j.Needs, func(need job.Need) bool {
		i := slices.IndexFunc(parents, func(p *orrerypb.Parent) bool { return p.GetJob() == need.Job })
		if i < 0 || execution.Outcome(parents[i].GetOutcome()) == execution.OutcomeSucceeded {
			return i < 0
		}
		now, err := c.PeekExecution(parents[i].GetExecution())
		return err != nil || !needsRepair(now)
	})
}

// currentParents returns the parents of an execution of a job under the names that their jobs have now.
func currentParents(c *gateway.Client, j job.Job, x *orrerypb.ExecutionRecord) []*orrerypb.Parent {
	var needed []*orrerypb.JobState
	for _, need := range j.Needs {
		if view, err := c.PeekJob(need.Job); err == nil {
			needed = append(needed, view.GetState())
		}
	}
	return store.CurrentParents(x.GetParents(), needed, func(id uint64) uint64 {
		parent, _ := c.PeekExecution(id)
		return parent.GetUid()
	})
}
