package schedule

import (
	"regexp"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// WorkingDays says which days W counts, as in W#3, LW or 15W, if the runs are for the day before or after their start.
type WorkingDays uint8

const (
	// WorkingDates counts the dates that the runs are for, in their own month. So the run for the last one may start in
	// the next month.
	WorkingDates WorkingDays = iota

	// WorkingStarts counts the days on which runs start, if their dates are allowed and from Monday to Friday.
	WorkingStarts

	// WeekdayStarts counts the days from Monday to Friday on which runs start, if their dates are allowed.
	WeekdayStarts
)

// WorkingDaysNames has the values of the key working_days.
var WorkingDaysNames = check.Enum[WorkingDays]{Field: "working_days", Names: []string{"dates", "starts", "weekday_starts"}}

func (w WorkingDays) String() string { return WorkingDaysNames.Text(w) }

func (w WorkingDays) MarshalText() ([]byte, error) { return WorkingDaysNames.Marshal(w) }

func (w *WorkingDays) UnmarshalText(b []byte) error { return WorkingDaysNames.Unmarshal(w, b) }

var (
	workingDay  = regexp.MustCompile(`(?i)\dW|\bLW|W#`)  // in a cron field; no name of a weekday or a zone matches
	everyPeriod = regexp.MustCompile(`(?i)@every\s+\S+`) // which may be in weeks
)

// CountsWorkingDays reports whether the due times of a spec depend on [Spec.WorkingDays].
func CountsWorkingDays(s Spec) bool {
	return s.ForDate != ForSame && s.Only+s.Except != "" &&
		workingDay.MatchString(everyPeriod.ReplaceAllString(s.Text, ""))
}

// working returns the days of a month whose runs are for a working day that d names. open are its open days.
func (r *dayRule) working(d *dates, m month, open uint64) uint64 {
	switch {
	case r.shift == 0, r.counts == WeekdayStarts:
		return d.working(m, r.counted(open, m.workdays())) & m.all()
	case r.counts == WorkingStarts:
		return d.working(m, r.counted(open, r.workdays(m))) & m.all()
	}
	days := r.workingDates(d, m) >> 1
	if r.shift < 0 {
		days = r.workingDates(d, m) << 1
	}
	other := m.beside(r.shift) // one run of m is for a date in it
	if has(r.workingDates(d, other), other.edge(r.shift)) {
		days |= 1 << m.edge(-r.shift)
	}
	return days & m.all()
}

// workingDates returns the dates of a month that d names as working days.
func (r *dayRule) workingDates(d *dates, m month) uint64 {
	return d.working(m, r.counted(r.allowed(m), m.workdays()))
}

// counted returns the working days among some allowed ones: with Only, all of them.
func (r *dayRule) counted(allowed, mondayToFriday uint64) uint64 {
	if len(r.only) > 0 {
		return allowed
	}
	return allowed & mondayToFriday
}

// workdays returns the days of a month whose runs are for a date from Monday to Friday.
func (r *dayRule) workdays(m month) uint64 {
	return eachWeek(workdays, (m.weekday()+r.shift+7)%7) & m.all()
}
