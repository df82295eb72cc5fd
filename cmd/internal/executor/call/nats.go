//go:build !wasip1

package call

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var natsOptions, _ = option.OfExecutor(option.ExecutorNATS)

// natsMessage is a message for a subject. It has its own connection.
type natsMessage struct {
	servers        []server
	subject        string
	body           []byte
	jetStream      bool   // wait until a stream has stored it
	mandatory      bool   // fail unless a stream or a subscriber gets it
	id             string // lets a stream recognize duplicates
	user, password string
	tls            *tls.Config // nil: as the address says
	debug          bool
}

func planNATS(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	o := natsOptions.Read(run.GetExecutorConfig())
	m := &natsMessage{
		servers: parseServers(o.Servers("url"), "4222"), subject: o.Text("subject"), body: []byte(o.Text("message")),
		jetStream: o.Switch("jetStream"), mandatory: o.Switch("mandatory"), id: task.MessageID(run),
		user: o.Text("userName"), password: o.Text("password"), debug: o.Switch("debug"),
	}
	timeout, files := timeoutOf(run, o), task.ReadTLS(o, "tlsNoVerifyPeer", s)
	err := o.Err()
	if err == nil && files.IsSet() {
		m.tls, err = files.Load()
	}
	return task.Plan{Timeout: timeout, Start: callFunc(m.send).start, CallsBegin: true}, err
}

func (m *natsMessage) send(ctx context.Context, out *task.Output) error {
	conn, at, err := connectFirst(ctx, m.servers, func(s server) (*nats.Conn, error) { return m.connect(ctx, s) })
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := out.Begin(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 24*time.Hour) // required by the library; the attempt ends earlier
	defer cancel()
	if m.debug {
		out.Note(fmt.Sprintf("connected to %s: version %s, cluster %q",
			at.host, conn.ConnectedServerVersion(), conn.ConnectedClusterName()))
	}
	if m.jetStream {
		return m.store(ctx, conn, at, out)
	}
	if err := m.publish(ctx, conn); err != nil {
		return stepFailed(trimNATSPrefix(err), "send to %s at %s", m.subject, at.host)
	}
	out.Summarize("sent %d bytes to %s at %s", len(m.body), m.subject, at.host)
	return nil
}

// publish returns once the server has taken the message. The server answers in order, so its complaints arrive before the
// answer to the flush. It reports a subject without listeners only to a message that has a reply subject.
func (m *natsMessage) publish(ctx context.Context, conn *nats.Conn) (err error) {
	message := &nats.Msg{Subject: m.subject, Data: m.body}
	var replies *nats.Subscription
	if m.mandatory {
		message.Reply = conn.NewInbox()
		if replies, err = conn.SubscribeSync(message.Reply); err != nil {
			return err
		}
	}
	if err := conn.PublishMsg(message); err != nil {
		return err
	}
	if err := cmp.Or(conn.FlushWithContext(ctx), conn.LastError()); err != nil || replies == nil {
		return err
	}
	if _, err := replies.NextMsg(0); errors.Is(err, nats.ErrNoResponders) {
		return errors.New("the subject has neither a stream nor a subscriber; set mandatory: false to ignore this")
	}
	return nil
}

// store waits until a stream has stored the message.
func (m *natsMessage) store(ctx context.Context, conn *nats.Conn, at server, out *task.Output) error {
	var ack *jetstream.PubAck
	js, err := jetstream.New(conn)
	if err == nil {
		ack, err = js.PublishMsg(ctx, &nats.Msg{Subject: m.subject, Data: m.body}, jetstream.WithMsgID(m.id))
	}
	switch {
	case errors.Is(err, jetstream.ErrNoStreamResponse):
		err = errors.New("no stream has this subject")
	case err == nil && ack.Duplicate:
		out.Summarize("stream %s at %s already has the message, at sequence %d", ack.Stream, at.host, ack.Sequence)
		return nil
	}
	if err != nil {
		return stepFailed(trimNATSPrefix(err), "store to %s at %s", m.subject, at.host)
	}
	out.Summarize("stored %d bytes to %s in stream %s at %s, sequence %d",
		len(m.body), m.subject, ack.Stream, at.host, ack.Sequence)
	return nil
}

func (m *natsMessage) connect(ctx context.Context, s server) (*nats.Conn, error) {
	var refused error // the library does not return it
	options := []nats.Option{
		nats.Name("orrery"), nats.NoReconnect(), nats.IgnoreDiscoveredServers(), nats.Timeout(connectTimeout),
		nats.SetCustomDialer(dialer(func(network, address string) (conn net.Conn, err error) {
			conn, refused = dialServer(ctx, network, address)
			return conn, refused
		})),
	}
	if m.user != "" || m.password != "" {
		options = append(options, nats.UserInfo(m.user, m.password))
	}
	if m.tls != nil {
		options = append(options, nats.Secure(m.tls))
	}
	conn, err := nats.Connect(s.address, options...)
	if errors.Is(err, nats.ErrNoServers) && refused != nil {
		err = refused
	}
	return conn, trimNATSPrefix(err)
}

// natsPhrase begins each error of the NATS client, also a wrapped one.
const natsPhrase = "nats: "

// trimNATSPrefix removes the library's repeated prefix from an error.
func trimNATSPrefix(err error) error {
	if err == nil || !strings.Contains(err.Error(), natsPhrase) {
		return err
	}
	return errors.New(strings.ReplaceAll(err.Error(), natsPhrase, ""))
}

// dialer adapts a function to the library's interface.
type dialer func(network, address string) (net.Conn, error)

func (d dialer) Dial(network, address string) (net.Conn, error) { return d(network, address) }
