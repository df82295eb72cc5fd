package orrerytest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/kballard/go-shellquote"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/memserver"
)

// session types commands against a server.
type session struct {
	*testing.T
	addr string
	dir  string // for files that jobs write
}

// try runs a command, and returns its output, or an error unless it exits with code and prints all the patterns.
func (s session) try(stdin, command string, code int, patterns ...string) (string, error) {
	words, err := shellquote.Split(command)
	if err != nil {
		return "", err
	}
	stdout, stderr, got := run(s.T, stdin, append(words, "--addr", s.addr)...)
	if got != code {
		return "", fmt.Errorf("orrery %s: exit code %d, want %d:\n%s%s", command, got, code, stdout, stderr)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(stdout + stderr) {
			return "", fmt.Errorf("orrery %s: no %q in:\n%s%s", command, pattern, stdout, stderr)
		}
	}
	return stdout, nil
}

func (s session) pipe(stdin, command string, code int, patterns ...string) string {
	s.Helper()
	stdout, err := s.try(stdin, command, code, patterns...)
	if err != nil {
		s.Fatal(err)
	}
	return stdout
}

func (s session) do(command string, patterns ...string) string {
	s.Helper()
	return s.pipe("", command, exit.OK, patterns...)
}

// apply applies definitions in which DIR stands for the session's directory.
func (s session) apply(definitions string, patterns ...string) {
	s.Helper()
	s.pipe(strings.ReplaceAll(definitions, "DIR", s.dir), "job apply -f -", exit.OK, patterns...)
}

// until repeats a command until it prints all the patterns.
func (s session) until(command string, patterns ...string) {
	s.Helper()
	s.poll(func() error { _, err := s.try("", command, exit.OK, patterns...); return err })
}

// write creates a file in the session's directory.
func (s session) write(name, text string) {
	s.Helper()
	if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600); err != nil {
		s.Fatal(err)
	}
}

// remove removes a file from the session's directory.
func (s session) remove(name string) {
	s.Helper()
	if err := os.Remove(filepath.Join(s.dir, name)); err != nil {
		s.Fatal(err)
	}
}

// untilFile waits until a file that jobs write has the given words.
func (s session) untilFile(name string, words ...string) {
	s.Helper()
	s.poll(func() error {
		text, _ := os.ReadFile(filepath.Join(s.dir, name))
		if got, want := strings.Join(strings.Fields(string(text)), " "), strings.Join(words, " "); got != want {
			return fmt.Errorf("%s has %q, want %q", name, got, want)
		}
		return nil
	})
}

func (s session) poll(try func() error) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	if err := live.Poll(ctx, 100*time.Millisecond, try); err != nil {
		s.Fatal(err)
	}
}

// newMemorySession begins a test with a server in memory, whose commands behave as in [memserver.Machine].
func newMemorySession(t *testing.T) session {
	t.Parallel()
	return session{t, memserver.Serve(t), t.TempDir()}
}

// newSession begins a long test with one real agent. Prefer [newMemorySession], unless the test needs what a process
// does, or the agent's notifications, triggers, snapshots, archive or metrics.
func newSession(t *testing.T) session {
	longtest.Only(t)
	t.Parallel()
	return startSession(t)
}

// startSession starts a cluster of one server.
func startSession(t *testing.T) session { return startSessionWith(t, "", nil) }

// startSessionWith is startSession with some keys of the configuration, and an admin's token unless that is "".
func startSessionWith(t *testing.T, token string, settings map[string]any) session {
	dir := t.TempDir() // first, so that the test's folders outlive the cluster, which may keep its archive in one
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := live.New(live.Options{Programs: programs, Servers: 1, Direct: true, Token: token, Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cluster.Close() })
	if err := cluster.Start(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	leader, err := cluster.Ready(ctx)
	if err != nil {
		t.Fatal(err)
	}
	s := session{t, leader.URL(), dir}
	if token != "" {
		s.addr = strings.Replace(s.addr, "://", "://x:"+token+"@", 1)
	}
	s.apply("{calendar: first, dates: [01-01]}") // waits until the new cluster has raised the version of its state
	s.do("calendar delete first")
	return s
}

// id runs a command that prints only an ID or a key, and returns that.
func (s session) id(command string, patterns ...string) string {
	s.Helper()
	return strings.TrimSpace(s.do(command, patterns...))
}

// latest waits until the latest execution of a job is in a state, and returns its ID.
func (s session) latest(job, state string) string {
	s.Helper()
	list := "execution list --limit 1 " + job
	s.until(list, job+" +"+state)
	return strings.Fields(strings.Split(s.do(list), "\n")[1])[0]
}

// get reads from the API. Unlike a command, it opens no new connection.
func (s session) get(path string, into any) {
	response, err := http.Get(s.addr + path)
	if err != nil {
		s.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(into); err != nil {
		s.Fatalf("GET %s: %s: %v", path, response.Status, err)
	}
}
