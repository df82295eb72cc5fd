package access

import (
	"testing"

	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestAJobWithoutAScopeAndTheUsersOfScopes(t *testing.T) {
	const barred = "barred"
	for name, test := range map[string]struct {
		runAs, team, su string
		gets            string // in a new cluster; "": as the member allows
		intrudes        bool   // in an upgraded one
	}{
		"only the scope's user":          {"shop", "shop", "", barred, true},
		"with another group":             {"shop:web", "shop", "", barred, true},
		"a free user second":             {"shop, jobs", "shop", "", "jobs", true},
		"a free user first":              {"jobs,shop", "shop", "", "jobs", false},
		"su names the scope's":           {"jobs,shop", "shop", "shop", barred, true},
		"su names a free one":            {"shop,jobs,web", "shop", "web", "web", false},
		"su may be the scope's, by uid":  {"jobs,shop", "shop", "1001", "jobs", false},
		"the same name outside the team": {"shop", "bank", "", "", false},
		"no run-as":                      {"", "shop", "", "", false},
	} {
		scope := Scope{Name: "shop", Members: map[string]string{"team": "shop"}, RunAs: []string{"shop"}}
		j := &job.Job{Executor: option.ExecutorShell, ExecutorConfig: map[string]string{"su": test.su}}
		m := placement.Candidate{RunAs: test.runAs, Tags: map[string]string{"team": test.team}}
		upgraded := NewScopes([]Scope{scope})
		if upgraded.Confine(j) != nil || (upgraded.Intrusion(j, m) != nil) != test.intrudes {
			t.Errorf("%s: an upgraded cluster confines it to %v, and reports %v",
				name, upgraded.Confine(j), upgraded.Intrusion(j, m))
		}
		scope.ReservesUsers = true
		c, got := NewScopes([]Scope{scope}).Confine(j), ""
		if sent := c.On(m); !sent.Admits(m) {
			got = barred
		} else if sent != nil {
			got = sent.User
		}
		if got != test.gets || c.Admits(m) != (got != barred) {
			t.Errorf("%s: it gets %q, want %q; the leader admits it: %v", name, got, test.gets, c.Admits(m))
		}
	}
}
