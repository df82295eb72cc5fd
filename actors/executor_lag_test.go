package actors

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
)

func TestAMemberReportsThatItLags(t *testing.T) {
	for name, c := range map[string]struct {
		beats string // L: late
		lags  bool
	}{
		"punctual":            {"........", false},
		"a short stall":       {"..LLL", false},
		"four late beats":     {"..LLLL", true},
		"every other is late": {strings.Repeat("L.", 8), true},
		"every third is late": {strings.Repeat("L..", 20), false},
		"a short recovery":    {"LLLL.......", true},
		"a full recovery":     {strings.Repeat("L", 100) + strings.Repeat(".", maxLagScore), false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newExecutorHarness(t)
			b.lead(benchTerm)
			for _, beat := range c.beats {
				late := lateBeat - 1
				if beat == 'L' {
					late = lateBeat
				}
				b.sleep(time.Second + late)
				b.pass(0)
			}
			if got := b.lastHeartbeat().GetLags(); got != c.lags {
				t.Errorf("lags: %v, want %v", got, c.lags)
			}
		})
	}
}

func TestAMemberThatLagsGetsWorkLast(t *testing.T) {
	k := harnessWithSessions(t, orrery.Job{}, "m1", "m2")
	k.lagging = []string{"m1"}
	k.beat("m1")
	for _, want := range []string{"m2", "m2", "m1"} { // each has two slots
		k.wantSlot(k.trigger(), 0, orrery.StateRunning, 1, want)
	}
}
