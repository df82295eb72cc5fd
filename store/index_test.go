package store

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// The limit counts jobs without a due time too: most jobs of a cluster may be manual.
func TestNextDuesRespectsLimit(t *testing.T) {
	s := newScript()
	defer func() { _ = s.state.Close() }()
	for _, line := range []string{"put a", "put b", "put c next=10s", "put d", "put e next=20s"} {
		s.run(line)
	}
	if found, last := s.state.NextDues(0, 2); len(found) != 0 || last != 2 {
		t.Errorf("of the first two %d are due, up to %d", len(found), last)
	}
	if found, last := s.state.NextDues(2, 2); len(found) != 1 || last != 4 {
		t.Errorf("of the next two %d are due, up to %d", len(found), last)
	}
	if found, last := s.state.NextDues(4, 2); len(found) != 1 || last != 0 {
		t.Errorf("of the last %d are due, up to %d", len(found), last)
	}
	s.run("move c due=10s next=15s")
	if found, _ := s.state.NextDues(2, 3); len(found) != 2 || !found[0].Moved || found[1].Moved {
		t.Errorf("after the first was moved: %+v", found)
	}
}

// A lower lost_after only applies to a new leader once earlier leases have expired.
func TestSilence(t *testing.T) {
	s := openState(t)
	defer s.Close()
	set := func(at, lostAfter time.Duration) {
		config := wire.FromConfig(job.ClusterConfig{LostAfter: lostAfter, MaxClockSkew: time.Second})
		s.Apply(s.Index()+1, 1, &orrerypb.Entry{Term: 1, Commands: []*orrerypb.Command{{
			AtNs: epoch.Add(at).UnixNano(),
			Body: &orrerypb.Command_SetClusterConfig{SetClusterConfig: &orrerypb.SetClusterConfig{Config: config}},
		}}})
	}
	steps := []struct {
		set      time.Duration // lost_after, at the moment; 0: nothing is set
		at, want time.Duration
	}{
		{0, 0, 30 * time.Second}, // the default
		{time.Minute, 0, time.Minute},
		{0, time.Hour, time.Minute},
		{20 * time.Second, time.Hour, time.Minute},   // leases of a minute run
		{0, time.Hour + 60*time.Second, time.Minute}, // on a clock that is ahead they still do
		{0, time.Hour + 62*time.Second, 20 * time.Second},
		{time.Minute, 2 * time.Hour, time.Minute},
		{40 * time.Second, 3 * time.Hour, time.Minute},
		{25 * time.Second, 3*time.Hour + 30*time.Second, time.Minute}, // lowered twice: the longest counts
		{0, 4 * time.Hour, 25 * time.Second},
	}
	for i, step := range steps {
		if step.set > 0 {
			set(step.at, step.set)
		}
		if got := s.Silence(epoch.Add(step.at)); got != step.want {
			t.Errorf("step %d, at %v: %v, want %v", i, step.at, got, step.want)
		}
	}
}
