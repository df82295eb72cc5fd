package program

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func script(text string, args ...string) Command {
	return Command{Name: "sh", Args: append([]string{"-c", text, "sh"}, args...), Timeout: time.Minute}
}

func wantOutput(t *testing.T, c Command, want string) {
	t.Helper()
	output, err := c.Output(t.Context())
	got := string(output)
	if err != nil {
		got += err.Error()
	}
	if got != want {
		t.Errorf("%q: got %q, want %q", c.Args, got, want)
	}
}

func TestOutput(t *testing.T) {
	for want, c := range map[string]Command{
		"a b\n":                               script(`cat; echo "$1"; echo note >&2`, "a b"),
		"early\n":                             script("echo early; while echo >&2; do sleep 0.1; done &"),
		`sh: exit status 3: "last"`:           script(`echo out; printf 'first\nlast\n' >&2; exit 3`),
		`sh: exit status 1: "bad *** k=***"`:  script(`echo bad "$@" >&2; false`, "hunter2==", "k=hunter3"),
		"sh: printed nothing":                 script("echo"),
		"sh: printed more than 1048576 bytes": script("yes"),
		"sleep: did not end within 10ms":      {Name: "sleep", Args: []string{"600"}, Timeout: 10 * time.Millisecond},

		"./none cannot start: no such file or directory": {Name: "./none", Timeout: time.Minute},
	} {
		wantOutput(t, c, want)
	}
}

func TestCancellationEndsTheChildrenOfAScript(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := script(`sleep 120 > "$1" & wait`, path).Output(ctx)
		ended <- err
	}()
	pipe, err := os.Open(path) // waits for the child
	cancel()
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()
	pipe.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(pipe); err != nil {
		t.Errorf("the child lives on: %v", err)
	}
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// While SIGCHLD is ignored the kernel reaps every child, like a supervisor that always comes first.
func TestOutputOfAChildThatAnotherHasReaped(t *testing.T) {
	signal.Ignore(syscall.SIGCHLD)
	defer signal.Notify(make(chan os.Signal, 1), syscall.SIGCHLD) // Reset would leave it ignored
	wantOutput(t, script("echo token"), "token\n")
	wantOutput(t, script("echo expired >&2; exit 1"), `sh: printed nothing: "expired"`)
}
