package sandbox

import (
	"os"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestBothHalvesOfIncidentsMatchCanBreak_long demands more than the scenario, for which either half is enough.
func TestBothHalvesOfIncidentsMatchCanBreak_long(t *testing.T) {
	r := run(t, engine(t), readFile(t, "../../../../scenarios/must-fail/address-per-server.scenario"), 1, sim.Options{})
	got := r.evidenceAgainst(string(scenario.IncidentsMatch))
	for _, want := range []string{"job:backup was opened twice at pager", "job:sync was still open at pager"} {
		if !strings.Contains(got, want) {
			t.Errorf("no evidence says %q:\n%s", want, got)
		}
	}
}
