package notify_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/memserver"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/message"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// leader is a server in memory with a Sender, to which the test gives the events. All its webhooks are at url, and
// refuse every event until they are repaired.
type leader struct {
	memserver.SoleLeader
	t        *testing.T
	server   *memserver.Server
	sender   *notify.Sender
	answers  chan any
	url      string
	path     string // of the shared webhook
	repaired atomic.Bool
}

func newLeader(t *testing.T) *leader {
	state, err := store.Open()
	if err != nil {
		t.Fatal(err)
	}
	l := &leader{t: t, server: memserver.Start(t, state, nil), answers: make(chan any, 1)}
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !l.repaired.Load() {
			w.WriteHeader(http.StatusBadRequest)
		}
	}))
	t.Cleanup(receiver.Close)
	l.url = receiver.URL
	l.failOver()
	return l
}

// failOver replaces the Sender with one that has sent nothing.
func (l *leader) failOver() {
	cfg := notify.Config{
		Self: memserver.Name, Network: network.System(), Log: slog.New(slog.DiscardHandler), Ask: l.server.Host.Ask,
		Deliver: func(answer any) { l.answers <- answer },
		Term:    func() uint64 { return 1 },
	}
	cfg.Hooks.After.URL = l.url + l.path
	l.sender = notify.New(cfg)
	l.t.Cleanup(l.sender.Close)
}

func (l *leader) Self() gateway.Self { return gateway.Self{Name: memserver.Name, Server: true} }

func (l *leader) Members() []api.Member {
	return []api.Member{{Name: memserver.Name, Server: true, Status: api.MemberAlive}}
}

func (l *leader) Standing() gateway.Standing {
	return gateway.Standing{Leader: memserver.Name, CaughtUp: true, Undelivered: l.sender.Undelivered}
}

func (l *leader) Ask(ctx context.Context, r *orrerypb.Request) (*orrerypb.Response, error) {
	return l.server.Host.AskInOrder(ctx, r, func() { gateway.Sent(ctx) })
}

func (l *leader) call(method, path, body string) []byte {
	l.t.Helper()
	w := httptest.NewRecorder()
	request := httptest.NewRequest(method, "http://127.0.0.1/v1/"+path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	httpapi.New(l, httpapi.Options{}).ServeHTTP(w, request)
	if w.Code >= 300 {
		l.t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	return w.Body.Bytes()
}

// put writes a job whose own webhook has a token.
func (l *leader) put(job, command, token string) {
	l.t.Helper()
	l.call("POST", "jobs", fmt.Sprintf(`{"name":%q,"schedule":"@manually","executor":"shell",
		"executor_config":{"command":%q},"notify":{"after":{"url":%q,"headers":{"X-Token":%q}}}}`,
		job, command, l.url, token))
}

// send sends the end of an execution to the job's own webhook, or to the shared one.
func (l *leader) send(job string, isOwn bool) {
	l.t.Helper()
	view, err := gateway.New(l, gateway.Options{}).AsMember(l.t.Context()).PeekJob(job)
	if err != nil {
		l.t.Fatal(err)
	}
	n := &orrerypb.Notification{
		Id: 1, Kind: store.NotificationAfter, Job: job, Uid: view.State.Uid, Execution: 7, AtNs: time.Now().UnixNano(),
		Record: &orrerypb.ExecutionRecord{Id: 7, JobName: job},
	}
	if isOwn {
		n.Webhook = view.Record.Job.Notify.After
	} else {
		l.sender.Notify(n)
		n.Delivery = &orrerypb.Delivery{Receiver: (<-l.answers).(message.Routed).Routes[0].Receiver}
	}
	l.sender.Notify(n)
	if done := (<-l.answers).(actors.NotifyDone); done.Final == l.repaired.Load() {
		l.t.Fatalf("the event has ended with %+v", done)
	}
}

// lists compares the names of the jobs that need attention for the refused event.
func (l *leader) lists(when, want string) {
	l.t.Helper()
	var all []api.Attention
	if err := json.Unmarshal(l.call("GET", "attention", ""), &all); err != nil {
		l.t.Fatal(err)
	}
	var jobs []string
	for _, a := range all {
		if strings.Contains(a.Cause, "execution 7 was dropped") {
			jobs = append(jobs, a.Job)
		}
	}
	if got := strings.Join(jobs, " "); got != want {
		l.t.Errorf("%s: attention lists %q, want %q", when, got, want)
	}
}

func TestAnUndeliveredEventFollowsItsJob(t *testing.T) {
	for _, isOwn := range []bool{false, true} {
		l := newLeader(t)
		l.put("spare", "true", "old")
		l.put("backup", "true", "old")
		l.send("backup", isOwn)
		l.lists("at first", "backup")
		l.put("backup", "false", "old")
		l.lists("after an edit of the command", "backup")
		l.call("POST", "jobs/backup/rename?to=dump", "")
		l.call("POST", "jobs/spare/rename?to=backup", "")
		l.lists("after a rename", "dump")
		l.call("DELETE", "jobs/dump", "")
		l.call("POST", "jobs/backup/rename?to=dump", "")
		l.lists("after the deletion", "")
	}
}

func TestACorrectionEndsTheFailureOfAnOwnWebhook(t *testing.T) {
	l := newLeader(t)
	l.put("backup", "true", "old")
	l.send("backup", true)
	l.put("backup", "true", "new")
	l.lists("after the correction", "")
}

func TestARefusalIsListedUnderEachLeaderUntilItIsCured(t *testing.T) {
	for name, c := range map[string]struct {
		isOwn bool
		cure  func(*leader)
	}{
		"a delivery":                   {false, func(l *leader) { l.send("backup", false) }},
		"a delivery to an own webhook": {true, func(l *leader) { l.send("backup", true) }},
		"a test": {false, func(l *leader) {
			_, _ = l.sender.Test(t.Context(), "config:webhook", "", job.NewsFailure)
		}},
		"another address":     {false, func(l *leader) { l.path = "/new"; l.failOver() }},
		"another own webhook": {true, func(l *leader) { l.put("backup", "true", "new") }},
		"a deletion":          {false, func(l *leader) { l.call("DELETE", "jobs/backup", "") }},
	} {
		l := newLeader(t)
		l.put("backup", "true", "old")
		l.send("backup", c.isOwn)
		l.failOver()
		l.put("backup", "false", "old")
		l.lists("before "+name, "backup")
		l.failOver()
		l.repaired.Store(true)
		c.cure(l)
		l.lists("after "+name, "")
		known, err := gateway.New(l, gateway.Options{}).AsMember(t.Context()).KnownProblems()
		if err != nil || len(known) > 0 {
			t.Errorf("after %s, the state keeps %v: %v", name, known, err)
		}
	}
}
