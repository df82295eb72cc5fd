package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip" // packs a list of jobs four times as fast as compress/gzip, and as small

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// responseWriter records the status of a response and compresses it if that is worthwhile.
//
// The middleware gzhttp does not fit: it hides flush errors, by which event streams detect stuck clients, has no
// limit on concurrent compressors, and completes the gzip stream of a truncated body.
type responseWriter struct {
	http.ResponseWriter
	code        int
	acceptsGzip bool // the client accepts gzip
	head        bool // the request's method is HEAD

	gzip      *gzip.Writer // nil: the response is not compressed
	remaining int64        // bytes of the announced length that are still to be written
}

// maxUncompressed is the size up to which a response is not compressed, since it fits in one packet anyway. Nor are
// responses without a length: they are streams or already compressed.
const maxUncompressed = 1 << 10

// maxCompressors limits the number of responses compressed at once, each of which takes about a megabyte until
// its client has read it. Further responses are sent uncompressed.
const maxCompressors = 64

var (
	gzipPool = sync.Pool{New: func() any {
		w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
		return w
	}}
	compressors = make(semaphore, maxCompressors)
)

func newResponseWriter(w http.ResponseWriter, r *http.Request) *responseWriter {
	return &responseWriter{ResponseWriter: w, acceptsGzip: acceptsGzip(r), head: r.Method == http.MethodHead}
}

func (w *responseWriter) WriteHeader(status int) {
	if w.code == 0 && status >= http.StatusOK { // not for informational responses
		w.code = status
		if length, ok := w.shouldCompress(); ok {
			w.startCompression(length)
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// shouldCompress reports whether to compress the response. One with an ETag is left alone, since compression would
// have to change the ETag, which clients send back in conditions.
func (w *responseWriter) shouldCompress() (length int64, ok bool) {
	h := w.Header()
	length, _ = strconv.ParseInt(h.Get("Content-Length"), 10, 64) // 0 if unknown
	kind, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	isText := strings.HasPrefix(kind, "text/") || strings.Contains(kind, "json") || strings.Contains(kind, "yaml")
	return length, length > maxUncompressed && w.code < 300 && w.code != http.StatusPartialContent &&
		isText && h.Get("ETag") == "" && h.Get("Content-Encoding") == ""
}

func (w *responseWriter) startCompression(length int64) {
	h := w.Header()
	h.Add("Vary", "Accept-Encoding")
	if !w.acceptsGzip || !compressors.tryAcquire() {
		return
	}
	h.Set("Content-Encoding", "gzip")
	h.Del("Content-Length")
	w.gzip = gzipPool.Get().(*gzip.Writer)
	w.gzip.Reset(w.ResponseWriter)
	w.remaining = length
	if w.head {
		w.gzip.Reset(io.Discard)
		w.remaining = 0
	}
}

func (w *responseWriter) Write(p []byte) (int, error) {
	if w.code == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.gzip != nil && w.head {
		return len(p), nil
	}
	if w.gzip != nil {
		n, err := w.gzip.Write(p)
		w.remaining -= int64(n)
		return n, err
	}
	return w.ResponseWriter.Write(p)
}

// FlushError sends buffered data.
func (w *responseWriter) FlushError() error {
	if w.gzip != nil {
		if err := w.gzip.Flush(); err != nil {
			return err
		}
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// end completes the response. If it is shorter than announced, end aborts the connection, so the client
// notices that it is incomplete.
func (w *responseWriter) end() {
	if w.gzip != nil && (w.remaining != 0 || w.gzip.Close() != nil) {
		panic(http.ErrAbortHandler)
	}
}

// release returns the compressor to its pool. It must be called last, even after a panic.
func (w *responseWriter) release() {
	if w.gzip == nil {
		return
	}
	w.gzip.Reset(io.Discard)
	gzipPool.Put(w.gzip)
	w.gzip = nil
	compressors.release()
}

func (w *responseWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *responseWriter) status() int { return max(w.code, http.StatusOK) }

// acceptsGzip reports whether the client accepts compressed responses. Range requests refer to uncompressed
// bytes.
func acceptsGzip(r *http.Request) bool {
	if r.Header.Get("Range") != "" {
		return false
	}
	for coding := range strings.SplitSeq(strings.Join(r.Header.Values("Accept-Encoding"), ","), ",") {
		name, weight, _ := strings.Cut(coding, ";")
		if strings.EqualFold(strings.TrimSpace(name), "gzip") {
			_, q, _ := strings.Cut(weight, "=")
			quality, err := strconv.ParseFloat(strings.TrimSpace(q), 64)
			return err != nil || quality > 0
		}
	}
	return false
}

// httpError is an error with an explicit HTTP status and details for a problem response.
type httpError struct {
	cause      *orrery.Error
	status     int
	dependents []string
	mistakes   []api.Mistake // mistakes in the submitted jobs
	at         *int          // position of the mistake in the checked text; nil: unknown

	// For Orrery's own clients: advice to append to the text, and when to retry; 0 is the default of the status.
	advice     string
	retryAfter time.Duration
}

func (r *httpError) Error() string { return r.cause.Text }
func (r *httpError) Unwrap() error { return r.cause }

// statusError returns an error about the request itself rather than a job.
func statusError(status int, format string, args ...any) error {
	code := orrery.Invalid
	if status == http.StatusTooManyRequests {
		code = orrery.Unavailable
	}
	return &httpError{cause: orrery.Errorf(code, format, args...), status: status}
}

// withStatus overrides the status of an error.
func withStatus(err error, status int) error {
	return &httpError{cause: orrery.Errorf(orrery.CodeOf(err), "%s", err), status: status}
}

var statuses = map[orrery.Code]int{
	orrery.Invalid: http.StatusBadRequest, orrery.NotFound: http.StatusNotFound, orrery.Forbidden: http.StatusForbidden, orrery.Conflict: http.StatusConflict,
	orrery.Unavailable: http.StatusServiceUnavailable, orrery.Unknown: http.StatusGatewayTimeout,
}

// statusOf returns the status for a code.
func statusOf(code orrery.Code) int { return cmp.Or(statuses[code], http.StatusInternalServerError) }

// answerError returns the error in an answer, or nil on success.
func answerError(a *orrerypb.Answer) error {
	switch {
	case a.GetCode() == "":
		return nil
	case a.GetWritesPaused():
		return errWritesPaused
	}
	return orrery.Errorf(orrery.Code(a.GetCode()), "%s", a.GetText())
}

// reject responds with an error. If the response has already started, it aborts the connection, so the client
// notices that it is incomplete.
func (c *call) reject(err error) {
	c.errorText = err.Error()
	if c.w.code != 0 {
		panic(http.ErrAbortHandler)
	}
	var long *http.MaxBytesError
	if errors.As(err, &long) {
		err = bodyTooLarge(long.Limit)
	}
	r := &httpError{}
	if !errors.As(err, &r) {
		code := orrery.CodeOf(err)
		r = &httpError{cause: orrery.Errorf(code, "%s", err), status: statusOf(code)}
	}
	h := c.w.Header()
	if r.status == http.StatusServiceUnavailable && h.Get("Retry-After") == "" {
		after := time.Second // roughly the duration of an election
		if r.retryAfter > 0 && c.acceptsProblems() {
			after = r.retryAfter
		}
		h.Set("Retry-After", strconv.Itoa(int(after.Seconds())))
	}
	if c.acceptsProblems() { // not application/json: most HTTP libraries send that, also for programs that expect text
		h.Set("Content-Type", problemType)
		text, _ := json.Marshal(api.Problem{ // strings and numbers never fail
			Type: "urn:orrery:" + string(r.cause.Code), Title: http.StatusText(r.status), Status: r.status,
			Detail: r.cause.Text + r.advice, Code: r.cause.Code, Dependents: r.dependents, Errors: r.mistakes, At: r.at,
		})
		_ = c.send(r.status, c.indented(text))
		return
	}
	h.Set("Content-Type", "text/plain; charset=utf-8")
	c.w.WriteHeader(r.status)
	_, _ = fmt.Fprint(c.w, withDkronPrefix(r.cause.Text))
}

// withDkronPrefix adds the prefix that Dkron's clients look for.
func withDkronPrefix(text string) string {
	const failed = "Job validation failed: "
	reason, ok := strings.CutPrefix(text, failed)
	switch {
	case ok && strings.HasPrefix(reason, "schedule"):
		return failed + "can't parse job schedule: " + reason
	case ok && strings.HasSuffix(reason, "a job cannot run after itself"):
		return failed + "the job can not have itself as parent: " + reason
	}
	return text
}

const problemType = "application/problem+json"

// acceptsProblems reports whether the client accepts problem responses, which Orrery's clients do and Dkron's do not.
func (c *call) acceptsProblems() bool {
	return strings.Contains(c.r.Header.Get("Accept"), problemType)
}
