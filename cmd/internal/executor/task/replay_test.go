package task

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

func TestAReplayContinuesWhereTheOutputEnds(t *testing.T) {
	for _, c := range []struct{ stored, log, want string }{
		{"caf\xe9\n", "caf\ufffd\nmore", "caf\xe9\nmore"},
		{"caf\xe9", "caf\ufffd\ufffd", "caf\xe9\ufffd"},
		{"na\xefve \xef\xbf!", "na\ufffdve \ufffd\ufffd!more", "na\xefve \xef\xbf!more"},
		{"\xe9\ufffd\uffe5", "\xe9\ufffd\uffe5\xe9", "\xe9\ufffd\uffe5\xe9"}, // Podman keeps the bytes
		// Docker has split a long line within a character.
		{"€a", "\ufffd\ufffd\ufffdab", "€ab"},
		{"\xe2\x82", "€b", "€b"},
		{"\xef\xbf", "\uffe5b", "\uffe5b"},
	} {
		o := TailOnly(nil)
		o.Write(spool.Stdout, []byte(c.stored))
		for range 2 {
			o.Rewind()
			for _, b := range []byte(c.log) {
				o.Write(spool.Stdout, []byte{b})
			}
		}
		if got := string(o.Bytes()); got != c.want {
			t.Errorf("%q, then %q: got %q, want %q", c.stored, c.log, got, c.want)
		}
	}
}
