package runs

import (
	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Repair repairs the execution with an id, and returns the parts of the first new execution. done is set whenever the
// repair has happened, even with an error.
func Repair(c *gateway.Client, id string, r *orrerypb.Repair) (parts []api.Execution, done gateway.Written, err error) {
	execution, _, err := api.ParseExecutionID(id)
	if err != nil {
		return nil, done, err
	}
	if namesPart(id) {
		return nil, done, orrery.Invalidf("execution %q: a repair covers all parts that did not succeed: expected %d", id, execution)
	}
	r.Execution = uint64(execution)
	if done, err = c.Repair(r); err != nil {
		return nil, gateway.Written{}, err
	}
	record, err := c.PeekExecution(done.GetExecution())
	if orrery.CodeOf(err) == orrery.NotFound { // it has left the history since
		record = createdRepair(r, done.GetExecution())
	} else if err != nil {
		return nil, done, orrery.Errorf(orrery.Unknown, "the repair is execution %d, which could not be read afterwards: %v", done.GetExecution(), err)
	}
	return api.FromExecution(record), done, nil
}

// createdRepair returns a record of a repair with only what its request determines.
func createdRepair(r *orrerypb.Repair, id uint64) *orrerypb.ExecutionRecord {
	record := &orrerypb.ExecutionRecord{Id: id, Cause: uint32(orrery.CauseRepair), State: uint32(orrery.StateQueued), Ready: true}
	if r.Done {
		record.State, record.Outcome, record.Marked = uint32(orrery.StateClosed), uint32(orrery.OutcomeSucceeded), true
	}
	return record
}
