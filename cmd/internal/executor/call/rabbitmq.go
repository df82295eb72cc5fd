//go:build !wasip1

package call

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var rabbitMQOptions, _ = option.OfExecutor(option.ExecutorRabbitMQ)

// rabbitMQMessage is a message to a queue or an exchange.
type rabbitMQMessage struct {
	at        server
	exchange  string // "": the default exchange, which routes by queue name
	queue     queue
	mandatory bool // fail unless a queue accepts it
	message   amqp.Publishing
	config    amqp.Config
	debug     bool
}

type queue struct {
	name                                   string
	create, durable, autoDelete, exclusive bool

	durableUnset bool // the job does not set queue.durable
}

func planRabbitMQ(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	o := rabbitMQOptions.Read(run.GetExecutorConfig())
	m := &rabbitMQMessage{
		exchange: o.Text("exchange"), mandatory: o.Switch("mandatory"), debug: o.Switch("debug"),
		queue: queue{
			name:         o.Text("queue.name"),
			create:       o.Switch("queue.create"),
			durable:      o.Switch("queue.durable"),
			autoDelete:   o.Switch("queue.auto_delete"),
			exclusive:    o.Switch("queue.exclusive"),
			durableUnset: !o.Has("queue.durable"),
		},
		message: amqp.Publishing{
			ContentType: o.Text("message.content_type"), DeliveryMode: uint8(o.Number("message.delivery_mode")),
			MessageId: o.Text("message.messageId"), Body: o.Bytes("message.base64Body"),
		},
	}
	if m.exchange == "amq.default" { // only the management page uses this name
		m.exchange = ""
	}
	if m.message.Body == nil {
		m.message.Body = []byte(o.Text("message.body"))
	}
	if m.message.MessageId == "" {
		m.message.MessageId = task.MessageID(run)
	}
	address, port := o.URL("url"), "5672"
	if strings.HasPrefix(strings.ToLower(address), "amqps:") {
		port = "5671"
	}
	m.at = parseServers([]string{address}, port)[0]
	m.config.Properties = amqp.NewConnectionProperties()
	m.config.Properties.SetClientConnectionName("orrery: " + run.GetJob())
	timeout, files := timeoutOf(run, o), task.ReadTLS(o, "tlsNoVerifyPeer", s)
	err := o.Err()
	if err == nil && files.IsSet() {
		m.config.TLSClientConfig, err = files.Load()
	}
	return task.Plan{Timeout: timeout, Start: callFunc(m.send).start, CallsBegin: true}, err
}

func (m *rabbitMQMessage) send(ctx context.Context, out *task.Output) error {
	m.config.Dial = func(network, address string) (net.Conn, error) {
		conn, err := dialServer(ctx, network, address)
		if err == nil {
			err = conn.SetDeadline(time.Now().Add(connectTimeout)) // for the handshake
		}
		return conn, err
	}
	conn, channel, err := m.open(out)
	if err != nil {
		return err
	}
	if err := out.Begin(); err != nil {
		closeSoon(conn)
		return err
	}
	if m.queue.create {
		err := m.queue.declare(channel)
		if refused, ok := errors.AsType[*amqp.Error](err); ok && refused.Code == amqp.PreconditionFailed && m.queue.durableUnset {
			closeSoon(conn) // the refusal has closed the channel
			if conn, channel, err = m.open(out); err != nil {
				return err
			}
			m.queue.durable = false
			if m.queue.declare(channel) != nil { // the queue differs in another way
				err = refused
			}
		}
		if err != nil {
			closeSoon(conn)
			return stepFailed(m.queue.declareError(err), "create queue %s at %s", m.queue.name, m.at.host)
		}
	}
	defer closeSoon(conn) // the message has already been sent
	if err := m.publish(ctx, conn, channel); err != nil {
		return err
	}
	out.Summarize("sent %d bytes to %s", len(m.message.Body), m.destination())
	return nil
}

// open returns a channel that confirms messages, and its connection.
func (m *rabbitMQMessage) open(out *task.Output) (*amqp.Connection, *amqp.Channel, error) {
	conn, err := amqp.DialConfig(m.at.address, m.config)
	if err != nil {
		return nil, nil, stepFailed(amqpError(err), "connect to %s", m.at.host)
	}
	if m.debug {
		out.Note(fmt.Sprintf("connected to %s: %v %v, virtual host %s",
			m.at.host, conn.Properties["product"], conn.Properties["version"], conn.Config.Vhost))
	}
	channel, err := conn.Channel()
	if err == nil {
		err = channel.Confirm(false)
	}
	if err != nil {
		closeSoon(conn)
		return nil, nil, stepFailed(amqpError(err), "open a channel to %s", m.at.host)
	}
	return conn, channel, nil
}

func closeSoon(conn *amqp.Connection) { _ = conn.CloseDeadline(time.Now().Add(time.Second)) }

// declare creates the queue, or verifies that an equivalent one exists.
func (q queue) declare(channel *amqp.Channel) error {
	_, err := channel.QueueDeclare(q.name, q.durable, q.autoDelete, q.exclusive, false, nil)
	return err
}

// transientPhrase is the deprecated feature that RabbitMQ names when it refuses a queue that is not durable.
const transientPhrase = "transient_nonexcl_queues"

// declareError returns a server's refusal to create the queue, with a fix if it needs to be durable.
func (q queue) declareError(err error) error {
	if e := (*amqp.Error)(nil); errors.As(err, &e) && strings.Contains(e.Reason, transientPhrase) {
		return errors.New("this server only accepts durable or exclusive queues; set queue.durable: true")
	}
	return amqpError(err)
}

// publish returns when the server has confirmed or refused the message.
func (m *rabbitMQMessage) publish(ctx context.Context, conn *amqp.Connection, channel *amqp.Channel) error {
	// The library blocks on full channels, so these are large enough.
	blocked := conn.NotifyBlocked(make(chan amqp.Blocking, 16))
	returned := channel.NotifyReturn(make(chan amqp.Return, 1))
	closed := channel.NotifyClose(make(chan *amqp.Error, 1))
	step := "send to " + m.destination()
	confirmed, err := channel.PublishWithDeferredConfirm(m.exchange, m.queue.name, m.mandatory, false, m.message)
	if err != nil {
		return stepFailed(amqpError(err), "%s", step)
	}
	for waiting := true; waiting; {
		select {
		case <-confirmed.Done():
			waiting = false
		case b := <-blocked:
			step = "send to " + m.destination()
			if b.Active {
				step += ", which is blocking publishers: " + b.Reason
			}
		case <-ctx.Done():
			return stepFailed(ctx.Err(), "%s", step)
		}
	}
	// A returned message arrives before its confirmation.
	select {
	case e, ok := <-closed:
		if ok {
			return stepFailed(amqpError(e), "%s", step)
		}
	default:
	}
	select {
	case r, ok := <-returned:
		if ok {
			return stepFailed(m.returnError(r), "%s", step)
		}
	default:
	}
	if !confirmed.Acked() {
		return stepFailed(errors.New("the server rejected the message; a queue may be full"), "%s", step)
	}
	return nil
}

func (m *rabbitMQMessage) destination() string {
	if m.exchange != "" {
		return fmt.Sprintf("exchange %s with key %s at %s", m.exchange, m.queue.name, m.at.host)
	}
	return fmt.Sprintf("queue %s at %s", m.queue.name, m.at.host)
}

// returnError explains what to do about a returned message.
func (m *rabbitMQMessage) returnError(r amqp.Return) error {
	switch {
	case r.ReplyCode != amqp.NoRoute:
		return fmt.Errorf("the message was returned: %d %s", r.ReplyCode, r.ReplyText)
	case m.exchange == "":
		return errors.New("no such queue; set queue.create: true to create it")
	}
	return errors.New("no queue is bound to this key; set mandatory: false to ignore this")
}

// amqpError returns a server's error without the library's wrapping.
func amqpError(err error) error {
	if e := (*amqp.Error)(nil); errors.As(err, &e) {
		return fmt.Errorf("%d %s", e.Code, e.Reason)
	}
	return err
}
