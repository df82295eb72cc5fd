//go:build linux

package livetest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestAnAgentSurvivesTheReaderOfItsLog_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	c := newCluster(t, live.Options{Servers: 1, Direct: true, Settings: map[string]any{"log-level": "info"}})
	m := c.Members()[0]
	must(os.MkdirAll(m.Dir, 0o700))
	must(syscall.Mkfifo(m.LogFile(), 0o600))
	reader, err := os.OpenFile(m.LogFile(), os.O_RDONLY|syscall.O_NONBLOCK, 0)
	must(err)
	must(m.Start())
	must(os.Remove(m.LogFile())) // otherwise the test would wait on the pipe when it reads the log
	c.ready()
	must(reader.Close())
	must(syscall.Kill(m.PID(), syscall.SIGHUP)) // the agent logs the reload

	// Each run records the exit code of a shell that gets SIGPIPE. That is 141, unless jobs now ignore the signal.
	codes := filepath.Join(c.Dir, "codes")
	c.put(api.Job{Name: "beat", Schedule: "@every 1s", Executor: "shell", ExecutorConfig: map[string]string{
		"shell": "true", "command": `sh -c 'kill -PIPE $$'; echo $? >> ` + codes,
	}})
	c.eventually("two runs", func() error {
		if err := m.Died(); err != nil {
			return live.Final{Err: err}
		}
		if text, _ := os.ReadFile(codes); !strings.HasPrefix(string(text), "141\n141\n") {
			return fmt.Errorf("the exit codes are %q", text)
		}
		return nil
	})
	must(m.Stop(t.Context()))
}
