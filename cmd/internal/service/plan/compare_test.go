package plan

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A pipeline that checks for drift must not fail because of an upgrade.
func TestOrderOfParametersIsNoChangeOfAnOlderJob(t *testing.T) {
	stored := job.Job{Name: "a", Params: job.Params{"order": {}, "email": {}}}
	written := job.Job{Name: "a", Params: job.Params{"order": {Position: 1}, "email": {Position: 2}}}
	for byThisRelease, want := range map[bool]string{false: api.ActionNone, true: api.ActionUpdate} {
		v := &orrerypb.JobView{Record: &orrerypb.JobRecord{Job: wire.FromJob(stored), LegacyKnown: byThisRelease}}
		if ch := compare(v, written, job.ClusterConfig{}, true); ch.action != want {
			t.Errorf("stored by this release: %v: the action is %s, want %s", byThisRelease, ch.action, want)
		}
	}
}
