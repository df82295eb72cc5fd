package rehearse

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

func TestAScopeConfinesRehearsedJobs(t *testing.T) {
	for _, test := range []struct{ runAs, su, want string }{
		{"", "", "Members with run-as=www, team=shop are full"}, // unknown users
		{"www, batch", "batch", "Members with run-as=batch, team=shop are full"},
		{"www", "batch", "There is no member with run-as=batch, team=shop."},
	} {
		inShop := func(j *job.Job) {
			j.Metadata = map[string]string{job.ScopeKey: "shop"}
			j.ExecutorConfig = map[string]string{"su": test.su}
		}
		r := hours(
			2,
			3, 1, shellJob("a", "0 13 * * *", 10*time.Minute, inShop),
			shellJob("b", "0 13 * * *", 10*time.Minute, inShop),
		)
		r.Members[1].Tags, r.Members[1].RunAs = map[string]string{"team": "shop"}, test.runAs
		r.SetScope(access.Scope{Name: "shop", Members: r.Members[1].Tags, RunAs: []string{"www", "batch"}})
		report, err := r.Run(1, nil)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(report.Sentence(), test.want) {
			t.Errorf("%+v: %s", test, report.Sentence())
		}
		for _, m := range report.Members {
			if want := m.Name == "m2" && test.runAs != "www"; want != (m.Runs == 2) || (!want && m.Runs > 0) {
				t.Errorf("%+v: %s has %d runs", test, m.Name, m.Runs)
			}
		}
	}
}

// A job that no member can run waits all day beside free slots. That is not for lack of slots.
func TestWhatMembersLackIsNamed(t *testing.T) {
	docker := func(j *job.Job) {
		j.Executor = "docker"
		j.ExecutorConfig = map[string]string{"image": "recs"}
	}
	uses := func(name string, amount int64) func(*job.Job) {
		return func(j *job.Job) { j.Uses = map[string]int64{name: amount} }
	}
	for want, c := range map[string]struct {
		needs func(*job.Job)
		first Member // the other one has two slots and a shell
	}{
		"There is no member with executor=docker.": {docker, Member{Executors: []string{"shell"}}},
		"There is no member with gpu=2.": {
			uses("gpu", 2), Member{Resources: map[string]int64{"gpu": 1}},
		},
		"There is no member with slots=3.": {uses("slots", 3), Member{}},
		"There is no member with memory=2GB.": {
			uses("memory", 2<<30), Member{Resources: map[string]int64{"memory": 1 << 30}},
		},
		"Members with executor=docker are full from 13:": {docker, Member{Executors: []string{"shell", "docker"}}},
		"Members with gpu=1 are full from 13:": {
			uses("gpu", 1), Member{Resources: map[string]int64{"gpu": 1}},
		},
	} {
		r := hours(3, 2, 2, shellJob("easy", "*/10 * * * *", time.Second))
		for _, name := range []string{"a", "b", "c"} {
			r.Jobs = append(r.Jobs, shellJob(name, "0 13 * * *", 10*time.Minute, c.needs))
		}
		r.Members[0].Executors, r.Members[0].Resources = c.first.Executors, c.first.Resources
		r.Members[1].Executors, r.Members[1].Resources = []string{"shell"}, map[string]int64{"memory": 1 << 30}
		report, _ := rehearsed(t, r, 1)
		if got := report.Sentence(); !strings.Contains(got, want) || strings.Contains(got, "All members") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestARemoteWorkerGetsOnlyTheJobsThatNameIt(t *testing.T) {
	berlin := map[string]string{"site": "berlin"}
	in := func(scope string, tags map[string]string) func(*job.Job) {
		return func(j *job.Job) {
			j.Metadata = map[string]string{job.ScopeKey: scope}
			j.Tags = tags
		}
	}
	r := hours(2, 2, 1,
		shellJob("named", "30 13 * * *", time.Second, in("shop", berlin)),
		shellJob("foreign", "0 13 * * *", time.Second, in("lab", berlin)),
		shellJob(
			"a",
			"0 13 * * *",
			time.Second,
			in("shop", nil),
		),
		shellJob("b", "0 13 * * *", time.Second, in("shop", nil)),
	)
	r.Members[1] = Member{
		Name:   "till",
		Slots:  9,
		Tags:   berlin,
		Remote: placement.Remote{Admission: 1, Scope: "shop", Tags: berlin},
	}
	report, _ := rehearsed(t, r, 1)
	for _, m := range report.Members {
		if want := map[string]int{"m1": 2, "till": 1}[m.Name]; m.Runs != want {
			t.Errorf("%s has %d runs, want %d", m.Name, m.Runs, want)
		}
	}
	if got := report.Sentence(); !strings.Contains(got, "no member with remote=false, site=berlin") {
		t.Error(got)
	}

	r.Jobs = slices.Delete(r.Jobs, 1, 2)
	r.Jobs[0].Load = true
	r.Members[1].Load = true
	if report, _ = rehearsed(t, r, 1); len(report.Members) != 1 || len(report.Groups) != 1 {
		t.Errorf("another team sees %+v in %d groups", report.Members, len(report.Groups))
	}
}
