package gossip

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-sockaddr"
	"github.com/hashicorp/go-sockaddr/template"
	"github.com/hashicorp/memberlist"

	"github.com/orrery-scheduler/orrery/cmd/internal/cluster/lobby"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

const (
	maxPacket  = 65536 // maximum size of a UDP packet
	maxStreams = 256   // open incoming ones; memberlist opens a few a minute with each member
	portTries  = 10    // to find a port that is free for streams and packets
)

// wire implements memberlist's transport over a [network.Network], with packets and streams on
// one port. memberlist's own transport opens sockets directly.
type wire struct {
	net       network.Network
	log       *slog.Logger
	advertise netip.AddrPort // for other members

	packets  net.PacketConn
	listener net.Listener
	arrived  chan *memberlist.Packet
	opened   chan net.Conn

	ctx   context.Context // ends with Shutdown, and cancels all dials
	stop  context.CancelFunc
	loops sync.WaitGroup

	calls       context.Context // ends with cancelCalls, and closes all dialed streams
	cancelCalls context.CancelFunc

	mu      sync.Mutex
	streams map[*stream]struct{} // open ones in both directions

	lobby *lobby.Lobby // for incoming ones
}

var _ memberlist.NodeAwareTransport = (*wire)(nil)

// listen opens the port for packets and streams. Port 0 selects one that is free for both.
func listen(ctx context.Context, n network.Network, host string, port int) (*wire, int, error) {
	var failed error
	for range portTries {
		l, err := n.Listen(ctx, net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			return nil, 0, err
		}
		got := port
		if got == 0 {
			if got, err = portOf(l.Addr()); err != nil {
				return nil, 0, errors.Join(err, l.Close())
			}
		}
		p, err := n.ListenPacket(ctx, net.JoinHostPort(host, strconv.Itoa(got)))
		if err == nil {
			w := &wire{
				net: n, packets: p, listener: l,
				arrived: make(chan *memberlist.Packet), opened: make(chan net.Conn),
				streams: map[*stream]struct{}{}, lobby: lobby.New(maxStreams),
			}
			w.ctx, w.stop = context.WithCancel(context.Background())
			w.calls, w.cancelCalls = context.WithCancel(w.ctx)
			return w, got, nil
		}
		failed = errors.Join(err, l.Close())
	}
	return nil, 0, failed
}

func portOf(a net.Addr) (int, error) {
	_, port, err := net.SplitHostPort(a.String())
	if err != nil {
		return 0, fmt.Errorf("the address %s of a listener has no port: %w", a, err)
	}
	return strconv.Atoi(port)
}

// run starts receiving. Shutdown stops it.
func (w *wire) run() {
	if c, ok := w.packets.(interface{ SetReadBuffer(int) error }); ok {
		_ = c.SetReadBuffer(2 << 20) // like memberlist; with less, packets are lost earlier
	}
	w.loops.Go(w.readPackets)
	w.loops.Go(w.acceptStreams)
}

func (w *wire) readPackets() {
	buffer := make([]byte, maxPacket)
	var pause backoff
	for {
		n, from, err := w.packets.ReadFrom(buffer)
		now := time.Now()
		switch {
		case w.ctx.Err() != nil:
			return
		case err != nil:
			w.log.Debug("gossip: a packet cannot be read", "error", err)
			pause.sleep(w.ctx)
			continue
		case n == 0:
			continue
		}
		pause = 0
		select {
		case w.arrived <- &memberlist.Packet{Buf: append([]byte(nil), buffer[:n]...), From: from, Timestamp: now}:
		case <-w.ctx.Done():
			return
		}
	}
}

func (w *wire) acceptStreams() {
	var pause backoff
	for {
		conn, err := w.listener.Accept()
		switch {
		case w.ctx.Err() != nil:
			if err == nil {
				_ = conn.Close()
			}
			return
		case err != nil:
			w.log.Debug("gossip: a stream cannot be accepted", "error", err)
			pause.sleep(w.ctx)
			continue
		}
		pause = 0
		s, err := w.track(conn)
		if err != nil {
			continue
		}
		s.release = w.lobby.Enter(conn)
		select {
		case w.opened <- s:
		case <-w.ctx.Done():
			_ = s.Close()
			return
		}
	}
}

// backoff is a delay that grows with repeated failures.
type backoff time.Duration

func (b *backoff) sleep(ctx context.Context) {
	*b = min(max(2*(*b), backoff(5*time.Millisecond)), backoff(time.Second))
	select {
	case <-time.After(time.Duration(*b)):
	case <-ctx.Done():
	}
}

// stream is closed when the wire shuts down.
type stream struct {
	net.Conn
	wire    *wire
	release func() bool // leaves the lobby, or stops waiting for calls
}

// track wraps conn in a stream, or closes it if the wire has shut down.
func (w *wire) track(conn net.Conn) (*stream, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ctx.Err() != nil {
		return nil, errors.Join(net.ErrClosed, conn.Close())
	}
	s := &stream{Conn: conn, wire: w}
	w.streams[s] = struct{}{}
	return s, nil
}

func (s *stream) Close() error {
	s.wire.mu.Lock()
	delete(s.wire.streams, s)
	s.wire.mu.Unlock()
	s.release()
	return s.Conn.Close()
}

// FinalAdvertiseAddr returns the address determined earlier, ignoring memberlist's arguments.
func (w *wire) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return w.advertise.Addr().AsSlice(), int(w.advertise.Port()), nil
}

// WriteTo sends a packet to "ip:port".
func (w *wire) WriteTo(b []byte, address string) (time.Time, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return time.Time{}, fmt.Errorf("send a packet: %w", err)
	}
	_, err = w.packets.WriteTo(b, net.UDPAddrFromAddrPort(to))
	return time.Now(), err
}

func (w *wire) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	return w.WriteTo(b, to.Addr)
}

// dialTimeout is the timeout for connecting: the kernel has tried twice by then. One dead
// machine must not delay contacting the others.
const dialTimeout = 3 * time.Second

func (w *wire) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(w.calls, min(timeout, dialTimeout))
	defer cancel()
	conn, err := w.net.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	s, err := w.track(conn)
	if err != nil {
		return nil, err
	}
	s.release = context.AfterFunc(w.calls, func() { _ = conn.Close() })
	return s, nil
}

func (w *wire) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return w.DialTimeout(to.Addr, timeout)
}

func (w *wire) PacketCh() <-chan *memberlist.Packet { return w.arrived }
func (w *wire) StreamCh() <-chan net.Conn           { return w.opened }

// Shutdown closes everything and waits for the loops.
func (w *wire) Shutdown() error {
	w.stop()
	err := errors.Join(w.listener.Close(), w.packets.Close())
	w.loops.Wait()
	w.mu.Lock()
	open := w.streams
	w.streams = map[*stream]struct{}{}
	w.mu.Unlock()
	for s := range open {
		_ = s.Conn.Close()
	}
	return err
}

const (
	defaultPort = 8946 // Dkron's
	loopback    = "127.0.0.1"
	lookupLimit = 10 * time.Second
)

// advertiseAddress returns the address for other members: the configured one, else the one the
// member listens on, else one of the machine.
func advertiseAddress(ctx context.Context, text, boundHost string, boundPort int) (netip.AddrPort, error) {
	host, port := boundHost, boundPort
	if text != "" {
		found, err := evaluate(text)
		if err == nil {
			host, port, err = splitAddress(found, boundPort)
		}
		if err == nil && host == "" {
			err = fmt.Errorf("no host")
		}
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("advertise-addr %q: %w", text, err)
		}
	}
	if ip, err := netip.ParseAddr(host); host == "" || (err == nil && ip.IsUnspecified()) {
		host = machineAddress()
	}
	ips, err := lookup(ctx, host)
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("advertised address %s: %w", host, err)
	}
	return netip.AddrPortFrom(ips[0], uint16(port)), nil
}

// machineAddress returns an address at which others may reach this machine.
func machineAddress() string {
	for _, find := range []func() (string, error){sockaddr.GetPrivateIP, sockaddr.GetPublicIP} {
		if ip, err := find(); err == nil && ip != "" {
			return ip
		}
	}
	return loopback
}

// evaluate executes a go-sockaddr template, which must yield one address.
func evaluate(text string) (string, error) {
	if !strings.Contains(text, "{{") {
		return text, nil
	}
	found, err := template.Parse(text)
	if err != nil {
		return "", err
	}
	found = strings.TrimSpace(found)
	if strings.ContainsAny(found, " \t\n,") {
		return "", fmt.Errorf("the template yields several addresses, %q: want one", found)
	}
	return found, nil
}

// splitAddress parses "host", "host:port", "[ip]:port", and an IPv6 address with or without a
// port, as templates return them.
func splitAddress(text string, port int) (string, int, error) {
	if ip, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		return ip.String(), port, nil
	}
	host, digits, hasPort := strings.CutLast(text, ":")
	if !hasPort {
		return text, port, nil
	}
	host = strings.Trim(host, "[]")
	n, err := strconv.ParseUint(digits, 10, 16)
	if _, notIP := netip.ParseAddr(host); err != nil || (strings.Contains(host, ":") && notIP != nil) {
		return "", 0, fmt.Errorf("%q is not an address: want host:port, with a port up to 65535", text)
	}
	return host, int(n), nil
}

// lookup resolves a host to all its addresses, IPv4 first.
func lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookupLimit)
	defer cancel()
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	var four, six []netip.Addr
	for _, ip := range found {
		if ip = ip.Unmap(); ip.Is4() {
			four = append(four, ip)
		} else {
			six = append(six, ip)
		}
	}
	if found = append(four, six...); len(found) == 0 {
		return nil, fmt.Errorf("%s has no address", host)
	}
	return found, nil
}
