package notify

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/resend/resendtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/notify/mailtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAWebhookDoesNotTryEachIdleConnection(t *testing.T) {
	for path, dropped := range map[string]int32{"/die": 2, "/stale": 1} {
		s, h := resendtest.New(t), open(t, Hooks{}, nil)
		for range resendtest.Crowd {
			n, _ := failed("")
			n.Webhook = &orrerypb.Webhook{Url: s.URL + "/crowd"}
			h.Notify(n)
		}
		for range resendtest.Crowd {
			h.next()
		}
		done := h.post(job.Webhook{URL: s.URL + path})
		if s.Dropped.Load() != dropped || (done.Err == "") != (path == "/stale") {
			t.Errorf("%s: dropped %d times, want %d: %+v", path, s.Dropped.Load(), dropped, done)
		}
		if !h.log.Has("sent again on a new connection") {
			t.Errorf("%s: the log has no repeat:\n%s", path, h.log.String())
		}
	}
}

func TestAnAcceptedMailIsDeliveredWhateverFollows(t *testing.T) {
	server := mailtest.New(t, mailtest.Options{Answers: map[string]string{"RSET": "421 closing"}})
	h := mailer(t, server, Mail{}, owned("ann@example.org"))
	if done := h.notify(end(7, execution.OutcomeFailed)); done.Err != "" || len(server.Letters()) != 1 {
		t.Errorf("%d letters: %+v", len(server.Letters()), done)
	}
}
