package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"net/http"
	"strings"
	"time"
)

// Event is a server-sent event.
type Event struct {
	ID   string // as the header Last-Event-ID of a request, it resumes the stream after this event
	Name string
	Data string // JSON; /openapi.json has the schemas
}

// stableAfter is how long a connection without progress must last for its end to count as a new failure. The stream
// of an idle cluster can thus last for days, even if members restart.
const stableAfter = 5 * time.Second

// Events yields the events of a stream, such as /v1/events, and resumes it whenever the connection ends. It stops only
// if the caller does, or with an error: the server's, the context's, or that of a stream that cannot be resumed.
func (c *Client) Events(ctx context.Context, r Request) iter.Seq2[Event, error] {
	return sequence(func(yield func(Event) error) error {
		header := http.Header{"Accept": {"text/event-stream, application/problem+json"}}
		addHeaders(header, r.Header)
		r := Request{Path: r.Path, Query: r.Query, Header: header, Stale: true}
		for retry := (retrier{client: c}); ; {
			response, err := c.Open(ctx, r)
			if err != nil {
				return err
			}
			var failed *Error
			started := time.Now()
			err = readEvents(response.Body, func(e Event) error {
				if failed = e.failure(); failed != nil {
					return failed
				}
				if e.ID != "" && e.ID != header.Get(headerLastEvent) {
					header.Set(headerLastEvent, e.ID)
					retry = retrier{client: c}
				}
				return yield(e)
			})
			response.Body.Close()
			if err == errStopped {
				return nil
			}
			if failed == nil && time.Since(started) > stableAfter {
				retry = retrier{client: c}
			}
			failed = cmp.Or(failed, errorf(Unavailable, "the stream from %s broke: %v", c, err))
			if !retry.wait(ctx, failed) {
				return failed.because(ctx.Err())
			}
		}
	})
}

const headerLastEvent = "Last-Event-ID"

// failure returns the error in an event named error, or nil for others.
func (e Event) failure() *Error {
	if e.Name != "error" {
		return nil
	}
	var p problem
	_ = json.Unmarshal([]byte(e.Data), &p)
	return errorf(cmp.Or(p.Code, Internal), "%s", cmp.Or(p.Detail, e.Data))
}

// maxLine is the maximum length of a line in an event stream.
const maxLine = 4 << 20

// readEvents reads a stream of server-sent events, as defined by the HTML standard. At its end it returns [io.EOF].
func readEvents(from io.Reader, each func(Event) error) error {
	lines := bufio.NewScanner(from)
	lines.Buffer(nil, maxLine)
	var e Event
	var data []string
	for lines.Scan() {
		line := lines.Text()
		if line == "" {
			if data != nil {
				e.Data = strings.Join(data, "\n")
				if err := each(e); err != nil {
					return err
				}
			}
			e, data = Event{ID: e.ID}, nil
			continue
		}
		field, value, _ := strings.Cut(line, ":")
		value = strings.TrimPrefix(value, " ")
		switch field {
		case "id":
			e.ID = value
		case "event":
			e.Name = value
		case "data":
			data = append(data, value)
		}
	}
	return cmp.Or(lines.Err(), io.EOF)
}

// errStopped means that the caller has left the loop over a sequence.
var errStopped = errors.New("stopped")

// sequence turns a function that produces values into an iterator, whose last element is the error, if any.
func sequence[T any](produce func(yield func(T) error) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		err := produce(func(v T) error {
			if !yield(v, nil) {
				return errStopped
			}
			return nil
		})
		if err != nil && err != errStopped {
			yield(*new(T), err)
		}
	}
}
