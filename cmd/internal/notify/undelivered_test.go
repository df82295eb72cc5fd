package notify

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAReceiverFailsUntilItIsCured(t *testing.T) {
	for name, cure := range map[string]func(h *harness, url string){
		"a delivery":  func(h *harness, _ string) { h.notify(end(9, execution.OutcomeLost)) },
		"a test":      func(h *harness, _ string) { _, _ = h.Test(t.Context(), "config:1", "", job.NewsFailure) },
		"another URL": func(h *harness, url string) { h.Reload(Hooks{Services: services(t, "slack "+url+"/new")}) },
		"its removal": func(h *harness, _ string) { h.Reload(Hooks{}) },
	} {
		var repaired atomic.Bool
		url, _ := listen(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/bad" && !repaired.Load() {
				w.WriteHeader(http.StatusGone)
			}
		})
		hooks := Hooks{Services: services(t, "slack "+url+"/bad", "slack "+url+"/ops")}
		h := open(t, hooks, state(owned("")))
		h.notify(end(1, execution.OutcomeFailed))
		h.notify(end(4, execution.OutcomeSucceeded)) // is not for a chat
		h.Reload(hooks)
		all, err := h.Receivers(t.Context())
		if err != nil || !strings.Contains(all[0].Error, "410 Gone") || all[1].Error != "" {
			t.Errorf("the receivers are %+v, %v", all, err)
		}
		if left := h.failures.list(time.Now().Add(2 * failureKept)); len(left) != 1 || left[0].Receiver != "config:1" {
			t.Errorf("after two days: %+v", left)
		}
		repaired.Store(true)
		cure(h, url)
		if left := h.Undelivered(); len(left) > 0 {
			t.Errorf("after %s: %+v", name, left)
		}
	}
}

// A paused receiver gets one request a minute, so most of its jobs have no try of their own.
func TestJobsThatWaitForAFailingReceiverAreListed(t *testing.T) {
	h := open(t, Hooks{}, nil)
	to := destination{receiver: identity{name: "config:webhook"}}
	n := end(1, execution.OutcomeFailed)
	n.Delivery = &orrerypb.Delivery{Waiting: []*orrerypb.Notification{{Job: "payroll", Uid: 2}}}
	down := errors.New("503")
	_ = h.failures.tried(n, to, down)
	for _, row := range append(n.Delivery.Waiting, n) {
		h.failures.failed(to, row, down, time.Now().Add(failingAfter))
	}
	h.failures.follow(map[uint64]*orrerypb.JobRecord{2: {Job: &orrerypb.Job{Name: "wages"}}}, Mail{})
	if left := h.failures.list(time.Now()); len(left) != 2 || (left[0].Job != "wages" && left[1].Job != "wages") {
		t.Errorf("after a rename, listed %+v", left)
	}
	_ = h.failures.tried(n, to, nil)
	if left := h.failures.list(time.Now()); len(left) > 0 {
		t.Errorf("after a success: %+v", left)
	}
	if log := h.log.String(); strings.Count(log, "keeps failing") != 1 || strings.Count(log, "has recovered") != 1 {
		t.Errorf("logged %s", log)
	}
}

func TestAMailTestGoesToTheFailingOwner(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{Answers: map[string]string{"RCPT eve@example.org": "550 5.1.1 no such user"}})
	h := mailer(t, server, Mail{}, owned("eve@example.org"))
	h.notify(end(1, execution.OutcomeFailed))
	if result, _ := h.Test(t.Context(), "config:mail", "", job.NewsFailure); !strings.Contains(result.Error, "no such user") {
		t.Errorf("the test has ended with %+v", result)
	}
	if result, _ := h.Test(t.Context(), "config:mail", "ann@example.org", job.NewsFailure); result.Error != "" {
		t.Fatalf("%+v", result)
	}
	if left := h.Undelivered(); len(left) != 1 {
		t.Errorf("after a test of another address, the status lists %+v", left)
	}
}

func TestTheFailureOfAnOwnWebhookFollowsItsURL(t *testing.T) {
	url, _ := listen(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.Header.Get("Idempotency-Key"), "before") {
			w.WriteHeader(http.StatusBadRequest)
		}
	})
	h := open(t, Hooks{}, nil)
	start := end(1, execution.OutcomeNone)
	start.Kind = "before"
	start.Webhook = &orrerypb.Webhook{Url: url}
	h.notify(start)
	if left := h.Undelivered(); len(left) != 1 {
		t.Errorf("after a refused start: %+v", left)
	}
	h.post(job.Webhook{URL: url})
	if left := h.Undelivered(); len(left) > 0 {
		t.Errorf("after that URL has taken an end: %+v", left)
	}
}

func TestARefusedSummaryNamesEachJobsOwnExecution(t *testing.T) {
	var f failures
	other := &orrerypb.Notification{Job: "report", Uid: 2, Execution: 8}
	n := &orrerypb.Notification{Job: "backup", Uid: 1, Execution: 7}
	n.Delivery = &orrerypb.Delivery{Others: []*orrerypb.Notification{other}}
	_ = f.tried(n, destination{receiver: identity{name: "chat"}}, check.Invalidf("410 Gone"))
	errs := map[string]string{}
	for _, left := range f.list(time.Now()) {
		errs[left.Job] = left.Err
	}
	if !strings.Contains(errs["backup"], "execution 7 was") || !strings.Contains(errs["report"], "execution 8 was") {
		t.Errorf("the refusals are %q", errs)
	}
}

func TestRecordedRefusalsAreBounded(t *testing.T) {
	now := time.Now()
	current := map[string]failure{}
	for uid := range uint64(maxRecorded + 1) {
		to := destination{job: uid + 1, receiver: identity{"config:mail", 7}, address: `"a b"@example.org`}
		one := failure{Undelivered: gateway.Undelivered{At: now}, webhook: 9}
		id := idOfRefusal(to, one)
		if parsed, _, ok := parseRefusal(&orrerypb.Sighting{Id: id}); !ok || parsed != to {
			t.Fatalf("%s is read as %+v", id, parsed)
		}
		current[id] = one
	}
	h := handover{recorded: map[string]time.Time{}}
	for _, seen := range h.changeTo(current).Seen {
		h.recorded[seen.Id] = now.Add(-time.Second)
	}
	if again := h.changeTo(current).Seen; len(h.recorded) != maxRecorded || len(again) > 0 {
		t.Errorf("%d refusals are recorded, and then %d more", len(h.recorded), len(again))
	}
}
