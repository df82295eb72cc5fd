package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	public "github.com/orrery-scheduler/orrery/cmd/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Follow passes the output of an attempt to each until the attempt ends. attempt counts from 1. after is a
// result of [Client.Position], or "" to start at the beginning.
func (c *Client) Follow(
	ctx context.Context, job, id string, attempt int, after string, each func(api.OutputEvent) error,
) (end api.EndEvent, err error) {
	r := public.Request{
		Path:  jobPath(job, "executions", id, "output"),
		Query: url.Values{"follow": {"true"}, "attempt": {strconv.Itoa(attempt)}},
	}
	if after != "" {
		r.Header = http.Header{"Last-Event-ID": {after}}
	}
	for e, err := range c.public.Events(ctx, r) {
		switch e.Name {
		case "output":
			var output api.OutputEvent
			if err = json.Unmarshal([]byte(e.Data), &output); err == nil {
				err = each(output)
			}
		case "end":
			return end, json.Unmarshal([]byte(e.Data), &end)
		}
		if err != nil {
			return end, c.convert(err)
		}
	}
	return end, nil
}

// Digests passes changes in the cluster, or of a job, to each until ctx ends, at most once a second. The
// first digest of each connection is empty and has More set, which means that the caller should reload its lists.
func (c *Client) Digests(ctx context.Context, job string, each func(api.Digest) error) error {
	query := url.Values{"digest": {"true"}}
	set(query, "job", job)
	for e, err := range c.public.Events(ctx, c.narrow(public.Request{Path: "/v1/events", Query: query})) {
		d := api.Digest{More: true, Cluster: true}
		switch e.Name {
		case "digest":
			d = api.Digest{}
			err = json.Unmarshal([]byte(e.Data), &d)
		}
		if err == nil {
			err = each(d)
		}
		if err != nil {
			return c.convert(err)
		}
	}
	return nil
}

// Output writes the output of an attempt so far, or of the latest for 0.
func (c *Client) Output(ctx context.Context, job, id string, attempt int, to io.Writer) error {
	response, err := c.output(ctx, job, id, attemptQuery(attempt), "")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return copyAll(to, response.Body)
}

// attemptQuery selects an attempt, or the latest for 0.
func attemptQuery(attempt int) url.Values {
	if attempt == 0 {
		return url.Values{}
	}
	return query("attempt", strconv.Itoa(attempt))
}

func (c *Client) output(ctx context.Context, job, id string, query url.Values, bytes string) (*http.Response, error) {
	header := http.Header{"Accept": {"text/plain, application/x-ndjson, application/problem+json"}}
	if bytes != "" {
		header.Set("Range", "bytes="+bytes)
	}
	return c.open(ctx, public.Request{Path: jobPath(job, "executions", id, "output"), Query: query, Header: header})
}

// Records passes the output of an attempt so far to each, starting at byte from. missing has the member's
// warnings about what the output lacks, or is "".
func (c *Client) Records(
	ctx context.Context, job, id string, attempt int, from int64, each func(api.OutputEvent) error,
) (missing string, err error) {
	query := attemptQuery(attempt)
	query.Set("records", "true")
	rest := ""
	if from > 0 {
		rest = fmt.Sprintf("%d-", from)
	}
	response, err := c.output(ctx, job, id, query, rest)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	return strings.Join(warningsOf(response.Header), "; "), readRecords(response, id, each)
}

// OutputSearch asks for the lines in the output of an attempt that match a regular expression.
type OutputSearch struct {
	Attempt int
	Pattern string
	Limit   int  // of lines
	Once    bool // do not retry while the output is unavailable
}

// SearchOutput searches the output of a part.
func (c *Client) SearchOutput(ctx context.Context, x *api.Execution, s OutputSearch) (found api.Matches, err error) {
	_, err = c.roundTrip(ctx, public.Request{
		Path:  jobPath(x.JobName, "executions", x.ID, "output", "matches"),
		Query: url.Values{"attempt": {strconv.Itoa(s.Attempt)}, "grep": {s.Pattern}, "limit": {strconv.Itoa(s.Limit)}},
		Once:  s.Once,
	}, &found)
	return found, err
}

// Unrecorded lists the output in the archive whose executions have no record, in a range of ids. 0 means no limit.
func (c *Client) Unrecorded(ctx context.Context, from, to uint64) (all []api.UnrecordedAttempt, err error) {
	v := query("from_id", api.FormatID(from))
	set(v, "to_id", api.FormatID(to))
	return all, c.get(ctx, "/v1/archive/unrecorded", v, &all)
}

func readRecords(response *http.Response, id string, each func(api.OutputEvent) error) (err error) {
	records := json.NewDecoder(response.Body)
	for {
		var o api.OutputEvent
		err = records.Decode(&o)
		if len(o.Bytes()) > 0 {
			if err := each(o); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return check.Errorf(check.Unavailable, "read the output of execution %s: %v", id, err)
		}
	}
}

// maxTail is how many bytes at the end of an output are searched for its last lines.
const maxTail = 256 << 10

// LastLines returns the offset of the last lines of an attempt's output so far. An incomplete line counts.
func (c *Client) LastLines(ctx context.Context, job, id string, attempt, lines int) (from int64, err error) {
	response, err := c.output(ctx, job, id, attemptQuery(attempt), fmt.Sprintf("-%d", maxTail))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if _, err := fmt.Sscanf(response.Header.Get("Content-Range"), "bytes %d-", &from); err != nil {
		return 0, nil // no output, or the member does not support ranges
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, maxTail))
	if err != nil {
		return 0, check.Errorf(check.Unavailable, "read the output of execution %s: %v", id, err)
	}
	begin := len(text)
	for end := bytes.TrimSuffix(text, []byte("\n")); lines > 0 && begin > 0; lines-- {
		begin = bytes.LastIndexByte(end, '\n') + 1
		end = end[:max(0, begin-1)]
	}
	return from + int64(begin), nil
}

// Position converts a byte offset in an attempt's output to a position for [Client.Follow].
func (c *Client) Position(ctx context.Context, job, id string, attempt int, from int64) (after string, err error) {
	if from == 0 {
		return "", nil
	}
	response, err := c.output(
		ctx, job, id, attemptQuery(attempt), fmt.Sprintf("%d-%d", from-1, from-1),
	)
	if err != nil {
		return "", err
	}
	return response.Header.Get("X-Orrery-Follow"), response.Body.Close()
}

// Parts returns all parts of an execution.
func (c *Client) Parts(ctx context.Context, id string) (parts []api.Execution, err error) {
	return parts, c.getLocal(ctx, "/v1/executions/"+url.PathEscape(id), url.Values{"output_size_limit": {"0"}}, &parts)
}
