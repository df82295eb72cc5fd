package sweep

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/pod"
)

func TestASelectionSparesOtherInstallations(t *testing.T) {
	release := Selection{StatefulSets: []string{"ops/orrery", "ops/orrery-agent"}}
	for name, c := range map[string]struct {
		Selection
		owner pod.Owner
		want  bool
	}{
		"a server":               {release, pod.Owner{Home: "ops", Member: "orrery-0"}, true},
		"an agent":               {release, pod.Owner{Home: "ops", Member: "orrery-agent-12"}, true},
		"another namespace":      {release, pod.Owner{Home: "test", Member: "orrery-0"}, false},
		"a longer release":       {release, pod.Owner{Home: "ops", Member: "orrery-2-0"}, false},
		"outside Kubernetes":     {release, pod.Owner{Member: "orrery-0"}, false},
		"a cluster":              {Selection{Cluster: "c"}, pod.Owner{Cluster: "c", Member: "m1"}, true},
		"its recovered copy":     {Selection{Cluster: "c"}, pod.Owner{Cluster: "c-2", Member: "m1"}, false},
		"another of its members": {Selection{Cluster: "c", Member: "m2"}, pod.Owner{Cluster: "c", Member: "m1"}, false},
	} {
		if got := c.matches(c.owner); got != c.want {
			t.Errorf("%s: chosen is %v", name, got)
		}
	}
}
