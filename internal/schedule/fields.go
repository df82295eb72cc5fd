package schedule

import "math/bits"

// clock is the set of times of day of a schedule. Bit n stands for the value n; no set is
// empty.
type clock struct {
	second, minute, hour uint64
}

// from returns the first time at or after a second of the day.
func (c clock) from(second int64) (int64, bool) {
	h := int(second / 3600)
	m := int(second / 60 % 60)
	s := int(second % 60)
	if has(c.hour, h) {
		if has(c.minute, m) {
			if s, ok := lowest(c.second, s); ok {
				return timeOfDay(h, m, s), true
			}
		}
		if m, ok := lowest(c.minute, m+1); ok {
			s, _ := lowest(c.second, 0)
			return timeOfDay(h, m, s), true
		}
	}
	if h, ok := lowest(c.hour, h+1); ok {
		m, _ := lowest(c.minute, 0)
		s, _ := lowest(c.second, 0)
		return timeOfDay(h, m, s), true
	}
	return 0, false
}

// back returns the last time at or before a second of the day.
func (c clock) back(second int64) (int64, bool) {
	h := int(second / 3600)
	m := int(second / 60 % 60)
	s := int(second % 60)
	if has(c.hour, h) {
		if has(c.minute, m) {
			if s, ok := highest(c.second, s); ok {
				return timeOfDay(h, m, s), true
			}
		}
		if m, ok := highest(c.minute, m-1); ok {
			s, _ := highest(c.second, 59)
			return timeOfDay(h, m, s), true
		}
	}
	if h, ok := highest(c.hour, h-1); ok {
		m, _ := highest(c.minute, 59)
		s, _ := highest(c.second, 59)
		return timeOfDay(h, m, s), true
	}
	return 0, false
}

func timeOfDay(h, m, s int) int64 { return int64(h*3600 + m*60 + s) }

// dates is the set of days of a schedule.
type dates struct {
	day, month, weekday uint64   // bit n: the value n; Sunday is 0
	either              bool     // a day must match only one of day and weekday, as both are restricted
	years               *yearSet // nil: every year

	fromLast uint64 // L, L-3: bit n is the day n before the month's last
	nearest  uint64 // 15W: bit n is the working day nearest to day n
	lastWork uint64 // LW, LW-1: bit n is the working day n before the month's last
	nthWork  uint64 // W#3: bit n is the working day n after the month's first
	lastOf   uint64 // 5L: bit w is the month's last day w of the week
	nthOf    uint64 // MON#2: bit 7·(n-1)+w is the n-th day w of the week

	// If step > 0, replaces all others: day first, counted from 1970-01-01, and every step-th day after it.
	first, step int64

	days *dayRule // drops or moves the days that the other fields name; nil: none
}

// yearSet is a set of years from firstYear to lastYear.
type yearSet [(lastYear - firstYear + 64) / 64]uint64

func (y *yearSet) add(year int) { y[(year-firstYear)/64] |= 1 << ((year - firstYear) % 64) }

func (d *dates) hasYear(year int) bool {
	if d.years == nil {
		return true
	}
	n := year - firstYear
	return 0 <= n && year <= lastYear && d.years[n/64]>>(n%64)&1 == 1
}

// from returns the first matching day in [day, end]. Days are counted from 1970-01-01.
func (d *dates) from(day, end int64) (int64, bool) {
	if d.days != nil {
		return d.days.search(d, max(day, d.days.first), min(end, d.days.last), 1)
	}
	if d.step > 0 {
		day = max(day, d.first)
		day += floorMod(d.first-day, d.step)
		return day, day <= end
	}
	year, month, date := civil(day)
	endYear, endMonth, _ := civil(end)
	for year < endYear || (year == endYear && month <= endMonth) {
		switch {
		case !d.hasYear(year):
			year = year + 1
			month = 1
			date = 1
			continue
		case has(d.month, month):
			m := newMonth(year, month)
			if date, ok := lowest(d.in(m, m.workdays()), date); ok {
				day := m.first + int64(date) - 1
				return day, day <= end
			}
		}
		if month, date = month+1, 1; month > 12 {
			year, month = year+1, 1
		}
	}
	return 0, false
}

// back returns the last matching day in [end, day].
func (d *dates) back(day, end int64) (int64, bool) {
	if d.days != nil {
		return d.days.search(d, min(day, d.days.last), max(end, d.days.first), -1)
	}
	if d.step > 0 {
		day -= floorMod(day-d.first, d.step)
		return day, day >= max(end, d.first)
	}
	year, month, date := civil(day)
	endYear, endMonth, _ := civil(end)
	for year > endYear || (year == endYear && month >= endMonth) {
		switch {
		case !d.hasYear(year):
			year = year - 1
			month = 12
			date = 31
			continue
		case has(d.month, month):
			m := newMonth(year, month)
			if date, ok := highest(d.in(m, m.workdays()), date); ok {
				day := m.first + int64(date) - 1
				return day, day >= end
			}
		}
		if month, date = month-1, 31; month < 1 {
			year, month = year-1, 12
		}
	}
	return 0, false
}

// month is a month of a year. A set of its days is a word in which bit n is day n.
type month struct {
	year, number int
	first        int64 // day, counted from 1970-01-01
	length       int
}

func newMonth(year, number int) month {
	return month{year, number, dayNumber(year, number, 1), monthLength(year, number)}
}

// monthOf returns the month of a day counted from 1970-01-01, and the day's number in it.
func monthOf(day int64) (m month, date int) {
	year, number, date := civil(day)
	return month{year, number, day - int64(date) + 1, monthLength(year, number)}, date
}

// beside returns the next month for a step of 1, and the previous one for -1.
func (m month) beside(step int) month {
	n := m.year*12 + m.number - 1 + step
	other := month{n / 12, n%12 + 1, m.first + int64(m.length), monthLength(n/12, n%12+1)}
	if step < 0 {
		other.first = m.first - int64(other.length)
	}
	return other
}

func (m month) weekday() int { return int((m.first + int64(unixDate)) % 7) } // of its first day

func (m month) all() uint64 { return 2<<m.length - 2 }

func (m month) workdays() uint64 { return eachWeek(workdays, m.weekday()) & m.all() }

// in returns the days of a month that match the two day fields. work is its working days.
func (d *dates) in(m month, work uint64) uint64 {
	byDay := d.day | bits.Reverse64(d.fromLast)>>(63-m.length)
	if d.hasWorkingDays() {
		byDay |= d.amongWorking(m.length, work)
	}
	if d.either {
		return (byDay | d.byWeekday(m)) & m.all()
	}
	return byDay & d.byWeekday(m) & m.all()
}

func (d *dates) hasMonth(m month) bool { return has(d.month, m.number) && d.hasYear(m.year) }

func (d *dates) hasWorkingDays() bool { return d.nearest|d.lastWork|d.nthWork != 0 }

// eachWeek repeats a set of weekdays over a month that begins on the given one.
func eachWeek(set uint64, weekday int) uint64 {
	week := (set>>weekday | set<<(7-weekday)) & 0x7f
	return (week | week<<7 | week<<14 | week<<21 | week<<28) << 1
}

// working returns the days for nW, LW, LW-n and W#n in a month with those working days.
func (d *dates) working(m month, work uint64) (days uint64) {
	if !d.hasMonth(m) {
		return 0
	}
	return d.amongWorking(m.length, work)
}

// amongWorking is working for any month of that length.
func (d *dates) amongWorking(length int, work uint64) (days uint64) {
	for set := d.nearest; set != 0; set &= set - 1 {
		if day := bits.TrailingZeros64(set); day <= length {
			days |= nearest(work, day)
		}
	}
	return days | pick(work, d.nthWork) | bits.Reverse64(pick(bits.Reverse64(work), d.lastWork))
}

// byWeekday returns the days of a month that match the day-of-week field. Bits beyond its end may be set.
func (d *dates) byWeekday(m month) uint64 {
	weekday := m.weekday()
	days := eachWeek(d.weekday, weekday) | eachWeek(d.lastOf, weekday)&(0x7f<<(m.length-6))
	for set := d.nthOf; set != 0; set &= set - 1 {
		n := bits.TrailingZeros64(set)
		days |= eachWeek(1<<(n%7), weekday) & (0x7f << (n/7*7 + 1))
	}
	return days
}

// pick returns the members of a set whose ranks, from 0 for the smallest, are in ranks.
func pick(set, ranks uint64) (picked uint64) {
	for ; ranks != 0; set, ranks = set&(set-1), ranks>>1 {
		picked |= set & -set * (ranks & 1)
	}
	return picked
}

// nearest returns the bit of the member of a set that is nearest to n, the smaller of two; 0 for an empty set.
func nearest(set uint64, n int) uint64 {
	below, ok := highest(set, n)
	if above, found := lowest(set, n); !ok || (found && above-n < n-below) {
		return 1 << above
	}
	return 1 << below
}

func has(set uint64, n int) bool { return set>>n&1 == 1 }

// lowest returns the smallest member of a set that is ≥ n ≥ 0.
func lowest(set uint64, n int) (int, bool) {
	set = set >> n << n
	return bits.TrailingZeros64(set), set != 0
}

// highest returns the largest member of a set that is ≤ n; n may be -1.
func highest(set uint64, n int) (int, bool) {
	set &= 1<<(n+1) - 1
	return bits.Len64(set) - 1, set != 0
}

// civil returns the date of a day counted from 1970-01-01, in the proleptic Gregorian calendar.
//
// It counts years from 1 March, so that a leap day is the last of its year, and in eras of 400
// years, which all have 146 097 days. Month m of such a year starts on day (153·m + 2)/5.
func civil(day int64) (year, month, date int) {
	day += daysBefore1970
	era := floorDiv(day, daysPerEra)
	n := day - era*daysPerEra
	y := (n - n/1460 + n/36524 - n/146096) / 365
	n -= 365*y + y/4 - y/100
	m := (5*n + 2) / 153
	date = int(n-(153*m+2)/5) + 1
	if m < 10 {
		return int(era*400 + y), int(m) + 3, date
	}
	return int(era*400+y) + 1, int(m) - 9, date
}

const (
	daysPerEra     = 146_097
	daysBefore1970 = 719_468 // from 0000-03-01
)

// dayNumber is the inverse of civil.
func dayNumber(year, month, date int) int64 {
	y, m := int64(year), int64(month)-3
	if m < 0 {
		y, m = y-1, m+12
	}
	era := floorDiv(y, 400)
	y -= era * 400
	return era*daysPerEra + 365*y + y/4 - y/100 + (153*m+2)/5 + int64(date) - 1 - daysBefore1970
}

func monthLength(year, month int) int {
	switch month {
	case 2:
		if year%4 == 0 && (year%100 != 0 || year%400 == 0) {
			return 29
		}
		return 28
	case 4, 6, 9, 11:
		return 30
	}
	return 31
}

func floorDiv(a, b int64) int64 { return (a - floorMod(a, b)) / b }

// floorMod is the remainder that lies in [0, b).
func floorMod(a, b int64) int64 {
	r := a % b
	if r < 0 {
		r += b
	}
	return r
}
