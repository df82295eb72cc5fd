package orrerytest

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// The control sequences that switch to the alternate screen without a cursor, and back.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l"
	leaveScreen = "\x1b[?25h\x1b[?1049l"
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
			if code := runWith(ctx, []string{"top"}, terminal, terminal, terminal); code != exit.OK {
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
		runWith(ctx, []string{"top", "--addr", server.URL, "--every", "500ms"}, terminal, terminal, terminal)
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
	shows("No update since ")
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
		"":    {"All is well\n", "RUNNING", "NEXT", "backup  12m\n"},
		"ill": {"2 things need attention\n", "4 of 5 members reachable", "- job backup failed"},
	} {
		stdout, stderr, code := run(t, "", "top", "--token", token)
		for _, part := range want {
			if code != exit.OK || !strings.Contains(stdout, part) {
				t.Errorf("exit code %d, %s; %q is missing in\n%s", code, stderr, part, stdout)
			}
		}
	}
}
