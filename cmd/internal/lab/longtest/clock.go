package longtest

import (
	"testing"
	"time"

	"github.com/robfig/cron/v3"
)

// Avoid waits until a cron schedule has no due time within the next span, which must be longer than the test needs,
// and much shorter than the time between two due times. The schedule is in UTC unless it begins with TZ=ZONE.
//
// It is for tests on the machine's clock that cannot choose their schedules, or that ask twice for today's date.
// Others give their jobs years or zones in which nothing is due now.
func Avoid(t testing.TB, schedule string, span time.Duration) {
	t.Helper()
	s, err := cron.ParseStandard(schedule)
	if err != nil {
		t.Fatalf("the schedule to avoid: %v", err)
	}
	const settling = time.Second // so that the members have seen the due time pass, too
	due := s.Next(time.Now().UTC().Add(-settling))
	if time.Until(due) < span {
		time.Sleep(time.Until(due) + settling)
	}
}
