//go:build linux

package bench

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestScaleIsMeasured_soak(t *testing.T) {
	longtest.Only(t)
	programs, err := live.Build{}.Make(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	usualSingly, usualFor := writtenSingly, readFor
	writtenSingly, readFor = 20, 0
	t.Cleanup(func() { writtenSingly, readFor = usualSingly, usualFor })
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	b := New(Options{
		Program: programs.Agent,
		Servers: 3,
		Dir:     t.TempDir(),
		Sink:    "127.0.0.1:0",
		Clients: 4,
		Jobs:    []int{100},
		Say:     t.Logf,
	})
	r, err := b.Run(ctx, measurement(t, "scale"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{
		"leader as written", "first search", "first search: delay",
		"first upcoming hour", "upcoming day", "page by last run", "list all",
		"killed leader: delay", "cold start", "its size", "restore",
	} {
		if !slices.ContainsFunc(r.Rows[0].Figures, func(f Figure) bool { return f.Name == name && f.Value > 0 }) {
			t.Errorf("no %s in %v", name, r)
		}
	}
}

func TestASkippedDueTimeIsDelayedUntilTheNextCall(t *testing.T) {
	anchor := time.Now().Add(-time.Minute).Truncate(time.Second)
	at := func(ms time.Duration) time.Time { return anchor.Add(ms * time.Millisecond) }
	tick := periodicLoad{jobs: 1, period: time.Second, anchor: anchor, sink: newSink()}
	tick.sink.record(dueTime{jobName(0), at(0).UnixNano()}, at(5), "")
	tick.sink.record(dueTime{jobName(0), at(3000).UnixNano()}, at(3020), "")
	for to, want := range map[time.Duration]time.Duration{1000: 5, 2000: 2020, 4000: 2020} {
		if got, err := tick.worstDelay(anchor, at(to)); err != nil || got != want*time.Millisecond {
			t.Errorf("until %d ms: %v, %v, want %d ms", to, got, err, want)
		}
	}
	if got, err := tick.worstDelay(anchor, at(5000)); err == nil {
		t.Errorf("a due time without any later call has the delay %v", got)
	}
}

func TestManyFiguresAreListedDownward(t *testing.T) {
	r := Result{tall: true}
	r.add("10 jobs", count("a", 1), millis("b", time.Second))
	r.add("20 jobs", count("a", 2))
	var text strings.Builder
	err := r.WriteText(&text)
	if err != nil ||
		!strings.Contains(text.String(), "10 jobs  20 jobs\n     a        1        2\n  b ms     1000        -\n") {
		t.Errorf("%v:\n%s", err, &text)
	}
}
