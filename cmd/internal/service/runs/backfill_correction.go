package runs

import (
	"errors"
	"fmt"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// correction is what `backfill --failed` changes about the values of the backfill that it repairs. It may be nothing.
type correction struct {
	values map[string]string
	// replaced has those of values that take the place of another text in the former backfill. They may be meant for
	// other work, such as another customer's. It is empty once a person has confirmed them.
	replaced    map[string]string
	keepsFormer bool // values has all that the former backfill was given
	wish        Wish
}

// correctionFor compares the values of a request with those of the former backfill.
func correctionFor(former *orrerypb.BackfillRecord, values map[string]api.Scalar, confirmed bool) correction {
	given := former.GetRequest().GetValues()
	fix := correction{
		values: map[string]string{}, replaced: map[string]string{}, keepsFormer: len(given.GetSealed()) == 0,
		wish: Wish{Intent: work.Finish, Confirmed: confirmed},
	}
	for name, value := range values {
		fix.values[name] = string(value)
	}
	for name, was := range given.GetPlain() {
		now, isGiven := fix.values[name]
		fix.keepsFormer = fix.keepsFormer && isGiven && now == was
		if isGiven && now != was && !confirmed {
			fix.replaced[name] = now
		}
	}
	return fix
}

// withoutSettled returns the executions whose corrected retry would repeat nothing, and whether the jobs of all those
// declare all the values. It warns of executions that only lack a confirmation.
func (fix correction) withoutSettled(
	c *gateway.Client, broken []*orrerypb.ExecutionRecord,
) (left []*orrerypb.ExecutionRecord, takeValues bool, err error) {
	takeValues = true
	for _, x := range broken {
		retry, declaresAll := fix.retryOf(c, x)
		err := fix.ask(c, x, retry)
		refusal, _ := errors.AsType[*gateway.Refusal](err)
		switch {
		case err == nil && fix.needsSeparateRetries(c, x):
			c.Warn(x.JobName, fmt.Sprintf("%v is left out, because some of its items have corrected values; "+
				"retry them with orrery execution retry %d --item NAME", schedule.Date(x.Date), x.Id))
		case err == nil:
			left = append(left, x)
			takeValues = takeValues && declaresAll
		case refusal == nil || refusal.Override == "":
			return nil, false, err
		case refusal.Override == api.OverrideConfirmed:
			c.Warn(x.JobName, fmt.Sprintf("%v is left out, unless you add --yes: %v", schedule.Date(x.Date), refusal))
		}
	}
	return left, takeValues, nil
}

// needsSeparateRetries reports whether a repair of x in the backfill would lose a value that was corrected for some
// items, because their corrections differ.
func (fix correction) needsSeparateRetries(c *gateway.Client, x *orrerypb.ExecutionRecord) bool {
	if x.Repairs == 0 {
		return false
	}
	whole, err := c.PeekExecution(x.Id)
	if err != nil {
		return true
	}
	_, err = correctionsOf(c, whole, nil, fix.values)
	return err != nil
}

// ask is [Wish.askOfRetry] for x. It also refuses if the new values are those of another failure, such as another
// customer's: the repair would do that customer's work, and the work of x would no longer be listed.
func (fix correction) ask(c *gateway.Client, x *orrerypb.ExecutionRecord, retry *orrerypb.Repair) error {
	v, err := fix.wish.askOfRetry(c, x.Id, retry, fix.replaced)
	other := v.standing.GetExecution()
	if other == 0 || other == x.Id {
		return err
	}
	cause := check.Errorf(check.Conflict,
		"with these parameter values, the retry of execution %d would do the work of execution %d instead, "+
			"and its own work would no longer be listed", x.Id, other)
	return &gateway.Refusal{Cause: cause, Override: api.OverrideConfirmed}
}

// retryOf returns the corrected retry of x, as far as a question about its work needs it, and whether its job declares
// all the values.
func (fix correction) retryOf(c *gateway.Client, x *orrerypb.ExecutionRecord) (retry *orrerypb.Repair, declaresAll bool) {
	if len(fix.values) == 0 {
		return &orrerypb.Repair{}, true
	}
	view, _ := c.PeekJob(x.JobName) // a job that is gone declares nothing
	changed := job.Given{Values: fix.values}
	retry = &orrerypb.Repair{Values: wire.FromGiven(wire.ToGiven(x.Given).With(changed))}
	return retry, gateway.DefinitionOf(view).Params.CheckNames(changed) == nil
}
