package health

import (
	"testing"
	"time"
)

func TestRestsGrowUntilAnAttemptStarts(t *testing.T) {
	var m Meter
	var now time.Duration
	wantRest := func(want time.Duration) {
		t.Helper()
		m.Refused(now, "too many open files")
		m.Refused(now, "too many open files") // a burst of refusals counts once
		now += want
		before, after := m.Update(now-1), m.Update(now)
		if before.Trouble != StartsFail || after.IsSick() {
			t.Fatalf("around the end of a rest of %v, the state is %v and then %v", want, before, after)
		}
	}
	for _, want := range []time.Duration{minRest, 2 * minRest, 4 * minRest, maxRest, maxRest} {
		wantRest(want)
	}
	m.Started()
	wantRest(minRest)
}

func TestAMachineIsSickUntilAllItsPartsHaveRecovered(t *testing.T) {
	var m Meter
	m.Observe(Supervisor, State{Trouble: StartsHang})
	m.Observe(Disk, State{Trouble: DiskHangs})
	for source, want := range []Trouble{Disk: DiskHangs, Supervisor: StartsHang} {
		if got := m.Update(time.Hour).Trouble; got != want {
			t.Errorf("the trouble is %q, want %q", got, want)
		}
		m.Observe(Source(source), State{})
	}
	if got := m.Update(time.Hour); got.IsSick() {
		t.Errorf("the state is %v", got)
	}
}
