package recording

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const canary = "canary"

// TestAMaskedRecordingShowsOnlyListedFields puts a text into each field of each type that a recording can have.
func TestAMaskedRecordingShowsOnlyListedFields(t *testing.T) {
	mask, byType := NewMask([]byte("key")), map[string][]string{}
	note := func(in, field string, masked []byte) {
		switch {
		case bytes.Contains(masked, []byte(canary+"value")):
			byType[in] = append(byType[in], field)
		case bytes.Contains(masked, []byte(canary+"key")):
			byType[in] = append(byType[in], field+"(keys)")
		}
	}
	messages := (*orrerypb.Entry)(nil).ProtoReflect().Descriptor().ParentFile().Messages()
	for i := range messages.Len() {
		kind, _ := protoregistry.GlobalTypes.FindMessageByName(messages.Get(i).FullName())
		for j := range kind.Descriptor().Fields().Len() {
			field, m := kind.Descriptor().Fields().Get(j), kind.New()
			fillProto(m, field)
			b, _ := proto.Marshal(m.Interface())
			mask.message(b, kind.Descriptor())
			note(string(kind.Descriptor().Name()), string(field.Name()), b)
		}
	}
	for at, s := range kinds().layout.Types {
		for _, f := range s.Fields {
			v := reflect.New(s.goType).Elem()
			if !fill(reflect.NewAt(v.Field(f.at).Type(), unsafe.Pointer(v.Field(f.at).UnsafeAddr())).Elem(), canary+"value") {
				continue
			}
			w := writer{}
			w.value(v)
			(&reader{in: w.out, mask: mask}).value(at, reflect.Value{})
			note(regexp.MustCompile(`\[.*`).ReplaceAllString(s.Name, ""), f.Name, w.out)
		}
	}
	var lines []string
	for in, fields := range byType {
		lines = append(lines, in+": "+strings.Join(fields, " ")+"\n")
	}
	slices.Sort(lines)
	got := strings.Join(lines, "")
	if want, _ := os.ReadFile("testdata/shown.txt"); got != string(want) {
		t.Errorf("if these fields may be shown, change testdata/shown.txt (-want +got):\n%s", cmp.Diff(string(want), got))
	}
}

// fillProto puts a text into a field, if it takes any.
func fillProto(m protoreflect.Message, field protoreflect.FieldDescriptor) {
	text := func(of protoreflect.FieldDescriptor) protoreflect.Value {
		switch of.Kind() {
		case protoreflect.StringKind:
			return protoreflect.ValueOfString(canary + "value")
		case protoreflect.BytesKind:
			return protoreflect.ValueOfBytes([]byte(canary + "value"))
		}
		return protoreflect.Value{}
	}
	switch {
	case field.IsMap() && field.MapKey().Kind() == protoreflect.StringKind:
		pairs, value := m.Mutable(field).Map(), text(field.MapValue())
		if !value.IsValid() {
			value = pairs.NewValue()
		}
		pairs.Set(protoreflect.ValueOfString(canary+"key").MapKey(), value)
	case !text(field).IsValid():
	case field.IsList():
		m.Mutable(field).List().Append(text(field))
	default:
		m.Set(field, text(field))
	}
}

// fill puts a text into a value, and reports whether it takes any. A struct has its own turn.
func fill(v reflect.Value, text string) bool {
	switch t := v.Type(); {
	case t.Kind() == reflect.String:
		v.SetString(text)
		return true
	case t == reflect.TypeFor[[]byte]():
		v.SetBytes([]byte(text))
		return true
	case t.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 1, 1))
		return fill(v.Index(0), text)
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		return fill(v.Elem(), text)
	case t.Kind() == reflect.Map:
		key, value := reflect.New(t.Key()).Elem(), reflect.New(t.Elem()).Elem()
		hasKey, hasValue := fill(key, canary+"key"), fill(value, text)
		if !hasValue {
			value.SetZero()
		}
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(key, value)
		return hasKey || hasValue
	}
	return false
}

func TestSubstitutesKeepWhatDecisionsNeed(t *testing.T) {
	substitute := func(key, text string) string {
		b := []byte(text)
		NewMask([]byte(key)).substitute(b)
		return string(b)
	}
	seen := map[string]bool{}
	for n := range 2000 {
		got := substitute("key", strconv.Itoa(n))
		if _, err := strconv.Atoi(got); err != nil || seen[got] || !json.Valid([]byte(got)) {
			t.Fatalf("%d becomes %s, which is no number, or stands for another too", n, got)
		}
		seen[got] = true
	}
	acme := substitute("key", "acme")
	if acme == "acme" || acme == substitute("other key", "acme") {
		t.Errorf("acme becomes %s, whatever the key", acme)
	}
	if got, want := substitute("key", `["acme", true, "a\nacme"]`), fmt.Sprintf(`["%s", true, "%s\n%[1]s"]`, acme, substitute("key", "a")); got != want {
		t.Errorf("a list becomes %s, want %s", got, want)
	}
	date := substitute("key", "1984-02-29")
	if _, err := time.Parse(time.DateOnly, date); err != nil || date == "1984-02-29" {
		t.Errorf("a date becomes %s", date)
	}
}
