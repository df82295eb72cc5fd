package pod

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The tests with a node cannot provoke all of these statuses.
func TestJudgeStatus(t *testing.T) {
	const (
		running = `"running": {}`
		success = `"terminated": {"exitCode": 0, "finishedAt": "NOW"}`
		earlier = `"terminated": {"exitCode": 0, "finishedAt": "EARLIER"}`
		drained = `"conditions": [{"type": "DisruptionTarget", "status": "True", "reason": "R", "lastTransitionTime": "NOW"}],`
		deleted = `"deletionTimestamp": "NOW",`
	)
	for name, c := range map[string]struct{ metadata, status, state, want string }{
		"the final phase is awaited": {"", `"phase": "Running",`, success, "runs"},
		"but not for ever":           {"", `"phase": "Running",`, earlier, " 0 "},
		"pressure on the node": {
			"", `"phase": "Failed", "reason": "Evicted", "message": "low on disk",`, success,
			"restarted 0 its pod p was ended by its node: Evicted: low on disk; it then exited with 0, so it may have finished its work",
		},
		"refused by the node": {
			"", `"phase": "Failed", "reason": "OutOfcpu",`, "", "restarted 0 its pod p was ended by its node: OutOfcpu",
		},
		"drained after its exit":   {deleted, drained, earlier, " 0 "},
		"an eviction never done":   {"", `"phase": "Succeeded",` + drained, success, " 0 "},
		"its node was deleted":     {deleted, `"phase": "Failed",` + drained, running, "restarted 0 its pod p was evicted: R"},
		"its node is silent":       {`"deletionTimestamp": "EARLIER", "deletionGracePeriodSeconds": 1,`, "", running, "runs"},
		"just deleted by force":    {deleted, "", running, "runs"},
		"deleted by force earlier": {`"deletionTimestamp": "EARLIER",`, "", running, "restarted 0 its pod p was deleted in Kubernetes"},
		"a sidecar met the deadline": {
			"", `"phase": "Failed", "reason": "DeadlineExceeded", "startTime": "EARLIER",`, earlier, " 0 ",
		},
		"a made-up code": {
			"", `"phase": "Failed",`, `"terminated": {"exitCode": 137, "reason": "ContainerStatusUnknown"}`,
			"restarted 0 its pod p has ended without an exit code",
		},
		"a child is out of memory": {
			"", `"phase": "Succeeded",`, `"terminated": {"exitCode": 0, "reason": "OOMKilled", "finishedAt": "NOW"}`,
			" 0 a process was killed: out of memory (OOMKilled), and the container went on without it; raise mem_limit",
		},
		"out of memory": {
			deleted, `"phase": "Failed",`, `"terminated": {"exitCode": 137, "reason": "OOMKilled", "finishedAt": "EARLIER"}`,
			" 137 killed: out of memory (OOMKilled); raise mem_limit",
		},
	} {
		text := fmt.Sprintf(`{
			"metadata": {%s "name": "p", "annotations": {"orrery/container": "job"}},
			"spec": {"nodeName": "n", "activeDeadlineSeconds": 60},
			"status": {%s "containerStatuses": [{"name": "job", "state": {%s}}]}
		}`, c.metadata, c.status, c.state)
		now := time.Now()
		times := strings.NewReplacer("NOW", now.Format(time.RFC3339), "EARLIER", now.Add(-time.Hour).Format(time.RFC3339))
		var p Pod
		if err := json.Unmarshal([]byte(times.Replace(text)), &p); err != nil {
			t.Fatal(err)
		}
		got := "runs"
		if p.Ended() {
			e := exitOf(view{pod: &p})
			got = fmt.Sprintf("%s %d %s", e.Reason, e.Code, e.Message)
			if (p.Outcome() == "succeeded") != (c.want == " 0 ") {
				t.Errorf("%s: listed as %s", name, p.Outcome())
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAFailureBeforeTheTimeoutIsTold(t *testing.T) {
	const (
		early   = `"terminated": {"exitCode": 3, "finishedAt": "2020-01-01T00:00:02Z"}`
		killed  = `"terminated": {"exitCode": 137, "finishedAt": "2020-01-01T00:00:17Z"}`
		running = `"running": {}`
		unknown = `"terminated": {"exitCode": 137, "reason": "ContainerStatusUnknown"}`
	)
	for name, c := range map[string]struct {
		job, other string
		want       bool
	}{
		"the other was killed":            {early, killed, true},
		"the other is shown as running":   {early, running, true},
		"the kubelet has lost the other":  {early, unknown, true},
		"both were killed":                {killed, killed, false},
		"only the job's kill is reported": {killed, running, false},
	} {
		text := fmt.Sprintf(`{
			"metadata": {"annotations": {%q: "job", %q: "all"}},
			"spec": {"activeDeadlineSeconds": 15},
			"status": {"phase": "Failed", "reason": "DeadlineExceeded", "startTime": "2020-01-01T00:00:00Z",
				"containerStatuses": [{"name": "job", "state": {%s}}, {"name": "other", "state": {%s}}]}
		}`, containerKey, endsWithKey, c.job, c.other)
		var p Pod
		if err := json.Unmarshal([]byte(text), &p); err != nil {
			t.Fatal(err)
		}
		if got := p.isEarlyFailure(p.main().exit()); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestOnlyProofSaysThatAPodNeverRan(t *testing.T) {
	const (
		creating = `"state": {"waiting": {"reason": "ContainerCreating"}}`
		unknown  = `"state": {"terminated": {"exitCode": 137, "reason": "ContainerStatusUnknown"}}`
		failed   = `"phase": "Failed",`
	)
	for name, c := range map[string]struct {
		node, status, container string
		want                    bool
	}{
		"no node has got it":              {"", "", creating, true},
		"its kubelet has settled it":      {"n", failed, unknown, true},
		"its kubelet has refused it":      {"n", failed + `"reason": "OutOfcpu",`, creating, true},
		"its kubelet has not answered":    {"n", "", creating, false},
		"its node was deleted":            {"n", failed, creating, false},
		"it was evicted while it ran":     {"n", failed + `"reason": "Evicted",`, creating + `, "restartCount": 1`, false},
		"its container has vanished":      {"n", failed, unknown + `, "lastState": {"terminated": {"exitCode": 137}}`, false},
		"its container was being started": {"n", failed, unknown + `, "containerID": "containerd://1"`, false},
	} {
		var p Pod
		text := fmt.Sprintf(`{"metadata": {"deletionTimestamp": "2020-01-01T00:00:00Z"}, "spec": {"nodeName": %q},
			"status": {%s "containerStatuses": [{%s}]}}`, c.node, c.status, c.container)
		if err := json.Unmarshal([]byte(text), &p); err != nil || p.NeverRan() != c.want {
			t.Errorf("%s: %t, %v", name, p.NeverRan(), err)
		}
	}
}

// A later release finds a running pod by this name.
func TestPodNameIsFixed(t *testing.T) {
	owner := Owner{
		Cluster: "c", Member: "m", Job: "_Pay.roll", Attempt: execution.AttemptID{Execution: 7, N: 1}, Fence: 9,
	}
	if got := owner.podName(); got != "pay-roll-7-06e9a38888c4" {
		t.Error(got)
	}
}

func TestNoOtherMemberReadsAPodWhoseSecretsItCannotAllMask(t *testing.T) {
	run := &orrerypb.RunAttempt{Secrets: map[string][]byte{"db": {1}}}
	if _, ok := sealedOf(run, map[string]string{"db": "a"}); !ok {
		t.Error("its only secret is sealed")
	}
	if _, ok := sealedOf(run, map[string]string{"db": "a", option.SealedName("card"): "b"}); ok {
		t.Error("the parameter card is not sealed")
	}
}
