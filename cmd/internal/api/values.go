package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text/yaml"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// Time is an optional instant: null and "" are zero. It is encoded in RFC 3339 format in UTC, and decoded from any
// of zonedLayouts or localLayouts. A time without an offset needs a time zone: see [Time.In].
type Time struct{ time.Time }

// zonedLayouts are RFC 3339 and its common variants: with a space instead of T, without a colon in the offset, or
// without seconds.
var zonedLayouts = []string{
	time.RFC3339Nano, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04Z07:00",
	"2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 Z07:00", "2006-01-02 15:04:05Z0700", "2006-01-02 15:04:05 Z0700",
}

// localLayouts are the layouts without an offset. The first is used for encoding.
var localLayouts = []string{
	"2006-01-02T15:04:05.999999999", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04", time.DateOnly,
}

// unzoned marks a time without an offset. Unless [Time.In] is used, it counts as UTC.
var unzoned = time.FixedZone("by the clock", 0)

// In returns the instant, interpreting a time without an offset in zone.
func (t Time) In(zone *time.Location) time.Time {
	if t.Location() != unzoned {
		return t.Time
	}
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), zone).UTC()
}

func (t Time) MarshalJSON() ([]byte, error) {
	if t.IsZero() {
		return []byte("null"), nil
	}
	text, err := t.MarshalText()
	return append(append([]byte{'"'}, text...), '"'), err
}

func (t Time) MarshalText() ([]byte, error) {
	switch {
	case t.IsZero():
		return nil, nil
	case t.Location() == unzoned:
		return t.AppendFormat(nil, localLayouts[0]), nil
	}
	return t.Time.MarshalText()
}

// UnmarshalJSON reads null as the zero time.
func (t *Time) UnmarshalJSON(data []byte) error {
	var text *string
	if err := json.Unmarshal(data, &text); err != nil {
		return check.Invalidf("%s: expected a time such as 2027-01-31T08:00:00Z, or null", excerpt(data))
	}
	if text == nil {
		*t = Time{}
		return nil
	}
	return t.UnmarshalText([]byte(*text))
}

func (t *Time) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*t = Time{}
		return nil
	}
	for _, layout := range zonedLayouts {
		if read, err := time.Parse(layout, string(text)); err == nil {
			t.Time = read.UTC()
			return nil
		}
	}
	for _, layout := range localLayouts {
		if read, err := time.ParseInLocation(layout, string(text), unzoned); err == nil {
			t.Time = read
			return nil
		}
	}
	return check.Invalidf("%q: expected a time such as 2027-01-31T08:00:00Z or 2027-01-31T08:00", text)
}

// Schema describes the type in OpenAPI.
func (Time) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, Nullable: true, Examples: []any{"2027-01-31T08:00:00Z"}}
}

// Duration is encoded in Go's format, such as 1h30m, and decoded by [schedule.ParseDuration]. "" is 0.
type Duration time.Duration

func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

func (d *Duration) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		*d = 0
		return nil
	}
	read, err := schedule.ParseDuration(string(text))
	if err != nil {
		return err
	}
	*d = Duration(read)
	return nil
}

// UnmarshalJSON explains how to write a duration if it gets a number.
func (d *Duration) UnmarshalJSON(data []byte) error {
	var text string
	if err := json.Unmarshal(data, &text); err != nil {
		return check.Invalidf("%s: expected a duration in quotes, such as \"90s\", \"10m\" or \"1h30m\"",
			excerpt(data))
	}
	return d.UnmarshalText([]byte(text))
}

func (Duration) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, Description: "a duration", Examples: []any{"1h30m"}}
}

var _ huma.SchemaProvider = Duration(0)

// DurationOrDefault is a Duration whose zero value selects a default. An explicit 0 is [schedule.NoTime].
type DurationOrDefault time.Duration

func (d DurationOrDefault) MarshalText() ([]byte, error) {
	if d == DurationOrDefault(schedule.NoTime) {
		d = 0
	}
	return Duration(d).MarshalText()
}

// MarshalJSON writes the zero value as null, since "0s" would be read as an explicit 0.
func (d DurationOrDefault) MarshalJSON() ([]byte, error) {
	if d == 0 {
		return []byte("null"), nil
	}
	text, err := d.MarshalText()
	return appendString(nil, string(text)), err
}

func (d *DurationOrDefault) UnmarshalText(text []byte) error {
	err := (*Duration)(d).UnmarshalText(text)
	d.markExplicitZero(len(text) > 0 && err == nil)
	return err
}

func (d *DurationOrDefault) UnmarshalJSON(data []byte) error {
	err := (*Duration)(d).UnmarshalJSON(data)
	d.markExplicitZero(err == nil && string(data) != `""` && string(data) != "null")
	return err
}

func (d *DurationOrDefault) markExplicitZero(isSet bool) {
	if isSet && *d == 0 {
		*d = DurationOrDefault(schedule.NoTime)
	}
}

func (DurationOrDefault) Schema(r huma.Registry) *huma.Schema { return Duration(0).Schema(r) }

// CountOrDefault is an integer whose zero value selects a default. For an explicit 0, see IsNone.
type CountOrDefault int

// explicitZero represents an explicit 0.
const explicitZero CountOrDefault = job.NoHistory

// IsNone reports whether n is an explicit 0.
func (n CountOrDefault) IsNone() bool { return n == explicitZero }

// MarshalJSON writes the zero value as null, since 0 would be read as an explicit 0.
func (n CountOrDefault) MarshalJSON() ([]byte, error) {
	switch n {
	case 0:
		return []byte("null"), nil
	case explicitZero:
		n = 0
	}
	return strconv.AppendInt(nil, int64(n), 10), nil
}

// UnmarshalText parses an integer in any spelling of YAML.
func (n *CountOrDefault) UnmarshalText(text []byte) error {
	read, ok := yaml.Int(string(text))
	if !ok || read <= int64(explicitZero) || read > math.MaxInt32 {
		return check.Invalidf("%q: expected a whole number", text)
	}
	*n = CountOrDefault(read)
	if read == 0 {
		*n = explicitZero
	}
	return nil
}

func (n *CountOrDefault) UnmarshalJSON(data []byte) error {
	if string(data) == "null" {
		return nil
	}
	var number json.Number
	if err := json.Unmarshal(data, &number); err != nil || data[0] == '"' {
		return check.Invalidf("%s: expected a whole number", excerpt(data))
	}
	return n.UnmarshalText(data)
}

func (CountOrDefault) Schema(huma.Registry) *huma.Schema {
	least := 0.0
	return &huma.Schema{Type: huma.TypeInteger, Format: "int64", Minimum: &least}
}

// excerpt truncates JSON for an error message.
func excerpt(data []byte) string {
	const most = 64
	if len(data) > most {
		return string(data[:most]) + "…"
	}
	return string(data)
}

// Words is a list of strings. One string is read as a list of one, and a pair as its key and value with a space between
// them, since users write both "2027-05-06 Ascension" and "2027-05-06: Ascension".
type Words []string

func (w *Words) UnmarshalJSON(data []byte) error {
	var value any
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	*w = nil
	ok := d.Decode(&value) == nil && value != ""
	if ok {
		ok = w.add(value)
	}
	if !ok {
		return check.Invalidf("%s: expected a string or a list of strings", excerpt(data))
	}
	return nil
}

func (w *Words) add(value any) (ok bool) {
	switch value := value.(type) {
	case nil:
	case []any:
		if *w == nil {
			*w = Words{} // see conversion.selection
		}
		return !slices.ContainsFunc(value, func(item any) bool { return !w.add(item) })
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			text, ok := value[key].(string)
			if !ok && value[key] != nil {
				return false
			}
			*w = append(*w, strings.TrimSpace(key+" "+text))
		}
	default:
		*w = append(*w, fmt.Sprint(value))
	}
	return true
}

// Options are the options of an executor or a processor. Numbers, booleans, lists and objects are converted
// to strings: see [option.TextOf].
type Options map[string]string

func (o *Options) UnmarshalJSON(data []byte) error {
	var plain map[string]string
	err := json.Unmarshal(data, &plain)
	if err == nil {
		*o = plain
		return nil
	}
	var values map[string]any
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if d.Decode(&values) != nil {
		return err // not an object
	}
	return o.convert(values)
}

func (o *Options) convert(values map[string]any) error {
	*o = make(Options, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		text, err := option.TextOf(name, values[name])
		if err != nil {
			return check.Invalidf("%s: %v", name, err)
		}
		_, isList := values[name].([]any)
		_, hasPod := values["pod"].(map[string]any)
		if isList && name == "command" && (values["image"] != nil || hasPod) && values["shell"] == nil {
			if operator, _ := option.NeedsShell(text); strings.HasSuffix(operator, "=") {
				// A container's first argument, such as if=/dev/zero, is no assignment.
				text = strings.Replace(text, "=", `\=`, 1)
			}
		}
		(*o)[name] = text
	}
	return nil
}

// Processors maps the names of output processors to their options.
type Processors map[string]map[string]string

func (p *Processors) UnmarshalJSON(data []byte) error {
	var all map[string]Options
	if err := json.Unmarshal(data, &all); err != nil || all == nil {
		return err
	}
	*p = make(Processors, len(all))
	for name, options := range all {
		(*p)[name] = options
	}
	return nil
}

// Scalar is a string that may also be written as a number or a boolean. It keeps its spelling.
type Scalar string

func (s *Scalar) UnmarshalJSON(data []byte) error {
	switch data[0] {
	case '[', '{':
		return check.Invalidf("%s: expected a string, a number or a boolean", excerpt(data))
	case '"', 'n':
		return json.Unmarshal(data, (*string)(s))
	}
	*s = Scalar(data)
	return nil
}

func (s *Scalar) UnmarshalText(text []byte) error {
	*s = Scalar(text)
	return nil
}
