package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// httpError is an error whose status does not follow from its code.
type httpError struct {
	error
	status int
}

func (e httpError) Unwrap() error { return e.error }

// statusError returns an error about the request itself rather than a job.
func statusError(status int, format string, args ...any) error {
	code := check.Invalid
	if status == http.StatusTooManyRequests {
		code = check.Unavailable
	}
	return httpError{check.Errorf(code, format, args...), status}
}

var statuses = map[check.Code]int{
	check.Invalid:     http.StatusBadRequest,
	check.NotFound:    http.StatusNotFound,
	check.Forbidden:   http.StatusForbidden,
	check.Conflict:    http.StatusConflict,
	check.Unavailable: http.StatusServiceUnavailable,
	check.Unknown:     http.StatusGatewayTimeout,
}

// statusOf returns the status for a code.
func statusOf(code check.Code) int { return cmp.Or(statuses[code], http.StatusInternalServerError) }

// reject responds with an error. If the response has already started, it aborts the connection, so the client
// notices that it is incomplete.
func (c *call) reject(err error) {
	c.errorText = err.Error()
	if c.w.code != 0 {
		panic(http.ErrAbortHandler)
	}
	if long, is := errors.AsType[*http.MaxBytesError](err); is {
		err = bodyTooLarge(long.Limit)
	}
	r, is := errors.AsType[*gateway.Refusal](err)
	if !is {
		r = &gateway.Refusal{Cause: check.Errorf(check.CodeOf(err), "%s", err)}
	}
	explicit, _ := errors.AsType[httpError](err)
	status, h := cmp.Or(explicit.status, statusOf(r.Cause.Code)), c.w.Header()
	if status == http.StatusServiceUnavailable && h.Get("Retry-After") == "" {
		after := time.Second // roughly the duration of an election
		if r.RetryAfter > 0 && c.acceptsProblems() {
			after = r.RetryAfter
		}
		h.Set("Retry-After", strconv.Itoa(int(after.Seconds())))
	}
	if c.acceptsProblems() { // not application/json: most HTTP libraries send that, also for programs that expect text
		h.Set("Content-Type", problemType)
		text, _ := json.Marshal(api.Problem{ // strings and numbers never fail
			Type: "urn:orrery:" + string(r.Cause.Code), Title: http.StatusText(status), Status: status,
			Detail: r.Cause.Text + r.Advice, Code: r.Cause.Code, Dependents: r.Dependents, Errors: r.Mistakes, At: r.At,
			Override: r.Override,
		})
		_ = c.send(status, c.indented(text))
		return
	}
	h.Set("Content-Type", "text/plain; charset=utf-8")
	c.w.WriteHeader(status)
	_, _ = fmt.Fprint(c.w, cmp.Or(r.DkronText, r.Cause.Text))
}

const problemType = "application/problem+json"

// acceptsProblems reports whether the client accepts problem responses, which Orrery's clients do and Dkron's do not.
func (c *call) acceptsProblems() bool {
	return strings.Contains(c.r.Header.Get("Accept"), problemType)
}
