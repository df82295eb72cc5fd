//go:build !wasip1

package watch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// listenToNATS pulls messages from a durable consumer in each stream that has the subject.
func listenToNATS(ctx context.Context, s *subscription, o *option.Values) error {
	conn, err := connectNATS(ctx, s, o)
	if err != nil {
		return err
	}
	defer conn.Close()
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(brokerTimeout))
	if err != nil {
		return err
	}
	l := &natsListener{
		subscription: s,
		js:           js,
		subject:      o.Text("subject"),
		reading:      map[string]bool{},
		lock:         make(chan struct{}, 1),
	}
	l.unmarked = map[string]jetstream.ConsumerConfig{}
	l.lock <- struct{}{}
	defer l.readers.Wait()
	ctx, l.end = context.WithCancelCause(ctx)
	defer l.end(nil)
	tick := time.NewTicker(checkEvery)
	defer tick.Stop()
	for {
		if err := l.readNewStreams(ctx); err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
			l.showLife(ctx)
		}
	}
}

// natsListener is a subscription to a subject. It has a goroutine for each stream, and ends when any of them fails.
type natsListener struct {
	*subscription
	js      jetstream.JetStream
	subject string
	reading map[string]bool // by stream
	readers sync.WaitGroup
	lock    chan struct{} // empty while a reader's message is with the Watcher
	end     context.CancelCauseFunc

	unmarked map[string]jetstream.ConsumerConfig // by stream: the consumers without natsReadsAll
	queues   []jetstream.Stream                  // the work queues that it reads
}

// readNewStreams begins to read the streams that have the subject and are not read yet. One that cannot be read does
// not stop the others.
func (l *natsListener) readNewStreams(ctx context.Context) error {
	names, err := natsStreams(ctx, l.js, l.subject)
	if err != nil {
		return err
	}
	notBefore := sync.OnceValue(func() time.Time { return l.readSince(ctx, names) })
	var problem error
	var readers []func()
	for _, name := range names {
		if l.reading[name] {
			continue
		}
		stream, err := l.js.Stream(ctx, name)
		var consumer jetstream.Consumer
		var past natsPast
		if err == nil {
			consumer, past, err = l.consumer(ctx, stream, notBefore())
		}
		problem = cmp.Or(problem, err)
		if err == nil {
			l.reading[name] = true
			if config := consumer.CachedInfo().Config; config.Description == "" {
				l.unmarked[name] = config
			}
			if isWorkQueue(stream) {
				l.queues = append(l.queues, stream)
			}
			readers = append(readers, func() { l.end(l.read(ctx, consumer, past, isWorkQueue(stream))) })
		}
	}
	if len(l.reading) == 0 {
		return problem
	}
	if problem == nil {
		l.markReadsAll(ctx)
	}
	l.report(problem)
	for _, read := range readers {
		l.readers.Go(read)
	}
	return nil
}

// read books the messages of one stream. Those of a work queue run however old they are: no other consumer
// would get them.
func (l *natsListener) read(ctx context.Context, consumer jetstream.Consumer, past natsPast, workQueue bool) error {
	var filteredUntil time.Time // older messages are only there because the consumer began early, for a former subject
	if !workQueue && l.trigger.GetFormer() != nil {
		filteredUntil = consumer.CachedInfo().Created
	}
	for ctx.Err() == nil {
		pull, cancel := context.WithTimeout(ctx, checkEvery)
		m, err := consumer.Next(jetstream.FetchContext(pull))
		cancel()
		if errors.Is(err, nats.ErrTimeout) || errors.Is(err, context.DeadlineExceeded) {
			_, err = consumer.Info(ctx)
		} else if err == nil {
			err = l.take(ctx, m, past, filteredUntil)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// take books a message and acknowledges it.
func (l *natsListener) take(ctx context.Context, m jetstream.Msg, past natsPast, filteredUntil time.Time) error {
	stored, err := m.Metadata()
	if err != nil {
		return err
	}
	if stored.Timestamp.Before(filteredUntil) && stored.Timestamp.Before(actors.WatchedSince(l.trigger, m.Subject())) {
		return m.Ack()
	}
	booked, isNew := past.judge(m.Subject(), stored.Sequence.Stream, stored.Timestamp)
	if booked {
		return m.Ack()
	}
	if err = await(ctx, l.lock, m.InProgress); err == nil {
		err = l.book(ctx, message{
			// A stream that is created again counts from 1.
			id:     fmt.Sprintf("%s:%d:%d", stored.Stream, stored.Sequence.Stream, stored.Timestamp.UnixNano()),
			source: fmt.Sprintf("message %d of %s", stored.Sequence.Stream, m.Subject()),
			body:   m.Data(),
			stored: stored.Timestamp,
			isNew:  isNew,
		}, m.InProgress)
	}
	if err != nil {
		l.giveBack(m)
		return err // with the lock, so that no other message gets its Ack
	}
	l.lock <- struct{}{}
	return m.Ack()
}

// giveBack makes the server deliver a message again; if that fails, it does so after AckWait. Unlike m.Nak, it waits
// for the server, which could otherwise give the next subscription a later message first.
func (l *natsListener) giveBack(m jetstream.Msg) {
	_, _ = l.js.Conn().Request(m.Reply(), []byte("-NAK"), time.Second)
}

func connectNATS(ctx context.Context, s *subscription, o *option.Values) (*nats.Conn, error) {
	d := &natsDialer{ctx: ctx, s: s}
	options := []nats.Option{
		nats.Name("orrery"),
		nats.NoReconnect(),
		nats.IgnoreDiscoveredServers(),
		nats.SkipHostLookup(),
		nats.Timeout(brokerTimeout),
		nats.SetCustomDialer(d),
		nats.UserInfo(o.Text("userName"), o.Text("password")),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}), // the default prints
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
