package pod

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
)

type textSink struct{ strings.Builder }

func (s *textSink) begin(time.Time)   { s.WriteString("<begin>") }
func (s *textSink) gap()              { s.WriteString("<gap>") }
func (s *textSink) write(text []byte) { s.Write(text) }

// Each byte of a log arrives once, wherever its streams break off.
func TestCursorResumes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		texts := []string{"\n", "same\n", "a b\xff\r\n", strings.Repeat("long ", 2000) + "\n"}
		lines := append(rapid.SliceOfN(rapid.SampledFrom(texts), 0, 20).Draw(t, "lines"), "no newline")
		steps := []time.Duration{0, time.Nanosecond, -time.Millisecond, 700 * time.Millisecond, time.Hour}
		times := []time.Time{time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)}
		for i := range lines {
			times = append(times, times[i].Add(rapid.SampledFrom(steps).Draw(t, "step")))
		}
		var c cursor
		serve := func() (log string) {
			for i, line := range lines {
				if !times[i].Before(c.since()) {
					log += times[i].Format(time.RFC3339Nano) + " " + line
				}
			}
			return log
		}
		var got textSink
		for range rapid.IntRange(0, 8).Draw(t, "breaks") {
			log := serve()
			part := strings.NewReader(log[:rapid.IntRange(0, len(log)).Draw(t, "at")])
			if err := c.copy(&got, io.MultiReader(part, iotest.ErrReader(io.ErrClosedPipe))); err != io.ErrClosedPipe {
				t.Fatalf("a broken stream gives %v", err)
			}
		}
		err := c.copy(&got, strings.NewReader(serve()))
		if want := "<begin>" + strings.Join(lines, ""); err != nil || got.String() != want {
			t.Fatalf("got %q, %v; want %q", got.String(), err, want)
		}
	})
}

func TestCursorNoticesLoss(t *testing.T) {
	var c cursor
	var got textSink
	var err error
	for _, log := range []string{"2026-03-01T00:00:00Z a\n", "2026-03-01T00:00:09Z z\n", "unable to retrieve logs"} {
		err = c.copy(&got, strings.NewReader(log))
	}
	if got.String() != "<begin>a\n<gap>z\n" || !errors.Is(err, errNoLog) {
		t.Errorf("got %q, %v", got.String(), err)
	}
}
