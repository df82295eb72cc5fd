package check

import (
	"errors"
	"fmt"
	"slices"
	"testing"
)

func TestErrorsCarryTheirField(t *testing.T) {
	for _, c := range []struct {
		err        error
		text, head string
		path       []string
		missing    bool
	}{
		{Fieldf("days", "only %s", "pauses"), "days: only pauses", "days", []string{"days"}, false},
		{Count("retry.max", -1, 9), "retry.max -1: must not be negative", "retry.max", []string{"retry", "max"}, false},
		{Entryf("needs", "a.b", "100%%"), `needs "a.b": 100%`, "needs", []string{"needs", "a.b"}, false},
		{Valuef(Key("tags", `a"]`), "x"), `tags["a\"]"] x`, "tags", []string{"tags", `a"]`}, false},
		{
			Within("processors", Within("log", Missingf("to", "x"))),
			"processors: log: to: missing: x",
			"processors",
			[]string{"processors", "log", "to"},
			true,
		},
		{OfValue("when", At(Invalidf(`"x": no`), "", "x")), `when "x": no`, "when", []string{"when", "x"}, false},
		{At(Missingf("job name", "x"), "name"), "job name: missing: x", "name", []string{"name"}, true},
		{fmt.Errorf("wrapped: %w", Fieldf("a", "x")), "wrapped: a: x", "a", []string{"a"}, false},
		{Invalidf("name: missing: x"), "name: missing: x", "", nil, false},
		{errors.New("name: x"), "name: x", "", nil, false},
	} {
		f := FieldOf(c.err)
		if c.err.Error() != c.text || f.Head() != c.head ||
			!slices.Equal(f.Path(), c.path) || IsMissing(c.err) != c.missing {
			t.Errorf("%q has the head %q, path %q, missing %t; want %+v",
				c.err, f.Head(), f.Path(), IsMissing(c.err), c)
		}
	}
}

func TestAtKeepsTheCode(t *testing.T) {
	if err := At(Errorf(Conflict, "x"), "a"); CodeOf(err) != Conflict || At(nil, "a") != nil {
		t.Errorf("got the code %s, and %v for nil", CodeOf(err), At(nil, "a"))
	}
}

func TestFieldOfAnswer(t *testing.T) {
	for text, want := range map[string][]string{
		`days.only "de.bw": no`:    {"days", "only", "de.bw", "no"},
		`tags["rack"] 'r'`:         {"tags", "rack"},
		`job name "a b": ' ' at 1`: {"name", "a b"},
		`dst gap "x"`:              {"dst", "gap", "x"},
		`needs "open`:              {"needs"},
		"":                         nil,
	} {
		if got := FieldOfAnswer(text).Path(); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
