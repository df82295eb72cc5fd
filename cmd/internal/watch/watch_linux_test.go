package watch

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/rabbitmqtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// within is generous, for a busy machine.
const within = 3 * time.Minute

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(within); !done(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("timed out waiting for ", what)
		}
	}
}

// member stands in for a Watcher.
type member struct {
	*Sources
	t       *testing.T
	answers chan any
	ref     uint64
	cluster string
}

func newMember(t *testing.T) *member {
	m := &member{t: t, answers: make(chan any, 1000), cluster: "c"}
	m.Sources = New(Config{
		Dir:     t.TempDir(),
		Network: network.System(),
		Vault:   vault.New(make([]byte, 32)),
		Cluster: func() string { return m.cluster },
		Deliver: func(msg any) { m.answers <- msg },
	})
	t.Cleanup(m.Stop)
	return m
}

// listen replaces the subscription.
func (m *member) listen(trigger *orrerypb.WatchedTrigger) {
	m.Close(m.ref)
	m.listeners.Wait()
	for len(m.answers) > 0 {
		<-m.answers
	}
	m.ref++
	m.Listen(m.ref, trigger)
}

func (m *member) next() any {
	m.t.Helper()
	select {
	case answer := <-m.answers:
		return answer
	case <-time.After(within):
		m.t.Fatal("no answer")
		return nil
	}
}

// message returns the next message, and subscribes again as often as it takes.
func (m *member) message(trigger *orrerypb.WatchedTrigger) (arrived actors.MessageArrived) {
	m.t.Helper()
	eventually(m.t, "a message", func() (ok bool) {
		answer := m.next()
		if ended, is := answer.(actors.ListenEnded); is {
			m.t.Log(ended.Err)
			m.listen(trigger)
		}
		arrived, ok = answer.(actors.MessageArrived)
		return ok
	})
	return arrived
}

func (m *member) trigger(kind string, options map[string]string) *orrerypb.WatchedTrigger {
	return &orrerypb.WatchedTrigger{
		Job:     "load.é",
		Uid:     1,
		Trigger: &orrerypb.JobTrigger{Kind: kind, Options: options},
		SinceNs: time.Now().UnixNano(),
		Params: wire.FromParams(job.Params{
			"n":   {Type: job.ParamNumber},
			"pin": {Secret: true, Default: new("")},
		}),
		Secrets: map[string][]byte{"password": must(m.cfg.Vault.Seal("password", "hidden"))},
	}
}

// testBroker is a server on loopback that keeps its messages when it is restarted.
type testBroker struct {
	kind    string
	options map[string]string
	send    func(body string)
	restart func()
}

func natsBroker(t *testing.T) testBroker { return natsBrokerWith(t) }

// natsBrokerWith has other users than bob, who may do anything.
func natsBrokerWith(t *testing.T, users ...*natsserver.User) testBroker {
	o := &natsserver.Options{
		Host:      "127.0.0.1",
		Port:      must(strconv.Atoi(networktest.Port(t))),
		NoSigs:    true,
		NoLog:     true,
		JetStream: true,
		StoreDir:  t.TempDir(),
		Users:     append(users, &natsserver.User{Username: "bob", Password: "hidden"}),
	}
	var server *natsserver.Server
	start := func() {
		server = must(natsserver.NewServer(o.Clone()))
		server.Start()
		eventually(t, "NATS", func() bool { return server.ReadyForConnections(time.Second) })
	}
	stop := func() { server.Shutdown(); server.WaitForShutdown() }
	start()
	t.Cleanup(stop)
	url := server.ClientURL()
	return testBroker{
		option.ExecutorNATS,
		map[string]string{"url": url, "subject": "orders.*", "userName": "bob", "password": "secret://password"},
		func(body string) {
			conn := must(nats.Connect(url, nats.UserInfo("bob", "hidden")))
			defer conn.Close()
			js := must(jetstream.New(conn, jetstream.WithDefaultTimeout(within)))
			must(js.CreateOrUpdateStream(t.Context(), jetstream.StreamConfig{
				Name:     "shop",
				Subjects: []string{"orders.>"},
			}))
			must(js.Publish(t.Context(), "orders.new", []byte(body)))
		},
		func() { stop(); start() },
	}
}

func kafkaBroker(t *testing.T) testBroker {
	options := []kfake.Opt{
		kfake.Ports(must(strconv.Atoi(networktest.Port(t)))),
		kfake.DataDir(t.TempDir()),
		kfake.SeedTopics(1, "orders"),
	}
	cluster := must(kfake.NewCluster(options...))
	t.Cleanup(func() { cluster.Close() })
	at := cluster.ListenAddrs()[0]
	return testBroker{
		option.ExecutorKafka,
		map[string]string{"brokerAddress": at, "topic": "orders"},
		func(body string) {
			client := must(kgo.NewClient(kgo.SeedBrokers(at)))
			defer client.Close()
			must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(body)}).First())
		},
		func() { cluster.Close(); cluster = must(kfake.NewCluster(options...)) },
	}
}

func rabbitMQBroker(t *testing.T) testBroker {
	url, restart := rabbitmqtest.Start(t)
	sent := 0
	return testBroker{
		option.ExecutorRabbitMQ,
		map[string]string{"url": url, "queue.name": "orders"},
		func(body string) {
			conn := must(amqp.Dial(url))
			defer conn.Close()
			channel := must(conn.Channel())
			must(channel.QueueDeclare("orders", true, false, false, false, nil))
			must(0, channel.Confirm(false))
			sent++
			must(channel.PublishWithDeferredConfirm("", "orders", true, false, amqp.Publishing{
				DeliveryMode: amqp.Persistent,
				MessageId:    strconv.Itoa(sent),
				Body:         []byte(body),
			})).Wait()
		},
		restart,
	}
}

func TestEachMessageHasOneKeyWhoeverDies(t *testing.T) {
	t.Parallel()
	t.Run("nats", func(t *testing.T) { eachMessageHasOneKey(t, natsBroker) })
	t.Run("kafka", func(t *testing.T) { eachMessageHasOneKey(t, kafkaBroker) })
}

func TestEachMessageOfRabbitMQHasOneKey_long(t *testing.T) {
	longtest.Only(t)
	eachMessageHasOneKey(t, rabbitMQBroker)
}

// The member dies with the third message in its hands, and the broker restarts with the sixth.
func eachMessageHasOneKey(t *testing.T, start func(*testing.T) testBroker) {
	t.Parallel()
	b, m := start(t), newMember(t)
	if b.kind != option.ExecutorRabbitMQ { // whose queues only hold what is not done
		b.send(`{"n": 0}`)
		sent := time.Now()
		eventually(t, "a later millisecond", func() bool { return time.Since(sent) > time.Millisecond })
	}
	trigger := m.trigger(b.kind, b.options)
	const total = 10
	for n := range total {
		b.send(fmt.Sprintf(`{"n": %d, "other": true}`, n+1))
	}
	m.listen(trigger)
	keys, booked := map[string]string{}, map[string]bool{} // by n; by key
	for len(booked) < total {
		arrived := m.message(trigger)
		n := arrived.Given.Values["n"]
		known, again := keys[n]
		keys[n] = arrived.Key
		if n == "0" || (again && known != arrived.Key) ||
			(!again && booked[arrived.Key]) || job.CheckBookingKey(arrived.Key) != nil {
			t.Fatalf("message %s has the key %q; before: %q; booked: %v", n, arrived.Key, known, booked)
		}
		if n == "3" && !again {
			m.listen(trigger)
			continue
		}
		if n == "6" && !again {
			b.restart()
		}
		booked[arrived.Key] = true
		m.Ack(m.ref)
	}

	// unbooked acknowledges what comes again, and counts it.
	unbooked := func() (arrived actors.MessageArrived, repeated int) {
		for arrived = m.message(trigger); booked[arrived.Key]; arrived = m.message(trigger) {
			repeated++
			m.Ack(m.ref)
		}
		return arrived, repeated
	}
	b.send(`{"n": 11, "pin": "1234"}`)
	secret, _ := unbooked()
	pin, err := m.cfg.Vault.Open(option.SealedName("pin"), secret.Given.Sealed["pin"])
	if pin != "1234" || len(secret.Given.Values) != 1 {
		t.Errorf("a secret value: got %+v, %v", secret, err)
	}
	booked[secret.Key] = true
	m.Ack(m.ref)
	b.send("not JSON")
	unfit, _ := unbooked()
	if _, err := (job.Params{}).Resolve(unfit.Given, job.Given{}, nil); err == nil ||
		!strings.Contains(err.Error(), "not JSON") {
		t.Errorf("a message that does not fit: got %+v", unfit)
	}
	// A subscription that closes waits only a second for its broker, so its last acknowledgements may be lost.
	eventually(t, "the broker to keep the acknowledgements", func() bool {
		m.listen(trigger)
		first, repeated := unbooked()
		if first.Key != unfit.Key {
			t.Fatalf("got %+v, want the message that was never acknowledged", first)
		}
		return repeated == 0
	})
}

func TestMessagesOfRabbitMQMayShareAnID_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b, m := rabbitMQBroker(t), newMember(t)
	b.send(`{"n": 0}`) // with the id 1
	conn := must(amqp.Dial(b.options["url"]))
	defer conn.Close()
	must(0, must(conn.Channel()).Publish("", "orders", true, false, amqp.Publishing{
		MessageId: "1",
		Body:      []byte(`{"n": 1}`),
	}))
	trigger := m.trigger(b.kind, b.options)
	m.listen(trigger)
	first := m.message(trigger)
	m.listen(trigger)
	again := m.message(trigger)
	for ; again.Given.Values["n"] != "0"; again = m.message(trigger) { // the second may overtake the one that returns
		m.listen(trigger)
	}
	m.Ack(m.ref)
	second := m.message(trigger)
	if again.Key != first.Key || second.Key == first.Key || first.OtherKey != "" || again.OtherKey != "orders:1" {
		t.Errorf("got %+v, then %+v, then %+v", first, again, second)
	}
}

func TestAQuorumQueueCountsWhatComesBack_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	b, m := rabbitMQBroker(t), newMember(t)
	conn := must(amqp.Dial(b.options["url"]))
	defer conn.Close()
	channel := must(conn.Channel())
	must(channel.QueueDeclare("orders", true, false, false, false, amqp.Table{"x-queue-type": "quorum"}))
	must(0, channel.Publish("", "orders", true, false, amqp.Publishing{Body: []byte(`{"n": 1}`)}))
	trigger := m.trigger(b.kind, b.options)
	for _, want := range []bool{false, true} {
		m.listen(trigger)
		if m.message(trigger).Counted != want {
			t.Errorf("want counted to be %t", want)
		}
	}
}

func TestAFailedSubscriptionSaysWhyWithoutSecrets(t *testing.T) {
	t.Parallel()
	away, m := networktest.Address(t), newMember(t)
	natsAt, kafkaAt := natsBroker(t).options["url"], kafkaBroker(t).options["brokerAddress"]
	for _, c := range []struct {
		kind    string
		options map[string]string
		want    string
	}{
		{"nats", map[string]string{"url": "nats://bob:hidden@" + away, "subject": "a"}, "connection refused"},
		{"nats", map[string]string{"url": natsAt, "subject": "a"}, "Authorization Violation"},
		{
			"nats",
			map[string]string{"url": natsAt, "subject": "a", "userName": "bob", "password": "secret://password"},
			"no JetStream stream has this subject",
		},
		{
			"nats",
			map[string]string{"url": natsAt, "subject": "a", "password": "secret://other"},
			`secret "other" is not set`,
		},
		{"kafka", map[string]string{"brokerAddress": away, "topic": "a"}, "connection refused"},
		{"kafka", map[string]string{"brokerAddress": kafkaAt, "topic": "a"}, "UNKNOWN_TOPIC_OR_PARTITION"},
		{"rabbitmq", map[string]string{"url": "amqp://bob:hidden@" + away, "queue.name": "a"}, "connection refused"},
		{"rabbitmq", map[string]string{"url": "secret://password", "queue.name": "a"}, "url"},
		{"sqs", nil, "upgrade"},
	} {
		m.listen(m.trigger(c.kind, c.options))
		ended, _ := m.next().(actors.ListenEnded)
		if !strings.Contains(ended.Err, c.want) || strings.Contains(ended.Err, "hidden") {
			t.Errorf("%s %v: got %q, want %q", c.kind, c.options, ended.Err, c.want)
		}
	}
}

func TestTheAdviceForAMissingSecretNamesTheScope(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	trigger := m.trigger("nats", map[string]string{"url": "secret://broker", "subject": "a"})
	trigger.Confinement = &orrerypb.Confinement{Scope: "shop"}
	m.listen(trigger)
	if ended, _ := m.next().(actors.ListenEnded); !strings.Contains(ended.Err, "--scope shop") {
		t.Errorf("got %q", ended.Err)
	}
}

func TestAScanFindsRegularFiles(t *testing.T) {
	t.Parallel()
	m := newMember(t)
	dir := t.TempDir()
	began := time.Now()
	for _, name := range []string{"a.csv", ".upload.csv", "b.txt", "\xff.csv"} {
		must(0, os.WriteFile(filepath.Join(dir, name), []byte("123"), 0o600))
	}
	must(0, os.Chtimes(dir+"/a.csv", time.Time{}, time.Unix(1e9, 0)))
	must(0, os.Mkdir(dir+"/folder.csv", 0o700))
	must(0, syscall.Mkfifo(dir+"/pipe.csv", 0o600))
	must(0, os.Symlink("gone", dir+"/dangling.csv"))
	scan := func(ref uint64, pattern string) actors.Scanned {
		m.Scan(ref, dir+pattern, nil)
		return m.next().(actors.Scanned)
	}
	got := scan(1, "/*.csv")
	if len(got.Files) != 1 || !strings.Contains(got.Err, "is not UTF-8") {
		t.Fatalf("got %+v", got)
	}
	f := got.Files[0]
	if f.Path != dir+"/a.csv" || f.Size != 3 || f.Modified.Unix() != 1e9 || f.Changed.Before(began.Add(-time.Second)) {
		t.Errorf("got %+v", f)
	}
	if got := scan(1, "/*.csv"); !got.Unchanged || got.Files != nil {
		t.Errorf("again: got %+v", got)
	}
	must(0, os.WriteFile(dir+"/a.csv", []byte("1234"), 0o600))
	if got := scan(1, "/*.csv"); !slices.ContainsFunc(got.Files, func(f actors.File) bool { return f.Size == 4 }) {
		t.Errorf("after a write: got %+v", got)
	}
	if got := scan(2, "/.*.csv"); len(got.Files) != 1 || got.Err != "" {
		t.Errorf("with a dot: got %+v", got)
	}
	for pattern, want := range map[string]string{
		"/missing/*":  "no such file or directory",
		"/pipe.csv/*": "not a directory",
	} {
		if got := scan(3, pattern); !strings.Contains(got.Err, want) {
			t.Errorf("%s: got %+v", pattern, got)
		}
	}
}
