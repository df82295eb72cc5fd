package rehearse

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery"
)

func TestAScopeConfinesRehearsedJobs(t *testing.T) {
	for _, test := range []struct{ runAs, su, want string }{
		{"", "", "Members with run-as=www, team=shop are full"}, // unknown users
		{"www, batch", "batch", "Members with run-as=batch, team=shop are full"},
		{"www", "batch", "There is no member with run-as=batch, team=shop."},
	} {
		inShop := func(j *orrery.Job) {
			j.Metadata, j.ExecutorConfig = map[string]string{orrery.ScopeKey: "shop"}, map[string]string{"su": test.su}
		}
		r := hours(2, 3, 1, job("a", "0 13 * * *", 10*time.Minute, inShop), job("b", "0 13 * * *", 10*time.Minute, inShop))
		r.Members[1].Tags, r.Members[1].RunAs = map[string]string{"team": "shop"}, test.runAs
		r.SetScope(orrery.Scope{Name: "shop", Members: r.Members[1].Tags, RunAs: []string{"www", "batch"}})
		report, err := r.Run(1, nil)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(report.Sentence(), test.want) {
			t.Errorf("%+v: %s", test, report.Sentence())
		}
		for _, m := range report.Members {
			if want := m.Name == "m2" && test.runAs != "www"; want != (m.Runs == 2) || !want && m.Runs > 0 {
				t.Errorf("%+v: %s has %d runs", test, m.Name, m.Runs)
			}
		}
	}
}
