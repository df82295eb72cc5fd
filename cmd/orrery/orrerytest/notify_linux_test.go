package orrerytest

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestAFailingReceiverIsNamedWithACure_long(t *testing.T) {
	s := newSession(t)
	var repaired atomic.Bool
	host := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/bad" && !repaired.Load() {
			w.WriteHeader(http.StatusGone)
		}
	}))
	defer host.Close()
	for _, name := range []string{"ops", "bad"} {
		s.pipe(host.URL+"/"+name, "notify set --service webhook "+name, exit.OK)
	}
	for _, job := range []string{"one", "two"} {
		s.apply(`{name: ` + job + `, schedule: "@manually", command: "true", notify: {on: always}}`)
		s.do("job run " + job)
		s.poll(func() error {
			if text, _ := s.try("", "job attention "+job, exit.OK); !strings.Contains(text, "receiver bad") {
				return errors.New("the receiver is not blamed: " + text)
			}
			return nil
		})
	}
	text := s.pipe("", "status", exit.Failed, `410 Gone, so the message about execution \d was dropped \(receiver bad\)`, "orrery notify test bad")
	if !strings.Contains(text, "2 things") {
		t.Errorf("want both jobs to need attention:\n%s", text)
	}
	s.do("notify list", "bad .*410 Gone")
	s.pipe("", "notify test", exit.Usage, "the cluster has bad, ops")
	s.pipe("", "notify test bad", exit.Failed, "410 Gone")
	repaired.Store(true)
	s.do("notify test bad")
	s.until("status", "all is well")
}
