package httpapi_test

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

// logLines collects a log. It is safe for concurrent use.
type logLines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

// last returns the latest line that has a text.
func (l *logLines) last(text string) (found string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		if strings.Contains(line, text) {
			found = line
		}
	}
	return found
}

func TestAuditLinesCarryScopeRoleAndGroups(t *testing.T) {
	lines := &logLines{}
	w := newTeams(t, func(o *httpapi.Options) { o.Log = slog.New(slog.NewJSONHandler(lines, nil)) })
	w.apply(`
- {scope: north, run_as: [any], write: [builders]}
- {scope: south, run_as: [any], run: [helpers]}
- {name: up, scope: north, schedule: "@manually", command: "true"}
- {name: down, scope: south, schedule: "@manually", command: "true"}`)
	person := w.login("ann@example.com", time.Hour, "builders", "helpers", "choir")
	for path, want := range map[string]string{
		"/v1/jobs/up/disable":   `"scope":"north","role":"write","groups":["builders","helpers"]`,
		"/v1/jobs/down/run":     `"scope":"south","role":"run","groups":["builders","helpers"]`,
		"/v1/jobs/down/disable": `"scope":"south","role":"run","groups":["builders","helpers"]`, // which is refused
	} {
		w.try(w.a, person, "POST", path, "")
		if line := lines.last(path); !strings.Contains(line, want) {
			t.Errorf("%s: %s, want %s", path, line, want)
		}
	}
}
