package httpapi_test

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func TestTheEventsInForce(t *testing.T) {
	w := newWorld(t)
	planned := func(more, want string) {
		t.Helper()
		text := `[{"name":"a","schedule":"@daily","command":"true"` + more + `}]`
		got := as[struct{ Changes []api.Change }](w.a.ask("POST", "/v1/jobs:plan?next=1", text).want(200, ""))
		if events := strings.Join(got.Changes[0].NotifyWhen, " "); events != want {
			t.Errorf("%s notifies of %q, want %q", text, events, want)
		}
	}
	w.a.ask("GET", "/v1/defaults", "").want(200, `"notify_when":["failure","recovery","missed","late"]`)
	planned("", "failure recovery missed late")
	planned(`,"notify":{"on":"never"}`, "")
	planned(`,"notify":{"on":"failure"}`, "failure late")
	planned(`,"notify":{"on":"failure"},"start_deadline":"1h"`, "failure missed late")
	planned(`,"notify":{"when":["slow"]}`, "slow")

	w.a.ask("PUT", "/v1/cluster/config", `{"notify_when":["failure","slow"]}`).want(200, "")
	w.a.ask("GET", "/v1/defaults", "").want(200, `"notify_when":["failure","slow","late"]`)
	planned("", "failure slow late")
}
