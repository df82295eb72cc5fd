package notify

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// isForgotten is the condition that no receiver has an open incident.
func (h *harness) isForgotten() bool {
	known, _ := stateLedger{h.Sender}.receivers(h.t.Context())
	return len(known) == 0
}

func TestADeletedReceiverHearsThatItsIncidentsAreClosed(t *testing.T) {
	for service, want := range map[string]string{
		"pagerduty":         `"dedup_key":"orrery/main/backup","event_action":"resolve"`,
		"alertmanager":      `"endsAt"`,
		"webhook-incidents": `"event":"resolved"`,
		"slack-incidents":   `Closed: backup failed on db1\nIncidents are no longer sent to this address.`,
	} {
		t.Run(service, func(t *testing.T) {
			url, got := listen(t, nil)
			h := leading(t, Hooks{Services: services(t, service+" "+url+" KEY"), Cluster: "main"})
			backup := failureOf("backup", 0)
			h.surveyUntil("the incident", hasGot(got, "backup"), backup)
			h.Reload(Hooks{Cluster: "renamed"})
			backup.Title = "backup has news"
			h.surveyUntil("its end", h.isForgotten, backup, failureOf("newer", 1))
			if !hasGot(got, want)() || hasGot(got, "news")() || hasGot(got, "newer")() {
				t.Errorf("got %q", bodies(got))
			}
		})
	}
}

// Both keys belong to one service, which takes the withdrawal only after the page with the new key.
func TestAnIncidentStaysOpenIfTheNewAddressLeadsToTheSamePager(t *testing.T) {
	var pages atomic.Int32
	paged := make(chan struct{})
	url, got := listen(t, func(_ http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/new" && pages.Add(1) == 1:
			close(paged)
		case strings.HasSuffix(r.Header.Get("Idempotency-Key"), "-withdrawn"):
			select {
			case <-paged:
			case <-r.Context().Done():
			}
		}
	})
	h := leading(t, Hooks{Services: services(t, "pagerduty "+url+"/old OLD")})
	backup := failureOf("backup", 0)
	h.surveyUntil("the page", hasGot(got, "OLD"), backup)
	h.Reload(Hooks{Services: services(t, "pagerduty "+url+"/new NEW")})
	h.surveyUntil("a page after the withdrawal", func() bool { return pages.Load() == 2 }, backup)
	if all := bodies(got); !hasGot(got, `"resolve"`)() || !strings.Contains(all[len(all)-1], `"trigger"`) {
		t.Errorf("got %q", all)
	}
}

func TestAReceiverWhoseAddressCannotBeReadIsNotGone(t *testing.T) {
	url, got := listen(t, nil)
	h := leading(t, Hooks{})
	h.define(
		access.Scope{Name: "shop", Notify: []string{"webhook-incidents secret://hook"}},
		&orrerypb.SecretView{Scope: "shop", Sealed: []byte(url)},
	)
	cart := failureInScope("cart", "shop")
	h.surveyUntil("the incident", hasGot(got, "job:cart"), cart)
	open, surveys := h.cfg.OpenSecret, 0
	h.cfg.OpenSecret = func(string, []byte) (string, error) { return "", errors.New("unreadable") }
	h.surveyUntil("some surveys", func() bool { surveys++; return surveys > 10 }, cart)
	h.cfg.OpenSecret = open
	h.surveyUntil("its end", h.isForgotten)
	if slices.ContainsFunc(bodies(got), func(body string) bool { return strings.Contains(body, whyWithdrawn) }) {
		t.Errorf("got %q", bodies(got))
	}
}
