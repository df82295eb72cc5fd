package rehearse

import (
	"slices"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestAQuotaOfRunsIsRehearsed(t *testing.T) {
	for name, c := range map[string]struct {
		runs  int64
		slots int
		want  string
	}{
		"enough":     {3, 8, "All 4 runs start within 1m."},
		"too little": {1, 8, "2 of 4 runs start more than 1m late. 2 of them use the quota of scope shop."},
		"none": {
			0, 8, "3 of 4 runs are still waiting at the end. 3 of them use the quota of scope shop.",
		},
		"nothing kept for it": {1, 2, "2 of 4 runs start more than 1m late. 2 of them use the quota of scope shop."},
	} {
		r := hours(2, 1, c.slots, shellJob("other", "5 13 * * *", time.Minute))
		r.SetScope(access.Scope{
			Name:   "shop",
			RunAs:  []string{access.AnyUser},
			Quotas: map[access.Quota]int64{access.QuotaRuns: c.runs, access.QuotaJobs: 1},
		})
		for _, name := range []string{"a", "b", "c"} {
			r.Jobs = append(r.Jobs, shellJob(name, "0 13 * * *", 10*time.Minute, func(j *job.Job) {
				j.Metadata = map[string]string{job.ScopeKey: "shop"}
			}))
		}
		if report, _ := rehearsed(t, r, 1); report.Sentence() != c.want {
			t.Errorf("%s: %s", name, report.Sentence())
		}
	}
}

// A run that lacks a lock for more than a minute has everything kept for it, unless it lacks its quota too.
func TestARunBeyondItsQuotaKeepsNoLockFromOthers(t *testing.T) {
	inShop := func(j *job.Job) { j.Metadata = map[string]string{job.ScopeKey: "shop"} }
	r := hours(2, 1, 8,
		shellJob("long", "0 13 * * *", 30*time.Minute, inShop), shellJob("holder", "0 13 * * *", 5*time.Minute, uses("db", 1)),
		shellJob("waits", "1 13 * * *", time.Minute, inShop, uses("db", 1)),
		shellJob("other", "10 13 * * *", time.Minute, uses("db", 1)))
	r.Resources = []placement.Resource{{Name: "db", Capacity: 1}}
	r.SetScope(access.Scope{
		Name:   "shop",
		RunAs:  []string{access.AnyUser},
		Quotas: map[access.Quota]int64{access.QuotaRuns: 1},
	})
	if report, _ := rehearsed(t, r, 1); report.Late != 1 {
		t.Error(report.Sentence())
	}
}

func TestTheLineForAQuotaOutlivesItsLeader(t *testing.T) {
	r := hours(2, 3, 4)
	r.SetScope(access.Scope{
		Name:   "shop",
		RunAs:  []string{access.AnyUser},
		Quotas: map[access.Quota]int64{access.QuotaRuns: 1},
	})
	for _, name := range []string{"a", "b", "c", "d"} {
		r.Jobs = append(r.Jobs, shellJob(name, "5 12 * * *", 10*time.Minute, func(j *job.Job) {
			// One run on three members.
			j.Metadata = map[string]string{job.ScopeKey: "shop"}
			j.Targets = placement.TargetsAll
		}))
	}
	r.Faults = []Fault{{At: noon.Add(10 * time.Minute), Member: "leader", For: time.Minute}}
	_, runs := rehearsed(t, r, 1)
	slices.SortFunc(runs, func(a, b RunResult) int { return a.Started.Compare(b.Started) })
	if len(runs) != 4 || runs[0].Started.IsZero() {
		t.Fatalf("the runs are %v", runs)
	}
	for i := 1; i < len(runs); i++ {
		if gap := runs[i].Started.Sub(runs[i-1].Started); gap < 10*time.Minute || gap > 11*time.Minute {
			t.Errorf("run %d starts %v after the one before", i+1, gap)
		}
	}
}
