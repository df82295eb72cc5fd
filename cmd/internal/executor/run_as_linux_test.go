package executor_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// openDir is a directory that every user may enter, unlike those of t.TempDir.
func openDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "orrery-users-")
	if err == nil {
		err = os.Chmod(dir, 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func runAs(user string) func(*executor.Config) {
	return func(c *executor.Config) { c.Options.RunAs = user }
}

// All jobs run as the run-as user, who cannot access the agent's files.
func TestJobsRunAsTheMembersUser(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	dir := openDir(t)
	m := boot(t, dir, "r1", runAs("nobody, daemon:daemon"))
	if r := m.run(startOf(nextFence(), "echo written by another job")); !r.Succeeded {
		t.Fatalf("%+v: %q", r, r.Output)
	}
	const denied = "ermission denied"
	for _, c := range []struct {
		config map[string]string
		output string
		ok     bool
	}{
		{
			map[string]string{"command": "id -un; echo $HOME $USER", "shell": "true"},
			"nobody\n/nonexistent nobody\n",
			true,
		},
		{map[string]string{"command": "id -un"}, "nobody\n", true},
		{map[string]string{"command": "id -un", "keep_children": "true"}, "nobody\n", true},
		{map[string]string{"command": "id -un", "su": "daemon"}, "daemon\n", true},
		{
			map[string]string{"command": "id -un", "su": "root"},
			`su "root": this member only runs jobs as nobody, daemon:daemon (run-as)`,
			false,
		},
		{map[string]string{"command": "id -un", "su": "0:0"}, "(run-as)", false},
		{map[string]string{"command": "id -un", "su": "nobody:root"}, "(run-as)", false},
		{
			map[string]string{"command": "grep Cap /proc/self/status | grep -v Bnd | grep [1-9a-f]$", "shell": "true"},
			"exit status 1",
			false,
		},
		{map[string]string{"command": "ls " + dir + "/spool"}, denied, false},
		{map[string]string{"command": "ls " + dir + "/supervisor"}, denied, false},
		{map[string]string{"command": "cat /proc/$PPID/environ", "shell": "true"}, denied, false},
		{map[string]string{"command": "kill -9 $PPID", "shell": "true"}, "not permitted", false},
	} {
		r := m.run(shellOf(nextFence(), c.config))
		if r.Succeeded != c.ok || (c.ok && string(r.Output) != c.output) ||
			!strings.Contains(string(r.Output), c.output) {
			t.Errorf("%v: %+v: %q, want %q", c.config, r, r.Output, c.output)
		}
	}
}

// Files that a job names are accessed as the user that it runs as.
func TestFilesAreAccessedAsRunAsUser(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	dir := openDir(t)
	t.Cleanup(func() { stopSupervisor(t, dir) })
	closed, open := filepath.Join(dir, "closed"), filepath.Join(dir, "open")
	for path, mode := range map[string]os.FileMode{closed: 0o755, open: 0o777} {
		if err := os.Mkdir(path, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	secret := filepath.Join(dir, "secret.pem")
	if err := os.WriteFile(secret, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	m := boot(t, dir, "r1", runAs("nobody"))
	for folder, want := range map[string]string{closed: "the output was not written to a file", open: open} {
		p := startOf(nextFence(), "echo said")
		p.Run.Processors = map[string]*orrerypb.Processor{"files": {Config: map[string]string{"log_dir": folder}}}
		if r := m.run(p); !strings.Contains(string(r.Output), want) {
			t.Errorf("%q, want %q", r.Output, want)
		}
	}
	files, err := os.ReadDir(open)
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	if info, err := files[0].Info(); err != nil || info.Sys().(*syscall.Stat_t).Uid != 65534 {
		t.Errorf("%v, %v", info, err)
	}
	r := m.run(order(nextFence(), "http", map[string]string{"url": "https://127.0.0.1:1", "tlsRootCAsFile": secret}))
	if r.Reason != execution.ReasonStartFailed || !strings.Contains(string(r.Output), "permission denied") {
		t.Errorf("%+v: %q", r, r.Output)
	}
}

func TestInvalidRunAs(t *testing.T) {
	for user, want := range map[string]string{
		"root":           "jobs without su would run as root: expected another user first",
		"nobody,0:0":     "expected a user other than the agent's own, or else root by that name",
		"no-such-user":   `run-as "no-such-user": unknown user "no-such-user"`,
		"nobody:no-such": `unknown group "no-such"`,
		"nobody,":        `run-as "": unknown user ""`,
	} {
		cfg := config(t.TempDir(), "r1", func(any) {})
		runAs(user)(&cfg)
		if c, _, err := executor.Open(context.Background(), cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", user, err, want)
			if err == nil {
				c.Close()
			}
		}
	}
}

// ofAgent is a group of the test's non-root agent.
const ofAgent = 4242

// superviseAsUser runs a supervisor as the user daemon with some capabilities.
func superviseAsUser(args []string, capabilities ...uintptr) {
	cmd := exec.Command(os.Args[0], append([]string{"supervise"}, args...)...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Credential:  &syscall.Credential{Uid: 1, Gid: 1, Groups: []uint32{ofAgent}},
		AmbientCaps: capabilities,
	}
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// ofDaemon returns a data directory whose supervisor runs as the user daemon, and the option for that.
func ofDaemon(t *testing.T) (data string, change func(*executor.Config)) {
	longtest.NeedRoot(t)
	dir := openDir(t)
	program := filepath.Join(dir, "program") // other users may not be able to reach the test binary
	copyProgram(t, program)
	data = filepath.Join(dir, "data")
	lock := filepath.Join(data, "supervisor", "lock") // otherwise the test's agent would own it
	if err := errors.Join(os.MkdirAll(filepath.Dir(lock), 0o755), os.WriteFile(lock, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{data, filepath.Dir(lock), lock} {
		if err := os.Chown(path, 1, 1); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() { stopSupervisor(t, data) })
	return data, func(c *executor.Config) { c.Command = []string{program, "supervise-as-user", data, c.Release} }
}

func copyProgram(t *testing.T, path string) {
	from, err := os.Open(os.Args[0])
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	writeProgram(t, path, from)
}

// A non-root agent that may switch users passes on neither its groups nor its capabilities, however a
// job is started.
func TestJobInheritsNoPrivileges(t *testing.T) {
	t.Parallel()
	data, ofDaemon := ofDaemon(t)
	script := filepath.Join(filepath.Dir(data), "script")
	const says = "id -u\nid -G\ngrep -c 'Cap[IPEA].*0000000000000000' /proc/self/status\n"
	writeProgram(t, script, strings.NewReader(says))
	for _, members := range []string{"", "nobody"} {
		m := boot(t, data, "r"+members, ofDaemon, runAs(members))
		for _, c := range []map[string]string{
			{"command": says, "shell": "true"},
			{"command": says, "shell": "true", "keep_children": "true"},
			{"command": script},
			{"command": "sh " + script, "shell": "false"},
		} {
			c["su"] = "nobody"
			if r := m.run(shellOf(nextFence(), c)); string(r.Output) != "65534\n65534\n4\n" {
				t.Errorf("run-as %q, %v: %+v: %q", members, c, r, r.Output)
			}
		}
		byName := shellOf(nextFence(), map[string]string{
			"command": "echo said > /dev/stdout",
			"shell":   "true",
			"su":      "nobody",
		})
		if r := m.run(byName); string(r.Output) != "said\n" {
			t.Errorf("run-as %q, to an output by its name: %+v: %q", members, r, r.Output)
		}
		m.Close()
		stopSupervisor(t, data)
	}
}

// Jobs inherit neither the agent's variables nor its open files.
func TestJobsInheritNothingSecret(t *testing.T) {
	for _, name := range []string{
		"ORRERY_ENCRYPT", "ORRERY_API_TOKEN", "DKRON_ENCRYPT",
		"CREDENTIALS_DIRECTORY", "NOTIFY_SOCKET", "STATE_DIRECTORY",
	} {
		t.Setenv(name, "the key of the cluster")
	}
	for _, name := range []string{"AWS_SECRET_ACCESS_KEY", "OTEL_EXPORTER_OTLP_HEADERS"} {
		t.Setenv(name, "the key of the cluster")
	}
	t.Setenv("https_proxy", "http://me:the key of@proxy:3128")
	t.Setenv("http_proxy", "http://proxy:3128")
	t.Setenv("FOR_JOBS", "too")
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte("the key of the cluster"), 0o600); err != nil {
		t.Fatal(err)
	}
	fd, err := unix.Open(key, unix.O_RDONLY, 0) // as inherited from a shell: encrypt-file /dev/fd/3
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	m := boot(t, t.TempDir(), "r1", func(c *executor.Config) { c.Options.JobEnv = []string{"FOR_*"} })
	r := m.run(startOf(1, "env; ls -l /proc/self/fd"))
	out := string(r.Output)
	if !r.Succeeded || strings.Contains(out, "the key of") || strings.Contains(out, key) ||
		!strings.Contains(out, "FOR_JOBS=too") || !strings.Contains(out, "http_proxy=http://proxy:3128") {
		t.Errorf("%+v: %s", r, out)
	}
}

// Jobs of the supervisor's own user cannot read its memory or environment.
func TestJobsCannotInspectSupervisor(t *testing.T) {
	t.Parallel()
	data, ofDaemon := ofDaemon(t)
	m := boot(t, data, "r1", ofDaemon)
	r := m.run(startOf(1, "id -un; cat /proc/$PPID/environ; ls /proc/$PPID/fd; dd if=/proc/$PPID/mem count=1"))
	if out := string(r.Output); !strings.Contains(out, "daemon\n") || strings.Count(out, "ermission denied") != 3 {
		t.Errorf("%+v: %s", r, out)
	}
}
