package notify

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
)

func TestAReceiverFailsUntilItIsCured(t *testing.T) {
	for name, cure := range map[string]func(h *harness, url string){
		"a delivery":  func(h *harness, _ string) { h.notify(end(9, orrery.OutcomeLost)) },
		"a test":      func(h *harness, _ string) { _, _ = h.Test(t.Context(), "config:1", "", orrery.NewsFailure) },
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
		for id := range uint64(3) {
			h.notify(end(id+1, orrery.OutcomeFailed))
		}
		h.batcher.now = func() time.Time { return time.Now().Add(batchWindow) }
		h.notify(end(2, orrery.OutcomeFailed))
		h.notify(end(3, orrery.OutcomeFailed))    // was in the refused batch
		h.notify(end(4, orrery.OutcomeSucceeded)) // is not for a chat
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
