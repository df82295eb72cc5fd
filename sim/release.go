package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/sim/script"
	"github.com/orrery-scheduler/orrery/store"
)

// formerReleases has the version of Apply of each release, by its name in upgrade-from.
var formerReleases = map[string]uint32{"1879a41": 2, "48d6b2b": 5, "1.0.0": 6, "1.1.0": 7, "1.2.0": 8}

// checkUpgradeFrom rejects a release that is not known.
func checkUpgradeFrom(s *scenario.Scenario) error {
	if _, known := formerReleases[s.UpgradeFrom]; known || s.UpgradeFrom == "" {
		return nil
	}
	return fmt.Errorf("%s: upgrade-from: unknown release %q; want one of %s",
		s.Name, s.UpgradeFrom, strings.Join(slices.Sorted(maps.Keys(formerReleases)), ", "))
}

// releasesBySeed are those among which the seed picks, from seed 1. The list never grows: a scenario that was kept with
// its seed would then start from another release, and no longer show what it was kept for.
var releasesBySeed = []uint32{2, 5, 6}

// firstRelease returns the release that members start with: a former one if the scenario has an upgrade.
func (n *nemesis) firstRelease() uint32 {
	if !slices.ContainsFunc(n.Lines, func(l *script.Line) bool { return l.Does(scenario.Upgrade) }) {
		return store.Version
	}
	if named, ok := formerReleases[n.world.scenario.UpgradeFrom]; ok {
		return named
	}
	return releasesBySeed[(n.world.seed-1)%uint64(len(releasesBySeed))]
}
