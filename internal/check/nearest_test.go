package check

import "testing"

func TestEditDistance(t *testing.T) {
	for name, c := range map[string]struct {
		a, b string
		want int
	}{
		"equal":        {"berlin", "berlin", 0},
		"nothing":      {"", "utc", 3},
		"one missing":  {"berln", "berlin", 1},
		"one replaced": {"berlim", "berlin", 1},
		"classic":      {"kitten", "sitting", 3},
		"exchanged":    {"ab", "ba", 2},
	} {
		if got, back := EditDistance(c.a, c.b), EditDistance(c.b, c.a); got != c.want || back != c.want {
			t.Errorf("%s: %q to %q takes %d, back %d, want %d", name, c.a, c.b, got, back, c.want)
		}
	}
}

func TestTypoDistanceCountsASwapOnce(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{{"ab", "ba", 1}, {"comamnd", "command", 1}, {"ca", "abc", 3}, {"kitten", "sitting", 3}} {
		if got := TypoDistance(c.a, c.b); got != c.want {
			t.Errorf("TypoDistance(%q, %q) = %d, want %d", c.a, c.b, got, c.want)
		}
	}
}
