package plan

import (
	"testing"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A pipeline that checks for drift must not fail because of an upgrade.
func TestOrderOfParametersIsNoChangeOfAnOlderJob(t *testing.T) {
	stored := orrery.Job{Name: "a", Params: orrery.Params{"order": {}, "email": {}}}
	written := orrery.Job{Name: "a", Params: orrery.Params{"order": {Position: 1}, "email": {Position: 2}}}
	for byThisRelease, want := range map[bool]string{false: api.ActionNone, true: api.ActionUpdate} {
		v := &orrerypb.JobView{Record: &orrerypb.JobRecord{Job: wire.FromJob(stored), LegacyKnown: byThisRelease}}
		if ch := compare(v, written, orrery.ClusterConfig{}, true); ch.action != want {
			t.Errorf("stored by this release: %v: the action is %s, want %s", byThisRelease, ch.action, want)
		}
	}
}
