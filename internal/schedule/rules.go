package schedule

import (
	"cmp"
	"regexp"
	"time"
)

// Rules names the release whose rules give a definition its meaning. The number is that release's version of the state.
// The zero value is [CurrentRules].
type Rules uint8

// The rules numbers, oldest first. Each selects the semantics of a release. No number will be added, because a job file
// without a "rules" key must mean the same on every new cluster. Instead, a better default is offered as a new key, and
// a wrong result is corrected under all rules.
const (
	Rules6 Rules = 6 // of release 1.0.0
	Rules7 Rules = 7 // of release 1.1.0
	Rules8 Rules = 8 // of release 1.2.0 and all later ones

	CurrentRules = Rules8
)

// OrCurrent returns r, or [CurrentRules] for the zero value.
func OrCurrent(r Rules) Rules { return cmp.Or(r, CurrentRules) }

// FormerRules keeps a schedule's earlier months under earlier rules, so that no month loses a due time or gets one
// twice when the rules change. The zero value keeps none.
type FormerRules struct {
	Rules Rules
	Until Date // the first day of the first month that they do not cover
}

// FormerRulesOf returns those of a schedule, which may be nil.
func FormerRulesOf(s *Schedule) FormerRules {
	if s == nil {
		return FormerRules{}
	}
	return s.spec.Former
}

var (
	workingDay  = regexp.MustCompile(`(?i)\dW|\bLW|W#`)  // in a cron field; no name of a weekday or a zone matches
	everyPeriod = regexp.MustCompile(`(?i)@every\s+\S+`) // which may be in weeks
)

// DependsOnRules reports whether the due times of a spec may differ between rules: W counts other days if the runs are
// for other dates than their own. Apply stores what follows from the result, so it must never change.
func DependsOnRules(s Spec) bool {
	return s.ForDate != ForSame && s.Only+s.Except != "" &&
		workingDay.MatchString(everyPeriod.ReplaceAllString(s.Text, ""))
}

// MonthAfter returns the first day of the month that is some months after that of d.
func MonthAfter(d Date, months int) Date {
	year, month, _ := d.Civil()
	return NewDate(year, month+time.Month(months), 1)
}

// FirstMonthFor returns the first day of the first month in which the rules of spec can replace former ones at a time.
// That is the current month, unless one of its due times has passed by one count and not by the other.
func FirstMonthFor(spec Spec, former Rules, now time.Time) Date {
	const lastTry = 2 // the next month may have begun already, as its first run can be on the last day of this one
	spec.Former = FormerRules{}
	old := spec
	old.Rules = former
	before, err := Parse(old)
	if err != nil {
		return MonthAfter(DateOf(now, time.UTC), lastTry)
	}
	today := DateOf(now, before.Zone())
	since := MonthAfter(today, -1).Start(before.Zone())
	for months := range lastTry {
		spec.Former = FormerRules{former, MonthAfter(today, months)}
		after, err := Parse(spec)
		if err != nil {
			continue
		}
		if differs := FirstDifference(before, after, since, now); differs.IsZero() {
			return spec.Former.Until
		}
	}
	return MonthAfter(today, lastTry)
}

// FirstDifference returns the first due time after from, up to and including to, that only one of two schedules has. It
// is zero if there is none. The schedules may differ only in their days, so it compares one due time of each day.
func FirstDifference(a, b *Schedule, from, to time.Time) time.Time {
	for from.Before(to) {
		first, second := a.Next(from), b.Next(from)
		if first.IsZero() || (!second.IsZero() && second.Before(first)) {
			first, second = second, first
		}
		switch {
		case first.IsZero(), first.After(to):
			return time.Time{}
		case !first.Equal(second):
			return first
		}
		from = (DateOf(first, a.Zone()) + 1).Start(a.Zone()).Add(-1)
	}
	return time.Time{}
}
