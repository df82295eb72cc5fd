package client

import (
	"context"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// ExecutionQuery selects the executions that match all of its fields. The zero value selects the latest 100
// of all jobs.
type ExecutionQuery struct {
	Job      string
	From, To time.Time         // created at or after From, and before To
	States   []string          // any of these, such as failed, lost and waiting; or only unrepaired
	Date     string            // that they run for, such as 2027-05-06
	Key      string            // of their booking
	By       string            // the person or token that started, booked, retried or marked them; case is ignored
	Params   map[string]string // they have these values; secret ones never match
	Item     string            // list the items of this name, instead of whole executions
	Limit    int               // of executions in a page, at most 10000; 0 is 100
	Before   string            // the More of the previous page
}

// ExecutionPage is a part of a list of executions. It may be short, or empty, although more follow.
type ExecutionPage struct {
	Executions []Execution // newest first, with one element for each part
	More       string      // the Before of the next page; "": this is the last

	// CompleteSince is the creation time before which matching executions may be missing, as they are no longer kept.
	// It is zero if none is, and from members of releases that do not know it.
	CompleteSince time.Time

	// Gaps say where and why this page may lack executions, if the cluster has or had an archive.
	Gaps []Gap
}

// Gap is a span of time in which a list may lack executions.
type Gap struct {
	Cause      string    `json:"cause"`      // such as lost, no_history or unreadable; later releases may add others
	From       time.Time `json:"from"`       // none that is missing was created before this; zero: not known
	To         time.Time `json:"to"`         // or after this; zero: not known
	Job        string    `json:"job"`        // the only one that is affected, by its name at the time; "": any
	Executions uint64    `json:"executions"` // how many, whether or not they match the query; 0: not known
}

// FindExecutions returns a page of the executions that match a query. The error is NotFound if there is no such job,
// and Invalid for an unknown state or a malformed date.
func (c *Client) FindExecutions(ctx context.Context, q ExecutionQuery) (page ExecutionPage, err error) {
	header, err := list(ctx, c, Request{Path: "/v1/executions", Query: q.values()}, func(x Execution) error {
		page.Executions = append(page.Executions, x)
		return nil
	})
	page.More = header.Get("X-Orrery-More")
	page.CompleteSince, _ = time.Parse(time.RFC3339Nano, header.Get("X-Orrery-Complete-Since")) // absent is zero
	_ = json.Unmarshal([]byte(header.Get("X-Orrery-Gaps")), &page.Gaps)                         // likewise
	return page, err
}

// Items returns the items of a run that has started, or else its members: first those that have failed, last those that
// have succeeded. Each has the end of its output; give its ID to [Client.Follow] for all of it.
func (c *Client) Items(ctx context.Context, run Run) (items []Execution, err error) {
	if run.ID == "" {
		return nil, errorf(Invalid, "list the items of %s: the run has no ID yet", run.Job)
	}
	_, err = c.Do(ctx, Request{Path: "/v1/executions/" + url.PathEscape(run.ID) + "/items"}, &items)
	return items, err
}

func (q ExecutionQuery) values() url.Values {
	v := url.Values{"limit": {"100"}}
	if q.Limit != 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	for name, value := range map[string]string{
		"job":    q.Job,
		"state":  strings.Join(q.States, ","),
		"date":   q.Date,
		"key":    q.Key,
		"by":     q.By,
		"item":   q.Item,
		"before": q.Before,
	} {
		set(v, name, value)
	}
	for name, at := range map[string]time.Time{"from": q.From, "to": q.To} {
		if !at.IsZero() {
			v.Set(name, at.UTC().Format(time.RFC3339Nano))
		}
	}
	for name, value := range q.Params {
		v.Set("param["+name+"]", value)
	}
	return v
}
