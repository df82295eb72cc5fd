package orrerytest

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/rabbitmqtest"
)

func TestARepeatedDeliveryRunsOnce_long(t *testing.T) {
	s := newSession(t)
	const key = "a key that only the caller knows"
	s.pipe(key, "secret set github", exit.OK)
	s.apply(`{name: deploy, triggers: [{call: "secret://github"}], overlap: queue, params: {commit: {from: head_commit.id}}, command: "echo $commit >> DIR/deployed"}`)
	for _, call := range []struct {
		delivery, commit, key string
		want                  int
	}{{"1", "abc", key, 202}, {"1", "abc", key, 202}, {"2", "bad", "another key", 401}, {"3", "def", key, 202}} {
		body := fmt.Sprintf(`{"ref": "main", "head_commit": {"id": %q, "message": %q}}`,
			call.commit, strings.Repeat("long ", 20_000))
		if status := s.deliver("deploy", call.key, call.delivery, body); status != call.want {
			t.Errorf("%v: got %d", call, status)
		}
	}
	s.untilFile("deployed", "abc", "def")
}

// deliver calls a job as GitHub does, and returns the status.
func (s session) deliver(job, key, delivery, body string) int {
	signature := hmac.New(sha256.New, []byte(key))
	signature.Write([]byte(body))
	r, _ := http.NewRequestWithContext(
		s.Context(), http.MethodPost, s.addr+"/v1/jobs/"+job+"/run", strings.NewReader(body),
	)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-GitHub-Delivery", delivery)
	r.Header.Set("X-Hub-Signature-256", fmt.Sprintf("sha256=%x", signature.Sum(nil)))
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		s.Fatal(err)
	}
	answer.Body.Close()
	return answer.StatusCode
}

func TestAFileStartsAJob_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: load, triggers: [{file: "DIR/*.csv", settle: 1s}], params: {path: {}}, command: 'cat "$path" >> DIR/loaded'}`)
	s.do("job list", `load +by file`)
	s.write("a b.csv", "rows")
	s.untilFile("loaded", "rows")
	s.do("execution why "+s.latest("load", "succeeded"), `a b\.csv`)
}

func TestANotificationNamesItsFile_long(t *testing.T) {
	s := newSession(t)
	got := make(chan string, 8)
	receiver := httptest.NewServer(
		http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got <- r.URL.Query().Get("about") }),
	)
	defer receiver.Close()
	s.apply(`{name: load, triggers: [{file: "DIR/*.csv", settle: 1s}], params: {mode: {default: full}}, command: "false",
  notify: {after: {url: "` + receiver.URL + `/?about={{.Values}}+{{.File}}"}}}`)
	s.write("a&b.csv", "rows")
	expect := func(of string) {
		select {
		case about := <-got:
			if !strings.HasPrefix(about, "mode=full /") || !strings.HasSuffix(about, "/a&b.csv") {
				t.Errorf("%s: got %q", of, about)
			}
		case <-time.After(patience):
			t.Fatalf("%s was not notified", of)
		}
	}
	expect("the run")
	s.do("execution retry " + s.latest("load", "failed"))
	expect("its repair")
}

func startNATS(t *testing.T) (*natsserver.Server, jetstream.JetStream) {
	broker, err := natsserver.NewServer(&natsserver.Options{
		Host:      "127.0.0.1",
		Port:      natsserver.RANDOM_PORT,
		JetStream: true,
		StoreDir:  t.TempDir(),
		NoSigs:    true,
	})
	if err != nil {
		t.Fatal(err)
	}
	broker.Start()
	t.Cleanup(broker.Shutdown)
	if !broker.ReadyForConnections(time.Minute) {
		t.Fatal("NATS did not start")
	}
	conn, err := nats.Connect(broker.ClientURL())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	streams, _ := jetstream.New(conn)
	return broker, streams
}

func TestMessagesStartAJobInOrder_long(t *testing.T) {
	s := newSession(t)
	broker, streams := startNATS(t)
	s.apply(
		`{name: order, triggers: [{nats: {url: "` + broker.ClientURL() +
			`", subject: orders.new}}], overlap: skip, params: {id: {type: number}}, command: "echo $id >> DIR/orders"}`,
	)
	s.poll(func() error { _, err := s.try("", "status", exit.Failed, "order.*stream"); return err })

	_, err := streams.CreateStream(t.Context(), jetstream.StreamConfig{Name: "shop", Subjects: []string{"orders.>"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, body := range []string{`{"id": 1}`, "not JSON", `{"id": 2, "more": true}`} {
		if _, err := streams.Publish(t.Context(), "orders.new", []byte(body)); err != nil {
			t.Fatal(err)
		}
	}
	s.untilFile("orders", "1", "2")
	s.do("execution list order", `failed +parameters`)

	s.apply(
		`{name: order, triggers: [{nats: {url: "` + broker.ClientURL() +
			`", subject: orders.new}}], params: {text: {from: .}}, command: "echo $text >> DIR/orders"}`,
	)
	s.do("booking retry order --failed")
	s.untilFile("orders", "1", "2", "not", "JSON")
}

func TestAnEditLosesNoFile_long(t *testing.T) {
	s := newSession(t)
	job := func(trigger string) string {
		return `{name: load, triggers: [{` + trigger + `}], params: {path: {}}, command: 'cat "$path" >> DIR/loaded'}`
	}
	s.apply(job(`file: "DIR/*.csv", settle: 1h`))
	s.write("a.csv", "settling")
	s.apply(job(`file: "DIR/*.csv", settle: 2h`))
	s.apply(job(`file: "DIR/*sv", settle: 0s`))
	s.untilFile("loaded", "settling")
	s.pipe(
		job(`file: /nowhere/*`), "job plan -f -", exit.Failed, `its files that have not started an execution are left behind`,
	)
}

func TestATriggerWithoutAMemberIsAProblem_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: load, triggers: [{file: "DIR/*.csv"}], tags: {role: ftp}, command: "true"}`)
	s.poll(func() error {
		_, err := s.try(
			"",
			"status",
			exit.Failed,
			"job load has a trigger that does not work: no member watches its triggers: .*role",
		)
		return err
	})
}

func TestAPauseKeepsAnAutoDeleteQueue_long(t *testing.T) {
	s := newSession(t)
	url, _ := rabbitmqtest.Start(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	conn, err := amqp.Dial(url)
	check(nil, err)
	defer conn.Close()
	channel, err := conn.Channel()
	check(nil, err)
	publish := func(queue, id string) {
		check(nil, channel.Publish("", queue, true, false, amqp.Publishing{
			MessageId: id,
			Body:      []byte(`{"id": "` + id + `"}`),
		}))
	}
	for _, queue := range []string{"auto", "plain"} {
		check(channel.QueueDeclare(queue, true, queue == "auto", false, false, nil))
		s.apply(fmt.Sprintf(`{name: %s, triggers: [{rabbitmq: {url: %q, queue.name: %[1]s}}], overlap: skip, params: {id: {}}, command: "echo $id >> DIR/%[1]s"}`, queue, url))
		publish(queue, "a")
		s.untilFile(queue, "a")
	}
	s.apply(`{pause: stock, jobs: [auto, plain]}`)
	for _, queue := range []string{"auto", "plain"} {
		publish(queue, "b")
		publish(queue, "c")
	}
	s.poll(func() error { // the other job's subscription has ended by then too
		q, err := channel.QueueDeclarePassive("plain", true, false, false, false, nil)
		if err == nil && (q.Messages != 2 || q.Consumers != 0) {
			err = fmt.Errorf("the queue is %+v", q)
		}
		return err
	})
	s.do("resume stock")
	s.untilFile("plain", "a", "b", "c")
	s.untilFile("auto", "a", "b", "c")
}

// Each edit of a job ends its subscription. Like a consumer_timeout, that is a delivery of any message that it holds.
func TestAPausedJobHoldsNoMessageOfAQuorumQueue_long(t *testing.T) {
	s := newSession(t)
	url, _ := rabbitmqtest.Start(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	conn, err := amqp.Dial(url)
	check(nil, err)
	defer conn.Close()
	channel, err := conn.Channel()
	check(nil, err)
	check(channel.QueueDeclare("orders", true, false, false, false, amqp.Table{
		"x-queue-type":     "quorum",
		"x-delivery-limit": int32(1),
	}))
	awaitQueue := func(ready, consumers int) {
		t.Helper()
		s.poll(func() error {
			q, err := channel.QueueDeclarePassive("orders", true, false, false, false, nil)
			if err == nil && (q.Messages != ready || q.Consumers != consumers) {
				err = fmt.Errorf("the queue is %+v", q)
			}
			return err
		})
	}
	apply := func(edit int) {
		s.apply(fmt.Sprintf(`{name: order, triggers: [{rabbitmq: {url: %q, queue.name: orders}}], overlap: skip,
  params: {id: {}, edit: {default: "%d"}}, command: "echo $id >> DIR/orders"}`, url, edit))
	}
	apply(0)
	awaitQueue(0, 1)
	s.apply(`{pause: stock, jobs: [order]}`)
	for _, id := range []string{"a", "b"} {
		check(nil, channel.Publish("", "orders", true, false, amqp.Publishing{
			MessageId: id,
			Body:      []byte(`{"id": "` + id + `"}`),
		}))
	}
	for edit := range 4 {
		awaitQueue(2, 0)
		apply(edit + 1)
	}

	// An edit that reaches the member during a delivery returns that message too. Once a later trigger works, all have
	// arrived.
	check(channel.QueueDeclare("later", true, false, false, false, nil))
	check(nil, channel.Publish("", "later", true, false, amqp.Publishing{}))
	s.apply(fmt.Sprintf(
		`{name: later, triggers: [{rabbitmq: {url: %q, queue.name: later}}], command: "echo ran >> DIR/later"}`, url))
	s.untilFile("later", "ran")
	s.do("resume stock")
	s.untilFile("orders", "a", "b")
	awaitQueue(0, 1)
}

func TestAFileArrivesWhenItIsFirstSeen_long(t *testing.T) {
	s, dir := newSession(t), t.TempDir()
	shell := func(script string) {
		t.Helper()
		if out, err := exec.Command("sh", "-ec", "cd "+dir+"; "+script).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
	}
	shell("mkdir -p in/old filled; echo old > in/old/a; echo moved > filled/a; echo copied > b")
	written := time.Now()
	s.poll(func() error {
		if time.Since(written) < 100*time.Millisecond {
			return errors.New("the files could pass for new")
		}
		return nil
	})
	s.apply(
		`{name: load, triggers: [{file: "` + dir +
			`/in/*/*", settle: 0s}], overlap: queue, params: {path: {}}, command: 'cat "$path" >> DIR/loaded'}`,
	)
	shell("mkdir in/new; cp -p b in/new")
	s.untilFile("loaded", "copied")
	shell(`chown -R "$(id -u)" in; mv filled in`)
	s.untilFile("loaded", "copied", "moved")
	shell("cp -p b c; mv c in/new/b")
	s.untilFile("loaded", "copied", "moved", "copied")
}
