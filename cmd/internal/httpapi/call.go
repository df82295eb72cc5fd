package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Our headers.
const (
	headerIndex     = "X-Orrery-Index"     // log index: of a response, the state it reflects; of a request, the minimum state to reflect
	headerVersion   = "X-Orrery-Version"   // version of the job after the write; the returned job may be newer
	headerExecution = "X-Orrery-Execution" // execution started by the request
	headerMore      = "X-Orrery-More"      // of a list with limit: value of before for the next page; absent on the last page
	headerFollow    = "X-Orrery-Follow"    // of an output: value of after or Last-Event-ID that continues this response
	headerLine      = "X-Orrery-Line"      // of output records: number of the first line
	headerOutcome   = "X-Orrery-Outcome"   // outcome of an awaited run
	headerKey       = "Idempotency-Key"    // writes with the same key take effect once
	headerIssued    = "X-Orrery-Issued"    // RFC 3339: when the write was first sent; equal in every retry
)

// call is a request and its response.
type call struct {
	api    *API
	op     operation
	w      *answer
	r      *http.Request
	who    caller
	sent   *moving // the body; nil: unused
	failed string  // the error, for the audit log

	takenBack atomic.Bool // the caller's rights were revoked; see underWay

	headers sync.Mutex // guards the response headers while changes run in parallel
}

// ask sends a request to the Gateway and returns its refusal as an error.
func (c *call) ask(body *orrerypb.Request) (*orrerypb.Response, error) {
	return c.api.ask(c.r.Context(), body)
}

// write makes a change, once per idempotency key. part distinguishes several changes of one request.
func (c *call) write(part string, body *orrerypb.Request) (*orrerypb.Answer, error) {
	response, err := c.change(part, body)
	return response.GetAnswer(), err
}

// change is write, but its response includes the job after the change.
func (c *call) change(part string, body *orrerypb.Request) (*orrerypb.Response, error) {
	return c.changeIn(c.r.Context(), part, body)
}

// changeIn is change with a context made of the request's.
func (c *call) changeIn(ctx context.Context, part string, body *orrerypb.Request) (*orrerypb.Response, error) {
	if err := c.sign(part, body); err != nil {
		return nil, err
	}
	action, on := changeOf(body)
	c.logBefore(action, on)
	response, err := c.api.askToChange(ctx, body)
	c.logChange(action, on, err)
	if err == nil {
		c.index(response.GetAnswer().GetIndex())
	}
	return response, err
}

// sign adds the caller, the idempotency key and the time of issue to a change.
func (c *call) sign(part string, body *orrerypb.Request) error {
	body.Author = c.author()
	key := c.r.Header.Get(headerKey)
	if len(key) > maxKey {
		return orrery.Invalidf("%s of %d bytes: expected at most %d", headerKey, len(key), maxKey)
	}
	if key != "" {
		body.RequestId = "api/" + c.who.name + "/" + key + part // keys of different clients are independent
	}
	if issued := c.r.Header.Get(headerIssued); issued != "" {
		at, err := time.Parse(time.RFC3339Nano, issued)
		if err != nil {
			return orrery.Invalidf("%s %q: expected a time such as 2027-01-31T08:00:00Z", headerIssued, issued)
		}
		body.IssuedNs = wire.Nanos(at)
	}
	return nil
}

// read decodes the body and warns about unknown fields.
func (c *call) read(into any) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	if err := definition.CheckValues(body); err != nil {
		return orrery.Invalidf("Unable to parse payload: %v", err)
	}
	unknown, err := definition.Decode(body, into)
	if err != nil {
		return orrery.Invalidf("Unable to parse payload: %v", err)
	}
	if len(unknown) > 0 {
		c.warn("ignored unknown fields: " + strings.Join(unknown, ", "))
	}
	return nil
}

// body returns the body as UTF-8; people upload files in various encodings.
func (c *call) body() ([]byte, error) {
	body, err := io.ReadAll(c.r.Body)
	var long *http.MaxBytesError
	switch {
	case errors.As(err, &long):
		return nil, err
	case err != nil:
		return nil, denied(http.StatusBadRequest, "the body could not be read: %v", err)
	}
	if body, err = text.Decode(body); err != nil {
		return nil, orrery.Invalidf("Unable to parse payload: %v", err)
	}
	return body, nil
}

// maxWarning limits the length of a warning header.
const maxWarning = 1 << 10

// warn adds a warning header for people.
func (c *call) warn(about string) {
	c.w.Header().Add("Warning", "299 orrery "+strconv.QuoteToASCII(text.Shorten(about, maxWarning)))
}

func (c *call) index(index uint64) {
	c.headers.Lock()
	defer c.headers.Unlock()
	if index > 0 {
		c.w.Header().Set(headerIndex, strconv.FormatUint(index, 10))
	}
}

// json responds with a value.
func (c *call) json(status int, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("write the answer: %w", err)
	}
	return c.jsonText(status, text)
}

// jsonText responds with a value that is already encoded.
func (c *call) jsonText(status int, pieces ...[]byte) error {
	c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	if c.has("pretty") {
		pieces = [][]byte{c.indented(slices.Concat(pieces...))}
	}
	return c.send(status, pieces...)
}

// indented returns the JSON as the client wants it.
func (c *call) indented(text []byte) []byte {
	if !c.has("pretty") {
		return text
	}
	var b bytes.Buffer
	_ = json.Indent(&b, text, "", "    ") // only invalid JSON is an error
	return b.Bytes()
}

// send responds with a complete text. The Content-Type must already be set.
func (c *call) send(status int, pieces ...[]byte) error {
	length := 0
	for _, text := range pieces {
		length += len(text)
	}
	c.w.Header().Set("Content-Length", strconv.Itoa(length))
	c.w.WriteHeader(status)
	for _, text := range pieces {
		if _, err := c.w.Write(text); err != nil {
			break // the client disconnected
		}
	}
	return nil
}

// list responds with a list and its total length before paging.
func (c *call) list(total int, v any) error {
	c.w.Header().Set("X-Total-Count", strconv.Itoa(total))
	return c.json(http.StatusOK, v)
}

// has reports whether a flag parameter was given, with or without a value, and is not false.
func (c *call) has(name string) bool {
	if c.r.URL.RawQuery == "" {
		return false
	}
	values, ok := c.r.URL.Query()[name]
	return ok && values[0] != "false" && values[0] != "0"
}

func (c *call) text(name string) string { return c.r.URL.Query().Get(name) }

// number reads an integer parameter, or returns fallback if it is missing.
func (c *call) number(name string, fallback, most int) (int, error) {
	text := c.text(name)
	if text == "" {
		return fallback, nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > most {
		return 0, orrery.Invalidf("%s %q: expected a number from 0 to %d", name, text, most)
	}
	return n, nil
}

func (c *call) instant(name string) (ns int64, err error) {
	var t api.Time
	if err := t.UnmarshalText([]byte(c.text(name))); err != nil {
		return 0, orrery.Invalidf("%s %v", name, err)
	}
	return wire.Nanos(t.Time), nil
}

// period reads the parameters from and to; 0: missing.
func (c *call) period() (from, to int64, err error) {
	if from, err = c.instant("from"); err == nil {
		to, err = c.instant("to")
	}
	return from, to, err
}

func (c *call) duration(name string, most time.Duration) (time.Duration, error) {
	var d api.Duration
	if err := d.UnmarshalText([]byte(c.text(name))); err != nil {
		return 0, orrery.Invalidf("%s %v", name, err)
	}
	if d < 0 || time.Duration(d) > most {
		return 0, orrery.Invalidf("%s %s: expected a duration from 0 to %s", name, time.Duration(d), most)
	}
	return time.Duration(d), nil
}

// mapped reads parameters of the form name[key]=value.
func (c *call) mapped(name string) map[string]string {
	found := map[string]string{}
	for param, values := range c.r.URL.Query() {
		key, ok := strings.CutPrefix(param, name+"[")
		if key, closed := strings.CutSuffix(key, "]"); ok && closed {
			found[key] = values[0]
		}
	}
	return found
}

// pageOf is the requested part of a list.
type pageOf struct{ start, end int } // end math.MaxInt: to the end

func (c *call) page() (p pageOf, err error) {
	if p.start, err = c.number("_start", 0, math.MaxInt32); err != nil {
		return p, err
	}
	if p.end, err = c.number("_end", math.MaxInt, math.MaxInt32); err != nil {
		return p, err
	}
	if p.end < p.start {
		return p, orrery.Invalidf("_end %d: expected at least _start, %d", p.end, p.start)
	}
	return p, nil
}

// cut returns the requested part of a complete list.
func cut[T any](all []T, p pageOf) ([]T, error) {
	if p.start > len(all) {
		return nil, orrery.Invalidf("_start %d: expected at most %d, the number found", p.start, len(all))
	}
	return all[p.start:min(p.end, len(all))], nil
}

// order reads _order: ASC or DESC.
func (c *call) order(fallback string) (descending bool, err error) {
	switch strings.ToUpper(c.text("_order")) {
	case "":
		return fallback == "DESC", nil
	case "ASC":
		return false, nil
	case "DESC":
		return true, nil
	}
	return false, orrery.Invalidf("_order %q: expected ASC or DESC", c.text("_order"))
}

// stay extends the deadlines of a long request by d. It may be called repeatedly.
func (c *call) stay(d time.Duration) {
	control := http.NewResponseController(c.w)
	_ = control.SetWriteDeadline(time.Now().Add(d)) // a connection without this method has no deadline
	_ = control.SetReadDeadline(time.Now().Add(d))
}

// condition is the precondition of a write, as defined by RFC 9110. The zero value always holds.
type condition struct {
	version uint64 // value of check_version in requests
	header  string // header that contains the condition
}

// never is a version that no job has.
const never = wire.AnyJob - 1

// condition reads If-Match and If-None-Match of a write.
func (c *call) condition(job string) (condition, error) {
	match, err := c.tags("If-Match")
	if err != nil {
		return condition{}, err
	}
	none, err := c.tags("If-None-Match")
	if err != nil {
		return condition{}, err
	}
	var now uint64 // current version of the job, if needed
	if len(match.versions) > 1 || len(none.versions) > 0 {
		view, err := c.toChange(job)
		if err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return condition{}, err
		}
		now = view.GetState().GetVersion()
	}
	switch {
	case match.given && none.any, now > 0 && slices.Contains(none.versions, now):
		return condition{never, none.header}, nil
	case none.any:
		return condition{wire.NoJob, none.header}, nil
	case match.any:
		return condition{wire.AnyJob, match.header}, nil
	case !match.given:
		return condition{}, nil
	}
	strong := slices.DeleteFunc(match.versions, func(v uint64) bool { return v == 0 })
	switch {
	case len(strong) == 0:
		return condition{never, match.header}, nil
	case slices.Contains(strong, now):
		return condition{now, match.header}, nil
	}
	return condition{strong[0], match.header}, nil
}

// refuse sets the status of a conflict caused by the condition.
func (d condition) refuse(err error) error {
	if d.version == 0 || orrery.CodeOf(err) != orrery.Conflict {
		return err
	}
	if d.version >= never {
		err = orrery.Errorf(orrery.Conflict, "the job does not meet the condition of the write: %s", d.header)
	}
	return withStatus(err, http.StatusPreconditionFailed)
}

// entityTags is the content of one of the headers.
type entityTags struct {
	header   string // with its name
	given    bool
	any      bool     // *
	versions []uint64 // 0: one that no job can have
}

// entityTag matches an element of the list. People omit the quotes.
var entityTag = regexp.MustCompile(`^(W/)?(?:"([^"]*)"|(\d+))[ \t]*(?:,|$)`)

func (c *call) tags(name string) (t entityTags, err error) {
	text := strings.TrimSpace(strings.Join(c.r.Header.Values(name), ","))
	t = entityTags{header: name + ": " + text, given: text != "", any: text == "*"}
	for rest := text; !t.any; {
		if rest = strings.TrimLeft(rest, ", \t"); rest == "" {
			break
		}
		tag := entityTag.FindStringSubmatch(rest)
		if tag == nil {
			return t, orrery.Invalidf("%s %s: expected the job's ETag, such as \"3\", several separated by commas, or *", name, text)
		}
		version, err := strconv.ParseUint(tag[2]+tag[3], 10, 63)
		if weak := tag[1] != ""; err != nil || weak && name == "If-Match" { // If-Match requires a strong comparison
			version = 0
		}
		t.versions, rest = append(t.versions, version), rest[len(tag[0]):]
	}
	return t, nil
}

// sentKey is the key of the function that [Sent] calls.
type sentKey struct{}

// Sent reports that the request of ctx was sent: what is sent from now on comes after it.
func Sent(ctx context.Context) {
	if sent, ok := ctx.Value(sentKey{}).(func()); ok {
		sent()
	}
}

// inTurn is inParallel for changes whose order matters, since the order in which jobs are created decides
// which one starts first in a crowded minute. Each is sent after the one before, without waiting for its answer. do must
// use the context that it is given, and send one request at most.
func inTurn[T any](ctx context.Context, level []T, do func(context.Context, T) error) []error {
	turns := make([]chan struct{}, len(level)+1)
	for i := range turns {
		turns[i] = make(chan struct{})
	}
	close(turns[0])
	return inParallel(level, func(i int, change T) error {
		<-turns[i]
		next := sync.OnceFunc(func() { close(turns[i+1]) })
		defer next() // nothing was sent
		return do(context.WithValue(ctx, sentKey{}, next), change)
	})
}
