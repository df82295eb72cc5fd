package pause

import (
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func TestWhichDueTimesASkipMovesTo(t *testing.T) {
	at := func(day, hour int) time.Time { return time.Date(2027, time.March, day, hour, 0, 0, 0, time.UTC) }
	one := func(day, hour int) [2]time.Time { return [2]time.Time{at(day, hour), at(day, hour)} }
	parse := func(text string) *schedule.Schedule {
		s, err := schedule.Parse(schedule.Spec{Text: text, Zone: "UTC"})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	now := at(1, 12) // a Monday
	for name, c := range map[string]struct {
		before, after string
		skipped, want [2]time.Time
	}{
		"a later day":               {"0 7 3 * *", "0 7 25 * *", one(3, 7), one(25, 7)},
		"an earlier day":            {"0 7 3 * *", "0 7 2 * *", one(3, 7), one(2, 7)},
		"its day, although farther": {"0 6 * * *", "0 20 * * *", one(2, 6), one(2, 20)},
		"to before midnight":        {"0 1 * * *", "0 23 * * *", one(2, 1), one(1, 23)},
		"to after midnight":         {"0 23 * * *", "0 1 * * *", one(1, 23), one(2, 1)},
		"a time that has passed":    {"0 15 * * *", "0 8 * * *", one(1, 15), one(1, 15)},
		"a day that has passed":     {"0 7 3 * *", "0 7 1 * *", one(3, 7), one(3, 7)},
		"its day is removed":        {"0 7 * * *", "0 6 * * MON,WED", one(2, 7), one(2, 7)},
		"more due times":            {"0 7 * * *", "0 * * * *", one(2, 7), one(2, 7)},
		"no due times":              {"0 7 * * *", "@manually", one(2, 7), one(2, 7)},
		"several":                   {"0 7 * * *", "0 6 * * *", [2]time.Time{at(2, 7), at(4, 7)}, [2]time.Time{at(2, 6), at(4, 6)}},
		"several, of which one is over": {
			"0 7 * * *", "0 8 * * *", [2]time.Time{at(1, 7), at(2, 7)}, [2]time.Time{at(1, 7), at(2, 8)},
		},
	} {
		skip := &Pause{From: c.skipped[0], Until: c.skipped[1].Add(SkipLength)}
		first, last, moved := MoveSkip(skip, parse(c.before), parse(c.after), now)
		if !first.Equal(c.want[0]) || !last.Equal(c.want[1]) || moved != (c.want != c.skipped) {
			t.Errorf("%s: from %v to %v, moved: %t; want %v", name, first, last, moved, c.want)
		}
	}
}

func TestASkipIsPendingForEveryJobThatItCovers(t *testing.T) {
	due := time.Date(2027, time.March, 2, 7, 0, 0, 0, time.UTC)
	for scopeOfSkip, want := range map[string]bool{"": true, "billing": true, "ops": false} {
		skip := Pause{
			Name: "skip-bill", Jobs: []string{"bill"}, Scope: scopeOfSkip,
			From: due, Until: due.Add(SkipLength), Missed: MissedSkip,
		}
		found := PendingSkip(Pauses{{Pause: skip}}, "bill", "billing", due.Add(-time.Hour))
		if (found != nil) != want {
			t.Errorf("a skip of scope %q: found %v", scopeOfSkip, found)
		}
	}
}
