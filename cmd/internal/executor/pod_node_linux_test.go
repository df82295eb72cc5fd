package executor_test

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// These are the cases of TestPods_kubernetes that depend on what a kubelet does.

// container returns one that runs a script in the directory shared. more is JSON with further fields, each after a comma.
func (m *podMember) container(name, script, more string) string {
	return fmt.Sprintf(`{"name": %q, "image": "sh", "workingDir": %q, "command": ["sh", "-c", %q]%s}`, name, m.shared, script, more)
}

func (m *podMember) expectWork(want ...string) {
	m.t.Helper()
	if got := m.work(); !slices.Equal(got, want) {
		m.t.Errorf("the work is %q, want %q", got, want)
	}
}

func testPodEndsWithAll(t *testing.T, m *podMember) {
	beside := func(script string) string {
		return `{"spec": {"containers": [{}, ` + m.container("upload", script, "") + `]}}`
	}
	m.Start(m.order(1, "echo dump >>work; echo n=1 >$ORRERY_RESULTS",
		"ends_with", "all", "pod", beside("until [ -e work ]; do sleep 0.2; done; sleep 5; echo upload >>work")))
	if r := m.expect(1, ""); r.Results["n"] != "1" {
		t.Errorf("results: %v", r.Results)
	}
	m.expectWork("dump", "upload")

	m.Start(m.order(2, "echo dumped", "ends_with", "all", "pod", beside("sleep 3; echo no bucket; exit 5")))
	r := m.expect(2, execution.ReasonExit, "container upload: exit status 5")
	if r.ExitCode != 5 || string(r.Excerpt) != "[upload] no bucket" {
		t.Errorf("exit code %d, excerpt %q", r.ExitCode, r.Excerpt)
	}

	m.Start(m.order(3, "true", "ends_with", "all", "pod", beside("echo waits; sleep 1000")))
	m.until("its line", func() bool { return strings.Contains(m.stored(3, spool.Stderr), "waits") })
	m.End(3, execution.ReasonUser)
	m.expect(3, execution.ReasonUser)
	m.expectClean(3)
}

// The texts tell of every container, whichever is the first.
func testContainersDisagree(t *testing.T, m *podMember) {
	beside := func(script, more string) string {
		return `{"spec": {"containers": [{}, ` + m.container("b", script, more) + `]}}`
	}
	m.Start(m.order(1, "exit 3", "ends_with", "all", "timeout", "15s", "pod", beside("sleep 1000", "")))
	m.Start(m.order(2, "true", "ends_with", "all", "start_timeout", "10s",
		"pod", beside("true", `, "envFrom": [{"configMapRef": {"name": "setings"}}]`)))
	grows := m.container("i", "tail /dev/zero; sleep 2", `, "resources": {"limits": {"memory": "32Mi"}}`)
	m.Start(m.order(3, "true", "pod", `{"spec": {"initContainers": [`+grows+`]}}`))

	m.expectWait("the container job has exited with 3")
	if r := m.expect(1, execution.ReasonTimeout, "the container job has exited with 3"); r.Finished.Sub(r.Started) < 14*time.Second {
		t.Errorf("it ran from %v to %v", r.Started, r.Finished)
	}
	m.expect(2, execution.ReasonTimeout, "after the success of job, which a retry repeats", "setings")
	m.expect(3, execution.ReasonExit, "init container i: a process was killed: out of memory", "raise its memory limit")
	m.expectClean(3)
}

// Each line is stored once, although the supervisor dies. The jobs after it get only those of the job's container.
func testLogsOfOtherContainers(t *testing.T, m *podMember) {
	first := m.container("fetch", "echo fetched; printf 'half'", "")
	sidecar := m.container("proxy", "echo listens; until [ -e unblocked ]; do sleep 0.2; done; echo $(cat secret); sleep 1000",
		`, "restartPolicy": "Always"`)
	p := m.order(1, "echo $PW >secret; "+awaitFile+"sleep 2", "env", "PW=secret://db",
		"pod", `{"spec": {"initContainers": [`+first+`, `+sidecar+`]}}`)
	p.Run.HandOver = &orrerypb.HandOver{}
	m.begin(p)
	m.until("the sidecar's line", func() bool { return strings.Contains(m.stored(1, spool.Stderr), "listens") })
	m.crash()
	m.boot(withVault(io.Discard))
	m.unblock()
	r := m.expect(1, "")
	if got := m.stored(1, spool.Stderr); got != "[fetch] fetched\n[fetch] half\n[proxy] listens\n[proxy] [redacted]\n" {
		t.Errorf("stderr: %q", got)
	}
	m.expectOutput(1, "begun\n")
	if got := string(r.Handed.Output); got != "begun\n" {
		t.Errorf("it hands on %q", got)
	}
	m.expectClean(1)
}

func testCrashingSidecar(_ *testing.T, m *podMember) {
	sidecar := m.container("proxy", "echo no credentials; sleep 3; exit 2", `, "restartPolicy": "Always"`)
	m.begin(m.order(1, awaitFile, "pod", `{"spec": {"initContainers": [`+sidecar+`]}}`))
	m.expectWait("the sidecar proxy has exited with 2, and is restarted; see the lines with [proxy]")
	m.unblock()
	m.expect(1, "", "[proxy] no credentials")
}

// needsSettings is a pod that waits in ContainerCreating until the ConfigMap settings exists.
const needsSettings = `{"spec": {"volumes": [{"name": "v", "configMap": {"name": "settings"}}],
	"containers": [{"volumeMounts": [{"name": "v", "mountPath": "/settings"}]}]}}`

func testPodWarnings(_ *testing.T, m *podMember) {
	const warning = `FailedMount: MountVolume.SetUp failed for volume "v" : configmap "settings" not found`
	restore := m.ns.Revoke("list", "events") // as in the Role of 1.2.0
	m.Start(m.order(1, "true", "pod", needsSettings, "start_timeout", "12s"))
	m.expect(1, execution.ReasonStartFailed, "ContainerCreating; if that lasts, see kubectl events")
	restore()

	m.Start(m.order(2, "true", "pod", needsSettings))
	m.expectWait(warning)
	m.ns.Kubectl("create", "configmap", "settings")
	m.expect(2, "", warning)
	m.expectClean(1)
}

func testPodOutOfMemory(t *testing.T, m *podMember) {
	const grow = "tail /dev/zero" // one process: in a pipe, the kernel sometimes kills the shell too
	m.Start(m.order(1, grow+"; sleep 2", "mem_limit", "32MB"))
	if r := m.expect(1, execution.ReasonExit, "a process was killed: out of memory"); r.ExitCode != 0 || r.Succeeded {
		t.Errorf("exit code %d, success: %t", r.ExitCode, r.Succeeded)
	}
}

func testCancelledScript(t *testing.T, m *podMember) {
	const script = "echo step1 >>work; echo begun; sleep 6; echo step2 >>work"
	m.begin(m.order(1, script))
	m.End(1, execution.ReasonUser)
	if r := m.expect(1, execution.ReasonUser); r.ExitCode != 143 || r.Truncated || strings.Contains(string(r.Output), "incomplete") {
		t.Errorf("exit code %d, cut: %t, output %q", r.ExitCode, r.Truncated, r.Output)
	}
	m.begin(m.order(2, "", "shell", "", "pod", `{"spec": {"containers": [`+m.container("job", script, "")+`]}}`))
	m.End(2, execution.ReasonUser)
	m.expect(2, execution.ReasonUser)
	m.expectWork("step1", "step1")

	m.begin(m.order(3, "trap '' TERM; echo begun; sleep 4"))
	m.End(3, execution.ReasonUser)
	if r := m.expect(3, execution.ReasonUser, "asked to stop: it was cancelled"); r.ExitCode != 0 {
		t.Errorf("exit code %d, although it has run to its end", r.ExitCode)
	}
	m.expectClean(3)
}

// The kubelet rotates the log in the middle of a request. Only a log that fits into one file is known to be whole.
func testLongLog(t *testing.T, m *podMember) {
	m.begin(m.order(1, awaitFile+overflowLog+"until [ -e rotated ]; do sleep 0.2; done; echo later"))
	m.unblock()
	m.awaitRotation(m.ns.Pods()[0].Name)
	m.touch("rotated")
	m.expect(1, "", "later\n", "has rotated the pod's log")

	m.Start(m.order(2, "yes $(printf %01000d 0) | head -n 1000"))
	m.expect(2, "")
	if out, notes := m.stored(2, spool.Stdout), m.stored(2, spool.Stderr); len(out) != 1001*1000 || notes != "" {
		t.Errorf("%d bytes, and the notes %q", len(out), notes)
	}
}

// drain drains the node of the pods of a test. It leaves the node open for those of the others.
func (m *podMember) drain() {
	m.ns.Kubectl("drain", kubetest.NodeName, "--dry-run=server", "--pod-selector", "test="+m.ns.Name) // it demands no --force
	for _, p := range m.ns.Pods() {
		m.ns.Evict(p.Name)
	}
}

// labelled adds the label by which [podMember.drain] selects to a template that begins with a brace.
func (m *podMember) labelled(template string) string {
	return `{"metadata": {"labels": {"test": "` + m.ns.Name + `"}}, ` + template[1:]
}

func testDrainedBeforeStart(t *testing.T, m *podMember) {
	withInit := strings.Replace(needsSettings, `"containers"`, `"initContainers": [`+m.container("i", "true", "")+`], "containers"`, 1)
	for i, template := range []string{needsSettings, withInit, `{"spec": {"nodeSelector": {"pool": "gpu"}}}`} {
		m.Start(m.order(uint64(i+1), "echo ran >>work", "pod", m.labelled(template)))
	}
	m.until("three waits", func() bool {
		waits := fmt.Sprint(m.Waits())
		return strings.Count(waits, "FailedMount") == 2 && strings.Contains(waits, "cannot be scheduled")
	})
	m.drain()
	for fence := range execution.Fence(3) {
		m.expectRequeued(fence+1, "was evicted")
	}
	m.expectWork()
	m.expectClean(0)
}

// However close an eviction comes to the start, an attempt goes back to the queue only if it has done nothing.
func testDrainedWhileStarting(t *testing.T, m *podMember) {
	requeued := 0
	for fence := range uint64(12) {
		fence++
		m.Start(m.order(fence, fmt.Sprintf("echo %d >>work; sleep 1000", fence)))
		m.until("a pod on the node", func() bool {
			pods := m.ns.Pods()
			return len(pods) == 1 && pods[0].Spec.NodeName != ""
		})
		time.Sleep(time.Duration(fence-1) * 120 * time.Millisecond) // any moment must do
		m.ns.Evict(m.ns.Pods()[0].Name)
		r := m.wait(execution.Fence(fence))
		hasRun := slices.Contains(m.work(), fmt.Sprint(fence))
		if r.Reason == execution.ReasonRefused {
			requeued++
		}
		if r.Reason != execution.ReasonRestarted && (r.Reason != execution.ReasonRefused || hasRun) {
			t.Errorf("attempt %d has run: %t; it has ended as %q: %s", fence, hasRun, r.Reason, r.Output)
		}
		m.until("its removal", func() bool { return len(m.ns.Pods()) == 0 })
	}
	t.Logf("%d attempts went back to the queue, and %d had run", requeued, len(m.work()))
}

// The final status of such a pod can show its container as waiting. Nobody has watched it run.
func testEvictedByNode(_ *testing.T, m *podMember) {
	const small = `{"spec": {"volumes": [{"name": "v", "emptyDir": {"sizeLimit": "1Mi"}}],
		"containers": [{"volumeMounts": [{"name": "v", "mountPath": "/small"}]}]}}`
	m.begin(m.order(1, "echo ran >>work; "+awaitFile+"head -c 5000000 /dev/zero >/small/file; sleep 1000", "pod", small))
	m.crash()
	m.unblock()
	m.awaitEnded()
	m.boot()
	m.expect(1, execution.ReasonRestarted, "exceeds the limit")
	m.expectWork("ran")
}
