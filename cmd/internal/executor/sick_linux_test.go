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

	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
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

func (m *member) wantRefused(fence execution.Fence, cause string) {
	m.t.Helper()
	if r := m.wait(
		fence,
	); r.Reason != execution.ReasonRefused || !r.Started.IsZero() ||
		string(r.Output) != cause+"\n" {
		m.t.Errorf("%d: %q, started %v, output %q; want a refusal with %q", fence, r.Reason, r.Started, r.Output, cause)
	}
}

// While the disk hangs, jobs continue, and leases, timeouts and cancels end them. New attempts are refused, and do not
// begin after the thaw.
func TestFrozenDisk_soak(t *testing.T) {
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
	for fence := range execution.Fence(finishing) {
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
	for fence := execution.Fence(firstNew); fence <= lastNew; fence++ {
		m.wantRefused(fence, "the disk does not respond")
	}
	m.End(cancelled, execution.ReasonUser)
	m.SetLease(leaseIn(0))
	for fence, want := range map[execution.Fence]execution.Reason{
		leased: execution.ReasonCutOff, limited: execution.ReasonTimeout, cancelled: execution.ReasonUser,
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
// A command that ends meanwhile keeps its results.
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
	ending := nextFence()
	m.Start(startOf(ending, "cd "+files+"; echo $$ >pid; until test -e end; do sleep 0.02; done; echo n=5 >$ORRERY_RESULTS"))
	command := readPID(t, files+"/pid")
	var usual unix.Rlimit
	pid := supervisorPID(m.dir)
	_ = unix.Prlimit(pid, unix.RLIMIT_NOFILE, nil, &usual)
	if err := unix.Prlimit(pid, unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 3, Max: usual.Max}, nil); err != nil {
		t.Fatal(err)
	}
	_ = os.WriteFile(files+"/end", nil, 0o600)
	waitGone(t, command)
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
		m.wantRefused(execution.Fence(fence), "too many open files")
	}
	_ = unix.Prlimit(pid, unix.RLIMIT_NOFILE, &usual, nil)
	if r := m.wait(execution.Fence(ending)); !r.Succeeded || r.Results["n"] != "5" {
		t.Errorf("%q with %v: %s", r.Reason, r.Results, r.Output)
	}
	r := m.run(shellOf(nextFence(), map[string]string{"command": "'/too many open files'"}))
	if r.Reason != execution.ReasonStartFailed {
		t.Error(r)
	}
}

// When the supervisor dies, a call that was sent is lost. One that was still connecting is refused,
// but only if the journal proves that.
func TestUnsentCallsOfADeadSupervisor(t *testing.T) {
	t.Parallel()
	for missing, unsent := range map[string]execution.Reason{
		"nothing": execution.ReasonRefused, "journal": execution.ReasonRestarted, "agents": execution.ReasonRestarted,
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
		if sent, other := m.wait(1).Reason, m.wait(2).Reason; sent != execution.ReasonRestarted || other != unsent {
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
		want           execution.Reason
	}{
		"the write fails":         {before: fill, script: quiet + write, want: execution.ReasonResults},
		"in a script":             {before: fill, script: quiet + hidden, want: execution.ReasonResults},
		"no file can be created":  {before: useInodes, script: quiet + hidden, want: execution.ReasonResults},
		"the job fills the disk":  {script: quiet + fill + hidden, want: execution.ReasonResults},
		"and frees it again":      {script: fill + hidden + free, want: execution.ReasonResults},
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

// startSleeper starts an attempt that does not end by itself, and returns the process id of its child.
func (m *member) startSleeper(fence uint64, timeout time.Duration) int {
	file := filepath.Join(m.t.TempDir(), "pid")
	p := startOf(fence, "echo began; sleep 1000 & echo $! >"+file+"; wait $!")
	p.Timeout, p.Grace = timeout, 100*time.Millisecond
	p.Run.Exclusive = true
	m.Start(p)
	m.waitStarted(execution.Fence(fence))
	return readPID(m.t, file)
}

// Starts that a silent supervisor has received are refused and never begin, although it is spared for another job.
func TestStartsAreWithdrawnFromASilentSupervisor_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m, marks := newMember(t), t.TempDir()
	var calls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	defer server.Close()
	spared := m.startSleeper(1, 0)
	pause(t, supervisorPID(m.dir))
	const last = 4001 // more than the socket holds
	for fence := uint64(2); fence < last; fence += 2 {
		m.Start(order(fence, "http", map[string]string{"method": "POST", "url": server.URL}))
		m.Start(startOf(fence+1, "touch "+marks+"/begun"))
	}
	for fence := execution.Fence(2); fence <= last; fence++ {
		m.wantRefused(fence, "the supervisor does not respond")
		m.Forget(fence)
	}
	_ = unix.Kill(supervisorPID(m.dir), unix.SIGCONT)
	for fence := execution.Fence(2); fence <= last; fence++ {
		eventually(t, "the Forget", func() bool { return !m.Holds(fence) })
	}
	r := m.run(startOf(last+1, "test ! -e "+marks+"/begun"))
	if !r.Succeeded || calls.Load() > 0 || !runs(spared) || m.ends()[2] != 1 {
		t.Errorf("%d calls, %d ends of one attempt, %v", calls.Load(), m.ends()[2], r)
	}
}

// A supervisor is suspended amid 3,000 calls a second. Each call is either made once or refused, and none is refused
// before.
func TestSupervisorIsSuspendedUnderLoad_long(t *testing.T) {
	longtest.Only(t)
	m := newMember(t)
	var calls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	defer server.Close()
	const healthy, all = 9000, 10500
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for fence := uint64(1); fence <= all; fence++ {
		m.Start(order(fence, "http", map[string]string{"method": "POST", "url": server.URL}))
		switch {
		case fence == healthy:
			eventually(t, "the first ends", func() bool { return m.Count() == 0 })
		case fence == all-100:
			pause(t, supervisorPID(m.dir))
		case fence%30 == 0:
			<-tick.C
		}
	}
	m.wantRefused(all, "the supervisor does not respond")
	_ = unix.Kill(supervisorPID(m.dir), unix.SIGCONT)
	var succeeded int32
	for fence := execution.Fence(1); fence <= all; fence++ {
		r := m.wait(fence)
		m.Forget(fence)
		if r.Succeeded {
			succeeded++
		} else if fence <= healthy || r.Reason != execution.ReasonRefused {
			t.Fatalf("%d: %s: %s", fence, r.Reason, r.Output)
		}
	}
	eventually(t, "the last Forget", func() bool { return !m.Holds(all) })
	if calls.Load() != succeeded {
		t.Errorf("%d calls, but %d successes", calls.Load(), succeeded)
	}
}

// The agent enforces timeouts and cancels for a silent supervisor. Other jobs continue.
func TestOverdueJobsOfASilentSupervisorAreKilled_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m, mark := newMember(t), t.TempDir()+"/paused"
	finishing := startOf(4, "until [ -e "+mark+" ]; do sleep 0.1; done")
	m.Start(finishing)
	spared := m.startSleeper(1, 0)
	cancelled := m.startSleeper(2, 0)
	limited := m.startSleeper(3, 3*time.Second)
	pause(t, supervisorPID(m.dir))
	_ = os.WriteFile(mark, nil, 0o600)
	m.End(2, execution.ReasonUser)
	waitGone(t, cancelled)
	waitGone(t, limited)
	_ = unix.Kill(supervisorPID(m.dir), unix.SIGCONT)
	if r := m.wait(2); r.Reason != execution.ReasonUser || string(r.Output) != "killed: it was cancelled\nbegan\n" {
		t.Errorf("%q: %q", r.Reason, r.Output)
	}
	if r := m.wait(3); r.Reason != execution.ReasonTimeout || !runs(spared) || !m.wait(4).Succeeded {
		t.Error(r, m.ends())
	}
}

// A command finishes in time while its supervisor is suspended. Its timeout passes afterwards, and must not cost the result.
func TestASilentSupervisorIsSparedForAFinishedJob_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m, mark := boot(t, t.TempDir(), "r1", shortHangTimeout), t.TempDir()+"/paused"
	finishing := startOf(1, "until [ -e "+mark+" ]; do sleep 0.1; done")
	finishing.Timeout, finishing.Grace = 2*health.Stall, time.Millisecond
	m.Start(finishing)
	m.waitStarted(1)
	later := m.startSleeper(2, finishing.Timeout)
	silent := supervisorPID(m.dir)
	pause(t, silent)
	_ = os.WriteFile(mark, nil, 0o600)
	waitGone(t, later)
	m.Start(startOf(3, "true")) // its refusal shows that the agent has had time to replace the supervisor
	m.wantRefused(3, "the supervisor does not respond")
	_ = unix.Kill(silent, unix.SIGCONT)
	if r := m.wait(1); !r.Succeeded {
		t.Errorf("%q: %s", r.Reason, r.Output)
	}
}

// The lease that a suspended supervisor knows runs out, while the agent's renewal waits in the socket.
func TestASupervisorThatContinuesReadsTheRenewedLease_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	m := newMember(t)
	m.SetLease(leaseIn(time.Hour))
	const jobs = 20 // without the pause for renewals, each job's timer races with the reader of the socket
	for fence := uint64(1); fence <= jobs; fence++ {
		p := startOf(fence, "sleep 1000")
		p.Leased, p.Grace = true, time.Millisecond
		m.Start(p)
		m.waitStarted(execution.Fence(fence))
	}
	known := leaseIn(2 * health.Stall)
	m.SetLease(known)
	m.run(startOf(jobs+1, "true")) // the supervisor has read that lease
	pause(t, supervisorPID(m.dir))
	m.SetLease(leaseIn(time.Hour))
	m.waitHealth(health.StartsHang)
	eventually(t, "the end of the first lease", func() bool { return leaseIn(0) > known })
	_ = unix.Kill(supervisorPID(m.dir), unix.SIGCONT)
	m.waitHealth("")
	m.run(startOf(jobs+2, "sleep 1")) // outlasts the next check of the lease
	if m.Count() != jobs {
		t.Errorf("%d of %d jobs still run: %v", m.Count(), jobs, m.ends())
	}
}

// A new agent finds the jobs of a silent supervisor in its journal. Only their lease ends them.
func TestSilentSupervisorIsAdopted_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	for _, want := range []execution.Reason{execution.ReasonExit, execution.ReasonRestarted} {
		t.Run(string(want), func(t *testing.T) {
			t.Parallel()
			m, mark := newMember(t), t.TempDir()+"/begun"
			job, silent := m.startSleeper(1, 0), supervisorPID(m.dir)
			m.run(startOf(2, "exit 4"))
			pause(t, silent)
			m.Start(startOf(3, "touch "+mark))
			m.Close()

			m = boot(t, m.dir, "r1")
			if len(m.found) != 2 || m.found[0].Ended != nil || m.found[1].Ended.ExitCode != 4 {
				t.Fatal(m.found)
			}
			m.Forget(2)
			if r := m.run(startOf(4, "true")); !r.Succeeded || !runs(job) {
				t.Fatal(r)
			}
			m.waitHealth(health.EarlierHangs)
			if want == execution.ReasonRestarted {
				m.SetLease(leaseIn(0))
			} else {
				_ = unix.Kill(job, unix.SIGKILL)
				_ = unix.Kill(silent, unix.SIGCONT)
			}
			if r := m.wait(1); r.Reason != want {
				t.Error(r)
			}
			m.Forget(1)
			waitGone(t, silent)
			m.waitHealth("")
			if _, err := os.Stat(mark); err == nil {
				t.Error("a start of the previous agent has begun")
			}
		})
	}
}

// The next supervisor starts on a full disk, so that a job can free it. Results from before and after are kept.
func TestSupervisorStartsOnAFullDisk(t *testing.T) {
	t.Parallel()
	disk := t.TempDir()
	if err := unix.Mount("none", disk, "tmpfs", 0, "size=256k"); err != nil {
		longtest.Missing(t, "root", err)
	}
	t.Cleanup(func() { _ = unix.Unmount(disk, unix.MNT_DETACH) })
	m := boot(t, disk, "r1")
	for i, script := range []string{"! cat /dev/zero 2>/dev/null >", "rm "} {
		m.run(startOf(uint64(i+1), script+disk+"/filler"))
		m.Close()
		m = boot(t, disk, "r1") // there may be no space for a second supervisor
		m.Close()
		m.killSupervisor()
		m = boot(t, disk, "r1")
		if len(m.found) != i+1 || !m.found[i].Ended.Succeeded {
			t.Fatal(m.found)
		}
	}
}
