package sim

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/sim/scenario"
	"github.com/orrery-scheduler/orrery/store"
)

func TestEachFormerReleaseCanBeNamed(t *testing.T) {
	if named := slices.Sorted(maps.Values(formerReleases)); !slices.Equal(named, store.FormerVersions) {
		t.Errorf("upgrade-from knows the versions %v, want %v", named, store.FormerVersions)
	}
	err := Check(&scenario.Scenario{Name: "x", Zone: "UTC", UpgradeFrom: "0.9"})
	if err == nil || !strings.Contains(err.Error(), `unknown release "0.9"; want one of 1.0.0, 1.1.0`) {
		t.Errorf("an unknown release: got %v", err)
	}
}

func TestAClusterIsUpgradedFromTheReleaseThatIsNamedOrDrawn(t *testing.T) {
	for _, c := range []struct {
		line string
		seed uint64
		from uint64
	}{{"", 1, 2}, {"", 2, 5}, {"", 3, 6}, {"", 4, 2}, {"upgrade-from 1.1.0", 1, 7}} {
		s, err := scenario.Parse("x", []byte("members 1 server\nlasts 20s\nat 10s upgrade all\n"+c.line))
		if err != nil {
			t.Fatal(err)
		}
		r, err := Run(s, c.seed, Options{})
		if err != nil {
			t.Fatal(err)
		}
		var raised []uint64
		for _, commit := range r.History.Commits {
			for _, e := range commit.Events {
				if e.GetKind() == store.EventVersionRaised {
					raised = append(raised, e.GetVersion())
				}
			}
		}
		if !r.Kept || !slices.Equal(raised, []uint64{c.from, store.Version}) {
			t.Errorf("%+v: kept: %t; raised to %v", c, r.Kept, raised)
		}
	}
}
