package actors

import (
	"strings"
	"testing"
	"time"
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
				b.Sleep(time.Second + late)
				b.Pass(0)
			}
			if got := b.lastHeartbeat().GetLags(); got != c.lags {
				t.Errorf("lags: %v, want %v", got, c.lags)
			}
		})
	}
}
