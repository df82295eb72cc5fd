package executor_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
)

func TestContainers_long(t *testing.T) {
	eachEngine(t, map[string]func(*testing.T, *engine){
		"options":                  testContainerOptions,
		"failures":                 testContainerFailures,
		"login":                    testRegistryLogin,
		"slow pull":                testSlowPull,
		"termination":              testContainerTermination,
		"restarts":                 testContainerSurvives,
		"ends unwatched":           testContainerEndsUnwatched,
		"limits after a restart":   testLimitsSurvive,
		"secret on standard input": testUnknownSecret,
		"removed":                  testContainerRemoved,
		"engine away":              testEngineAway,
		"start unanswered":         testStartUnanswered,
		"start lost":               testStartLost,
		"name in use":              testNameInUse,
		"arguments":                testContainerArguments,
		"items":                    testContainerItems,
		"latin-1":                  testInvalidTextSurvives,
	})
}

// dock is a member that runs containers. They have its directory shared at /shared.
type dock struct {
	*member
	e               *engine
	socket          string
	cluster, shared string
}

func newDock(t *testing.T, e *engine, socket string) *dock {
	d := &dock{member: &member{t: t, dir: t.TempDir()}, e: e, socket: socket, cluster: rand.Text(), shared: t.TempDir()}
	d.boot()
	return d
}

func (d *dock) boot() {
	d.member = boot(d.t, d.dir, "r1", withVault(io.Discard), func(c *executor.Config) {
		c.Options.Docker = "unix://" + d.socket
	})
}

// order returns an attempt with options, given as names and values.
func (d *dock) order(fence uint64, options ...string) actors.StartProcess {
	config := map[string]string{"image": d.e.registry + "/busybox", "network": "none", "volumes": d.shared + ":/shared"}
	for pair := range slices.Chunk(options, 2) {
		config[pair[0]] = pair[1]
	}
	p := withSecret(d.t.(*testing.T), order(fence, "docker", config), password)
	p.Run.Cluster = d.cluster
	p.Run.KillGraceNs = int64(p.Grace)
	return p
}

// blocking is a script that counts its runs, runs first, and continues with then once unblock is called.
func blocking(first, then string) string {
	return "echo run >> /shared/runs; " + first + "; while [ ! -e /shared/unblocked ]; do sleep 0.1; done; " + then
}

func (d *dock) unblock() {
	if err := os.WriteFile(filepath.Join(d.shared, "unblocked"), nil, 0o600); err != nil {
		d.t.Fatal(err)
	}
}

func (d *dock) path(fence uint64) string {
	return fmt.Sprintf("/containers/orrery-%s-%v", d.cluster, idOf(fence))
}

// expect waits for the end of an attempt, and checks its reason, its output, and that it leaves no container.
func (d *dock) expect(fence uint64, reason execution.Reason, output string) execution.Result {
	d.t.Helper()
	r := d.wait(execution.Fence(fence))
	if r.Reason != reason || r.Succeeded != (reason == "") ||
		!strings.Contains(string(r.Output), output) || strings.Contains(string(r.Output), password) {
		d.t.Errorf("attempt %d: reason %q, exit code %d, output %q; want %q and %q",
			fence, r.Reason, r.ExitCode, r.Output, reason, output)
	}
	if status, _ := d.e.ask("GET", d.path(fence)+"/json"); status != http.StatusNotFound {
		d.t.Errorf("attempt %d: its container is left: status %d", fence, status)
	}
	return r
}

func (d *dock) expectOneRun() {
	d.t.Helper()
	if runs, _ := os.ReadFile(filepath.Join(d.shared, "runs")); string(runs) != "run\n" {
		d.t.Errorf("runs: %q", runs)
	}
}

func testContainerOptions(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	d.Start(d.order(1))
	d.Start(d.order(2, "command", `echo "a  b" '$c'`))
	d.Start(withParams(t, d.order(3, "user", "7:8", "cwd", "/bin", "env",
		`{"A": "x{{secret \"db\"}}"}`, "payload", base64.StdEncoding.EncodeToString([]byte("in\xff")),
		"command", `cat; echo " $(id -u):$(id -g) $PWD $A $ORRERY_JOB $customer $token"; echo warning >&2; echo "rows=$A" > $ORRERY_RESULTS`), "$(acme)"))
	d.Start(d.order(4, "command", blocking("echo waiting", "seq 100000"), "cpus", "0.5", "mem_limit", "64MB"))

	d.expect(1, "", "the default\n")
	d.expect(2, "", "a  b $c\n")
	r := d.expect(3, "", "")
	out, errs := d.stored(3, spool.Stdout), d.stored(3, spool.Stderr)
	if out != "in\xff 7:8 /bin x[redacted] backup $(acme) [redacted]\n" || errs != "warning\n" ||
		!maps.Equal(r.Results, map[string]string{"rows": "x[redacted]"}) {
		t.Errorf("stdout %q, stderr %q, results %q", out, errs, r.Results)
	}
	d.waitOutput(4, "waiting")
	_, found := e.ask("GET", d.path(4)+"/json")
	if !strings.Contains(found, `"NanoCpus":500000000`) || !strings.Contains(found, `"Memory":67108864`) {
		t.Errorf("without its limits: %s", found)
	}
	d.unblock()
	d.expect(4, "", "99999\n100000\n")
	if lines := strings.Count(d.stored(4, spool.Stdout), "\n"); lines != 100001 {
		t.Errorf("%d lines are stored", lines)
	}
}

func testContainerArguments(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	const value = `a  "b" $customer; *`
	for i, c := range []struct {
		tag     string
		options []string
		want    string
	}{
		{"echo", []string{"command", "set foo bar"}, "got set foo bar\n"},
		{"echo", []string{"command", `if\=x '#' y`}, "got if=x # y\n"},
		{"echo", []string{"command", "cd /bin && echo $PWD"}, "/bin\n"},
		{"bare", []string{"command", "exec sh -c 'echo bare'"}, "bare\n"},
		{"echo", []string{"args", "--job=${ORRERY_JOB} $$1"}, "got --job=backup $1\n"},
		{
			"echo",
			[]string{"entrypoint", "/bin/busybox printf <%s>", "args", `["$customer", "", 1.0]`},
			"<" + value + "><><1.0>",
		},
		{"echo", []string{"entrypoint", "/bin/busybox echo", "command", "exit 1"}, "exit 1\n"},
		{"echo", []string{"entrypoint", "/bin/busybox echo alone"}, "alone\n"},
	} {
		p := withParams(t, d.order(uint64(i+1), append(c.options, "image", e.registry+"/busybox:"+c.tag)...), value)
		p.Run.ExecutorConfig = job.Job{Executor: "docker", ExecutorConfig: p.Run.ExecutorConfig}.ExecutorConfig
		d.Start(p)
		if r := d.expect(uint64(i+1), "", ""); string(r.Output) != c.want {
			t.Errorf("%q: got %q, want %q", c.options, r.Output, c.want)
		}
	}
}

func testInvalidTextSurvives(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	d.Start(d.order(1, "command", blocking(`printf 'caf\351 na\357ve \374\374\374\nbefore\n'`, "echo after")))
	d.waitOutput(1, "before")
	d.killSupervisor()
	d.unblock()
	d.expect(1, "", "after")
	if got := d.stored(1, spool.Any); got != "caf\xe9 na\xefve \xfc\xfc\xfc\nbefore\nafter\n" {
		t.Errorf("stored %q", got)
	}
}

func testContainerFailures(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	cases := []struct {
		options []string
		reason  execution.Reason
		output  string
	}{
		{[]string{"command", "echo sorry; exit 3"}, execution.ReasonExit, "exit status 3; output:\nsorry\n"},
		{[]string{"command", "tail /dev/zero", "mem_limit", "32MB"}, execution.ReasonExit, "memory (mem_limit)"},
		{[]string{"command", "mkfifo $ORRERY_RESULTS"}, execution.ReasonResults, "results: read $ORRERY_RESULTS"},
		{[]string{"command", "true", "shell", "/bin/none"}, execution.ReasonStartFailed, "/bin/none"},
		{
			[]string{"image", e.registry + "/none"}, execution.ReasonStartFailed,
			"get the image " + e.registry + "/none: ",
		},
		{[]string{"image", e.registry + "/none", "pull", "never"}, execution.ReasonStartFailed, "pull is never"},
		{[]string{"image", `../{{secret "db"}}`}, execution.ReasonStartFailed, "image: expected a name"},
	}
	for i, c := range cases {
		d.Start(d.order(uint64(i+1), c.options...))
		d.expect(uint64(i+1), c.reason, c.output)
	}
}

func testRegistryLogin(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	private := e.private + "/busybox"
	d.Start(d.order(1, "image", private, "login", `ci:{{secret "db"}}`))
	d.expect(1, "", "the default")
	d.Start(d.order(2, "image", private, "login", "ci:wrong", "pull", "always"))
	d.expect(2, execution.ReasonStartFailed, "get the image")
	d.Start(d.order(3, "image", private, "login", "ci:wrong"))
	d.expect(3, "", "the default")
}

// Pulls count towards the timeout, and do not occupy the few slots for starts.
func testSlowPull(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	for fence := range uint64(5) {
		d.Start(d.order(fence+1, "image", e.registry+"/slow"))
	}
	eventually(t, "the pulls", func() bool { return e.pulls.Load() > 0 })
	d.Start(d.order(6, "image", e.registry+"/slow", "timeout", "1s"))
	d.expect(6, execution.ReasonTimeout, "timeout of 1s: could not get the image")
	for fence := range uint64(5) {
		d.End(execution.Fence(fence+1), execution.ReasonUser)
		d.expect(fence+1, execution.ReasonUser, "cancelled")
	}
}

func testContainerTermination(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	heeds := d.order(1, "command", blocking("trap 'sleep 1; echo cleaned up; exit' TERM; echo ready", ""))
	ignores := d.order(2, "command", blocking("trap '' TERM; echo ready", ""))
	script := d.order(3, "command", "echo ready; sleep 1000; echo continued")
	script.Grace = time.Hour
	script.Run.KillGraceNs = int64(time.Hour)
	heeds.Grace = time.Hour
	heeds.Run.KillGraceNs = int64(time.Hour)
	ignores.Grace = time.Second
	ignores.Run.KillGraceNs = int64(time.Second)
	d.Start(heeds)
	d.Start(ignores)
	d.Start(script)
	for fence := range uint64(3) {
		d.waitOutput(fence+1, "ready")
		d.End(execution.Fence(fence+1), execution.ReasonUser)
	}
	d.expect(1, execution.ReasonUser, "cleaned up")
	if r := d.expect(2, execution.ReasonUser, "cancelled"); r.ExitCode != 137 {
		t.Errorf("exit code %d", r.ExitCode)
	}
	if r := d.expect(3, execution.ReasonUser, "cancelled"); r.ExitCode != 143 || strings.Contains(string(r.Output), "continued") {
		t.Errorf("exit code %d, output %q", r.ExitCode, r.Output)
	}
}

func testContainerSurvives(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	p := d.order(
		1,
		"env",
		`{"DSN": "u:{{secret \"db\"}}@host"}`,
		"command",
		blocking(`p=${DSN#u:}; p=${p%@host}; echo "before $p"`, `echo "after $p"; echo "p=$p" > $ORRERY_RESULTS`),
	)
	p.Leased = true
	d.SetLease(leaseIn(time.Hour))
	d.Start(p)
	d.waitOutput(1, "before")
	for _, restart := range []func(){
		func() { d.Crash(); d.boot() },
		func() { d.Crash(); d.killSupervisor(); d.boot() },
		d.killSupervisor,
	} {
		restart()
		if len(d.found) != 1 || d.found[0].Ended != nil {
			t.Fatalf("found %+v", d.found)
		}
		d.Start(p)
	}
	d.unblock()
	const want = "before [redacted]\nafter [redacted]\n"
	r := d.expect(1, "", "")
	if string(r.Output) != want || d.stored(1, spool.Any) != want || r.Results["p"] != "[redacted]" {
		t.Errorf("output %q, stored %q, results %q", r.Output, d.stored(1, spool.Any), r.Results)
	}
	d.expectOneRun()
	_ = filepath.WalkDir(d.dir, func(path string, entry os.DirEntry, _ error) error {
		if b, _ := os.ReadFile(path); strings.Contains(string(b), password) {
			t.Errorf("%s has the secret", path)
		}
		return nil
	})
}

// A container that ends while there is no supervisor keeps its result, although its lease expires later.
func testContainerEndsUnwatched(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	p := d.order(1, "command", blocking("echo before", "echo after; exit 3"))
	p.Leased = true
	d.SetLease(leaseIn(time.Hour))
	d.Start(p)
	d.waitOutput(1, "before")
	d.Crash()
	d.killSupervisor()
	d.unblock()
	e.ask("POST", d.path(1)+"/wait")
	ended := time.Now()
	d.boot()
	d.SetLease(leaseIn(-time.Second))
	r := d.expect(1, execution.ReasonExit, "exit status 3; output:\nbefore\nafter\n")
	if r.Finished.After(ended) || !r.Started.Before(r.Finished) {
		t.Errorf("ran from %v to %v; it had ended by %v", r.Started, r.Finished, ended)
	}
	d.expectOneRun()
}

// The next supervisor enforces the timeout, the lease and a cancellation without any order.
func testLimitsSurvive(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	const limit = 20 * time.Second // enough for three starts on a busy machine
	d.SetLease(leaseIn(time.Hour))
	for fence := range uint64(3) {
		p := d.order(fence+1, "command", blocking("trap 'echo refused' TERM; echo ready", "exit 1"))
		p.Grace = time.Second
		switch fence + 1 {
		case 1:
			p.Timeout = limit
		case 2:
			p.Leased = true
		case 3:
			p.Grace = limit / 2
		}
		p.Run.KillGraceNs = int64(p.Grace)
		d.Start(p)
	}
	for fence := range uint64(3) {
		d.waitOutput(fence+1, "ready")
	}
	d.SetLease(leaseIn(limit / 2))
	d.End(3, execution.ReasonUser)
	d.waitOutput(3, "refused")
	d.Crash()
	d.killSupervisor()
	d.boot()
	d.expect(1, execution.ReasonTimeout, "timeout of 20s")
	d.expect(2, execution.ReasonCutOff, "lost contact")
	d.expect(3, execution.ReasonUser, "cancelled")
}

// The engine does not keep standard input, so the next supervisor could not mask a secret in it.
func testUnknownSecret(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	d.Start(d.order(1, "payload", "secret://db", "command", blocking(`p=$(cat); echo "before $p"`, `echo "after $p"`)))
	d.waitOutput(1, "before")
	d.killSupervisor()
	d.unblock()
	d.expect(1, "", "before [redacted]\norrery: no further output")
}

func testContainerRemoved(t *testing.T, e *engine) {
	d := newDock(t, e, e.socket)
	p := d.order(1, "command", blocking("echo before", ""))
	d.Start(p)
	d.waitOutput(1, "before")
	d.Crash()
	d.killSupervisor()
	e.ask("DELETE", d.path(1)+"?force=true")
	d.boot()
	d.Start(p)
	d.expect(1, execution.ReasonRestarted, "is gone")
	d.expectOneRun()
}

func testEngineAway(t *testing.T, e *engine) {
	proxy := newProxy(t, e.socket)
	d := newDock(t, e, proxy.socket)
	d.Start(d.order(1, "command", blocking("echo before", "echo after")))
	d.Start(d.order(2, "command", "trap exit TERM; echo ready; while :; do sleep 0.1; done"))
	d.waitOutput(1, "before")
	d.waitOutput(2, "ready")
	proxy.setAway(true)
	d.unblock()
	d.End(2, execution.ReasonUser)
	d.Start(d.order(3))
	d.expect(3, execution.ReasonStartFailed, "get the image")
	e.ask("POST", d.path(1)+"/wait")
	proxy.waitRetries(t)
	if ends := d.ends(); len(ends) != 1 {
		t.Errorf("ended while the engine was away: %v", ends)
	}
	proxy.setAway(false)
	if r := d.expect(1, "", ""); string(r.Output) != "before\nafter\n" {
		t.Errorf("output %q", r.Output)
	}
	d.expect(2, execution.ReasonUser, "cancelled")
	d.expectOneRun()
}

// A second request to start would run a container again that has already ended.
func testStartUnanswered(t *testing.T, e *engine) {
	proxy := newProxy(t, e.socket)
	proxy.cut("/start", false)
	d := newDock(t, e, proxy.socket)
	d.unblock()
	d.Start(d.order(1, "command", blocking("true", "echo done")))
	proxy.waitRetries(t)
	e.ask("POST", d.path(1)+"/wait")
	proxy.setAway(false)
	d.expect(1, "", "done\n")
	d.expectOneRun()
}

// The exit code of a container that never ran is 0, which is no success.
func testStartLost(t *testing.T, e *engine) {
	proxy := newProxy(t, e.socket)
	proxy.cut("/start", true)
	d := newDock(t, e, proxy.socket)
	d.Start(d.order(1))
	proxy.waitRetries(t)
	proxy.setAway(false)
	d.expect(1, execution.ReasonRestarted, "was never started")
}

// After a restore, attempts are numbered again. The earlier container is neither adopted nor removed.
func testNameInUse(t *testing.T, e *engine) {
	d, restored := newDock(t, e, e.socket), newDock(t, e, e.socket)
	p := d.order(1, "command", blocking("echo before", "echo after"))
	d.Start(p)
	d.waitOutput(1, "before")
	r := restored.run(p)
	if r.Reason != execution.ReasonStartFailed || !strings.Contains(string(r.Output), "already in use") {
		t.Errorf("%+v: %s", r, r.Output)
	}
	d.unblock()
	d.expect(1, "", "before\nafter\n")
}

func TestDockerMustBeEnabled(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]bool{"": false, "unix:///none": true} {
		got := executor.Kinds(executor.Options{Docker: address})
		if slices.Contains(got, option.ExecutorDocker) != want {
			t.Errorf("with docker %q: %q", address, got)
		}
	}
	r := newMember(t).run(order(1, "docker", map[string]string{"image": "none"}))
	if r.Reason != execution.ReasonStartFailed || !strings.Contains(string(r.Output), "not enabled") {
		t.Errorf("%+v: %s", r, r.Output)
	}
	cfg := config(t.TempDir(), "r1", nil)
	cfg.Options.Docker = "tcp://127.0.0.1:1"
	_, _, err := executor.Open(context.Background(), cfg)
	if err == nil || !strings.Contains(err.Error(), "such as unix:///run/docker.sock") {
		t.Errorf("with an address that is no socket: %v", err)
	}
}

// Access to the engine amounts to root, so run-as must not be a way around the socket's permissions.
func TestEngineIsOpenedAsJobUser(t *testing.T) {
	t.Parallel()
	longtest.NeedRoot(t)
	proxy := newProxy(t, filepath.Join(t.TempDir(), "none"))
	if err := os.Chmod(proxy.socket, 0o600); err != nil {
		t.Fatal(err)
	}
	m := boot(t, t.TempDir(), "r1", func(c *executor.Config) {
		c.Options.Docker = proxy.socket
		c.Options.RunAs = "nobody"
	})
	r := m.run(order(1, "docker", map[string]string{"image": "none"}))
	if r.Reason != execution.ReasonRefused || !strings.Contains(string(r.Output), "permission denied") {
		t.Errorf("%+v: %s", r, r.Output)
	}
}
