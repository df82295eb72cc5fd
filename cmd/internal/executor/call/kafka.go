//go:build !wasip1

package call

import (
	"context"
	"errors"
	"hash/fnv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisorpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

var kafkaOptions, _ = orrery.ExecutorOptions(orrery.ExecutorKafka)

// kafkaMessage is a record for a topic.
type kafkaMessage struct {
	brokers []server
	record  kgo.Record
	options []kgo.Opt
	debug   bool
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
	return task.Plan{Timeout: timeout, Start: callFunc(m.send).start}, err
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

func (m *kafkaMessage) send(ctx context.Context, out *task.Output) error {
	err := m.produce(ctx, out)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		// Before Kafka 3.0, idempotent writes require a separate permission. The message has
		// not been sent yet.
		m.options = append(m.options, kgo.DisableIdempotentWrite())
		err = m.produce(ctx, out)
	}
	return err
}

// produce returns when all in-sync replicas have the message.
func (m *kafkaMessage) produce(ctx context.Context, out *task.Output) error {
	client, at, err := connectFirst(ctx, m.brokers, func(s server) (*kgo.Client, error) {
		return m.connect(ctx, s, out)
	})
	if err != nil {
		return err
	}
	defer client.Close()
	type end struct {
		record *kgo.Record
		err    error
	}
	ended := make(chan end, 1)
	record := m.record
	client.Produce(ctx, &record, func(r *kgo.Record, err error) { ended <- end{r, err} })
	var e end
	select {
	case e = <-ended:
	case <-ctx.Done(): // the library would keep waiting
		e.err = ctx.Err()
	}
	if e.err != nil {
		return stepFailed(e.err, "send to topic %s via %s", m.record.Topic, at.host)
	}
	out.Summarize("sent %d bytes to topic %s, partition %d, offset %d",
		len(m.record.Value), m.record.Topic, e.record.Partition, e.record.Offset)
	return nil
}

// connect connects to a seed broker, through which the client discovers the others.
func (m *kafkaMessage) connect(ctx context.Context, s server, out *task.Output) (*kgo.Client, error) {
	options := append([]kgo.Opt{kgo.SeedBrokers(s.host), kgo.WithContext(ctx)}, m.options...)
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
