package runs

import (
	"errors"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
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
	isRetry  bool
}

// ask looks up the work that a start would do, before anything is written. The error is a [gateway.Refusal] with an
// Override if the wish does not allow the start. A missing job or execution is left for the write to report.
func (w Wish) ask(c *gateway.Client, request *orrerypb.WorkRequest) (verdict, error) {
	v := verdict{isRetry: request.Retry != nil}
	mayRefuse := w.Intent == work.Finish || v.isRetry // otherwise the answer only serves a warning
	if mayRefuse {
		c = c.Linearizable()
	}
	var err error
	v.standing, err = c.Work(request)
	if err != nil && mayRefuse && orrery.CodeOf(err) != orrery.NotFound {
		return verdict{}, err
	}
	err = work.Decide(v.standing, work.Request{Intent: w.Intent, Confirmed: w.Confirmed, IsRetry: v.isRetry})
	refusal, isRefused := errors.AsType[*work.Refusal](err)
	if !isRefused {
		return v, nil
	}
	override := api.OverrideConfirmed
	if refusal.NeedsAgain {
		override = api.OverrideAgain
	}
	return v, &gateway.Refusal{Cause: orrery.Errorf(orrery.Conflict, "%v", refusal), Override: override}
}

// addTo adds the wish to a command, so that the state can decide again when it applies the command.
func (w Wish) addTo(r *orrerypb.Repair) {
	r.Intent = uint32(w.Intent)
	r.Confirmed = w.Confirmed
}

// askOfRetry is ask for the retry r of the execution id, to which a person has given the changed values.
func (w Wish) askOfRetry(c *gateway.Client, id uint64, r *orrerypb.Repair, changed map[string]string) (verdict, error) {
	retry := &orrerypb.Repair{Execution: id, Values: r.Values, Items: r.Items, Later: r.Later}
	return w.ask(c, &orrerypb.WorkRequest{Retry: retry, Changed: changed})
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
	c.Warn("", fmt.Sprintf("These values are those of execution %d, which is retried in place of %d.", standing.Execution, id))
	return Target{ID: api.FormatID(standing.Execution)}
}

// warn tells a caller who has not been asked what its start repeats or changes.
func (v verdict) warn(c *gateway.Client, w Wish) {
	if w.Confirmed {
		return
	}
	for _, clause := range work.Warnings(v.standing, v.isRetry) {
		c.Warn("", strings.ToUpper(clause[:1])+clause[1:]+".")
	}
}

// needsConfirmation returns a [gateway.Refusal] that a confirmation overrides, or nil if there is no reason for one.
func needsConfirmation(reasons []string) error {
	if len(reasons) == 0 {
		return nil
	}
	cause := orrery.Errorf(orrery.Conflict, "%s", strings.Join(reasons, "; "))
	return &gateway.Refusal{Cause: cause, Override: api.OverrideConfirmed}
}
