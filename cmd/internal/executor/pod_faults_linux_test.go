package executor_test

import (
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/health"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func (m *podMember) get(path string, answer any) {
	m.t.Helper()
	if err := m.ns.Admin.Call(m.t.Context(), kube.Request{Path: m.ns.Path(path)}, answer); err != nil {
		m.t.Fatal(err)
	}
}

// awaitEnded waits until Kubernetes says that all pods have ended.
func (m *podMember) awaitEnded() {
	m.t.Helper()
	m.until("the end of all pods", func() bool {
		return !slices.ContainsFunc(m.ns.Pods(), func(p kubetest.Pod) bool { return !p.Status.Ended() })
	})
}

// firstLine returns the beginning of a pod's log, or Kubernetes' excuse for having none.
func (m *podMember) firstLine(pod string) string {
	query := url.Values{"limitBytes": {"100"}}
	stream, err := m.ns.Admin.Open(m.t.Context(), kube.Request{Path: m.ns.Path("pods/" + pod + "/log"), Query: query, Accept: "*/*"})
	if err != nil {
		return err.Error()
	}
	defer stream.Close()
	text, _ := io.ReadAll(stream)
	return string(text)
}

// awaitRotation waits until the log of a pod no longer begins with the line of [awaitFile]. The kubelet has rotated it.
func (m *podMember) awaitRotation(pod string) {
	m.t.Helper()
	m.until("the rotation", func() bool { return !strings.HasPrefix(m.firstLine(pod), "begun") })
}

// expectRequeued waits until an attempt has ended in a way that lets the leader place it again.
func (m *podMember) expectRequeued(fence execution.Fence, cause string) {
	m.t.Helper()
	if r := m.expect(fence, execution.ReasonRefused, health.UnstartedPhrase, cause); !r.Started.IsZero() {
		m.t.Errorf("attempt %d has started at %v", fence, r.Started)
	}
}

// hold keeps the next such request from the server.
func (m *podMember) hold(verb, resource string) *kubetest.Hold {
	h := kubetest.NewHold()
	m.t.Cleanup(h.Release)
	m.ns.Proxy.SetRule(kubetest.Once(verb, resource, kubetest.HoldRequest(h)))
	return h
}

func (m *podMember) await(event <-chan struct{}) {
	m.t.Helper()
	select {
	case <-event:
	case <-time.After(within):
		m.t.Fatal("the request did not come")
	}
}

func (m *podMember) expectOutput(fence uint64, want string) {
	m.t.Helper()
	if got := m.stored(fence, spool.Stdout); got != want {
		m.t.Errorf("attempt %d wrote %q, want %q", fence, got, want)
	}
}

func testPodSurvives(_ *testing.T, m *podMember) {
	m.begin(m.order(1, "echo $PW; "+awaitFile+"echo $PW again; exit 7", "env", "PW=secret://db"))
	m.crash()
	m.boot(withVault(io.Discard))
	m.Close()
	stopSupervisor(m.t, m.dir) // TERM
	m.boot(withVault(io.Discard))
	m.killSupervisor()
	m.unblock()
	m.expect(1, execution.ReasonExit, "exit status 7")
	m.expectOutput(1, "[redacted]\nbegun\n[redacted] again\n")
	m.expectClean(1)
}

// A result survives the pod's deletion and the attempt's timeout, which holds without a member.
func testPodEndsUnwatched(t *testing.T, m *podMember) {
	m.begin(m.order(1, awaitFile+"exit 5"))
	// These two start together. On a busy node, one start after the other would use up the first one's timeout.
	m.Start(m.order(2, awaitFile+"echo n=1 >$ORRERY_RESULTS", "timeout", "25s"))
	m.begin(m.order(3, "echo begun; sleep 1000", "timeout", "25s"))
	m.waitOutput(2, "begun\n")
	m.crash()
	m.unblock()
	m.awaitEnded()
	m.ns.Delete(m.ns.Pods()[0].Name)
	m.ns.Revoke("get", "pods/log")
	m.boot()
	if r := m.expect(2, ""); r.Results["n"] != "1" {
		t.Errorf("results: %v", r.Results)
	}
	if r := m.expect(1, execution.ReasonExit, "exit status 5", "the output may be incomplete"); !r.Truncated {
		t.Error("the output counts as whole")
	}
	m.expect(3, execution.ReasonTimeout, "timeout of 25s")
	m.expectClean(3)
}

func testPodUnknownSecret(_ *testing.T, m *podMember) {
	m.begin(m.order(1, awaitFile+"echo $PW", "env", "PW=secret://db"))
	m.crash()
	m.boot()
	m.unblock()
	m.expect(1, "", "no further output, since its secrets cannot be masked")
	m.expectClean(1)
}

// overflowLog writes more than the 10 MiB at which a kubelet rotates a log.
const overflowLog = "yes $(printf %01000d 0) | head -n 11000; "

func testPodRotation(t *testing.T, m *podMember) {
	m.begin(m.order(1, awaitFile+overflowLog+"until [ -e rotated ]; do sleep 0.2; done; echo later"))
	m.crash()
	m.unblock()
	m.awaitRotation(m.ns.Pods()[0].Name)
	m.touch("rotated")
	m.boot()
	if r := m.expect(1, "", "later\n"); !r.Truncated || !strings.Contains(m.stored(1, spool.Stderr), "has rotated the log") {
		t.Errorf("no note of the rotation: %q", m.stored(1, spool.Stderr))
	}
}

func testDeathBeforeGate(_ *testing.T, m *podMember) {
	secret := m.hold("create", "secrets")
	m.Start(m.order(1, "true", "env", "PW=secret://db"))
	m.await(secret.Reached())
	m.crash()
	m.boot()
	m.expectRequeued(1, "has restarted")
	m.expectClean(0)
}

func testLateOpening(_ *testing.T, m *podMember) {
	opening := m.hold("patch", "pods")
	m.Start(m.order(1, "true"))
	m.await(opening.Reached())
	m.killSupervisor()
	m.expectRequeued(1, "has restarted")
	opening.Release()
	m.await(opening.Answered())
	m.expectClean(0)
}

func testOpeningWins(_ *testing.T, m *podMember) {
	opening := m.hold("patch", "pods")
	m.Start(m.order(1, awaitFile+"exit 7"))
	m.await(opening.Reached())
	deletion := m.hold("delete", "pods")
	m.killSupervisor()
	m.await(deletion.Reached())
	opening.Release()
	m.await(opening.Answered())
	deletion.Release()
	m.waitOutput(1, "begun")
	m.unblock()
	m.expect(1, execution.ReasonExit, "exit status 7")
	m.expectClean(1)
}

// The supervisor has the result, but no agent passes it on. A retry must still be able to see the success.
func testKeptUntilAcknowledged(t *testing.T, m *podMember) {
	m.begin(m.order(1, awaitFile))
	m.Close()
	m.unblock()
	m.boot()
	m.expect(1, "")
	m.crash()
	m.boot()
	m.expect(1, "")
	if pods := m.ns.Pods(); len(pods) != 1 || !pods[0].DeletionTimestamp.IsZero() {
		t.Errorf("the pods: %+v", pods)
	}
	m.expectClean(1)
}

// The pod itself fills the quota, so a second create would be refused.
func testCreateUnanswered(_ *testing.T, m *podMember) {
	m.ns.SetQuota(1)
	m.ns.Proxy.SetRule(kubetest.Once("create", "pods", kubetest.LoseAnswer))
	m.Start(m.order(1, "true"))
	m.expect(1, "")
	m.expectClean(1)
}

// Neither a create nor an opening that arrives after the attempt's end starts a pod. The agent sweeps it up.
func testLateCreate(t *testing.T, m *podMember) {
	create := m.hold("create", "pods")
	m.Start(m.order(1, "true"))
	m.await(create.Reached())
	opening := m.hold("patch", "pods")
	m.ns.Proxy.Away()
	m.ns.Proxy.Back()
	m.await(opening.Reached())
	m.ns.Proxy.Away()
	m.ns.Proxy.Back()
	m.expect(1, "")
	m.expectClean(1)
	for _, late := range []*kubetest.Hold{create, opening} {
		late.Release()
		m.await(late.Answered())
	}
	if pods := m.ns.Pods(); len(pods) != 1 || len(pods[0].Spec.SchedulingGates) != 1 || len(pods[0].Finalizers) != 0 {
		t.Errorf("want one gated pod without a finalizer: %+v", pods)
	}
}

func testAPIAway(t *testing.T, m *podMember) {
	m.begin(m.order(1, awaitFile+"echo later; exit 7"))
	m.ns.Proxy.Away()
	m.unblock()
	m.awaitEnded()
	m.expectWait("check that this member reaches the Kubernetes API")
	if _, ended := m.result(1); ended {
		t.Error("it has ended while the API was away")
	}
	m.ns.Proxy.Back()
	m.expect(1, execution.ReasonExit, "exit status 7")
	m.expectOutput(1, "begun\nlater\n")
	m.expectClean(1)
}

// The pod has done its work before the cancel can reach it, and the watcher is the last to learn that.
func testCancelTooLate(t *testing.T, m *podMember) {
	m.begin(m.order(1, awaitFile))
	m.ns.Proxy.Away()
	m.End(1, execution.ReasonUser)
	m.unblock()
	m.awaitEnded()
	ended := time.Now()
	list := m.hold("list", "pods")
	reads := m.ns.Proxy.Count("get", "pods")
	m.ns.Proxy.Back()
	m.until("many tries to stop it", func() bool { return m.ns.Proxy.Count("get", "pods") > reads+7 })
	list.Release()
	if r := m.expect(1, ""); r.Finished.After(ended) {
		t.Errorf("it had ended by %v, and is recorded with %v", ended, r.Finished)
	}
	m.expectClean(1)
}

// stopsSlowly is a script that continues after TERM, until unblock is called.
const stopsSlowly = "trap 'until [ -e unblocked ]; do sleep 0.2; done; touch stopped; exit 0' TERM; echo begun; sleep 1000 & wait"

// checkStartsAfter checks that a member starts an attempt only when it has stopped the pod of another member's.
func checkStartsAfter(t *testing.T, m *podMember, change func(*orrerypb.RunAttempt)) {
	m.begin(m.order(1, stopsSlowly, "pod", `{"spec": {"terminationGracePeriodSeconds": 3600}}`))
	m.crash()
	other := newPodMember(t, m.ns, "m2")
	next := m.order(2, "test -e stopped")
	change(next.Run)
	other.Start(next)
	other.expectWait("of attempt 1 is being stopped")
	if pods := m.ns.Pods(); len(pods) != 1 {
		t.Errorf("%d pods while the first one runs", len(pods))
	}
	m.unblock()
	other.expect(2, "")
	m.boot()
	m.expectClean(2, other)
}

func asRetry(run *orrerypb.RunAttempt) {
	run.Attempt = wire.FromAttempt(execution.AttemptID{Execution: 1, N: 2}, 2)
}

// The first pod exits with 0 because it is stopped, which is no success that the retry could take.
func testRetryStopsEarlier(t *testing.T, m *podMember) { checkStartsAfter(t, m, asRetry) }

func testLostPodIsStoppedFirst(t *testing.T, m *podMember) {
	checkStartsAfter(t, m, func(run *orrerypb.RunAttempt) {
		run.LostBefore = []*orrerypb.AttemptRef{wire.FromAttempt(execution.AttemptID{Execution: 1, N: 1}, 1)}
	})
}

func testRetryAfterSuccess(t *testing.T, m *podMember) {
	const script = awaitFile + "echo $PW; echo n=1 >$ORRERY_RESULTS"
	m.begin(m.order(1, script, "env", "PW=secret://db"))
	m.crash()
	m.unblock()
	m.awaitEnded()
	other := newPodMember(t, m.ns, "m2")
	retry := m.order(2, script, "env", "PW=secret://db")
	asRetry(retry.Run)
	other.Start(retry)
	if r := other.expect(2, "", "of an earlier attempt has succeeded", "begun\n[redacted]\n"); r.Results["n"] != "1" {
		t.Errorf("results: %v", r.Results)
	}
	m.boot()
	m.expectClean(1)
}

// The retry sees the earlier pod running, but it succeeds before the retry's delete arrives.
func testSuccessBeforeTheDelete(t *testing.T, m *podMember) {
	m.begin(m.order(1, awaitFile))
	m.crash()
	deletion := m.hold("delete", "pods")
	other := newPodMember(t, m.ns, "m2")
	retry := m.order(2, awaitFile)
	asRetry(retry.Run)
	other.Start(retry)
	m.await(deletion.Reached())
	m.unblock()
	m.awaitEnded()
	deletion.Release()
	other.expect(2, "", "of an earlier attempt has succeeded")
	m.boot()
	m.expectClean(1)
}

// While requests, answers and supervisors are lost, an attempt either has its own exit code and output, or never ran.
func testLossyAPI(t *testing.T, m *podMember) {
	const waves, size = 4, 8
	m.ns.Proxy.SetRule(kubetest.Random(1, 0.1, 50*time.Millisecond))
	for fence := uint64(1); fence <= waves*size; fence++ {
		script := fmt.Sprintf("echo begun; sleep 1; echo $PW; exit %d", fence)
		m.Start(m.order(fence, script, "env", "PW=secret://db"))
		m.waitStarted(execution.Fence(fence))
		if fence%size == 0 {
			m.waitOutput(fence, "begun")
			m.crash()
			m.boot(withVault(io.Discard))
		}
	}
	m.until("the end of all attempts", func() bool { return m.Count() == 0 })
	m.ns.Proxy.SetRule(nil)
	m.crash()
	m.boot()
	ran := 0
	for i, p := range m.found[:waves*size] {
		if p.Ended.Reason == execution.ReasonRefused {
			continue
		}
		ran++
		m.expect(execution.Fence(i+1), execution.ReasonExit, fmt.Sprintf("exit status %d;", i+1))
		m.expectOutput(uint64(i+1), "begun\n[redacted]\n")
	}
	m.expectClean(ran)
}
