package client

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Code classifies an error by what the caller can do about it.
type Code string

const (
	Invalid     Code = "invalid"     // the request can never succeed
	Denied      Code = "denied"      // the token is missing, unknown or insufficient, or the server is not trusted
	NotFound    Code = "not_found"   // no such job or execution
	Conflict    Code = "conflict"    // the object changed; read it and try again
	Unavailable Code = "unavailable" // nothing was done; try again later
	Unknown     Code = "unknown"     // the write may or may not have taken effect
	Internal    Code = "internal"    // a bug
)

// Error is the type of all errors of this package. If a context ended the request, it wraps the context's error.
type Error struct {
	Code     Code
	Message  string
	Status   int       // HTTP status; 0 if there was no response
	Mistakes []Mistake // all that is wrong with a submitted job

	// Override is set if a start was refused because it might repeat work, or change its values. It is "confirmed" if
	// a person's confirmation would start it, and "again" if only a request without [Finish] would.
	Override string

	retryAfter time.Duration // the server's advice
	cause      error
}

func (e *Error) Error() string { return e.Message }
func (e *Error) Unwrap() error { return e.cause }

// CodeOf returns the code of the first [Error] in err's chain: "" for nil, Internal if there is none.
func CodeOf(err error) Code {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	if err != nil {
		return Internal
	}
	return ""
}

func errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// because adds a cause for [errors.Is], which does not show in the message.
func (e *Error) because(cause error) *Error {
	e.cause = errors.Join(e.cause, cause)
	return e
}

// problem is an error in the body of a response or in an event.
type problem struct {
	Code     Code
	Detail   string
	Reason   string // replaces Detail in /health
	Errors   []Mistake
	Override string
}

// maxErrorBody limits the length of an error response: enough for a hundred errors in long schedules.
const maxErrorBody = 1 << 20

// noRoutePhrase is how net/http answers a path that it does not know.
const noRoutePhrase = "404 page not found"

// errorOf converts an error response.
func errorOf(response *http.Response) *Error {
	text, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBody))
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	var p problem
	_ = json.Unmarshal(text, &p) // proxies answer with text
	e := &Error{
		Code:       cmp.Or(codes[response.StatusCode], Invalid),
		Message:    cmp.Or(p.Detail, p.Reason, strings.TrimSpace(string(text)), response.Status),
		Status:     response.StatusCode,
		Mistakes:   p.Errors,
		Override:   p.Override,
		retryAfter: time.Duration(seconds) * time.Second,
	}
	if e.Message == noRoutePhrase {
		e.Code = Invalid
		e.Message = response.Request.URL.Path + " is unknown to this member: does it run the same release?"
	}
	if e.Status == http.StatusBadGateway && response.Request.Method != http.MethodGet {
		e.Code = Unknown // the member may have died after the proxy had passed on the request
	}
	return e
}

var codes = map[int]Code{
	http.StatusUnauthorized:        Denied,
	http.StatusForbidden:           Denied,
	http.StatusNotFound:            NotFound,
	http.StatusConflict:            Conflict,
	http.StatusPreconditionFailed:  Conflict,
	http.StatusTooManyRequests:     Unavailable,
	http.StatusServiceUnavailable:  Unavailable,
	http.StatusBadGateway:          Unavailable,
	http.StatusGatewayTimeout:      Unknown,
	http.StatusInternalServerError: Internal,
}
