package text

import "testing"

func TestShorten(t *testing.T) {
	for want, limit := range map[string]int{"añb": 4, "añ…": 3, "a…": 2, "…": 0} {
		if got := Shorten("añb", limit); got != want {
			t.Errorf("in %d bytes: %q, want %q", limit, got, want)
		}
	}
	if got := Shorten("\x80\x80\x80", 2); got != "…" {
		t.Errorf("the end of a character: %q", got)
	}
}
