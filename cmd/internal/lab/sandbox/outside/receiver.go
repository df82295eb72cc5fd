package outside

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/internal/attention"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/netsim/socket"
	"github.com/orrery-scheduler/orrery/store"
)

// The paths for the members' own webhooks. All others belong to jobs.
const (
	MembersBefore = "/members/before"
	MembersAfter  = "/members/after"
)

const (
	maxPayload = 1 << 20  // limit for a body in bytes, four times what agents send
	maxAhead   = 16 << 10 // limit for bytes after an unanswered request; agents never send any

	// maxConns limits the connections of a receiver. It is more than five successive leaders need together.
	maxConns = 1000
)

var kinds = []string{
	store.NotificationBefore,
	store.NotificationAfter,
	store.NotificationMissed,
	store.NotificationSlow,
	store.NotificationLate,
	attention.EventStuck,
}

// Notification is a received notification.
type Notification struct {
	ID        uint64 // of the row in the outbox
	Execution execution.ID
	Kind      string // before, after, missed, slow, late or stuck
	Own       bool   // to the job's own webhook instead of the members'
	Corrects  bool   // an end that takes back a loss

	Path string
	Body []byte // the payload
}

// Job returns the job that a payload in the default form names, or "".
func (n Notification) Job() string {
	var summary struct{ Job string }
	if json.Unmarshal(n.Body, &summary) != nil {
		return ""
	}
	return summary.Job
}

// Receiver receives webhooks.
type Receiver struct {
	listener *socket.Listener
	got      func(request) error // an error refuses the request
	refused  func(from socket.Address, err error)
	scratch  []byte
	open     []*serverConn // oldest first
}

// request is a complete request, with the function that answers it.
type request struct {
	from   socket.Address
	head   *http.Request
	body   []byte
	answer func(status int)
}

// Receive starts a receiver on a port of an endpoint. The caller must pass incoming segments to
// stack. got is called for each notification. It calls answer once, now, later or never; further
// calls do nothing, nor do calls after the end of the connection. refused is called for invalid
// requests, which are answered with 400, but not for incomplete ones. The error is
// [socket.ErrInUse].
func Receive(
	stack *socket.Stack,
	port uint16,
	got func(n Notification, answer func(status int)),
	refused func(from socket.Address, err error),
) (*Receiver, error) {
	return listen(stack, port, refused, func(r request) error {
		n, err := notification(r.head, r.body)
		if err == nil {
			got(n, r.answer)
		}
		return err
	})
}

func listen(
	stack *socket.Stack, port uint16, refused func(from socket.Address, err error), got func(request) error,
) (*Receiver, error) {
	l, err := stack.Listen(port)
	if err != nil {
		return nil, err
	}
	r := &Receiver{listener: l, got: got, refused: refused, scratch: make([]byte, 16<<10)}
	l.Ready(r.accept)
	return r, nil
}

// Close stops listening and ends all connections.
func (r *Receiver) Close() {
	r.listener.Close()
	for _, l := range slices.Clone(r.open) {
		l.close()
	}
}

// Abandon silently drops all connections.
func (r *Receiver) Abandon() {
	for _, l := range r.open {
		l.requests.stop()
	}
}

func (r *Receiver) accept() {
	for {
		conn, err := r.listener.Accept()
		if err != nil {
			return
		}
		r.evict()
		l := &serverConn{receiver: r, conn: conn}
		l.requests = parseMessages(maxPayload, l.readHead, func(body []byte) { l.body = body })
		r.open = append(r.open, l)
		conn.Ready(l.work)
		l.work()
	}
}

// evict closes a connection if there are too many: the oldest one without an unanswered request, or else the oldest.
// Connections from a machine that lost power never end by themselves.
func (r *Receiver) evict() {
	if len(r.open) < maxConns {
		return
	}
	idle := max(0, slices.IndexFunc(r.open, func(l *serverConn) bool { return !l.waiting }))
	r.open[idle].close()
}

// serverConn is a connection that carries a sequence of requests.
type serverConn struct {
	receiver *Receiver
	conn     *socket.Conn
	requests *messages
	head     *http.Request
	body     []byte
	waiting  bool // a request has not been answered yet
	seq      int  // number of requests so far
	unsent   []byte
	last     bool // close it when everything is sent
	closed   bool
}

func (l *serverConn) close() {
	if l.closed {
		return
	}
	l.closed = true
	l.conn.Close()
	l.requests.stop()
	if i := slices.Index(l.receiver.open, l); i >= 0 {
		l.receiver.open = slices.Delete(l.receiver.open, i, i+1)
	}
}

// work continues as far as possible without blocking.
func (l *serverConn) work() {
	l.send()
	for !l.closed && !l.last {
		n, err := l.conn.Read(l.receiver.scratch)
		switch {
		case err == socket.ErrWouldBlock:
			return
		case err != nil: // the client has closed the connection
			l.close()
			return
		}
		l.take(l.receiver.scratch[:n])
	}
}

// take handles received bytes. Those of the next request are kept until the current one is answered.
func (l *serverConn) take(p []byte) {
	if !l.waiting {
		l.handle(l.requests.take(p))
		return
	}
	l.requests.in = append(l.requests.in, p...)
	if len(l.requests.in) > maxAhead {
		l.close()
	}
}

// handle handles a request if it is complete.
func (l *serverConn) handle(err error) {
	if err == errMore {
		return
	}
	l.seq++
	l.waiting = true
	seq := l.seq
	if err == nil {
		err = l.receiver.got(request{l.conn.Remote(), l.head, l.body, func(status int) { l.answer(seq, status) }})
	}
	if err != nil {
		l.last = true
		l.answer(seq, http.StatusBadRequest)
		l.receiver.refused(l.conn.Remote(), err)
	}
}

// answer answers a request and continues with the next.
func (l *serverConn) answer(seq, status int) {
	if l.closed || !l.waiting || seq != l.seq {
		return
	}
	l.waiting = false
	l.last = l.last || l.head.Close
	end := ""
	if l.last {
		end = "Connection: close\r\n"
	}
	l.unsent = fmt.Appendf(l.unsent, "HTTP/1.1 %03d %s\r\n%sContent-Length: 0\r\n\r\n",
		status, http.StatusText(status), end)
	l.send()
	if !l.last && !l.closed {
		l.handle(l.requests.take(nil))
	}
}

// send sends as much of the answers as possible.
func (l *serverConn) send() {
	for len(l.unsent) > 0 && !l.closed {
		n, err := l.conn.Write(l.unsent)
		l.unsent = l.unsent[n:]
		if err == socket.ErrWouldBlock {
			return
		} else if err != nil {
			l.close()
		}
	}
	if l.last && !l.closed {
		l.close()
	}
}

// readHead reads the head of a request.
func (l *serverConn) readHead(from *bufio.Reader) (body io.Reader, length int64, err error) {
	l.head, err = http.ReadRequest(from)
	if err != nil {
		return nil, 0, err
	}
	if l.head.ProtoMajor != 1 {
		return nil, 0, fmt.Errorf("unsupported protocol %s", l.head.Proto)
	}
	return l.head.Body, l.head.ContentLength, nil
}

// corrections are the outcomes that follow the key of an end that corrects a loss.
var corrections = []string{"succeeded", "failed", "lost", "cancelled", "skipped"}

// notification parses a request; see package notify.
func notification(r *http.Request, body []byte) (n Notification, err error) {
	if r.Method != http.MethodPost {
		return n, fmt.Errorf("%s %s: expected POST", r.Method, r.URL.Path)
	}
	n = Notification{Path: r.URL.Path, Body: body}
	n.Own = n.Path != MembersBefore && n.Path != MembersAfter
	key := r.Header.Get("Idempotency-Key")
	parts := strings.Split("-"+key, "-") // the cluster's id comes first
	if last := len(parts) - 1; parts[last-1] == store.NotificationAfter && slices.Contains(corrections, parts[last]) {
		parts = parts[:last]
		n.Corrects = true
	}
	executionID, kind := parts[len(parts)-2], parts[len(parts)-1]
	id, err := strconv.ParseUint(executionID, 10, 64)
	if err != nil || !slices.Contains(kinds, kind) {
		return n, fmt.Errorf("Idempotency-Key %q: expected a cluster, an execution and one of %s, such as C1-42-after",
			key, strings.Join(kinds, ", "))
	}
	n.Kind = kind
	if kind != store.NotificationLate { // which is about no execution
		n.Execution = execution.ID(id)
	}
	n.ID, err = strconv.ParseUint(r.Header.Get(notify.HeaderNotification), 10, 64)
	if err != nil {
		return n, fmt.Errorf("%s %q: expected a number",
			notify.HeaderNotification, r.Header.Get(notify.HeaderNotification))
	}
	return n, nil
}
