package httpapi

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/plan"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// body reads the body and converts it to UTF-8, since users upload files in various encodings.
func (c *call) body() ([]byte, error) {
	body, err := c.rawBody()
	if err != nil {
		return nil, err
	}
	if body, err = text.Decode(body); err != nil {
		return nil, check.Invalidf("Unable to parse payload: %v", err)
	}
	return body, nil
}

func (c *call) rawBody() ([]byte, error) {
	body, err := io.ReadAll(c.r.Body)
	if long := new(http.MaxBytesError); err != nil && !errors.As(err, &long) {
		return nil, statusError(http.StatusBadRequest, "the body could not be read: %v", err)
	}
	return body, err
}

// decodeBody decodes the body, and refuses unknown fields.
func (c *call) decodeBody(into any) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	return decodeWhole(body, into)
}

// decodeOptionalBody is decodeBody, if there is one.
func (c *call) decodeOptionalBody(into any) error {
	if c.r.ContentLength == 0 {
		return nil
	}
	return c.decodeBody(into)
}

func decodeWhole(body []byte, into any) error {
	if err := definition.CheckValues(body); err != nil {
		return check.Invalidf("Unable to parse payload: %v", err)
	}
	unknown, err := definition.Decode(body, into)
	if err := cmp.Or(err, definition.UnknownFields(unknown)); err != nil {
		return check.Invalidf("Unable to parse payload: %v", err)
	}
	return nil
}

// definitions reads a body with definitions, in JSON or YAML.
func (c *call) definitions() (plan.Text, error) {
	body, err := c.body()
	isYAML := definition.IsYAML(c.r.Header.Get("Content-Type"), body)
	return plan.Text{Bytes: body, YAML: isYAML}, err
}

// values reads a body with the values of parameters or results.
func (c *call) values() (map[string]string, error) {
	body, err := c.body()
	if err != nil {
		return nil, err
	}
	return job.ParseValues(body)
}

// A body must make progress: at least minProgress bytes within stallTimeout. Its total time is not limited.
const (
	stallTimeout = 30 * time.Second
	minProgress  = 1 << 10
)

// limitBody bounds the size of the body. It rejects a request whose Content-Length is too large without reading it.
func (c *call) limitBody() error {
	c.requestBody = &progressBody{ReadCloser: c.r.Body, call: c}
	c.r.Body = c.requestBody
	limit := c.api.opts.MaxBody
	switch c.op.body {
	case bodyStream, bodyFile, bodyOutput: // bounded by its reader
		return nil
	case bodyJobs:
		limit = c.api.opts.MaxRestore
		if c.require(writeScope) != nil {
			limit = min(limit, max(c.api.opts.MaxBody, maxPlan))
		}
	case bodyBulk:
		limit = max(limit, maxBulkBody)
	case bodyLogin, bodyLoginStart:
		// Anyone may send it, and decoding takes many times its size. A token has to fit in a header.
		limit = min(limit, maxHeaders)
	}
	if c.r.ContentLength > limit {
		c.w.Header().Set("Connection", "close")
		return bodyTooLarge(limit)
	}
	c.r.Body = http.MaxBytesReader(c.w.ResponseWriter, c.r.Body, limit)
	return nil
}

func bodyTooLarge(limit int64) error {
	return statusError(http.StatusRequestEntityTooLarge, "the body exceeds the maximum of %d bytes", limit)
}

// progressBody is a request body whose deadline is extended as long as it makes progress.
type progressBody struct {
	io.ReadCloser
	call     *call
	received int // bytes since the deadline was last extended
	ended    bool
}

func (m *progressBody) Read(p []byte) (int, error) {
	n, err := m.ReadCloser.Read(p)
	m.received += n
	m.ended = err != nil
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("fewer than %d bytes arrived in %s", minProgress, stallTimeout)
	case m.received >= minProgress, errors.Is(err, io.EOF):
		m.received = 0
		m.call.extendDeadline(m.call.op.timeToRespond()) // the time to respond starts when the body ends
		if err == nil {
			_ = http.NewResponseController(m.call.w).SetReadDeadline(time.Now().Add(stallTimeout))
		}
	}
	return n, err
}

// restoreTimeout is the time to respond to a snapshot. That of a million jobs takes about a minute.
const restoreTimeout = 15 * time.Minute

// timeToRespond returns how long a request may take after its body.
func (op *operation) timeToRespond() time.Duration {
	if op.body == bodyStream {
		return restoreTimeout
	}
	return writeTimeout
}

// slowBody reads a long body, extending the deadline as long as it makes progress.
type slowBody struct{ c *call }

func (p slowBody) Read(b []byte) (int, error) {
	p.c.extendDeadline(time.Minute)
	return p.c.r.Body.Read(b)
}

const (
	// drainTimeout is how long a rejected client may continue to send its body.
	drainTimeout = 10 * time.Second

	// autoDrainBytes is how much of an unread body package http drains by itself.
	autoDrainBytes = 256 << 10
)

// rejectAndDrain rejects a request whose body may still be arriving. Most clients read the response only after
// sending everything, and not at all if the connection is aborted.
func (c *call) rejectAndDrain(err error) {
	if c.requestBody == nil || c.requestBody.ended || (0 <= c.r.ContentLength && c.r.ContentLength <= autoDrainBytes) {
		c.reject(err)
		return
	}
	c.w.Header().Set("Connection", "close") // the rest of the body must not be taken for a request
	control := http.NewResponseController(c.w)
	_ = control.EnableFullDuplex() // only needed for HTTP/1
	c.reject(err)
	if err := control.Flush(); err != nil {
		return
	}
	if err := control.SetReadDeadline(time.Now().Add(drainTimeout)); err != nil {
		return
	}
	_, _ = io.Copy(io.Discard, c.requestBody.ReadCloser)
}
