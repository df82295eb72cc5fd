package orrery

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// vocabulary holds the names of an enumeration, in the order of its values. The API, the
// command line, the log and traces all use these names; the numbers are internal.
type vocabulary[W ~uint8] struct {
	kind  string       // as in job definitions
	texts []string     // by value
	also  map[string]W // aliases, accepted but never written
}

var (
	overlapWords   = vocabulary[Overlap]{kind: "overlap", texts: []string{"allow", "skip", "queue", "replace"}, also: map[string]Overlap{"forbid": OverlapSkip}}
	queueKeepWords = vocabulary[QueueKeep]{kind: "queue_keep", texts: []string{"first", "latest"}}
	misfireWords   = vocabulary[Misfire]{kind: "misfire", texts: []string{"once", "skip", "all"}}
	onLostWords    = vocabulary[OnLost]{kind: "on_lost", texts: []string{"retry", "fail", "wait"}}
	deliveryWords  = vocabulary[Delivery]{kind: "delivery", texts: []string{"default", "exclusive", "at_least_once"}}
	targetsWords   = vocabulary[Targets]{kind: "targets", texts: []string{"one", "all"}}
	compatWords    = vocabulary[Compat]{kind: "compat", texts: []string{"default", "none", "dkron"}}
	joinWords      = vocabulary[Join]{kind: "join", texts: []string{"all", "any"}}
	needOnWords    = vocabulary[NeedOn]{kind: "needs.on", texts: []string{"success", "failure", "lost", "always"}}
	retryOnWords   = vocabulary[RetryOn]{kind: "retry.on", texts: []string{"any", "failure", "lost"}}
	retryNodeWords = vocabulary[RetryNode]{kind: "retry.node", texts: []string{"any", "same", "different"}}
	notifyOnWords  = vocabulary[NotifyOn]{kind: "notify.on", texts: []string{"default", "always", "failure", "never"}}
	notifyEndWords = vocabulary[NotifyEnds]{kind: "notify.after", texts: []string{"none", "failure", "all"}}
	causeWords     = vocabulary[CauseKind]{kind: "cause", texts: []string{"scheduled", "catch_up", "manual", "chain", "backfill", "boot"}}
	outcomeWords   = vocabulary[Outcome]{kind: "outcome", texts: []string{"none", "succeeded", "failed", "lost", "cancelled", "skipped"}}
	stateWords     = vocabulary[State]{kind: "state", texts: []string{"queued", "running", "backoff", "cancelling", "closed"}}
)

// text shows out-of-range values instead of failing.
func (v *vocabulary[W]) text(w W) string {
	if v.check(w) != nil {
		return fmt.Sprintf("%s(%d)", v.kind, uint8(w))
	}
	return v.texts[w]
}

func (v *vocabulary[W]) marshal(w W) ([]byte, error) {
	if err := v.check(w); err != nil {
		return nil, err
	}
	return []byte(v.texts[w]), nil
}

// unmarshal leaves *w unchanged on error. The empty text is the zero value, for a field that
// was not given.
func (v *vocabulary[W]) unmarshal(w *W, text []byte) error {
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
	if also, ok := v.also[string(text)]; ok {
		*w = also
		return nil
	}
	return Invalidf("%s %s: expected %s", v.kind, quoted(string(text)), v.list())
}

// check rejects a value without a name.
func (v *vocabulary[W]) check(w W) error {
	if int(w) < len(v.texts) {
		return nil
	}
	return Invalidf("%s %d: expected %s", v.kind, uint8(w), v.list())
}

func (v *vocabulary[W]) list() string {
	last := len(v.texts) - 1
	return strings.Join(v.texts[:last], ", ") + " or " + v.texts[last]
}

func (w Overlap) String() string                { return overlapWords.text(w) }
func (w Overlap) MarshalText() ([]byte, error)  { return overlapWords.marshal(w) }
func (w *Overlap) UnmarshalText(b []byte) error { return overlapWords.unmarshal(w, b) }

func (w QueueKeep) String() string                { return queueKeepWords.text(w) }
func (w QueueKeep) MarshalText() ([]byte, error)  { return queueKeepWords.marshal(w) }
func (w *QueueKeep) UnmarshalText(b []byte) error { return queueKeepWords.unmarshal(w, b) }

func (w Misfire) String() string                { return misfireWords.text(w) }
func (w Misfire) MarshalText() ([]byte, error)  { return misfireWords.marshal(w) }
func (w *Misfire) UnmarshalText(b []byte) error { return misfireWords.unmarshal(w, b) }

func (w OnLost) String() string                { return onLostWords.text(w) }
func (w OnLost) MarshalText() ([]byte, error)  { return onLostWords.marshal(w) }
func (w *OnLost) UnmarshalText(b []byte) error { return onLostWords.unmarshal(w, b) }

func (w Delivery) String() string                { return deliveryWords.text(w) }
func (w Delivery) MarshalText() ([]byte, error)  { return deliveryWords.marshal(w) }
func (w *Delivery) UnmarshalText(b []byte) error { return deliveryWords.unmarshal(w, b) }

func (w Targets) String() string                { return targetsWords.text(w) }
func (w Targets) MarshalText() ([]byte, error)  { return targetsWords.marshal(w) }
func (w *Targets) UnmarshalText(b []byte) error { return targetsWords.unmarshal(w, b) }

func (w Compat) String() string                { return compatWords.text(w) }
func (w Compat) MarshalText() ([]byte, error)  { return compatWords.marshal(w) }
func (w *Compat) UnmarshalText(b []byte) error { return compatWords.unmarshal(w, b) }

func (w Join) String() string                { return joinWords.text(w) }
func (w Join) MarshalText() ([]byte, error)  { return joinWords.marshal(w) }
func (w *Join) UnmarshalText(b []byte) error { return joinWords.unmarshal(w, b) }

func (w NeedOn) String() string                { return needOnWords.text(w) }
func (w NeedOn) MarshalText() ([]byte, error)  { return needOnWords.marshal(w) }
func (w *NeedOn) UnmarshalText(b []byte) error { return needOnWords.unmarshal(w, b) }

func (w RetryOn) String() string                { return retryOnWords.text(w) }
func (w RetryOn) MarshalText() ([]byte, error)  { return retryOnWords.marshal(w) }
func (w *RetryOn) UnmarshalText(b []byte) error { return retryOnWords.unmarshal(w, b) }

func (w RetryNode) String() string                { return retryNodeWords.text(w) }
func (w RetryNode) MarshalText() ([]byte, error)  { return retryNodeWords.marshal(w) }
func (w *RetryNode) UnmarshalText(b []byte) error { return retryNodeWords.unmarshal(w, b) }

func (w NotifyOn) String() string                { return notifyOnWords.text(w) }
func (w NotifyOn) MarshalText() ([]byte, error)  { return notifyOnWords.marshal(w) }
func (w *NotifyOn) UnmarshalText(b []byte) error { return notifyOnWords.unmarshal(w, b) }

func (w NotifyEnds) String() string                { return notifyEndWords.text(w) }
func (w NotifyEnds) MarshalText() ([]byte, error)  { return notifyEndWords.marshal(w) }
func (w *NotifyEnds) UnmarshalText(b []byte) error { return notifyEndWords.unmarshal(w, b) }

func (w CauseKind) String() string                { return causeWords.text(w) }
func (w CauseKind) MarshalText() ([]byte, error)  { return causeWords.marshal(w) }
func (w *CauseKind) UnmarshalText(b []byte) error { return causeWords.unmarshal(w, b) }

func (w Outcome) String() string                { return outcomeWords.text(w) }
func (w Outcome) MarshalText() ([]byte, error)  { return outcomeWords.marshal(w) }
func (w *Outcome) UnmarshalText(b []byte) error { return outcomeWords.unmarshal(w, b) }

func (w State) String() string                { return stateWords.text(w) }
func (w State) MarshalText() ([]byte, error)  { return stateWords.marshal(w) }
func (w *State) UnmarshalText(b []byte) error { return stateWords.unmarshal(w, b) }

// NoTime is the shortest duration. In fields whose zero value means a default, it stands for a 0 that was
// written: a KillGrace of NoTime kills at once.
const NoTime time.Duration = 1

// ParseDuration parses a length of time as people write it: 90s, 1h30m, 5 min, 1.5 hours, 2d and
// PT5M. A day has 24 hours. Months and years are refused, as they are not equally long, and so
// is 3M, which may be either months or minutes. The error says what would be accepted.
func ParseDuration(text string) (time.Duration, error) {
	l, ok := readLength(strings.TrimSpace(text))
	if !ok || l.months {
		return 0, Invalidf("%s: expected a duration such as 90s, 10m, 1h30m or 2d", quoted(text))
	}
	if l.capitalM {
		return 0, Invalidf("%s: M may mean minutes or months: expected m for minutes, or days such as 30d", quoted(text))
	}
	return l.elapsed, nil
}

// length is a length of time as people write it.
type length struct {
	elapsed time.Duration // a day has 24 hours, a month 30 days, a year 365
	days    bool          // given in days, weeks or longer units
	months  bool          // given in months or years

	capitalM bool // its only unit is an M, read as minutes
}

// lengthUnits are the units of a length without the plural s: the unit in Go's durations, and
// how many of them.
var lengthUnits = map[string]struct {
	unit string
	many int64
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

// readLength parses a length of time: 1h30m, 2w, PT90M, 1 hour 30 minutes.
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
	if !known || err != nil || int64(one) > (math.MaxInt64-int64(l.elapsed))/u.many {
		return false
	}
	l.elapsed += one * time.Duration(u.many)
	l.days = l.days || u.many > 1
	l.months = l.months || u.many >= 30*24
	return true
}

// cutAll splits a text after its leading bytes that are in a set.
func cutAll(text, set string) (before, after string) {
	after = strings.TrimLeft(text, set)
	return text[:len(text)-len(after)], after
}
