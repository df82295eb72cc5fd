//go:build !wasip1

package watch

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/orrery-scheduler/orrery/internal/option"
)

// listenToKafka consumes a topic in a consumer group. Only the offsets of booked records are committed.
func listenToKafka(ctx context.Context, s *subscription, o *option.Values) error {
	topic := o.Text("topic")
	connection, err := kafkaConnection(s, o)
	if err != nil {
		return err
	}
	if err := inheritOffsets(ctx, s, topic, connection); err != nil {
		return err
	}
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	health := &kafkaHealth{subscription: s, topic: topic}
	client, err := kgo.NewClient(slices.Concat(connection, kafkaGroup(s, topic), []kgo.Opt{kgo.WithContext(life)})...)
	if err != nil {
		return err
	}
	defer func() {
		time.AfterFunc(time.Second, end) // to commit and to leave the group
		// Close commits nothing if a heartbeat has just failed. If this fails too, the records come again,
		// with their keys.
		_ = client.CommitMarkedOffsets(life)
		client.Close()
	}()
	check := func() error { return health.check(ctx, client) }
	if err := check(); err != nil {
		return err
	}
	for err == nil {
		poll, cancel := context.WithTimeout(ctx, checkEvery)
		fetches := client.PollRecords(poll, 1)
		cancel()
		for _, r := range fetches.Records() {
			if err := s.book(ctx, message{
				// A topic that is created again counts from 0.
				id:     fmt.Sprintf("%s:%d:%d:%d", r.Topic, r.Partition, r.Offset, r.Timestamp.UnixMilli()),
				source: fmt.Sprintf("offset %d of %s, partition %d", r.Offset, r.Topic, r.Partition),
				body:   r.Value,
				stored: plausible(r.Timestamp),
			}, check); err != nil {
				return err
			}
			client.MarkCommitRecords(r)
		}
		err = fetches.Err()
		if errors.Is(err, context.DeadlineExceeded) || (err == nil && time.Since(health.checked) > checkEvery) {
			err = check()
		}
	}
	return err
}

// kafkaGroup returns the options with which a client consumes a topic.
func kafkaGroup(s *subscription, topic string) []kgo.Opt {
	return []kgo.Opt{
		kgo.ConsumeTopics(topic),
		kgo.ConsumerGroup(s.group(topic)),
		kgo.ConsumeResetOffset(kgo.NewOffset().AfterMilli(start(s.trigger.GetSinceNs()).UnixMilli())),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxBytes(1 << 20), // it books one at a time
		kgo.AutoCommitMarks(),
		kgo.AutoCommitInterval(time.Second),
		kgo.SessionTimeout(3 * checkEvery),
	}
}

// kafkaConnection returns the options with which a client reaches the brokers.
func kafkaConnection(s *subscription, o *option.Values) ([]kgo.Opt, error) {
	var secure *tls.Config
	options := []kgo.Opt{
		kgo.ClientID("orrery"),
		kgo.SeedBrokers(o.Servers("brokerAddress")...),
		kgo.RequestRetries(2),
		kgo.Dialer(func(ctx context.Context, _, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
			defer cancel()
			conn, err := s.Network.Dial(ctx, address)
			if err != nil || secure == nil {
				return conn, err
			}
			config := secure.Clone()
			config.ServerName, _, _ = net.SplitHostPort(address)
			return tls.Client(conn, config), nil
		}),
	}
	login := scram.Auth{User: o.Text("saslUsername"), Pass: o.Text("saslPassword")}
	switch o.Word("saslMechanism") {
	case "sha256":
		options = append(options, kgo.SASL(login.AsSha256Mechanism()))
	case "sha512":
		options = append(options, kgo.SASL(login.AsSha512Mechanism()))
	case "plain":
		options = append(options, kgo.SASL(plain.Auth{User: login.User, Pass: login.Pass}.AsMechanism()))
	}
	files, enabled := s.readTLS(o, "tlsInsecureSkipVerify"), o.Switch("tlsEnable")
	err := o.Err()
	if err == nil && enabled {
		secure, err = files.Load()
	}
	return options, err
}
