package executor_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func waitForFile(path string) {
	for {
		if _, err := os.Stat(path); err == nil {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// installPlugin adds or replaces a plugin in a directory.
func installPlugin(t testing.TB, folder, file, is string) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	next := filepath.Join(folder, "."+file)
	writeProgram(t, next, strings.NewReader(fmt.Sprintf("#!/bin/sh\nTEST_PLUGIN='%s' exec '%s'\n", is, self)))
	if err := os.Rename(next, filepath.Join(folder, file)); err != nil {
		t.Fatal(err)
	}
}

// newMemberWithPlugins offers the executor odd and the processor loud.
func newMemberWithPlugins(t *testing.T, change ...func(*executor.Config)) (m *member, folder string) {
	folder = t.TempDir()
	installPlugin(t, folder, "dkron-executor-odd", "executor 1")
	installPlugin(t, folder, "orrery-processor-loud", "processor")
	dir := t.TempDir()
	return boot(t, dir, "r1", append(change, func(c *executor.Config) {
		c.Options.Plugins = []string{filepath.Join(folder, "none"), folder}
		c.Options.Spool.Attempt = 1 << 20
	})...), folder
}

func TestPluginsOfferExecutors(t *testing.T) {
	folder := t.TempDir()
	for name, mode := range map[string]os.FileMode{
		"dkron-executor-nats":    0o755,
		"orrery-executor-nats":   0o755,
		"orrery-executor-my_own": 0o755,
		"dkron-executor-shell":   0o755,
		"dkron-executor-old.bak": 0o755,
		"dkron-executor-notes":   0o644,
		"dkron-processor-slack":  0o755,
		"dkron":                  0o755,
		"dkron-executor-docker":  0o755,

		"dkron-executor-kubernetes": 0o755,
	} {
		if err := os.WriteFile(filepath.Join(folder, name), nil, mode); err != nil {
			t.Fatal(err)
		}
	}
	o := executor.Options{Plugins: []string{filepath.Join(folder, "none"), folder}, DisableShell: true}
	got := executor.Kinds(o)
	builtIn := executor.Kinds(executor.Options{DisableShell: true})
	want := append(builtIn, "docker", "kubernetes-plugin", "my_own")
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestExecutorPlugins(t *testing.T) {
	t.Parallel()
	m, _ := newMemberWithPlugins(t)
	for name, c := range map[string]struct {
		kind, do string
		timeout  time.Duration
		reason   execution.Reason
		output   []string // substrings that each occur once
	}{
		"it works":              {"odd", "work", 0, execution.ReasonNone, []string{"one\n", "two\n"}},
		"it answers in the end": {"odd", "answer", 0, execution.ReasonNone, []string{"of backup\n"}},
		// Two pipes, read in any order.
		"it fails": {"odd", "fail", 0, execution.ReasonExit, []string{"tried", "\norrery: the queue is full\n"}},
		"it crashes": {
			"odd",
			"crash",
			0,
			execution.ReasonExit,
			[]string{"dkron-executor-odd exited without answering: exit status 2\n"},
		},
		"it hangs until the time-out": {"odd", "hang", 300 * time.Millisecond, execution.ReasonTimeout, nil},
		"it floods":                   {"odd", "flood", 0, execution.ReasonNone, []string{"the end\n"}},
		"there is none of that name": {
			"even",
			"",
			0,
			execution.ReasonStartFailed,
			[]string{`executor "even": expected one of `, `, shell, or a program orrery-executor-even in `},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := order(nextFence(), c.kind, map[string]string{"do": c.do})
			p.Timeout = c.timeout
			r := m.run(p)
			if r.Reason != c.reason || r.Succeeded != (c.reason == execution.ReasonNone) {
				t.Errorf("%+v, want %q", r, c.reason)
			}
			for _, part := range c.output {
				if bytes.Count(r.Output, []byte(part)) != 1 {
					t.Errorf("%q, want %q in it once", r.Output, part)
				}
			}
			if len(r.Output) > execution.MaxChainOutput {
				t.Errorf("%d bytes in the record", len(r.Output))
			}
		})
	}
}

// An attempt keeps the plugin that it started with; the next one uses the new file.
func TestPluginReplacedWhileRunning(t *testing.T) {
	t.Parallel()
	m, folder := newMemberWithPlugins(t)
	file := filepath.Join(t.TempDir(), "go")
	config := map[string]string{"do": "wait", "file": file}
	before, after := nextFence(), nextFence()
	m.Start(order(before, "odd", config))
	eventually(t, "its first output", func() bool {
		text, _ := os.ReadDir(filepath.Join(m.dir, "spool"))
		return len(text) > 0
	})
	installPlugin(t, folder, "dkron-executor-odd", "executor 2")
	m.Start(order(after, "odd", config))
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for fence, want := range map[uint64]string{before: "begun\nexecutor 1\n", after: "begun\nexecutor 2\n"} {
		if r := m.wait(execution.Fence(fence)); !r.Succeeded || string(r.Output) != want {
			t.Errorf("%+v: %q, want %q", r, r.Output, want)
		}
	}
}

// A plugin has the values of secrets. Neither its output nor the disk has them.
func TestSecretsOfPlugins(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	m, _ := newMemberWithPlugins(t, withVault(&log))
	p := withSecret(t, order(nextFence(), "odd", map[string]string{
		"do":       "secret",
		"password": "secret://db",
	}), password)
	if r := m.run(p); !r.Succeeded || string(r.Output) != "21 bytes: [redacted]\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
	err := filepath.WalkDir(m.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(path)
		if bytes.Contains(text, []byte(password)) {
			t.Errorf("%s has the secret", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	if strings.Contains(log.String(), password) {
		t.Errorf("the log has the secret: %s", &log)
	}
}

func TestProcessorPlugins(t *testing.T) {
	t.Parallel()
	m, _ := newMemberWithPlugins(t)
	for name, c := range map[string]struct {
		do, output string
	}{
		"what it returns is shown": {"shout", "HELLO\nbackup true 1\n"},
		"it changes nothing":       {"", "hello\n"},
		"it crashes": {
			"crash", "hello\norrery: processor loud: orrery-processor-loud exited without answering: exit status 2\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := startOf(nextFence(), "echo hello")
			p.Run.Processors = map[string]*orrerypb.Processor{
				"loud": {Config: map[string]string{"do": c.do}},
				"none": {},
			}
			if r := m.run(p); !r.Succeeded || string(r.Output) != c.output {
				t.Errorf("%+v: %q, want %q", r, r.Output, c.output)
			}
		})
	}
}

// A processor may send its data after it has answered. It gets the member's name.
func TestProcessorSendsAfterAnswering(t *testing.T) {
	t.Parallel()
	m, _ := newMemberWithPlugins(t, func(c *executor.Config) { c.Options.Member = "m7" })
	file := filepath.Join(t.TempDir(), "sent")
	p := startOf(nextFence(), "echo hello")
	p.Run.Processors = map[string]*orrerypb.Processor{"loud": {Config: map[string]string{"do": "later", "file": file}}}
	if r := m.run(p); !r.Succeeded || string(r.Output) != "hello\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
	waitForFile(file)
	if text, err := os.ReadFile(file); err != nil || string(text) != "m7 m7" {
		t.Errorf("sent %q, %v", text, err)
	}
}

// A processor that lingers after its answer does not outlive the supervisor.
func TestLingeringProcessorExitsWithSupervisor(t *testing.T) {
	t.Parallel()
	m, _ := newMemberWithPlugins(t)
	r := m.run(processed(nextFence(), "true", "loud", map[string]string{"do": "pid"}))
	pid, err := strconv.Atoi(string(r.Output))
	if err != nil {
		t.Fatal(err)
	}
	m.Close()
	stopSupervisor(t, m.dir)
	waitGone(t, pid)
}

// The result of an attempt survives if the supervisor dies while its processors run.
func TestResultSurvivesCrashDuringProcessors(t *testing.T) {
	t.Parallel()
	m, _ := newMemberWithPlugins(t)
	file := filepath.Join(t.TempDir(), "processing")
	p := startOf(nextFence(), "printf hello; exit 3")
	p.Run.Processors = map[string]*orrerypb.Processor{"loud": {Config: map[string]string{"do": "hang", "file": file}}}
	m.Start(p)
	waitForFile(file)
	if err := syscall.Kill(supervisorPID(m.dir), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	r := m.wait(execution.Fence(p.Run.GetAttempt().GetFence()))
	const want = "hello\norrery: processor loud: interrupted: the supervisor exited\n"
	if r.Reason != execution.ReasonExit || r.ExitCode != 3 || !strings.HasSuffix(string(r.Output), want) {
		t.Errorf("%+v: %q, want %q", r, r.Output, want)
	}
}

// A killed plugin cannot remove its sockets. The supervisor does, or the next one if it was killed
// too.
func TestKilledPluginsLeaveNoSockets(t *testing.T) {
	t.Parallel()
	temporary, err := os.MkdirTemp("", "s") // a short name, for the sockets
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(temporary) })
	m, _ := newMemberWithPlugins(t, func(c *executor.Config) {
		c.Command = append([]string{"/usr/bin/env", "TMPDIR=" + temporary}, c.Command...)
	})
	left := func() []string {
		entries, err := os.ReadDir(temporary)
		if err != nil {
			t.Fatal(err)
		}
		names := make([]string, len(entries))
		for i, entry := range entries {
			names[i] = entry.Name()
		}
		return slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".results") })
	}
	begin := func() (execution.Fence, []string) {
		p := order(nextFence(), "odd", map[string]string{"do": "stay"})
		p.Grace = time.Millisecond
		m.Start(p)
		id, fence := wire.ToAttempt(p.Run.GetAttempt())
		eventually(t, "its first output", func() bool {
			info, err := os.Stat(filepath.Join(m.dir, "spool", id.String()))
			return err == nil && info.Size() > 0
		})
		return fence, left()
	}

	fence, sockets := begin()
	m.End(fence, execution.ReasonUser)
	if r := m.wait(fence); r.Reason != execution.ReasonUser || len(sockets) != 1 || len(left()) != 0 {
		t.Errorf("%+v: while it ran there was %q, want one folder, and after it %q", r, sockets, left())
	}
	fence, sockets = begin()
	if err := syscall.Kill(supervisorPID(m.dir), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if r := m.wait(fence); r.Reason != execution.ReasonRestarted || len(sockets) != 1 || len(left()) != 0 {
		t.Errorf("%+v: while it ran there was %q, want one folder, and under the next supervisor %q",
			r, sockets, left())
	}
}

// A plugin gets its trace context in the environment and in gRPC metadata.
func TestPluginsKnowTheirTrace(t *testing.T) {
	t.Parallel()
	m, _ := newMemberWithPlugins(t)
	const trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	p := order(nextFence(), "odd", map[string]string{"do": "trace"})
	p.Run.Traceparent = trace
	if r := m.run(p); string(r.Output) != trace+" ["+trace+"]\n" {
		t.Errorf("%+v: %q", r, r.Output)
	}
	if r := m.run(order(nextFence(), "odd", map[string]string{"do": "trace"})); string(r.Output) != " []\n" {
		t.Errorf("without one: %q", r.Output)
	}
}

// Plugin directories can change while the supervisor runs.
func TestPluginDirectoriesChange(t *testing.T) {
	t.Parallel()
	m, _ := newMemberWithPlugins(t)
	folder := t.TempDir()
	installPlugin(t, folder, "orrery-executor-late", "executor")
	if r := m.run(
		order(nextFence(), "late", map[string]string{"do": "answer"}),
	); r.Reason != execution.ReasonStartFailed {
		t.Errorf("before: %+v", r)
	}
	m.SetPlugins([]string{folder})
	if r := m.run(order(nextFence(), "late", map[string]string{"do": "answer"})); !r.Succeeded {
		t.Errorf("after: %+v: %s", r, r.Output)
	}
}

func TestProcessorTimeout(t *testing.T) {
	t.Parallel()
	m, _ := newMemberWithPlugins(t, func(c *executor.Config) {
		c.Command = append([]string{"/usr/bin/env", "TEST_PROCESSOR_LIMIT=300ms"}, c.Command...)
	})
	p := startOf(nextFence(), "echo hello")
	p.Run.Processors = map[string]*orrerypb.Processor{"loud": {Config: map[string]string{"do": "hang"}}}
	want := "hello\norrery: processor loud: timed out after 300ms\n"
	if r := m.run(p); !r.Succeeded || string(r.Output) != want {
		t.Errorf("%+v: %q, want %q", r, r.Output, want)
	}
}
