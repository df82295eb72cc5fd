package store

import (
	"testing"
	"time"
)

func TestARestoreKeepsEarlyRuns(t *testing.T) {
	saved, replaced := newScript(), newScript()
	defer saved.state.Close()
	defer replaced.state.Close()
	for i, line := range []string{
		"put a schedule=@hourly next=1h", "at 1h",
		"fire a fires=1h next=2h", "set-clock by=-30m", "at 30m", "move a due=2h next=2h",
	} {
		replaced.run(line)
		if i < 2 {
			saved.run(line)
		}
	}
	saved.state.Adapt(Raised{Index: 100, Term: 1, Floor: epoch.Add(40 * time.Minute), Work: replaced.asReplaced()})
	if _, j := saved.state.InForce("a"); !HasFired(j, ns(time.Hour)) || !RanEarly(j, ns(time.Hour)) {
		t.Errorf("the restored job is %v", j)
	}
}

func TestTheEarlyRunsOfADisabledJobAreListed(t *testing.T) {
	s := scripted(t, "put a schedule=@hourly next=1h", "at 1h", "fire a fires=1h next=2h")
	onLatest(t, s, "work # ok", "disable a", "set-clock by=-30m", "at 30m")
	if found, _ := s.state.NextDues(0, 10); len(found) != 1 {
		t.Fatalf("the leader is given %v", found)
	}
	onLatest(t, s, "move a next=2h")
	if _, j := s.state.InForce("a"); !RanEarly(j, ns(time.Hour)) || !j.Disabled || j.NextNs != 0 {
		t.Errorf("the job is %v", j)
	}
}
