package httpapi

import (
	"net/http"
	"strings"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func (a *API) retryExecution(c *call) error { return c.repair(&orrerypb.Repair{}) }

func (a *API) markDone(c *call) error {
	results, err := c.values()
	if err != nil {
		return err
	}
	return c.repair(&orrerypb.Repair{Done: true, Results: results})
}

// repair repairs the execution in the path, and responds with the parts of the first new execution.
func (c *call) repair(r *orrerypb.Repair) error {
	id, _, err := api.ParseExecutionID(c.r.PathValue("id"))
	if err != nil {
		return err
	}
	if strings.Contains(c.r.PathValue("id"), ".") {
		return orrery.Invalidf("execution %q: a repair covers all parts that did not succeed: expected %d", c.r.PathValue("id"), id)
	}
	r.Execution = uint64(id)
	answer, err := c.write("", &orrerypb.Request{Body: &orrerypb.Request_Repair{Repair: r}})
	if err != nil {
		return err
	}
	if answer.GetExecution() == 0 {
		return errKeyReused
	}
	c.setResultHeaders(answer)
	record, err := c.api.readExecution(c.r.Context(), answer.GetExecution())
	if orrery.CodeOf(err) == orrery.NotFound { // it has left the history since
		record = createdRepair(r, answer.GetExecution())
	} else if err != nil {
		return orrery.Errorf(orrery.Unknown, "the repair is execution %d, which could not be read afterwards: %v", answer.GetExecution(), err)
	}
	return c.json(http.StatusOK, api.FromExecution(record))
}

// createdRepair returns a record of a repair with only what its request determines.
func createdRepair(r *orrerypb.Repair, id uint64) *orrerypb.ExecutionRecord {
	record := &orrerypb.ExecutionRecord{Id: id, Cause: uint32(orrery.CauseRepair), State: uint32(orrery.StateQueued), Ready: true}
	if r.Done {
		record.State, record.Outcome, record.Marked = uint32(orrery.StateClosed), uint32(orrery.OutcomeSucceeded), true
	}
	return record
}
