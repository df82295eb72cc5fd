package httpapi

import (
	"cmp"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// Orrery's own headers.
const (
	headerMember = "X-Whom" // the member that answers, as in Dkron

	// In a response, the log index that it reflects; in a request, the minimum index.
	headerIndex = "X-Orrery-Index"

	headerVersion   = "X-Orrery-Version"   // version of the job after the write; the returned job may be newer
	headerExecution = "X-Orrery-Execution" // execution started by the request

	// In a list with limit: value of before for the next page; absent on the last page.
	headerMore = "X-Orrery-More"

	headerFollow   = "X-Orrery-Follow"    // in an output: value of after or Last-Event-ID that continues this response
	headerLine     = "X-Orrery-Line"      // in output records: number of the first line
	headerOutcome  = "X-Orrery-Outcome"   // outcome of an awaited run
	headerReadOnly = "X-Orrery-Read-Only" // limits the caller to the role read, even if its token allows more
	headerKey      = "Idempotency-Key"    // writes with the same key take effect once
	headerIssued   = "X-Orrery-Issued"    // RFC 3339: when the write was first sent; equal in every retry

	// In a list of executions or audit entries, RFC 3339: earlier ones may be missing; absent: none is.
	headerCompleteSince = "X-Orrery-Complete-Since"
	headerGaps          = "X-Orrery-Gaps" // what is missing there and why: see [api.FormatGaps]
	headerJobs          = "X-Orrery-Jobs" // the pattern that was applied
)

// call is a request and its response.
type call struct {
	api *API
	op  operation
	w   *responseWriter
	r   *http.Request

	who      caller
	delivery *delivery // set if the caller has the key of the job instead of a token

	wroteIn atomic.Pointer[string] // the scope of its latest write; nil: it has made none

	query  url.Values
	params commonParams

	freshness gateway.Freshness
	attention map[string][]api.Attention // of all jobs, once it is read: each page of a list needs it

	requestBody *progressBody // the request body; nil: not read
	errorText   string        // the error, for the audit log

	passedOn bool // another member has answered

	revoked atomic.Bool // the caller's rights were revoked; see activeCalls

	headers sync.Mutex // guards the response headers while changes run in parallel
}

// client returns the gateway for the caller, with the request's context and idempotency key as they are now.
func (c *call) client() *gateway.Client {
	r := gateway.Request{
		Caller: c.who.Caller, From: cmp.Or(c.proxiedFrom(), auth.HostOf(c.r.RemoteAddr)),
		Key: c.params.Key, Issued: c.params.Issued, Freshness: &c.freshness, Listener: listener{c},
	}
	if c.op.narrows() {
		r.Role = c.op.needs.role
	}
	return c.api.gateway.Client(c.r.Context(), r)
}

// setFreshness reads which state the request's reads must reflect.
func (c *call) setFreshness() error {
	if seen := c.params.MinIndex; seen != "" {
		index, err := strconv.ParseUint(seen, 10, 64)
		if err != nil {
			return check.Invalidf("%s %q: expected the value from an earlier response", headerIndex, seen)
		}
		c.freshness.MinIndex.Store(index)
	}
	c.freshness.Linearizable = c.params.Consistent
	return nil
}

// listener turns what the gateway reports into headers and lines of the log.
type listener struct{ c *call }

func (l listener) Reflects(index uint64) {
	l.c.headers.Lock()
	defer l.c.headers.Unlock()
	l.c.w.Header().Set(headerIndex, strconv.FormatUint(index, 10))
}

// maxWarnings limits the Warning headers about definitions: clients and proxies accept only a few kilobytes.
const maxWarnings = 8

func (l listener) Warn(job, text string) {
	if job != "" {
		text = "job " + job + ": " + text
	}
	switch given := len(l.c.w.Header()["Warning"]); {
	case given < maxWarnings:
		l.c.warn(text)
	case given == maxWarnings:
		l.c.warn("there are more warnings: plan these jobs to see all")
	}
}

func (l listener) Writing(action, target string) {
	l.c.logAudit("before", slog.String("action", action), slog.String("on", target))
}

// Wrote logs the result of one of a list's changes. For other requests, logAfter covers it.
func (l listener) Wrote(action, target, scope string, err error) {
	l.c.wroteIn.Store(&scope)
	if body := l.c.op.body; body != bodyJobs && body != bodyFile {
		return
	}
	failed := ""
	if err != nil {
		failed = err.Error()
	}
	l.c.logAuditIn(
		scope, "after", slog.String("action", action), slog.String("on", target), slog.String("error", failed),
	)
}

// extendDeadline sets the deadlines of a long request to d from now. It may be called repeatedly.
func (c *call) extendDeadline(d time.Duration) {
	control := http.NewResponseController(c.w)
	_ = control.SetWriteDeadline(time.Now().Add(d)) // fails only if the connection has no deadlines
	_ = control.SetReadDeadline(time.Now().Add(d))
}
