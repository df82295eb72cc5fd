package watch

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/rabbitmqtest"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestOnlyAnAutoDeleteQueueIsKept_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	url, _ := rabbitmqtest.Start(t)
	conn := must(amqp.Dial(url))
	defer conn.Close()
	channel := must(conn.Channel())
	// consumers returns -1 for a queue that is gone.
	consumers := func(queue string) int {
		c := must(conn.Channel())
		defer c.Close()
		q, err := c.QueueDeclarePassive(queue, false, false, false, false, nil)
		if err != nil {
			return -1
		}
		return q.Consumers
	}

	for queue, c := range map[string]struct {
		durable, autoDelete bool
		args                amqp.Table
	}{
		"plain":              {true, false, nil},
		"transient":          {false, false, nil},
		"quorum":             {true, false, amqp.Table{"x-queue-type": "quorum"}},
		"auto":               {true, true, nil},
		"auto and transient": {false, true, amqp.Table{"x-max-length": int32(100)}},
	} {
		must(channel.QueueDeclare(queue, c.durable, c.autoDelete, false, false, c.args))
		if got, err := isAutoDelete(conn, queue); got != c.autoDelete || err != nil {
			t.Errorf("%s: got %t, %v", queue, got, err)
		}
	}
	var refusal *amqp.Error
	if _, err := isAutoDelete(conn, "missing"); !errors.As(err, &refusal) || consumers("missing") != -1 {
		t.Errorf("a queue that does not exist: got %v, and %d consumers", err, consumers("missing"))
	}

	m := newMember(t)
	on := func(queue, url string) *orrerypb.WatchedTrigger {
		return m.trigger(option.ExecutorRabbitMQ, map[string]string{"url": url, "queue.name": queue})
	}
	auto := on("auto", url)
	m.Keep([]*orrerypb.WatchedTrigger{auto, on("plain", url)})
	eventually(t, "a consumer for a job that starts paused", func() bool { return consumers("auto") == 1 })
	for n := range 3 {
		must(0, channel.Publish("", "auto", true, false, amqp.Publishing{Body: fmt.Appendf(nil, `{"n": %d}`, n)}))
	}
	var got []string
	for range 3 {
		m.listen(auto)
		m.message(auto) // it is given back
		m.listen(auto)
		got = append(got, m.message(auto).Given.Values["n"])
		m.Ack(m.ref)
		eventually(t, "the end of the booking", func() bool { return len(m.subscriptions[m.ref].acked) == 0 })
	}
	if !slices.Equal(got, []string{"0", "1", "2"}) || consumers("auto") != 1 || consumers("plain") != 0 {
		t.Errorf("got %v; auto has %d consumers, and plain %d", got, consumers("auto"), consumers("plain"))
	}

	m.Close(m.ref)
	edited := on("auto", url+"?heartbeat=20")
	m.Keep([]*orrerypb.WatchedTrigger{edited})
	must(0, channel.Publish("", "auto", true, false, amqp.Publishing{Body: []byte(`{"n": 3}`)}))
	m.listen(edited)
	if m.message(edited).Given.Values["n"] != "3" {
		t.Error("an edit of the address loses the message")
	}
	m.Ack(m.ref)

	must(channel.QueueDelete("auto", false, false, false))
	if _, ended := m.next().(actors.ListenEnded); !ended {
		t.Error("the subscription outlives its queue")
	}
	must(channel.QueueDeclare("auto", true, true, false, false, nil))
	m.listen(edited)
	m.next()
	m.Close(m.ref)
	m.listeners.Wait()
	if consumers("auto") != 1 {
		t.Error("a queue that is declared again is not kept")
	}
	m.Keep(nil)
	eventually(t, "the end of the queue with its trigger", func() bool { return consumers("auto") == -1 })
}
