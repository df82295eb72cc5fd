package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/trust"
)

// The purpose of a connection. TLS negotiates it by ALPN; without TLS it is in the greeting.
const (
	frameProtocol = "h2"             // required by gRPC
	raftProtocol  = "orrery-raft-10" // the servers of releases up to 1.3.0 cannot share a log with later ones
	httpProtocol  = "http/1.1"
)

var protocols = []string{frameProtocol, raftProtocol, httpProtocol}

const (
	// maxHandshakes is the maximum number of unidentified connections: more than fifty members behind
	// one address open when their cluster starts. Beyond that, the oldest are closed (see
	// [lobby.Lobby]), so that other clients can neither exhaust memory nor lock out members.
	maxHandshakes = 256

	// handshakeTimeout is how long identification may take: long enough for a busy machine, and
	// short for one that was cut off.
	handshakeTimeout = 5 * time.Second
)

// conn is a connection with an identified member.
type conn struct {
	net.Conn
	peer   string
	dialed bool // we dialed it
	t      *Transport
	once   sync.Once
	done   chan struct{} // closed by Close
}

// adopt wraps an identified connection in a conn, or closes it.
func (t *Transport) adopt(raw net.Conn, peer string, own bool) (*conn, error) {
	c := &conn{Conn: raw, peer: peer, dialed: own, t: t, done: make(chan struct{})}
	if t.cut(peer) {
		return nil, errors.Join(errCut, raw.Close())
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.ctx.Err() != nil {
		return nil, errors.Join(net.ErrClosed, raw.Close())
	}
	t.conns[c] = struct{}{}
	return c, nil
}

func (c *conn) Close() error {
	err := net.ErrClosed
	c.once.Do(func() {
		close(c.done)
		c.t.mu.Lock()
		delete(c.t.conns, c)
		c.t.mu.Unlock()
		err = c.Conn.Close()
	})
	return err
}

// CloseConns closes all connections. Members reconnect immediately and identify themselves again.
func (t *Transport) CloseConns() {
	t.mu.Lock()
	open := make([]*conn, 0, len(t.conns))
	for c := range t.conns {
		open = append(open, c)
	}
	t.mu.Unlock()
	for _, c := range open {
		c.Close()
	}
}

// dialMember connects to a member at its current address.
func (t *Transport) dialMember(ctx context.Context, member, protocol string) (net.Conn, error) {
	address, _, ok := t.cfg.Address(member)
	if !ok {
		return nil, fmt.Errorf("connect to member %q: the member or its address is not known", member)
	}
	return t.dial(ctx, address, member, protocol)
}

// dial connects to the member at the address, or to any member there if member is "".
func (t *Transport) dial(ctx context.Context, address, member, protocol string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if err := t.cfg.AwaitName(ctx); err != nil {
		return nil, fmt.Errorf("connect to member %q: %w", member, err)
	}
	raw, err := t.cfg.Network.Dial(ctx, address)
	if err != nil {
		return nil, fmt.Errorf("connect to member %q: %w", member, err)
	}
	greeted, peer, err := t.clientHandshake(ctx, raw, member, protocol)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("connect to member %q at %s: %w", member, address, err), raw.Close())
	}
	c, err := t.adopt(greeted, peer, true)
	if err != nil {
		return nil, fmt.Errorf("connect to member %q at %s: %w", peer, address, err)
	}
	return c, nil
}

// clientHandshake identifies both sides and the purpose of the connection.
func (t *Transport) clientHandshake(
	ctx context.Context, raw net.Conn, member, protocol string,
) (net.Conn, string, error) {
	if !t.cfg.Trust.Secure() {
		defer within(ctx, raw)()
		peer, err := sendGreeting(raw, greeting{protocol: protocol, from: t.cfg.Self, to: member})
		return raw, peer, err
	}
	c := tls.Client(raw, t.cfg.Trust.Client(member, protocol))
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, "", err
	}
	s := c.ConnectionState()
	if s.NegotiatedProtocol != protocol {
		return nil, "", fmt.Errorf("it speaks %q, want %q", s.NegotiatedProtocol, protocol)
	}
	return c, trust.MemberOf(s.PeerCertificates[0]), nil
}

// within makes ctx interrupt operations on the connection until undo is called.
func within(ctx context.Context, c net.Conn) (undo func()) {
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	return func() { stop() }
}

// accept accepts connections until the listener is closed.
func (t *Transport) accept() {
	for {
		raw, err := t.cfg.Listener.Accept()
		switch {
		case err == nil:
		case t.ctx.Err() != nil || errors.Is(err, net.ErrClosed):
			return
		default: // probably out of files, which is temporary
			t.refused("cannot accept a connection", "", err)
			select {
			case <-time.After(minBackoff):
			case <-t.ctx.Done():
			}
			continue
		}
		leave := t.lobby.Enter(raw)
		t.wg.Go(func() { t.serveConn(raw, leave) })
	}
}

// serveConn identifies the other side, removes the connection from the lobby, and passes it to
// its handler.
func (t *Transport) serveConn(raw net.Conn, leave func() (stayed bool)) {
	ctx, cancel := context.WithTimeout(t.ctx, handshakeTimeout)
	defer cancel()
	greeted, peer, protocol, err := t.serverHandshake(ctx, raw)
	if !leave() {
		err = fmt.Errorf("evicted by %d newer connections before it identified itself", maxHandshakes)
	}
	if err != nil {
		raw.Close()
		t.refused("connection rejected", raw.RemoteAddr().String(), err)
		return
	}
	c, err := t.adopt(greeted, peer, false)
	if err != nil {
		return // caused by us, or by closing
	}
	if !t.listeners[protocol].offer(c) {
		c.Close()
		t.refused(
			"connection rejected",
			raw.RemoteAddr().String(),
			fmt.Errorf("member %q requests %q, which is not offered or is overloaded", peer, protocol),
		)
	}
}

func (t *Transport) serverHandshake(
	ctx context.Context, raw net.Conn,
) (greeted net.Conn, peer, protocol string, err error) {
	if !t.cfg.Trust.Secure() {
		defer within(ctx, raw)()
		g, err := readGreeting(raw, t.cfg.Self)
		return raw, g.from, g.protocol, err
	}
	c := tls.Server(raw, t.cfg.Trust.Server(protocols...))
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, "", "", hint(err)
	}
	s := c.ConnectionState()
	if !slices.Contains(protocols, s.NegotiatedProtocol) {
		return nil, "", "", fmt.Errorf("it named no known protocol, want one of %q by ALPN", protocols)
	}
	return c, trust.MemberOf(s.PeerCertificates[0]), s.NegotiatedProtocol, nil
}

// hint explains errors that have a common cause.
func hint(err error) error {
	if header := (tls.RecordHeaderError{}); errors.As(err, &header) {
		return fmt.Errorf("it does not use TLS (a member without `encrypt`, or a client for the HTTP port?): %w", err)
	}
	return err
}

// refused counts a rejected connection and logs it, with a rate limit.
func (t *Transport) refused(what, remote string, err error) {
	t.counts.refused.Add(1)
	if errors.Is(err, io.EOF) {
		return // a port check, such as a load balancer's
	}
	if t.ctx.Err() == nil && t.logLimit.Allow() {
		t.cfg.Log.Warn(what, "remote", remote, "error", err)
	}
}

// greeting replaces TLS if that is off: each connection begins with the magic byte and three
// strings, each after its length in one byte. The answer is the magic byte and two strings: the
// name of the answering member, and why it refuses, or "". It protects against mistakes (a
// reused address, a client for another port), not against attacks.
type greeting struct{ protocol, from, to string }

// magic differs from the first byte of TLS (0x16) and of any text, so both sides notice a wrong
// port or setting immediately.
const magic = 0xa7

// sendGreeting sends g and returns the name of the answering member.
func sendGreeting(c io.ReadWriter, g greeting) (peer string, err error) {
	out, err := appendStrings([]byte{magic}, g.protocol, g.from, g.to)
	if err != nil {
		return "", err
	}
	if _, err := c.Write(out); err != nil {
		return "", err
	}
	in, err := readStrings(c, 2)
	if err != nil {
		return "", err
	}
	if peer, reason := in[0], in[1]; reason != "" {
		return "", fmt.Errorf("member %q refuses: %s", peer, reason)
	}
	return in[0], nil
}

// readGreeting reads and answers a greeting. The error says why it was refused.
func readGreeting(c io.ReadWriter, self string) (greeting, error) {
	in, err := readStrings(c, 3)
	if err != nil {
		return greeting{}, err
	}
	g := greeting{protocol: in[0], from: in[1], to: in[2]}
	reason := g.check(self)
	out, err := appendStrings([]byte{magic}, self, reason)
	if err == nil {
		_, err = c.Write(out)
	}
	if reason != "" {
		err = fmt.Errorf("from member %q: %s", g.from, reason)
	}
	return g, err
}

// check returns why self refuses g, or "". The reason is short enough to be sent.
func (g greeting) check(self string) string {
	switch {
	case g.from == "":
		return "no name was given"
	case g.to != "" && g.to != self:
		return "this is another member"
	case !slices.Contains(protocols, g.protocol):
		return "the protocol is not known here"
	}
	return ""
}

func appendStrings(b []byte, list ...string) ([]byte, error) {
	for _, s := range list {
		if len(s) > 255 {
			return nil, fmt.Errorf("%.20q… has %d bytes, a name has at most 255", s, len(s))
		}
		b = append(append(b, byte(len(s))), s...)
	}
	return b, nil
}

// readStrings reads exactly the magic byte and n strings.
func readStrings(r io.Reader, n int) ([]string, error) {
	var first [1]byte
	if _, err := io.ReadFull(r, first[:]); err != nil {
		return nil, err
	}
	switch b := first[0]; {
	case b == 0x16:
		return nil, errors.New(
			"it uses TLS, which is off here: set the same `encrypt` key on both sides, or on neither",
		)
	case bytes.IndexByte([]byte("CDGHOPT"), b) >= 0: // CONNECT, DELETE, GET …
		return nil, errors.New("it uses HTTP, but this port is for members")
	case b != magic:
		return nil, fmt.Errorf("it begins with byte %#02x, want the greeting of a member", b)
	}
	list := make([]string, n)
	for i := range list {
		if _, err := io.ReadFull(r, first[:]); err != nil {
			return nil, fmt.Errorf("read a greeting: %w", err)
		}
		s := make([]byte, first[0])
		if _, err := io.ReadFull(r, s); err != nil {
			return nil, fmt.Errorf("read a greeting: %w", err)
		}
		list[i] = string(s)
	}
	return list, nil
}

// clusterHeader carries the sender's cluster id in frame streams and HTTP requests. Members of two clusters can know
// each other, for example through an agent that joined both. A member without an id sends none and is accepted.
const clusterHeader = "orrery-cluster"

// clusterOf returns the id in the header of a stream; "": there is none.
func clusterOf(header metadata.MD) string {
	if values := header.Get(clusterHeader); len(values) > 0 {
		return values[0]
	}
	return ""
}

// cluster returns the id of this member's cluster; "": it has none yet.
func (t *Transport) cluster() string {
	if t.cfg.Cluster == nil {
		return ""
	}
	return t.cfg.Cluster()
}

// checkCluster returns an error if a sender with that id belongs to another cluster.
func (t *Transport) checkCluster(id string) error {
	if own := t.cluster(); id != "" && own != "" && id != own {
		return fmt.Errorf("the sender belongs to cluster %.40q, and this member to %q", id, own)
	}
	return nil
}

// sameClusterOnly refuses requests from members of another cluster.
func (t *Transport) sameClusterOnly(handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := t.checkCluster(r.Header.Get(clusterHeader)); err != nil {
			http.Error(w, err.Error(), http.StatusMisdirectedRequest)
			return
		}
		handler.ServeHTTP(w, r)
	})
}

// ErrOver matches the error of a member that refuses this one because it knows a later incarnation
// of it. Only a restart ends the refusal.
var ErrOver = errors.New("it must be restarted")

// refusal is why a member refuses this one.
type refusal struct {
	member string
	err    error
}

func (r refusal) Error() string {
	var rpcErr interface{ GRPCStatus() *status.Status }
	errors.As(r.err, &rpcErr)
	return fmt.Sprintf("member %q refuses this one: %s", r.member, rpcErr.GRPCStatus().Message())
}

func (r refusal) Is(target error) bool {
	return target == ErrOver && status.Code(r.err) == codeSuperseded
}

// Refusal returns why a member refuses messages from this one, or nil if it does not or was not
// sent any recently.
func (t *Transport) Refusal(member string) error {
	t.mu.Lock()
	p := t.peers[member]
	t.mu.Unlock()
	if p == nil {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refusal
}
