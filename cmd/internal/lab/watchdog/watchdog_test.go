package watchdog

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

func TestRun(t *testing.T) {
	hang := func(ctx context.Context, _ func() bool) { <-ctx.Done() }
	poll := func(_ context.Context, stop func() bool) {
		for !stop() {
			<-time.After(7 * time.Second)
		}
	}
	for name, c := range map[string]struct {
		work        func(context.Context, func() bool)
		limit, ends time.Duration
		bug         string
	}{
		"a long run that polls":    {poll, 10 * time.Minute, 602 * time.Second, ""},
		"a hang":                   {hang, time.Hour, 2 * time.Minute, hung},
		"a hang at the time limit": {hang, 5 * time.Second, 20 * time.Second, hung},
		"a panic":                  {func(context.Context, func() bool) { panic("sim: oops") }, time.Hour, 0, "sim: oops"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), c.limit)
				defer cancel()
				began := time.Now()
				done, bug := Run(ctx, func(stop func() bool) bool {
					c.work(t.Context(), stop)
					return true
				})
				if bug != c.bug || done != (bug == "") || time.Since(began) != c.ends {
					t.Errorf("done %v, bug %q after %v; want %q after %v", done, bug, time.Since(began), c.bug, c.ends)
				}
			})
		})
	}
}
