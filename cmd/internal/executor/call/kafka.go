//go:build !wasip1

package call

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var kafkaOptions, _ = option.OfExecutor(option.ExecutorKafka)

// kafkaMessage is a record for a topic.
type kafkaMessage struct {
	brokers []server
	record  kgo.Record
	options []kgo.Opt
	debug   bool

	plain  bool         // without idempotence: the broker would store each copy
	writes atomic.Int32 // how often the record was written to a broker
}

func planKafka(run *orrerypb.RunAttempt, s *supervisorpb.Settings) (task.Plan, error) {
	o := kafkaOptions.Read(run.GetExecutorConfig())
	m := &kafkaMessage{
		brokers: parseServers(o.Servers("brokerAddress"), "9092"), debug: o.Switch("debug"),
		record: kgo.Record{Topic: o.Text("topic"), Value: []byte(o.Text("message"))},
		options: []kgo.Opt{
			kgo.ClientID("orrery"),
			kgo.DialTimeout(connectTimeout),
			kgo.AllowAutoTopicCreation(),
			kgo.RecordRetries(kafkaRetries),
			kgo.StopProducerOnDataLossDetected(), // or it sends the record again as a new one
			kgo.RecordPartitioner(kgo.StickyKeyPartitioner(kgo.SaramaCompatHasher(fnv32a))),
		},
	}
	if o.Has("key") {
		m.record.Key = []byte(o.Text("key"))
	}
	if o.Has("saslUsername") {
		m.options = append(m.options,
			kgo.SASL(saslMechanism(o.Word("saslMechanism"), o.Text("saslUsername"), o.Text("saslPassword"))))
	}
	timeout := timeoutOf(run, o)
	secure := o.Switch("tlsEnable")
	files := task.ReadTLS(o, "tlsInsecureSkipVerify", s)
	err := o.Err()
	if err == nil && secure {
		config, failed := files.Load()
		m.options = append(m.options, kgo.DialTLSConfig(config))
		err = failed
	}
	return task.Plan{Timeout: timeout, Start: callFunc(m.send).start, CallsBegin: true}, err
}

// kafkaRetries is how often the library retries temporary errors, such as a partition without a
// leader: for a few seconds.
const kafkaRetries = 5

// fnv32a selects the same partition for a key as Dkron's client, so that messages with the same
// key stay in order during a migration.
func fnv32a(key []byte) uint32 {
	h := fnv.New32a()
	_, _ = h.Write(key)
	return h.Sum32()
}

func saslMechanism(mechanism, user, password string) sasl.Mechanism {
	switch mechanism {
	case "sha256":
		return scram.Auth{User: user, Pass: password}.AsSha256Mechanism()
	case "sha512":
		return scram.Auth{User: user, Pass: password}.AsSha512Mechanism()
	}
	return plain.Auth{User: user, Pass: password}.AsMechanism()
}

// errNoProducerID means that the brokers do not support idempotent writes.
var errNoProducerID = errors.New("no producer id")

func (m *kafkaMessage) send(ctx context.Context, out *task.Output) error {
	err := m.connectAndProduce(ctx, out)
	// Before Kafka 3.0, idempotent writes require a separate permission.
	refused := errors.Is(err, kerr.ClusterAuthorizationFailed) && m.writes.Load() <= 1
	if refused || errors.Is(err, errNoProducerID) {
		m.plain = true
		m.writes.Store(0)
		m.options = append(m.options, kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
		err = m.connectAndProduce(ctx, out)
	}
	return err
}

// connectAndProduce returns when all in-sync replicas have the message.
func (m *kafkaMessage) connectAndProduce(ctx context.Context, out *task.Output) error {
	client, at, err := connectFirst(ctx, m.brokers, func(s server) (*kgo.Client, error) {
		return m.connect(ctx, s, out)
	})
	if err != nil {
		return err
	}
	defer client.Close()
	if err := out.Begin(); err != nil {
		return err
	}
	produce := m.produceIdempotent
	if m.plain {
		produce = m.producePlain
	}
	record, err := produce(ctx, client)
	if writes := m.writes.Load(); writes > 1 {
		out.Note(fmt.Sprintf("%sthe message was sent %d times, and is stored once at most", spool.Repeated, writes))
	}
	if err != nil {
		return stepFailed(err, "send to topic %s via %s", m.record.Topic, at.host)
	}
	out.Summarize("sent %d bytes to topic %s, partition %d, offset %d",
		len(m.record.Value), m.record.Topic, record.Partition, record.Offset)
	return nil
}

// produceIdempotent lets the library repeat the record, as the broker recognizes its copies.
func (m *kafkaMessage) produceIdempotent(ctx context.Context, client *kgo.Client) (*kgo.Record, error) {
	// Without an id, the library would repeat it all the same. After an error, it asks again.
	if id, _, err := client.ProducerID(ctx); err == nil && id < 0 {
		return nil, errNoProducerID
	}
	return m.produce(ctx, client)
}

// kafkaPause is the time between the tries of a plain write, which together outlast the election of a leader.
const kafkaPause = 500 * time.Millisecond

// producePlain repeats the record only if it was not written, or was refused before it was stored. Other temporary
// errors, even NOT_LEADER_OR_FOLLOWER, may come after that.
func (m *kafkaMessage) producePlain(ctx context.Context, client *kgo.Client) (*kgo.Record, error) {
	for retries := 0; ; retries++ {
		before := m.writes.Load()
		record, err := m.produce(ctx, client)
		temporary := kerr.IsRetriable(err) || errors.Is(err, kgo.ErrRecordRetries)
		mayBeStored := m.writes.Load() > before && !errors.Is(err, kerr.NotEnoughReplicas)
		switch {
		case mayBeStored && errors.Is(err, kgo.ErrRecordRetries):
			return nil, errors.New("the broker did not confirm the message, but may have stored it")
		case !temporary || mayBeStored || retries == kafkaRetries:
			return record, err
		}
		select {
		case <-time.After(kafkaPause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// produce hands the record to the library, and returns it as stored.
func (m *kafkaMessage) produce(ctx context.Context, client *kgo.Client) (*kgo.Record, error) {
	ended := make(chan error, 1)
	record := m.record
	client.Produce(ctx, &record, func(_ *kgo.Record, err error) { ended <- err })
	select {
	case err := <-ended:
		return &record, err
	case <-ctx.Done(): // the library would keep waiting
		return nil, ctx.Err()
	}
}

// OnBrokerWrite implements [kgo.HookBrokerWrite].
func (m *kafkaMessage) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, written int, _, _ time.Duration, _ error) {
	if key == kmsg.Produce.Int16() && written > 0 {
		m.writes.Add(1)
	}
}

// connect connects to a seed broker, through which the client discovers the others.
func (m *kafkaMessage) connect(ctx context.Context, s server, out *task.Output) (*kgo.Client, error) {
	options := append([]kgo.Opt{kgo.SeedBrokers(s.host), kgo.WithContext(ctx), kgo.WithHooks(m)}, m.options...)
	if m.debug {
		options = append(options, kgo.WithLogger(kgo.BasicLogger(logWriter{out}, kgo.LogLevelInfo, nil)))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	if err := client.Ping(ctx); err != nil {
		client.Close()
		return nil, err
	}
	return client, nil
}

// logWriter converts a library's log to our output lines.
type logWriter struct{ out *task.Output }

func (l logWriter) Write(p []byte) (int, error) {
	l.out.Note(task.OneLine(string(p)))
	return len(p), nil
}
