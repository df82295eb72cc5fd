//go:build linux

package bench

import (
	"strings"
	"testing"
	"time"
)

// hasLines checks the text of a result, ignoring the widths of columns.
func hasLines(t *testing.T, r Result, wanted ...string) (lines []string) {
	t.Helper()
	var text strings.Builder
	if err := r.WriteText(&text); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(text.String()) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	for _, want := range wanted {
		if !strings.Contains(strings.Join(lines, "\n"), "\n"+want+"\n") {
			t.Errorf("it lacks %q:\n%s", want, &text)
		}
	}
	return lines
}

func TestALongLoadHasWindows(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(1e9+int64(second), 0) }
	m := measuredLoad{periodicLoad: periodicLoad{jobs: 1, period: time.Second, anchor: at(0), sink: newSink()}}
	for second := range 606 {
		if second%5 == 0 {
			used := cpuUsage{at: at(second), cluster: time.Duration(1+second) * 900 * time.Microsecond}
			m.samples = append(m.samples, sample{used, accepted{connections: second}, float64(second << 20)})
		}
		key := dueTime{jobName(0), at(second).UnixNano()}
		switch second {
		case 15: // in a window that the table leaves out
			m.sink.record(key, at(second).Add(50*time.Millisecond), "")
		case 40: // missed
		default:
			m.sink.record(key, at(second).Add(2*time.Millisecond), "")
		}
	}
	m.arrivals = m.sink.arrivals()
	row := m.row(m.evaluate(at(0), at(605)))
	lines := hasLines(t, Result{Rows: []Row{row}},
		"1 due every 1s p50 ms p99 ms CPU each µs leader MiB missed connections",
		"0 to 10 s 2 2 900 10 0 10\n40 to 50 s 2 2 1000 50 1 10",
		"whole 2 2 901 605 1 605",
		"first window 2 2 900 10 0 10",
		"last window 2 2 900 605 0 15",
		"worst window 2 50 1000 605 1 15",
		"worst ÷ first 1.00 25.00 1.11 60.50 - 1.50",
	)
	if len(row.Windows) != 60 || len(lines) > 30 {
		t.Errorf("%d windows, %d lines", len(row.Windows), len(lines))
	}
}
