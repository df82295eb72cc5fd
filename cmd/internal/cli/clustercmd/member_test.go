package clustercmd

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestAWorkerThatMayBeOffIsCalledAway(t *testing.T) {
	off := []api.Member{{Name: "till", StatusText: "failed", Draining: true, Remote: &api.RemoteWorker{Expected: true}}}
	if got := memberTable(off).Text(0); !strings.Contains(got, "away, draining") {
		t.Errorf("the table is:\n%s", got)
	}
}
