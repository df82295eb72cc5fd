package runs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/spool"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// pieces is an output. A piece that begins with ! was written to stderr.
type pieces struct {
	left   []string
	stream spool.Stream
}

func (p *pieces) Of() (spool.Stream, time.Time) { return p.stream, time.Time{} }

func (p *pieces) Read(b []byte) (int, error) {
	if len(p.left) == 0 {
		return 0, io.EOF
	}
	text, isError := strings.CutPrefix(p.left[0], "!")
	p.left = p.left[1:]
	p.stream = spool.Stdout
	if isError {
		p.stream = spool.Stderr
	}
	return copy(b, text), nil
}

func TestGrep(t *testing.T) {
	for name, test := range map[string]struct {
		pieces, want []string
		total        int
	}{
		"a line may come in pieces": {[]string{"ok\nER", "ROR 1\nok\n"}, []string{"2 stdout ERROR 1"}, 1},
		"the other stream tears no line": {
			[]string{"ER", "!note\n", "ROR 1\n", "!ERROR 2\n"}, []string{"1 stdout ERROR 1", "3 stderr ERROR 2"}, 2,
		},
		"the last line needs no line break": {
			[]string{"ok\r\nERROR 1\r\nERROR 2"}, []string{"2 stdout ERROR 1", "3 stdout ERROR 2"}, 2,
		},
		"lines beyond the limit are counted": {
			[]string{"ERROR 1\nERROR 2\nERROR 3\n"}, []string{"1 stdout ERROR 1", "2 stdout ERROR 2"}, 3,
		},
		"a line that never ends is cut apart": {
			append(slices.Repeat([]string{strings.Repeat("x", 1024)}, 64), "ERROR 1"), []string{"1 stdout ERROR 1"}, 1,
		},
	} {
		found, err := Grep(t.Context(), &pieces{left: test.pieces}, regexp.MustCompile(`^ERROR \d$`), 2)
		var got []string
		for _, line := range found.Lines {
			got = append(got, fmt.Sprint(line.Line, " ", line.Stream, " ", line.Data))
		}
		if err != nil || !slices.Equal(got, test.want) || found.Total != test.total {
			t.Errorf("%s: %q of %d, %v", name, got, found.Total, err)
		}
	}
}

func TestGrepIsBoundedAndEndsWithItsContext(t *testing.T) {
	long := slices.Repeat([]string{strings.Repeat("x", 32_000) + "\n"}, 100)
	found, _ := Grep(t.Context(), &pieces{left: long}, regexp.MustCompile("x"), 1000)
	if found.Total != 100 || len(found.Lines) != maxMatchBytes/32_000+1 {
		t.Errorf("%d of %d lines", len(found.Lines), found.Total)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if found, err := Grep(ctx, &pieces{left: long}, regexp.MustCompile("x"), 1); !errors.Is(err, context.Canceled) ||
		found.Bytes > 0 {
		t.Errorf("%d bytes, %v", found.Bytes, err)
	}
}

func BenchmarkGrep(b *testing.B) {
	piece := strings.Repeat("2027-03-01T08:00:00Z INFO copied 1000 rows of the table invoices\n", 400)
	for name, ignoreCase := range map[string]bool{"exact": false, "ignore-case": true} {
		b.Run(name, func(b *testing.B) {
			pattern, _ := ParsePattern("timeout", ignoreCase)
			b.SetBytes(int64(100 * len(piece)))
			for b.Loop() {
				_, _ = Grep(b.Context(), &pieces{left: slices.Repeat([]string{piece}, 100)}, pattern, 1000)
			}
		})
	}
}
