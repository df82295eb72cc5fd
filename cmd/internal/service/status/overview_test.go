package status

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// A cached value is recomputed only when it has expired.
func TestCachedValueExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCached[int]()
		n := 0
		for _, want := range []int{1, 1, 2, 2} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			if got, err := s.get(ctx, func() int { n++; return n }); got != want || err != nil {
				t.Errorf("%d, %v, want %d", got, err, want)
			}
			cancel()
			time.Sleep(overviewMaxAge/2 + 1)
		}
	})
}
