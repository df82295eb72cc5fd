package orrerytest

import (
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
