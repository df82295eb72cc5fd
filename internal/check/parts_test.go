package check

import (
	"errors"
	"fmt"
	"testing"
)

func TestTheMessageIsItsPartsJoined(t *testing.T) {
	changed := Fieldf("a", "wrong").(*Error)
	changed.Text = "changed"
	for want, err := range map[Parts]error{
		{"a", ": ", "b: c"}:         Fieldf("a", "b: %s", "c"),
		{"a", " ", "7: too big"}:    Valuef("a", "%d: too big", 7),
		{"a", " ", `"x": twice`}:    Entryf("a", "x", "twice"),
		{"a", ": ", "missing: why"}: Missingf("a", "why"),
		{"a", ": ", "b: wrong"}:     Within("a", Fieldf("b", "wrong")),
		{"", "", "a: elsewhere"}:    At(errors.New("a: elsewhere"), "a"),
		{"", "", "job: a: wrong"}:   fmt.Errorf("job: %w", Fieldf("a", "wrong")),
		{"a", "", ":1: open"}:       Named("a", "a:1: open"),
		{"a", ": ", "empty"}:        Named("a", "a: empty"),
		{"", "", "too deep"}:        Named("a", "too deep"),
		{"", "", "changed"}:         changed,
		{"", "", "a: no field"}:     Invalidf("a: no field"),
	} {
		if got := PartsOf(err); got != want || got.Field+got.Separator+got.Complaint != err.Error() {
			t.Errorf("%q: got %q, want %q", err, got, want)
		}
	}
}
