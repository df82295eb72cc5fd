package transport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	// maxWait is how long a frame waits for a connection. Older ones have been repeated or are
	// useless, such as old heartbeats.
	maxWait = 5 * time.Second

	// writeTimeout is how long the other side may take to accept a frame. It equals the
	// keepalive's limit, for a member that answers keepalives but accepts nothing.
	writeTimeout = keepaliveEvery + keepaliveTimeout

	// idleAfter is when an unused connection is closed. It is longer than any heartbeat
	// interval.
	idleAfter = 5 * time.Minute

	// minBackoff and maxBackoff bound the pause between attempts to connect. maxBackoff is short, so
	// that a restarted leader is reached soon.
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// Limits for frames waiting for a member: a burst of ten thousand messages, with the memory of
// a few of the longest.
const (
	maxFrames = 16 << 10
	maxBytes  = 4 * wire.MaxMessage
)

// isBulk reports whether a message has low priority: clients' requests and replies, attempts with
// their configuration, and anything large.
func isBulk(msg proto.Message, size int) bool {
	switch msg.(type) {
	case *orrerypb.ClientRequest, *orrerypb.ClientReply, *orrerypb.RunAttempt:
		return true
	}
	return size > 64<<10
}

// frame is a frame to send.
type frame struct {
	bytes       []byte
	incarnation uint64 // the receiver's incarnation when it was sent; 0: unknown
	at          time.Time
}

// queue is a queue of frames of one class.
type queue struct {
	frames []frame
	bytes  int
}

func (q *queue) full(size int) bool { return len(q.frames) >= maxFrames || q.bytes+size > maxBytes }

func (q *queue) put(f frame) {
	q.frames = append(q.frames, f)
	q.bytes += len(f.bytes)
}

func (q *queue) take() frame {
	f := q.frames[0]
	q.frames[0] = frame{} // release its bytes
	q.frames = q.frames[1:]
	q.bytes -= len(f.bytes)
	return f
}

// peer sends frames to one member.
//
//	idle ─Send→ connecting ─hello→ streaming ─(nothing to send for long)→ idle, gone
//	               ↑  ↺ pause         │ broken, or a newer incarnation is known
//	               └──────────────────┘
type peer struct {
	t         *Transport
	member    string
	wake      chan struct{} // signals new frames
	connected chan struct{} // signals that the member has connected to us
	idle      *time.Timer   // for wait, which follows nearly every frame

	mu            sync.Mutex
	control, bulk queue
	incarnation   uint64 // the latest incarnation that answered
	refusal       error  // why the member refused the last stream; nil: it did not
}

func newPeer(t *Transport, member string) *peer {
	return &peer{
		t: t, member: member,
		wake: make(chan struct{}, 1), connected: make(chan struct{}, 1), idle: time.NewTimer(idleAfter),
	}
}

// push queues a frame for the member's current incarnation.
func (p *peer) push(b []byte, isBulk bool) {
	_, incarnation, _ := p.t.cfg.Address(p.member)
	p.mu.Lock()
	defer p.mu.Unlock()
	q := &p.control
	if isBulk {
		q = &p.bulk
	}
	if q.full(len(b)) {
		p.t.counts.drop(dropFull)
		return
	}
	q.put(frame{bytes: b, incarnation: max(incarnation, p.incarnation), at: time.Now()})
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// waiting reports whether there are frames to send. It drops those that have waited too long.
func (p *peer) waiting() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, q := range []*queue{&p.control, &p.bulk} {
		for len(q.frames) > 0 && time.Since(q.frames[0].at) > maxWait {
			q.take()
			p.t.counts.drop(dropLate)
		}
	}
	return len(p.control.frames)+len(p.bulk.frames) > 0
}

// next returns the next frame, control before bulk.
func (p *peer) next() (frame, bool) {
	if !p.waiting() {
		return frame{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.control.frames) > 0 {
		return p.control.take(), true
	}
	return p.bulk.take(), true
}

// putBack returns f to the front of its queue.
func (p *peer) putBack(f frame) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.control.frames = slices.Insert(p.control.frames, 0, f)
	p.control.bytes += len(f.bytes)
}

func (p *peer) queued() (frames, bytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.control.frames) + len(p.bulk.frames), p.control.bytes + p.bulk.bytes
}

// retire ends a peer without waiting frames.
func (p *peer) retire() bool {
	p.t.mu.Lock()
	defer p.t.mu.Unlock()
	if frames, _ := p.queued(); frames > 0 {
		return false
	}
	delete(p.t.peers, p.member)
	return true
}

var errIdle = errors.New("nothing to send")

// run sends frames until there have been none for a long time.
func (p *peer) run() {
	pause, reached := minBackoff, true
	for p.t.ctx.Err() == nil {
		if !p.waiting() {
			if p.wait(nil) != errIdle {
				continue
			}
			if p.retire() {
				return
			}
			continue
		}
		select {
		case <-p.connected: // outdated
		default:
		}
		s, err := p.connect()
		if err != nil {
			if reached && p.t.ctx.Err() == nil {
				p.t.cfg.Log.Info("member unreachable", "member", p.member, "error", dialCause(err))
			}
			reached = false
			p.refused(err)
			pause = p.backOff(pause)
			continue
		}
		if !reached {
			p.t.cfg.Log.Info("member reachable again", "member", p.member)
		}
		reached = true
		err = p.feed(s)
		s.close()
		switch {
		case err == errIdle:
			continue
		case p.refused(s.err): // a retry is unlikely to succeed soon
			pause = min(2*pause, maxBackoff)
		default:
			pause = minBackoff
		}
		p.t.cfg.Log.Debug("frame stream ended", "member", p.member, "error", errors.Join(err, s.err))
		p.sleep(pause)
	}
}

// dialingPhrase precedes the cause in gRPC's error for a failed connection.
const dialingPhrase = "Error while dialing: "

// dialCause returns the cause of a failed connection without gRPC's wrapping.
func dialCause(err error) string {
	text := status.Convert(err).Message()
	if _, why, ok := strings.Cut(text, dialingPhrase); ok {
		text = strings.ReplaceAll(strings.TrimSuffix(why, `"`), `\"`, `"`)
	}
	return text
}

// refused reports whether the member ended a stream because it rejects this one.
func (p *peer) refused(err error) bool {
	switch status.Code(err) {
	case codeUnknown:
		if p.t.cfg.Unknown != nil {
			p.t.cfg.Unknown(p.member)
		}
	case codes.PermissionDenied, codeSuperseded:
	default:
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refusal = refusal{p.member, err}
	return true
}

// backOff waits after a failed attempt to connect, and returns the next delay. It ends early if
// the member connects to us, as it is then probably reachable.
func (p *peer) backOff(pause time.Duration) (next time.Duration) {
	select {
	case <-p.connected:
		return minBackoff
	case <-time.After(jitter(pause)):
	case <-p.t.ctx.Done():
	}
	return min(2*pause, maxBackoff)
}

// peerConnected ends the backoff of a peer whose member has connected to us.
func (t *Transport) peerConnected(member string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p := t.peers[member]; p != nil {
		select {
		case p.connected <- struct{}{}:
		default:
		}
	}
}

// sleep waits for d or slightly less, so that members do not reconnect all at once.
func (p *peer) sleep(d time.Duration) {
	select {
	case <-time.After(jitter(d)):
	case <-p.t.ctx.Done():
	}
}

func jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2) }

// wait returns nil if there are frames, errIdle if there were none for long, or the error that
// ended the stream.
func (p *peer) wait(s *stream) error {
	var ended chan struct{}
	if s != nil {
		ended = s.ended
	}
	p.idle.Reset(idleAfter)
	select {
	case <-p.wake:
		return nil
	case <-p.idle.C:
		return errIdle
	case <-ended:
		return s.err
	case <-p.t.ctx.Done():
		return p.t.ctx.Err()
	}
}

// feed sends frames over the stream until it ends or must be replaced.
func (p *peer) feed(s *stream) error {
	for {
		f, ok := p.next()
		switch {
		case !ok:
			if err := p.wait(s); err != nil {
				return err
			}
		case f.incarnation > s.incarnation:
			p.putBack(f)
			return fmt.Errorf("the stream goes to incarnation %d, but %d is known", s.incarnation, f.incarnation)
		case s.cluster != p.t.cluster():
			p.putBack(f)
			return errors.New("this member's cluster id has changed")
		case f.incarnation != 0 && f.incarnation < s.incarnation:
			p.t.counts.drop(dropStale)
		default:
			if err := s.send(f.bytes); err != nil {
				p.t.counts.drop(dropLost)
				return err
			}
			p.t.counts.sent.Add(1)
		}
	}
}

// stream is a stream of frames to one incarnation of a member.
type stream struct {
	t           *Transport
	incarnation uint64
	cluster     string // the id sent in the header
	client      *grpc.ClientConn
	frames      grpc.ClientStream
	cancel      context.CancelFunc
	watchdog    *time.Timer // cancels if a frame is not accepted

	ended chan struct{} // closed when the other side ended the stream
	err   error         // the reason; valid once ended is closed
}

// connect opens a stream to the member's current incarnation.
func (p *peer) connect() (*stream, error) {
	_, newest, ok := p.t.cfg.Address(p.member)
	if !ok {
		return nil, fmt.Errorf("the address of member %q is unknown", p.member)
	}
	client, err := grpc.NewClient("passthrough:///member",
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return p.t.dialMember(ctx, p.member, frameProtocol)
		}),
		grpc.WithTransportCredentials(connCredentials{}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(rawCodec{})), // EncodeEnvelope limits their size
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: handshakeTimeout}),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: keepaliveEvery, Timeout: keepaliveTimeout}),
		grpc.WithDisableServiceConfig(), grpc.WithDisableRetry(), grpc.WithNoProxy(), grpc.WithIdleTimeout(0),
	)
	if err != nil {
		return nil, err
	}
	cluster := p.t.cluster()
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(p.t.ctx,
		incarnationHeader, strconv.FormatUint(p.t.cfg.Incarnation, 10), clusterHeader, cluster))
	s := &stream{t: p.t, cluster: cluster, client: client, cancel: cancel, ended: make(chan struct{})}
	s.watchdog = time.AfterFunc(2*handshakeTimeout, cancel)
	if err := s.open(ctx, newest); err != nil {
		s.abandon()
		return nil, err
	}
	s.watchdog.Stop()
	p.mu.Lock()
	p.incarnation = max(p.incarnation, s.incarnation)
	p.refusal = nil
	p.mu.Unlock()
	p.t.counts.connected.Add(1)
	p.t.wg.Go(s.listen)
	return s, nil
}

// open exchanges incarnations.
func (s *stream) open(ctx context.Context, newest uint64) (err error) {
	s.frames, err = s.client.NewStream(ctx, &frameStream, methodName)
	if err != nil {
		return err
	}
	header, err := s.frames.Header()
	if header == nil || err != nil {
		return errors.Join(err, s.frames.RecvMsg(new([]byte)))
	}
	s.incarnation, err = incarnationOf(header)
	if err != nil {
		return err
	}
	if s.incarnation < newest {
		return fmt.Errorf("it answers as incarnation %d, but %d is known", s.incarnation, newest)
	}
	return nil
}

// listen waits for the end; the other side sends nothing before.
func (s *stream) listen() {
	s.err = s.frames.RecvMsg(new([]byte))
	close(s.ended)
}

func (s *stream) send(b []byte) error {
	s.watchdog.Reset(writeTimeout)
	defer s.watchdog.Stop()
	return s.frames.SendMsg(b)
}

// abandon releases a stream that failed to start.
func (s *stream) abandon() {
	s.watchdog.Stop()
	s.cancel()
	s.client.Close()
}

// close ends the stream. Frames already sent may still arrive.
func (s *stream) close() {
	_ = s.frames.CloseSend()
	s.abandon()
	<-s.ended
	s.t.counts.connected.Add(-1)
}
