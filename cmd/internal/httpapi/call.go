package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/text"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Orrery's own headers.
const (
	headerMember    = "X-Whom"             // the member that answers, as in Dkron
	headerIndex     = "X-Orrery-Index"     // in a response, the log index that it reflects; in a request, the minimum index
	headerVersion   = "X-Orrery-Version"   // version of the job after the write; the returned job may be newer
	headerExecution = "X-Orrery-Execution" // execution started by the request
	headerMore      = "X-Orrery-More"      // in a list with limit: value of before for the next page; absent on the last page
	headerFollow    = "X-Orrery-Follow"    // in an output: value of after or Last-Event-ID that continues this response
	headerLine      = "X-Orrery-Line"      // in output records: number of the first line
	headerOutcome   = "X-Orrery-Outcome"   // outcome of an awaited run
	headerReadOnly  = "X-Orrery-Read-Only" // limits the caller to the role read, even if its token allows more
	headerKey       = "Idempotency-Key"    // writes with the same key take effect once
	headerIssued    = "X-Orrery-Issued"    // RFC 3339: when the write was first sent; equal in every retry
)

// call is a request and its response.
type call struct {
	api *API
	op  operation
	w   *responseWriter
	r   *http.Request

	who      caller
	delivery *delivery // set if the caller has the key of the job instead of a token

	query  url.Values
	params commonParams

	requestBody *progressBody // the request body; nil: not read
	errorText   string        // the error, for the audit log

	revoked atomic.Bool // the caller's rights were revoked; see activeCalls

	headers sync.Mutex // guards the response headers while changes run in parallel
}

// ask sends a request to the Gateway and returns a rejection as an error.
func (c *call) ask(body *orrerypb.Request) (*orrerypb.Response, error) {
	return c.api.ask(c.r.Context(), body)
}

// write makes a change, once per idempotency key. part distinguishes several changes of one request.
func (c *call) write(part string, body *orrerypb.Request) (*orrerypb.Answer, error) {
	response, err := c.submit(part, body)
	return response.GetAnswer(), err
}

// submit is like write, but its response includes the job after the change.
func (c *call) submit(part string, body *orrerypb.Request) (*orrerypb.Response, error) {
	return c.submitIn(c.r.Context(), part, body)
}

// submitIn is change with a context derived from the request's.
func (c *call) submitIn(ctx context.Context, part string, body *orrerypb.Request) (*orrerypb.Response, error) {
	if err := c.addIdentity(part, body); err != nil {
		return nil, err
	}
	if err := c.api.checkRaised(ctx, body); err != nil {
		return nil, err
	}
	action, on := actionOf(body)
	c.logBefore(action, on)
	response, err := c.api.askWrite(ctx, body)
	c.logChange(action, on, err)
	if err == nil {
		c.setIndex(response.GetAnswer().GetIndex())
	}
	return response, err
}

// addIdentity adds the caller, the idempotency key and the time of issue to a change.
func (c *call) addIdentity(part string, body *orrerypb.Request) error {
	body.Author = c.author()
	key := c.params.Key
	if len(key) > maxKey {
		return orrery.Invalidf("%s of %d bytes: expected at most %d", headerKey, len(key), maxKey)
	}
	if key != "" {
		body.RequestId = "api/" + c.who.key() + "/" + key + part // keys of different clients are independent
	}
	if issued := c.params.Issued; issued != "" {
		at, err := time.Parse(time.RFC3339Nano, issued)
		if err != nil {
			return orrery.Invalidf("%s %q: expected a time such as 2027-01-31T08:00:00Z", headerIssued, issued)
		}
		body.IssuedNs = wire.Nanos(at)
	}
	return nil
}

// decodeBody decodes the body and warns about unknown fields.
func (c *call) decodeBody(into any) error {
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

// body reads the body and converts it to UTF-8, since users upload files in various encodings.
func (c *call) body() ([]byte, error) {
	body, err := c.rawBody()
	if err != nil {
		return nil, err
	}
	if body, err = text.Decode(body); err != nil {
		return nil, orrery.Invalidf("Unable to parse payload: %v", err)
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

// maxWarning limits the length of a warning header.
const maxWarning = 1 << 10

// warn adds a Warning header.
func (c *call) warn(message string) {
	c.w.Header().Add("Warning", "299 orrery "+strconv.QuoteToASCII(text.Shorten(message, maxWarning)))
}

func (c *call) setIndex(index uint64) {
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
		return fmt.Errorf("encode the response: %w", err)
	}
	return c.jsonText(status, text)
}

// jsonText responds with a value that is already encoded.
func (c *call) jsonText(status int, pieces ...[]byte) error {
	c.w.Header().Set("Content-Type", "application/json; charset=utf-8")
	if c.params.Pretty {
		pieces = [][]byte{c.indented(slices.Concat(pieces...))}
	}
	return c.send(status, pieces...)
}

// indented indents JSON if the client asked for it.
func (c *call) indented(text []byte) []byte {
	if !c.params.Pretty {
		return text
	}
	var b bytes.Buffer
	_ = json.Indent(&b, text, "", "    ") // the JSON is valid
	return b.Bytes()
}

// send responds with a complete body. The Content-Type must already be set.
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

// pageRange is a range of a list.
type pageRange struct{ start, end int } // end math.MaxInt: to the end

// slicePage returns a range of a complete list.
func slicePage[T any](all []T, p pageRange) ([]T, error) {
	if p.start > len(all) {
		return nil, orrery.Invalidf("_start %d: expected at most %d, the number found", p.start, len(all))
	}
	return all[p.start:min(p.end, len(all))], nil
}

// extendDeadline sets the deadlines of a long request to d from now. It may be called repeatedly.
func (c *call) extendDeadline(d time.Duration) {
	control := http.NewResponseController(c.w)
	_ = control.SetWriteDeadline(time.Now().Add(d)) // fails only if the connection has no deadlines
	_ = control.SetReadDeadline(time.Now().Add(d))
}

// condition is the precondition of a write, as defined by RFC 9110. The zero value always holds.
type condition struct {
	version uint64 // value of check_version in requests
	header  string // header that contains the condition
}

// impossibleVersion is a version that no job has.
const impossibleVersion = wire.AnyJob - 1

// condition reads If-Match and If-None-Match of a write of a job.
func (c *call) condition(job string) (condition, error) {
	return c.conditionOn(func() (uint64, error) {
		view, err := c.jobForWrite(job)
		return view.GetState().GetVersion(), err
	})
}

// conditionOn is condition for anything with versions. current is only called if the headers require it.
func (c *call) conditionOn(current func() (version uint64, err error)) (condition, error) {
	match, err := parseETags("If-Match", c.params.IfMatch)
	if err != nil {
		return condition{}, err
	}
	none, err := parseETags("If-None-Match", c.params.IfNoneMatch)
	if err != nil {
		return condition{}, err
	}
	var now uint64 // current version, if needed
	if len(match.versions) > 1 || len(none.versions) > 0 {
		if now, err = current(); err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return condition{}, err
		}
	}
	switch {
	case match.given && none.any, now > 0 && slices.Contains(none.versions, now):
		return condition{impossibleVersion, none.header}, nil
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
		return condition{impossibleVersion, match.header}, nil
	case slices.Contains(strong, now):
		return condition{now, match.header}, nil
	}
	return condition{strong[0], match.header}, nil
}

// explainConflict turns a conflict caused by the condition into status 412.
func (d condition) explainConflict(err error) error {
	if d.version == 0 || orrery.CodeOf(err) != orrery.Conflict {
		return err
	}
	if d.version >= impossibleVersion {
		err = orrery.Errorf(orrery.Conflict, "the condition of the write is not met: %s", d.header)
	}
	return withStatus(err, http.StatusPreconditionFailed)
}

// entityTags is a parsed If-Match or If-None-Match header.
type entityTags struct {
	header   string // name and value
	given    bool
	any      bool     // *
	versions []uint64 // 0 for a tag that matches no job
}

// entityTag matches an element of the list. The quotes are optional, since users omit them.
var entityTag = regexp.MustCompile(`^(W/)?(?:"([^"]*)"|(\d+))[ \t]*(?:,|$)`)

func parseETags(name string, values []string) (t entityTags, err error) {
	text := strings.TrimSpace(strings.Join(values, ","))
	t = entityTags{header: name + ": " + text, given: text != "", any: text == "*"}
	for rest := text; !t.any; {
		if rest = strings.TrimLeft(rest, ", \t"); rest == "" {
			break
		}
		tag := entityTag.FindStringSubmatch(rest)
		if tag == nil {
			return t, orrery.Invalidf("%s %s: expected an ETag, such as \"3\", several separated by commas, or *", name, text)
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

// Sent signals that the request of ctx is queued: later requests are ordered after it.
func Sent(ctx context.Context) {
	if sent, ok := ctx.Value(sentKey{}).(func()); ok {
		sent()
	}
}

// inSequence is inParallel for changes whose order matters: the order in which jobs are created decides which starts
// first in a crowded minute. Each request is sent after the previous one, without waiting for its response. do must
// use the context that it is given, and send at most one request.
func inSequence[T any](ctx context.Context, level []T, do func(context.Context, T) error) []error {
	turns := make([]chan struct{}, len(level)+1)
	for i := range turns {
		turns[i] = make(chan struct{})
	}
	close(turns[0])
	return inParallel(level, func(i int, change T) error {
		<-turns[i]
		next := sync.OnceFunc(func() { close(turns[i+1]) })
		defer next() // in case do sent nothing
		return do(context.WithValue(ctx, sentKey{}, next), change)
	})
}
