//go:build !wasip1

package plugin

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin/pluginpb"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

// Output that a plugin has streamed is not repeated from its answer.
func TestOutputIsWrittenOnce(t *testing.T) {
	const most = 8 // bytes kept for comparison
	for name, c := range map[string]struct{ streamed, answer, want string }{
		"only while it works": {"a\nb\n", "", "a\nb\n"},
		"nothing":             {"", "", ""},
		"only in the answer":  {"", "a\n", "a\n"},
		"twice":               {"a\nb\n", "a\nb\n", "a\nb\n"},
		"its end":             {"a\nb\n", "b\n", "a\nb\n"},
		"and more":            {"a\nb\n", "a\nb\nc\n", "a\nb\nc\n"},
		"something else":      {"a\n", "b\n", "a\nb\n"},
		"more than is kept":   {"0123456789", "6789", "0123456789"},
		"like what is kept":   {"0123456789", "23456789x", "012345678923456789x"},
	} {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr strings.Builder
			u := &updates{stdout: &stdout, stderr: &stderr, tail: spool.NewTail(most)}
			for _, b := range []byte(c.streamed) {
				if err := u.update(&pluginpb.UpdateRequest{Output: []byte{b}}); err != nil {
					t.Error(err)
				}
			}
			if err := u.writeFinal([]byte(c.answer)); err != nil {
				t.Error(err)
			}
			u.endLine()
			want := "\n"
			if c.want == "" || strings.HasSuffix(c.want, want) {
				want = ""
			}
			if stdout.String() != c.want || stderr.String() != want {
				t.Errorf("%q and %q, want %q", &stdout, &stderr, c.want)
			}
		})
	}
}
