//go:build linux

package livetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// machine has its own network and processes, and a directory. Nothing connects it to the network of the host.
type machine struct {
	t         *testing.T
	name, dir string
	holder    int      // a process in its namespaces
	env       []string // of its commands
	powerOff  func()   // kills its processes; the end of the test does too
	started   sync.WaitGroup
}

// newMachine returns a machine that has only a loopback interface, and orrery on its PATH.
func newMachine(t *testing.T, name string) *machine {
	bin := t.TempDir()
	m := &machine{t: t, name: name, dir: t.TempDir(), env: []string{"PATH=" + bin + ":/usr/sbin:/usr/bin:/sbin:/bin"}}
	m.must(os.Symlink(build(t).Agent, bin+"/orrery"))
	// Its first process ends with its input, even if the test is killed, and takes the others with it.
	first := exec.Command(
		"unshare", "--net", "--pid", "--fork", "--mount-proc", "sh", "-ec",
		"ip link set lo up; mount -t tmpfs shm /dev/shm; echo; cat; exit",
	)
	first.Env, first.Stderr = m.env, t.Output()
	power, err := first.StdinPipe()
	m.must(err)
	ready, err := first.StdoutPipe()
	m.must(err)
	if err := first.Start(); err != nil {
		longtest.Missing(t, "namespaces", err)
	}
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		longtest.Missing(t, "namespaces", first.Wait())
	}
	m.holder = first.Process.Pid
	m.powerOff = sync.OnceFunc(func() { power.Close(); _ = first.Wait(); m.started.Wait() })
	t.Cleanup(func() {
		m.powerOff()
		if log := m.read("log"); strings.Contains(log, "panic: ") || strings.Contains(log, "DATA RACE") {
			t.Errorf("%s met a bug:\n%s", name, log)
		} else {
			lines := strings.Split(log, "\n")
			if t.Failed() || os.Getenv("LIVE_LOGS") != "" {
				t.Logf("%s:\n%s", name, strings.Join(lines[max(0, len(lines)-tailLines):], "\n"))
			}
		}
	})
	return m
}

func (m *machine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatalf("%s: %v", m.name, err)
	}
}

// bridge gives the machine a switch, and an address on it. Its MAC address is fixed: Linux would take the lowest among
// its ports, so that a machine that comes or goes could cut off all others.
func (m *machine) bridge(name, address string) {
	m.do(fmt.Sprintf("ip link add %[1]s up address 02:00:00:00:00:01 type bridge; ip address add %[2]s/24 dev %[1]s",
		name, address))
}

// attach returns a new machine whose eth0 is connected to a switch of m.
func (m *machine) attach(bridge, name, address string) *machine {
	other := newMachine(m.t, name)
	cable := fmt.Sprintf("--target %d --net ip link add to-%s up master %s type veth peer name eth0 netns %d",
		m.holder, name, bridge, other.holder)
	plug := exec.Command("nsenter", strings.Fields(cable)...)
	plug.Env, plug.Stderr = m.env, m.t.Output()
	m.must(plug.Run())
	other.do("ip link set eth0 up; ip address add " + address + "/24 dev eth0")
	return other
}

func (m *machine) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", "--target", fmt.Sprint(m.holder),
		"--net", "--mount", fmt.Sprintf("--pid=/proc/%d/ns/pid_for_children", m.holder),
		"sh", "-ec", `cd "$0"; `+script, m.dir)
	cmd.Env = m.env
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// start runs a command in the background, with its output in the file log.
func (m *machine) start(command string) {
	// The shell stays in between: nsenter stops when its own child is frozen, and does not continue with it.
	cmd := m.shell(context.Background(), command+" >>log 2>&1; exit")
	m.must(cmd.Start())
	m.started.Go(func() { _ = cmd.Wait() })
}

// try runs a script, and returns its standard output, which must match the patterns.
func (m *machine) try(script string, patterns ...string) (string, error) {
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	var stderr strings.Builder
	cmd := m.shell(ctx, script)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	for _, pattern := range patterns {
		if err == nil && !regexp.MustCompile(pattern).Match(out) {
			err = fmt.Errorf("no match of %s", pattern)
		}
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%.2000s%s", script, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// do is try, which must succeed.
func (m *machine) do(script string, patterns ...string) string {
	m.t.Helper()
	out, err := m.try(script, patterns...)
	m.must(err)
	return out
}

// until repeats try until it succeeds.
func (m *machine) until(script string, patterns ...string) (out string) {
	m.t.Helper()
	m.eventually(func() (err error) { out, err = m.try(script, patterns...); return err })
	return out
}

func (m *machine) eventually(ask func() error) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	m.must(live.Poll(ctx, 250*time.Millisecond, ask))
}

func (m *machine) write(name, text string) {
	m.must(os.WriteFile(filepath.Join(m.dir, name), []byte(text), 0o600))
}

// read returns "" for a file that does not exist.
func (m *machine) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(m.dir, name))
	return string(text)
}
