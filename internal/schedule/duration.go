package schedule

import (
	"math"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/internal/check"
)

// NoTime is the shortest duration. In fields where zero means the default, it stands for an
// explicit 0: a KillGrace of NoTime kills immediately.
const NoTime time.Duration = 1

// ParseDuration parses a duration such as 90s, 1h30m, 5 min, 1.5 hours, 2d or PT5M. A day has
// 24 hours. Months and years are rejected because their length varies, and so is 3M, which may
// mean months or minutes. The error says what would be accepted.
func ParseDuration(text string) (time.Duration, error) {
	l, ok := readLength(strings.TrimSpace(text))
	if !ok || l.months {
		return 0, check.Invalidf("%s: expected a duration such as 90s, 10m, 1h30m or 2d", check.Quote(text))
	}
	if l.capitalM {
		return 0, check.Invalidf("%s: M may mean minutes or months; use m for minutes, or days such as 30d",
			check.Quote(text))
	}
	return l.elapsed, nil
}

// length is a parsed duration, with the kind of units it was written in.
type length struct {
	elapsed time.Duration // a day has 24 hours, a month 30 days, a year 365
	days    bool          // given in days, weeks or longer units
	months  bool          // given in months or years

	capitalM bool // its only unit is an M, read as minutes
}

// lengthUnits maps each unit, in the singular, to a unit of [time.ParseDuration] and a factor.
var lengthUnits = map[string]struct {
	unit   string
	factor int64
}{
	"ms": {"ms", 1}, "millisecond": {"ms", 1},
	"s": {"s", 1}, "sec": {"s", 1}, "second": {"s", 1},
	"m": {"m", 1}, "min": {"m", 1}, "minute": {"m", 1},
	"h": {"h", 1}, "hr": {"h", 1}, "hour": {"h", 1},
	"d": {"h", 24}, "day": {"h", 24},
	"w": {"h", 7 * 24}, "week": {"h", 7 * 24},
	"mo": {"h", 30 * 24}, "month": {"h", 30 * 24},
	"y": {"h", 365 * 24}, "year": {"h", 365 * 24},
}

// readLength parses a duration: 1h30m, 2w, PT90M, 1 hour 30 minutes.
func readLength(text string) (length, bool) {
	if elapsed, err := time.ParseDuration(text); err == nil {
		return length{elapsed: elapsed}, true
	}
	l := length{capitalM: strings.TrimLeft(text, "0123456789. ") == "M"}
	text = strings.ToLower(text)
	rest, iso := strings.CutPrefix(text, "p")
	inDay := !iso // in ISO 8601, M means months before the T and minutes after it
	for rest != "" {
		if after, ok := strings.CutPrefix(rest, "t"); ok && !inDay {
			rest, inDay = after, true
		}
		number, after := cutAll(rest, "0123456789.")
		unit, after := cutAll(strings.TrimSpace(after), "abcdefghijklmnopqrstuvwxyz")
		if iso && unit != "" {
			unit, after = unit[:1], unit[1:]+after
			if unit == "m" && !inDay {
				unit = "mo"
			}
		}
		if !l.add(number, unit) {
			return length{}, false
		}
		rest = strings.TrimSpace(after)
	}
	return l, l.elapsed > 0
}

func (l *length) add(number, unit string) bool {
	u, known := lengthUnits[unit]
	if !known {
		u, known = lengthUnits[strings.TrimSuffix(unit, "s")]
	}
	one, err := time.ParseDuration(number + u.unit)
	if !known || err != nil || int64(one) > (math.MaxInt64-int64(l.elapsed))/u.factor {
		return false
	}
	l.elapsed += one * time.Duration(u.factor)
	l.days = l.days || u.factor > 1
	l.months = l.months || u.factor >= 30*24
	return true
}

// cutAll splits a text after its leading bytes that are in a set.
func cutAll(text, set string) (before, after string) {
	after = strings.TrimLeft(text, set)
	return text[:len(text)-len(after)], after
}
