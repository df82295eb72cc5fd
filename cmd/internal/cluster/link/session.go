package link

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"time"

	"github.com/hashicorp/yamux"
	"golang.org/x/time/rate"
)

// lingerFor is how long a stream keeps its buffer if the other end does not close it.
const lingerFor = 10 * time.Second

// session is a session of yamux, in which one end of a link opens streams. On the link, each of its frames begins with
// its number, which that end counts from 1. The number alone ends it.
type session struct {
	*yamux.Session
	link   *conn
	number uint64
	ctx    context.Context
	end    context.CancelFunc
	input  *io.PipeWriter
}

// sessionHeader is the size of the number.
const sessionHeader = 8

// newSession starts a session that sends frames of kindRequests or kindResponses. It ends with the link at the latest.
func newSession(c *conn, sends kind, number uint64) *session {
	open := yamux.Client
	if sends == kindResponses {
		open = yamux.Server
	}
	cfg := yamux.DefaultConfig()
	// The link has its own pings.
	cfg.EnableKeepAlive = false
	cfg.StreamOpenTimeout = 0
	cfg.AcceptBacklog = 2 * maxRequestsToServer
	cfg.StreamCloseTimeout = lingerFor
	cfg.LogOutput = io.Discard
	from, input := io.Pipe()
	mux, err := open(&muxLane{PipeReader: from, link: c, kind: sends, number: number}, cfg)
	if err != nil {
		panic("link: " + err.Error()) // the configuration is valid
	}
	ctx, end := context.WithCancel(c.ctx)
	context.AfterFunc(ctx, func() { _ = mux.Close() }) // never fails
	return &session{mux, c, number, ctx, end, input}
}

// From the specification of yamux: the size of a header, and the types in its second byte.
const (
	muxHeader = 12
	muxData   = 0
	muxPing   = 2
)

// isMuxFrame reports whether data is exactly one frame of yamux.
func isMuxFrame(data []byte) bool {
	if len(data) >= muxHeader && data[1] == muxData {
		return uint32(len(data)-muxHeader) == binary.BigEndian.Uint32(data[8:])
	}
	return len(data) == muxHeader
}

// splitSessionFrame returns the number of a session, and one frame of yamux or nothing. So each has counted for the
// budget. It refuses pings, for each of which yamux would start a goroutine.
func splitSessionFrame(content []byte) (number uint64, frame []byte, err error) {
	if len(content) >= sessionHeader {
		number, frame = binary.BigEndian.Uint64(content), content[sessionHeader:]
	}
	if number == 0 || (len(frame) > 0 && (!isMuxFrame(frame) || frame[1] == muxPing)) {
		return 0, nil, violation{errors.New("a frame of a stream is malformed")}
	}
	return number, frame, nil
}

// muxLane is the lane of streams as yamux sees it.
type muxLane struct {
	*io.PipeReader
	link   *conn
	kind   kind
	number uint64
	frame  []byte // yamux writes header and body separately
}

func (l *muxLane) Write(p []byte) (int, error) {
	if l.frame == nil {
		l.frame = binary.BigEndian.AppendUint64(nil, l.number)
	}
	l.frame = append(l.frame, p...)
	if isMuxFrame(l.frame[sessionHeader:]) {
		l.link.push(laneStreams, l.kind, l.frame)
		l.frame = nil
	}
	return len(p), nil
}

// listener accepts streams at a limited rate.
type listener struct {
	*session
	limit *rate.Limiter
}

func (l listener) Accept() (net.Conn, error) {
	if err := l.limit.Wait(l.ctx); err != nil {
		return nil, err
	}
	raw, err := l.session.Accept()
	if err != nil {
		return nil, err
	}
	return l.wrap(raw), nil
}

// stream is a stream whose Close also ends reads and writes, as package http expects.
type stream struct {
	net.Conn
	link   *conn
	ctx    context.Context
	cancel context.CancelFunc

	allowed int // bytes that it may write before it asks the pacer; package http has one writer at a time
}

func (s *session) wrap(raw net.Conn) *stream {
	ctx, cancel := context.WithCancel(s.ctx)
	return &stream{raw, s.link, ctx, cancel, minPiece}
}

// Write waits while the lane is busy. So streams share a slow link, and yamux, which must not block, never fills it.
func (s *stream) Write(p []byte) (written int, err error) {
	for written < len(p) {
		if s.allowed == 0 {
			s.allowed = s.link.streams.pacer.take(s.ctx)
		}
		if !s.link.awaitCapacity(s.ctx) {
			return written, net.ErrClosed
		}
		n, err := s.Conn.Write(p[written:min(len(p), written+s.allowed)])
		s.allowed -= n
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

func (s *stream) Close() error {
	s.cancel()
	return errors.Join(s.SetDeadline(time.Now()), s.Conn.Close())
}
