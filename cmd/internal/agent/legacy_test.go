package agent

import (
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestAttemptsOfOlderLeadersAreLegacy(t *testing.T) {
	for cluster, want := range map[string]string{"": `[{"A":"'x'"}]`, "CEX6M7X3": "A='x'"} {
		sent := &orrerypb.RunAttempt{
			Cluster:        cluster,
			Executor:       "shell",
			ExecutorConfig: map[string]string{"env": "A='x'"},
		}
		run := fromOlderLeader(sent)
		if run.ExecutorConfig["env"] != want || run.Legacy != (cluster == "") || sent.Legacy {
			t.Errorf("cluster %q: %v", cluster, run)
		}
	}
}
