package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"time"
)

func jobPath(name string, below ...string) string {
	p := "/v1/jobs/" + url.PathEscape(name)
	for _, part := range below {
		p += "/" + url.PathEscape(part)
	}
	return p
}

// Job reads a job. Tokens that may not write it see no passwords.
func (c *Client) Job(ctx context.Context, name string) (job Job, err error) {
	_, err = c.Do(ctx, Request{Path: jobPath(name)}, &job)
	return job, err
}

// PutJob creates or replaces a job and returns it as stored. If its Version is not 0, as after a read, the stored
// job must still have that version; otherwise the error is Conflict. Other read-only fields are ignored. Without
// a Version, a nil Approval keeps the stored rule.
func (c *Client) PutJob(ctx context.Context, job Job) (stored Job, err error) {
	header := http.Header{}
	if job.Version != 0 {
		header.Set("If-Match", fmt.Sprintf(`"%d"`, job.Version))
	}
	// They would be imported.
	job.SuccessCount = 0
	job.ErrorCount = 0
	job.LastSuccess = time.Time{}
	job.LastError = time.Time{}
	put := Request{Method: http.MethodPut, Path: jobPath(job.Name), Header: header, Body: job}
	if job.Version != 0 && job.Approval == nil { // the caller has read this version, so it means to have none
		put.Body = struct {
			Job
			Approval bool `json:"approval"`
		}{Job: job}
	}
	_, err = c.Do(ctx, put, &stored)
	return stored, err
}

// DeleteJob deletes a job with its history. The error is Conflict if other jobs need it.
func (c *Client) DeleteJob(ctx context.Context, name string) error {
	_, err := c.Do(ctx, Request{Method: http.MethodDelete, Path: jobPath(name)}, nil)
	return err
}

// RenameJob gives a job another name and returns it. It keeps its history, versions and bookings. The jobs that depend
// on it and the pauses that list it get the new name too; the error is Forbidden if the token may not change them, and
// Conflict if the name is taken.
func (c *Client) RenameJob(ctx context.Context, name, to string) (renamed Job, err error) {
	_, err = c.Do(ctx, Request{
		Method: http.MethodPost,
		Path:   jobPath(name, "rename"),
		Query:  url.Values{"to": {to}},
	}, &renamed)
	return renamed, err
}

// Query selects the jobs that match all of its fields. The zero value selects all jobs.
type Query struct {
	Search   string // part of the name, display name, owner or command, ignoring case
	Status   string // of the last execution: success, failed, partially_failed, cancelled or untriggered
	Metadata map[string]string
	Labels   map[string]string
}

// Jobs yields the jobs that match a query, by name. An error ends the sequence. All jobs come in one response, which
// is decoded as the loop proceeds, so collect them first if the work on each is slow.
func (c *Client) Jobs(ctx context.Context, q Query) iter.Seq2[Job, error] {
	query := url.Values{}
	set(query, "search", q.Search)
	set(query, "status", q.Status)
	for name, pairs := range map[string]map[string]string{"metadata": q.Metadata, "labels": q.Labels} {
		for key, value := range pairs {
			query.Set(name+"["+key+"]", value)
		}
	}
	return sequence(func(yield func(Job) error) error {
		_, err := list(ctx, c, Request{Path: "/v1/jobs", Query: query}, yield)
		return err
	})
}

// Executions yields the history of a job, newest first, with one element for each part. An error ends the sequence.
func (c *Client) Executions(ctx context.Context, job string) iter.Seq2[Execution, error] {
	return sequence(func(yield func(Execution) error) error {
		for query := (url.Values{"limit": {"100"}}); ; { // most callers want only the latest
			header, err := list(ctx, c, Request{Path: jobPath(job, "executions"), Query: query}, yield)
			query.Set("before", header.Get("X-Orrery-More"))
			if query.Get("before") == "" {
				return err
			}
		}
	})
}

// list yields the elements of a JSON array while it is read.
func list[T any](ctx context.Context, c *Client, r Request, yield func(T) error) (http.Header, error) {
	response, err := c.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	d := json.NewDecoder(response.Body)
	if token, _ := d.Token(); token != json.Delim('[') {
		return nil, c.unreadable(response, errors.New("expected a list"))
	}
	for d.More() {
		var v T
		if err := d.Decode(&v); err != nil {
			return nil, c.unreadable(response, err)
		}
		if err := yield(v); err != nil {
			return nil, err
		}
	}
	if _, err := d.Token(); err != nil {
		return nil, c.unreadable(response, err)
	}
	return response.Header, nil
}

func set(v url.Values, name, value string) {
	if value != "" {
		v.Set(name, value)
	}
}
