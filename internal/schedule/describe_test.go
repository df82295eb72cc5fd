package schedule

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"
)

// drawSimilar draws from a small set of schedules, so that some are equivalent.
func drawSimilar(t *rapid.T) string {
	kind := rapid.IntRange(0, 10).Draw(t, "kind")
	if kind == 10 {
		return drawSimilar(t) + ";" + drawSimilar(t)
	}
	if kind == 1 {
		return fmt.Sprintf("@every %s%s", rapid.SampledFrom([]string{"1d", "7d", "1w", "14d", "2w"}).Draw(t, "period"),
			rapid.SampledFrom([]string{"", " from 1970-01-01", " from 1970-01-08", " from 1970-01-01T00:00:01"}).
				Draw(t, "from"))
	}
	if kind == 0 {
		return fmt.Sprintf("@every %ds",
			rapid.SampledFrom([]int{1, 2, 60, 90, 600, 3600, 5400, 7200, 86400}).Draw(t, "period"))
	}
	pick := func(name string, texts ...string) string { return rapid.SampledFrom(texts).Draw(t, name) }
	text := pick("second", "0", "0", "0", "30", "*", "*/10", "5/10", "0-59/30") + " " +
		pick("minute", "0", "0,30", "*/30", "5", "*", "*/15", "0-59", "5/15", "*/7", "1,2,3", "1-3") + " " +
		pick("hour", "*", "0", "0-23", "*/2", "0,12", "*/12", "8-17", "8-12,14-18", "0,6,12,18", "0-20/5") + " " +
		pick("day", "*", "*", "?", "1", "1-31", "*/2", "1-31/2", "L", "L-1", "1W", "LW", "1,15") + " " +
		pick("month", "*", "*", "1-12", "1", "JAN,MAR", "*/3", "1-12/3") + " " +
		pick("weekday", "*", "*", "?", "1-5", "MON-FRI", "0,6", "SUN", "7", "5L", "1#1", "0-6", "1#1,5L")
	if rapid.IntRange(0, 3).Draw(t, "with year") == 0 {
		text += " " + pick("year", "*", "2030", "2030/10", "*/2")
	}
	return text
}

// meaning returns everything that determines a schedule's due times in a zone without DST.
func meaning(times timetable) string {
	var c *cron
	switch times := times.(type) {
	case scheduleList:
		text := ""
		for _, one := range times {
			text += meaning(one) + "; "
		}
		return text
	case *cron:
		c = times
	case everyDays:
		return fmt.Sprint(times.anchor, times.rest.dates.step)
	default:
		return fmt.Sprintf("%T %v", times, times)
	}
	text := fmt.Sprint(c.clock)
	for year := 2020; year < 2048; year++ { // all pairs of a length and a first weekday
		for month := 1; month <= 12; month++ {
			if c.dates.hasYear(year) && has(c.dates.month, month) {
				text += fmt.Sprintf(" %d-%d:%x",
					year, month, c.dates.in(newMonth(year, month), newMonth(year, month).workdays()))
			}
		}
	}
	return text
}

// Schedules with equal descriptions have equal due times.
func TestDescriptionsAreUnambiguous(t *testing.T) {
	specs := map[string]Spec{}
	found, again := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		for range 20 {
			spec := Spec{Text: drawSimilar(t)}
			s, err := Parse(spec)
			if err != nil {
				continue // never due
			}
			found++
			before, known := specs[s.Describe()]
			if !known {
				specs[s.Describe()] = spec
			} else if before != spec {
				again++
				if due, was := meaning(s.times), meaning(mustParse(t, before).times); due != was {
					t.Fatalf("%q and %q are both %q", spec.Text, before.Text, s.Describe())
				}
			}
		}
	})
	if again < found/100 {
		t.Errorf("of %d schedules %d had the words of another", found, again)
	}
}
