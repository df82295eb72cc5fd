package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

func TestARepeatedDeliveryRunsOnce_long(t *testing.T) {
	s := newSession(t)
	const key = "a key that only the caller knows"
	s.pipe(key, "secret set github", exitOK)
	s.apply(`{name: deploy, triggers: [{call: "secret://github"}], overlap: queue, params: {commit: {from: head_commit.id}}, command: "echo $commit >> DIR/deployed"}`)
	for _, call := range []struct {
		delivery, commit, key string
		want                  int
	}{{"1", "abc", key, 202}, {"1", "abc", key, 202}, {"2", "bad", "another key", 401}, {"3", "def", key, 202}} {
		body := fmt.Sprintf(`{"ref": "main", "head_commit": {"id": %q}}`, call.commit)
		signature := hmac.New(sha256.New, []byte(call.key))
		signature.Write([]byte(body))
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, s.addr+"/v1/jobs/deploy/run", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		r.Header.Set("X-GitHub-Delivery", call.delivery)
		r.Header.Set("X-Hub-Signature-256", fmt.Sprintf("sha256=%x", signature.Sum(nil)))
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		if answer.Body.Close(); answer.StatusCode != call.want {
			t.Errorf("%v: got %s", call, answer.Status)
		}
	}
	s.untilFile("deployed", "abc", "def")
}

func TestAFileStartsAJob_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: load, triggers: [{file: "DIR/*.csv", settle: 1s}], params: {path: {}}, command: 'cat "$path" >> DIR/loaded'}`)
	s.do("job list", `load +on file`)
	s.write("a b.csv", "rows")
	s.untilFile("loaded", "rows")
	s.do("execution why "+s.latest("load", "succeeded"), `a b\.csv`)
}

func TestMessagesStartAJobInOrder_long(t *testing.T) {
	s := newSession(t)
	broker, err := natsserver.NewServer(&natsserver.Options{Host: "127.0.0.1", Port: natsserver.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(), NoSigs: true})
	if err != nil {
		t.Fatal(err)
	}
	broker.Start()
	defer broker.Shutdown()
	if !broker.ReadyForConnections(time.Minute) {
		t.Fatal("NATS did not start")
	}
	conn, err := nats.Connect(broker.ClientURL())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	s.apply(`{name: order, triggers: [{nats: {url: "` + broker.ClientURL() + `", subject: orders.new}}], overlap: skip, params: {id: {type: number}}, command: "echo $id >> DIR/orders"}`)
	s.poll(func() error { _, err := s.try("", "status", exitFailed, "order.*stream"); return err })

	streams, _ := jetstream.New(conn)
	if _, err := streams.CreateStream(t.Context(), jetstream.StreamConfig{Name: "shop", Subjects: []string{"orders.>"}}); err != nil {
		t.Fatal(err)
	}
	for _, body := range []string{`{"id": 1}`, "not JSON", `{"id": 2, "more": true}`} {
		if _, err := streams.Publish(t.Context(), "orders.new", []byte(body)); err != nil {
			t.Fatal(err)
		}
	}
	s.untilFile("orders", "1", "2")
	s.do("execution list order", `failed +parameters`)
}
