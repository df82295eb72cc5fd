package archive

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// RelayPath is where servers pass the archive on to members. It is not an operation of the API. The parameter name is
// an object, of which offset and length may select a part, or a folder, which GET lists in JSON. With the
// parameter after, that is a page of all objects below it.
const RelayPath = "/archive"

// ErrNoArchive says that the cluster has no archive.
var ErrNoArchive error = check.Errorf(check.Unavailable, "the cluster has no archive")

// relayStatus has the status of each error that a member must recognize. Others are 503.
var relayStatus = map[check.Code]int{
	check.NotFound:  http.StatusGone,
	check.Invalid:   http.StatusUnprocessableEntity,
	check.Forbidden: http.StatusForbidden,
	check.Conflict:  http.StatusPreconditionFailed,
}

// statusNoArchive stands for [ErrNoArchive], and statusRefused for [IsRefused].
const statusNoArchive, statusRefused = http.StatusConflict, http.StatusLocked

// How long a relayed request may stand still: storing a few megabytes takes time, but a reader waits for each listing.
const objectTimeout, listTimeout = 45 * time.Second, 10 * time.Second

// callerTimeout is the standstill after which the caller of a write has given up.
const callerTimeout = objectTimeout + relayMargin

// relayed is a member's request.
type relayed struct {
	method, name   string
	offset, length int64  // of a GET; length 0: all
	after          string // of a listing that walks
	data           []byte // of a PUT
}

func (q relayed) lists() bool { return q.name == "" || strings.HasSuffix(q.name, "/") }

func (q relayed) timeout() time.Duration {
	if q.lists() {
		return listTimeout
	}
	return objectTimeout
}

// Policy is what one caller may do in the archive. The zero value allows nothing.
type Policy struct {
	Reads []string // the folders that it may read and list

	// Accept returns the name under which an object is stored, or why it is refused.
	Accept  func(name string, data []byte) (string, error)
	MaxSize int64 // of an object that it writes, in bytes

	// Untrusted names a caller whose writes are limited: one at a time, and few with those of its kind.
	Untrusted string
	Quota     *Quota // of such a caller; may be nil
}

// RelayServer is a server's end of the relay. It is safe for concurrent use.
type RelayServer struct {
	current func(ctx context.Context, consistent bool) (Bucket, error)
	limiter *writeLimiter
}

// NewRelayServer passes on the archive that current returns, which is nil while there is none. Unless consistent is
// set, current may answer from a state that is behind.
func NewRelayServer(current func(ctx context.Context, consistent bool) (Bucket, error)) *RelayServer {
	return &RelayServer{current: current, limiter: newWriteLimiter()}
}

// Serve answers a request for [RelayPath], as far as the policy of its caller allows.
func (s *RelayServer) Serve(w http.ResponseWriter, r *http.Request, p Policy) {
	serve := s.serveRead
	if r.Method == http.MethodPut {
		serve = s.serveWrite
	}
	switch err := serve(w, r, p); {
	case errors.Is(err, ErrNoArchive):
		http.Error(w, err.Error(), statusNoArchive)
	case IsRefused(err):
		http.Error(w, err.Error(), cmp.Or(relayStatus[check.CodeOf(err)], statusRefused))
	case err != nil:
		http.Error(w, err.Error(), cmp.Or(relayStatus[check.CodeOf(err)], http.StatusServiceUnavailable))
	}
}

func (s *RelayServer) serveRead(w http.ResponseWriter, r *http.Request, p Policy) error {
	query := r.URL.Query()
	q := relayed{method: http.MethodGet, name: query.Get("name"), after: query.Get("after")}
	if !slices.ContainsFunc(p.Reads, func(folder string) bool { return strings.HasPrefix(q.name, folder) }) {
		// The bucket refuses names with ..
		return check.Errorf(check.Forbidden, "this member may not read %s", check.Quote(q.name))
	}
	q.offset, _ = strconv.ParseInt(query.Get("offset"), 10, 64) // absent is 0, as in the following
	q.length, _ = strconv.ParseInt(query.Get("length"), 10, 64)
	body, err := s.do(r.Context(), q)
	if err != nil {
		return err
	}
	defer body.Close()
	if _, err := io.Copy(w, body); err != nil {
		panic(http.ErrAbortHandler) // a part must not look like a damaged whole
	}
	return nil
}

func (s *RelayServer) serveWrite(w http.ResponseWriter, r *http.Request, p Policy) (err error) {
	q := relayed{method: http.MethodPut, name: r.URL.Query().Get("name")}
	switch {
	case p.Accept == nil:
		return check.Errorf(check.Forbidden, "this member may not write")
	case r.ContentLength < 0 || r.ContentLength > p.MaxSize:
		return check.Invalidf("write %s: expected a length of at most %d bytes", check.Quote(q.name), p.MaxSize)
	}
	if p.Untrusted != "" {
		done, err := s.limiter.receive(r.Context(), p.Untrusted, r.ContentLength)
		if err != nil {
			return err
		}
		defer done()
	}
	q.data, err = readObject(w, r)
	if err != nil {
		return err
	}
	return s.store(r.Context(), q, p)
}

// readObject reads the body of a request for as long as it keeps arriving.
func readObject(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	control, end := http.NewResponseController(w), time.Now().Add(maxTransfer)
	extend := func() {
		wait := min(callerTimeout, time.Until(end))
		_ = control.SetReadDeadline(time.Now().Add(wait)) // fails only if the connection is gone
	}
	extend()
	data := make([]byte, r.ContentLength)
	_, err := io.ReadFull(watchedBody{r.Body, extend}, data)
	return data, err
}

// store checks and writes an object that has arrived.
func (s *RelayServer) store(ctx context.Context, q relayed, p Policy) (err error) {
	if p.Untrusted != "" {
		done, err := s.limiter.write(ctx)
		if err != nil {
			return err
		}
		defer done()
	}
	if err := p.Quota.charge(p.Untrusted, len(q.data)); err != nil {
		return err
	}
	q.name, err = p.Accept(q.name, q.data)
	if err != nil {
		return err
	}
	answer, err := s.do(ctx, q)
	if err == nil {
		return answer.Close()
	}
	if ctx.Err() == nil { // an outage must not use up the quota, but a write that its caller ends may still be stored
		p.Quota.refund(p.Untrusted, len(q.data))
	}
	return err
}

// do carries out a request, and returns the body of its response.
func (s *RelayServer) do(ctx context.Context, q relayed) (io.ReadCloser, error) {
	if q.method == http.MethodPut || q.lists() {
		return within(ctx, q.timeout(), func(ctx context.Context) (io.ReadCloser, error) { return s.open(ctx, q) })
	}
	// An object is read from the storage only as fast as the caller's line takes it.
	return whileMoving(ctx, q.timeout(), func(ctx context.Context, _ func()) (io.ReadCloser, error) {
		body, err := s.open(ctx, q)
		if err != nil && ctx.Err() != nil {
			err = check.Errorf(check.Unavailable, "read %s: %v", q.name, context.Cause(ctx))
		}
		return body, err
	})
}

func (s *RelayServer) open(ctx context.Context, q relayed) (io.ReadCloser, error) {
	bucket, err := s.current(ctx, false)
	// A member that writes, or reads rows, has heard of an archive. This server may be behind.
	if bucket == nil && err == nil && (q.method == http.MethodPut || strings.HasPrefix(q.name, RowsFolder)) {
		bucket, err = s.current(ctx, true)
	}
	switch {
	case err != nil:
		return nil, err
	case bucket == nil:
		return nil, ErrNoArchive
	case q.method == http.MethodPut:
		return http.NoBody, bucket.Put(ctx, q.name, bytes.NewReader(q.data))
	case q.lists() && q.after != "":
		return listingBody(bucket.Walk(ctx, q.name, q.after))
	case q.lists():
		return listingBody(bucket.List(ctx, q.name))
	case q.length > 0:
		return bucket.GetRange(ctx, q.name, q.offset, q.length)
	}
	return bucket.Get(ctx, q.name)
}

func listingBody(listed []Object, err error) (io.ReadCloser, error) {
	text, _ := json.Marshal(listed) // strings and numbers
	return io.NopCloser(bytes.NewReader(text)), err
}
