package executor_test

import (
	"crypto/tls"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// kafkaCluster starts a fake Kafka cluster.
func kafkaCluster(t *testing.T, options ...kfake.Opt) *kfake.Cluster {
	c, err := kfake.NewCluster(append([]kfake.Opt{kfake.NumBrokers(2), kfake.SeedTopics(10, "there")}, options...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestMessagesToKafka(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	away := networktest.Address(t)
	mute := silent(t)
	plain := kafkaCluster(t)
	at := plain.ListenAddrs()[0]
	login := kafkaCluster(t,
		kfake.EnableSASL(),
		kfake.Superuser("SCRAM-SHA-512", "bob", "hidden/1"),
		kfake.Superuser("PLAIN", "bob", "hidden/1"),
	)
	guarded := login.ListenAddrs()[0]
	web := httptest.NewTLSServer(nil) // for its certificate
	t.Cleanup(web.Close)
	secure := kafkaCluster(t, kfake.TLS(&tls.Config{Certificates: web.TLS.Certificates})).ListenAddrs()[0]
	for _, c := range []struct {
		name   string
		config map[string]string // topic has a default
		reason execution.Reason
		output string // prefix
	}{
		{
			"sent",
			map[string]string{"brokerAddress": at, "key": "a", "message": "hello"},
			"",
			"sent 5 bytes to topic there, partition 6, offset 0\n",
		},
		{
			"the second broker",
			map[string]string{"brokerAddress": away + ", " + at, "key": "a"},
			"",
			"sent 0 bytes to topic there, partition 6, offset 1\n",
		},
		{
			"no topic",
			map[string]string{"brokerAddress": at, "topic": "nowhere"},
			"exit",
			"send to topic nowhere via " + at + ": UNKNOWN_TOPIC_OR_PARTITION",
		},
		{"away", map[string]string{"brokerAddress": away}, "exit", "connect to " + away + ": connection refused\n"},
		{
			"silent",
			map[string]string{"brokerAddress": mute, "timeout": "200ms"},
			"timeout",
			"aborted after its timeout of 200ms: could not connect to " + mute + "\n",
		},
		{
			"logged in",
			map[string]string{
				"brokerAddress": guarded,
				"saslUsername":  "bob",
				"saslPassword":  "hidden/1",
				"saslMechanism": "sha512",
			},
			"",
			"sent 0 bytes",
		},
		{
			"logged in plainly",
			map[string]string{
				"brokerAddress": guarded,
				"saslUsername":  "bob",
				"saslPassword":  "hidden/1",
				"saslMechanism": "plain",
			},
			"",
			"sent 0 bytes",
		},
		{
			"another password",
			map[string]string{
				"brokerAddress": guarded,
				"saslUsername":  "bob",
				"saslPassword":  "hidden",
				"saslMechanism": "sha512",
			},
			"exit",
			"connect to " + guarded + ": ",
		},
		{
			"unverified",
			map[string]string{"brokerAddress": secure, "tlsEnable": "true", "tlsInsecureSkipVerify": "true"},
			"",
			"sent 0 bytes",
		},
		{
			"a stranger",
			map[string]string{"brokerAddress": secure, "tlsEnable": "true"},
			"exit",
			"connect to " + secure + ": ",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.config["topic"] == "" {
				c.config["topic"] = "there"
			}
			r := m.run(order(nextFence(), "kafka", c.config))
			if r.Reason != c.reason || !strings.HasPrefix(string(r.Output), c.output) ||
				strings.Contains(string(r.Output), "hidden") {
				t.Errorf("%+v: %q, want %q", r, r.Output, c.output)
			}
		})
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(at), kgo.ConsumeTopics("there"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	got := client.PollRecords(t.Context(), 1).Records()
	if len(got) != 1 || string(got[0].Key) != "a" || string(got[0].Value) != "hello" {
		t.Errorf("received %+v", got)
	}
}

// Errors of brokers are reported, and temporary ones are retried.
func TestKafkaErrors_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := newMember(t)
	for name, c := range map[string]struct {
		to     kmsg.Key
		code   int16
		times  int // 0: always
		ok     bool
		output string
	}{
		"no right to write once": {
			kmsg.InitProducerID, kerr.ClusterAuthorizationFailed.Code, 0, true, "sent 0 bytes to topic there",
		},
		"no right to write": {
			kmsg.Produce, kerr.TopicAuthorizationFailed.Code, 0, false, "TOPIC_AUTHORIZATION_FAILED",
		},
		"replicas away for a bit": {
			kmsg.Produce, kerr.NotEnoughReplicas.Code, 2, true, "sent 0 bytes to topic there",
		},
		"replicas away":              {kmsg.Produce, kerr.NotEnoughReplicas.Code, 0, false, "NOT_ENOUGH_REPLICAS"},
		"a message that is too long": {kmsg.Produce, kerr.MessageTooLarge.Code, 0, false, "MESSAGE_TOO_LARGE"},
	} {
		t.Run(name, func(t *testing.T) {
			cluster, answered := kafkaCluster(t), 0
			cluster.ControlKey(int16(c.to), func(request kmsg.Request) (kmsg.Response, error, bool) {
				answered++
				if c.times != 0 && answered > c.times {
					return nil, nil, false
				}
				cluster.KeepControl()
				return refusal(request, c.code), nil, true
			})
			r := m.run(order(nextFence(), "kafka", map[string]string{
				"brokerAddress": cluster.ListenAddrs()[0],
				"topic":         "there",
				"key":           "a",
			}))
			if r.Succeeded != c.ok || !strings.Contains(string(r.Output), c.output) {
				t.Errorf("%+v: %q, want %q", r, r.Output, c.output)
			}
		})
	}
}

// refusal answers a request with a code.
func refusal(request kmsg.Request, code int16) kmsg.Response {
	switch request := request.(type) {
	case *kmsg.InitProducerIDRequest:
		response := request.ResponseKind().(*kmsg.InitProducerIDResponse)
		response.ErrorCode = code
		return response
	case *kmsg.ProduceRequest:
		response := request.ResponseKind().(*kmsg.ProduceResponse)
		for _, topic := range request.Topics {
			answer := kmsg.NewProduceResponseTopic()
			answer.Topic = topic.Topic
			answer.TopicID = topic.TopicID
			for _, partition := range topic.Partitions {
				one := kmsg.NewProduceResponseTopicPartition()
				one.Partition = partition.Partition
				one.ErrorCode = code
				answer.Partitions = append(answer.Partitions, one)
			}
			response.Topics = append(response.Topics, answer)
		}
		return response
	}
	panic("no answer to " + strconv.Itoa(int(request.Key())))
}
