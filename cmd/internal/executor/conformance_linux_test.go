package executor_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/actors/supervisortest"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// TestConformance runs the suite of the Supervisor port against real supervisors and processes.
func TestConformance(t *testing.T) {
	t.Parallel()
	supervisortest.Run(t, func(t *testing.T, test func(*testing.T, supervisortest.Machine)) {
		t.Parallel() // processes are waited for
		m := &suiteMachine{t: t, dir: t.TempDir(), marks: t.TempDir()}
		t.Cleanup(func() { stopSupervisor(t, m.dir) })
		test(t, m)
	})
}

// suiteMachine adapts a data directory to the suite. Each process writes its pid to a file.
type suiteMachine struct {
	t          *testing.T
	dir, marks string
	agents     uint64
	agent      *executor.Client
	inbox      executor.Inbox
}

func (m *suiteMachine) Boot(hear func(msg any)) (actors.Supervisor, []actors.ProcessFound) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), within)
	defer cancel()
	m.agents++
	cfg := config(m.dir, "r1", m.inbox.Deliver)
	cfg.Incarnation = m.agents
	agent, found, err := executor.Open(ctx, cfg)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(agent.Crash)
	m.agent = agent
	m.inbox.Hear = hear
	agent.Begin()
	return agent, found
}

func (m *suiteMachine) Crash() {
	m.agent.Crash()
	m.inbox.Take()
}

// PowerLoss keeps all written data, synced or not. supervisor.TestResultIsSyncedBeforeItIsReported
// covers syncs.
func (m *suiteMachine) PowerLoss() {
	m.t.Helper()
	m.Crash()
	for _, pid := range supervisors(m.dir) {
		_ = syscall.Kill(pid, syscall.SIGKILL)
		waitGone(m.t, pid)
	}
	marks, _ := filepath.Glob(filepath.Join(m.marks, "*"))
	for _, mark := range marks {
		for _, pid := range m.pids(mark) {
			waitGone(m.t, pid)
		}
	}
}

func (m *suiteMachine) Order(fence execution.Fence, p supervisortest.Process) *orrerypb.RunAttempt {
	if p.Missing {
		return shellOf(uint64(fence), map[string]string{"command": "/no/such/command"}).Run
	}
	line := "echo $$ >> " + m.mark(fence)
	if p.IgnoresTERM {
		line = "trap '' TERM; " + line
	}
	if p.Output != "" {
		output := filepath.Join(m.marks, fmt.Sprint("output-", fence))
		if err := os.WriteFile(output, []byte(p.Output), 0o600); err != nil {
			m.t.Fatal(err)
		}
		line += "; cat " + output
	}
	if p.Hangs {
		line += "; sleep 100000"
	}
	return startOf(uint64(fence), line+"; exit "+strconv.Itoa(p.ExitCode)).Run
}

func (m *suiteMachine) mark(fence execution.Fence) string {
	return filepath.Join(m.marks, fmt.Sprint("began-", fence))
}

// pids returns the process ids in a mark file.
func (*suiteMachine) pids(mark string) (pids []int) {
	b, _ := os.ReadFile(mark)
	for word := range strings.FieldsSeq(string(b)) {
		if pid, err := strconv.Atoi(word); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

func (m *suiteMachine) Began(fence execution.Fence) int { return len(m.pids(m.mark(fence))) }

// Runs checks the command too, as process ids are reused.
func (m *suiteMachine) Runs(fence execution.Fence) bool {
	for _, pid := range m.pids(m.mark(fence)) {
		command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		if runs(pid) && strings.Contains(string(command), m.mark(fence)+";") {
			return true
		}
	}
	return false
}

func (*suiteMachine) Now() time.Duration  { return system.Boot() }
func (*suiteMachine) Late() time.Duration { return within }

func (m *suiteMachine) Until(atMost time.Duration, cond func() bool) bool {
	for end := time.Now().Add(atMost); ; time.Sleep(time.Millisecond) {
		m.inbox.Listen()
		if cond() {
			return true
		}
		if time.Now().After(end) {
			return false
		}
	}
}
