package recording

import (
	"io"
	"reflect"
	"slices"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Damage that fits its checksum is an error, and says what is wrong.
func TestDamageIsNamed(t *testing.T) {
	for want, actor := range map[string][]byte{
		"an actor 200": {1, 200}, "a text ends early": {1}, "a number ends early": {},
		"a checkpoint without actors": nil,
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
		if err := parts[0].Copy(io.Discard, true); actor != nil && (err == nil || err.Error() != "the recording is damaged: "+want) {
			t.Errorf("it is masked, with the error %v, want %s", err, want)
		}
	}
}

// A build with other fields, however deep, has another layout.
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
	if a, b := string(fieldsOf(reflect.TypeFor[*orrerypb.AttemptRef]())), string(fieldsOf(reflect.TypeFor[*orrerypb.AttemptDoneAck]())); a == b {
		t.Errorf("two messages have the same fields: %s", a)
	}
}
