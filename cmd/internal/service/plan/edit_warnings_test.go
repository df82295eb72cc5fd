package plan

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
)

func TestAnEditOfNeedsGivesARunOneFate(t *testing.T) {
	before := orrery.Job{Needs: []orrery.Need{{Job: "a"}}, Params: orrery.Params{"file": {}}}
	after := before
	after.Needs = []orrery.Need{{Job: "b"}}
	got := warnFollowers(api.Unstarted{Runs: 1}, before, after)
	if len(got) != 1 || !strings.Contains(got[0], "keeps the former definition") {
		t.Errorf("got %q", got)
	}
}

func TestMembersThatTakeTurnsMayShareALock(t *testing.T) {
	var k gateway.Catalog
	k.Capacities = map[string]int64{"db": 1}
	job := orrery.Job{Targets: orrery.TargetsAll, Uses: map[string]int64{"db": 1}}
	for parallel, want := range []int{1, 0} {
		job.Parallel.N = parallel
		if got := useWarnings(k, job); len(got) != want {
			t.Errorf("parallel %d: got %q", parallel, got)
		}
	}
}
