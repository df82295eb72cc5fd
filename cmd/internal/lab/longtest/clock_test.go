package longtest

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAvoidWaitsOnlyForADueTimeThatIsNear(t *testing.T) {
	for _, c := range []struct {
		schedule  string
		now, want time.Duration // since midnight in UTC
	}{
		{"0 3 * * *", 2*time.Hour + 58*time.Minute, 2*time.Hour + 58*time.Minute},
		{"0 3 * * *", 3*time.Hour - time.Second, 3*time.Hour + time.Second},
		{"0 3 * * *", 3 * time.Hour, 3*time.Hour + time.Second},
		{"TZ=Europe/Berlin 0 3 * * *", 2*time.Hour - time.Second, 2*time.Hour + time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			midnight := time.Now()
			time.Sleep(c.now)
			Avoid(t, c.schedule, time.Minute)
			if got := time.Since(midnight); got != c.want {
				t.Errorf("%s at %v: waited until %v, want %v", c.schedule, c.now, got, c.want)
			}
		})
	}
}
