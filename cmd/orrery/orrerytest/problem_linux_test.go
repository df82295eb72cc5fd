package orrerytest

import (
	"errors"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestAPauseWithoutAnEndCanBeAcknowledged_long(t *testing.T) {
	s := newSession(t)
	pause := func() { s.do("pause set freeze --jobs 'a*'"); s.do("pause") }
	pause()
	s.pipe("", "status", exit.Failed, "pause freeze.* has no end", "the schedule is paused", "orrery problem list")
	s.do("problem list", `pause:freeze +\d{4}-`, `schedule-paused +\d{4}-`)
	s.pipe("", "problem acknowledge pause:frieze", exit.NotFound, "no problem")
	s.pipe("", "problem acknowledge pause:freeze --for 9999h", exit.Usage, "at most 92 days")
	s.do("problem acknowledge pause:freeze --note 'ticket 7'")
	s.do("problem acknowledge schedule-paused --for 1h")
	s.do("status", "all is well", "KNOWN +pause:freeze: acknowledged by .*: ticket 7")
	s.do("audit", "acknowledge .*pause:freeze: ticket 7")

	checked := func(problem string) {
		s.poll(func() error {
			if !strings.Contains(s.metrics(), problem) {
				return errors.New("the metrics lack " + problem)
			}
			return nil
		})
	}
	s.do("resume freeze")
	s.do("resume")
	s.do("pause set marker --jobs 'b*'")
	checked(`orrery_problem{subject="marker",topic="pause"} 1`)
	s.do("resume marker")
	pause()
	s.untilStatus("1 thing needs attention", "pause freeze.* has no end", "KNOWN +schedule-paused")
	s.do("problem acknowledge schedule-paused --undo", "is not acknowledged")
	s.pipe("", "status", exit.Failed, "2 things need attention")
}

func TestEveryCommandCountsTheSameProblems(t *testing.T) {
	s := newMemorySession(t)
	for job := range strings.FieldsSeq("a b c d e f g") { // more than have a sentence
		s.apply(`{name: ` + job + `, schedule: "@manually", command: "false"}`)
		s.do("job run " + job)
	}
	s.do("pause")
	s.untilStatus("8 things need attention")
	s.pipe("", "status -o json", exit.Failed, `"all_problems": 8`)
	s.do("problem list", "8 things need attention, including 7 jobs")
}

func TestCancelCuresAStuckRun_long(t *testing.T) {
	s := newSession(t)
	const job = `{name: sync, schedule: "@manually", command: "test ! -e DIR/hang || sleep 100"`
	s.apply(job + "}")
	s.do("job run sync --wait")
	s.write("hang", "")
	s.do("job run sync")
	s.until("job list", `sync .* running`)
	s.do("status")
	s.apply(job + ", notify: {slow_after: 1s}}")
	s.untilStatus("job sync is stuck: it has been running for .*slow_after is 1s; run orrery execution cancel 2")
	s.do("job list", `sync .* running .* stuck: `)
	s.do("job list -o json", `"status": "success"`)
	s.do("execution why 2", `is\s+stuck`)
	s.do("execution cancel 2")
	s.until("status", "all is well")

	s.apply(`
- {name: import, schedule: "@daily", disabled: true, command: "true"}
- {name: rare, schedule: "0 0 2 * * * 2024,2100", command: "true"}
- {name: report, schedule: "@every 1s", wait_for: [{job: import}], command: "true"}
- {name: summary, schedule: "@every 1s", wait_for: [{job: rare}], command: "true"}`)
	s.untilStatus("report is stuck: its execution waits for import, which is disabled",
		"summary is stuck: its execution waits for rare, which is not going to run for ")
}

func TestADeletedSecretIsListedBeforeItsJobFails(t *testing.T) {
	s := newMemorySession(t)
	s.pipe("hunter2hunter2", "secret set db", 0)
	s.apply(`{name: dump, schedule: "@manually", executor: shell, executor_config: {command: "true", env: {KEY: "secret://db"}}}`)
	s.do("status")
	s.do("secret delete db --force")
	s.pipe("", "status", exit.Failed, "job dump lacks a secret: not set: db; run orrery secret set db")
	s.pipe("hunter2hunter2", "secret set db", 0)
	s.do("status")
}
