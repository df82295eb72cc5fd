package link

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/internal/placement"
)

const (
	// maxRelayed lets one member pass on the links of all workers to seven servers.
	maxRelayed = 7 * placement.MaxRemoteWorkers

	// relayTimeout is how long a server may take to answer, which includes probeTimeout.
	relayTimeout = 5 * time.Second

	// maxDials is how many connections a member opens to one server at a time. Each link needs its own, with a
	// handshake of TLS. Hundreds at once would keep raft's heartbeats from the processors at both ends.
	maxDials = 4

	// relayBuffer is small because each relayed link holds two all the time.
	relayBuffer = 4 << 10
)

// Relay passes the requests of workers on to other servers. It vouches for nothing: the server checks the key. The zero
// value is ready for use.
type Relay struct {
	open  atomic.Int64
	dials sync.Map // by the name of a server: a channel with an element for each request that waits for a connection
}

// Open returns the number of links and requests that are being passed on.
func (p *Relay) Open() int { return int(p.open.Load()) }

// Pass passes a GET of [Path] to a server, which is nil if none is known. A link continues after it has returned,
// until either connection is closed.
func (p *Relay) Pass(w http.ResponseWriter, r *http.Request, server http.RoundTripper) {
	open := p.open.Add(1)
	defer p.open.Add(-1)
	switch _, _, refused := credentialsOf(r); {
	case refused != nil:
		refused.send(w)
	case ServerOf(r) != "" && !asksForUpgrade(r):
		errNoUpgrade.send(w)
	case open > maxRelayed:
		refuse(
			ReasonLater,
			"the member at this address passes on %d links, the maximum: spread the workers over more members",
			maxRelayed,
		).send(w)
	default:
		answered := false
		if server != nil {
			answered = p.forward(w, r, server)
		}
		if !answered {
			refuse(ReasonLater, "the member at this address cannot reach the server: see orrery status").send(w)
		}
	}
}

// forward reports whether the server has answered.
func (p *Relay) forward(w http.ResponseWriter, r *http.Request, server http.RoundTripper) bool {
	ctx, cancel := context.WithTimeout(r.Context(), relayTimeout) // an upgraded connection outlives it
	defer cancel()
	out, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://member"+Path+"?"+r.URL.Query().Encode(), nil)
	if err != nil {
		return false
	}
	for _, name := range []string{
		"Authorization", headerHello, "Connection", "Upgrade", "Sec-Websocket-Key",
		"Sec-Websocket-Version", "Sec-Websocket-Protocol",
	} {
		out.Header[name] = r.Header[name] // and no others: members trust each other's headers
	}
	out.Header.Set(headerAddress, addressOf(r))
	response, err := p.roundTrip(out, server)
	if err != nil {
		return false
	}
	maps.Copy(w.Header(), response.Header)
	w.Header().Set(headerRelayed, "true")
	w.WriteHeader(response.StatusCode)
	if back, upgraded := response.Body.(io.ReadWriteCloser); !upgraded {
		_, _ = io.Copy(w, response.Body) // the worker asks again
	} else if front, early, err := http.NewResponseController(w).Hijack(); err == nil {
		// Read since the response was sent; splice notices an error.
		_, _ = io.CopyN(back, early, int64(early.Reader.Buffered()))
		p.open.Add(1)
		go func() { splice(front, back); p.open.Add(-1) }()
		return true
	}
	_ = response.Body.Close()
	return true
}

// roundTrip sends a request once it is its turn to connect. A frozen server holds up only those that are for it.
func (p *Relay) roundTrip(r *http.Request, server http.RoundTripper) (*http.Response, error) {
	found, _ := p.dials.LoadOrStore(ServerOf(r), make(chan struct{}, maxDials))
	dials := found.(chan struct{})
	select {
	case dials <- struct{}{}:
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
	done := sync.OnceFunc(func() { <-dials })
	defer done()
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { done() }} // the answer may take probeTimeout
	return server.RoundTrip(r.WithContext(httptrace.WithClientTrace(r.Context(), trace)))
}

// splice copies in both directions until one fails, or is silent for longer than a link may be.
func splice(a, b io.ReadWriteCloser) {
	end := sync.OnceFunc(func() { _, _ = b.Close(), a.Close() })
	pump := func(to io.Writer, from io.Reader) {
		defer end()
		silent := time.AfterFunc(2*deadAfter, end)
		defer silent.Stop()
		for buffer := make([]byte, relayBuffer); ; silent.Reset(2 * deadAfter) {
			n, readErr := from.Read(buffer)
			if _, err := to.Write(buffer[:n]); err != nil || readErr != nil {
				return
			}
		}
	}
	go pump(a, b)
	pump(b, a)
}
