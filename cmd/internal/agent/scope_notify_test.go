package agent_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
)

// The member has no receivers, so only the scope makes the state queue a message.
func TestAFailureReachesTheChannelOfItsScope(t *testing.T) {
	t.Parallel()
	posts := make(chan string, 10)
	slack := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		posts <- r.URL.Path + " " + string(text)
	}))
	defer slack.Close()
	r := startWith(t, agent.Options{Config: devConfig(t, "--api-token", tokenLine, "--scope-notify-allow", slack.Listener.Addr().String())}, token)
	must := func(method, path string, body any) {
		t.Helper()
		code, text := 0, ""
		r.until("answer to "+path, func() bool {
			code, text = r.ask(method, path, body, token)
			return code != http.StatusServiceUnavailable
		})
		if code >= http.StatusMultipleChoices {
			t.Fatalf("%s: %d %s", path, code, text)
		}
	}
	for scope, when := range map[string][]string{"shop": nil, "billing": {"missed"}} {
		must("PUT", "/v1/scopes/"+scope, map[string]any{
			"scope":       scope,
			"run_as":      []string{"any"},
			"notify":      []string{"slack secret://" + scope},
			"notify_when": when,
		})
		must("PUT", "/v1/secrets/"+scope, map[string]any{"scope": scope, "value": slack.URL + "/" + scope})
	}
	for _, scope := range []string{"", "billing", "shop"} {
		job := shell("of-"+scope, "@manually", "false")
		job["scope"] = scope
		must("POST", "/v1/jobs", job)
		must("POST", "/v1/jobs/of-"+scope+"/run?wait=1m", nil)
	}
	select {
	case post := <-posts:
		if !strings.HasPrefix(post, "/shop ") || !strings.Contains(post, "of-shop failed") {
			t.Errorf("posted %s", post)
		}
	case <-time.After(timeout):
		t.Error("nothing was posted")
	}
}
