package main

import (
	"regexp"
	"strings"
	"testing"
)

func TestThePrintedStepsSwitchFromCronJobs_long(t *testing.T) {
	s := newSession(t)
	manifest := cronJobManifest("shop", "report", "concurrencyPolicy: Forbid")
	jobs, stderr, _ := run(t, manifest, "job", "import", "kubernetes", "-")
	steps := regexp.MustCompile(`(?m)^  orrery (.*?)(?: &&)?$`).FindAllStringSubmatch(stderr, -1)
	if len(steps) != 3 {
		t.Fatalf("expected pause, apply and resume in\n%s", stderr)
	}
	s.do(steps[0][1])
	s.pipe(jobs, strings.Replace(steps[1][1], "jobs.yml", "-", 1), exitOK, "create")
	s.do("job get report -o json", `"paused_by": ?"cronjobs"`)
	s.do(steps[2][1])
	if job := s.do("job get report -o json"); strings.Contains(job, "paused_by") {
		t.Errorf("the job is still paused: %s", job)
	}

	const again = "job import kubernetes - --apply"
	s.apply(jobs+"owner: ann\n", "update")
	s.pipe(manifest, again, exitOK, "unchanged", "keeps owner\n")
	s.pipe(cronJobManifest("shop", "report", ""), again, exitOK, "update +report +overlap,queue_keep ")
}
