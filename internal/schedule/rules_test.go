package schedule

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func withoutWeekends(text string, forDate ForDate, rules Rules) Spec {
	return Spec{Text: text, Except: "SAT,SUN", ForDate: forDate, Rules: rules, Stored: true}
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

// The dates under the rules 6 and 7 are those that releases 1.0.0 and 1.1.0 print.
func TestWhatWCountsUnderEachRules(t *testing.T) {
	after := time.Date(2026, 12, 15, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		text    string
		forDate ForDate
		rules   Rules
		want    string
	}{
		{"0 2 W#1 * *", ForPrevious, 0, "01-01 02-01 03-01 04-01 05-03 06-01"},
		{"0 2 W#1 * *", ForPrevious, Rules7, "12-31 02-01 03-01 03-31 04-30 05-31"},
		{"0 2 W#1 * *", ForPrevious, Rules6, "12-31 02-01 03-01 03-31 05-03 05-31"},
		{"0 2 W#5 * *", ForPrevious, Rules8, "01-07 02-05 03-05 04-07 05-07 06-07"},
		{"0 2 LW * *", ForPrevious, Rules8, "12-31 01-29 02-26 03-31 04-30 05-31"},
		{"0 2 LW 3,12 *", ForPrevious, Rules8, "12-31 03-31 12-31 03-31 12-29 03-30"},
		{"0 2 W#1 * *", ForNext, Rules8, "01-01 02-01 03-01 04-01 05-03 06-01"},
		{"0 2 1W * *", ForNext, Rules8, "01-01 02-01 03-01 04-01 05-03 06-01"},
		{"0 2 20,W#1 * *", ForPrevious, Rules8, "01-01 01-19 02-01 02-19 03-01 03-19"},
	} {
		if got := datesFor(parsed(t, withoutWeekends(c.text, c.forDate, c.rules)), after, 6); got != c.want {
			t.Errorf("%s, for_date %s, rules %d: runs for %s, want %s", c.text, c.forDate, c.rules, got, c.want)
		}
	}
}

// Whenever a job gets other rules, each month keeps exactly one run.
func TestOtherRulesNeitherRepeatNorLoseAMonth(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		day := rapid.SampledFrom([]string{"W#1", "W#2", "W#10", "LW", "LW-1", "1W", "15W", "28W"}).Draw(t, "day")
		rules := rapid.Permutation([]Rules{Rules6, Rules7, Rules8}).Draw(t, "rules")
		forDate := rapid.SampledFrom([]ForDate{ForPrevious, ForNext}).Draw(t, "for_date")
		start := time.Date(2027, time.Month(rapid.IntRange(1, 36).Draw(t, "month")), 1, 0, 0, 0, 0, time.UTC)
		now := start.Add(time.Duration(rapid.IntRange(-5*24, 18*24).Draw(t, "hours")) * time.Hour)

		before := parsed(t, withoutWeekends(fmt.Sprintf("0 2 %s * *", day), forDate, rules[0]))
		spec := before.spec
		spec.Rules = rules[1]
		spec.Former = FormerRules{rules[0], FirstMonthFor(spec, rules[0], now)}
		after := parsed(t, spec)

		from, until := start.AddDate(0, -3, 21), start.AddDate(0, 3, 21) // no such run is near the 22nd
		runs := 0
		for due := before.Next(from); !due.After(now); due = before.Next(due) {
			runs++
		}
		for due := after.Next(now); due.Before(until); due = after.Next(due) {
			runs++
		}
		if runs != 6 {
			t.Fatalf("%d runs in six months; the former rules last until %s", runs, spec.Former.Until)
		}
	})
}

func TestOnlyWWithDaysAndAnotherDateDependsOnRules(t *testing.T) {
	for text, want := range map[string]bool{
		"0 2 W#3 * *": true, "0 2 lw * *": true, "0 2 1,15W * *": true, "@every 2w; 0 2 LW * *": true,
		"0 2 * * WED": false, "@weekly": false, "@every 2w": false, "CRON_TZ=Europe/Warsaw 0 2 L * *": false,
	} {
		if got := DependsOnRules(withoutWeekends(text, ForPrevious, 0)); got != want {
			t.Errorf("%s: %t", text, got)
		}
		if DependsOnRules(withoutWeekends(text, ForSame, 0)) || DependsOnRules(Spec{Text: text, ForDate: ForNext}) {
			t.Errorf("%s depends on the rules without for_date, or without days", text)
		}
	}
}
