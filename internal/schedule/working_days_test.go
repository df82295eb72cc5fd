package schedule

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func withoutWeekends(text string, forDate ForDate, count WorkingDays) Spec {
	return Spec{Text: text, Except: "SAT,SUN", ForDate: forDate, WorkingDays: count, Stored: true}
}

func parsed(t rapid.TB, spec Spec) *Schedule {
	s, err := Parse(spec)
	if err != nil {
		t.Fatalf("%v: %v", spec, err)
	}
	return s
}

// datesFor returns the dates that the runs after a time are for.
func datesFor(s *Schedule, after time.Time, count int) string {
	var all []string
	for _, o := range s.Preview(after, count) {
		all = append(all, s.DateOf(o.Due).String()[len("2027-"):])
	}
	return strings.Join(all, " ")
}

// The dates for weekday_starts and starts are those that releases 1.0.0 and 1.1.0 print.
func TestWhatWCountsForEachValueOfWorkingDays(t *testing.T) {
	after := time.Date(2026, 12, 15, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		text    string
		forDate ForDate
		count   WorkingDays
		want    string
	}{
		{"0 2 W#1 * *", ForPrevious, WorkingDates, "01-01 02-01 03-01 04-01 05-03 06-01"},
		{"0 2 W#1 * *", ForPrevious, WorkingStarts, "12-31 02-01 03-01 03-31 04-30 05-31"},
		{"0 2 W#1 * *", ForPrevious, WeekdayStarts, "12-31 02-01 03-01 03-31 05-03 05-31"},
		{"0 2 W#5 * *", ForPrevious, WorkingDates, "01-07 02-05 03-05 04-07 05-07 06-07"},
		{"0 2 LW * *", ForPrevious, WorkingDates, "12-31 01-29 02-26 03-31 04-30 05-31"},
		{"0 2 LW 3,12 *", ForPrevious, WorkingDates, "12-31 03-31 12-31 03-31 12-29 03-30"},
		{"0 2 W#1 * *", ForNext, WorkingDates, "01-01 02-01 03-01 04-01 05-03 06-01"},
		{"0 2 1W * *", ForNext, WorkingDates, "01-01 02-01 03-01 04-01 05-03 06-01"},
		{"0 2 20,W#1 * *", ForPrevious, WorkingDates, "01-01 01-19 02-01 02-19 03-01 03-19"},
	} {
		if got := datesFor(parsed(t, withoutWeekends(c.text, c.forDate, c.count)), after, 6); got != c.want {
			t.Errorf("%s, for_date %s, working_days %s: runs for %s, want %s", c.text, c.forDate, c.count, got, c.want)
		}
	}
}

func TestOnlyWWithDaysAndAnotherDateCountsWorkingDays(t *testing.T) {
	for text, want := range map[string]bool{
		"0 2 W#3 * *": true, "0 2 lw * *": true, "0 2 1,15W * *": true, "@every 2w; 0 2 LW * *": true,
		"0 2 * * WED": false, "@weekly": false, "@every 2w": false, "CRON_TZ=Europe/Warsaw 0 2 L * *": false,
	} {
		if got := CountsWorkingDays(withoutWeekends(text, ForPrevious, 0)); got != want {
			t.Errorf("%s: %t", text, got)
		}
		if CountsWorkingDays(withoutWeekends(text, ForSame, 0)) || CountsWorkingDays(Spec{Text: text, ForDate: ForNext}) {
			t.Errorf("%s depends on working_days without for_date, or without days", text)
		}
	}
}
