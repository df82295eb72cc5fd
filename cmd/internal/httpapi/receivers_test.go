package httpapi_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/receiver"
)

const aReceiver = `{"service":"slack","url":"https://chat.invalid/s3cret"}`

// fakeNotifier answers with what no scope may see, and sends nothing.
type fakeNotifier struct{}

func (fakeNotifier) Receivers(context.Context) ([]api.Receiver, error) {
	return []api.Receiver{
		{Name: planted, Source: api.ReceiverOfCluster},
		{Name: "scope:shop:1", Source: api.ReceiverOfScope, Scope: "shop"},
		{Name: "scope:" + planted + ":1", Source: api.ReceiverOfScope, Scope: planted},
	}, nil
}

func (fakeNotifier) Test(_ context.Context, _, _ string, events job.News) (api.ReceiverTest, error) {
	return api.ReceiverTest{Messages: events.String(), Answer: "HTTP 500: " + planted}, nil
}

func TestTheAdminOfAScopeListsAndTestsItsReceivers(t *testing.T) {
	w := newTeams(t)
	admin := bearer(w.token("admin", "shop", "admin").Token)
	listed := as[[]api.Receiver](w.b.ask("GET", "/v1/receivers", "", admin).want(200, ""))
	if len(listed) != 1 || listed[0].Name != "scope:shop:1" {
		t.Errorf("it sees %+v", listed)
	}
	tested := as[api.ReceiverTest](w.b.ask("POST", "/v1/receivers/scope:shop:1/test", "", admin).want(200, ""))
	if tested.Answer != "HTTP 500" {
		t.Errorf("it reads the answer %q", tested.Answer)
	}
	w.b.ask("POST", "/v1/receivers/scope:billing:1/test", "", admin).want(403, "")
	writer := bearer(w.token("writer", "shop", "write").Token)
	w.b.ask("POST", "/v1/receivers/scope:shop:1/test", "", writer).want(403, "")
}

func TestInvalidReceiversAreRefusedWithoutQuotingThem(t *testing.T) {
	w := newWorld(t, withTokens, withVault, fakeWorkers)
	for body, want := range map[string]string{
		`s3cret`: `expected {"service"`,
		`{"service":"ntfy","url":"https://a.invalid","token":"s3cret"}`: `expected {"service"`,
		`{"service":"s3cret"}`:                                                   "expected one of slack, ",
		`{"service":"slack","url":"a.invalid/s3cret"}`:                           "begins with http://",
		`{"service":"slack","url":"secret://s3cret"}`:                            "begins with http://",
		`{"service":"slack","url":"https://a.invalid/ s3cret"}`:                  "a space",
		`{"service":"slack","url":"https://a.invalid/s3cret\u200b"}`:             "invisible",
		`{"service":"pagerduty"}`:                                                "expected a key",
		`{"service":"pagerduty","key":"` + strings.Repeat("s3cret", 2000) + `"}`: "at most 8192",
	} {
		if answer := w.a.ask("PUT", "/v1/receivers/ops", body, boss).want(400, want); strings.Contains(answer.body, "s3cret") {
			t.Errorf("the answer is %s", answer.body)
		}
	}
	w.a.ask("PUT", "/v1/receivers/config:1", aReceiver, boss).want(400, "name: expected")
	w.a.ask("POST", "/v1/receivers/ops/test?when=never", "", boss).want(400, "expected")
	w.a.ask("DELETE", "/v1/receivers/ops", "", boss).want(404, "stores no receiver")
}

func TestReceiversAreBoundedAndKeepTheirService(t *testing.T) {
	w := newWorld(t, withTokens, withVault)
	for i := range receiver.Max {
		w.a.ask("PUT", fmt.Sprint("/v1/receivers/r", i), aReceiver, boss).want(200, "")
	}
	w.a.ask("PUT", "/v1/receivers/more", aReceiver, boss).want(409, "the maximum")
	w.a.ask("PUT", "/v1/receivers/r0", aReceiver, boss).want(200, "")
	w.a.ask("PUT", "/v1/receivers/r0", strings.Replace(aReceiver, "slack", "ntfy", 1), boss).want(409, "is for slack")
}
