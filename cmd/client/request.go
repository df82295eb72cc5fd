package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"math"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"os"
	"path"
	"strconv"
	"sync/atomic"
	"time"
)

// Request is a request to any route of the API, for those that have no method here. /openapi.json lists them.
type Request struct {
	Method string // "" is GET
	Path   string // such as /v1/status; escape names with [url.PathEscape]
	Query  url.Values
	Header http.Header

	// Body is sent as JSON, unless it is nil, a []byte or an [io.Reader]. A reader implies Once.
	Body any

	Once  bool // never retry: for routes that ignore idempotency keys, such as /v1/leave
	Stale bool // ignore [Options.Consistent]
}

const (
	headerIndex  = "X-Orrery-Index"
	headerKey    = "Idempotency-Key"
	headerIssued = "X-Orrery-Issued"
)

// Do sends a request and decodes the JSON response into out, unless that is nil. It returns the response's headers.
func (c *Client) Do(ctx context.Context, r Request, out any) (http.Header, error) {
	response, err := c.Open(ctx, r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if out == nil {
		_, err = io.Copy(io.Discard, response.Body)
	} else {
		err = json.NewDecoder(response.Body).Decode(out)
	}
	if err != nil {
		return nil, c.unreadable(response, err)
	}
	return response.Header, nil
}

// unreadable returns the error for a successful response whose body is incomplete or malformed.
func (c *Client) unreadable(response *http.Response, err error) *Error {
	code := Unknown
	if response.Request.Method == http.MethodGet {
		code = Unavailable
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return errorf(code, "read the response from %s: %v", c, err).because(err)
}

// Open sends a request and returns the response, whose body the caller must close. A status from 400 is an error.
func (c *Client) Open(ctx context.Context, r Request) (*http.Response, error) {
	r, err := c.prepare(r)
	if err != nil {
		return nil, err
	}
	var uncertain *Error
	retry := retrier{client: c}
	for {
		response, err := c.sendConsistent(ctx, r)
		if err == nil {
			return response, nil
		}
		if err.Code == Unknown {
			uncertain = err
		}
		if !r.Once {
			if retry.wait(ctx, err) {
				continue
			}
		}
		if uncertain != nil && err.Code == Unavailable { // that only speaks for the last try
			err = uncertain
		}
		return nil, err.because(ctx.Err())
	}
}

// prepare returns r with all that must be equal in each try: its headers and its encoded body.
func (c *Client) prepare(r Request) (Request, error) {
	if !path.IsAbs(r.Path) || path.Clean(r.Path) != r.Path { // it would reach another route
		return r, errorf(
			Invalid, "path %q: expected a slash before each name, and no name that is empty, \".\" or \"..\"",
			r.Path,
		)
	}
	r.Method = cmp.Or(r.Method, http.MethodGet)
	h := http.Header{"User-Agent": {userAgent}, "Accept": {"application/json, application/problem+json"}}
	switch r.Body.(type) {
	case nil, []byte:
	case io.Reader:
		r.Once = true
	default:
		text, err := json.Marshal(r.Body)
		if err != nil {
			return r, errorf(Invalid, "encode %s %s: %v", r.Method, r.Path, err)
		}
		r.Body = text
		h.Set("Content-Type", "application/json")
	}
	if r.Method != http.MethodGet && !r.Once {
		h.Set(headerKey, rand.Text())
		h.Set(headerIssued, time.Now().UTC().Format(time.RFC3339Nano))
	}
	if c.opts.Token != "" {
		h.Set("Authorization", "Bearer "+c.opts.Token)
	}
	addHeaders(h, c.opts.Header)
	addHeaders(h, r.Header)
	r.Header = h
	return r, nil
}

// addHeaders replaces headers of the same name, however that is spelled.
func addHeaders(to, from http.Header) {
	for name, values := range from {
		to[http.CanonicalHeaderKey(name)] = values
	}
}

// sendConsistent sends a read as a linearizable one, if the options ask for that and there is a leader.
func (c *Client) sendConsistent(ctx context.Context, r Request) (*http.Response, *Error) {
	if !c.opts.Consistent || r.Method != http.MethodGet || r.Stale {
		return c.send(ctx, r)
	}
	consistent := r
	consistent.Query = url.Values{"consistent": {""}}
	maps.Copy(consistent.Query, r.Query)
	response, noLeader := c.send(ctx, consistent)
	if noLeader == nil || noLeader.Status != http.StatusServiceUnavailable {
		return response, noLeader
	}
	response, err := c.send(ctx, r)
	if err == nil {
		c.noticef("warning: %v; this is the last state known to %s",
			noLeader, cmp.Or(response.Header.Get("X-Whom"), "the member"))
	}
	return response, err
}

// send sends a prepared request once.
func (c *Client) send(ctx context.Context, r Request) (*http.Response, *Error) {
	body, _ := r.Body.(io.Reader)
	if text, ok := r.Body.([]byte); ok {
		body = bytes.NewReader(text)
	}
	// Once connected, the request may have been sent: another goroutine writes it, possibly after this one
	// has given up.
	var connected atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	target := c.base.JoinPath(r.Path)
	target.RawQuery = r.Query.Encode()
	request, err := http.NewRequestWithContext(ctx, r.Method, target.String(), body)
	if err != nil {
		return nil, errorf(Invalid, "request to %s: %v", c, err)
	}
	request.Header = r.Header.Clone()
	if index := c.minIndex(); index > 0 && r.Method == http.MethodGet {
		request.Header.Set(headerIndex, strconv.FormatUint(index, 10))
	}
	response, err := c.opts.HTTPClient.Do(request)
	if err != nil {
		return nil, c.noResponse(err, connected.Load() && r.Method != http.MethodGet).because(err)
	}
	c.observe(response.Header)
	if response.Request.Method != r.Method {
		// net/http has turned the write into a read, which would pass for a success.
		response.Body.Close()
		return nil, errorf(Invalid, "%s redirects to %s: use that address", c, response.Request.URL.Redacted())
	}
	if response.StatusCode < 400 {
		return response, nil
	}
	defer response.Body.Close()
	failed := errorOf(response)
	if failed.Status == http.StatusUnauthorized && response.Request.Header.Get("Authorization") == "" {
		failed.Message = c.String() + " requires an API token"
	}
	return nil, failed
}

// noResponse classifies an error of the HTTP client.
func (c *Client) noResponse(err error, mayHaveWritten bool) *Error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		err = u.Err // without the method and the URL, which the caller knows
	}
	if mayHaveWritten {
		return errorf(Unknown, "request to %s: %v: the change may or may not have been made", c, err)
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return errorf(Denied, "request to %s: %v", c, err)
	}
	if dial, ok := errors.AsType[*net.OpError](err); ok && dial.Op == "dial" {
		err = dial.Err
		if call, ok := errors.AsType[*os.SyscallError](err); ok {
			err = call.Err // without the name of the system call
		}
		return errorf(Unavailable, "no agent answers at %s: %v", c, err)
	}
	return errorf(Unavailable, "request to %s: %v", c, err)
}

const (
	minBackoff      = 100 * time.Millisecond // an election takes about ten times as long
	maxBackoff      = 2 * time.Second
	defaultPatience = 30 * time.Second // covers the restart of a member
)

// retrier paces the retries after a series of failures.
type retrier struct {
	client  *Client
	since   time.Time // of the first failure
	backoff time.Duration
}

// wait waits before the next try, or returns false if there should be none. If the outcome is unknown, a retry
// with the same key reveals it.
func (r *retrier) wait(ctx context.Context, err *Error) bool {
	if r.since.IsZero() {
		r.since = time.Now()
	}
	patience, limit := cmp.Or(r.client.opts.Patience, defaultPatience), ""
	if _, ok := ctx.Deadline(); ok && r.client.opts.Patience == 0 {
		patience = math.MaxInt64
	} else {
		limit = " for up to " + patience.String()
	}
	r.backoff = min(max(2*r.backoff, minBackoff), maxBackoff)
	delay := max(r.backoff/2+mathrand.N(r.backoff), err.retryAfter)
	if (err.Code != Unavailable && err.Code != Unknown) || ctx.Err() != nil || time.Since(r.since)+delay > patience {
		return false
	}
	r.client.noticef("retrying%s: %v", limit, err)
	return sleep(ctx, delay)
}

// sleep returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// userAgent names the latest release that has added a key to [Job], so a server can tell which keys this client knows.
// For example, when a 1.3 client writes a job, a newer server keeps the job's keys that were added after 1.3.
const userAgent = "orrery-go/1.3"
