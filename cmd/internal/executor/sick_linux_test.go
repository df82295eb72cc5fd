package executor_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// loopMount returns the folder of a new file system that can be frozen.
func loopMount(t *testing.T) string {
	t.Helper()
	longtest.NeedRoot(t)
	image, dir := filepath.Join(t.TempDir(), "image"), t.TempDir()
	mount := exec.Command("sh", "-c", `mkfs.ext4 -q "$0" 32M && mount -o loop "$0" "$1"`, image, dir)
	if out, err := mount.CombinedOutput(); err != nil {
		longtest.Missing(t, "kernel", string(out))
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
	return dir
}

// freeze makes all writes to a loopMount hang until thaw is called, or the test ends. A separate process thaws when its
// input closes, so also if the tests are killed.
func freeze(t *testing.T, dir string) (thaw func()) {
	t.Helper()
	const script = `trap '' INT; mountpoint -q "$0" && fsfreeze -f "$0" || exit; echo; read line; fsfreeze -u "$0"`
	cmd := exec.Command("sh", "-c", script, dir)
	input, _ := cmd.StdinPipe()
	frozen, _ := cmd.StdoutPipe()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	thaw = sync.OnceFunc(func() { input.Close(); _ = cmd.Wait() })
	t.Cleanup(thaw)
	if _, err := frozen.Read(make([]byte, 1)); err != nil {
		t.Fatal("fsfreeze has failed")
	}
	return thaw
}

func withTmpDir(dir string) func(*executor.Config) {
	return func(c *executor.Config) { c.Command = append([]string{"/usr/bin/env", "TMPDIR=" + dir}, c.Command...) }
}

func (m *member) wantRefused(fence orrery.Fence, cause string) {
	m.t.Helper()
	if r := m.wait(fence); r.Reason != orrery.ReasonRefused || !r.Started.IsZero() || string(r.Output) != cause+"\n" {
		m.t.Errorf("%d: %q, started %v, output %q; want a refusal with %q", fence, r.Reason, r.Started, r.Output, cause)
	}
}

// While the disk hangs, jobs continue, and leases, timeouts and cancels end them. New attempts are refused, and do not
// begin after the thaw.
func TestFrozenDisk_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	disk, marks := loopMount(t), t.TempDir()
	m := boot(t, disk, "r1", shortHangTimeout, withTmpDir(disk))
	var calls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	defer server.Close()
	await := func(mark string) string { return fmt.Sprintf("until [ -e %s/%s ]; do sleep 0.1; done; ", marks, mark) }
	const survivor, leased, limited, cancelled, finishing, forgotten, firstNew, lastNew = 1, 2, 3, 4, 5, 6, 10, 29

	m.SetLease(leaseIn(time.Hour))
	m.run(startOf(forgotten, "true"))
	m.Start(startOf(survivor, await("frozen")+"seq 500000; echo $$ >"+marks+"/printed; "+await("thawed")+"echo last"))
	m.Start(startOf(finishing, "echo n=5 >$ORRERY_RESULTS; echo $$ >"+marks+"/wrote; "+await("frozen")+"echo late"))
	m.Start(startOf(cancelled, "sleep 1000"))
	p := startOf(leased, "sleep 1000")
	p.Leased = true
	m.Start(p)
	p = startOf(limited, "sleep 1000")
	p.Timeout = 4 * time.Second
	m.Start(p)
	for fence := range orrery.Fence(finishing) {
		m.waitStarted(fence + 1)
	}
	readPID(t, marks+"/wrote")

	thaw := freeze(t, disk)
	_ = os.WriteFile(marks+"/frozen", nil, 0o600)
	for fence := uint64(firstNew); fence < lastNew; fence += 2 {
		m.Start(order(fence, "http", map[string]string{"method": "POST", "url": server.URL}))
		m.Start(startOf(fence+1, "touch "+marks+"/begun"))
	}
	m.Forget(forgotten)
	m.SetPlugins(nil)
	for fence := orrery.Fence(firstNew); fence <= lastNew; fence++ {
		m.wantRefused(fence, "the disk does not respond")
	}
	m.End(cancelled, orrery.ReasonUser)
	m.SetLease(leaseIn(0))
	for fence, want := range map[orrery.Fence]orrery.Reason{
		leased: orrery.ReasonCutOff, limited: orrery.ReasonTimeout, cancelled: orrery.ReasonUser,
	} {
		if r := m.wait(fence); r.Reason != want {
			t.Errorf("%d: %q, want %q", fence, r.Reason, want)
		}
	}
	if r := m.wait(finishing); !r.Succeeded || r.Results["n"] != "5" || string(r.Output) != "late\n" {
		t.Error(r)
	}
	readPID(t, marks+"/printed")

	thaw()
	m.waitOutput(finishing, "late")
	_ = os.WriteFile(marks+"/thawed", nil, 0o600)
	if r := m.wait(survivor); !r.Succeeded {
		t.Error(r)
	}
	m.waitOutput(survivor, "were not kept here: the disk does not respond")
	if r := m.run(startOf(lastNew+1, "test ! -e "+marks+"/begun")); !r.Succeeded || calls.Load() > 0 {
		t.Errorf("a refused attempt has begun: %d calls, %s", calls.Load(), r.Output)
	}
}

// A supervisor without file descriptors refuses the attempts of every executor. A job's own mistake is no refusal.
func TestOutOfDescriptors(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	address, files := server.Listener.Addr().String(), t.TempDir()
	writeProgram(t, files+"/orrery-executor-greet", strings.NewReader("#!/bin/sh\n"))
	_ = os.WriteFile(files+"/kubeconfig", fmt.Appendf(nil, `{"current-context": "c",
		"contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
		"clusters": [{"name": "c", "cluster": {"server": "https://%s"}}],
		"users": [{"name": "u", "user": {"token": "t"}}]}`, address), 0o600)
	m := boot(t, t.TempDir(), "r1", func(c *executor.Config) {
		c.Options.Plugins = []string{files}
		c.Options.Docker = files + "/engine"
		c.Options.KubernetesNamespace, c.Options.Kubeconfig = "jobs", files+"/kubeconfig"
	})
	m.run(order(nextFence(), "kubernetes", nil)) // loads the kubeconfig, so that the next pod gets as far as a request
	var usual unix.Rlimit
	pid := supervisorPID(m.dir)
	_ = unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &usual)
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 3, Max: usual.Max}, nil); err != nil {
		t.Fatal(err)
	}
	for kind, config := range map[string]map[string]string{
		"shell":      {"command": "true"},
		"greet":      {},
		"docker":     {"image": "none"},
		"kubernetes": {"image": "none"},
		"http":       {"url": server.URL},
		"grpc":       {"url": address + "/a.B/C"},
		"nats":       {"url": "nats://" + address, "subject": "s", "message": "m"},
		"kafka":      {"brokerAddress": address, "topic": "t", "message": "m"},
		"rabbitmq":   {"url": "amqp://" + address, "queue.name": "q", "message.body": "m"},
	} {
		fence := nextFence()
		t.Log(fence, kind)
		m.Start(order(fence, kind, config))
		m.wantRefused(orrery.Fence(fence), "too many open files")
	}
	_ = unix.Prlimit(pid, unix.RLIMIT_NOFILE, &usual, nil)
	r := m.run(shellOf(nextFence(), map[string]string{"command": "'/too many open files'"}))
	if r.Reason != orrery.ReasonStartFailed {
		t.Error(r)
	}
}

// When the supervisor dies, a call that was sent is lost. One that was still connecting is refused,
// but only if the journal proves that.
func TestUnsentCallsOfADeadSupervisor(t *testing.T) {
	t.Parallel()
	for missing, unsent := range map[string]orrery.Reason{
		"nothing": orrery.ReasonRefused, "journal": orrery.ReasonRestarted, "agents": orrery.ReasonRestarted,
	} {
		m := newMember(t)
		mute, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer mute.Close()
		for i, scheme := range []string{"http://", "https://"} { // the second never gets past its handshake
			m.Start(order(uint64(i+1), "http", map[string]string{"url": scheme + mute.Addr().String()}))
			conn, err := mute.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_, _ = conn.Read(make([]byte, 1))
		}
		pause(t, supervisorPID(m.dir))
		_ = os.Remove(filepath.Join(m.dir, "supervisor", missing))
		m.killSupervisor()
		if sent, other := m.wait(1).Reason, m.wait(2).Reason; sent != orrery.ReasonRestarted || other != unsent {
			t.Errorf("%s is missing: the sent call is %q, the unsent one %q", missing, sent, other)
		}
	}
}

// On a full disk, a job fails if it may have lost results that other jobs take. Any other job runs and succeeds.
func TestResultsOnAFullDisk(t *testing.T) {
	t.Parallel()
	const write, quiet = "echo n=5 >> $ORRERY_RESULTS; ", "exec 2>/dev/null; "
	const hidden = "v=RESULTS; echo n=5 >> $(printenv ORRERY_$v); " // as in a script whose text is unknown
	const fill, free = "cat /dev/zero > $disk/filler 2>/dev/null; ", "rm $disk/filler*; "
	const useInodes = "(cd $disk; touch $(seq -f filler%g 100)); "
	for name, c := range map[string]struct {
		before, script string
		last           bool // no job follows
		want           orrery.Reason
	}{
		"the write fails":         {before: fill, script: quiet + write, want: orrery.ReasonResults},
		"in a script":             {before: fill, script: quiet + hidden, want: orrery.ReasonResults},
		"no file can be created":  {before: useInodes, script: quiet + hidden, want: orrery.ReasonResults},
		"the job fills the disk":  {script: quiet + fill + hidden, want: orrery.ReasonResults},
		"and frees it again":      {script: fill + hidden + free, want: orrery.ReasonResults},
		"no job takes the result": {before: fill, script: write, last: true},
		"a clean-up":              {before: fill, script: free},
		"a clean-up with results": {before: fill, script: free + write},
		"an empty file":           {script: ": > $ORRERY_RESULTS; "},
	} {
		t.Run(name, func(t *testing.T) {
			disk := t.TempDir()
			if err := unix.Mount("none", disk, "tmpfs", 0, "size=256k,nr_inodes=64"); err != nil {
				longtest.Missing(t, "root", err)
			}
			t.Cleanup(func() { _ = unix.Unmount(disk, unix.MNT_DETACH) })
			m := boot(t, disk, "r1", withTmpDir(disk))
			supervisor.ForgetAgents(disk) // otherwise the supervisor deletes that file later, which frees a block
			m.run(startOf(1, "disk="+disk+"; "+c.before))
			// The comment makes the record of the start too long for the journal's last block.
			p := startOf(2, "disk="+disk+"; "+c.script+"echo done #"+strings.Repeat("x", 5000))
			if !c.last {
				p.Run.HandOver = &orrerypb.HandOver{}
			}
			if r := m.run(p); r.Reason != c.want || !strings.Contains(string(r.Output), "done") {
				t.Errorf("%q, want %q: %s", r.Reason, c.want, r.Output)
			}
		})
	}
}
