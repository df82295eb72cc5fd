package printer

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

func TestTable(t *testing.T) {
	long := strings.Repeat("long ", 8)
	noon := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	table := Table{
		Columns:    []string{"NAME", "RUNS", "AT", "REASON"},
		Optional:   []string{"RUNS"},
		AlignRight: []string{"RUNS"},
	}
	table.Add("a\tb", 7, noon, long)
	table.Add("ü", 12345, time.Time{}, "")
	for width, want := range map[int]string{
		0: `
NAME   RUNS  AT                    REASON
a b       7  2027-01-31 12:00:00Z  long long long long long long long long
ü     12345  -
`,
		60: `
NAME   RUNS  AT                    REASON
a b       7  2027-01-31 12:00:00Z  long long long long long…
ü     12345  -
`,
		10: `
NAME  AT                    REASON
a b   2027-01-31 12:00:00Z  long long l…
ü     -
`,
	} {
		if got := "\n" + table.Text(width); got != want {
			t.Errorf("width %d:%swant%s", width, got, want)
		}
	}
	table.NoTruncate = true
	if table.Text(10) != table.Text(0) {
		t.Errorf("NoTruncate:\n%s", table.Text(10))
	}
	if got := (Table{}).Text(80); got != "" {
		t.Errorf("empty table: %q", got)
	}
}

func TestWideColumnsShareTheWidth(t *testing.T) {
	long := strings.Repeat("long ", 40)
	table := Table{Rows: [][]string{{"a", long, long}, {"b", "-", "x"}}}
	if got, want := table.Text(30), "a  long long l…  long long lo…\nb  -             x\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// However the text is split into writes, the terminal gets the same, and no control characters.
func TestFilter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(
			rapid.SliceOf(rapid.SampledFrom([]string{
				"\x1b", "[", "1;3", "m", "ä", "\xc3", "\xff", "\r", "\n", "x", "\u009b", "\t",
			})).Draw(t, "text"),
			"",
		)
		show := func(size int) string {
			var got bytes.Buffer
			f := &filter{w: &got, colours: true}
			for i := 0; i < len(text); i += size {
				if n, err := f.Write([]byte(text[i : i+size])); n != size || err != nil {
					t.Fatalf("wrote %d of %d, %v", n, size, err)
				}
			}
			f.flush()
			return got.String()
		}
		whole := show(len(text))
		if split := show(1); split != whole {
			t.Fatalf("%q is shown as %q, and byte by byte as %q", text, whole, split)
		}
		if strings.ContainsAny(whole, "\r\u009b") {
			t.Fatalf("%q is shown as %q", text, whole)
		}
	})
}

func TestProgress(t *testing.T) {
	for name, c := range map[string]struct {
		progress Progress
		want     string
	}{
		"lines":    {Progress{interval: time.Second}, "one\n"},
		"no lines": {Progress{}, ""},
		"terminal": {Progress{terminal: true}, strings.Repeat("\033[?7lone\ntwo\nthree\033[?7h\r\033[2A\033[J", 2)},
	} {
		var out bytes.Buffer
		now := time.Unix(0, 0)
		p := c.progress
		p.w = &out
		p.now = func() time.Time { return now }
		p.last = now
		p.Printf("one\ntwo\nthree")
		now = now.Add(time.Second)
		p.Printf("one\ntwo\nthree")
		p.Printf("too soon")
		p.Hide()
		if out.String() != c.want {
			t.Errorf("%s: got %q, want %q", name, out.String(), c.want)
		}
	}
}

func TestWithoutEmptyDropsOnlyColumnsOfDashes(t *testing.T) {
	table := Table{Columns: []string{"A", "B", "C", "D"}, Rows: [][]string{{"-", "-", "-", "-"}, {"-", "b", "-", "-"}}}
	if got, want := table.WithoutEmpty(table.Columns[:3]...).Text(0), "B  D\n-  -\nb  -\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := table.Text(0); !strings.HasPrefix(got, "A  B  C  D\n-  -  -  -\n") {
		t.Errorf("the original has changed: %q", got)
	}
}
