package network

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"
)

// System returns the TCP and UDP sockets of the sandbox's simulated network.
func System() Network { return system{} }

type system struct{}

func (system) Listen(_ context.Context, address string) (net.Listener, error) {
	f, err := open(hostListen, "listen", address)
	if err != nil {
		return nil, explain("TCP", address, err)
	}
	defer f.Close() // the listener has its own reference
	l, err := net.FileListener(f)
	if err != nil {
		return nil, explain("TCP", address, err)
	}
	return &listener{l.(*net.TCPListener), addressOf(f, ours)}, nil
}

func (system) Dial(ctx context.Context, address string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, failed("dial", address, err)
	}
	f, err := open(hostDial, "connect", address)
	if err != nil {
		return nil, failed("dial", address, err)
	}
	defer f.Close() // the connection has its own reference
	if err := await(ctx, f); err != nil {
		return nil, failed("dial", address, err)
	}
	c, err := connection(f)
	if err != nil {
		return nil, failed("dial", address, err)
	}
	return c, nil
}

func (system) ListenPacket(_ context.Context, address string) (net.PacketConn, error) {
	f, err := open(hostPackets, "bind", address)
	if err != nil {
		return nil, explain("UDP", address, err)
	}
	return newPackets(f)
}

// await waits until the connection is established, has failed or ctx ends.
func await(ctx context.Context, f *os.File) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = f.SetWriteDeadline(time.Unix(1, 0)) })
	defer stop()
	var errno syscall.Errno
	err = raw.Write(func(fd uintptr) (done bool) {
		errno = hostConnected(int32(fd))
		return errno != syscall.EAGAIN
	})
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return ctx.Err()
	case err != nil:
		return err
	case errno != 0:
		return os.NewSyscallError("connect", errno)
	}
	return nil
}

// failed returns an error in the format of package net.
func failed(op, address string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Addr: name(address), Err: err}
}

// name is an address as given by the caller.
type name string

func (name) Network() string  { return "tcp" }
func (n name) String() string { return string(n) }

// conn is a connection with its addresses, which package net does not provide on this platform.
type conn struct {
	*net.TCPConn
	local, remote *net.TCPAddr
}

func (c *conn) LocalAddr() net.Addr  { return c.local }
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// connection converts a descriptor to a connection. The caller must still close the descriptor.
func connection(f *os.File) (*conn, error) {
	c, err := net.FileConn(f)
	if err != nil {
		return nil, err
	}
	return &conn{c.(*net.TCPConn), addressOf(f, ours), addressOf(f, theirs)}, nil
}

// listener is a listener with its address. It adds the addresses to accepted connections.
type listener struct {
	*net.TCPListener
	address *net.TCPAddr
}

func (l *listener) Addr() net.Addr { return l.address }

func (l *listener) Accept() (net.Conn, error) {
	c, err := l.AcceptTCP()
	if err != nil {
		return nil, err
	}
	return &conn{c, addressOf(c, ours), addressOf(c, theirs)}, nil
}

// packets is a packet socket. Package net has none on this platform that returns the sender.
type packets struct {
	file   *os.File
	raw    syscall.RawConn
	local  *net.UDPAddr
	closed atomic.Bool
}

func newPackets(f *os.File) (*packets, error) {
	raw, err := f.SyscallConn()
	if err != nil {
		f.Close()
		return nil, err
	}
	return &packets{file: f, raw: raw, local: (*net.UDPAddr)(addressOf(f, ours))}, nil
}

// ReadFrom implements [net.PacketConn]. Packets longer than b are truncated.
func (p *packets) ReadFrom(b []byte) (int, net.Addr, error) {
	var text [longestAddress]byte
	var n, length uint32
	err := p.try("read", p.raw.Read, func(fd int32) syscall.Errno {
		return hostReceiveFrom(fd, data(b), uint32(len(b)), &text[0], longestAddress, &n, &length)
	})
	if err != nil {
		return 0, nil, err
	}
	return int(n), (*net.UDPAddr)(parseAddress(text[:length])), nil
}

// WriteTo implements [net.PacketConn].
func (p *packets) WriteTo(b []byte, to net.Addr) (int, error) {
	address := to.String()
	err := p.try("write", p.raw.Write, func(fd int32) syscall.Errno {
		return hostSendTo(fd, address, data(b), uint32(len(b)))
	})
	if err != nil {
		return 0, err
	}
	return len(b), nil
}

// try repeats a call until it does not need to wait.
func (p *packets) try(op string, wait func(func(fd uintptr) bool) error, call func(fd int32) syscall.Errno) error {
	var errno syscall.Errno
	err := wait(func(fd uintptr) (done bool) {
		errno = call(int32(fd))
		return errno != syscall.EAGAIN
	})
	switch {
	case err != nil && p.closed.Load():
		err = net.ErrClosed
	case err == nil && errno != 0:
		err = os.NewSyscallError(op, errno)
	}
	if err == nil {
		return nil
	}
	return &net.OpError{Op: op, Net: "udp", Source: p.local, Err: err}
}

func (p *packets) Close() error {
	p.closed.Store(true)
	return p.file.Close()
}

func (p *packets) LocalAddr() net.Addr                { return p.local }
func (p *packets) SetDeadline(t time.Time) error      { return p.file.SetDeadline(t) }
func (p *packets) SetReadDeadline(t time.Time) error  { return p.file.SetReadDeadline(t) }
func (p *packets) SetWriteDeadline(t time.Time) error { return p.file.SetWriteDeadline(t) }

// Device opens a message channel to the sandbox. Each write is one message of up to 16 MiB and never
// blocks. Each read returns one message or, if b is too short, the next part of it.
func Device(name string) (net.Conn, error) {
	f, err := open(hostDevice, "open", name)
	if err != nil {
		return nil, fmt.Errorf("device %s: %w", name, err)
	}
	defer f.Close() // the connection has its own reference
	c, err := net.FileConn(f)
	if err != nil {
		return nil, fmt.Errorf("device %s: %w", name, err)
	}
	return c, nil
}

// System calls of the sandbox. Addresses are texts of the form "host:port", with a host name or an IP
// address. Descriptors are non-blocking and known to the runtime's poller.

//go:wasmimport orrery dial
//go:noescape
func hostDial(address string, fd *int32) syscall.Errno

//go:wasmimport orrery connected
func hostConnected(fd int32) syscall.Errno

//go:wasmimport orrery listen
//go:noescape
func hostListen(address string, fd *int32) syscall.Errno

//go:wasmimport orrery packets
//go:noescape
func hostPackets(address string, fd *int32) syscall.Errno

//go:wasmimport orrery device
//go:noescape
func hostDevice(name string, fd *int32) syscall.Errno

//go:wasmimport orrery address
//go:noescape
func hostAddress(fd int32, remote uint32, to *byte, size uint32, length *uint32) syscall.Errno

//go:wasmimport orrery send_to
//go:noescape
func hostSendTo(fd int32, address string, b *byte, size uint32) syscall.Errno

//go:wasmimport orrery receive_from
//go:noescape
func hostReceiveFrom(
	fd int32, to *byte, size uint32, from *byte, fromSize uint32, length, fromLength *uint32,
) syscall.Errno

// longestAddress is the maximum length of an IP address and port as text.
const longestAddress = 64

// ours and theirs select an end of a connection in hostAddress.
const (
	ours   = 0
	theirs = 1
)

// open calls call for an address and converts the resulting descriptor to a file.
func open(call func(address string, fd *int32) syscall.Errno, what, address string) (*os.File, error) {
	var fd int32
	if errno := call(address, &fd); errno != 0 {
		return nil, os.NewSyscallError(what, errno)
	}
	return os.NewFile(uintptr(fd), address), nil
}

// addressOf returns the address of one end of a socket, or the zero address if unknown.
func addressOf(s syscall.Conn, end uint32) *net.TCPAddr {
	var text [longestAddress]byte
	var length uint32
	raw, err := s.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) {
			if hostAddress(int32(fd), end, &text[0], longestAddress, &length) != 0 {
				length = 0
			}
		})
	}
	if err != nil {
		return &net.TCPAddr{}
	}
	return parseAddress(text[:length])
}

// parseAddress parses "ip:port". Other texts result in the zero address.
func parseAddress(text []byte) *net.TCPAddr {
	address, err := netip.ParseAddrPort(string(text))
	if err != nil {
		return &net.TCPAddr{}
	}
	return net.TCPAddrFromAddrPort(address)
}

// data returns a pointer to the bytes of b, or nil if b is nil.
func data(b []byte) *byte { return unsafe.SliceData(b) }
