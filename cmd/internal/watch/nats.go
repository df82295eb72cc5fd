//go:build !wasip1

package watch

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/orrery-scheduler/orrery"
)

// listenToNATS pulls messages from a durable consumer of the stream that has the subject.
func listenToNATS(ctx context.Context, s *subscription, o *orrery.OptionValues) error {
	conn, err := connectNATS(ctx, s, o)
	if err != nil {
		return err
	}
	defer conn.Close()
	consumer, err := natsConsumer(ctx, s, conn, o.Text("subject"))
	if err != nil {
		return err
	}
	s.listening()
	for ctx.Err() == nil {
		pull, cancel := context.WithTimeout(ctx, checkEvery)
		m, err := consumer.Next(jetstream.FetchContext(pull))
		cancel()
		if errors.Is(err, nats.ErrTimeout) || errors.Is(err, context.DeadlineExceeded) {
			_, err = consumer.Info(ctx)
		} else if err == nil {
			err = bookFromNATS(ctx, s, m)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

func bookFromNATS(ctx context.Context, s *subscription, m jetstream.Msg) error {
	stored, err := m.Metadata()
	if err != nil {
		return err
	}
	err = s.book(ctx, message{
		id:     fmt.Sprintf("%s:%d:%d", stored.Stream, stored.Sequence.Stream, stored.Timestamp.UnixNano()), // a stream that is created again counts from 1
		source: fmt.Sprintf("message %d of %s", stored.Sequence.Stream, m.Subject()),
		body:   m.Data(),
	}, m.InProgress)
	if err != nil {
		_ = m.Nak() // otherwise it comes again after AckWait
		return err
	}
	return m.Ack()
}

func connectNATS(ctx context.Context, s *subscription, o *orrery.OptionValues) (*nats.Conn, error) {
	d := &natsDialer{ctx: ctx, s: s}
	options := []nats.Option{
		nats.Name("orrery"), nats.NoReconnect(), nats.IgnoreDiscoveredServers(), nats.SkipHostLookup(), nats.Timeout(brokerTimeout), nats.SetCustomDialer(d),
		nats.UserInfo(o.Text("userName"), o.Text("password")), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}), // the default prints
	}
	servers, files := o.Servers("url"), s.readTLS(o, "tlsNoVerifyPeer")
	if o.Err() != nil {
		return nil, o.Err()
	}
	if files.IsSet() {
		config, err := files.Load()
		if err != nil {
			return nil, err
		}
		options = append(options, nats.Secure(config))
	}
	conn, err := nats.Connect(strings.Join(servers, ","), options...)
	if errors.Is(err, nats.ErrNoServers) && d.err != nil {
		err = d.err
	}
	return conn, err
}

// natsDialer remembers its last error, which the library does not return.
type natsDialer struct {
	ctx context.Context
	s   *subscription
	err error
}

func (d *natsDialer) Dial(_, address string) (conn net.Conn, err error) {
	conn, d.err = d.s.dial(d.ctx, address)
	return conn, d.err
}

// natsConsumer finds or creates the job's consumer. The server deletes one that is left unused.
func natsConsumer(ctx context.Context, s *subscription, conn *nats.Conn, subject string) (jetstream.Consumer, error) {
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(brokerTimeout))
	if err != nil {
		return nil, err
	}
	name, err := js.StreamNameBySubject(ctx, subject)
	if errors.Is(err, jetstream.ErrStreamNotFound) || errors.Is(err, nats.ErrNoResponders) {
		return nil, errors.New("no JetStream stream has this subject; create one, as NATS keeps no other messages")
	} else if err != nil {
		return nil, err
	}
	stream, err := js.Stream(ctx, name)
	if err != nil {
		return nil, err
	}
	config := jetstream.ConsumerConfig{
		Durable: s.group(subject), FilterSubject: subject, AckPolicy: jetstream.AckExplicitPolicy, AckWait: 3 * checkEvery, InactiveThreshold: orrery.BookingKept,
	}
	if consumer, err := stream.Consumer(ctx, config.Durable); !errors.Is(err, jetstream.ErrConsumerNotFound) {
		return consumer, err
	}
	if stream.CachedInfo().Config.Retention != jetstream.WorkQueuePolicy { // a work queue only holds unacknowledged messages
		config.DeliverPolicy, config.OptStartTime = jetstream.DeliverByStartTimePolicy, new(s.start().UTC())
	}
	return stream.CreateConsumer(ctx, config)
}
