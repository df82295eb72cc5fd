package schedule

import (
	"math/bits"
	"slices"
	"time"
)

const nanosPerMinute = 60 * nanosPerSecond

// DueMinute is a minute that contains due times.
type DueMinute struct {
	Minute  int64  // from 1970-01-01 in UTC
	seconds uint64 // bit n: the second n
}

// Times returns the number of due times in the minute.
func (m DueMinute) Times() int { return bits.OnesCount64(m.seconds) }

// DeleteDue removes the due times for which del returns true, and the minutes that have none left, in place.
// It calls del once for each due time, in order.
func DeleteDue(due []DueMinute, del func(at time.Time) bool) []DueMinute {
	for i, m := range due {
		for set := m.seconds; set != 0; set &= set - 1 {
			if del(time.Unix(m.Minute*60+int64(bits.TrailingZeros64(set)), 0)) {
				due[i].seconds &^= set & -set
			}
		}
	}
	return slices.DeleteFunc(due, func(m DueMinute) bool { return m.seconds == 0 })
}

// AppendMinutes appends the minutes in [from, until) in which the schedule is due, in order. They
// hold the same due times that Next returns, but the cost grows only with the number of minutes,
// which matters for a week of many jobs. Due times within one second count once.
func (s *Schedule) AppendMinutes(to []DueMinute, from, until time.Time) []DueMinute {
	if s.times == nil {
		return to
	}
	first, end := max(horizonNanos(from), horizonFrom*nanosPerSecond), horizonNanos(until)
	if s.spec.StartsAt != 0 {
		first = max(first, s.spec.StartsAt)
	}
	if s.spec.ExpiresAt != 0 {
		end = min(end, s.spec.ExpiresAt)
	}
	if first >= end {
		return to
	}
	found := minutes{all: to, from: len(to)}
	s.times.minutes(first, end, &found)
	return found.all
}

// minutes collects due times in ascending order.
type minutes struct {
	all  []DueMinute
	from int // earlier elements belong to the caller
}

func (m *minutes) add(minute int64, seconds uint64) {
	if last := len(m.all) - 1; last >= m.from && m.all[last].Minute == minute {
		m.all[last].seconds |= seconds
		return
	}
	m.all = append(m.all, DueMinute{minute, seconds})
}

// addDue is add for one due time in unix nanoseconds.
func (m *minutes) addDue(unix int64) {
	minute := floorDiv(unix, nanosPerMinute)
	m.add(minute, 1<<((unix-minute*nanosPerMinute)/nanosPerSecond))
}

// addEach adds the due times in [first, end) one by one.
func (m *minutes) addEach(t timetable, first, end int64) {
	for due, ok := t.next(first - 1); ok && due.unix < end; due, ok = t.next(due.unix) {
		m.addDue(due.unix)
	}
}

func (o once) minutes(first, end int64, to *minutes) { to.addEach(o, first, end) }

func (e everyDays) minutes(first, end int64, to *minutes) { to.addEach(e, first, end) }

func (e every) minutes(first, end int64, to *minutes) {
	due, ok := e.next(first - 1)
	for at := due.unix; ok && at < end; at += e.period {
		to.addDue(at)
		ok = at <= end-e.period // avoids overflow with a long period
	}
}

func (all scheduleList) minutes(first, end int64, to *minutes) {
	var sum, one, former []DueMinute
	for _, times := range all {
		of := minutes{all: one[:0]}
		times.minutes(first, end, &of)
		one = of.all
		sum, former = joined(former[:0], sum, one), sum
	}
	for _, m := range sum {
		to.add(m.Minute, m.seconds)
	}
}

// joined appends the sorted union of two schedules' minutes.
func joined(to, x, y []DueMinute) []DueMinute {
	for len(x) > 0 && len(y) > 0 {
		switch {
		case x[0].Minute < y[0].Minute:
			to, x = append(to, x[0]), x[1:]
		case x[0].Minute > y[0].Minute:
			to, y = append(to, y[0]), y[1:]
		default:
			to = append(to, DueMinute{x[0].Minute, x[0].seconds | y[0].seconds})
			x = x[1:]
			y = y[1:]
		}
	}
	return append(append(to, x...), y...)
}

func (c *cron) minutes(first, end int64, to *minutes) {
	from, until := -floorDiv(-first, nanosPerSecond), -floorDiv(-end, nanosPerSecond) // rounded up to seconds
	for i := c.zone.spanAt(from); i < len(c.zone.spans) && c.zone.spans[i].from < until; i++ {
		w := c.window(i)
		if w.offset%60 != 0 { // local minutes are not aligned with UTC, as in Monrovia until 1972
			to.addEach(c, max(first, w.from*nanosPerSecond), min(end, c.zone.until(i)*nanosPerSecond))
			continue
		}
		if from <= w.from { // times in a gap are due at its end
			if _, moved := c.first(w.start, min(w.end, w.opens)); moved {
				to.addDue(w.from * nanosPerSecond)
			}
		}
		c.local(max(w.start, w.opens, from+w.offset), min(w.end, until+w.offset), w.offset, to)
	}
}

// local adds the due times in the local time range [start, stop), which lies within one span.
func (c *cron) local(start, stop, offset int64, to *minutes) {
	if start >= stop {
		return
	}
	last := floorDiv(stop-1, secondsPerDay)
	for day, ok := c.dates.from(floorDiv(start, secondsPerDay), last); ok; day, ok = c.dates.from(day+1, last) {
		for hours := c.clock.hour; hours != 0; hours &= hours - 1 {
			hour := day*secondsPerDay + int64(bits.TrailingZeros64(hours))*3600
			if hour+3600 <= start || hour >= stop {
				continue
			}
			for set := c.clock.minute; set != 0; set &= set - 1 {
				minute, seconds := hour+int64(bits.TrailingZeros64(set))*60, c.clock.second
				if minute < start {
					seconds = seconds >> min(start-minute, 63) << min(start-minute, 63)
				}
				if minute+60 > stop {
					seconds &= 1<<max(stop-minute, 0) - 1
				}
				if seconds != 0 {
					to.add((minute-offset)/60, seconds)
				}
			}
		}
	}
}
