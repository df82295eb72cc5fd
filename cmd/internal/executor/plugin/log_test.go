//go:build !wasip1

package plugin

import (
	"io"
	"strings"
	"testing"
)

// Only debug lines are dropped, each with its newline.
func TestOnlyDebugLinesAreLeftOut(t *testing.T) {
	var got strings.Builder
	w := &debugFilter{to: &got}
	for _, part := range []string{
		`{"@level":"debug","a":1}`, "\n", "a", "\n", `{"@level":"trace"}`, "\n", "\n", `{"@level":"info"}`, "\n",
	} {
		if n, err := io.WriteString(w, part); n != len(part) || err != nil {
			t.Errorf("%q: %d, %v", part, n, err)
		}
	}
	if want := "a\n\n{\"@level\":\"info\"}\n"; got.String() != want {
		t.Errorf("%q, want %q", got.String(), want)
	}
}
