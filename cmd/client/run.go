package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// Run identifies a run that was started or booked. Any client of the cluster can wait for it, also after a restart.
type Run struct {
	Job string `json:"job"`
	ID  string `json:"id,omitempty"`  // of its execution, or of one part of it; "" while its booking waits
	Key string `json:"key,omitempty"` // of its booking; "" if it has none
}

// RunOption is an option of [Client.Run].
type RunOption func(*runRequest)

type runRequest struct {
	query  url.Values
	params map[string]string
	items  []string // nil: all
}

// Params sets the job's parameters. An unknown, missing or wrong one is Invalid, and nothing runs.
func Params(values map[string]string) RunOption { return func(r *runRequest) { r.params = values } }

// Key books the run under a key, which runs only once: until a week after its end, the same key returns the same
// run, even for different callers. This makes Run safe to repeat after a crash or an Unknown error. While a booking
// waits for its time, a pause or the job's overlap policy, the same key replaces it. An empty key is Invalid.
func Key(key string) RunOption { return func(r *runRequest) { r.query.Set("key", key) } }

// At books the run for a time.
func At(t time.Time) RunOption {
	return func(r *runRequest) { r.query.Set("at", t.UTC().Format(time.RFC3339Nano)) }
}

// Date sets the date that the run is for, such as "2027-05-06". The default is today. It cannot be combined with
// [Key] or [At], since a booking has the date of its time.
func Date(date string) RunOption { return func(r *runRequest) { set(r.query, "date", date) } }

// Strict changes nothing: a run that would fail because only an earlier job has its list is always Invalid.
func Strict() RunOption { return func(*runRequest) {} }

// Finish makes a run a Conflict if it would repeat work: for example, if a retry for the same date and values is under
// way, or an earlier execution has done some of its items. A booking ignores it.
func Finish() RunOption { return func(r *runRequest) { r.query.Set("intent", "finish") } }

// booking is what a client needs to know about one.
type booking struct{ Key, State, Execution string }

// Run starts or books a run of a job, and returns as soon as the cluster has recorded it.
func (c *Client) Run(ctx context.Context, job string, options ...RunOption) (Run, error) {
	o := runRequest{query: url.Values{}}
	for _, option := range options {
		option(&o)
	}
	r := Request{Method: http.MethodPost, Path: jobPath(job, "run"), Query: o.query}
	if len(o.params) > 0 {
		r.Body = o.params
	}
	switch booked := o.query.Has("key") || o.query.Has("at"); {
	case o.query.Has("key") && o.query.Get("key") == "": // an unset variable must not start a run twice
		return Run{}, errorf(Invalid, "run %s: the key is empty", job)
	case booked && o.query.Has("date"):
		return Run{}, errorf(
			Invalid, "run %s: Date cannot be combined with Key or At: a booking has the date of its time",
			job,
		)
	case booked && o.items != nil:
		return Run{}, errorf(Invalid, "run %s: OnlyItems cannot be combined with Key or At", job)
	case o.items != nil:
		body := itemRequest{Items: o.items, Values: o.params, Date: o.query.Get("date")}
		r = Request{Method: http.MethodPost, Path: jobPath(job, "items:run"), Query: url.Values{}, Body: body}
		set(r.Query, "intent", o.query.Get("intent"))
	case booked:
		var b booking
		r.Path = jobPath(job, "bookings")
		if _, err := c.Do(ctx, r, &b); err != nil {
			return Run{}, err
		}
		return Run{Job: job, ID: b.Execution, Key: b.Key}, nil
	}
	header, err := c.Do(ctx, r, nil)
	if err != nil {
		return Run{}, err
	}
	run := Run{Job: job, ID: header.Get("X-Orrery-Execution")}
	if run.ID == "" {
		return Run{}, errorf(Internal, "run %s: the response from %s has no execution id: is it an Orrery agent?",
			job, c)
	}
	return run, nil
}

// Cancel cancels a run on all its members, without waiting for the processes to end. A booking that still waits is
// deleted: its key is free again, and [Client.Wait] reports NotFound.
func (c *Client) Cancel(ctx context.Context, run Run) error {
	if run.ID == "" {
		_, refused := c.Do(ctx, Request{Method: http.MethodDelete, Path: jobPath(run.Job, "bookings", run.Key)}, nil)
		if CodeOf(refused) != Conflict {
			return refused
		}
		b, err := c.booking(ctx, run) // it has started in the meantime
		run.ID = b.Execution
		if err != nil || run.ID == "" {
			return refused
		}
	}
	_, err := c.Do(ctx, Request{Method: http.MethodPost, Path: jobPath(run.Job, "executions", run.ID, "cancel")}, nil)
	return err
}

// act posts to a route of a run's execution. It returns the execution that this has created, if any.
func (c *Client) act(ctx context.Context, run Run, route string, body any) (Run, error) {
	if run.ID == "" {
		return Run{}, errorf(Invalid, "%s %s: the run has no ID yet", route, run.Job)
	}
	path := "/v1/executions/" + url.PathEscape(run.ID) + "/" + route
	header, err := c.Do(ctx, Request{Method: http.MethodPost, Path: path, Body: body}, nil)
	if err != nil {
		return Run{}, err
	}
	return Run{Job: run.Job, ID: header.Get("X-Orrery-Execution")}, nil
}

func (c *Client) booking(ctx context.Context, run Run) (b booking, err error) {
	_, err = c.Do(ctx, Request{Path: jobPath(run.Job, "bookings", run.Key)}, &b)
	return b, err
}
