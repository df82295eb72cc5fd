package disk

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTheAgeOfWritesIsThatOfTheOldestWithoutPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w Writes
		wantAfter := func(gap, want time.Duration) {
			t.Helper()
			time.Sleep(gap)
			if got := w.Age(); got != want {
				t.Errorf("the age is %v, want %v", got, want)
			}
		}
		first := w.begin()
		wantAfter(time.Second, time.Second)
		second := w.begin()
		wantAfter(time.Second, 2*time.Second)
		w.end(first)
		wantAfter(0, time.Second)
		wantAfter(time.Hour, 2*time.Second) // the process was paused
		w.end(second)
		wantAfter(time.Second, 0)
	})
}
