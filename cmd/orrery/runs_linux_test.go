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

// id runs a command that prints only an ID or a key, and returns that.
func (s session) id(command string, patterns ...string) string {
	s.Helper()
	return strings.TrimSpace(s.do(command, patterns...))
}

// latest waits until the latest execution of a job is in a state, and returns its ID.
func (s session) latest(job, state string) string {
	s.Helper()
	list := "execution list --limit 1 " + job
	s.until(list, job+" +"+state)
	return strings.Fields(strings.Split(s.do(list), "\n")[1])[0]
}

func TestParametersReachCommandsAsVariables(t *testing.T) {
	s := newSession(t)
	s.apply(`
name: report
schedule: "0 0 1 1 *"
params: {customer: {type: number, default: 1}, note: {default: ""}, password: {secret: true, default: ""}}
command: echo "$customer $note $password."`)
	s.do(`job run report -p customer=42 -p 'note=a,"b"=$(id)' -p password=hunter2-hunter2 --wait`, `42 a,"b"=\$\(id\) \[redacted\]\.`)
	for _, command := range []string{"execution get report", "execution why 1"} {
		if shown := s.do(command, "42", "password"); strings.Contains(shown, "hunter2") {
			t.Errorf("%s shows the secret:\n%s", command, shown)
		}
	}
	s.pipe("", "job run report -p customer=many", exitUsage, "customer", "number")
	s.pipe("", "job run report -p custmer=1", exitUsage, `did you mean "?customer`)
	s.do("job backfill report --from 2024-01-01 --to 2024-01-01 -p customer=7 --wait")
	s.do("execution logs report", `^7 `)
	s.apply(`{name: plain, command: "true", schedule: "@manually"}`)
	s.pipe("", "job run plain -p customer=1", exitUsage)
}

func TestAKeyRunsOnce(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: remind, params: {customer: {}}, overlap: skip, command: "echo $customer >> DIR/reminded"}`)
	s.do("job run remind -p customer=1 --at 2199-03-03T09:00 --key a/1", "due at 2199-03-03 09:00:00Z")
	generated := s.id("job run remind -p customer=2 --at 1h")
	s.do("booking list remind", `customer=2\n.*customer=1\n`)
	s.do("job next remind", "2 bookings waiting")
	s.do("booking cancel remind " + generated)

	s.do("job run remind -p customer=3 --at 1s --key a/1 --wait", "succeeded")
	s.do("job run remind -p customer=4 --key a/1", "has execution 1: succeeded")
	s.do("job run remind -p customer=5 --key b --wait")
	s.untilFile("reminded", "3", "5")
	s.do("booking get remind a/1", `succeeded +1 `)
	s.pipe("", "booking cancel remind a/1", exitConflict)
}

func TestARepairedChainContinuesWithItsValues(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: fetch, params: {customer: {}}, command: "echo rows=12 >> $ORRERY_RESULTS"}
- {name: load, needs: [{job: fetch}], params: {rows: {}}, command: "test -e DIR/fixed && echo loaded=$rows >> $ORRERY_RESULTS"}
- {name: join, needs: [{job: fetch}, {job: load}], params: {customer: {}, loaded: {}}, command: "echo $customer/$loaded >> DIR/joined"}`)
	s.do("job run fetch -p customer=a --wait")
	failed := s.latest("load", "failed")
	s.do("execution why "+failed, "rows=12 from fetch 1")
	s.do("execution done " + failed + " -p loaded=0")
	s.untilFile("joined", "a/0")
	s.pipe("", "execution retry "+failed, exitConflict, "already")
	s.do("job history load", "REPAIRED BY")

	root := s.id("job run fetch -p customer=b")
	s.latest("load", "failed")
	s.write("fixed", "")
	s.do("execution retry "+root+" --wait", "of load")
	s.untilFile("joined", "a/0", "b/12")
}

func TestASuccessByHandEndsPauseAfter(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: flaky, schedule: "* * * * * *", pause_after: 2, command: "test -e DIR/fixed"}`)
	s.until("pause list", `failing-flaky +active`)
	s.do("resume failing-flaky --missed skip")
	s.until("pause list", `failing-flaky +active`)
	s.write("fixed", "")
	s.do("job run flaky --wait")
	s.until("execution list flaky --cause scheduled", "succeeded")
}

func TestALockIsHeldByOneRunAtATime(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {resource: db1, capacity: 1, description: the shop's database}
- {name: dump, schedule: "@manually", uses: {db1: 1}, command: "sleep 600"}
- {name: reindex, schedule: "@manually", uses: {db1: 1}, command: "true"}`)
	holder := s.id("job run dump")
	s.latest("dump", "running")
	waiter := s.id("job run reindex")
	s.until("resource queue db1", "holding +"+holder+" +dump", "waiting +"+waiter+" +reindex")
	s.do("execution why "+waiter, "db1", "dump")
	s.do("resource list", `db1 +1 of 1 .* dump,reindex`)
	s.pipe("", "resource delete db1", exitConflict, "dump")
	s.do("resource set db1 2")
	s.do("execution wait " + waiter)
	s.pipe(s.do("job export", "capacity: 2", "the shop's database"), "job plan -f -", exitOK, `none +resource db1`)
}

func TestARepeatedDeliveryRunsOnce(t *testing.T) {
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

func TestAFileStartsAJob(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: load, triggers: [{file: "DIR/*.csv", settle: 1s}], params: {path: {}}, command: 'cat "$path" >> DIR/loaded'}`)
	s.do("job list", `load +on file`)
	s.write("a b.csv", "rows")
	s.untilFile("loaded", "rows")
	s.do("execution why "+s.latest("load", "succeeded"), `a b\.csv`)
}

func TestMessagesStartAJobInOrder(t *testing.T) {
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
