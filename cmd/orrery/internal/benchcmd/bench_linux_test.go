package benchcmd

import (
	"maps"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/bench"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
)

// The default is every measurement that the cluster allows.
func TestBenchChoosesMeasurements(t *testing.T) {
	for names, want := range map[string][2]string{ // on a new cluster, and on a running one
		"":                {"writes executions burst calendar bookings lock hang failed owed history recording failover graceful scale shell midnight items remote reconnect search", "writes executions"},
		"all":             {"writes executions burst calendar bookings lock hang failed owed history recording failover graceful scale shell midnight items remote reconnect search", "writes executions"},
		"all lateness":    {"writes executions lateness burst calendar bookings lock hang failed owed history recording failover graceful scale shell midnight items remote reconnect search", "writes executions lateness"},
		"lateness writes": {"writes lateness", "writes lateness"},
	} {
		for i, want := range want {
			chosen, err := chooseMeasurements(strings.Fields(names), i == 1)
			got := strings.Join(output.FormatEach(chosen, func(m bench.Measurement) string { return m.Name }), " ")
			if err != nil || got != want {
				t.Errorf("%q: %q, %v, want %q", names, got, err, want)
			}
		}
	}
	got, err := parseMemberSettings([]string{"a=b=c", "d="})
	if err != nil || !maps.Equal(got, map[string]any{"a": "b=c", "d": ""}) {
		t.Errorf("settings: %v, %v", got, err)
	}
}
