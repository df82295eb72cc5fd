package main

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

// top restores the terminal, however it ends.
func TestTopRestoresTheTerminal(t *testing.T) {
	t.Setenv("ORRERY_ADDR", newFakeAgent(t).server.URL)
	t.Setenv("ORRERY_TOKEN", "")
	for name, end := range map[string]string{"q": "q", "Ctrl-C": "\x03", "a signal": ""} {
		t.Run(name, func(t *testing.T) {
			user, terminal := newTerminal(t)
			before, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			shown := make(chan string)
			go func() {
				var all strings.Builder
				for piece, asked := make([]byte, 4096), false; ; {
					n, err := user.Read(piece)
					all.Write(piece[:n])
					if !asked && strings.Contains(all.String(), "backup") {
						asked = true
						if end == "" {
							cancel()
						} else {
							_, _ = io.WriteString(user, end)
						}
					}
					if err != nil || strings.HasSuffix(all.String(), leaveScreen) {
						shown <- all.String()
						return
					}
				}
			}()
			if code := execute(ctx, []string{"top"}, terminal, terminal, terminal); code != exitOK {
				t.Errorf("exit code %d", code)
			}
			after, err := unix.IoctlGetTermios(int(terminal.Fd()), unix.TCGETS)
			if err != nil || *after != *before {
				t.Errorf("%v: the terminal was %+v, and is %+v", err, before, after)
			}
			terminal.Close()
			got := <-shown
			if !strings.HasPrefix(got, enterScreen+"\x1b[H\x1b[") || !strings.Contains(got, "All is well") {
				t.Errorf("%q", got)
			}
		})
	}
}

// A member that hangs causes no error for a long time.
func TestTopSaysSinceWhenItKnowsNothing(t *testing.T) {
	t.Parallel()
	var hangs sync.RWMutex
	agent := newFakeAgent(t).server.Config.Handler
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		hangs.RLock()
		defer hangs.RUnlock()
		agent.ServeHTTP(w, r)
	}))
	defer server.Close()
	user, terminal := newTerminal(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	go func() {
		defer terminal.Close()
		execute(ctx, []string{"top", "--addr", server.URL, "--every", "500ms"}, terminal, terminal, terminal)
		_, _ = io.WriteString(terminal, "\n") // ends the last line
	}()
	screen := bufio.NewScanner(user)
	shows := func(text string) {
		t.Helper()
		for screen.Scan() {
			if strings.Contains(screen.Text(), text) {
				return
			}
			if strings.Contains(screen.Text(), leaveScreen) { // a pending read of a key keeps the terminal open
				_, _ = io.WriteString(user, "\n")
			}
		}
		t.Errorf("top never showed %q", text)
	}
	shows("All is well")
	hangs.Lock()
	shows("Nothing is known since ")
	shows("the member does not answer")
	hangs.Unlock()
	shows("All is well")
	_, _ = io.WriteString(user, "q")
	shows(leaveScreen)
}

// A file gets one screen.
func TestTopWithoutATerminal(t *testing.T) {
	t.Setenv("ORRERY_ADDR", newFakeAgent(t).server.URL)
	for token, want := range map[string][]string{
		"":    {"All is well\n", "jobs: 3; running or waiting executions: 2\n", "RUNNING", "NEXT", "backup  12m\n"},
		"ill": {"2 things need attention\n", "4 of 5 members reachable", "- job backup failed"},
	} {
		stdout, stderr, code := run(t, "", "top", "--token", token)
		for _, part := range want {
			if code != exitOK || !strings.Contains(stdout, part) {
				t.Errorf("exit code %d, %s; %q is missing in\n%s", code, stderr, part, stdout)
			}
		}
	}
}

// On any terminal, every list is shown and no line is too long.
func TestTopFitsTheTerminal(t *testing.T) {
	v := topView{
		Overview: api.Overview{
			Status: api.Status{
				Member:        "a",
				Leader:        "a",
				Members:       3,
				AllAttention:  21,
				OtherProblems: []string{"member b does not answer"},
				Problems:      []string{"member b does not answer", "job x failed 5m ago: exit code 3"},
			},
			At:      noon,
			Running: 70,
		},
	}
	for range 20 {
		v.Attention = append(v.Attention, api.Attention{
			Job:      "x",
			Kind:     "failed",
			Since:    noon,
			Cause:    "exit code 3",
			LastLine: escape + strings.Repeat("long ", 50),
		})
		v.running = append(v.running, api.Execution{JobName: "y", ID: "7", StartedAt: noon})
		v.Waits = append(v.Waits, api.Wait{Why: "no member has role=db", Count: 3})
		v.Next = append(v.Next, api.UpcomingStart{Job: "z", At: noon.Add(time.Hour)})
	}
	all := v.lines(noon.Add(time.Minute), 70, 24)
	var text strings.Builder
	for _, line := range all {
		if n := len([]rune(line.text)); n > 70 {
			t.Errorf("%d characters: %q", n, line.text)
		}
		text.WriteString(line.text + "\n")
	}
	for _, want := range []string{
		"22 things need attention", "- member b does not answer",
		"a has been leader for ", "ATTENTION", "WAITING", "RUNNING", "NEXT", "z ",
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("%q is missing", want)
		}
	}
	if len(all) > 24 || strings.ContainsAny(text.String(), "\x1b\a") || t.Failed() {
		t.Errorf("%d lines:\n%s", len(all), text.String())
	}
}

func TestTopLeavesOutOnlyTheProblemsThatItLists(t *testing.T) {
	v := topView{Overview: api.Overview{Status: api.Status{Member: "a"}}}
	v.ProblemOf(api.KindJob, "job f runs on both sides")
	v.AttentionProblem(api.KindJob, "job f failed")
	expect := func(want string) {
		t.Helper()
		var shown []string
		for _, line := range v.lines(noon, 200, 0) {
			if strings.HasPrefix(line.text, "- ") || strings.HasPrefix(line.text, "ATTENTION") {
				shown = append(shown, strings.Join(strings.Fields(line.text), " "))
			}
		}
		if got := strings.Join(shown, "\n"); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
	expect("- job f runs on both sides\n- job f failed") // an older release has no list
	v.Attention = []api.Attention{{Job: "f", Kind: "failed", Stranded: []string{"g"}}}
	v.AllAttention = 9
	expect("- job f runs on both sides\nATTENTION FOR SINCE CAUSE CURE and 7 more")
}
