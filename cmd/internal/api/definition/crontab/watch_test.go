package crontab

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
)

func watch(text, ping string) (string, []api.Job) {
	entries, _ := Parse(text, false)
	jobs, _ := Jobs(entries, Source{Watch: true}, map[string]bool{})
	return Watch(text, entries, "/usr/bin/orrery", ping), jobs
}

func TestWatchOnlyAddsLines(t *testing.T) {
	got, jobs := watch(`MAILTO=ops@example.com
# Once a night.
0 3 * * *	backup "$(date +\%F)"%yes
@reboot  warm-up

SHELL=/bin/bash
0 25 * * * never
@hourly tick`, "URL")
	want := `MAILTO=ops@example.com
# Once a night.
SHELL=/usr/bin/orrery
ORRERY_PING=URL
ORRERY_JOB=backup
0 3 * * *	backup "$(date +\%F)"%yes
ORRERY_JOB=warm-up
@reboot  warm-up
ORRERY_JOB=""

SHELL=/bin/bash
SHELL=/usr/bin/orrery
ORRERY_SHELL=/bin/bash
0 25 * * * never
ORRERY_JOB=tick
@hourly tick
ORRERY_JOB=""
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	wantJobs := []api.Job{
		{
			Name:        "backup",
			Schedule:    "0 3 * * *",
			Executor:    "elsewhere",
			OwnerEmail:  "ops@example.com",
			Description: "Once a night.",
		},
		{Name: "warm-up", Schedule: "@manually", Executor: "elsewhere", OwnerEmail: "ops@example.com"},
		{Name: "tick", Schedule: "@hourly", Executor: "elsewhere", OwnerEmail: "ops@example.com"},
	}
	for i := range wantJobs { // no success is mailed
		wantJobs[i].Notify = &api.Notify{When: api.Words{"failure", "recovery", "missed", "late"}}
	}
	if diff := cmp.Diff(wantJobs, jobs); diff != "" {
		t.Error(diff)
	}
}

func TestWatchedLinesKeepTheirNames(t *testing.T) {
	text := "@daily backup\nORRERY_JOB=backup\n@daily dump\n@daily report"
	jobs, notes := jobsOf(t, text, false, Source{})
	var names []string
	for _, job := range jobs {
		names = append(names, job.Name)
	}
	got := strings.Join(names, " ")
	if got != "backup-2 backup report" || notes != "line 4: report: ORRERY_JOB=backup already names another line" {
		t.Errorf("names %s, notes %q", got, notes)
	}
	jobs, _ = jobsOf(t, text, false, Source{Prefix: "db1-"})
	if jobs[0].Name != "db1-backup" || jobs[1].Name != "backup" {
		t.Errorf("with a prefix: %s, %s", jobs[0].Name, jobs[1].Name)
	}
}

// Watching changes nothing about the jobs that a crontab yields, and watching again only replaces the URL.
func TestWatchingIsInvisibleToImports(t *testing.T) {
	lines := []string{
		"", "# why", "#@daily old", "SHELL=/bin/bash", "SHELL = '/bin/sh'", "A=b", "@daily x",
		"@daily x%y", "@reboot z", "61 * * * * wrong", "nonsense",
	}
	rapid.Check(t, func(r *rapid.T) {
		text := strings.Join(rapid.SliceOf(rapid.SampledFrom(lines)).Draw(r, "lines"), "\n") + "\n"
		once, _ := watch(text, "OLD")
		want, _ := jobsOf(t, text, false, Source{})
		got, _ := jobsOf(t, once, false, Source{})
		if diff := cmp.Diff(want, got); diff != "" {
			r.Fatalf("%s\n%s", once, diff)
		}
		if twice, _ := watch(once, "NEW"); twice != strings.ReplaceAll(once, "OLD", "NEW") {
			r.Fatalf("once:\n%s\ntwice:\n%s", once, twice)
		}
	})
}
