package task

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
)

func TestTheLinesOfASideAreLabelledAndMasked(t *testing.T) {
	out := TailOnly(map[string]string{"db": "correct-horse"})
	side := out.Side("proxy", true)
	side.Write([]byte("one\ntwo correct-"))
	out.Write(spool.Stdout, []byte("main\n"))
	side.Write([]byte("horse\nthree"))
	side.Flush()
	if got := string(out.Bytes()); got != "[proxy] one\nmain\n[proxy] two [redacted]\n[proxy] three\n" {
		t.Errorf("got %q", got)
	}
	if got := string(out.Excerpt()); got != "main" {
		t.Errorf("the excerpt is %q", got)
	}
	side.Blame()
	if got := string(out.Excerpt()); !strings.HasSuffix(got, "[proxy] three") || strings.Contains(got, "main") {
		t.Errorf("the excerpt of the side is %q", got)
	}
}

func TestASideHoldsBackAtMostOneLine(t *testing.T) {
	side := TailOnly(nil).Side("proxy", true)
	for range 100 {
		side.Write([]byte(strings.Repeat("x", 1000)))
		if len(side.line) > maxSideLine {
			t.Fatalf("it holds %d bytes", len(side.line))
		}
	}
}
