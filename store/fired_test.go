package store

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Spans never lose a time, and below their bound they gain none.
func TestFiredSpansContainWhatWasAdded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all firedSpans
		added, exact := map[int64]bool{}, true
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			from := rapid.Int64Range(1, 300).Draw(t, "from")
			step := rapid.Int64Range(1, 12).Draw(t, "step")
			n := rapid.Int64Range(0, 5).Draw(t, "n")
			exact = exact && len(all) <= maxFiredSpans/2
			if rapid.Bool().Draw(t, "remove") && exact {
				all = all.without(150, from, from+n)
				for at := from; at <= from+n; at++ {
					delete(added, at)
				}
				continue
			}
			all = all.with(150, newSpan(from, from+n*step, step))
			for i := range n + 1 {
				added[from+i*step] = true
			}
		}
		for at := range int64(400) {
			if has := all.has(at); (added[at] && !has) || (exact && has && !added[at]) {
				t.Fatalf("has(%d) is %t in %v", at, has, all)
			}
		}
		if len(all) > maxFiredSpans {
			t.Fatalf("%d spans", len(all))
		}
	})
}

func TestAJumpOutlivesOtherGaps(t *testing.T) {
	var all firedSpans
	add := func(at time.Duration) { all = all.with(ns(at), newSpan(ns(at), ns(at), 0)) }
	const week, today = 7 * 24 * time.Hour, 365 * 24 * time.Hour
	for at := time.Duration(0); at < today; at += week {
		add(at)
	}
	add(today)
	for i := range time.Duration(100) { // an hour ahead, and every other due time is skipped
		add(today + time.Hour + 20*i*time.Second)
	}
	if slices.ContainsFunc(all, func(s *orrerypb.FiredSpan) bool {
		return s.FromNs <= ns(today) && s.ToNs > ns(today)
	}) {
		t.Errorf("the skipped hour counts as fired: %v", all)
	}
}

func TestTheFiresOfAnOlderVersionAreKnown(t *testing.T) {
	s := newScript()
	defer s.state.Close()
	for _, line := range []string{
		"raise-version 6", "put a next=10s", "at 1h", "fire a skip=10s..59m50s fires=1h next=1h10s",
		"raise-version 7", "set-clock by=-1h", "at 0s", "move a due=1h10s next=10s",
	} {
		s.run(line)
	}
	_, j := s.state.InForce("a")
	if !HasFired(j, ns(time.Hour)) || HasFired(j, ns(10*time.Second)) || j.GetNextNs() != ns(10*time.Second) {
		t.Errorf("the job is %v", j)
	}
}

func TestARestoreKeepsEarlyRuns(t *testing.T) {
	backup, replaced := newScript(), newScript()
	defer backup.state.Close()
	defer replaced.state.Close()
	for i, line := range []string{
		"raise-version 7", "put a schedule=@hourly next=1h", "at 1h",
		"fire a fires=1h next=2h", "set-clock by=-30m", "at 30m", "move a due=2h next=2h",
	} {
		replaced.run(line)
		if i < 2 {
			backup.run(line)
		}
	}
	backup.state.Adapt(Raised{Index: 100, Term: 1, Floor: epoch.Add(40 * time.Minute), Work: replaced.state.work()})
	if _, j := backup.state.InForce("a"); !HasFired(j, ns(time.Hour)) || !RanEarly(j, ns(time.Hour)) {
		t.Errorf("the restored job is %v", j)
	}
}
