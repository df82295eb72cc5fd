package executor_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestLegacyAttemptsSendReferencesAsText(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	defer server.Close()
	const body = `Dear {{param "name"}}, on {{param "date"}}`
	run := order(1, "http", map[string]string{"url": server.URL, "method": "POST", "body": body})
	run.Run.Legacy = true
	if r := boot(t, t.TempDir(), "r1").run(run); string(r.Output) != body {
		t.Errorf("%+v: %q", r, r.Output)
	}
}
