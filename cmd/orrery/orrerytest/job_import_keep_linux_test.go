package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestAnImportKeepsWhatItsFileCannotSay(t *testing.T) {
	s := newMemorySession(t)
	edit := func(job, old, new string) {
		s.apply(strings.Replace(s.do("job export --keys dkron "+job), old, new, 1), "update")
	}
	const added = "notify: {when: [failure]}\ndays: {except: [12-25]}\nowner: ann\nexecutor:"

	const crontab, noMail = "job import crontab - --timezone UTC --apply --keys dkron", "MAILTO=\"\"\n"
	s.pipe(noMail+"OLD=1\n0 3 * * * backup", crontab, exit.OK, "create")
	edit("backup", "executor:", "retries: 2\ndisabled: true\noverlap: queue\nqueue_limit: 3\n"+added)
	edit("backup", "executor_config:", "executor_config:\n  mem_limit: 1GB")
	before := s.do("job export backup")
	s.pipe(
		noMail+"OLD=1\n0 3 * * * backup",
		crontab,
		exit.OK,
		"unchanged: 1 definition",
		"job backup keeps these settings from the cluster: owner, disabled, retries, executor_config.mem_limit, days, overlap, queue_limit, notify\n",
	)
	s.pipe(noMail+"0 4 * * * backup", crontab, exit.OK, "update +backup +schedule,metadata,executor_config ")
	after := s.do("job export backup")
	if strings.Contains(after, "OLD") || !strings.Contains(after, "mem_limit") || !strings.Contains(before, "OLD") {
		t.Errorf("before:\n%s\nafter:\n%s", before, after)
	}
	s.pipe(noMail+"0 4 * * * backup", crontab+" --watch "+s.dir+" --ping "+examplePing, exit.OK,
		"loses its setting retries: ", "loses its setting overlap: ", "loses its setting executor_config.mem_limit: ",
		"keeps these settings from the cluster: owner, disabled, days, notify\n")
	s.pipe(noMail+"0 4 * * * backup", crontab, exit.OK, "keeps these settings from the cluster: owner, disabled, days, notify\n")

	const checks = "job import healthchecks - --apply --keys dkron"
	s.pipe(`{"checks": [{"slug": "sync", "tags": "a", "status": "paused", "timeout": 60, "grace": 60, "uuid": "c3a9e0f4-6b2d-4e18-a7c5-90d1f8b24e37"}]}`, checks, exit.OK, "create")
	edit("sync", "executor:", "notify: {when: [failure]}\nowner: ann\nexecutor:")
	s.pipe(
		`{"checks": [{"slug": "sync", "timeout": 60, "grace": 60}]}`,
		checks,
		exit.OK,
		"update +sync +disabled,metadata ",
		"keeps these settings from the cluster: owner, executor_config.uuid, notify\n",
	)

	const dkron, job = "job import dkron - --apply --keys dkron", `[{"name": "old", "schedule": "@every 1h", "concurrency": "forbid", "executor": "shell", "executor_config": {"command": "date"}`
	s.pipe(job+`, "displayname": "Old"}]`, dkron, exit.OK)
	edit("old", "concurrency: forbid", "overlap: queue\ntimeout: 1h\nnotify: {when: [failure]}")
	s.pipe(job+"}]", dkron, exit.OK, "keeps these settings from the cluster: overlap, timeout, notify\n")
	s.do("job export old", "^name: old\nschedule:", "overlap: queue", "failure")

	s.apply("{calendar: closed, description: ours, dates: [01-01]}")
	s.pipe("2027-05-01,May Day", "calendar import - --name closed --apply", exit.OK, "update +calendar closed +dates ")
}
