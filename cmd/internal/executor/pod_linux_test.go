package executor_test

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestPods_kubernetes(t *testing.T) {
	cluster := kubetest.Start(t)
	for name, test := range map[string]func(*testing.T, *podMember){
		"options":                   testPodOptions,
		"ends":                      testPodEnds,
		"items":                     testPodItems,
		"missing rights":            testPodRights,
		"restricted":                testPodRestricted,
		"full quota":                testPodQuota,
		"timeout and cancel":        testPodTermination,
		"all containers":            testPodEndsWithAll,
		"logs of other containers":  testLogsOfOtherContainers,
		"a crashing sidecar":        testCrashingSidecar,
		"containers that disagree":  testContainersDisagree,
		"warnings":                  testPodWarnings,
		"out of memory":             testPodOutOfMemory,
		"a cancelled script":        testCancelledScript,
		"a long log":                testLongLog,
		"drained before its start":  testDrainedBeforeStart,
		"drained while it starts":   testDrainedWhileStarting,
		"evicted by its node":       testEvictedByNode,
		"a retry after a success":   testRetryAfterSuccess,
		"success before the delete": testSuccessBeforeTheDelete,
		"a lost pod with the turn":  testLostPodIsStoppedFirst,
		"evicted or deleted":        testPodEvicted,
		"restarts":                  testPodSurvives,
		"ends unwatched":            testPodEndsUnwatched,
		"secret no longer known":    testPodUnknownSecret,
		"rotation":                  testPodRotation,
		"death before the gate":     testDeathBeforeGate,
		"opening after the death":   testLateOpening,
		"opening before the delete": testOpeningWins,
		"kept until acknowledged":   testKeptUntilAcknowledged,
		"create unanswered":         testCreateUnanswered,
		"late create":               testLateCreate,
		"API away":                  testAPIAway,
		"cancel too late":           testCancelTooLate,
		"retry":                     testRetryStopsEarlier,
		"lossy":                     testLossyAPI,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, newPodMember(t, cluster.Namespace(t), "m1"))
		})
	}
}

// podMember is a member that runs pods, in the directory shared.
type podMember struct {
	*member
	ns           *kubetest.Namespace
	name, shared string
}

func newPodMember(t *testing.T, ns *kubetest.Namespace, name string) *podMember {
	m := &podMember{member: &member{t: t, dir: t.TempDir()}, ns: ns, name: name, shared: t.TempDir()}
	m.boot(withVault(io.Discard))
	return m
}

func (m *podMember) boot(change ...func(*executor.Config)) {
	m.member = boot(m.t, m.dir, "r1", append(change, func(c *executor.Config) {
		c.Options.Member = m.name
		c.Options.KubernetesNamespace = m.ns.Name
		c.Options.Kubeconfig = m.ns.Kubeconfig
	})...)
}

// until is like eventually, but leaves the processors to Kubernetes.
func (m *podMember) until(what string, ok func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(2 * within); !ok(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(deadline) {
			m.t.Fatalf("timed out waiting for %s; the waits are %v", what, m.Waits())
		}
	}
}

// crash ends the agent and its supervisor.
func (m *podMember) crash() {
	m.Close()
	m.killSupervisor()
}

// order returns an attempt that runs a script, with further options given as names and values.
func (m *podMember) order(fence uint64, script string, options ...string) actors.StartProcess {
	config := map[string]string{"image": "registry.example.com/sh", "command": script, "shell": "true", "cwd": m.shared}
	for pair := range slices.Chunk(options, 2) {
		config[pair[0]] = pair[1]
	}
	p := withSecret(m.t.(*testing.T), order(fence, "kubernetes", config), password)
	p.Run.Cluster = "c1"
	p.Run.KillGraceNs = int64(p.Grace)
	return p
}

// awaitFile is a script that writes "begun", and continues once unblock is called.
const awaitFile = "echo begun; while [ ! -e unblocked ]; do sleep 0.2; done; "

func (m *podMember) unblock() { m.touch("unblocked") }

func (m *podMember) touch(name string) {
	if err := os.WriteFile(filepath.Join(m.shared, name), nil, 0o600); err != nil {
		m.t.Fatal(err)
	}
}

// work returns the words that pods have appended to the file work.
func (m *podMember) work() []string {
	text, _ := os.ReadFile(filepath.Join(m.shared, "work")) // it appears with the first
	return strings.Fields(string(text))
}

// begin starts an attempt, and waits for its first line.
func (m *podMember) begin(p actors.StartProcess) {
	m.t.Helper()
	m.Start(p)
	m.waitOutput(p.Run.Attempt.Fence, "begun\n")
}

// expect waits for the end of an attempt, and checks its reason and parts of its output.
func (m *podMember) expect(fence execution.Fence, reason execution.Reason, parts ...string) (r execution.Result) {
	m.t.Helper()
	found := slices.IndexFunc(m.found, func(p actors.ProcessFound) bool {
		return p.Ended != nil && p.Run.Attempt.Fence == uint64(fence)
	})
	if found >= 0 {
		r = *m.found[found].Ended
	} else {
		r = m.wait(fence)
	}
	lacks := func(part string) bool { return !strings.Contains(string(r.Output), part) }
	if r.Reason != reason || slices.ContainsFunc(parts, lacks) || !lacks(password) {
		m.t.Errorf("attempt %d: reason %q, output %q; want %q and %q", fence, r.Reason, r.Output, reason, parts)
	}
	return r
}

func (m *podMember) expectWait(text string) {
	m.t.Helper()
	m.until("a wait for "+text, func() bool {
		return slices.ContainsFunc(m.Waits(), func(w task.Wait) bool { return strings.Contains(w.Text, text) })
	})
}

// awaitEmpty acknowledges the results, as a leader would, until no pod or Secret is left.
func (m *podMember) awaitEmpty(others ...*podMember) {
	m.t.Helper()
	m.until("an empty namespace", func() bool {
		pods := m.ns.Pods()
		for _, p := range pods {
			fence, _ := strconv.ParseUint(p.Annotations["orrery/fence"], 10, 64) // 0 is no attempt
			for _, member := range append(others, m) {
				member.Forget(execution.Fence(fence))
			}
		}
		return len(pods)+len(m.ns.Secrets()) == 0
	})
}

// expectClean checks that nothing is left, and that n pods have run, each once.
func (m *podMember) expectClean(n int, others ...*podMember) {
	m.t.Helper()
	m.awaitEmpty(others...)
	starts := m.ns.Starts()
	for name, count := range starts {
		if count != 1 {
			m.t.Errorf("%s was started %d times", name, count)
		}
	}
	if len(starts) != n {
		m.t.Errorf("started: %v; want %d pods", starts, n)
	}
}

func testPodOptions(t *testing.T, m *podMember) {
	if err := errors.Join(os.Chmod(filepath.Dir(m.shared), 0o755), os.Chmod(m.shared, 0o755)); err != nil { // for its user
		t.Fatal(err)
	}
	p := m.order(1, awaitFile+`echo "$A $B $C $PW"; echo n=3 >$ORRERY_RESULTS`,
		"env", `{"A": "$$ $(ORRERY_JOB)", "PW": "secret://db"}`, "login", `ci:{{secret "db"}}`,
		"image", "registry.example.com/private", "mem_limit", "512MB", "cpus", "500m", "user", "7:8", "pull", "Always", "timeout", "1h",
		"pod", `{"metadata": {"labels": {"app": "x"}}, "spec": {"containers": [{"name": "z", "args": ["dropped"], "env": [
			{"name": "A", "value": "replaced"}, {"name": "B", "value": "$(customer)"}, {"name": "C", "value": "{{param \"customer\"}}"}
		]}, {"name": "a-sidecar", "image": "idle"}]}}`)
	p.Run.Job = "Übersicht_" + strings.Repeat("x", 100)
	p.Run.Params = &orrerypb.Values{Plain: map[string]string{"customer": `a"b`}}
	m.begin(p)
	var pod json.RawMessage
	m.get("pods/"+m.ns.Pods()[0].Name, &pod)
	for _, want := range []string{
		`"cpu":"500m"`, `"memory":"536870912"`, `"runAsUser":7,"runAsGroup":8`, `"imagePullPolicy":"Always"`,
		`"activeDeadlineSeconds":3600`, `"terminationGracePeriodSeconds":10`, `"app":"x"`, `"imagePullSecrets"`,
	} {
		if !strings.Contains(string(pod), want) {
			t.Errorf("the pod lacks %s: %s", want, pod)
		}
	}
	if strings.Contains(string(pod), password) {
		t.Errorf("the pod shows the secret: %s", pod)
	}
	m.unblock()
	if r := m.expect(1, "", `$$ $(ORRERY_JOB) a"b a"b [redacted]`, "a-sidecar was still running"); r.Results["n"] != "3" {
		t.Errorf("results: %v", r.Results)
	}
	m.expectClean(1)
}

// Each failure is one line, with its cause and its cure.
func testPodEnds(t *testing.T, m *podMember) {
	const failed = execution.ReasonStartFailed
	spec := func(fields string) string { return `{"spec": {` + fields + `}}` }
	cases := []struct {
		order  actors.StartProcess
		reason execution.Reason
		output []string
	}{
		{m.order(1, "printf half; exit 3"), execution.ReasonExit, []string{"exit status 3; output:\nhalf"}},
		{m.order(2, "/no/program", "shell", ""), failed, []string{"/no/program", "; check its command"}},
		{m.order(3, "seq 1000 | sed s/.*/n\\&=1/ >$ORRERY_RESULTS"), execution.ReasonResults, []string{"cut $ORRERY_RESULTS at 4096"}},
		{m.order(4, "echo all done >$ORRERY_RESULTS"), execution.ReasonResults, nil},
		{m.order(5, "echo all done >/dev/termination-log"), "", []string{"not read as results: all done"}},
		{
			m.order(6, "true", "image", "missing", "start_timeout", "15s"),
			failed, []string{"start_timeout of 15s: cannot pull the image: ", "; check the image's name"},
		},
		{
			m.order(7, "true", "pod", spec(`"nodeSelector": {"pool": "gpu"}`), "start_timeout", "15s"),
			failed, []string{"start_timeout of 15s: the pod cannot be scheduled: 0/1 nodes", "; add a node"},
		},
		{
			m.order(8, "true", "image", "missing", "timeout", "15s"),
			execution.ReasonTimeout, []string{"timeout of 15s: could not start: cannot pull"},
		},
		{m.order(9, "true", "pod", spec(`"nodeSelectr": {}`)), failed, []string{`"spec.nodeSelectr"; correct pod`}},
		{m.order(10, "true", "pod", spec(`"serviceAccountName": "x"`)), failed, []string{`"x" not found; create it`}},
		{
			m.order(11, "true", "pod", spec(`"initContainers": [
				{"name": "fetch", "image": "sh", "command": ["sh", "-c", "echo no $ORRERY_JOB; exit 4"]}]`)),
			execution.ReasonExit, []string{"init container fetch: exit status 4; output:\n[fetch] no backup"},
		},
		{m.order(12, "", "shell", "", "entrypoint", "echo", "args", `["$ORRERY_JOB", "$$$$"]`), "", []string{"backup $$\n"}},
		{m.order(13, "true", "namespace", "of-a-plugin"), failed, []string{"has no such option"}},
		{m.order(14, "echo new", "shell", "", "pod", spec(`"containers": [{"command": ["sh", "-c"]}]`)), "", []string{"new"}},
		{
			m.order(15, "true", "pod", spec(`"containers": [{}, {"name": "b", "image": "missing"}]`)),
			"", []string{"the container b has not started"},
		},
		{m.order(16, "true", "image", "registry.example.com/private", "start_timeout", "15s"), failed, []string{"cannot pull the image"}},
	}
	for some := range slices.Chunk(cases, 8) { // more would slow the node down beyond their timeouts
		for _, c := range some {
			m.Start(c.order)
		}
		for _, c := range some {
			m.expect(execution.Fence(c.order.Run.Attempt.Fence), c.reason, c.output...)
		}
	}
	m.awaitEmpty()
}

func testPodItems(_ *testing.T, m *podMember) {
	const script = `wc -l <$ORRERY_ITEMS; cat $ORRERY_ITEMS`
	m.Start(withParents(m.order(1, script), fannedOut("load", &orrerypb.ItemRow{Text: "a", State: "succeeded"})))
	m.Start(withParents(m.order(2, script), fannedOut("load")))
	m.Start(withParents(m.order(3, script), largestParent()))
	m.expect(1, "", "1\n", `"item":"a"`)
	m.expect(2, "", "0\n")
	m.expect(3, execution.ReasonStartFailed, "has room for 1048576")
	m.expectClean(2)
}

func testPodRights(_ *testing.T, m *podMember) {
	for i, right := range []string{
		"create pods", "get pods", "list pods", "watch pods", "patch pods", "delete pods", "get pods/log",
		"create secrets", "patch pods", // the last one is revoked after the supervisor's check
	} {
		verb, resource, _ := strings.Cut(right, " ")
		if i < 8 {
			m.crash()
			m.boot(withVault(io.Discard))
		}
		restore := m.ns.Revoke(verb, resource)
		m.Start(m.order(uint64(i+1), "true", "env", "PW=secret://db"))
		m.expect(execution.Fence(i+1), execution.ReasonStartFailed, verb, resource, "; add that to the Role")
		restore()
	}
	m.expectClean(0)
}

func testPodRestricted(_ *testing.T, m *podMember) {
	m.ns.SetLabel("pod-security.kubernetes.io/enforce", "restricted")
	m.Start(m.order(1, "true"))
	m.expect(1, execution.ReasonStartFailed, "violates PodSecurity", "; set that securityContext under pod")
	m.Start(m.order(2, "true", "user", "1000", "pod", `{"spec": {"containers": [{"securityContext": {
		"runAsNonRoot": true, "allowPrivilegeEscalation": false,
		"capabilities": {"drop": ["ALL"]}, "seccompProfile": {"type": "RuntimeDefault"}}}]}}`))
	m.expect(2, "")
	m.expectClean(1)
}

func testPodQuota(t *testing.T, m *podMember) {
	m.ns.SetQuota(1)
	m.begin(m.order(1, awaitFile))
	m.Start(m.order(2, "echo second"))
	m.expectWait("exceeded quota")
	m.until("one attempt that needs its member", func() bool { return m.Dependent() == 1 })
	m.Start(m.order(3, "true", "start_timeout", "8s"))
	m.expect(3, execution.ReasonStartFailed, "of 8s: cannot create the pod: exceeded quota", "; raise the quota")
	m.unblock()
	m.expect(2, "", "waiting: cannot create the pod: exceeded quota")
	if got := m.stored(2, spool.Stdout); got != "second\n" {
		t.Errorf("stdout: %q", got)
	}
	m.expectClean(2)
}

func testPodTermination(t *testing.T, m *podMember) {
	const patient = `{"spec": {"terminationGracePeriodSeconds": 3600}}`
	m.SetLease(leaseIn(time.Hour))
	leased := m.order(3, "trap '' TERM; "+awaitFile, "pod", patient)
	leased.Leased = true
	leased.Run.Exclusive = true
	leased.Run.Restartable = true
	m.begin(m.order(1, "trap 'echo bye; exit 0' TERM; "+awaitFile))
	m.begin(m.order(2, awaitFile, "timeout", "15s"))
	m.begin(leased)
	m.End(1, execution.ReasonUser)
	m.SetLease(leaseIn(0))
	m.expect(1, execution.ReasonUser, "bye")
	m.expect(2, execution.ReasonTimeout, "timeout of 15s")
	if r := m.expect(3, execution.ReasonCutOff); r.ExitCode != 137 {
		t.Errorf("exit code %d", r.ExitCode)
	}
	m.expectClean(3)
}

// An exit with 0 that follows TERM is no success.
func testPodEvicted(_ *testing.T, m *podMember) {
	const script = "trap 'exit 0' TERM; " + awaitFile
	m.begin(m.order(1, script))
	m.begin(m.order(2, script))
	m.begin(m.order(3, script))
	m.begin(m.order(4, awaitFile))
	pods := m.ns.Pods()
	m.ns.Evict(pods[0].Name)
	m.ns.Delete(pods[1].Name)
	m.expect(
		1, execution.ReasonRestarted, "was evicted: EvictionByEvictionAPI", "exited with 0, so it may have finished",
	)
	m.expect(2, execution.ReasonRestarted, "was deleted in Kubernetes")
	m.crash()
	m.ns.Evict(pods[2].Name)
	m.ns.Delete(pods[3].Name)
	m.awaitEnded()
	m.boot()
	m.expect(3, execution.ReasonRestarted, "was evicted")
	m.expect(4, execution.ReasonRestarted, "was deleted")
	m.expectClean(4)
}
