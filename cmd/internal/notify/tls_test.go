package notify

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
)

func TestAWebhookResumesItsTLSSession(t *testing.T) {
	resumed := make(chan bool, 2)
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		resumed <- r.TLS.DidResume
	}))
	defer s.Close()
	h := open(t, Hooks{}, nil)
	h.client.transport.Pool.TLSClientConfig.RootCAs = s.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	for i, want := range []bool{false, true} {
		if done := h.post(job.Webhook{URL: s.URL}); done.Err != "" || <-resumed != want {
			t.Errorf("request %d, whose resumption should be %t: %+v", i+1, want, done)
		}
	}
}
