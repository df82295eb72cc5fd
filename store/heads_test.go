package store

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

func TestARequestDuringARecomputationOfDueTimesIsNotOverwritten(t *testing.T) {
	s := newScript()
	defer s.state.Close()
	s.do(t, "put a next=10s", "at 1h", "fire a fires=10s next=1h10s", "set-clock by=-59m", "at 1m")
	begun := s.state.Meta().HeadsWanted
	s.do(t, "at 1h", "put b next=2h", "set-clock by=-59m", "at 1m")
	completes := func(of uint64) bool {
		move := &orrerypb.MoveDue{Zones: schedule.ZoneRelease(), ZoneSet: of}
		s.send(nil, &orrerypb.Command{Body: &orrerypb.Command_MoveDue{MoveDue: move}})
		return s.state.FollowsZones(schedule.ZoneRelease())
	}
	if begun == 0 || completes(begun) {
		t.Error("the recomputation that began before the second step has completed")
	}
	if !completes(s.state.Meta().HeadsWanted) {
		t.Error("the recomputation after the second step has not completed")
	}
}
