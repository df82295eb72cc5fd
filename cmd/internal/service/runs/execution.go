package runs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/explain"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// Find returns an execution of a job, and the number of the part that id names. The error is NotFound if the job has
// none with that id, even if the id is malformed, as those of Dkron are.
func Find(c *gateway.Client, job, id string) (*orrerypb.ExecutionRecord, int, error) {
	unknown := check.Errorf(check.NotFound, "job %q has no execution %s", job, id)
	execution, part, err := api.ParseExecutionID(id)
	if err != nil {
		return nil, 0, unknown
	}
	record, err := preferJob(c, execution, job)
	if err != nil {
		return nil, 0, err
	}
	if !belongsTo(c, record, job) || (part > 0 && part >= len(record.GetSlots()) && api.RowAt(record, part) == nil) {
		return nil, 0, unknown
	}
	return record, part, nil
}

// preferJob returns the execution with an id. If several share it, that is the one with the job's name.
func preferJob(c *gateway.Client, id execution.ID, job string) (*orrerypb.ExecutionRecord, error) {
	record, err := c.Execution(id)
	if err != nil || record.GetJobName() == job {
		return record, err
	}
	others, err := c.OthersWithID(record)
	if i := slices.IndexFunc(others, func(x *orrerypb.ExecutionRecord) bool { return x.JobName == job }); i >= 0 {
		return others[i], nil
	}
	return record, err
}

// belongsTo reports whether an execution is one of a job. Either may have a name from before a rename.
func belongsTo(c *gateway.Client, record *orrerypb.ExecutionRecord, job string) bool {
	if record.GetJobName() == job {
		return true
	}
	if view, err := c.PeekJob(job); err == nil && view.GetState().GetUid() == record.GetUid() {
		return true
	}
	view, err := c.PeekJob(record.GetJobName())
	if err == nil && view.GetState().GetUid() == record.GetUid() {
		return store.HadName(view.GetState(), job)
	}
	// The job is gone with its former names, but lists still have the execution under the one that it ended with.
	id := record.GetId()
	page, _ := c.SearchArchive(archive.Query{Jobs: []string{job}, MinID: id, Before: id + 1, Limit: 1})
	return slices.ContainsFunc(page.Rows, func(row *orrerypb.ArchiveRow) bool {
		return row.GetExecution().GetCreatedNs() == record.GetCreatedNs()
	})
}

// Parts returns the elements of an execution with its children and its values or, if id names a member or an
// item, that one.
func Parts(c *gateway.Client, id string) ([]api.Execution, error) {
	execution, _, err := api.ParseExecutionID(id)
	if err != nil {
		return nil, err
	}
	record, err := c.Execution(execution)
	if err != nil {
		return nil, err
	}
	return Describe(c, record, id)
}

// NamesPart reports whether an id is that of one member or item, such as 17.1.
func NamesPart(id string) bool { return strings.Contains(id, ".") }

// Describe is [Parts] for a record that was read already.
func Describe(c *gateway.Client, record *orrerypb.ExecutionRecord, id string) ([]api.Execution, error) {
	parts := api.FromExecution(record)
	_, part, _ := api.ParseExecutionID(id)
	if NamesPart(id) {
		if api.HasItems(record) {
			parts = api.AllItems(record)
		}
		if part >= len(parts) {
			return nil, api.NoSuchPart(record, part)
		}
		parts = parts[part : part+1]
	}
	explain.AddWaits(c, []*orrerypb.ExecutionRecord{record}, parts)
	stored, err := storedValues(c, record)
	if err != nil {
		return nil, err
	}
	if parts[0].AwaitsApproval() {
		if err := completeQuestion(c, record, stored, parts[0].Approval); err != nil {
			return nil, err
		}
	}
	if NamesPart(id) {
		stored = valuesOfPart(c, record, part, stored)
	}
	children, values := childrenOf(c, record), api.FromValues(stored)
	for i := range parts {
		parts[i].Children, parts[i].Values = children, values
	}
	return parts, nil
}

// storedValues returns the values of an execution from the state, or else those that its archived record has.
func storedValues(c *gateway.Client, record *orrerypb.ExecutionRecord) ([]*orrerypb.Value, error) {
	values, err := c.Values(record.GetId())
	if check.CodeOf(err) == check.NotFound {
		return record.GetValues(), nil
	} else if err != nil {
		return nil, err
	}
	if lost, err := c.HasLostID(record); lost || err != nil {
		return record.GetValues(), err
	}
	return values, nil
}

const (
	maxDependentsSearched = 20 // maximum number of dependent jobs to search for child executions

	// Maximum number of executions to search in each; covers a minute of a job that runs every second.
	maxChildrenSearched = 100
)

// childrenOf returns the executions triggered by x that are still in the history.
func childrenOf(c *gateway.Client, x *orrerypb.ExecutionRecord) (children []api.Child) {
	if execution.State(x.GetState()) != execution.StateClosed {
		return nil
	}
	view, err := c.PeekJob(x.GetJobName())
	if err != nil {
		return nil // it was deleted
	}
	since := x.GetClosedNs() - int64(time.Minute) // the timestamps may be from different leaders
	dependents := view.GetDependents()
	for _, job := range dependents[:min(maxDependentsSearched, len(dependents))] {
		found, _, err := c.FirstExecutions(&orrerypb.ListExecutionsRequest{
			Job:       job,
			FromNs:    since,
			Ascending: true,
			Limit:     maxChildrenSearched,
		})
		if err != nil {
			continue // children are optional
		}
		for _, child := range found {
			if slices.ContainsFunc(child.GetParents(), func(p *orrerypb.Parent) bool {
				return p.GetExecution() == x.GetId()
			}) {
				children = append(children, api.Child{JobName: job, Execution: strconv.FormatUint(child.GetId(), 10)})
			}
		}
	}
	return children
}

// Cancel cancels an execution of a job on all its members, or one item, and returns the part that id names.
func Cancel(c *gateway.Client, job, id string) (api.Execution, error) {
	record, part, err := Find(c, job, id)
	if err == nil {
		err = checkOwnID(c, record)
	}
	if err == nil && api.HasItems(record) && NamesPart(id) {
		return cancelItem(c, record, part)
	}
	if c.MayBeRetry(err) {
		record, err = cancelledEarlier(c, job, id, err)
	}
	if err == nil {
		err = c.Cancel(record.GetId())
	}
	if err != nil {
		return api.Execution{}, err
	}
	if record.GetClosedNs() != 0 && record.GetCancelling() == "" && len(record.GetSlots()) > 0 {
		c.Warn("", "It had already ended, and keeps its outcome. "+
			"A lost attempt that still runs is stopped once its member is connected, and its result will not count.")
		if repair := record.GetRepairedBy(); repair != 0 {
			c.Warn("", fmt.Sprintf("Its repair, execution %d, is not cancelled, and may repeat the work.", repair))
		}
	}
	if again, err := c.PeekExecution(record.GetId()); err == nil {
		record = again
	}
	all := api.FromExecution(record)
	return all[min(part, len(all)-1)], nil
}

// checkOwnID fails if a command with the id of an execution would change another one.
func checkOwnID(c *gateway.Client, record *orrerypb.ExecutionRecord) error {
	lost, err := c.HasLostID(record)
	if lost {
		return check.Errorf(check.Conflict, "execution %d of %q has ended, and is only in the archive",
			record.Id, record.JobName)
	}
	return err
}

// CancelItems cancels the items of a target from [ItemsOf], and returns their execution. Its other items continue.
func CancelItems(c *gateway.Client, t Target) ([]api.Execution, error) {
	execution, names, invalid := t.resolve(c)
	if err := c.Unless(invalid).Cancel(execution, names...); err != nil {
		return nil, err
	}
	if x, _ := c.PeekExecution(execution); x.GetProgress().GetCanary() && x.Progress.Waiting+x.Progress.Due > 0 {
		c.Warn("", fmt.Sprintf("If you cancel a canary, the next item or member becomes the canary. "+
			"To cancel the whole execution: orrery execution cancel %d.", x.Id))
	}
	return readAfter(c, execution, "changed")
}

// cancelItem cancels the item that is a part of an execution, and returns it.
func cancelItem(c *gateway.Client, record *orrerypb.ExecutionRecord, part int) (api.Execution, error) {
	if api.RowAt(record, part) == nil {
		return api.Execution{}, api.NoSuchPart(record, part)
	}
	if _, err := CancelItems(c, Target{ID: api.ExecutionID(record, part)}); err != nil {
		return api.Execution{}, err
	}
	if again, _ := c.PeekExecution(record.GetId()); api.RowAt(again, part) != nil {
		record = again
	}
	return api.AllItems(record)[part], nil
}

// cancelledEarlier returns a placeholder for an execution that an earlier try cancelled and that has since left the
// history. It returns err if the execution exists but belongs to another job.
func cancelledEarlier(c *gateway.Client, job, id string, err error) (*orrerypb.ExecutionRecord, error) {
	executionID, _, invalid := api.ParseExecutionID(id)
	if invalid != nil {
		return nil, err
	}
	if _, gone := c.PeekExecution(uint64(executionID)); check.CodeOf(gone) != check.NotFound {
		return nil, err
	}
	return &orrerypb.ExecutionRecord{
		Id:      uint64(executionID),
		JobName: job,
		State:   uint32(execution.StateClosed),
		Outcome: uint32(execution.OutcomeCancelled),
	}, nil
}

// Release lets an execution start that waits for other jobs, a pause or its job to be enabled, and returns its parts.
func Release(c *gateway.Client, id string) ([]api.Execution, error) {
	execution, _, err := api.ParseExecutionID(id)
	if err == nil {
		err = c.Release(uint64(execution))
	}
	if err != nil {
		return nil, err
	}
	return readAfter(c, uint64(execution), "released")
}

// readAfter returns the parts of an execution after a write, which a participle names.
func readAfter(c *gateway.Client, execution uint64, written string) ([]api.Execution, error) {
	record, err := c.PeekExecution(execution)
	if check.CodeOf(err) == check.NotFound { // it has ended, and left the history
		return []api.Execution{}, nil
	} else if err != nil {
		return nil, check.Errorf(check.Unknown, "execution %d was %s, but could not be read afterwards: %v",
			execution, written, err)
	}
	return api.FromExecution(record), nil
}

// Stats returns the outcomes of the latest days, including those without executions.
func Stats(c *gateway.Client, days int) (api.Stats, error) {
	stored, err := c.DayCounts()
	counts := map[time.Time]*orrerypb.DayCount{}
	for _, d := range stored {
		counts[wire.Time(d.GetDayNs())] = d
	}
	stats := api.Stats{Stats: []api.DayCount{}}
	today := time.Now().UTC().Truncate(24 * time.Hour)
	for i := days - 1; i >= 0; i-- {
		day := today.AddDate(0, 0, -i)
		stats.Stats = append(stats.Stats, api.DayCount{
			Date:         day,
			SuccessCount: counts[day].GetSucceeded(),
			FailedCount:  counts[day].GetFailed(),
		})
	}
	return stats, err
}
