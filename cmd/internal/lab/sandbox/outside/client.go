// Package outside implements the API clients and webhook receivers around a cluster in the sandbox. They use sockets
// of the simulated network, never block, and are fully deterministic.
//
// They implement the part of HTTP/1.1 that agents use. Messages that are too long or invalid
// are reported as errors by clients, and rejected by receivers.
package outside

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/question"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/netsim/socket"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// maxAnswer limits the body of a response, in bytes. It is far larger than any list that these
// clients request.
const maxAnswer = 8 << 20

// After calls f once after d, unless stop is called first. It never calls f directly.
type After func(d time.Duration, f func()) (stop func())

// Client sends requests to members over HTTP, each on a new connection.
type Client struct {
	stack   *socket.Stack
	after   After
	scratch []byte
	jobs    map[uint64]string // by execution, as seen in lists
	open    map[*exchange]bool
}

// NewClient returns a client that uses the sockets of its endpoint. The caller must pass
// incoming segments to stack. The client uses after only for requests that fail immediately.
func NewClient(stack *socket.Stack, after After) *Client {
	return &Client{
		stack:   stack,
		after:   after,
		scratch: make([]byte, 16<<10),
		jobs:    map[uint64]string{},
		open:    map[*exchange]bool{},
	}
}

// exchange is a request in progress.
type exchange struct {
	client   *Client
	conn     *socket.Conn
	unsent   []byte
	answers  *messages
	response *http.Response
	body     []byte
	done     func(status int, header http.Header, body []byte, err error)
}

// Do sends a request. done is called once, later, unless stop is called first. It gets a
// response with any status, or an error if there was none: one of package socket
// ([socket.ErrRefused] means that the request did not arrive), io.ErrUnexpectedEOF,
// [ErrMalformed] or [ErrTooLong], possibly wrapped. stop closes the connection, and does
// nothing after done.
func (c *Client) Do(
	to socket.Address, q question.Question, done func(status int, header http.Header, body []byte, err error),
) (stop func()) {
	x := &exchange{client: c, conn: c.stack.Dial(to), unsent: encodeRequest(to, q), done: done}
	x.answers = parseMessages(maxAnswer, x.head, func(body []byte) { x.body = body })
	c.open[x] = true
	stopFailing := func() {}
	if x.conn.CanRead() { // it has already failed, so Ready's function will not be called
		stopFailing = c.after(0, x.work)
	}
	x.conn.Ready(x.work)
	return func() {
		stopFailing()
		x.close()
	}
}

// encodeRequest returns the bytes of a request.
func encodeRequest(to socket.Address, q question.Question) []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n", q.Method, q.Path, to)
	if q.Body != nil || q.Method != http.MethodGet {
		fmt.Fprintf(&b, "Content-Length: %d\r\n", len(q.Body))
	}
	_ = q.Header.Write(&b) // sorted; cannot fail in memory
	b.WriteString("\r\n")
	b.Write(q.Body)
	return b.Bytes()
}

// work continues as far as possible without blocking.
func (x *exchange) work() {
	if x.done == nil {
		return
	}
	for len(x.unsent) > 0 {
		n, err := x.conn.Write(x.unsent)
		x.unsent = x.unsent[n:]
		if err != nil {
			break // after a failure, Read returns what was received before, and then the error
		}
	}
	for {
		n, err := x.conn.Read(x.client.scratch)
		switch {
		case err == socket.ErrWouldBlock:
			return
		case err == io.EOF:
			err = x.answers.end()
		case err == nil:
			err = x.answers.take(x.client.scratch[:n])
		}
		switch {
		case err == nil:
			x.finish(x.response.StatusCode, x.response.Header, x.body, nil)
			return
		case err != errMore:
			x.finish(0, nil, nil, fmt.Errorf("ask %s: %w", x.conn.Remote(), err))
			return
		}
	}
}

func (x *exchange) finish(status int, header http.Header, body []byte, err error) {
	done := x.done
	x.close()
	done(status, header, body, err)
}

// close closes the connection.
func (x *exchange) close() {
	x.done = nil
	x.conn.Close()
	x.answers.stop()
	delete(x.client.open, x)
}

// Abandon silently drops all requests without an answer.
func (c *Client) Abandon() {
	for x := range c.open {
		x.answers.stop()
	}
}

// head reads the head of the response.
func (x *exchange) head(from *bufio.Reader) (body io.Reader, length int64, err error) {
	for err == nil && (x.response == nil || x.response.StatusCode < 200) { // skip informational responses
		x.response, err = http.ReadResponse(from, nil)
		if err == nil && x.response.StatusCode == http.StatusSwitchingProtocols {
			err = errors.New("unexpected protocol switch")
		}
	}
	if err != nil {
		return nil, 0, err
	}
	return x.response.Body, x.response.ContentLength, nil
}

// maxJobs limits the executions whose jobs a client remembers. It only cancels recent ones.
const maxJobs = 1000

// Ask sends r to a member's API. Its request id must come from [question.RequestID]. done
// and stop work as in [Client.Do]. The code of the answer reflects what a client can know:
// unavailable if the request did not arrive, unknown if there was no valid answer, and
// invalid if the API does not support the request, or for a cancel of an execution that this
// client has not seen in a list.
func (c *Client) Ask(to socket.Address, r *orrerypb.Request, done func(*orrerypb.Response)) (stop func()) {
	q, err := question.Of(r, c.jobs[cmp.Or(r.GetCancel().GetExecution(), r.GetCancelBackfill().GetId())])
	if err != nil {
		return c.after(0, func() { done(failure(check.Invalid, err)) })
	}
	return c.Do(to, q, func(status int, header http.Header, body []byte, err error) {
		if errors.Is(err, socket.ErrRefused) {
			done(failure(check.Unavailable, err))
			return
		}
		var response *orrerypb.Response
		if err == nil {
			response, err = q.Answer(status, header, body)
		}
		if err != nil {
			done(failure(check.Unknown, err))
			return
		}
		c.remember(r, response)
		done(response)
	})
}

func failure(code check.Code, err error) *orrerypb.Response {
	return &orrerypb.Response{Answer: &orrerypb.Answer{Code: string(code), Text: err.Error()}}
}

// remember records the jobs of executions and backfills, which a cancel must name. A backfill has the id of
// its first execution.
func (c *Client) remember(asked *orrerypb.Request, r *orrerypb.Response) {
	executions := r.GetExecutions()
	if len(c.jobs)+len(executions) > maxJobs {
		clear(c.jobs)
	}
	for _, x := range executions {
		c.jobs[x.GetId()] = x.GetJobName()
	}
	for _, b := range r.GetBackfills() {
		c.jobs[b.GetId()] = asked.GetListBackfills().GetJob()
	}
}

// Errors for invalid messages.
var (
	ErrMalformed = errors.New("malformed HTTP/1.1 message")
	ErrTooLong   = errors.New("message too long")
)

// maxHead limits the head of a message, in bytes. Agents have the same limit for responses.
const maxHead = 64 << 10

// messages parses the HTTP messages of a connection with net/http, while their bytes arrive in
// pieces. The parser is a coroutine, which is suspended when it needs more bytes.
type messages struct {
	in    []byte // received but not yet parsed
	ended bool   // nothing more will be received
	head  int    // bytes that may still be read of a head; negative while reading no head
	next  func() (error, bool)
	stop  func() // must be called at the end
}

// errMore means that a message is incomplete.
var errMore = errors.New("incomplete message")

// parseMessages starts a parser. For each message, readHead parses the head, and onBody gets the body, of at most
// limit bytes.
func parseMessages(
	limit int64, readHead func(*bufio.Reader) (body io.Reader, length int64, err error), onBody func(body []byte),
) *messages {
	m := &messages{}
	m.next, m.stop = iter.Pull(func(yield func(error) bool) {
		wanted := true
		from := bufio.NewReader(reader{m, func() bool { wanted = yield(errMore); return wanted }})
		for wanted {
			m.head = maxHead
			body, length, err := readHead(from)
			m.head = -1
			var text []byte
			if err == nil && length > limit {
				err = ErrTooLong
			} else if err == nil {
				text, err = io.ReadAll(io.LimitReader(body, limit+1))
			}
			switch {
			case !wanted:
				return
			case err == nil && int64(len(text)) > limit,
				errors.Is(err, ErrTooLong), errors.Is(err, http.ErrLineTooLong):
				err = ErrTooLong
			case err != nil && m.ended:
				err = io.ErrUnexpectedEOF
			case err != nil:
				err = fmt.Errorf("%w: %v", ErrMalformed, err)
			default:
				onBody(text)
			}
			wanted = yield(err) && err == nil
		}
	})
	return m
}

// take adds received bytes. It returns nil for a complete message and errMore for an incomplete
// one. Any other error is permanent.
func (m *messages) take(p []byte) error {
	m.in = append(m.in, p...)
	err, ok := m.next()
	if !ok {
		return io.EOF
	}
	return err
}

// end reports that nothing more will be received.
func (m *messages) end() error {
	m.ended = true
	return m.take(nil)
}

// reader is the input of net/http. wait returns false if the message is no longer needed.
type reader struct {
	*messages
	wait func() bool
}

func (r reader) Read(p []byte) (int, error) {
	for len(r.in) == 0 {
		if r.ended || !r.wait() {
			return 0, io.EOF
		}
	}
	if r.head == 0 {
		return 0, ErrTooLong
	}
	n := copy(p, r.in)
	if r.head > 0 {
		n = min(n, r.head)
		r.head -= n
	}
	r.in = r.in[n:]
	return n, nil
}
