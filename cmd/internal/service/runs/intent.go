package runs

import (
	"errors"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Wish says how much a caller wants a start. The zero value checks nothing.
type Wish struct {
	Intent    work.Intent
	Confirmed bool // see [work.Request]
}

// verdict is what [Wish.ask] has found out about a start.
type verdict struct {
	standing *orrerypb.Standing
	request  work.Request
}

// ask looks up the work that a start would do, before anything is written, and decides about the start. The error is a
// [gateway.Refusal] with an Override if the wish does not allow it. A missing job or execution is left for the write to
// report.
func (w Wish) ask(c *gateway.Client, way work.Way, question *orrerypb.WorkRequest) (verdict, error) {
	var standing *orrerypb.Standing
	var err error
	if w.Intent == work.Finish || way == work.Retry {
		standing, err = latestStanding(c, question)
	} else {
		standing, _ = c.Work(question) // it only serves a warning
	}
	if err != nil {
		return verdict{}, err
	}
	v := verdict{standing, work.Request{Way: way, Intent: w.Intent, Confirmed: w.Confirmed}}
	return v, decide(v.standing, v.request)
}

// latestStanding reads where work stands after all confirmed writes. The standing is nil if nothing is known about the
// work, as for a missing job or execution.
func latestStanding(c *gateway.Client, question *orrerypb.WorkRequest) (*orrerypb.Standing, error) {
	standing, err := c.Linearizable().Work(question)
	if check.CodeOf(err) == check.NotFound {
		return nil, nil
	}
	return standing, err
}

// decide is [work.Decide], with a refusal that tells clients how to override it.
func decide(standing *orrerypb.Standing, request work.Request) error {
	refusal, isRefused := errors.AsType[*work.Refusal](work.Decide(standing, request))
	if !isRefused {
		return nil
	}
	override := api.OverrideConfirmed
	if refusal.NeedsAgain {
		override = api.OverrideAgain
	}
	return &gateway.Refusal{Cause: check.Errorf(check.Conflict, "%v", refusal), Override: override}
}

// addTo adds the wish to a command, so that the state can decide again when it applies the command.
func (w Wish) addTo(r *orrerypb.Repair) {
	r.Intent = uint32(w.Intent)
	r.Confirmed = w.Confirmed
}

// askOfRetry is ask for the retry r of the execution id, to which a person has given the changed values.
func (w Wish) askOfRetry(c *gateway.Client, id uint64, r *orrerypb.Repair, changed map[string]string) (verdict, error) {
	retry := &orrerypb.Repair{Execution: id, Values: r.Values, Items: r.Items, Later: r.Later, Archived: r.Archived}
	return w.ask(c, work.Retry, &orrerypb.WorkRequest{Retry: retry, Changed: changed})
}

// selectByValues returns the target that a retry of t with the changed values is for. That is another execution if the
// values are those of its undone work.
func selectByValues(c *gateway.Client, t Target, changed map[string]string) Target {
	id, _, err := api.ParseExecutionID(t.ID)
	if err != nil || len(t.selecting(changed)) == 0 {
		return t
	}
	request := &orrerypb.WorkRequest{Retry: &orrerypb.Repair{Execution: uint64(id)}, Changed: changed}
	standing, _ := c.Linearizable().Work(request) // the next question reports a failure
	if standing.GetExecution() == 0 || standing.Execution == uint64(id) {
		return t
	}
	c.Warn("", fmt.Sprintf("These parameter values match execution %d, so it is retried instead of execution %d.",
		standing.Execution, id))
	return Target{ID: api.FormatID(standing.Execution)}
}

// warn tells a caller who has not been asked what its start repeats or changes.
func (v verdict) warn(c *gateway.Client) {
	if v.request.Confirmed {
		return
	}
	for _, clause := range work.Warnings(v.standing, v.request) {
		c.Warn("", strings.ToUpper(clause[:1])+clause[1:]+".")
	}
}
