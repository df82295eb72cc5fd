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

// request returns the body of a successful response from [Path].
func (w *Worker) request(method string, header http.Header, body []byte) ([]byte, *refusal) {
	ctx, cancel := context.WithTimeout(w.ctx, dialTimeout)
	defer cancel()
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
}

// dial opens a WebSocket to a server.
func (w *Worker) dial(server string) (*dialled, *refusal) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(w.ctx, dialTimeout)
	defer cancel()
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
		return &dialled{ws, response.Header.Get(headerRelayed) != ""}, nil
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
