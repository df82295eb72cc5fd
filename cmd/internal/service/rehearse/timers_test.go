package rehearse

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Timers fire by time, then in the order in which they were set. Stopped ones do not fire.
func TestTimersFireInTheirOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type set struct {
			at  time.Duration
			nth int
		}
		var timers timers
		var want, got []set
		for nth, at := range rapid.SliceOfN(rapid.IntRange(0, 9), 0, 30).Draw(t, "times") {
			s := set{time.Duration(at), nth}
			stop := timers.push(s.at, func() { got = append(got, s) })
			if rapid.Bool().Draw(t, "stopped") {
				stop()
			} else {
				want = append(want, s)
			}
		}
		slices.SortStableFunc(want, func(a, b set) int { return int(a.at - b.at) })
		for i := 0; ; i++ {
			next := i < len(want)
			if (next && (timers.due(want[i].at-1) || !timers.due(want[i].at))) || (!next && timers.due(time.Hour)) {
				t.Fatalf("after %d of %v something else is due", i, want)
			}
			at, fire, ok := timers.pop()
			if ok != next || (ok && at != want[i].at) {
				t.Fatalf("timer %d of %v is at %v, if there is one: %t", i, want, at, ok)
			}
			if !ok {
				break
			}
			fire()
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%v fired, want %v", got, want)
		}
	})
}
