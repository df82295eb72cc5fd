//go:build unix

package cronshell

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition/crontab"
)

// Run runs the former shell with args, which start with -c, and returns its exit code. It takes over the process:
// its environment, standard streams and signals. If a signal killed the shell, the process dies of that signal.
//
// The process ends up to [patience] after the shell if the cluster is unreachable.
func Run(args []string) (exitCode int) {
	shell := cmp.Or(take(crontab.VarShell), "/bin/sh")
	base := take(crontab.VarPing)
	job := take(crontab.VarJob)
	os.Setenv("SHELL", shell) // flock -c, ssh and others run it
	if base == "" || job == "" {
		return cannotRun(shell, syscall.Exec(shell, append([]string{shell}, args...), os.Environ()))
	}
	p := pinger{
		url:    strings.TrimRight(base, "/") + "/" + url.PathEscape(job),
		run:    rand.Text(),
		caFile: os.Getenv("ORRERY_CA_FILE"),
	}
	signals := catchSignals()
	cmd := &exec.Cmd{Path: shell, Args: append([]string{shell}, args...), Stdin: os.Stdin}
	out := tap(cmd)
	err := cmd.Start()

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	started := make(chan error, 1)
	go func() { started <- p.ping(ctx, "start", nil) }()
	go func() {
		for s := range signals {
			if cmd.Process == nil || cmd.Process.Signal(s) != nil { // the shell has ended, perhaps of the same signal
				time.AfterFunc(patience/10, cancel)
			}
		}
	}()

	var status syscall.WaitStatus
	if err != nil {
		exitCode = cannotRun(shell, errors.Unwrap(err))
	} else {
		_ = cmd.Wait()
		if cmd.ProcessState != nil {
			status = cmd.ProcessState.Sys().(syscall.WaitStatus)
			exitCode = status.ExitStatus()
			if status.Signaled() {
				exitCode = 128 + int(status.Signal())
			}
		}
	}
	tail := out.finish()
	time.AfterFunc(patience, cancel)
	err = cmp.Or(<-started, p.ping(ctx, strconv.Itoa(exitCode), tail))
	if err != nil && term.IsTerminal(int(os.Stderr.Fd())) { // cron would mail it
		fmt.Fprintf(os.Stderr, "orrery: ping for %s: %v\n", job, err)
	}
	if status.Signaled() {
		// Go's runtime intercepts most signals, but a new program has the default actions.
		_ = syscall.Exec("/bin/sh", []string{"sh", "-c", fmt.Sprintf("ulimit -c 0; kill -%d $$", status.Signal())}, nil)
	}
	return exitCode
}

// take returns a variable and hides it from the command.
func take(name string) string {
	defer os.Unsetenv(name)
	return os.Getenv(name)
}

// cannotRun reports that the shell did not start, and returns the exit code that shells use for that.
func cannotRun(shell string, err error) int {
	fmt.Fprintf(os.Stderr, "orrery: run %s: %v\n", shell, err)
	return 127
}

// catchSignals returns the signals to pass on to the shell. Those that are ignored, as under nohup, stay ignored.
func catchSignals() <-chan os.Signal {
	signals := make(chan os.Signal, 8) // one of each
	for _, s := range []os.Signal{
		syscall.SIGHUP, syscall.SIGINT, syscall.SIGQUIT, syscall.SIGTERM,
		syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGALRM,
	} {
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a closed stdout must not end this process before the ping
	return signals
}
