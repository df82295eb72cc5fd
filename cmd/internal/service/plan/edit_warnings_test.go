package plan

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestAnEditOfNeedsGivesARunOneFate(t *testing.T) {
	before := job.Job{Needs: []job.Need{{Job: "a"}}, Params: job.Params{"file": {}}}
	after := before
	after.Needs = []job.Need{{Job: "b"}}
	got := warnFollowers(api.Unstarted{Runs: 1}, before, after)
	if len(got) != 1 || !strings.Contains(got[0], "keeps the former definition") {
		t.Errorf("got %q", got)
	}
}

func TestMembersThatTakeTurnsMayShareALock(t *testing.T) {
	var k gateway.Catalog
	k.Capacities = map[string]int64{"db": 1}
	job := job.Job{Targets: placement.TargetsAll, Uses: map[string]int64{"db": 1}}
	for parallel, want := range []int{1, 0} {
		job.Parallel.N = parallel
		if got := useWarnings(k, job); len(got) != want {
			t.Errorf("parallel %d: got %q", parallel, got)
		}
	}
}
