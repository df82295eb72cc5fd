package yaml

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// Decode stores a value in the variable that into points to, using the field names of encoding/json. Unknown
// fields are an error, unless they start with x-. A null string is "", but a map of strings keeps it as written.
// The error is of type [*text.Error].
func (v *Value) Decode(into any) error {
	var d decoder
	return d.decode(v, reflect.ValueOf(into).Elem(), "")
}

// Ordered is a map type that keeps the order of its keys. It is decoded as any other map, and then gets that order.
type Ordered interface{ SetOrder(names []string) }

// Report lists everything that is wrong in a value, in the order of the text.
type Report struct {
	Errors  []error // values that could not be decoded; of type [*text.Error]
	Unknown []UnknownField
}

// maxReported limits each list of a report.
const maxReported = 100

// UnknownField is a name that its struct does not have.
type UnknownField struct {
	text.Position
	Name       string
	Path       string // includes Name, such as needs[0].when
	Suggestion string // a similar known name, or ""
}

// Err returns the field as a [*text.Error].
func (f UnknownField) Err() error {
	message := fmt.Sprintf("unknown field %q", f.Name)
	if f.Suggestion != "" {
		message += ": did you mean " + f.Suggestion + "?"
	}
	return &text.Error{Position: f.Position, Text: message}
}

// DecodeAll is like Decode, but continues after errors and decodes what it can.
func (v *Value) DecodeAll(into any) Report { return decodeAll(v, into, "", false) }

// DecodeJSON is like DecodeAll with the rules of encoding/json: "3" is not a number, 3 is not a string, a field
// may be repeated and the prefix x- has no meaning. path is that of v within its document, for messages.
func (v *Value) DecodeJSON(into any, path string) Report { return decodeAll(v, into, path, true) }

func decodeAll(v *Value, into any, path string, strict bool) Report {
	d := decoder{all: true, strict: strict}
	_ = d.record(d.decode(v, reflect.ValueOf(into).Elem(), path)) // always nil with all
	return d.Report
}

type decoder struct {
	all    bool // continue after errors
	strict bool // follow the rules of encoding/json
	Report
}

// record adds err to the report if decoding continues after errors. Otherwise it returns err.
func (d *decoder) record(err error) error {
	if err == nil || !d.all {
		return err
	}
	if len(d.Errors) < maxReported {
		d.Errors = append(d.Errors, err)
	}
	return nil
}

// errorAt returns an error about the value at path.
func (v *Value) errorAt(path, format string, args ...any) error {
	if path == "" {
		return v.errorf(format, args...)
	}
	return &text.Error{Position: v.Position, Path: path, Text: path + ": " + fmt.Sprintf(format, args...)}
}

func (d *decoder) decode(v *Value, into reflect.Value, path string) error {
	if v.None() {
		return nil
	}
	if into.Kind() == reflect.Pointer {
		into.Set(reflect.New(into.Type().Elem()))
		return d.decode(v, into.Elem(), path)
	}
	if _, ok := into.Addr().Interface().(Ordered); ok {
		return d.decodeOrdered(v, into, path)
	}
	if d.strict &&
		!((into.Kind() == reflect.Struct && v.Kind == Map) || (into.Kind() == reflect.Slice && v.Kind == List)) {
		return v.unmarshalJSON(into, path)
	}
	switch own := into.Addr().Interface().(type) {
	case encoding.TextUnmarshaler:
		if v.Kind == Scalar {
			return v.locate(path, own.UnmarshalText([]byte(v.Text)))
		}
		if !d.strict {
			return v.errorAt(path, "%s: expected a single string", v.kind())
		}
		return v.unmarshalJSON(into, path)
	case json.Unmarshaler:
		return v.unmarshalJSON(into, path)
	}
	switch into.Kind() {
	case reflect.Struct:
		return d.decodeFields(v, into, path)
	case reflect.Map:
		return d.decodeMap(v, into, path)
	case reflect.Slice:
		return d.decodeList(v, into, path)
	case reflect.String:
		if v.Kind != Scalar {
			return v.errorAt(
				path,
				"%s: expected a string; quotes are needed if it starts with [ or { or contains a colon and a space",
				v.kind(),
			)
		}
		into.SetString(v.Text)
		return nil
	}
	if v.Kind != Scalar {
		return v.errorAt(path, "%s: expected %s", v.kind(), expected(into.Kind()))
	}
	return v.decodeScalar(into, path)
}

// unmarshalJSON decodes a value with package json.
func (v *Value) unmarshalJSON(into reflect.Value, path string) error {
	data, _ := json.Marshal(v.json()) // always succeeds
	err := json.Unmarshal(data, into.Addr().Interface())
	if mismatch := (*json.UnmarshalTypeError)(nil); errors.As(err, &mismatch) {
		return v.errorAt(path, "found a JSON %s: expected %s", mismatch.Value, expectedJSON(mismatch.Type.Kind()))
	}
	return v.locate(path, err)
}

// decodeScalar decodes a boolean or a number.
func (v *Value) decodeScalar(into reflect.Value, path string) error {
	ok := false
	switch kind := into.Kind(); {
	case kind == reflect.Bool:
		var on bool
		on, ok = Bool(v.Text)
		into.SetBool(on)
	case into.CanInt():
		var n int64
		n, ok = Int(v.Text)
		ok = ok && !into.OverflowInt(n)
		into.SetInt(n)
	case into.CanUint():
		var n int64
		n, ok = Int(v.Text)
		ok = ok && n >= 0 && !into.OverflowUint(uint64(n))
		into.SetUint(uint64(n))
	case into.CanFloat():
		var f float64
		f, ok = Float(v.Text)
		into.SetFloat(f)
	}
	if ok {
		return nil
	}
	what := expected(into.Kind())
	if _, decimal := Int(strings.TrimLeft(v.Text, "0")); decimal && v.Text[0] == '0' {
		what += " without a leading zero"
	}
	return v.errorAt(path, "%q: expected %s", v.Text, what)
}

func (d *decoder) decodeFields(v *Value, into reflect.Value, path string) error {
	if v.Kind != Map {
		return v.errorAt(path, "%s: expected fields such as %s: value", v.kind(), cmp.Or(fieldNames(into.Type())...))
	}
	names := fieldNames(into.Type())
	given := make([]bool, len(names))
	for name, value := range v.Pairs() {
		i := slices.IndexFunc(names, func(n string) bool { return n != "" && strings.EqualFold(n, name.Text) })
		if i < 0 && ((strings.HasPrefix(name.Text, "x-") && !d.strict) || len(d.Unknown) == maxReported) {
			continue
		}
		if i < 0 {
			field := UnknownField{name.Position, name.Text, joinPath(path, name.Text), check.Nearest(name.Text, names)}
			if !d.all {
				return field.Err()
			}
			d.Unknown = append(d.Unknown, field)
			continue
		}
		if given[i] && !d.strict {
			return &text.Error{Position: name.Position, Path: names[i], Text: names[i] + " is set twice"}
		}
		given[i] = true
		if err := d.record(d.decode(value, into.Field(i), joinPath(path, names[i]))); err != nil {
			return err
		}
	}
	return nil
}

// fieldNames returns the JSON names of a struct's fields, or "" for fields without one.
func fieldNames(t reflect.Type) []string {
	names := make([]string, t.NumField())
	for i := range names {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		if name != "-" && t.Field(i).IsExported() {
			names[i] = name
		}
	}
	return names
}

func (d *decoder) decodeMap(v *Value, into reflect.Value, path string) error {
	if v.Kind != Map {
		return v.errorAt(path, "%s: expected fields such as name: value", v.kind())
	}
	into.Set(reflect.MakeMapWithSize(into.Type(), v.Len()))
	for name, value := range v.Pairs() {
		item := reflect.New(into.Type().Elem()).Elem()
		if item.Kind() == reflect.String && value.Kind == Scalar {
			item.SetString(value.Text)
		} else if err := d.record(d.decode(value, item, joinPath(path, name.Text))); err != nil {
			return err
		}
		into.SetMapIndex(reflect.ValueOf(name.Text).Convert(into.Type().Key()), item)
	}
	return nil
}

func (d *decoder) decodeOrdered(v *Value, into reflect.Value, path string) (err error) {
	if d.strict {
		err = v.unmarshalJSON(into, path)
	} else {
		err = d.decodeMap(v, into, path)
	}
	if err == nil {
		into.Interface().(Ordered).SetOrder(v.Names())
	}
	return err
}

func (d *decoder) decodeList(v *Value, into reflect.Value, path string) error {
	if v.Kind != List {
		return v.errorAt(path, "%s: expected a list", v.kind())
	}
	into.Set(reflect.MakeSlice(into.Type(), v.Len(), v.Len()))
	for i, item := range v.Items() {
		if err := d.record(d.decode(item, into.Index(i), fmt.Sprintf("%s[%d]", path, i))); err != nil {
			return err
		}
	}
	return nil
}

func joinPath(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// locate adds a position to the error of an Unmarshaler.
func (v *Value) locate(path string, err error) error {
	var located *text.Error
	if err == nil || errors.As(err, &located) {
		return err
	}
	return v.errorAt(path, "%v", err)
}

// kind describes the value for an error.
func (v *Value) kind() string {
	switch v.Kind {
	case List:
		return "a list"
	case Map:
		return "a map"
	}
	return strconv.Quote(v.Text)
}

func expected(kind reflect.Kind) string {
	switch kind {
	case reflect.Bool:
		return "true or false"
	case reflect.Float32, reflect.Float64:
		return "a number such as 1.5"
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return "a whole number from 0"
	}
	return "a whole number"
}

func expectedJSON(kind reflect.Kind) string {
	switch kind {
	case reflect.String:
		return "a string in quotes"
	case reflect.Map:
		return "an object of strings"
	case reflect.Struct:
		return "an object"
	case reflect.Slice:
		return "a list"
	case reflect.Float32, reflect.Float64:
		return "a number"
	}
	return expected(kind)
}

// Bool parses a boolean in any common spelling.
func Bool(word string) (on, ok bool) {
	on, err := option.ParseSwitch(word)
	return on, err == nil
}

// Int parses an integer: 1000, 1_000, 1e3, 0x3e8, 0o1750. A leading zero, which means octal in YAML 1.1
// only, is accepted if both versions agree on the value.
func Int(word string) (int64, bool) {
	word = strings.ReplaceAll(word, "_", "")
	digits := strings.TrimLeft(word, "+-")
	if len(digits) > 1 && digits[0] == '0' && strings.Trim(digits, "0123456789") == "" {
		octal, err := strconv.ParseInt(word, 8, 64)
		n, _ := strconv.ParseInt(word, 10, 64)
		return n, n == octal || err != nil
	}
	if n, err := strconv.ParseInt(word, 0, 64); err == nil {
		return n, true
	}
	f, ok := Float(word)
	return int64(f), ok && f == math.Trunc(f) && math.Abs(f) < 1<<53
}

// Float parses a finite number.
func Float(word string) (float64, bool) {
	f, err := strconv.ParseFloat(strings.ReplaceAll(word, "_", ""), 64)
	return f, err == nil && !math.IsInf(f, 0) && !math.IsNaN(f)
}

// json converts the value for [json.Marshal]. Numbers and literals that are valid JSON keep their spelling; all
// other scalars become strings.
func (v *Value) json() any {
	switch {
	case v.Kind == List:
		all := make([]any, len(v.items))
		for i, item := range v.Items() {
			all[i] = item.json()
		}
		return all
	case v.Kind == Map:
		all := map[string]any{}
		for name, value := range v.Pairs() {
			all[name.Text] = value.json()
		}
		return all
	case v.None():
		return nil
	case !v.Quoted && v.Text[0] != '"' && json.Valid([]byte(v.Text)):
		return json.RawMessage(v.Text)
	}
	return v.Text
}
