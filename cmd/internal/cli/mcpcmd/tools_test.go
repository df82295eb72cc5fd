package mcpcmd

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestExcerptsEndAtLines(t *testing.T) {
	line := strings.Repeat("é", 49) + "x\n"
	for _, tt := range []struct {
		tail        bool
		text, wants string
	}{
		{false, "", `^\(no output\)$`},
		{true, "a\xffb\n", `^a\?b\n$`},
		{false, strings.Repeat(line, 100), `^(é{49}x\n)+\(truncated to the first 8100 of 10000 bytes: narrow\)\n$`},
		{true, strings.Repeat(line, 100), `^(é{49}x\n)+\(truncated to the last 8100 of 10000 bytes: narrow\)\n$`},
		{true, strings.Repeat("é", 5000) + "\n", `^\?é+\n\(truncated to the last 8192 of 10001 bytes`},
	} {
		e := &excerpt{tail: tt.tail}
		for part := range strings.SplitAfterSeq(tt.text, "x") {
			fmt.Fprint(e, part)
		}
		if got := e.text("narrow"); !regexp.MustCompile(tt.wants).MatchString(got) {
			t.Errorf("no %s in %q", tt.wants, got)
		}
	}
}
