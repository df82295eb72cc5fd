package actor

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

// A slew never makes the time run backwards, and completes eventually.
func TestTimeNeverRunsBackwards(t *testing.T) {
	epoch := time.Date(2026, time.March, 2, 12, 0, 0, 0, time.UTC)
	rapid.Check(t, func(t *rapid.T) {
		owed := time.Duration(rapid.Int64Range(-int64(time.Minute), int64(time.Minute)).Draw(t, "owed"))
		c := Clock{Wall: epoch, Boot: time.Hour, Owed: owed}
		last := time.Time{}
		for boot := 59 * time.Minute; Uptime(boot) < SlewEnd(c); boot += time.Duration(
			rapid.Int64Range(1, int64(time.Minute)).Draw(t, "passes"),
		) {
			if now := c.At(boot); now.Before(last) {
				t.Fatalf("it is %v, after %v", now, last)
			} else {
				last = now
			}
		}
		late := time.Hour + slewFactor*owed.Abs() + time.Second
		if got, want := c.At(late), epoch.Add(late-time.Hour+owed); !got.Equal(want) {
			t.Fatalf("it is %v in the end, want %v", got, want)
		}
	})
}
