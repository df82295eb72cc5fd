package transport

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	grpcpeer "google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	wire "github.com/orrery-scheduler/orrery/proto"
)

// The service has one method: a stream of frames from one member to another. It is defined
// manually because the messages are already encoded, by package proto.
const (
	serviceName = "orrery.Transport"
	methodName  = "/" + serviceName + "/Frames"
)

var frameStream = grpc.StreamDesc{
	StreamName: "Frames", ClientStreams: true, ServerStreams: true,
	Handler: func(t any, s grpc.ServerStream) error { return t.(*Transport).receive(s) },
}

// incarnationHeader is sent by both sides at the start of a stream, with the sender's
// incarnation. The connection already identifies their names.
const incarnationHeader = "orrery-incarnation"

const (
	// keepaliveEvery and keepaliveTimeout detect dead connections. gRPC allows clients at most
	// one keepalive every 10 s.
	keepaliveEvery   = 10 * time.Second
	keepaliveTimeout = 5 * time.Second
)

// The windows are how many bytes a member may send ahead. They are fixed, or gRPC would answer frames with
// pings to measure the link, which triples the packets.
const (
	streamWindow = 256 << 10 // what a heartbeat may queue behind; gRPC widens it for a larger frame
	connWindow   = 4 << 20   // the largest frame needs one round trip
)

func (t *Transport) frameServer() *grpc.Server {
	s := grpc.NewServer(
		grpc.Creds(connCredentials{}),
		grpc.ForceServerCodecV2(rawCodec{}),
		grpc.MaxRecvMsgSize(wire.MaxMessage),
		grpc.StaticStreamWindowSize(streamWindow), grpc.StaticConnWindowSize(connWindow),
		grpc.MaxConcurrentStreams(4), // a member uses one
		grpc.MaxHeaderListSize(8<<10),
		grpc.ConnectionTimeout(handshakeTimeout),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: keepaliveEvery, Timeout: keepaliveTimeout}),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{
			MinTime:             keepaliveEvery / 2,
			PermitWithoutStream: true,
		}),
		grpc.WaitForHandlers(true),
	)
	s.RegisterService(&grpc.ServiceDesc{
		ServiceName: serviceName,
		HandlerType: (*any)(nil),
		Streams:     []grpc.StreamDesc{frameStream},
	}, t)
	return s
}

// sender is one incarnation of a member that sends us frames.
type sender struct {
	member      string
	incarnation uint64
	cluster     string // "": not reported
}

// receive delivers the frames of a stream until it ends or violates the protocol.
func (t *Transport) receive(s grpc.ServerStream) error {
	from, err := t.senderOf(s.Context())
	if err != nil {
		return t.deny(from, err)
	}
	t.peerConnected(from.member)
	if err := s.SendHeader(metadata.Pairs(incarnationHeader, strconv.FormatUint(t.cfg.Incarnation, 10))); err != nil {
		return err
	}
	for {
		var frame []byte
		switch err := s.RecvMsg(&frame); {
		case errors.Is(err, io.EOF):
			return nil
		case status.Code(err) == codes.ResourceExhausted: // longer than MaxMessage
			t.counts.drop(dropForeign)
			return t.deny(from, err)
		case err != nil:
			return err
		}
		if err := t.deliver(from, frame); err != nil {
			return t.deny(from, err)
		}
	}
}

// Codes for refusals to which a member can react.
const (
	codeSuperseded = codes.Aborted            // a later incarnation is known
	codeUnknown    = codes.FailedPrecondition // its incarnation is not known
)

// deny ends a stream and informs both sides.
func (t *Transport) deny(from sender, err error) error {
	t.refused("frame stream rejected", "member "+strconv.Quote(from.member), err)
	code := codes.PermissionDenied
	switch {
	case errors.As(err, new(overError)):
		code = codeSuperseded
	case errors.As(err, new(unknownError)):
		code = codeUnknown
	}
	return status.Error(code, err.Error())
}

// senderOf identifies the sender of a stream, unless its incarnation is over.
func (t *Transport) senderOf(ctx context.Context) (sender, error) {
	p, ok := grpcpeer.FromContext(ctx)
	if !ok {
		return sender{}, errors.New("unidentified peer")
	}
	auth, _ := p.AuthInfo.(authInfo) // always known
	header, _ := metadata.FromIncomingContext(ctx)
	incarnation, err := incarnationOf(header)
	from := sender{auth.member, incarnation, clusterOf(header)}
	if err == nil {
		err = t.checkCluster(from.cluster)
	}
	if err != nil {
		return from, err
	}
	return from, t.incarnations.await(ctx, from)
}

func incarnationOf(header metadata.MD) (uint64, error) {
	values := header.Get(incarnationHeader)
	if len(values) != 1 {
		return 0, fmt.Errorf("the stream begins with %d incarnations, want one in header %s",
			len(values), incarnationHeader)
	}
	n, err := strconv.ParseUint(values[0], 10, 64)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("the stream begins with incarnation %.20q, want a number from 1", values[0])
	}
	return n, nil
}

// deliver delivers one frame. An error means that the sender violated the protocol, and ends the
// stream. A frame that cannot be decoded may be from a newer version: only that frame is
// dropped.
func (t *Transport) deliver(from sender, frame []byte) error {
	e, msg, err := wire.DecodeEnvelope(frame)
	if err != nil {
		t.counts.drop(dropForeign)
		t.refused("frame dropped", "member "+strconv.Quote(from.member), err)
		return nil
	}
	switch {
	case e.FromMember != from.member:
		err = fmt.Errorf("frame from member %q on a connection of %q", e.FromMember, from.member)
	case e.FromIncarnation != from.incarnation:
		err = fmt.Errorf("frame from incarnation %d on a stream of incarnation %d", e.FromIncarnation, from.incarnation)
	case e.ToMember != t.cfg.Self:
		err = fmt.Errorf("a frame is for member %q, want %q", e.ToMember, t.cfg.Self)
	default:
		if err = t.checkCluster(from.cluster); err == nil {
			err = t.incarnations.check(from)
		}
	}
	if err != nil {
		t.counts.drop(dropForeign)
		return err
	}
	t.counts.received.Add(1)
	t.cfg.Deliver(e.ToActor, msg, e)
	return nil
}

// incarnations checks senders' incarnations against gossip. A sender is rejected if gossip
// assigns its name to another incarnation.
type incarnations struct {
	known   func(member string) (address string, incarnation uint64, ok bool) // according to gossip
	timeout time.Duration                                                     // gossipWait, except in tests
}

const (
	// gossipWait is how long to wait for gossip to report a new incarnation: a few rounds. After
	// that, the sender is refused as unknown, so that it can introduce itself.
	gossipWait = time.Second
	gossipPoll = 10 * time.Millisecond // interval between checks
)

// await waits until gossip knows the sender's incarnation.
func (l incarnations) await(ctx context.Context, from sender) error {
	ctx, cancel := context.WithTimeout(ctx, l.timeout)
	defer cancel()
	for {
		_, latest, ok := l.known(from.member)
		if ok && latest >= from.incarnation {
			return l.check(from)
		}
		select {
		case <-time.After(gossipPoll):
		case <-ctx.Done():
			if !ok {
				return unknownError{fmt.Errorf("member %q is not known here", from.member)}
			}
			return unknownError{
				fmt.Errorf(
					"incarnation %d of member %q is not known here, only %d: does another member have the same name?",
					from.incarnation, from.member, latest,
				),
			}
		}
	}
}

// check rejects an incarnation that is over.
func (l incarnations) check(from sender) error {
	if _, latest, ok := l.known(from.member); ok && from.incarnation < latest {
		return overError{
			fmt.Errorf("incarnation %d of member %q is over, %d is known", from.incarnation, from.member, latest),
		}
	}
	return nil
}

// overError rejects a superseded incarnation; unknownError rejects one that gossip has not reported.
type overError struct{ error }
type unknownError struct{ error }

// rawCodec is a codec for encoded messages.
type rawCodec struct{}

func (rawCodec) Name() string { return "orrery" }

func (rawCodec) Marshal(v any) (mem.BufferSlice, error) {
	return mem.BufferSlice{mem.SliceBuffer(v.([]byte))}, nil
}

func (rawCodec) Unmarshal(data mem.BufferSlice, v any) error {
	*v.(*[]byte) = data.Materialize()
	return nil
}

// connCredentials passes the identity of a connection to gRPC.
type connCredentials struct{}

type authInfo struct{ member string }

func (authInfo) AuthType() string { return "orrery" }

func (connCredentials) ServerHandshake(c net.Conn) (net.Conn, credentials.AuthInfo, error) {
	return c, authInfo{c.(*conn).peer}, nil
}

func (connCredentials) ClientHandshake(
	_ context.Context, _ string, c net.Conn,
) (net.Conn, credentials.AuthInfo, error) {
	return c, authInfo{c.(*conn).peer}, nil
}

func (connCredentials) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "orrery"}
}
func (connCredentials) Clone() credentials.TransportCredentials { return connCredentials{} }
func (connCredentials) OverrideServerName(string) error         { return nil }
