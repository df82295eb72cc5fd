package reference

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// cron is a cron expression. The slices have an element for each value of their field.
type cron struct {
	seconds, minutes, hours, months, years []bool
	monthDays, weekdays                    []bool
	special                                []string // in the day of the month, such as L-3 or 15W
	nth                                    []string // in the day of the week, such as 1#2 or 5L

	fixed    bool // it names times of day; the others follow elapsed time when DST starts or ends
	bothDays bool // a day must match both day fields, instead of either
}

var numbered = strings.NewReplacer(
	"JAN", "1", "FEB", "2", "MAR", "3", "APR", "4", "MAY", "5", "JUN", "6", "JUL",
	"7", "AUG", "8", "SEP", "9", "OCT", "10", "NOV", "11", "DEC", "12",
	"SUN", "0", "MON", "1", "TUE", "2", "WED", "3", "THU", "4", "FRI", "5", "SAT", "6", "?", "*",
)

func readCron(text string) (c cron, err error) {
	f := strings.Fields(numbered.Replace(strings.ToUpper(text)))
	switch len(f) {
	case 5:
		f = slices.Concat([]string{"0"}, f, []string{"*"})
		c.bothDays = f[3][0] == '*' || f[5][0] == '*'
	case 6, 7:
		f = append(f, "*")
		c.bothDays = f[3] == "*" || f[5] == "*"
	default:
		return c, fmt.Errorf("the reference scheduler cannot read the schedule %q", text)
	}
	c.fixed = !strings.ContainsAny(f[0]+f[1]+f[2], "*-/")
	field := func(items string, first, last int, special *[]string) []bool {
		values := make([]bool, last+1)
		for item := range strings.SplitSeq(items, ",") {
			if special != nil && strings.ContainsAny(item, "LW#") {
				*special = append(*special, item)
			} else if !mark(values, item, first) {
				err = fmt.Errorf("the reference scheduler cannot read %q in the schedule %q", item, text)
			}
		}
		return values
	}
	c.seconds = field(f[0], 0, 59, nil)
	c.minutes = field(f[1], 0, 59, nil)
	c.hours = field(f[2], 0, 23, nil)
	c.monthDays = field(f[3], 1, 31, &c.special)
	c.months = field(f[4], 1, 12, nil)
	c.weekdays = field(f[5], 0, 7, &c.nth)
	c.years = field(f[6], 1970, 2199, nil)
	c.weekdays[0] = c.weekdays[0] || c.weekdays[7]
	return c, err
}

// mark sets the values of one item of a list: *, 7, 1-5, */10 or 1-30/5.
func mark(values []bool, item string, first int) (ok bool) {
	ok = true
	number := func(text string) int {
		n, err := strconv.Atoi(text)
		ok = ok && err == nil
		return n
	}
	span, stride, stepped := strings.Cut(item, "/")
	from := first
	to := len(values) - 1
	by := 1
	if stepped {
		by = number(stride)
	}
	if lo, hi, ranged := strings.Cut(span, "-"); ranged {
		from, to = number(lo), number(hi)
	} else if span != "*" {
		from = number(span)
		if !stepped {
			to = from
		}
	}
	if !ok || by < 1 || from < first || from > to || to >= len(values) {
		return false
	}
	for v := from; v <= to; v += by {
		values[v] = true
	}
	return true
}

// names reports whether the expression names a date.
func (c *cron) names(date time.Time, d days) bool {
	byWorking := len(c.special) > 0 && d.namesWorking(c, date)
	if !c.hasMonth(date) && !byWorking {
		return false
	}
	inMonth := byWorking || c.monthDays[date.Day()] ||
		slices.Contains(c.special, fromEnd("L", lastDay(date)-date.Day()))
	inWeek := c.weekdays[date.Weekday()] || overlap(c.nth, nthNames(date, strconv.Itoa(int(date.Weekday()))))
	if c.bothDays {
		return inMonth && inWeek
	}
	return inMonth || inWeek
}

func (c *cron) hasMonth(date time.Time) bool {
	return c.months[date.Month()] && date.Year() < len(c.years) && c.years[date.Year()]
}

// namesWorking reports whether the expression names a date by W. working says which dates are working days.
func (c *cron) namesWorking(date time.Time, working func(time.Time) bool) bool {
	return c.hasMonth(date) && overlap(c.special, workingNames(date, working))
}

func lastDay(date time.Time) int {
	return time.Date(date.Year(), date.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day()
}

func fromEnd(name string, n int) string {
	return strings.TrimSuffix(fmt.Sprintf("%s-%d", name, n), "-0")
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}

// nthNames returns the ways to name a date by its weekday within its month: MON#2, and MONL if it is the last.
func nthNames(date time.Time, weekday string) []string {
	all := []string{fmt.Sprintf("%s#%d", weekday, (date.Day()+6)/7)}
	if date.AddDate(0, 0, 7).Month() != date.Month() {
		all = append(all, weekday+"L")
	}
	return all
}

// workingNames returns the ways to name a date with W.
func workingNames(date time.Time, working func(time.Time) bool) []string {
	last := lastDay(date)
	var workdays []int
	for d := 1; d <= last; d++ {
		if working(date.AddDate(0, 0, d-date.Day())) {
			workdays = append(workdays, d)
		}
	}
	i := slices.Index(workdays, date.Day())
	if i < 0 {
		return nil
	}
	all := []string{fmt.Sprintf("W#%d", i+1), fromEnd("LW", len(workdays)-1-i)}
	for d := 1; d <= last; d++ {
		distance := func(to int) int { return max(to-d, d-to) }
		if slices.MinFunc(workdays, func(a, b int) int { return distance(a) - distance(b) }) == date.Day() {
			// Of two, the earlier.
			all = append(all, fmt.Sprintf("%dW", d))
		}
	}
	return all
}
