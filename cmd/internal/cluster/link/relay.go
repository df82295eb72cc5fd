package link

import (
	"context"
	"io"
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery"
)

const (
	// maxRelayed lets one member pass on the links of all workers to seven servers.
	maxRelayed = 7 * orrery.MaxRemoteWorkers

	// relayTimeout is how long a server may take to answer, which includes probeTimeout.
	relayTimeout = 5 * time.Second

	// relayBuffer is small because each relayed link holds two all the time.
	relayBuffer = 4 << 10
)

// Relay passes the requests of workers on to other servers. It vouches for nothing: the server checks the key. The zero
// value is ready for use.
type Relay struct{ open atomic.Int64 }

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
	response, err := server.RoundTrip(out)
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
