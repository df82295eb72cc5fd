package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

// maxLine is the maximum length of a line in an event stream.
const maxLine = 4 << 20

// A stream fails after maxBreaks consecutive connections that deliver no event and last less than stableAfter.
// The stream of an idle cluster can thus last for days, even if members restart.
const (
	maxBreaks   = 5
	stableAfter = time.Minute
)

// errDone ends a stream successfully.
var errDone = errors.New("the stream has ended")

// stream passes server-sent events to each until it returns an error or the server sends one, and reconnects if the
// connection breaks. last is the ID of the event to resume after, or "".
func (c *Client) stream(ctx context.Context, path string, query url.Values, last, what string, each func(event) error) error {
	for breaks := 1; ; breaks++ {
		header := http.Header{"Accept": {"text/event-stream, application/problem+json"}}
		if last != "" {
			header.Set("Last-Event-ID", last)
		}
		response, err := c.send(ctx, call{method: http.MethodGet, path: path, query: query, header: header, allowStale: true})
		if err != nil {
			return err
		}
		started := time.Now()
		var stop error // from each, or from the server
		broken := readEvents(response.Body, func(e event) error {
			if e.name == "output" || e.name == "digest" {
				last, breaks = e.id, 1
			}
			if stop = e.failure(); stop == nil {
				stop = each(e)
			}
			return stop
		})
		response.Body.Close()
		if time.Since(started) > stableAfter {
			breaks = 0
		}
		switch {
		case errors.Is(stop, errDone):
			return nil
		case stop != nil:
			return stop
		case ctx.Err() != nil || breaks >= maxBreaks:
			return orrery.Errorf(orrery.Unavailable, "follow %s: the stream broke: %v", what, broken)
		}
	}
}

// Follow passes the output of an attempt to each until the attempt ends. attempt counts from 1. after is a
// result of [Client.Position], or "" to start at the beginning.
func (c *Client) Follow(ctx context.Context, job, id string, attempt int, after string, each func(httpapi.OutputEvent) error) (end httpapi.EndEvent, err error) {
	query := url.Values{"follow": {"true"}, "attempt": {strconv.Itoa(attempt)}}
	err = c.stream(ctx, jobPath(job, "executions", id, "output"), query, after, "the output of execution "+id, func(e event) error {
		switch e.name {
		case "output":
			var output httpapi.OutputEvent
			if err := json.Unmarshal([]byte(e.data), &output); err != nil {
				return err
			}
			return each(output)
		case "end":
			return cmp.Or(json.Unmarshal([]byte(e.data), &end), errDone)
		}
		return nil
	})
	return end, err
}

// Digests passes changes in the cluster, or of a job, to each until ctx ends, at most once a second. The
// first digest of each connection is empty and has More set, which means that the caller should reload its lists.
func (c *Client) Digests(ctx context.Context, job string, each func(api.Digest) error) error {
	query := url.Values{"digest": {"true"}}
	set(query, "job", job)
	return c.stream(ctx, "/v1/events", query, "", "changes", func(e event) error {
		d := api.Digest{More: true, Cluster: true}
		switch e.name {
		case "digest":
			d = api.Digest{}
			if err := json.Unmarshal([]byte(e.data), &d); err != nil {
				return err
			}
		case "event":
			return orrery.Errorf(orrery.Unavailable, "this server runs an older release that cannot stream changes: use an upgraded server")
		}
		return each(d)
	})
}

// event is a server-sent event.
type event struct{ id, name, data string }

// failure returns the error in an event named error, or nil for others.
func (e event) failure() error {
	if e.name != "error" {
		return nil
	}
	var problem api.Problem
	if err := json.Unmarshal([]byte(e.data), &problem); err != nil {
		return err
	}
	return orrery.Errorf(problem.Code, "%s", problem.Detail)
}

// readEvents reads a stream of server-sent events, as defined by the HTML standard.
func readEvents(from io.Reader, each func(event) error) error {
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, maxLine)
	var e event
	var data []string
	for lines.Scan() {
		line := lines.Text()
		if line == "" {
			if data != nil {
				e.data = strings.Join(data, "\n")
				if err := each(e); err != nil {
					return err
				}
			}
			e, data = event{id: e.id}, nil
			continue
		}
		field, value, _ := strings.Cut(line, ":")
		value = strings.TrimPrefix(value, " ")
		switch field {
		case "id":
			e.id = value
		case "event":
			e.name = value
		case "data":
			data = append(data, value)
		}
	}
	return lines.Err()
}

// Output writes the output of an execution so far.
func (c *Client) Output(ctx context.Context, job, id string, to io.Writer) error {
	response, err := c.output(ctx, job, id, nil, "")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return copyAll(to, response.Body)
}

func (c *Client) output(ctx context.Context, job, id string, query url.Values, bytes string) (*http.Response, error) {
	header := http.Header{"Accept": {"text/plain, application/x-ndjson, application/problem+json"}}
	if bytes != "" {
		header.Set("Range", "bytes="+bytes)
	}
	return c.send(ctx, call{method: http.MethodGet, path: jobPath(job, "executions", id, "output"), query: query, header: header})
}

// Records passes the output of an attempt so far to each, starting at byte from.
func (c *Client) Records(ctx context.Context, job, id string, attempt int, from int64, each func(httpapi.OutputEvent) error) error {
	query := url.Values{"attempt": {strconv.Itoa(attempt)}, "records": {"true"}}
	rest := ""
	if from > 0 {
		rest = fmt.Sprintf("%d-", from)
	}
	response, err := c.output(ctx, job, id, query, rest)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	records := json.NewDecoder(response.Body)
	isText := strings.HasPrefix(response.Header.Get("Content-Type"), "text/plain") // older members return text
	buffer := make([]byte, 32<<10)
	for {
		var o httpapi.OutputEvent
		if isText {
			n := 0
			n, err = response.Body.Read(buffer)
			o = httpapi.OutputEvent{Stream: "stdout", Raw: buffer[:n]}
		} else {
			err = records.Decode(&o)
		}
		if len(o.Bytes()) > 0 {
			if err := each(o); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return orrery.Errorf(orrery.Unavailable, "read the output of execution %s: %v", id, err)
		}
	}
}

// maxTail is how many bytes at the end of an output are searched for its last lines.
const maxTail = 256 << 10

// LastLines returns the offset of the last lines of an attempt's output so far. An incomplete line counts.
func (c *Client) LastLines(ctx context.Context, job, id string, attempt, lines int) (from int64, err error) {
	response, err := c.output(ctx, job, id, url.Values{"attempt": {strconv.Itoa(attempt)}}, fmt.Sprintf("-%d", maxTail))
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	if _, err := fmt.Sscanf(response.Header.Get("Content-Range"), "bytes %d-", &from); err != nil {
		return 0, nil // no output, or the member does not support ranges
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, maxTail))
	if err != nil {
		return 0, orrery.Errorf(orrery.Unavailable, "read the output of execution %s: %v", id, err)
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
	response, err := c.output(ctx, job, id, url.Values{"attempt": {strconv.Itoa(attempt)}}, fmt.Sprintf("%d-%d", from-1, from-1))
	if err != nil {
		return "", err
	}
	return response.Header.Get("X-Orrery-Follow"), response.Body.Close()
}

// Parts returns all parts of an execution.
func (c *Client) Parts(ctx context.Context, id string) (parts []api.Execution, err error) {
	return parts, c.getLocal(ctx, "/v1/executions/"+url.PathEscape(id), url.Values{"output_size_limit": {"0"}}, &parts)
}
