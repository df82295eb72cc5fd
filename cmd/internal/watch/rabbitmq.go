//go:build !wasip1

package watch

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

var errConsumerEnded = errors.New("the server has ended the subscription; the queue may have been deleted")

// listenToRabbitMQ consumes a queue.
func listenToRabbitMQ(ctx context.Context, s *subscription, o *option.Values) error {
	if s.keeper != nil {
		return s.keeper.serve(ctx, s, o)
	}
	return listenOnOwnConnection(ctx, s, o)
}

// listenOnOwnConnection consumes a queue until the subscription ends. The server then takes back what
// is not acknowledged.
func listenOnOwnConnection(ctx context.Context, s *subscription, o *option.Values) error {
	conn, err := connectRabbitMQ(ctx, s, o)
	if err != nil {
		return err
	}
	defer disconnect(conn)
	c, err := consume(conn, o.Text("queue.name"))
	if err != nil {
		return err
	}
	return c.serve(ctx, s)
}

func disconnect(conn *amqp.Connection) { _ = conn.CloseDeadline(time.Now().Add(time.Second)) }

// rabbitConsumer gets the messages of a queue, each after the one before is acknowledged or returned.
type rabbitConsumer struct {
	queue      string
	deliveries <-chan amqp.Delivery // closed when the consumer ends
	closed     <-chan *amqp.Error   // why the channel has ended
	held       *amqp.Delivery       // taken from deliveries, and not acknowledged
}

func consume(conn *amqp.Connection, queue string) (*rabbitConsumer, error) {
	channel, err := conn.Channel()
	if err != nil {
		return nil, err
	}
	c := &rabbitConsumer{queue: queue, closed: channel.NotifyClose(make(chan *amqp.Error, 1))}
	if err := channel.Qos(1, 0, false); err != nil {
		return nil, err
	}
	c.deliveries, err = channel.Consume(queue, "", false, false, false, false, nil)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// failure returns the error with which the channel has ended, once.
func (c *rabbitConsumer) failure() error {
	if len(c.closed) > 0 {
		return <-c.closed
	}
	return nil
}

// serve books messages until ctx ends or something fails. It never returns nil.
func (c *rabbitConsumer) serve(ctx context.Context, s *subscription) error {
	s.report(nil)
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case d, open := <-c.deliveries:
			if !open {
				return cmp.Or(c.failure(), errConsumerEnded)
			}
			c.held = &d
		}
		if err := s.book(ctx, s.withDoubt(c.queue, fromRabbitMQ(c.queue, *c.held)), c.failure); err != nil {
			return err
		}
		if c.held.Ack(false) != nil {
			return cmp.Or(c.failure(), errConsumerEnded)
		}
		c.held = nil
	}
}

// giveBack returns the message that is held or waits, if there is one, to its place in the queue. That restarts the
// server's consumer_timeout. After an error the consumer has ended.
func (c *rabbitConsumer) giveBack() error {
	if c.held == nil {
		select {
		case d, open := <-c.deliveries:
			if !open {
				return errConsumerEnded
			}
			c.held = &d
		default:
			return nil
		}
	}
	err := c.held.Reject(true)
	c.held = nil
	return err
}

// fromRabbitMQ names a message by its id and content. The id is the publisher's, and some use one for all events
// of an order.
func fromRabbitMQ(queue string, d amqp.Delivery) message {
	_, counted := d.Headers["x-delivery-count"] // by a quorum queue
	m := message{body: d.Body, counted: counted && d.Redelivered, stored: plausible(d.Timestamp), isNew: !d.Redelivered}
	if d.MessageId == "" { // a redelivery cannot be distinguished from a new message
		m.id, m.source = queue+":"+rand.Text(), "a message of "+queue
		return m
	}
	content := sha256.Sum256(fmt.Appendf(nil, "%q %q %s", d.RoutingKey, d.Type, d.Body))
	m.id = fmt.Sprintf("%s:%s:%.8x", queue, d.MessageId, content)
	m.source = "message " + d.MessageId + " of " + queue
	if d.Redelivered {
		m.formerID = queue + ":" + d.MessageId
	}
	return m
}

// withDoubt dates a message without a time before the restore, if it comes again before any new one has come: a queue
// puts what the former cluster had got at its head, where it stays while the job is paused. Members forget what they
// have got when they restart, so this ends after a week.
func (s *subscription) withDoubt(queue string, m message) message {
	type key struct {
		uid   uint64
		doubt int64
		queue string
	}
	k := key{s.trigger.GetUid(), s.trigger.GetDoubtUntilNs(), queue}
	restored := time.Unix(0, k.doubt)
	if time.Since(restored) > job.BookingKept {
		return m
	}
	if m.isNew {
		s.caughtUp.Store(k, true)
	}
	if _, caughtUp := s.caughtUp.Load(k); !caughtUp && m.stored.IsZero() {
		m.stored = restored
	}
	return m
}

func connectRabbitMQ(ctx context.Context, s *subscription, o *option.Values) (*amqp.Connection, error) {
	config := amqp.Config{Properties: amqp.NewConnectionProperties(), Dial: func(_, address string) (net.Conn, error) {
		conn, err := s.dial(ctx, address)
		if err == nil {
			err = conn.SetDeadline(time.Now().Add(brokerTimeout)) // for the handshake
		}
		return conn, err
	}}
	config.Properties.SetClientConnectionName("orrery: " + s.trigger.GetJob())
	address, files := o.URL("url"), s.readTLS(o, "tlsNoVerifyPeer")
	err := o.Err()
	if err == nil && files.IsSet() {
		config.TLSClientConfig, err = files.Load()
	}
	if err != nil {
		return nil, err
	}
	return amqp.DialConfig(address, config)
}
