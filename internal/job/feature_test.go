package job

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestWhatOptionsNeedOfAMember(t *testing.T) {
	type options = map[string]string
	for want, j := range map[placement.Features]Job{
		0:                        {Executor: "shell", ExecutorConfig: options{"command": "echo $ORRERY_JOB"}},
		placement.Secrets:        {Executor: "shell", ExecutorConfig: options{"env": `A={{secret "a"}}`}},
		placement.EarlyOptions:   {Processors: map[string]options{"syslog": {}}},
		placement.RunVariables:   {Executor: "shell", ExecutorConfig: options{"command": "echo a=1 >$ORRERY_RESULTS"}},
		placement.IndexVariables: {Executor: "shell", ExecutorConfig: options{"command": "part ${ORRERY_INDEX}"}},
		placement.Slashes:        {Params: Params{"repo": {Slash: SlashAllow}}},
		placement.RefusedSlashes: {Params: Params{"repo": {Slash: SlashRefuse}}},
		placement.FormerSlashes: {
			Rules:          6,
			Params:         Params{"repo": {}},
			ExecutorConfig: map[string]string{"url": `http://h/{{param "repo"}}/x`},
		},
		placement.Arguments: {Executor: "docker", ExecutorConfig: options{"args": "a"}},

		placement.DeliveryOptions: {Executor: "http", ExecutorConfig: options{"redirectPost": "true"}},
	} {
		if got := j.Placement(ClusterConfig{}).Needs; got != want {
			t.Errorf("%v %v needs %v, want %v",
				j.ExecutorConfig, j.Processors, placement.FeatureNames(got), placement.FeatureNames(want))
		}
	}
}
