package host

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/system"
)

func TestClusterTimeFollowsTheLeadersActors(t *testing.T) {
	h := New(Config{Self: "m1"})
	defer h.Stop()
	first := time.Date(2001, 1, 1, 0, 0, 0, 0, time.UTC)
	stepped := first.AddDate(1, 0, 0)
	for _, c := range []struct {
		msg  any
		want time.Time
	}{
		{actors.Start{}, time.Time{}},
		{actors.LeadershipGained{Wall: first, Boot: system.Boot()}, first},
		{actors.ClockSet{Clock: actors.Clock{Wall: stepped, Boot: system.Boot()}}, stepped},
		{actors.LeadershipGained{}, time.Time{}},
	} {
		h.Post(actors.DispatcherName, c.msg)
		if got := h.ClusterTime(); got.Sub(c.want).Abs() > time.Hour {
			t.Errorf("after %T it is %v, want %v", c.msg, got, c.want)
		}
	}
}
