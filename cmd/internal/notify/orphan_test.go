package notify

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/incident"
)

func TestALeaderResolvesTheAlertOfAServerThatNeverReturns(t *testing.T) {
	const replaced = "m1:alive m2:alive m4:alive"
	steps := []struct {
		at      time.Duration
		servers string
		want    int // requests so far
	}{
		{0, "m1:alive m2:alive m3:failed", 0},
		{2 * incident.ResolveAfter, "m1:alive m2:alive m3:failed", 0}, // the sender may still resolve it
		{time.Minute, "m1:alive m2:alive m3:failed", 1},
		{time.Hour, "m1:alive m2:alive m3:failed", 1},
		{2 * time.Hour, replaced, 1},
		{3 * time.Hour, replaced, 2},
	}
	url, got := listen(t, nil)
	hooks := Hooks{Services: services(t, "pagerduty "+url+"/pager KEY", "slack-incidents "+url, "webhook-incidents "+url)}
	h := leading(t, hooks)
	var all []*courier
	for range hooks.Services {
		all = append(all, &courier{sender: h.Sender, isValid: h.cfg.Leads})
	}
	for _, step := range steps {
		survey := incident.Survey{At: ended.Add(step.at), Servers: step.servers}
		for i, to := range h.subscribers(t.Context(), hooks, nil).all {
			if _, err := all[i].deliver(t.Context(), assignment{to: to, survey: survey, ledger: stateLedger{h.Sender}}); err != nil {
				t.Fatal(err)
			}
		}
		if len(got()) != step.want {
			t.Fatalf("after %s, the receivers have got %q", step.at, bodies(got))
		}
	}
	isOther := func(body string) bool {
		return !strings.Contains(body, `"dedup_key":"orrery/problem:no-leader","event_action":"resolve"`)
	}
	if slices.ContainsFunc(bodies(got), isOther) {
		t.Errorf("got %q", bodies(got))
	}
}
