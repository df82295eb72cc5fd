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

// answer records the status of a response and compresses it if that is worthwhile.
type answer struct {
	http.ResponseWriter
	code  int
	packs bool // the client takes gzip
	head  bool // and wants the headers alone

	packer *gzip.Writer // nil: the answer goes out as it is
	left   int64        // bytes that it said would come, and did not yet
}

// worthPacking is the minimum size of a compressed response: at 1 kB or less it fits in one packet anyway.
// Responses without a length are not compressed: they are streams or compressed already.
const worthPacking = 1 << 10

// maxPackers limits the number of responses compressed at once, each of which takes about a megabyte until
// its client has read it. Further responses are sent uncompressed.
const maxPackers = 64

var (
	packers = sync.Pool{New: func() any {
		w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // only an unknown level is an error
		return w
	}}
	packing = make(room, maxPackers)
)

func newAnswer(w http.ResponseWriter, r *http.Request) *answer {
	return &answer{ResponseWriter: w, packs: takesGzip(r), head: r.Method == http.MethodHead}
}

func (w *answer) WriteHeader(status int) {
	if w.code == 0 && status >= http.StatusOK { // else it says that there will be an answer
		w.code = status
		if length, gains := w.gains(); gains {
			w.pack(length)
		}
	}
	w.ResponseWriter.WriteHeader(status)
}

// gains reports whether to compress the response. One with an ETag is left alone, since compression would
// have to change the ETag, which clients send back in conditions.
func (w *answer) gains() (length int64, gains bool) {
	h := w.Header()
	length, _ = strconv.ParseInt(h.Get("Content-Length"), 10, 64) // 0: it is not told
	kind, _, _ := strings.Cut(h.Get("Content-Type"), ";")
	isText := strings.HasPrefix(kind, "text/") || strings.Contains(kind, "json") || strings.Contains(kind, "yaml")
	return length, length > worthPacking && w.code < 300 && w.code != http.StatusPartialContent &&
		isText && h.Get("ETag") == "" && h.Get("Content-Encoding") == ""
}

func (w *answer) pack(length int64) {
	h := w.Header()
	h.Add("Vary", "Accept-Encoding")
	if !w.packs || !packing.enter() {
		return
	}
	h.Set("Content-Encoding", "gzip")
	h.Del("Content-Length")
	w.packer = packers.Get().(*gzip.Writer)
	w.packer.Reset(w.ResponseWriter)
	w.left = length
	if w.head {
		w.packer.Reset(io.Discard)
		w.left = 0
	}
}

func (w *answer) Write(p []byte) (int, error) {
	if w.code == 0 {
		w.WriteHeader(http.StatusOK)
	}
	if w.packer != nil && w.head {
		return len(p), nil
	}
	if w.packer != nil {
		n, err := w.packer.Write(p)
		w.left -= int64(n)
		return n, err
	}
	return w.ResponseWriter.Write(p)
}

// FlushError sends buffered data.
func (w *answer) FlushError() error {
	if w.packer != nil {
		if err := w.packer.Flush(); err != nil {
			return err
		}
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// end completes the response. If it is shorter than announced, end cuts the connection, so the client
// notices that it is incomplete.
func (w *answer) end() {
	if w.packer != nil && (w.left != 0 || w.packer.Close() != nil) {
		panic(http.ErrAbortHandler)
	}
}

// release returns the resources. It must be called last, even after a panic.
func (w *answer) release() {
	if w.packer == nil {
		return
	}
	w.packer.Reset(io.Discard)
	packers.Put(w.packer)
	w.packer = nil
	packing.leave()
}

func (w *answer) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *answer) status() int { return max(w.code, http.StatusOK) }

// takesGzip reports whether the client accepts compressed responses. Range requests refer to uncompressed
// bytes.
func takesGzip(r *http.Request) bool {
	if r.Header.Get("Range") != "" {
		return false
	}
	for coding := range strings.SplitSeq(strings.Join(r.Header.Values("Accept-Encoding"), ","), ",") {
		name, weight, _ := strings.Cut(coding, ";")
		if strings.EqualFold(strings.TrimSpace(name), "gzip") {
			_, q, _ := strings.Cut(weight, "=")
			least, err := strconv.ParseFloat(strings.TrimSpace(q), 64)
			return err != nil || least > 0
		}
	}
	return false
}

// refusal is an error with a status other than that of its code.
type refusal struct {
	cause      *orrery.Error
	status     int
	dependents []string
	mistakes   []api.Mistake // mistakes in the submitted jobs
	at         *int          // position of the mistake in the checked text; nil: unknown

	// For our own clients: advice to append to the text, and when to retry; 0 is the default of the status.
	advice string
	after  time.Duration
}

func (r *refusal) Error() string { return r.cause.Text }
func (r *refusal) Unwrap() error { return r.cause }

// denied returns an error about the request itself rather than a job.
func denied(status int, format string, args ...any) error {
	code := orrery.Invalid
	if status == http.StatusTooManyRequests {
		code = orrery.Unavailable
	}
	return &refusal{cause: orrery.Errorf(code, format, args...), status: status}
}

// withStatus overrides the status of an error.
func withStatus(err error, status int) error {
	return &refusal{cause: orrery.Errorf(orrery.CodeOf(err), "%s", err), status: status}
}

var statuses = map[orrery.Code]int{
	orrery.Invalid: http.StatusBadRequest, orrery.NotFound: http.StatusNotFound, orrery.Conflict: http.StatusConflict,
	orrery.Unavailable: http.StatusServiceUnavailable, orrery.Unknown: http.StatusGatewayTimeout,
}

// statusOf returns the status for a code.
func statusOf(code orrery.Code) int { return cmp.Or(statuses[code], http.StatusInternalServerError) }

// answered returns the error in an answer, or nil on success.
func answered(a *orrerypb.Answer) error {
	switch {
	case a.GetCode() == "":
		return nil
	case a.GetWritesPaused():
		return errWritesPaused
	}
	return orrery.Errorf(orrery.Code(a.GetCode()), "%s", a.GetText())
}

// refuse responds with an error. If the response has already started, it cuts the connection, so the client
// notices that it is incomplete.
func (c *call) refuse(err error) {
	c.failed = err.Error()
	if c.w.code != 0 {
		panic(http.ErrAbortHandler)
	}
	var long *http.MaxBytesError
	if errors.As(err, &long) {
		err = tooLong(long.Limit)
	}
	r := &refusal{}
	if !errors.As(err, &r) {
		code := orrery.CodeOf(err)
		r = &refusal{cause: orrery.Errorf(code, "%s", err), status: statusOf(code)}
	}
	h := c.w.Header()
	if r.status == http.StatusServiceUnavailable && h.Get("Retry-After") == "" {
		after := time.Second // roughly the duration of an election
		if r.after > 0 && c.readsProblems() {
			after = r.after
		}
		h.Set("Retry-After", strconv.Itoa(int(after.Seconds())))
	}
	if c.readsProblems() {
		h.Set("Content-Type", problemType)
		text, _ := json.Marshal(api.Problem{ // which has only texts and numbers
			Type: "urn:orrery:" + string(r.cause.Code), Title: http.StatusText(r.status), Status: r.status,
			Detail: r.cause.Text + r.advice, Code: r.cause.Code, Dependents: r.dependents, Errors: r.mistakes, At: r.at,
		})
		_ = c.send(r.status, c.indented(text))
		return
	}
	h.Set("Content-Type", "text/plain; charset=utf-8")
	c.w.WriteHeader(r.status)
	_, _ = fmt.Fprint(c.w, asDkron(r.cause.Text))
}

// asDkron adds the prefix that Dkron's clients look for.
func asDkron(text string) string {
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

// readsProblems distinguishes our own clients from Dkron's.
func (c *call) readsProblems() bool {
	return strings.Contains(c.r.Header.Get("Accept"), problemType)
}
