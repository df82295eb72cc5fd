package executor_test

import (
	"bytes"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/vault"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const password = "greetings,to:all&more"

// withSecret gives an attempt the secret db, as the cluster sends it.
func withSecret(t *testing.T, p actors.StartProcess, value string) actors.StartProcess {
	sealed, err := vault.New([]byte("the key of the cluster")).Seal("db", value)
	if err != nil {
		t.Fatal(err)
	}
	p.Run.Secrets = map[string][]byte{"db": sealed}
	return p
}

func withVault(log io.Writer) func(*executor.Config) {
	return func(c *executor.Config) {
		c.Options.OpenSecret = vault.New([]byte("the key of the cluster")).Open
		c.Log = slog.New(slog.NewTextHandler(log, nil))
	}
}

// A command gets the values of its secrets. They appear neither in any copy of its output nor on disk.
func TestSecretsOfCommands(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var log bytes.Buffer
	m := boot(t, dir, "r1", withVault(&log))
	said := make(chan string, 1)
	go func() {
		var text strings.Builder
		for text.Len() == 0 && t.Context().Err() == nil { // there is nothing to follow before the attempt begins
			_, _ = m.Spool().Follow(t.Context(), idOf(1), spool.Any, 0, func(r spool.Record) error {
				text.Write(r.Data)
				return nil
			})
			time.Sleep(time.Millisecond)
		}
		said <- text.String()
	}()
	p := withSecret(t, shellOf(1, map[string]string{
		"env": "PASSWORD=secret://db", "shell": "true",
		"command": `test ${#PASSWORD} -ge 18 && printf 'with %.9s' "$PASSWORD"; sleep 0.1; printf '%s!\n' "${PASSWORD#?????????}"; echo "$PASSWORD" >&2`,
	}), password)
	p.Run.Processors = map[string]*orrerypb.Processor{
		"log":   {Config: map[string]string{"forward": "true"}},
		"files": {Config: map[string]string{"log_dir": dir, "forward": "true"}},
	}
	r := m.run(p)
	if out := string(r.Output); !r.Succeeded || strings.Count(out, "[redacted]") != 2 {
		t.Errorf("%+v: %q", r, out)
	}
	if out, err := m.Spool().Tail(idOf(1), spool.Stdout, 100); err != nil || string(out) != "with [redacted]!\n" {
		// Two pipes have no order.
		t.Errorf("%q, %v", out, err)
	}
	if out := <-said; strings.Count(out, "[redacted]") != 2 || len(out) != len(r.Output) {
		t.Errorf("followed: %q", out)
	}
	m.Close()
	if out := log.String(); strings.Count(out, "[redacted]") != 2 {
		t.Errorf("logged: %s", out)
	}
	files := 0
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		files++
		if b, err := os.ReadFile(path); err != nil || bytes.Contains(b, []byte(password)) ||
			bytes.Contains(b, []byte(password[:9])) {
			t.Errorf("%s has the secret, or %v", path, err)
		}
		return nil
	})
	if err != nil || files < 4 {
		t.Error(files, err)
	}
}

func TestSecretsOfCalls(t *testing.T) {
	t.Parallel()
	alive := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		alive <- strings.Join([]string{r.URL.Query().Get("p"), r.Header.Get("X-Token"), string(body)}, "\n")
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "no "+r.URL.RawQuery+" "+r.Header.Get("X-Token"))
	}))
	defer server.Close()
	dir := t.TempDir()
	m := boot(t, dir, "r1", withVault(io.Discard))
	r := m.run(withSecret(t, order(1, "http", map[string]string{
		"url":     server.URL + `/?p={{secret "db"}}`,
		"method":  "POST",
		"body":    `{"p": "{{secret "db"}}"}`,
		"headers": `["X-Token: {{secret \"db\"}}"]`,
		"debug":   "true",
	}), password))
	if got, want := <-alive, password+"\n"+password+"\n"+`{"p": "`+password+`"}`; got != want {
		t.Errorf("heard %q, want %q", got, want)
	}
	out := string(r.Output)
	if r.Reason != execution.ReasonExit ||
		!strings.Contains(out, "no p=[redacted] [redacted]") ||
		strings.Contains(out, password[:9]) {
		t.Errorf("%+v: %q", r, out)
	}
}

// An attempt whose secrets are unavailable does not start, and says how to fix that.
func TestMissingSecrets(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	m := boot(t, dir, "r1", withVault(io.Discard))
	elsewhere, err := vault.New([]byte("another")).Seal("db", password)
	if err != nil {
		t.Fatal(err)
	}
	for want, sealed := range map[string]map[string][]byte{
		"set it with `orrery secret set db`":                                                    nil,
		"another `encrypt` key: list that key after the new one, or run `orrery secret set db`": {"db": elsewhere},
		"restricted to jobs written by an admin: ask an admin to save this job again":           {"db": {}},
	} {
		p := shellOf(nextFence(), map[string]string{"command": "true", "env": `A={{secret "db"}}`})
		p.Run.Secrets = sealed
		r := m.run(p)
		if r.Reason != execution.ReasonStartFailed || !strings.Contains(string(r.Output), want) || !r.Started.IsZero() {
			t.Errorf("%+v: %q, want %q", r, r.Output, want)
		}
	}
	if r := m.run(shellOf(nextFence(), map[string]string{"command": "true"})); !r.Succeeded {
		t.Errorf("one without: %+v: %q", r, r.Output)
	}
}
