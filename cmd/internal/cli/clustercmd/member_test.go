package clustercmd

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestOnlyATerminalCallsAWorkerAway(t *testing.T) {
	off := []api.Member{{Name: "till", StatusText: "failed", Draining: true, Remote: &api.RemoteWorker{Expected: true}}}
	for forPeople, want := range map[bool]string{true: "away, draining", false: "failed, draining"} {
		if got := memberTable(off, forPeople).Text(0); !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
}
