package link

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/coder/websocket"
)

const (
	// dialTimeout covers a proxy, TLS and relayTimeout.
	dialTimeout = 8 * time.Second

	// maxAnswer is far above the size of a view.
	maxAnswer = 64 << 10
)

// Reasons that a worker finds itself.
const (
	reasonUnreachable Reason = "unreachable"
	reasonProxy       Reason = "proxy"
	reasonTLS         Reason = "tls"
	reasonNotServed   Reason = "not-served"
)

// isMistake reports whether someone has to change a configuration.
func (r *refusal) isMistake() bool {
	return r.reason == ReasonDenied || r.reason == reasonProxy || r.reason == reasonTLS || r.reason == reasonNotServed
}

// isTemporary reports whether another try of the same request may succeed.
func (r *refusal) isTemporary() bool { return r.reason == ReasonLater || r.reason == reasonUnreachable }

// request returns the body of a successful response from [Path]. It may be sent several times.
func (a *applicant) request(method string, header http.Header, body []byte) ([]byte, *refusal) {
	try := func(ctx context.Context) ([]byte, *refusal) { return a.requestOnce(ctx, method, header, body) }
	return race(a.ctx, &a.stagger, try, func([]byte) {})
}

func (w *Worker) requestOnce(ctx context.Context, method string, header http.Header, body []byte) ([]byte, *refusal) {
	r, err := http.NewRequestWithContext(ctx, method, w.cfg.URL.JoinPath(Path).String(), bytes.NewReader(body))
	if err != nil {
		return nil, refuse(ReasonDenied, "%v", err)
	}
	r.Header = header
	response, err := w.client.Do(r)
	if err != nil {
		return nil, diagnoseError(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, diagnoseResponse(response)
	}
	if body, err = io.ReadAll(io.LimitReader(response.Body, maxAnswer)); err != nil {
		return nil, diagnoseError(err)
	}
	return body, nil
}

// dialled is a WebSocket that a server has accepted.
type dialled struct {
	ws      *websocket.Conn
	relayed bool
	conn    *conn // nil until the worker uses it
}

// dial opens a link to the server, and sends on it from now on. That makes the server give up an earlier one.
func (s *server) dial(ctx context.Context) (*dialled, *refusal) {
	w := s.worker
	try := func(ctx context.Context) (*dialled, *refusal) { return w.dialOnce(ctx, s.name) }
	link, refused := race(ctx, &s.stagger, try, func(late *dialled) { _ = late.ws.CloseNow() })
	if refused != nil {
		return nil, refused
	}
	s.use(link)
	return link, nil
}

// use sends on a new link from now on.
func (s *server) use(link *dialled) {
	w := s.worker
	link.conn = newConn(w.ctx, link.ws, w.cfg.HTTP, &w.counts, nil)
	w.uplink.pace(link.conn)
	w.counts.opened.Add(1)
	w.mu.Lock()
	defer w.mu.Unlock()
	s.conn = link.conn
	s.conn.push(laneUrgent, kindState, marshal(w.profile))
}

func (w *Worker) dialOnce(ctx context.Context, server string) (*dialled, *refusal) {
	began := time.Now()
	address := w.cfg.URL.JoinPath(Path).String() + "?server=" + url.QueryEscape(server)
	ws, response, err := websocket.Dial(ctx, address, &websocket.DialOptions{
		HTTPClient:   w.client,
		HTTPHeader:   w.credentials(),
		Subprotocols: []string{protocol},
	})
	switch {
	case err == nil:
		w.mu.Lock()
		defer w.mu.Unlock()
		w.fastestDial = min(w.fastestDial, time.Since(began))
		return &dialled{ws: ws, relayed: response.Header.Get(headerRelayed) != ""}, nil
	case response == nil:
		return nil, diagnoseError(err)
	}
	refused := diagnoseResponse(response)
	if refused.reason == reasonNotServed { // the same path has named the server
		refused = refuse(
			reasonNoUpgrade,
			"a proxy refuses WebSockets with %s: allow them for %s, with the headers Upgrade and Connection",
			oneLine(response.Status),
			Path,
		)
	}
	return nil, refused
}
