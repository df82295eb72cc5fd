package orrerytest

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// notify test prints a result for each receiver, and no secrets.
func TestNotifyTest(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, "/gone") {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "orrery.yml")
	_, stderr, code := run(t, "", "notify", "test", "--config", file)
	if code != exit.Usage || !strings.Contains(stderr, "no such file") {
		t.Errorf("without the file: exit %d\n%s", code, stderr)
	}
	if _, stderr, code := run(t, "", "notify", "test", "--when", "never"); code != exit.Usage ||
		!strings.Contains(stderr, "--when \"never\": expected ") {
		t.Errorf("an unknown kind: exit %d\n%s", code, stderr)
	}
	for text, want := range map[string]struct {
		out, err string
		code     int
	}{
		"notify: [\"slack URL/s3cret\"]\n": {
			out: "slack URL: sent failure, recovery, missed, slow, late\n",
		},
		"notify: [\"slack URL/s3cret\", \"ntfy URL/gone-s3cret\"]\n": {
			"slack URL: sent failure, recovery, missed, slow, late\nntfy URL: failed: URL answered 404 Not Found\n",
			"1 of 2 notifications failed",
			exit.Failed,
		},
		"notify: [\"slak URL/s3cret\"]\n": {
			"", "notify: 1: expected a line that begins with one of slack, ", exit.Usage,
		},
		"server: true\n": {
			"", "no receiver is configured: set notify, mail-host or webhook-endpoint", exit.Usage,
		},
	} {
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(text, "URL", server.URL)), 0o600); err != nil {
			t.Fatal(err)
		}
		stdout, stderr, code := run(t, "", "notify", "test", "--config", file)
		if stdout != strings.ReplaceAll(want.out, "URL", server.URL) || !strings.Contains(stderr, want.err) ||
			code != want.code || strings.Contains(stdout+stderr, "s3cret") {
			t.Errorf("%s: exit %d\n%s%s", text, code, stdout, stderr)
		}
	}
}
