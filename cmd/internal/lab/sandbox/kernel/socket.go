package kernel

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"strconv"

	"github.com/orrery-scheduler/orrery/netsim/socket"
)

// socketErrno converts an error of the network stack.
func socketErrno(err error) errno {
	switch {
	case err == nil:
		return success
	case errors.Is(err, socket.ErrWouldBlock):
		return errAgain
	case errors.Is(err, socket.ErrRefused):
		return errRefused
	case errors.Is(err, socket.ErrReset):
		return errReset
	case errors.Is(err, socket.ErrTimedOut):
		return errTimedOut
	case errors.Is(err, socket.ErrInUse):
		return errInUse
	case errors.Is(err, socket.ErrTooLarge):
		return errTooLong
	case errors.Is(err, socket.ErrClosed):
		return errPipe
	}
	return errIO
}

// stream is a connection.
type stream struct {
	conn       *socket.Conn
	i          interest
	readClosed bool // the guest has shut down reading
}

func (p *Process) newStream(c *socket.Conn) *stream {
	s := &stream{conn: c}
	c.Ready(func() { p.ready(s, &s.i) })
	return s
}

func (*stream) kind() uint8           { return typeStream }
func (*stream) flags() uint16         { return flagNonBlock }
func (s *stream) canRead() bool       { return s.readClosed || s.conn.CanRead() }
func (s *stream) canWrite() bool      { return s.conn.CanWrite() }
func (s *stream) interest() *interest { return &s.i }
func (s *stream) close()              { s.conn.Close() }

func (s *stream) read(_ *Process, b []byte) (int, errno) {
	if s.readClosed {
		return 0, success
	}
	n, err := s.conn.Read(b)
	if err == io.EOF {
		return 0, success
	}
	return n, socketErrno(err)
}

func (s *stream) write(_ *Process, b []byte) (int, errno) {
	n, err := s.conn.Write(b)
	return n, socketErrno(err)
}

// listener is a socket that accepts connections.
type listener struct {
	of   *socket.Listener
	host string // the address that the guest listens on
	i    interest
}

func (*listener) kind() uint8           { return typeStream }
func (*listener) flags() uint16         { return flagNonBlock }
func (l *listener) canRead() bool       { return l.of.CanAccept() }
func (*listener) canWrite() bool        { return false }
func (l *listener) interest() *interest { return &l.i }
func (l *listener) close()              { l.of.Close() }

// packets is a UDP socket.
type packets struct {
	of   *socket.Packets
	host string // as in listener
	i    interest
}

func (*packets) kind() uint8           { return typeDatagrams }
func (*packets) flags() uint16         { return flagNonBlock }
func (s *packets) canRead() bool       { return s.of.CanReceive() }
func (*packets) canWrite() bool        { return true }
func (s *packets) interest() *interest { return &s.i }
func (s *packets) close()              { s.of.Close() }

// localhost resolves to the machine's own address.
const localhost = "localhost"

// endpoint resolves host:port. The host is an address or a name. An empty, unspecified or loopback
// host is this machine.
func (p *Process) endpoint(text string) (at socket.Address, ip string, failure errno) {
	host, number, err := net.SplitHostPort(text)
	if err != nil {
		return at, "", errInvalid
	}
	port, err := strconv.ParseUint(number, 10, 16)
	if err != nil {
		return at, "", errInvalid
	}
	a, err := netip.ParseAddr(host)
	switch {
	case host == "" || (err == nil && (a.IsUnspecified() || a.IsLoopback())):
		host = localhost
		fallthrough
	case err != nil:
		known := false
		if ip, known = p.host.Resolve(host); !known {
			return at, "", errNoRoute
		}
	default:
		ip = a.Unmap().String()
	}
	name, known := p.host.Endpoint(ip)
	if !known {
		return at, "", errNoRoute
	}
	return socket.Address{Host: name, Port: uint16(port)}, ip, success
}

// listenAddress resolves host:port for listening. It fails unless the host is this machine.
func (p *Process) listenAddress(text string) (host string, port uint16, failure errno) {
	at, ip, failure := p.endpoint(text)
	if failure == errNoRoute {
		failure = errNoAddr
	}
	if failure != success {
		return "", 0, failure
	}
	if mine, _ := p.host.Resolve(localhost); ip != mine {
		return "", 0, errNoAddr
	}
	host, _, _ = net.SplitHostPort(text)
	switch a, err := netip.ParseAddr(host); {
	case host == "":
		host = "0.0.0.0"
	case err != nil || (!a.IsUnspecified() && !a.IsLoopback()):
		host = ip
	}
	return host, at.Port, success
}

// addressText returns the ip:port of an endpoint, or "" if it is unknown.
func (p *Process) addressText(a socket.Address) string {
	ip, known := p.host.Resolve(a.Host)
	if !known {
		return ""
	}
	return join(ip, a.Port)
}

func join(ip string, port uint16) string { return net.JoinHostPort(ip, strconv.Itoa(int(port))) }

func orreryDial(p *Process, a []uint64) (descriptor, errno) {
	to, _, failure := p.endpoint(p.text(a[0], a[1]))
	if failure != success {
		return nil, failure
	}
	return p.newStream(p.host.Sockets().Dial(to)), success
}

// orreryConnected returns the result of a dial.
func orreryConnected(_ *Process, s *stream, _ []uint64) errno {
	switch {
	case s.conn.Connecting():
		return errAgain
	case errors.Is(s.conn.Err(), socket.ErrInUse):
		return errNoAddr
	}
	return socketErrno(s.conn.Err())
}

// noSocket returns the error for a socket operation on another descriptor.
func (p *Process) noSocket(fd uint64) errno {
	if p.table.get(fd) == nil {
		return errBadFD
	}
	return errNotSock
}

func orreryListen(p *Process, a []uint64) (descriptor, errno) {
	host, port, failure := p.listenAddress(p.text(a[0], a[1]))
	if failure != success {
		return nil, failure
	}
	l, err := p.host.Sockets().Listen(port)
	if err != nil {
		return nil, socketErrno(err)
	}
	d := &listener{of: l, host: host}
	l.Ready(func() { p.ready(d, &d.i) })
	return d, success
}

func orreryPackets(p *Process, a []uint64) (descriptor, errno) {
	host, port, failure := p.listenAddress(p.text(a[0], a[1]))
	if failure != success {
		return nil, failure
	}
	s, err := p.host.Sockets().ListenPacket(port)
	if err != nil {
		return nil, socketErrno(err)
	}
	d := &packets{of: s, host: host}
	s.Ready(func() { p.ready(d, &d.i) })
	return d, success
}

func sockAccept(p *Process, l *listener, a []uint64) errno {
	switch {
	case uint32(a[1])&^flagNonBlock != 0:
		p.unsupported("sock_accept", a[0], a[1])
	case p.table.full():
		return errTooMany
	}
	c, err := l.of.Accept()
	if err != nil {
		return socketErrno(err)
	}
	p.put32(a[2], p.table.add(p.newStream(c)))
	return success
}

// Directions for sock_shutdown.
const (
	shutRead  = 1
	shutWrite = 2
)

func sockShutdown(_ *Process, s *stream, a []uint64) errno {
	if a[1]&shutRead != 0 {
		s.readClosed = true
	}
	if a[1]&shutWrite != 0 {
		s.conn.CloseWrite()
	}
	return success
}

func orreryAddress(p *Process, a []uint64) errno {
	var text string
	remote := uint32(a[1]) != 0
	switch d := p.table.get(a[0]).(type) {
	case *stream:
		at := d.conn.Local()
		if remote {
			at = d.conn.Remote()
		}
		text = p.addressText(at)
	case *listener:
		text = join(d.host, d.of.Address().Port)
	case *packets:
		text = join(d.host, d.of.Address().Port)
	default:
		return p.noSocket(a[0])
	}
	if _, connection := p.table.get(a[0]).(*stream); remote && !connection {
		return errNotConn
	}
	return p.putString(text, a[2], a[3], a[4])
}

// putString writes a text and its length to the guest's memory.
func (p *Process) putString(text string, at, size, length uint64) errno {
	b := p.bytes(at, size)
	if len(text) > len(b) {
		return errRange
	}
	copy(b, text)
	p.put32(length, uint32(len(text)))
	return success
}

func orrerySendTo(p *Process, s *packets, a []uint64) errno {
	to, _, failure := p.endpoint(p.text(a[1], a[2]))
	if failure != success {
		return failure
	}
	return socketErrno(s.of.SendTo(to, p.bytes(a[3], a[4])))
}

// orreryReceiveFrom reads a packet, truncated to the buffer. It drops packets from unknown senders.
func orreryReceiveFrom(p *Process, s *packets, a []uint64) errno {
	for {
		n, from, err := s.of.ReceiveFrom(p.bytes(a[1], a[2]))
		if err != nil {
			return socketErrno(err)
		}
		text := p.addressText(from)
		if text == "" {
			continue
		}
		p.put32(a[5], uint32(n))
		return p.putString(text, a[3], a[4], a[6])
	}
}
