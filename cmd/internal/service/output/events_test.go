package output

import "testing"

func TestPositionsOfAnOutput(t *testing.T) {
	for text, want := range map[string]Position{"7": {7, 0}, "7-3": {7, 3}, "0": {}} {
		if p, ok := ParsePosition(text); !ok || p != want || p.String() != text {
			t.Errorf("%s: %v, %t", text, p, ok)
		}
	}
	for _, text := range []string{"", "x", "-1", "1-", "1--1", "1-x", "1-2-3"} {
		if p, ok := ParsePosition(text); ok {
			t.Errorf("%q: %v", text, p)
		}
	}
}
