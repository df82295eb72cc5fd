package orrerytest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// neverSays runs a command, and fails if it prints a text.
func (s session) neverSays(command, text string) {
	s.Helper()
	stdout, stderr, _ := run(s.T, "", append(strings.Fields(command), "--addr", s.addr)...)
	if strings.Contains(stdout+stderr, text) {
		s.Fatalf("orrery %s says %q:\n%s%s", command, text, stdout, stderr)
	}
}

func TestABackfillNeverAdvisesToRepeatSettledDates_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: ledger, schedule: "0 0 0 * * * 2024,2100", command: "test -e DIR/fixed"}`)
	const backfill = "job backfill ledger"
	s.pipe("", backfill+" --from 2024-03-01 --to 2024-03-04 --wait", exit.Failed, backfill+" --failed")
	s.neverSays(backfill+" --failed --dry-run", "warning")
	s.do("execution list ledger --during 2024-03", "when executions were created.*--date")

	s.pipe("", "execution done ledger", exit.Usage, `\d+ \(2024-03-01\)`, "or --date")
	s.pipe("", "execution done ledger --date 2024-03-09", exit.NotFound, "in need of repair for 2024-03-09")
	s.pipe("", "execution done ledger --date March", exit.Usage, "--date")
	s.pipe("", "execution done 1 --date 2024-03-01", exit.Usage, "--date needs JOB alone")
	s.do("execution done ledger --date 2024-03-01", `marked execution \d+ of ledger for 2024-03-01 as done`)
	s.do("job dismiss ledger --date 2024-03-02")
	s.write("fixed", "")
	s.do("job run ledger --date 2024-03-03 --wait")
	s.do(backfill, "did not succeed for 2024-03-04\n", "orrery job retry ledger --all")
	s.neverSays(backfill+" --wait", "--failed")

	s.do("job retry ledger --all --wait")
	s.do(backfill, "nothing is left to repeat")
	s.pipe("", backfill+" --failed", exit.Conflict, "nothing left to repair")
}

func TestAStrandedJobNamesItsCure_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: match, schedule: "@manually", command: "test ! -e DIR/broken"}
- {name: report, needs: [{job: match}], command: "true"}`)
	s.do("job run match --wait")
	s.latest("report", "succeeded")
	s.neverSays("execution why report", "needs attention")
	s.write("broken", "")
	s.pipe("", "job run match --wait", exit.Failed)
	cure := "stopped at match.*orrery execution retry " + s.latest("match", "failed")
	s.until("execution why report", cure)
	s.pipe("", "job retry report", exit.NotFound, cure)
	s.neverSays("job retry report", "job run")
	s.do("job run report", cure)
}

func TestAWaitNamesTheFailureThatALaterSuccessLeaves(t *testing.T) {
	s := newMemorySession(t)
	const imp = `{name: imp, schedule: "@manually", params: {customer: {default: all}}, command: %q}`
	s.apply(fmt.Sprintf(imp, "false"))
	const report = `{name: report, schedule: %q, overlap: skip, wait_for: [{job: imp}], command: "true"}`
	s.apply(fmt.Sprintf(report, "0 0 0 * * * 2100"))
	s.pipe("", "job run imp --wait", exit.Failed)
	s.apply(fmt.Sprintf(imp, "true"))
	s.do("job run imp -p customer=acme --wait")
	s.apply(fmt.Sprintf(report, "* * * * * *"))
	s.until("execution why report", `An execution of imp for \S+ ended as failed, and the later execution \d+`)
}

func TestAdviceOffersAlternativesToARetry(t *testing.T) {
	s := newMemorySession(t)
	const bill = `{name: bill, schedule: "@manually", params: {rate: {}}, command: %q}`
	s.apply(fmt.Sprintf(bill, "false"))
	s.do("job run bill -p rate=1")
	failed := s.latest("bill", "failed")
	s.apply(fmt.Sprintf(bill, "true"))
	s.do("job run bill -p rate=2 --wait")
	s.do("job run bill -p rate=3 --at 2100-01-01T00:00:00Z")
	s.do("job attention bill", "orrery execution done "+failed+".*orrery execution retry "+failed)
	s.do("job run bill -p rate=1 --at 2100-01-02T00:00:00Z")
	s.do("job attention bill", `booking \S+ will run it with the same values at 2100-01-02T00:00:00Z`)
}

func TestARetryOfASuccessNamesTheDismissedJobsThatItRuns(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`
- {name: load, schedule: "@manually", command: "true"}
- {name: check, needs: [{job: load}], command: "true"}
- {name: mail, needs: [{job: check}], command: "false"}`)
	load := s.id("job run load")
	mail := s.latest("mail", "failed")
	s.do("job dismiss mail")
	s.do("execution retry "+load, "execution "+mail+" of mail, which was dismissed")
}

func TestABackfillRepeatsTheDatesOfAJobThatWasDisabled(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`
- {name: load, schedule: "0 0 0 * * * 2024,2100", command: "true"}
- {name: mail, needs: [{job: load}], command: "true"}`)
	s.do("job disable mail")
	s.do("job backfill load --from 2024-03-01 --to 2024-03-02")
	s.until("job backfill load", `mail +2 .* 2\n`)
	s.pipe("", "job backfill load --failed", exit.Conflict, "has no dates that did not succeed")
	s.do("job enable mail")
	s.do("job backfill load --failed --wait")
	s.do("execution list mail --date 2024-03-02", "succeeded")
	s.neverSays("job attention", "mail")
	s.pipe("", "job backfill load --failed", exit.Conflict, "has no dates that did not succeed")
}

func TestChangesWarnOfWhatTheyLose(t *testing.T) {
	s := newMemorySession(t)
	says := func(stdin, command string, code int, pattern string) {
		t.Helper()
		if _, err := s.try(stdin, command, code, pattern); err != nil {
			t.Error(err)
		}
	}
	const job = `{name: report, schedule: %q, for_date: previous, command: "true", %s}`
	s.apply(fmt.Sprintf(job, "0 0 8 * * * 2100", "history: 500"))
	for history, want := range map[string]string{"history: 5": "to 5, .*including failures", "": "to 100, "} {
		says(fmt.Sprintf(job, "0 0 8 * * * 2100", history), "job plan -f -", exit.Failed, "lowered from 500 "+want)
	}
	s.do("job skip report")
	s.do("job skip report")
	says(fmt.Sprintf(job, "0 0 8,20 * * * 2100", ""), "job plan -f -", exit.Failed, "skips 3 due times instead of 2")
	s.do("resume skip-report")
	says("", "job disable report", exit.OK, "orrery job run report --date 2099-12-31")
	says("", "setting set lost_after 10s", exit.OK, "default kill_grace")
	s.neverSays("setting set lost_after 20s", "kill_grace")
}
