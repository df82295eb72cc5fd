package syslog

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
)

const (
	// maxQueued is how many messages wait for a receiver that is away: some megabytes.
	maxQueued = 10_000

	// timeout limits connecting, and writing one message.
	timeout = 10 * time.Second

	// settle is how long a new connection must stay open before it is used. With TLS 1.3, a receiver rejects a
	// certificate only after the handshake, and what was written until then would be lost.
	settle = 250 * time.Millisecond

	// The pause between attempts doubles from minPause to maxPause.
	minPause, maxPause = 100 * time.Millisecond, 10 * time.Second
)

// ParseAddress parses the address of a receiver: tls://host or tcp://host, with an optional port.
func ParseAddress(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err == nil && (u.Scheme == "tls" || u.Scheme == "tcp") && u.Hostname() != "" && text == u.Scheme+"://"+u.Host {
		if port, err := strconv.ParseUint(Port(u), 10, 16); err == nil && port > 0 {
			return u, nil
		}
	}
	return nil, errors.New("expected tls://host:port or tcp://host:port")
}

// Receiver describes where a [Forwarder] sends messages.
type Receiver struct {
	Address *url.URL // from [ParseAddress]
	Network network.Network

	// TLS is called for each connection to a tls:// address, so renewed certificates need no restart.
	TLS func() (*tls.Config, error)
}

// Forwarder sends messages to a receiver in order, without ever blocking their source. Syslog has no
// acknowledgements, so messages in transit when a connection breaks are lost.
type Forwarder struct {
	to      Receiver
	log     *slog.Logger
	queue   chan []byte
	dropped atomic.Int64 // since the last report

	closing chan struct{} // send what is queued, then stop
	abort   context.CancelFunc
	done    chan struct{}
}

// Forward starts a Forwarder, which reports its troubles to log. Close it when done.
func Forward(to Receiver, log *slog.Logger) *Forwarder {
	ctx, abort := context.WithCancel(context.Background())
	f := &Forwarder{
		to: to, log: log.With("receiver", to.Address.String()), queue: make(chan []byte, maxQueued),
		closing: make(chan struct{}), abort: abort, done: make(chan struct{}),
	}
	go f.run(ctx)
	return f
}

// Send queues a message, or drops it if the queue is full.
func (f *Forwarder) Send(h Header, text []byte) {
	select {
	case f.queue <- Frame(h.Message(text), f.to.Address, ""):
	default:
		if f.dropped.Add(1) == 1 {
			f.log.Error(
				"too many messages are waiting for the syslog receiver: dropping new ones", "waiting", maxQueued,
			)
		}
	}
}

// Close sends the queued messages for at most the given time, and stops.
func (f *Forwarder) Close(within time.Duration) {
	close(f.closing)
	defer time.AfterFunc(within, f.abort).Stop()
	<-f.done
	f.abort()
}

func (f *Forwarder) run(ctx context.Context) {
	defer close(f.done)
	var conn *connection
	defer func() { conn.close() }()
	for message := f.next(); message != nil; message = f.next() {
		var err error
		if conn, err = f.deliver(ctx, conn, message); err != nil {
			f.log.Error(
				"messages were not sent to the syslog receiver",
				"count",
				1+int64(len(f.queue))+f.dropped.Load(),
			)
			return
		}
		if len(f.queue) == 0 && f.dropped.Load() > 0 {
			f.log.Error("messages were not sent to the syslog receiver", "count", f.dropped.Swap(0))
		}
	}
}

// next waits for a message. It returns nil if the Forwarder is closing and none is left.
func (f *Forwarder) next() []byte {
	select {
	case message := <-f.queue:
		return message
	case <-f.closing:
		if len(f.queue) == 0 {
			return nil
		}
		return <-f.queue
	}
}

// deliver writes a message to conn, which may be nil, or to a new connection, and returns the connection that took
// it. It only fails when ctx ends.
func (f *Forwarder) deliver(ctx context.Context, conn *connection, message []byte) (*connection, error) {
	if conn != nil && conn.write(message) == nil {
		return conn, nil
	}
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		conn.close()
		var err error
		if conn, err = f.connect(ctx); err == nil {
			err = conn.write(message)
		}
		switch {
		case err == nil && pause > minPause:
			f.log.Info("the syslog receiver is back")
			fallthrough
		case err == nil:
			return conn, nil
		case pause == minPause && ctx.Err() == nil:
			f.log.Warn("the syslog receiver is not available: its messages wait", "error", err)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return conn, ctx.Err()
		}
	}
}

// connection notices when the receiver hangs up. Otherwise the next write would succeed, and be lost.
type connection struct {
	conn  net.Conn
	alive context.Context // its cause says why the connection has ended
}

// connect returns a connection that lasts until ctx ends.
func (f *Forwarder) connect(ctx context.Context) (*connection, error) {
	conn, err := f.dial(ctx)
	if err != nil {
		return nil, err
	}
	alive, end := context.WithCancelCause(ctx)
	context.AfterFunc(alive, func() { _ = conn.Close() })
	go func() {
		_, err := io.Copy(io.Discard, conn)
		if err == nil {
			err = io.EOF
		}
		end(fmt.Errorf("the receiver closed the connection: %w", err))
	}()
	select {
	case <-time.After(settle):
	case <-alive.Done():
	}
	return &connection{conn, alive}, nil
}

func (f *Forwarder) dial(ctx context.Context) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	host := f.to.Address.Hostname()
	conn, err := f.to.Network.Dial(ctx, net.JoinHostPort(host, Port(f.to.Address)))
	if err != nil || f.to.Address.Scheme != "tls" {
		return conn, err
	}
	config, err := f.to.TLS()
	if err == nil {
		config.ServerName = host
		secure := tls.Client(conn, config)
		if err = secure.HandshakeContext(ctx); err == nil {
			return secure, nil
		}
	}
	_ = conn.Close()
	return nil, err
}

func (c *connection) write(message []byte) error {
	if err := context.Cause(c.alive); err != nil {
		return err
	}
	_ = c.conn.SetWriteDeadline(time.Now().Add(timeout))
	_, err := c.conn.Write(message)
	return err
}

// close does nothing if c is nil.
func (c *connection) close() {
	if c != nil {
		_ = c.conn.Close()
	}
}
