package schedule

import (
	"math"
	"strings"
	"time"
)

const nanosPerSecond = 1_000_000_000

// once implements @at: one instant, in unix nanoseconds.
type once int64

func (o once) next(after int64) (moment, bool) { return moment{unix: int64(o)}, int64(o) > after }

func (o once) prev(at int64) (moment, bool) { return moment{unix: int64(o)}, int64(o) <= at }

// cron is a schedule of five, six or seven fields in a time zone. Within a span of the
// zone, local time is unix time plus an offset, and due times are date arithmetic. Clock
// changes only affect window, which decides which local times belong to each span.
type cron struct {
	clock clock
	dates dates
	zone  *zone

	interval bool
	dst      DST // for fixed times
}

// window is the range of local times that a span covers, in local seconds (what its clock
// shows, counted from 1970-01-01 00:00). For a fixed schedule, the default windows cover local
// time without gaps or overlaps: a gap belongs to the span after it, a repeated hour to the
// first span that has it.
type window struct {
	span       // that it belongs to
	start, end int64
	opens      int64 // the local time at the span's first instant; start is below it if it covers a gap
	before     int64 // what the clock would show at the first instant without the change
	changedTo  int64 // what the clock changes to at the end; the closing time if it does not
}

// window computes the window of a span. It assumes that every span lasts longer than the clock
// changes at its ends, so a gap or repeated hour involves at most two spans;
// TestSpansOutlastTheirTransitions checks that for the database.
func (c *cron) window(i int) window {
	s, until := c.zone.spans[i], c.zone.until(i)
	opens, closes := s.from+s.offset, until+s.offset
	w := window{span: s, start: opens, end: closes, opens: opens, before: opens, changedTo: closes}
	if i > 0 {
		w.before = s.from + c.zone.spans[i-1].offset
	}
	if i+1 < len(c.zone.spans) {
		w.changedTo = until + c.zone.spans[i+1].offset
	}
	if c.interval {
		return w
	}
	gap, repeat := w.before < opens, w.before > opens
	if (gap && c.dst.Gap == GapShift) || (repeat && c.dst.Repeat == RepeatFirst) {
		w.start = w.before
	}
	if c.dst.Repeat == RepeatLast {
		w.end = min(closes, w.changedTo)
	}
	return w
}

// moment converts a local time in the window to its due time.
func (w window) moment(local int64) moment {
	m := moment{unix: (max(local, w.opens) - w.offset) * nanosPerSecond}
	switch {
	case local < w.opens:
		m.touched = Shifted
	case local < w.before || local >= w.changedTo:
		m.touched = Repeated
	}
	return m
}

func (c *cron) next(after int64) (moment, bool) {
	unix := floorDiv(after, nanosPerSecond) + 1
	for i := c.zone.spanAt(unix); i < len(c.zone.spans); i++ {
		w := c.window(i)
		if unix > w.from {
			w.start = max(w.start, unix+w.offset)
		}
		if local, ok := c.first(w.start, w.end); ok {
			return w.moment(local), true
		}
	}
	return moment{}, false
}

func (c *cron) prev(at int64) (moment, bool) {
	unix := floorDiv(at, nanosPerSecond)
	for i := c.zone.spanAt(unix); i >= 0; i-- {
		w := c.window(i)
		if local, ok := c.last(w.start, min(w.end, unix+w.offset+1)); ok {
			return w.moment(local), true
		}
	}
	return moment{}, false
}

// first returns the first local second of the schedule in [from, until).
func (c *cron) first(from, until int64) (int64, bool) {
	if from >= until {
		return 0, false
	}
	today := floorDiv(from, secondsPerDay)
	second := from - today*secondsPerDay
	end := floorDiv(until-1, secondsPerDay)
	for {
		day, ok := c.dates.from(today, end)
		if !ok {
			return 0, false
		}
		if day > today {
			second = 0
		}
		if second, ok = c.clock.from(second); ok {
			local := day*secondsPerDay + second
			return local, local < until
		}
		today, second = day+1, 0
	}
}

// last returns the last local second of the schedule in [from, until).
func (c *cron) last(from, until int64) (int64, bool) {
	if from >= until {
		return 0, false
	}
	today := floorDiv(until-1, secondsPerDay)
	second := until - 1 - today*secondsPerDay
	end := floorDiv(from, secondsPerDay)
	for {
		day, ok := c.dates.back(today, end)
		if !ok {
			return 0, false
		}
		if day < today {
			second = secondsPerDay - 1
		}
		if second, ok = c.clock.back(second); ok {
			local := day*secondsPerDay + second
			return local, local >= from
		}
		today, second = day-1, secondsPerDay-1
	}
}

// every implements @every: anchor + k·period for k ≥ 0, in unix nanoseconds. Restarts, leader
// changes and unrelated edits never shift its phase.
type every struct {
	anchor int64
	period int64 // > 0
	from   bool  // the text gives the anchor
}

func (e every) next(after int64) (moment, bool) {
	if after < e.anchor {
		return moment{unix: e.anchor}, true
	}
	step := e.period - e.sinceLast(after)
	return moment{unix: after + step}, after <= math.MaxInt64-step
}

func (e every) prev(at int64) (moment, bool) {
	if at < e.anchor {
		return moment{}, false
	}
	return moment{unix: at - e.sinceLast(at)}, true
}

// sinceLast returns the time since the last period began. The time must not be before the
// anchor. The result is unsigned, as two instants in the horizon can be further apart than an
// int64 holds.
func (e every) sinceLast(at int64) int64 {
	return int64((uint64(at) - uint64(e.anchor)) % uint64(e.period))
}

// everyDays implements @every for days and weeks: it keeps the local time of day of the anchor.
// When clocks change it behaves like a fixed time; see DST.
type everyDays struct {
	anchor int64 // unix nanoseconds
	rest   cron  // everything except the anchor, which may be the second of two equal local times
}

func newEveryDays(anchor, days int64, z *zone, dst DST) everyDays {
	unix := floorDiv(anchor, nanosPerSecond)
	local := unix + z.spans[z.spanAt(unix)].offset
	day := floorDiv(local, secondsPerDay)
	second := local - day*secondsPerDay
	return everyDays{anchor: anchor, rest: cron{
		clock: clock{second: 1 << (second % 60), minute: 1 << (second / 60 % 60), hour: 1 << (second / 3600)},
		dates: dates{step: days, first: day + days},
		zone:  z,
		dst:   dst,
	}}
}

func (e everyDays) next(after int64) (moment, bool) {
	if after < e.anchor {
		return moment{unix: e.anchor}, true
	}
	return e.rest.next(after)
}

func (e everyDays) prev(at int64) (moment, bool) {
	if at < e.anchor {
		return moment{}, false
	}
	if second, ok := e.rest.next(e.anchor); !ok || at < second.unix {
		return moment{unix: e.anchor}, true
	}
	return e.rest.prev(at)
}

// every parses @every: a duration, and optionally a start that replaces the job's anchor.
func (p *parser) every(text string) (timetable, error) {
	lengthText, fromText, from := strings.Cut(text, " from ")
	period, ok := readLength(strings.TrimSpace(lengthText))
	const day = int64(secondsPerDay * nanosPerSecond)
	switch {
	case !ok:
		return nil, p.errorf(
			"@every %q is not a duration: expected a value such as 90s, 1h30m or 3d, or 2w from 2027-01-31T17:00",
			lengthText,
		)
	case period.elapsed < minEvery:
		return nil, p.errorf("@every %s is too short: expected at least %s", lengthText, minEvery)
	case period.months:
		return nil, p.errorf(
			"@every %s: months vary in length; use cron fields, such as 0 0 1 */3 * for the 1st of every third month",
			lengthText,
		)
	case period.days && int64(period.elapsed)%day != 0:
		return nil, p.errorf("@every %s mixes days with hours: expected whole days, or @every %s",
			lengthText, FormatDuration(period.elapsed))
	}
	anchor := p.spec.Anchor
	step := uint64(period.elapsed)
	if p.spec.reach != 0 {
		anchor -= int64((uint64(anchor) - uint64(p.spec.reach)) / step * step)
	}
	if from {
		at, err := p.from(strings.TrimSpace(fromText))
		if err != nil {
			return nil, err
		}
		anchor = at.UnixNano()
	}
	if period.days {
		e := newEveryDays(anchor, int64(period.elapsed)/day, p.zone, p.spec.DST)
		if p.days == nil {
			return e, nil
		}
		e.rest.dates.first -= e.rest.dates.step // the anchor's day is judged like any other
		e.rest.dates.days = p.days
		if p.spec.lacksAnchor() {
			return &e.rest, nil // its days are not known yet
		}
		return &e.rest, p.everDue(&e.rest)
	}
	return every{anchor: anchor, period: int64(period.elapsed), from: from}, nil
}

// from parses an instant, or a local time in the zone.
func (p *parser) from(text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04", "2006-01-02T15:04:05", time.DateOnly} {
		if at, err := time.ParseInLocation(layout, strings.Replace(text, " ", "T", 1), p.zone.location); err == nil {
			return at, p.inHorizon("from", at)
		}
	}
	return time.Time{}, p.errorf(
		"from %q: expected a time such as 2027-01-31T08:00 (local time in %s) or 2027-01-31T08:00:00Z",
		text, p.zone.location,
	)
}

// scheduleList is a list of schedules, due whenever one of them is.
type scheduleList []timetable

func (all scheduleList) next(after int64) (first moment, found bool) {
	for _, one := range all {
		due, ok := one.next(after)
		if ok && (!found || due.unix < first.unix) {
			first, found = due, true
		}
	}
	return first, found
}

func (all scheduleList) prev(at int64) (last moment, found bool) {
	for _, one := range all {
		due, ok := one.prev(at)
		if ok && (!found || due.unix > last.unix) {
			last, found = due, true
		}
	}
	return last, found
}
