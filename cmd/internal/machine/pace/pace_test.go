package pace

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestPausesEndWithTheTimeToSpare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		took := func(ctx context.Context, p Pace) time.Duration {
			began := time.Now()
			p.Pause(ctx)
			return time.Since(began)
		}
		p := New(2*time.Second, 5*time.Second)
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		if took(cancelled, p) > 0 || took(t.Context(), Pace{}) > 0 {
			t.Error("it pauses after its context has ended, or without a pace")
		}
		for i, want := range []time.Duration{2 * time.Second, 2 * time.Second, time.Second, 0} {
			if got := took(t.Context(), p); got != want {
				t.Errorf("pause %d took %v, want %v", i, got, want)
			}
		}
	})
}
