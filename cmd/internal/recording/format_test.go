package recording

import (
	"encoding/json"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/orrery-scheduler/orrery/actors"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// other is the layout of a build whose StateHash has other fields in another order, and that has a message which this
// build lacks.
const other = `{"acts": ["", "a new thing: %s", "told: %k"], "actors": ["keeper", "store"], "kinds": [0, 5], "states": [], "types": [
	{"name": "actors.StateHash", "kind": 25, "fields": [
		{"name": "Gone", "type": 1}, {"name": "Restored", "type": 2}, {"name": "Hash", "type": 6}, {"name": "Index", "type": 4}]},
	{"name": "map[string]actors.Gone", "kind": 21, "key": 3, "elem": 5},
	{"name": "bool", "kind": 1}, {"name": "string", "kind": 24}, {"name": "uint32", "kind": 10},
	{"name": "actors.Gone", "kind": 25, "fields": [{"name": "Why", "type": 3}]},
	{"name": "[]uint64", "kind": 23, "elem": 4}
]}`

func TestAnotherLayoutIsReadByItsNames(t *testing.T) {
	l, err := layoutOf("of another build", []byte(other))
	if err != nil {
		t.Fatal(err)
	}
	w := writer{}
	w.number(1)
	w.value(reflect.ValueOf(map[string]struct{ Why string }{"a": {"b"}}))
	w.value(reflect.ValueOf(true))
	w.value(reflect.ValueOf([]uint64{1, 2})) // a number in this build
	w.value(reflect.ValueOf(uint32(7)))
	w.number(2)
	w.value(reflect.ValueOf("why"))
	r := reader{in: w.out, layout: l}
	if msg, name := r.message(); name != "StateHash" || msg != (actors.StateHash{Index: 7, Restored: true}) {
		t.Errorf("%s %+v", name, msg)
	}
	if msg, name := r.message(); name != "Gone" || msg != nil || len(r.in) > 0 {
		t.Errorf("%s %+v, and %d bytes are left", name, msg, len(r.in))
	}
	got := decodeActs(l, []byte{1, 1, 'x', 2, 1})
	want := []decodedAct{
		{text: "a new thing: x", texts: []string{"x"}},
		{act: actEmit, text: "emit StateHash", kind: "StateHash"},
	}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(decodedAct{})); diff != "" {
		t.Errorf("acts (-want +got):\n%s", diff)
	}
}

func TestInvalidLayouts(t *testing.T) {
	for text, want := range map[string]string{
		"":                         "does not include its layout (lost)",
		"{":                        "invalid layout: unexpected end of JSON input",
		`{"kinds": [0]}`:           "refers to an unknown type",
		`{"types": [null]}`:        "refers to an unknown type",
		`{"types": [{"elem": 1}]}`: "refers to an unknown type",
		`{"types": [{"fields": [{"type": -1}]}]}`: "refers to an unknown type",
	} {
		var frame []byte
		if text != "" {
			frame = []byte(text)
		}
		if _, err := layoutOf("lost", frame); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// TestLayoutRoundTrip checks that this build's encoded layout decodes to itself.
func TestLayoutRoundTrip(t *testing.T) {
	l, err := layoutOf("as of another build", kinds().encoded)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range l.Types {
		own := kinds().Types[i]
		if own.goType != kinds().named[own.Name] {
			t.Errorf("two types are called %s", own.Name)
		}
		if s.goType != own.goType || !reflect.DeepEqual(s.Fields, own.Fields) {
			t.Errorf("%s is read as %v with %+v, want %+v", own.Name, s.goType, s.Fields, own.Fields)
		}
	}
	if got, err := json.Marshal(l); err != nil || string(got) != string(kinds().encoded) {
		t.Errorf("the layout differs after a round trip: %v", err)
	}
}

// Corruption with a valid checksum gives a descriptive error.
func TestCorruptionErrors(t *testing.T) {
	for want, actor := range map[string][]byte{
		"unknown actor 200": {1, 200}, "truncated string": {1}, "truncated number": {},
		"checkpoint has no actors": nil,
	} {
		b := Header{Layout: Layout()}.encode()
		if actor != nil {
			b = appendFrame(b, frameActor, actor, nil)
		}
		parts, err := Parse(appendFrame(b, frameComplete, nil, nil))
		if err != nil || len(parts) != 1 || !parts[0].Complete {
			t.Fatalf("%d parts, %v", len(parts), err)
		}
		if _, _, err := parts[0].Known(); err == nil || err.Error() != "the recording is damaged: "+want {
			t.Errorf("it is known, with the error %v, want %s", err, want)
		}
		if err := parts[0].Copy(io.Discard, NewMask(nil)); actor != nil &&
			(err == nil || err.Error() != "the recording is damaged: "+want) {
			t.Errorf("it is masked, with the error %v, want %s", err, want)
		}
	}
}

// A layout covers fields at any depth.
func TestALayoutHasAllFields(t *testing.T) {
	type inner struct{ Deep [2]int }
	type outer struct {
		List  []inner
		Pairs map[string]*orrerypb.AttemptRef
	}
	c := &catalogue{forms: map[uintptr]form{}, shapes: map[uintptr]int{}, named: map[string]reflect.Type{}}
	c.add(c, reflect.TypeFor[*outer]())
	var got []string
	for _, s := range c.Types {
		text := s.Name
		for _, f := range s.Fields {
			text += " " + f.Name + ":" + c.Types[f.Type].Name
		}
		got = append(got, text)
	}
	want := []string{
		"*recording.outer", "recording.outer List:[]recording.inner Pairs:map[string]*orrerypb.AttemptRef",
		"[]recording.inner", "recording.inner Deep:[2]int", "[2]int", "int",
		"map[string]*orrerypb.AttemptRef", "string", "*orrerypb.AttemptRef",
	}
	if !slices.Equal(got, want) {
		t.Errorf("it is described as\n%q\nwant\n%q", got, want)
	}
	a := string(fieldsOf(reflect.TypeFor[*orrerypb.AttemptRef]()))
	b := string(fieldsOf(reflect.TypeFor[*orrerypb.AttemptDoneAck]()))
	if a == b {
		t.Errorf("two messages have the same fields: %s", a)
	}
}
