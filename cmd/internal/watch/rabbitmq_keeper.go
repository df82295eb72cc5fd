//go:build !wasip1

package watch

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// What RabbitMQ answers to a declaration that differs from the queue. It names the first difference, in this order.
const (
	notDurablePhrase = "inequivalent arg 'durable'"
	autoDeletePhrase = "inequivalent arg 'auto_delete'"
)

// keeperRetry is how long a keeper waits after it has failed to connect. A queue that has no consumer yet
// is not deleted.
const keeperRetry = 30 * time.Second

// keeper keeps a consumer on an auto-delete queue for as long as the member has its trigger: RabbitMQ deletes such a
// queue with its last consumer. Subscriptions borrow that consumer. On any other queue, it has none.
//
// A consumer cannot decline messages, so the keeper returns the one that it gets, every checkEvery. That costs the
// message nothing: only classic queues can be auto-delete, and they count no returns.
type keeper struct {
	source *subscription   // for its connection; it delivers nothing
	ctx    context.Context // of its connection
	tried  chan struct{}   // closed after its first try to connect

	lock     chan struct{} // empty while the following are in use
	consumer *rabbitConsumer
	hangUp   func() // ends the consumer's connection
	needless bool   // the queue is not auto-delete, as far as the user may know
}

// Keep keeps the auto-delete queues of these triggers, also without a subscription, and no others. Call
// it before Listen.
func (s *Sources) Keep(triggers []*orrerypb.WatchedTrigger) {
	s.mu.Lock()
	defer s.mu.Unlock()
	former := s.keepers
	s.keepers = nil
	var added []*keeper
	for _, t := range triggers {
		if t.GetTrigger().GetKind() != option.ExecutorRabbitMQ {
			continue
		}
		if i := indexOfKeeper(former, t); i >= 0 {
			s.keepers = append(s.keepers, former[i])
			former = slices.Delete(former, i, i+1)
		} else if indexOfKeeper(s.keepers, t) < 0 {
			k := s.startKeeper(t)
			s.keepers = append(s.keepers, k)
			added = append(added, k)
		}
	}
	s.keeping.Go(func() {
		for _, k := range added { // after an edit of its credentials, it may be the same queue
			<-k.tried
		}
		for _, k := range former {
			k.source.cancel()
		}
	})
}

// keeperOf returns the keeper of a trigger, or nil. The caller holds mu.
func (s *Sources) keeperOf(t *orrerypb.WatchedTrigger) *keeper {
	if i := indexOfKeeper(s.keepers, t); i >= 0 {
		return s.keepers[i]
	}
	return nil
}

// indexOfKeeper finds the keeper that connects for the same job, and in the same way.
func indexOfKeeper(keepers []*keeper, t *orrerypb.WatchedTrigger) int {
	connection := func(t *orrerypb.WatchedTrigger) *orrerypb.WatchedTrigger {
		return &orrerypb.WatchedTrigger{
			Trigger:     t.GetTrigger(),
			Secrets:     t.GetSecrets(),
			Confinement: t.GetConfinement(),
		}
	}
	return slices.IndexFunc(keepers, func(k *keeper) bool {
		return k.source.trigger.GetUid() == t.GetUid() && proto.Equal(connection(k.source.trigger), connection(t))
	})
}

func (s *Sources) startKeeper(t *orrerypb.WatchedTrigger) *keeper {
	ctx, cancel := context.WithCancel(s.running)
	k := &keeper{
		source: &subscription{Config: s.cfg, trigger: t, cancel: cancel},
		ctx:    ctx,
		tried:  make(chan struct{}),
		lock:   make(chan struct{}, 1),
	}
	s.keeping.Go(k.run)
	return k
}

// run tends the consumer until the keeper ends. It starts with the lock. Its failures are left to the
// subscription to report.
func (k *keeper) run() {
	err := k.connect()
	close(k.tried)
	for k.ctx.Err() == nil {
		k.lock <- struct{}{}
		pause := checkEvery
		if err != nil {
			pause = keeperRetry
		}
		select {
		case <-k.ctx.Done():
		case <-time.After(pause):
		}
		<-k.lock
		k.giveBack()
		err = k.connect()
	}
	if k.consumer != nil {
		k.hangUp()
	}
}

// connect starts the consumer, if the queue needs one and has none.
func (k *keeper) connect() error {
	if k.consumer != nil || k.needless {
		return nil
	}
	source := *k.source
	o, err := source.options()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(k.ctx)
	conn, err := connectRabbitMQ(ctx, &source, o)
	if err != nil {
		cancel()
		return err
	}
	k.hangUp = func() {
		disconnect(conn)
		cancel()
	}
	queue := o.Text("queue.name")
	needed, err := isAutoDelete(conn, queue)
	if needed {
		k.consumer, err = consume(conn, queue)
	}
	if k.consumer == nil {
		k.needless = err == nil
		k.hangUp()
	}
	return err
}

// giveBack returns the consumer's message, and drops a consumer that has ended.
func (k *keeper) giveBack() {
	if k.consumer == nil {
		return
	}
	if k.consumer.giveBack() != nil {
		k.hangUp()
		k.consumer = nil
	}
}

// serve runs a subscription, on the keeper's consumer if the queue needs one. It never returns nil.
func (k *keeper) serve(ctx context.Context, s *subscription, o *option.Values) error {
	if err := await(ctx, k.lock, func() error { return nil }); err != nil {
		return err
	}
	defer func() { k.lock <- struct{}{} }()
	if err := k.connect(); err != nil {
		return err
	}
	if k.consumer == nil {
		err := listenOnOwnConnection(ctx, s, o)
		k.needless = ctx.Err() != nil // after a failure, it may be another queue
		return err
	}
	defer k.giveBack()
	return k.consumer.serve(ctx, s)
}

// isAutoDelete finds out whether a queue is auto-delete. AMQP has no such question, but the server refuses a
// declaration that differs from the queue, and says how. The answer is false if the user lacks the
// permission to declare.
func isAutoDelete(conn *amqp.Connection, queue string) (bool, error) {
	refusal, err := declare(conn, func(c *amqp.Channel) (amqp.Queue, error) {
		return c.QueueDeclarePassive(queue, false, false, false, false, nil)
	})
	if err != nil {
		return false, err
	}
	if refusal.Code == amqp.NotFound {
		return false, &refusal
	}
	for _, durable := range []bool{true, false} {
		refusal, err = declare(conn, func(c *amqp.Channel) (amqp.Queue, error) {
			// An invalid argument, so that a queue that was just deleted is not created.
			invalid := amqp.Table{amqp.QueueMessageTTLArg: int32(-1)}
			return c.QueueDeclare(queue, durable, false, false, false, invalid)
		})
		if !strings.Contains(refusal.Reason, notDurablePhrase) {
			break
		}
	}
	return strings.Contains(refusal.Reason, autoDeletePhrase), err
}

// declare makes a declaration on a new channel, as a refusal closes that. The refusal is zero if there is none.
func declare(
	conn *amqp.Connection, declaration func(*amqp.Channel) (amqp.Queue, error),
) (refusal amqp.Error, err error) {
	channel, err := conn.Channel()
	if err != nil {
		return refusal, err
	}
	defer channel.Close()
	_, err = declaration(channel)
	if answer := (*amqp.Error)(nil); errors.As(err, &answer) && answer.Server && answer.Code != amqp.ConnectionForced {
		return *answer, nil
	}
	return refusal, err
}
