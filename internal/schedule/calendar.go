package schedule

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// MaxCalendars is the maximum number of calendars in a cluster. Every server holds them all.
const MaxCalendars = 1000

// Calendar is a named set of dates. It has no zone: each job reads the dates in its own.
type Calendar struct {
	Name        string // as for jobs, but not one that reads as dates, such as sat or 12-25
	Description string
	Scope       string // whose jobs may name it; "": all

	// Dates has entries in these forms, each optionally followed by a label:
	//
	//	2027-05-06  2027-12-24..2027-12-31    a date, a range with both ends
	//	12-25  12-24..01-02                   the same in every year
	//	SAT,SUN  MON-FRI  MON#2  FRIL         a schedule's day-of-week field, with names
	//	11-THU#4  05-MONL                     the same in one month
	Dates []string
}

// Validate returns nil, or the first of Problems.
func (c Calendar) Validate() error { return cmp.Or(c.Problems()...) }

// Problems returns an Error with code Invalid for each mistake. Each begins with its field.
func (c Calendar) Problems() []error {
	all := []error{
		check.Name("calendar", c.Name),
		check.Definition("dates", c.Description, append([]string{c.Scope}, c.Dates...)),
	}
	if all[0] == nil && !namesCalendar(c.Name) {
		all[0] = check.Valuef("calendar", "%q: would be read as dates in a job's days; choose a name such as holidays",
			c.Name)
	}
	for i := 0; i < len(c.Dates) && all[1] == nil; i++ {
		_, err := parseDateEntry("dates", c.Dates[i])
		all = append(all, cmp.Or(err, misreadDates("dates", c.Dates[i])))
	}
	return check.Failed(all)
}

// Warnings lists, one per line, what is valid but probably a mistake.
func (c Calendar) Warnings(today Date) []string { return check.Texts(CalendarDoubts(c, today)) }

// CalendarDoubts returns [Calendar.Warnings] as errors, of which some know their field.
func CalendarDoubts(c Calendar, today Date) []error {
	if len(c.Dates) == 0 {
		return []error{check.Fieldf("dates", "the calendar is empty")}
	}
	runsOut := CalendarWarnings(NewCalendars(c), []string{c.Name}, today)
	return check.Errors(append(misread("dates", c.Dates), runsOut...))
}

// Calendars is an immutable set of calendars. A nil pointer is the empty set.
type Calendars struct{ byName map[string]*dateSet }

// NewCalendars returns the set of the given calendars, which should be valid: invalid entries hold no dates.
func NewCalendars(all ...Calendar) *Calendars {
	sets := map[string]*dateSet{}
	for _, c := range all {
		sets[c.Name] = newDateSet(c)
	}
	return calendarsOf(sets)
}

// MergeCalendars returns the union of sets, without parsing them again. Of calendars with one name, the last wins.
func MergeCalendars(all ...*Calendars) *Calendars {
	sets := map[string]*dateSet{}
	for _, cs := range all {
		maps.Copy(sets, cs.sets())
	}
	return calendarsOf(sets)
}

func calendarsOf(sets map[string]*dateSet) *Calendars {
	if len(sets) == 0 {
		return nil
	}
	return &Calendars{sets}
}

func (cs *Calendars) sets() map[string]*dateSet {
	if cs == nil {
		return nil
	}
	return cs.byName
}

// With returns a set in which c is added, or replaces the calendar of its name.
func (cs *Calendars) With(c Calendar) *Calendars { return MergeCalendars(cs, NewCalendars(c)) }

// Without returns a set that lacks the named calendars.
func (cs *Calendars) Without(names ...string) *Calendars {
	sets := maps.Clone(cs.sets())
	for _, name := range names {
		delete(sets, name)
	}
	return calendarsOf(sets)
}

// Get returns a calendar by name. Its Dates must not be changed.
func (cs *Calendars) Get(name string) (Calendar, bool) {
	if set := cs.sets()[name]; set != nil {
		return set.Calendar, true
	}
	return Calendar{}, false
}

// All returns the calendars, sorted by name.
func (cs *Calendars) All() (all []Calendar) {
	for _, name := range slices.Sorted(maps.Keys(cs.sets())) {
		all = append(all, cs.byName[name].Calendar)
	}
	return all
}

// Equal reports whether two sets hold the same definitions.
func (cs *Calendars) Equal(other *Calendars) bool {
	return maps.EqualFunc(cs.sets(), other.sets(), func(a, b *dateSet) bool {
		return a.Description == b.Description && slices.Equal(a.Dates, b.Dates)
	})
}

// MarshalJSON encodes the set as the list that All returns.
func (cs *Calendars) MarshalJSON() ([]byte, error) { return json.Marshal(cs.All()) }

// UnmarshalJSON is the inverse of MarshalJSON. cs must not be in use yet.
func (cs *Calendars) UnmarshalJSON(text []byte) error {
	var all []Calendar
	err := json.Unmarshal(text, &all)
	cs.byName = NewCalendars(all...).sets()
	return err
}

// Check returns an Error with code Invalid if days names a calendar that is not in the set.
func (cs *Calendars) Check(days Days) error {
	for field, name := range days.entries() {
		if cs.sets()[name] != nil || !namesCalendar(name) {
			continue
		}
		if near := check.Nearest(name, slices.Sorted(maps.Keys(cs.sets()))); near != "" {
			return check.At(check.Valuef(field, "%q: no such calendar: did you mean %s?", name, near), field, name)
		}
		return check.At(
			check.Valuef(field, "%q: no such calendar: define it first, or write dates such as 12-25 or SAT,SUN", name),
			field,
			name,
		)
	}
	return nil
}

// AssumeCalendars returns cs with a stand-in for each unknown calendar of days. A stand-in excludes no day, so
// that all else can be checked without a cluster.
func AssumeCalendars(cs *Calendars, days Days) *Calendars {
	for _, name := range days.Calendars() {
		c := Calendar{Name: name}
		if cs.sets()[name] == nil {
			if slices.Contains(days.Only, name) {
				c.Dates = []string{"MON-SUN"}
			}
			cs = cs.With(c)
		}
	}
	return cs
}

// On reports whether the named calendar has a date, and returns the date's label, if any.
func (cs *Calendars) On(name string, date Date) (label string, has bool) {
	return cs.sets()[name].on(date)
}

// runOutNotice is how many days ahead a missing year is reported: enough to get next year's list approved.
const runOutNotice = 60

// RunsOut returns the current year, or the next if it begins within 60 days, if the named calendar
// lists dates of earlier years but none of that one, apart from the days after New Year. Otherwise it returns 0.
// Entries that repeat every week or year do not count.
func (cs *Calendars) RunsOut(name string, today Date) (year int) {
	set := cs.sets()[name]
	for _, date := range []Date{today, today + runOutNotice} {
		year, _, _ = date.Civil()
		if set != nil && year > set.firstYear && set.listed != nil && (!set.lists(year) || set.endsAtNewYear(year)) {
			return year
		}
	}
	return 0
}

// Warning returns RunsOut as a sentence, or "".
func (cs *Calendars) Warning(name string, today Date) string {
	switch year := cs.RunsOut(name, today); {
	case year == 0:
		return ""
	case cs.sets()[name].lists(year):
		return fmt.Sprintf("calendar %s has no dates in %d after January %d", name, year, newYearDays)
	default:
		return fmt.Sprintf("calendar %s has no dates in %d", name, year)
	}
}

// CalendarWarnings returns [Calendars.Warning] for each of the named calendars that has one.
func CalendarWarnings(cs *Calendars, names []string, today Date) (all []string) {
	for _, name := range names {
		if warning := cs.Warning(name, today); warning != "" {
			all = append(all, warning)
		}
	}
	return all
}

// Describe summarizes the named calendar: "13 dates within a year; next: Thu 2027-05-06 (Ascension)".
func (cs *Calendars) Describe(name string, today Date) string {
	count, next := 0, ""
	for date := today + 364; date >= today; date-- {
		if label, found := cs.On(name, date); found {
			count, next = count+1, "; next: "+date.midnight().Format("Mon "+time.DateOnly)+parenthesized(label)
		}
	}
	return check.Plural(count, "date") + " within a year" + next
}
