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

	"github.com/orrery-scheduler/orrery"
)

// listenToRabbitMQ consumes a queue. The server takes back what is not acknowledged when the connection ends.
func listenToRabbitMQ(ctx context.Context, s *subscription, o *orrery.OptionValues) error {
	conn, err := connectRabbitMQ(ctx, s, o)
	if err != nil {
		return err
	}
	defer func() { _ = conn.CloseDeadline(time.Now().Add(time.Second)) }()
	channel, err := conn.Channel()
	if err != nil {
		return err
	}
	closed := channel.NotifyClose(make(chan *amqp.Error, 1))
	hold := func() error {
		if len(closed) > 0 {
			return <-closed
		}
		return nil
	}
	if err := channel.Qos(1, 0, false); err != nil {
		return err
	}
	queue := o.Text("queue.name")
	deliveries, err := channel.Consume(queue, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	s.report(nil)
	for d := range deliveries { // until the connection ends, as it does after ctx
		if err := s.book(ctx, fromRabbitMQ(queue, d), hold); err != nil {
			return err
		}
		if d.Ack(false) != nil {
			break
		}
	}
	return cmp.Or(hold(), errors.New("the server has ended the subscription; the queue may have been deleted"))
}

// fromRabbitMQ names a message by its id and content. The id is the publisher's, and some use one for all events of an order.
func fromRabbitMQ(queue string, d amqp.Delivery) message {
	_, counted := d.Headers["x-delivery-count"] // by a quorum queue
	counted = counted && d.Redelivered
	if d.MessageId == "" { // a redelivery cannot be distinguished from a new message
		return message{id: queue + ":" + rand.Text(), source: "a message of " + queue, body: d.Body, counted: counted}
	}
	content := sha256.Sum256(fmt.Appendf(nil, "%q %q %s", d.RoutingKey, d.Type, d.Body))
	m := message{id: fmt.Sprintf("%s:%s:%.8x", queue, d.MessageId, content), source: "message " + d.MessageId + " of " + queue, body: d.Body, counted: counted}
	if d.Redelivered {
		m.formerID = queue + ":" + d.MessageId
	}
	return m
}

func connectRabbitMQ(ctx context.Context, s *subscription, o *orrery.OptionValues) (*amqp.Connection, error) {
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
