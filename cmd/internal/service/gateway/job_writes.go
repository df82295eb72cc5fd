package gateway

import (
	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// PutJob creates or replaces a job.
func (c *Client) PutJob(r *orrerypb.PutJobRequest) (Written, error) {
	if err := c.checkKeysOf(r); err != nil {
		return Written{}, err
	}
	return c.write(change{
		action: store.ActionUpdateJob,
		target: r.GetJob().GetName(),
		body:   &orrerypb.Request{Body: &orrerypb.Request_PutJob{PutJob: r}},
	})
}

// DeleteJob deletes a job. Unless version is 0, the job must have it. The error is Conflict if another job
// needs this one.
func (c *Client) DeleteJob(name string, version uint64) (Written, error) {
	return c.write(change{
		action: store.ActionDeleteJob, target: name,
		body: &orrerypb.Request{
			Body: &orrerypb.Request_DeleteJob{DeleteJob: &orrerypb.JobRequest{Name: name, CheckVersion: version}},
		},
	})
}

// Toggle enables or disables a job.
func (c *Client) Toggle(r *orrerypb.ToggleRequest) (Written, error) {
	return c.write(change{
		action: store.ActionEnableJob,
		target: r.GetName(),
		body:   &orrerypb.Request{Body: &orrerypb.Request_Toggle{Toggle: r}},
	})
}

// RenameJob gives a job another name, if it is at a version; 0: any.
func (c *Client) RenameJob(name, to string, version uint64) (Written, error) {
	return c.write(change{
		action: store.ActionRenameJob, target: name,
		body: &orrerypb.Request{
			Body: &orrerypb.Request_RenameJob{
				RenameJob: &orrerypb.RenameJobRequest{Name: name, To: to, CheckVersion: version},
			},
		},
	})
}

// ClearHistory deletes the closed executions of a job and resets its counters.
func (c *Client) ClearHistory(job string) (Written, error) {
	return c.write(change{
		action: store.ActionClearHistory, target: job,
		body: &orrerypb.Request{
			Body: &orrerypb.Request_ClearHistory{ClearHistory: &orrerypb.ClearHistoryRequest{Name: job}},
		},
	})
}

const (
	// MaxMemo limits the response that [Client.WriteJobs] stores for retries, in bytes: about a thousand changes.
	MaxMemo = 64 << 10

	// MaxJobsBytes is the space for its jobs, after the memo and the additions of the Gateway actor.
	MaxJobsBytes = actors.MaxRequest - MaxMemo - 4<<10
)

// WriteJobs makes all changes atomically. It returns the memo of the first request with this idempotency key.
func (c *Client) WriteJobs(all *orrerypb.WriteJobsRequest) (memo []byte, err error) {
	for _, put := range all.Puts {
		if err := c.checkKeysOf(put); err != nil {
			return nil, NothingChanged{check.Errorf(check.Invalid, "%v", err)}
		}
	}
	request := &orrerypb.Request{Body: &orrerypb.Request_WriteJobs{WriteJobs: all}}
	if err := c.sign(request); err != nil {
		return nil, err
	}
	if len(all.Puts)+len(all.Deletes) == 0 && request.RequestId == "" {
		return all.Memo, nil
	}
	each := func(log func(action, job, scope string)) {
		for _, put := range all.Puts {
			log(
				LoggedAction(store.ActionUpdateJob),
				put.GetJob().GetName(),
				put.GetJob().GetMetadata()[job.ScopeKey],
			)
		}
		for _, deleted := range all.Deletes {
			log(LoggedAction(store.ActionDeleteJob), deleted.GetName(), "")
		}
	}
	each(func(action, job, _ string) { c.request.Listener.Writing(action, job) })
	response, err := c.commit(request)
	each(func(action, job, scope string) { c.request.Listener.Wrote(action, job, scope, err) })
	c.reflects(response.GetAnswer().GetIndex())
	if code := check.CodeOf(err); err != nil && code != check.Unknown {
		err = NothingChanged{check.Errorf(code, "%v", err)}
	}
	return response.GetAnswer().GetMemo(), err
}

// Try returns what the state would object to if the caller made some writes. A caller who may write nowhere asks for
// somebody who may.
func (c *Client) Try(r *orrerypb.TrialRequest) ([]*orrerypb.Objection, error) {
	r.ForWriter = !c.Caller().MayWrite()
	response, err := c.read(&orrerypb.Request{Author: c.Author(), Body: &orrerypb.Request_Trial{Trial: r}})
	return response.GetObjections(), err
}

// NothingChanged is the error of a [Client.WriteJobs] that has certainly not happened.
type NothingChanged struct{ Reason *check.Error }

func (e NothingChanged) Error() string { return "nothing was changed: " + e.Reason.Text }
func (e NothingChanged) Unwrap() error { return e.Reason }

// JobAfter returns a job after its write. If the write does not have it, it reads the job again; if that is gone too,
// it returns what the write itself determines of the definition job. The write has succeeded in any case, so the error
// is Unknown.
func (c *Client) JobAfter(w Written, j job.Job) (*orrerypb.JobView, error) {
	if w.Job != nil {
		return w.Job, nil
	}
	view, err := c.PeekJob(j.Name)
	switch {
	case check.CodeOf(err) == check.NotFound:
		return w.ViewOf(j), nil
	case err != nil:
		return nil, check.Errorf(check.Unknown, "the write succeeded, but job %q could not be read afterwards: %v",
			j.Name, err)
	}
	return view, nil
}

// ViewOf returns a view of a job with only what the write itself determines.
func (w Written) ViewOf(j job.Job) *orrerypb.JobView {
	return &orrerypb.JobView{
		Record: &orrerypb.JobRecord{Version: w.GetVersion(), Job: wire.FromJob(j)},
		State:  &orrerypb.JobState{Name: j.Name, Version: w.GetVersion(), Disabled: j.Disabled},
	}
}
