package fired

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "github.com/orrery-scheduler/orrery/internal/fixedseed"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Spans never lose a time, and below their bound they gain none.
func TestSpansContainWhatWasAdded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all Spans
		added, exact := map[int64]bool{}, true
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			from := rapid.Int64Range(1, 300).Draw(t, "from")
			step := rapid.Int64Range(1, 12).Draw(t, "step")
			n := rapid.Int64Range(0, 5).Draw(t, "n")
			exact = exact && len(all) <= maxSpans/2
			if rapid.Bool().Draw(t, "remove") && exact {
				all = all.Without(150, from, from+n)
				for at := from; at <= from+n; at++ {
					delete(added, at)
				}
				continue
			}
			all = all.With(150, NewSpan(from, from+n*step, step))
			for i := range n + 1 {
				added[from+i*step] = true
			}
		}
		for at := range int64(400) {
			if has := all.Has(at); (added[at] && !has) || (exact && has && !added[at]) {
				t.Fatalf("Has(%d) is %t in %v", at, has, all)
			}
		}
		if len(all) > maxSpans {
			t.Fatalf("%d spans", len(all))
		}
	})
}

func TestAJumpOutlivesOtherGaps(t *testing.T) {
	var all Spans
	add := func(at time.Duration) { all = all.With(int64(at), NewSpan(int64(at), int64(at), 0)) }
	const week, today = 7 * 24 * time.Hour, 365 * 24 * time.Hour
	for at := time.Duration(0); at < today; at += week {
		add(at)
	}
	add(today)
	for i := range time.Duration(100) { // an hour ahead, and every other due time is skipped
		add(today + time.Hour + 20*i*time.Second)
	}
	if slices.ContainsFunc(all, func(s *orrerypb.FiredSpan) bool {
		return s.FromNs <= int64(today) && s.ToNs > int64(today)
	}) {
		t.Errorf("the skipped hour counts as fired: %v", all)
	}
}
