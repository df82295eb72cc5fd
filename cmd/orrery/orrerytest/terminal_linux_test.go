package orrerytest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/check"
)

const (
	escape = "\x1b]0;owned\a\x1b[2J"     // a new title, and a cleared screen
	bold   = "\x1b[1mM\xfcnchen\x1b[0m " // in Latin-1
)

// hostile starts an agent whose responses contain control sequences.
func hostile(t *testing.T) string {
	answer := func(w http.ResponseWriter, v any) {
		w.Header().Set("Content-Type", "application/json")
		if err := json.NewEncoder(w).Encode(v); err != nil {
			t.Error(err)
		}
	}
	x := api.Execution{
		ID:       "1",
		JobName:  "a",
		State:    "succeeded",
		Success:  true,
		Attempt:  1,
		Reason:   escape,
		NodeName: "\u009b2J" + escape,
	}
	job := api.Job{
		Name:           "a",
		DisplayName:    "\u009b2J\u202e" + escape,
		Schedule:       escape,
		ExecutorConfig: map[string]string{"command": escape + "\nx"},
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/jobs", func(w http.ResponseWriter, _ *http.Request) { answer(w, []api.Job{job}) })
	for _, kind := range []string{"scopes", "calendars", "pauses", "resources"} {
		mux.HandleFunc("GET /v1/"+kind, func(w http.ResponseWriter, _ *http.Request) { answer(w, []api.NamedView{}) })
	}
	mux.HandleFunc("GET /v1/jobs/a", func(w http.ResponseWriter, _ *http.Request) { answer(w, job) })
	mux.HandleFunc("GET /v1/jobs/a/executions/1", func(w http.ResponseWriter, _ *http.Request) { answer(w, x) })
	mux.HandleFunc("GET /v1/executions", func(w http.ResponseWriter, _ *http.Request) { answer(w, []api.Execution{x}) })
	mux.HandleFunc("GET /v1/jobs/gone", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusNotFound)
		answer(w, api.Problem{Code: check.NotFound, Status: 404, Detail: "there is no " + escape})
	})
	mux.HandleFunc("GET /v1/jobs/a/executions/1/output", func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("follow") {
			fmt.Fprint(w, bold+escape)
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		for kind, data := range map[string]any{
			"output": api.OutputEvent{Stream: "stdout", Data: "wrong", Raw: []byte(bold + escape)},
		} {
			text, _ := json.Marshal(data)
			fmt.Fprintf(w, "event: %s\ndata: %s\n\n", kind, text)
		}
		fmt.Fprint(w, "event: end\ndata: {}\n\n")
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

// newTerminal returns both ends of a pseudo-terminal.
func newTerminal(t *testing.T) (user, terminal *os.File) {
	t.Helper()
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		longtest.Missing(t, "kernel", err)
	}
	t.Cleanup(func() { master.Close() })
	unlock := 0
	if err := unix.IoctlSetPointerInt(int(master.Fd()), unix.TIOCSPTLCK, unlock); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(master.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		longtest.Missing(t, "kernel", err)
	}
	return master, terminal
}

// onScreen runs a command with a terminal as stdout and stderr, and returns what the terminal received.
func onScreen(t *testing.T, args ...string) string {
	t.Helper()
	master, terminal := newTerminal(t)
	shown := make(chan string)
	go func() {
		var all bytes.Buffer
		_, _ = all.ReadFrom(master) // fails once the terminal is closed
		shown <- all.String()
	}()
	runWith(context.Background(), args, strings.NewReader(""), terminal, terminal)
	terminal.Close()
	return <-shown
}

func TestTablesFitTheTerminal(t *testing.T) {
	user, terminal := newTerminal(t)
	defer terminal.Close()
	if err := unix.IoctlSetWinsize(int(user.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Col: 40, Row: 20}); err != nil {
		t.Fatal(err)
	}
	filtered, _ := printer.Filter(terminal)
	for out, want := range map[io.Writer]int{filtered: 40, new(bytes.Buffer): 0} {
		got := -1
		cmd := &cobra.Command{Run: func(cmd *cobra.Command, _ []string) { got = printer.Width(cmd.OutOrStdout()) }}
		if err := usage.Execute(t.Context(), cmd, nil, nil, out, io.Discard); err != nil || got != want {
			t.Errorf("width of %T: %d, %v; want %d", out, got, err, want)
		}
	}
}

// The progress line must be redrawn in place, although the terminal filter escapes cursor movements.
func TestRehearsalProgressStaysOnOneLine(t *testing.T) {
	got := onScreen(t,
		"rehearse",
		"--crontab",
		"testdata/rehearsal/shop.crontab",
		"--for",
		"1h",
		"--members",
		"testdata/rehearsal/members.yml",
	)
	if !strings.Contains(got, "rehearsing:") ||
		strings.Contains(got, "\nrehearsing:") ||
		strings.Contains(got, `\u001b`) {
		t.Errorf("the terminal got %q", got)
	}
}

func TestControlCharactersAreEscaped(t *testing.T) {
	t.Setenv("ORRERY_ADDR", hostile(t))
	t.Setenv("ORRERY_TOKEN", "")
	for command, want := range map[string]string{
		"job get a":               "owned",
		"job get a -o json":       "owned",
		"job get a -o table":      "owned",
		"job list":                "owned",
		"job export":              "owned",
		"job get gone":            `there is no \u001b]0;owned\u0007\u001b[2J`,
		"execution list":          "owned",
		"execution get a 1":       "owned",
		"execution logs a 1":      "\x1b[1mM\\xfcnchen\x1b[0m \\u001b]0;owned\\u0007\\u001b[2J",
		"execution logs a 1 -f":   "\x1b[1mM\\xfcnchen\x1b[0m \\u001b]0;owned\\u0007\\u001b[2J",
		"execution wait a 1":      "owned",
		"job history \x1b[2Jnone": "unknown to this member",
	} {
		got := onScreen(t, strings.Split(command, " ")...)
		if !strings.Contains(got, want) {
			t.Errorf("%q shows %q, want %q", command, got, want)
		}
		rest := strings.NewReplacer("\x1b[1m", "", "\x1b[0m", "", "\x1b[m", "").Replace(got)
		if strings.ContainsAny(rest, "\x1b\a\u009b\u202e") {
			t.Errorf("%q controls the terminal: %q", command, got)
		}
	}
}

// Files and pipes get a job's output byte for byte.
func TestFilesGetExactOutput(t *testing.T) {
	t.Setenv("ORRERY_ADDR", hostile(t))
	t.Setenv("ORRERY_TOKEN", "")
	for _, args := range [][]string{{"execution", "logs", "a", "1"}, {"execution", "logs", "a", "1", "-f"}} {
		if got, _, code := run(t, "", args...); got != bold+escape || code != 0 {
			t.Errorf("%q: %q, exit code %d", args, got, code)
		}
	}
}

// Completion scripts expand what they receive, so names with special characters are not offered.
func TestOnlyPlainNamesAreCompleted(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode([]api.Job{
			{Name: "täglich.1"}, {Name: "$(touch x)"}, {Name: "-rf"}, {Name: "a`b`"}, {Name: "a\nb"},
		})
	}))
	t.Cleanup(server.Close)
	t.Setenv("ORRERY_ADDR", server.URL)
	if got, _, _ := run(t, "", "__complete", "job", "get", ""); got != "täglich.1\n:4\n" {
		t.Errorf("completes %q", got)
	}
}

// The user must learn of missing secrets when exporting, not when restoring.
func TestAnExportWithoutSecretsWarns(t *testing.T) {
	env := "A=[redacted]"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode([]api.Job{
			{Name: "a", Executor: "shell", ExecutorConfig: map[string]string{"env": env}},
			{Name: "b"},
		})
	}))
	t.Cleanup(server.Close)
	t.Setenv("ORRERY_ADDR", server.URL)
	_, stderr, _ := run(t, "", "job", "export")
	if !strings.Contains(stderr, "1 of 2 jobs have [redacted] in place of secrets") {
		t.Errorf("says %q", stderr)
	}
	env = "A=1"
	if _, stderr, _ := run(t, "", "job", "export"); stderr != "" {
		t.Errorf("a complete export prints %q", stderr)
	}
}

// Irreversible commands ask on a terminal, naming their target. Scripts are not asked.
func TestConfirmationOnATerminal(t *testing.T) {
	agent := newFakeAgent(t)
	const leave, del = "Make one, the leader, leave the cluster and stop? [y/N] ", "Delete tidy, report with all versions? [y/N] "
	const pause = "This stops all jobs of all teams until orrery resume; orrery pause set pauses only some.\nPause the whole cluster? [y/N] "
	const paused = "the schedule is paused: run orrery resume to continue\n"
	const tidy = "warning: job tidy: deleting it cancels 1 waiting execution\n"
	const both = tidy + "warning: job report: deleting it cancels 1 waiting execution\n"
	for _, test := range []struct {
		command, typed string // "": stdin is not a terminal
		code           int
		want           string
	}{
		{"leave", "", exit.OK, "one is leaving\n"},
		{"leave", "y\n", exit.OK, leave + "one is leaving\n"},
		{"leave", "\n", exit.Failed, leave + "orrery: aborted: nothing was changed\n"},
		{"member leave --yes", "\n", exit.OK, "one is leaving\n"},
		{"job delete tidy report", "", exit.OK, both + "deleted tidy\ndeleted report\n"},
		{"job delete tidy report", "yes\n", exit.OK, both + del + "deleted tidy\ndeleted report\n"},
		{"job delete tidy report", "no\n", exit.Failed, both + del + "orrery: aborted: nothing was changed\n"},
		{"pause", "", exit.OK, paused},
		{"pause", "y\n", exit.OK, pause + paused},
		{"pause", "\n", exit.Failed, pause + "orrery: aborted: nothing was changed\n"},
		{"pause -y", "\n", exit.OK, paused},
		{"secret delete db", "\n", exit.Failed, "Delete db? [y/N] orrery: aborted: nothing was changed\n"},
		{
			"secret delete db",
			"y\n",
			exit.Conflict,
			`Delete db? [y/N] orrery: delete db: secret "db": jobs refer to it, and would fail without: a` + "\n",
		},
		{"job delete tidy -y", "\n", exit.OK, tidy + "deleted tidy\n"},
	} {
		var stderr bytes.Buffer
		args := append(strings.Fields(test.command), "--addr", agent.server.URL)
		code := runWith(context.Background(), args, typing(t, test.typed), io.Discard, &stderr)
		if code != test.code || stderr.String() != test.want {
			t.Errorf("%s, %q: exit code %d, want %d; got %q, want %q",
				test.command, test.typed, code, test.code, stderr.String(), test.want)
		}
	}
}

func TestResumeAsksWhatToRun(t *testing.T) {
	agent := newFakeAgent(t)
	const end = "POST /v1/pauses/deploy/end"
	for typed, want := range map[string]string{
		"":       end,
		"y\n":    end,
		"Skip\n": end + "?missed=skip",
		"once\n": end + "?missed=once",
		"\n":     "",
		"some\n": "",
	} {
		agent.reset()
		code := runWith(
			t.Context(),
			[]string{"resume", "deploy", "--addr", agent.server.URL},
			typing(t, typed),
			io.Discard,
			io.Discard,
		)
		got := ""
		for _, request := range agent.asked {
			if strings.HasPrefix(request, "POST") {
				got = request
			}
		}
		if got != want || (code == exit.OK) != (want != "") {
			t.Errorf("%q: exit code %d after %q, want %q", typed, code, got, want)
		}
	}
}

// typing returns a terminal with text typed into it, or a non-terminal for "".
func typing(t *testing.T, text string) io.Reader {
	if text == "" {
		return strings.NewReader("")
	}
	user, terminal := newTerminal(t)
	t.Cleanup(func() { terminal.Close() })
	if _, err := user.WriteString(text); err != nil {
		t.Fatal(err)
	}
	return terminal
}
