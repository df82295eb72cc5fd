package executor_test

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/rabbitmqtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

func TestMessagesToRabbitMQ_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	url, _ := rabbitmqtest.Start(t)
	_, at, _ := strings.Cut(strings.TrimSuffix(url, "/"), "@")
	m, away := newMember(t), networktest.Address(t)
	conn, err := amqp.Dial(url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	channel, err := conn.Channel()
	if err != nil {
		t.Fatal(err)
	}
	full := amqp.Table{"x-max-length": 0, "x-overflow": "reject-publish"}
	for name, args := range map[string]amqp.Table{"there": nil, "full": full} {
		if _, err := channel.QueueDeclare(name, true, false, false, false, args); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name   string
		config map[string]string // url defaults to the server's
		reason execution.Reason
		output string // the whole output
	}{
		{
			"sent",
			map[string]string{"queue.name": "there", "message.body": "hello"},
			"",
			"sent 5 bytes to queue there at " + at,
		},
		{
			"base64",
			map[string]string{"queue.name": "there", "message.base64Body": "aGk="},
			"",
			"sent 2 bytes to queue there at " + at,
		},
		{
			"as Dkron calls the default exchange",
			map[string]string{"queue.name": "there", "exchange": "amq.default"},
			"",
			"sent 0 bytes to queue there at " + at,
		},
		{
			"a new queue",
			map[string]string{"queue.name": "made", "queue.create": "true", "queue.durable": "true"},
			"",
			"sent 0 bytes to queue made at " + at,
		},
		{
			"a queue that is there",
			map[string]string{"queue.name": "there", "queue.create": "true"},
			"",
			"sent 0 bytes to queue there at " + at,
		},
		{
			"a queue of another kind",
			map[string]string{"queue.name": "there", "queue.create": "true", "queue.durable": "false"},
			"exit",
			"create queue there at " + at + ": 406 PRECONDITION_FAILED - inequivalent arg 'durable' for queue 'there' in vhost '/': received 'false' but current is 'true'",
		},
		{
			"no queue",
			map[string]string{"queue.name": "nowhere"},
			"exit",
			"send to queue nowhere at " + at + ": no such queue; set queue.create: true to create it",
		},
		{
			"no exchange",
			map[string]string{"queue.name": "there", "exchange": "nowhere"},
			"exit",
			"send to exchange nowhere with key there at " + at + ": 404 NOT_FOUND - no exchange 'nowhere' in vhost '/'",
		},
		{
			"no binding",
			map[string]string{"queue.name": "x", "exchange": "amq.topic"},
			"exit",
			"send to exchange amq.topic with key x at " + at +
				": no queue is bound to this key; set mandatory: false to ignore this",
		},
		{
			"no binding, not mandatory",
			map[string]string{"queue.name": "x", "exchange": "amq.topic", "mandatory": "false"},
			"",
			"sent 0 bytes to exchange amq.topic with key x at " + at,
		},
		{
			"a full queue",
			map[string]string{"queue.name": "full"},
			"exit",
			"send to queue full at " + at + ": the server rejected the message; a queue may be full",
		},
		{
			"another password",
			map[string]string{"queue.name": "there", "url": "amqp://guest:hidden@" + at + "/"},
			"exit",
			"connect to " + at + ": 403 username or password not allowed",
		},
		{
			"another virtual host",
			map[string]string{"queue.name": "there", "url": url + "shop"},
			"exit",
			"connect to " + at + ": 530 NOT_ALLOWED - vhost shop not found",
		},
		{
			"away",
			map[string]string{"queue.name": "there", "url": "amqp://me:hidden@" + away},
			"exit",
			"connect to " + away + ": connection refused",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.config["url"] == "" {
				c.config["url"] = url
			}
			r := m.run(order(nextFence(), "rabbitmq", c.config))
			if r.Reason != c.reason || string(r.Output) != c.output+"\n" {
				t.Errorf("%+v: %q, want %q", r, r.Output, c.output)
			}
		})
	}
	for _, want := range []string{"hello", "hi", "", ""} {
		got, ok, err := channel.Get("there", true)
		if !ok || err != nil || string(got.Body) != want || got.ContentType != "text/plain" ||
			!strings.HasPrefix(got.MessageId, "backup/2026-03-01T02:00:00Z/") {
			t.Errorf("received %q, %v, %+v, want %q", got.Body, err, got, want)
		}
	}
}

// newRabbitMQ fakes RabbitMQ 4.3 and later, which closes the connection of a client that creates a
// queue that is neither durable nor exclusive. It implements as much of AMQP 0-9-1 as a job needs, and
// accepts every message.
type newRabbitMQ struct {
	mu     sync.Mutex
	queues map[string]bool // whether they are durable
}

func (s *newRabbitMQ) listen(t *testing.T) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go s.serve(conn)
		}
	}()
	return l.Addr().String()
}

// amqpMethod is an AMQP method: its class and its number.
type amqpMethod [2]uint16

func short(text string) string { return string(rune(len(text))) + text }

func (s *newRabbitMQ) serve(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	say := func(channel uint16, w amqpMethod, args string) {
		frame := binary.BigEndian.AppendUint16([]byte{1}, channel)
		frame = binary.BigEndian.AppendUint32(frame, uint32(4+len(args)))
		frame = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(frame, w[0]), w[1])
		_, _ = conn.Write(append(append(frame, args...), 0xCE))
	}
	if _, err := io.ReadFull(in, make([]byte, len("AMQP\x00\x00\x09\x01"))); err != nil {
		return
	}
	say(0, amqpMethod{10, 10}, "\x00\x09"+"\x00\x00\x00\x00"+"\x00\x00\x00\x05PLAIN"+"\x00\x00\x00\x05en_US")
	for {
		head := make([]byte, 7)
		if _, err := io.ReadFull(in, head); err != nil {
			return
		}
		body := make([]byte, binary.BigEndian.Uint32(head[3:])+1)
		if _, err := io.ReadFull(in, body); err != nil {
			return
		}
		channel := binary.BigEndian.Uint16(head[1:])
		if head[0] != 1 {
			continue // the content of a message
		}
		switch w := (amqpMethod{binary.BigEndian.Uint16(body), binary.BigEndian.Uint16(body[2:])}); w {
		case amqpMethod{10, 11}:
			say(0, amqpMethod{10, 30}, "\x00\x00"+"\x00\x00\x00\x00"+"\x00\x00")
		case amqpMethod{10, 40}:
			say(0, amqpMethod{10, 41}, "\x00")
		case amqpMethod{10, 50}:
			say(0, amqpMethod{10, 51}, "")
			return
		case amqpMethod{10, 51}:
			return
		case amqpMethod{20, 10}:
			say(channel, amqpMethod{20, 11}, "\x00\x00\x00\x00")
		case amqpMethod{85, 10}:
			say(channel, amqpMethod{85, 11}, "")
		case amqpMethod{60, 40}:
			say(channel, amqpMethod{60, 80}, "\x00\x00\x00\x00\x00\x00\x00\x01\x00")
		case amqpMethod{50, 10}:
			name, rest := string(body[7:7+body[6]]), body[7+body[6]:]
			durable, exclusive := rest[0]&2 != 0, rest[0]&4 != 0
			s.mu.Lock()
			is, there := s.queues[name]
			if !there && (durable || exclusive) {
				s.queues[name] = durable
			}
			s.mu.Unlock()
			switch {
			case there && is != durable:
				say(
					channel,
					amqpMethod{20, 40},
					"\x01\x96"+short("PRECONDITION_FAILED - inequivalent arg 'durable'")+"\x00\x32\x00\x0a",
				)
			case !there && !durable && !exclusive:
				say(
					0,
					amqpMethod{10, 50},
					"\x02\x1d"+short("INTERNAL_ERROR - Feature `transient_nonexcl_queues` is deprecated.\nBy default, this feature is not permitted anymore.")+"\x00\x32\x00\x0a",
				)
			default:
				say(channel, amqpMethod{50, 11}, short(name)+"\x00\x00\x00\x00\x00\x00\x00\x00")
			}
		}
	}
}

// A job that does not set queue.durable gets the kind of queue that the server allows.
func TestRabbitMQTakesOnlyDurableQueues(t *testing.T) {
	t.Parallel()
	server := &newRabbitMQ{queues: map[string]bool{}}
	at := server.listen(t)
	m := newMember(t)
	for _, c := range []struct{ name, durable, output string }{
		{"made", "", "sent 2 bytes to queue made at " + at},
		{"made", "", "sent 2 bytes to queue made at " + at}, // it is there now
		{"made", "true", "sent 2 bytes to queue made at " + at},
		{
			"other",
			"false",
			"create queue other at " + at +
				": this server only accepts durable or exclusive queues; set queue.durable: true",
		},
	} {
		config := map[string]string{
			"url":          "amqp://guest:guest@" + at + "/",
			"queue.name":   c.name,
			"queue.create": "true",
			"message.body": "hi",
		}
		if c.durable != "" {
			config["queue.durable"] = c.durable
		}
		r := m.run(order(nextFence(), "rabbitmq", config))
		if !bytes.Equal(r.Output, []byte(c.output+"\n")) || r.Succeeded != strings.HasPrefix(c.output, "sent") {
			t.Errorf("%s, durable %q: %+v: %q, want %q", c.name, c.durable, r, r.Output, c.output)
		}
	}
}
