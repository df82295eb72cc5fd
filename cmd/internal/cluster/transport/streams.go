package transport

import (
	"context"
	"encoding/hex"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Raft provides raft's connections with other members. It dials "name@host:port", with the name
// of a member that is looked up and verified, or "host:port", where any member of the cluster
// will do. Closing it refuses new connections; open ones end with the transport.
func (t *Transport) Raft() raft.StreamLayer { return raftLayer{t, t.listeners[raftProtocol]} }

type raftLayer struct {
	t *Transport
	*subListener
}

func (l raftLayer) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(l.t.ctx, timeout)
	defer cancel()
	if name, hostPort, found := strings.CutLast(string(address), "@"); found {
		return l.t.dial(ctx, hostPort, name, raftProtocol)
	}
	if _, _, err := net.SplitHostPort(string(address)); err != nil {
		return l.t.dialMember(ctx, string(address), raftProtocol)
	}
	return l.t.dial(ctx, string(address), "", raftProtocol)
}

// stopTimeout is how long HTTP handlers may take to stop.
const stopTimeout = 2 * time.Second

type peerKey struct{}

// Peer returns the name of the member that sent the request with this context; false if the
// request did not come through the transport.
func Peer(ctx context.Context) (member string, ok bool) {
	member, ok = ctx.Value(peerKey{}).(string)
	return member, ok
}

func (t *Transport) httpServer() *http.Server {
	handler := t.cfg.HTTP
	if handler == nil {
		handler = http.NotFoundHandler()
	}
	return &http.Server{
		Handler:           t.sameClusterOnly(handler),
		ReadHeaderTimeout: handshakeTimeout,
		IdleTimeout:       2 * httpIdle, // so that the client, whose timeout is httpIdle, closes first
		ErrorLog:          slog.NewLogLogger(t.cfg.Log.Handler(), slog.LevelDebug),
		BaseContext:       func(net.Listener) context.Context { return t.ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, peerKey{}, c.(*conn).peer)
		},
	}
}

func (t *Transport) stopHTTP() {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	if t.web.Shutdown(ctx) != nil {
		t.web.Close()
	}
}

// httpIdle is how long an idle connection is kept.
const httpIdle = 90 * time.Second

// httpClient connects to the member whose name, in hex, is the host, as names may contain
// characters that hosts may not.
func (t *Transport) httpClient() *http.Transport {
	return &http.Transport{
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			host, _, _ := strings.Cut(address, ":")
			member, _ := hex.DecodeString(host) // of RoundTripper
			return t.dialMember(ctx, string(member), httpProtocol)
		},
		MaxIdleConnsPerHost: 8,
		IdleConnTimeout:     httpIdle,
		DisableCompression:  true, // responses are forwarded unchanged
	}
}

// RoundTripper sends requests to the member's HTTP handler, ignoring the host and scheme of
// their URLs.
func (t *Transport) RoundTripper(member string) http.RoundTripper {
	host := hex.EncodeToString([]byte(member))
	return roundTripper(func(r *http.Request) (*http.Response, error) {
		out := r.Clone(r.Context())
		if out.Host == "" {
			out.Host = r.URL.Host
		}
		out.URL.Scheme = "http"
		out.URL.Host = host
		if cluster := t.cluster(); cluster != "" {
			out.Header.Set(clusterHeader, cluster)
		}
		return t.client.RoundTrip(out)
	})
}

type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// subListener is a listener for the connections of one protocol, accepted on the shared port.
type subListener struct {
	addr net.Addr
	in   chan net.Conn

	mu     sync.Mutex
	closed bool
}

// backlog is how many connections may wait for Accept. Accepting is fast, so they only accumulate
// if the protocol is not served.
const backlog = 64

func newSubListener(addr net.Addr) *subListener {
	return &subListener{addr: addr, in: make(chan net.Conn, backlog)}
}

// offer queues a connection, unless the backlog is full or the listener closed.
func (d *subListener) offer(c net.Conn) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return false
	}
	select {
	case d.in <- c:
		return true
	default:
		return false
	}
}

func (d *subListener) Accept() (net.Conn, error) {
	c, ok := <-d.in
	if !ok {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (d *subListener) Addr() net.Addr { return d.addr }

// Close also closes the waiting connections.
func (d *subListener) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil
	}
	d.closed = true
	close(d.in)
	for c := range d.in {
		c.Close()
	}
	return nil
}
