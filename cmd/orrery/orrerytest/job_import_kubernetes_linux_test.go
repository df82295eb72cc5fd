package orrerytest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestThePrintedStepsSwitchFromCronJobs(t *testing.T) {
	s := newMemorySession(t)
	manifest := cronJobManifest("shop", "report", "concurrencyPolicy: Forbid")
	jobs, stderr, _ := run(t, manifest, "job", "import", "kubernetes", "-")
	steps := regexp.MustCompile(`(?m)^  orrery (.*?)(?: &&)?$`).FindAllStringSubmatch(stderr, -1)
	if len(steps) != 3 {
		t.Fatalf("expected pause, apply and resume in\n%s", stderr)
	}
	s.do(steps[0][1])
	s.pipe(jobs, strings.Replace(steps[1][1], "jobs.yml", "-", 1), exit.OK, "create")
	s.do("job get report -o json", `"paused_by": ?"cronjobs"`)
	s.do(steps[2][1])
	if job := s.do("job get report -o json"); strings.Contains(job, "paused_by") {
		t.Errorf("the job is still paused: %s", job)
	}

	const again = "job import kubernetes - --apply"
	s.apply(jobs+"owner: ann\n", "update")
	s.pipe(manifest, again, exit.OK, "unchanged", "keeps these settings from the cluster: owner\n")
	s.pipe(cronJobManifest("shop", "report", ""), again, exit.OK, "update +report +overlap,queue_keep ")
}

func TestAnImportedCronJobStaysWithItsNamespace(t *testing.T) {
	s := newMemorySession(t)
	const apply = "job import kubernetes - --apply"
	shop, bank := cronJobManifest("shop", "report", ""), cronJobManifest("bank", "report", "")
	shop = strings.Replace(shop, "name: main,", "name: main, env: [{name: DB_PASSWORD, value: hunter2}],", 1)
	s.pipe(shop, apply+" --tag site=berlin", exit.OK, "create", `warning.* kubernetes[:.] ?pod.*DB_PASSWORD`)
	s.pipe(bank, apply, exit.Failed, "exists for namespace shop, not bank: import with --prefix bank-, .* kubernetes-")
	s.pipe(bank, apply+" --prefix bank-", exit.OK, "create +bank-report")
	s.pipe(shop, apply, exit.OK, "unchanged")
	s.do("job get report -o json", `"shop:1"`, `"berlin"`)
}
