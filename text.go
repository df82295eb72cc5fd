package orrery

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// enum holds the names of an enumeration, in the order of its values. The API, the command
// line, the log and traces all use these names; the numbers are internal.
type enum[W ~uint8] struct {
	kind    string       // the field in job definitions
	texts   []string     // by value
	aliases map[string]W // accepted but never written
}

var (
	overlapNames   = enum[Overlap]{kind: "overlap", texts: []string{"allow", "skip", "queue", "replace"}, aliases: map[string]Overlap{"forbid": OverlapSkip}}
	queueKeepNames = enum[QueueKeep]{kind: "queue_keep", texts: []string{"first", "latest"}}
	misfireNames   = enum[Misfire]{kind: "misfire", texts: []string{"once", "skip", "all"}}
	missedNames    = enum[Missed]{kind: "missed", texts: []string{"default", "all", "once", "skip"}}
	insteadNames   = enum[Instead]{kind: "days.instead", texts: []string{"skip", "next", "previous"}}
	forDateNames   = enum[ForDate]{kind: "for_date", texts: []string{"same", "previous", "next"}}
	onLostNames    = enum[OnLost]{kind: "on_lost", texts: []string{"retry", "fail", "wait"}}
	deliveryNames  = enum[Delivery]{kind: "delivery", texts: []string{"default", "exclusive", "at_least_once"}}
	targetsNames   = enum[Targets]{kind: "targets", texts: []string{"one", "all"}}
	compatNames    = enum[Compat]{kind: "compat", texts: []string{"default", "none", "dkron"}}
	joinNames      = enum[Join]{kind: "join", texts: []string{"all", "any"}}
	needOnNames    = enum[NeedOn]{kind: "needs.on", texts: []string{"success", "failure", "lost", "always"}}
	retryOnNames   = enum[RetryOn]{kind: "retry.on", texts: []string{"any", "failure", "lost"}}
	retryNodeNames = enum[RetryNode]{kind: "retry.node", texts: []string{"any", "same", "different"}}
	notifyOnNames  = enum[NotifyOn]{kind: "notify.on", texts: []string{"default", "always", "failure", "never"}}
	notifyEndNames = enum[NotifyEnds]{kind: "notify.after", texts: []string{"none", "failure", "all"}}
	causeNames     = enum[CauseKind]{kind: "cause", texts: []string{"scheduled", "catch_up", "manual", "chain", "backfill", "boot", "booking", "repair", "ping"}}
	paramTypeNames = enum[ParamType]{kind: "params.type", texts: []string{"text", "number", "boolean", "date"}}
	outcomeNames   = enum[Outcome]{kind: "outcome", texts: []string{"none", "succeeded", "failed", "lost", "cancelled", "skipped"}}
	stateNames     = enum[State]{kind: "state", texts: []string{"queued", "running", "backoff", "cancelling", "closed"}}
)

// text shows out-of-range values instead of failing.
func (v *enum[W]) text(w W) string {
	if v.check(w) != nil {
		return fmt.Sprintf("%s(%d)", v.kind, uint8(w))
	}
	return v.texts[w]
}

func (v *enum[W]) marshal(w W) ([]byte, error) {
	if err := v.check(w); err != nil {
		return nil, err
	}
	return []byte(v.texts[w]), nil
}

// unmarshal leaves *w unchanged on error. The empty text is the zero value, for a field that
// was not given.
func (v *enum[W]) unmarshal(w *W, text []byte) error {
	if len(text) == 0 {
		*w = 0
		return nil
	}
	for i, t := range v.texts {
		if t == string(text) {
			*w = W(i)
			return nil
		}
	}
	if alias, ok := v.aliases[string(text)]; ok {
		*w = alias
		return nil
	}
	return Invalidf("%s %s: expected %s", v.kind, quoted(string(text)), orList(v.texts))
}

// check rejects a value without a name.
func (v *enum[W]) check(w W) error {
	if int(w) < len(v.texts) {
		return nil
	}
	return Invalidf("%s %d: expected %s", v.kind, uint8(w), orList(v.texts))
}

// orList formats one or more alternatives: "a, b or c".
func orList(names []string) string {
	last := len(names) - 1
	if last == 0 {
		return names[0]
	}
	return strings.Join(names[:last], ", ") + " or " + names[last]
}

func (w Overlap) String() string                { return overlapNames.text(w) }
func (w Overlap) MarshalText() ([]byte, error)  { return overlapNames.marshal(w) }
func (w *Overlap) UnmarshalText(b []byte) error { return overlapNames.unmarshal(w, b) }

func (w QueueKeep) String() string                { return queueKeepNames.text(w) }
func (w QueueKeep) MarshalText() ([]byte, error)  { return queueKeepNames.marshal(w) }
func (w *QueueKeep) UnmarshalText(b []byte) error { return queueKeepNames.unmarshal(w, b) }

func (w Misfire) String() string                { return misfireNames.text(w) }
func (w Misfire) MarshalText() ([]byte, error)  { return misfireNames.marshal(w) }
func (w *Misfire) UnmarshalText(b []byte) error { return misfireNames.unmarshal(w, b) }

func (w Missed) String() string                { return missedNames.text(w) }
func (w Missed) MarshalText() ([]byte, error)  { return missedNames.marshal(w) }
func (w *Missed) UnmarshalText(b []byte) error { return missedNames.unmarshal(w, b) }

func (w Instead) String() string                { return insteadNames.text(w) }
func (w Instead) MarshalText() ([]byte, error)  { return insteadNames.marshal(w) }
func (w *Instead) UnmarshalText(b []byte) error { return insteadNames.unmarshal(w, b) }

func (w ForDate) String() string                { return forDateNames.text(w) }
func (w ForDate) MarshalText() ([]byte, error)  { return forDateNames.marshal(w) }
func (w *ForDate) UnmarshalText(b []byte) error { return forDateNames.unmarshal(w, b) }

func (w OnLost) String() string                { return onLostNames.text(w) }
func (w OnLost) MarshalText() ([]byte, error)  { return onLostNames.marshal(w) }
func (w *OnLost) UnmarshalText(b []byte) error { return onLostNames.unmarshal(w, b) }

func (w Delivery) String() string                { return deliveryNames.text(w) }
func (w Delivery) MarshalText() ([]byte, error)  { return deliveryNames.marshal(w) }
func (w *Delivery) UnmarshalText(b []byte) error { return deliveryNames.unmarshal(w, b) }

func (w Targets) String() string                { return targetsNames.text(w) }
func (w Targets) MarshalText() ([]byte, error)  { return targetsNames.marshal(w) }
func (w *Targets) UnmarshalText(b []byte) error { return targetsNames.unmarshal(w, b) }

func (w Compat) String() string                { return compatNames.text(w) }
func (w Compat) MarshalText() ([]byte, error)  { return compatNames.marshal(w) }
func (w *Compat) UnmarshalText(b []byte) error { return compatNames.unmarshal(w, b) }

func (w Join) String() string                { return joinNames.text(w) }
func (w Join) MarshalText() ([]byte, error)  { return joinNames.marshal(w) }
func (w *Join) UnmarshalText(b []byte) error { return joinNames.unmarshal(w, b) }

func (w NeedOn) String() string                { return needOnNames.text(w) }
func (w NeedOn) MarshalText() ([]byte, error)  { return needOnNames.marshal(w) }
func (w *NeedOn) UnmarshalText(b []byte) error { return needOnNames.unmarshal(w, b) }

func (w RetryOn) String() string                { return retryOnNames.text(w) }
func (w RetryOn) MarshalText() ([]byte, error)  { return retryOnNames.marshal(w) }
func (w *RetryOn) UnmarshalText(b []byte) error { return retryOnNames.unmarshal(w, b) }

func (w RetryNode) String() string                { return retryNodeNames.text(w) }
func (w RetryNode) MarshalText() ([]byte, error)  { return retryNodeNames.marshal(w) }
func (w *RetryNode) UnmarshalText(b []byte) error { return retryNodeNames.unmarshal(w, b) }

func (w NotifyOn) String() string                { return notifyOnNames.text(w) }
func (w NotifyOn) MarshalText() ([]byte, error)  { return notifyOnNames.marshal(w) }
func (w *NotifyOn) UnmarshalText(b []byte) error { return notifyOnNames.unmarshal(w, b) }

func (w NotifyEnds) String() string                { return notifyEndNames.text(w) }
func (w NotifyEnds) MarshalText() ([]byte, error)  { return notifyEndNames.marshal(w) }
func (w *NotifyEnds) UnmarshalText(b []byte) error { return notifyEndNames.unmarshal(w, b) }

func (w CauseKind) String() string                { return causeNames.text(w) }
func (w CauseKind) MarshalText() ([]byte, error)  { return causeNames.marshal(w) }
func (w *CauseKind) UnmarshalText(b []byte) error { return causeNames.unmarshal(w, b) }

func (w ParamType) String() string                { return paramTypeNames.text(w) }
func (w ParamType) MarshalText() ([]byte, error)  { return paramTypeNames.marshal(w) }
func (w *ParamType) UnmarshalText(b []byte) error { return paramTypeNames.unmarshal(w, b) }

func (w Outcome) String() string                { return outcomeNames.text(w) }
func (w Outcome) MarshalText() ([]byte, error)  { return outcomeNames.marshal(w) }
func (w *Outcome) UnmarshalText(b []byte) error { return outcomeNames.unmarshal(w, b) }

func (w State) String() string                { return stateNames.text(w) }
func (w State) MarshalText() ([]byte, error)  { return stateNames.marshal(w) }
func (w *State) UnmarshalText(b []byte) error { return stateNames.unmarshal(w, b) }

// NoTime is the shortest duration. In fields where zero means the default, it stands for an
// explicit 0: a KillGrace of NoTime kills immediately.
const NoTime time.Duration = 1

// ParseDuration parses a duration such as 90s, 1h30m, 5 min, 1.5 hours, 2d or PT5M. A day has
// 24 hours. Months and years are rejected because their length varies, and so is 3M, which may
// mean months or minutes. The error says what would be accepted.
func ParseDuration(text string) (time.Duration, error) {
	l, ok := readLength(strings.TrimSpace(text))
	if !ok || l.months {
		return 0, Invalidf("%s: expected a duration such as 90s, 10m, 1h30m or 2d", quoted(text))
	}
	if l.capitalM {
		return 0, Invalidf("%s: M may mean minutes or months; use m for minutes, or days such as 30d", quoted(text))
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
