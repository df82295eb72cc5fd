package gateway

import (
	"cmp"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/archive"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/gate"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

func executionRequest(id uint64) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_GetExecution{GetExecution: &orrerypb.GetExecutionRequest{Id: id}}}
}

// Execution reads the execution that a response is about, from the state or else from the archive. The error is
// NotFound if neither has it, or the caller may not see it.
func (c *Client) Execution(id execution.ID) (*orrerypb.ExecutionRecord, error) {
	defer c.ReportIndex()
	record, err := c.PeekExecution(uint64(id))
	if check.CodeOf(err) == check.NotFound {
		return c.archivedExecution(uint64(id), err)
	}
	if execution.Reason(record.GetReason()) == execution.ReasonRestored { // it may have ended after the snapshot
		ended, err := c.archivedExecution(uint64(id), nil)
		if archive.IsEndOf(ended, record) {
			return ended, nil
		}
		if check.CodeOf(err) == check.Unavailable {
			c.Warn("", fmt.Sprintf("the archive cannot be read, so the outcome shown for execution %d may not "+
				"be its real one", id))
		}
	}
	return record, err
}

// PeekExecution is Execution without the archive and without a report to the listener, for one that is only consulted.
func (c *Client) PeekExecution(id uint64) (*orrerypb.ExecutionRecord, error) {
	response, err := c.read(executionRequest(id))
	if err != nil {
		return nil, err
	}
	return response.GetExecutions()[0], nil
}

// LatestExecution is PeekExecution from the leader.
func (c *Client) LatestExecution(id uint64) (*orrerypb.ExecutionRecord, error) {
	response, err := c.readFromLeader(executionRequest(id))
	if err != nil {
		return nil, err
	}
	return response.GetExecutions()[0], nil
}

// Values returns the values of an execution's parameters.
func (c *Client) Values(execution uint64) ([]*orrerypb.Value, error) {
	response, err := c.read(executionRequest(execution))
	return response.GetValues(), err
}

// AskedItems returns the items that an execution would run once it is approved, with their own values. The result is nil
// if the execution waits for no approval, or the server that answers has a release that cannot tell.
func (c *Client) AskedItems(execution uint64) ([]*orrerypb.ItemValues, error) {
	response, err := c.read(executionRequest(execution))
	return response.GetAskedItems(), err
}

func executionsRequest(r *orrerypb.ListExecutionsRequest) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_ListExecutions{ListExecutions: r}}
}

// Executions returns a range of a list of executions, and its length.
func (c *Client) Executions(r *orrerypb.ListExecutionsRequest, p Range) ([]*orrerypb.ExecutionRecord, int, error) {
	return longList[*orrerypb.ExecutionRecord]{
		client: c, ordered: r.Sort == "" || r.Sort == "id",
		id: (*orrerypb.ExecutionRecord).GetId, records: (*orrerypb.Response).GetExecutions,
		read: func(start, limit uint64, part *orrerypb.ListPart) (*orrerypb.Response, error) {
			page := proto.CloneOf(r) // the Gateway actor retains requests
			page.Start = start
			page.Limit = limit
			page.Part = part
			response, err := c.read(executionsRequest(page))
			c.reflects(response.GetIndex())
			return response, err
		},
	}.all(p)
}

// FirstExecutions returns the start of a list, up to r.Limit executions, and its length.
func (c *Client) FirstExecutions(r *orrerypb.ListExecutionsRequest) ([]*orrerypb.ExecutionRecord, int, error) {
	response, err := c.read(executionsRequest(r))
	return response.GetExecutions(), int(response.GetTotal()), err
}

// ScanPerRequest is how many executions one request should search, a few milliseconds of work.
const ScanPerRequest = 5_000

// SearchExecutions searches the [ScanPerRequest] executions before r.Before for at most r.Limit that match, newest
// first. It lowers r.Limit if they do not fit in a message. more is r.Before for the next search; 0: there is none.
func (c *Client) SearchExecutions(
	r *orrerypb.ListExecutionsRequest,
) (found []*orrerypb.ExecutionRecord, more uint64, err error) {
	for r.Looks = ScanPerRequest; ; r.Limit /= 2 {
		response, err := c.read(executionsRequest(r))
		switch {
		case err == nil:
			c.reflects(response.GetIndex())
			return response.GetExecutions(), response.GetMore(), nil
		case !exceedsMessageSize(err) || r.Limit <= 1:
			return nil, 0, err
		}
	}
}

// CompleteSince returns the creation time before which executions of a list may have left the history. It is zero if
// none has. Call it after reading the list: the time never decreases.
func (c *Client) CompleteSince(r *orrerypb.ListExecutionsRequest) (time.Time, error) {
	r = proto.CloneOf(r)
	// No execution is before 1.
	r.Completeness = true
	r.Looks = 1
	r.Limit = 1
	r.Start = 0
	r.Sort = ""
	r.Before = 1
	r.Values = false
	response, err := c.read(executionsRequest(r))
	if check.CodeOf(err) == check.NotFound { // the job was deleted meanwhile
		err = nil
	}
	return wire.Time(response.GetCompleteSinceNs()), err
}

func countRequest(now time.Time) *orrerypb.Request {
	return &orrerypb.Request{Body: &orrerypb.Request_Count{Count: &orrerypb.CountRequest{NowNs: wire.Nanos(now)}}}
}

// Count counts jobs and executions by their state.
func (c *Client) Count(now time.Time) (*orrerypb.Count, error) {
	response, err := c.read(countRequest(now))
	return response.GetCount(), err
}

// DayCounts returns the outcomes of executions, for each day that has some.
func (c *Client) DayCounts() ([]*orrerypb.DayCount, error) {
	response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_Stats{Stats: &orrerypb.StatsRequest{}}})
	if err == nil {
		c.reflects(response.GetIndex())
	}
	return response.GetDays(), err
}

// Run starts an execution of a job.
func (c *Client) Run(r *orrerypb.RunRequest) (Written, error) {
	body := &orrerypb.Request{Body: &orrerypb.Request_RunForDate{RunForDate: r}}
	if len(r.Items) > 0 {
		body.Body = &orrerypb.Request_RunItems{RunItems: r}
	} else if r.Date == 0 && r.Values == nil {
		body.Body = &orrerypb.Request_Run{Run: r}
	}
	return c.write(change{action: store.ActionRunJob, target: r.GetName(), body: body})
}

// Cancel cancels some items of an execution or, without any, all of it.
func (c *Client) Cancel(execution uint64, items ...string) error {
	r := &orrerypb.CancelRequest{Execution: execution, Items: items}
	body := &orrerypb.Request{Body: &orrerypb.Request_Cancel{Cancel: r}}
	if len(items) > 0 {
		body.Body = &orrerypb.Request_CancelItems{CancelItems: r}
	}
	_, err := c.write(change{action: store.ActionCancelExecution, target: api.FormatID(execution), body: body})
	return err
}

// Approve answers an execution that waits for an approval.
func (c *Client) Approve(a *orrerypb.Approve) error {
	action := gate.ActionApprove
	if a.Reject {
		action = gate.ActionReject
	}
	_, err := c.write(change{
		action: action, target: api.FormatID(a.Execution), fits: hasExecution,
		body: &orrerypb.Request{Body: &orrerypb.Request_Approve{Approve: a}},
	})
	return err
}

// Release lets an execution pass the jobs that it waits for, pauses and disabled.
func (c *Client) Release(execution uint64) error {
	_, err := c.write(change{
		action: store.ActionReleaseExecution, target: api.FormatID(execution), fits: hasExecution,
		body: &orrerypb.Request{Body: &orrerypb.Request_Release{Release: &orrerypb.Release{Execution: execution}}},
	})
	return err
}

// Repair runs again what did not succeed in an execution, or marks it as done. The answer has the first new execution.
func (c *Client) Repair(r *orrerypb.Repair) (Written, error) {
	body := &orrerypb.Request{Body: &orrerypb.Request_Repair{Repair: r}}
	if len(r.Items) > 0 {
		body.Body = &orrerypb.Request_RepairItems{RepairItems: r}
	}
	return c.write(change{
		action: store.ActionRetryExecution,
		target: cmp.Or(r.GetJob(), api.FormatID(r.GetExecution())),
		fits:   hasExecution,
		body:   body,
	})
}

// RerunEarly repeats the runs of a job that came early. The answer's execution is their backfill, if there is one.
func (c *Client) RerunEarly(job string) (Written, error) {
	return c.write(change{
		action: store.ActionRerunEarly, target: job,
		body: &orrerypb.Request{Body: &orrerypb.Request_RerunEarly{RerunEarly: &orrerypb.JobRequest{Name: job}}},
	})
}

// Ping reports on a run of a job elsewhere. It has no idempotency key, and is not logged: the job's history has it.
func (c *Client) Ping(p *orrerypb.PingRequest) error {
	_, err := c.commit(&orrerypb.Request{Author: c.Author(), Body: &orrerypb.Request_Ping{Ping: p}})
	return err
}

// Work returns where the work stands that a retry or a new run would do. The result is nil if nothing is known
// against it.
func (c *Client) Work(r *orrerypb.WorkRequest) (*orrerypb.Standing, error) {
	response, err := c.read(&orrerypb.Request{Body: &orrerypb.Request_Work{Work: r}})
	return response.GetStanding(), err
}

// SettledDates returns those failed dates of a job in a backfill whose work has since been done or dismissed, or is under
// way. It returns none if the server that answers has a release that cannot tell.
func (c *Client) SettledDates(backfill uint64, part *orrerypb.BackfillJob) ([]int32, error) {
	if len(part.FailedDates) == 0 {
		return nil, nil
	}
	standing, err := c.Work(&orrerypb.WorkRequest{Backfill: backfill, Uid: part.Uid})
	return standing.GetSettledDates(), err
}
