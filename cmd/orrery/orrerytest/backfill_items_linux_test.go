package orrerytest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// tally is the command of a job that notes each run in the file ran, as JOB.DAY followed by its item. It fails if the
// file broken has that line.
const tally = `'run=$ORRERY_JOB.${ORRERY_DATE##*-0}$t; echo $run >> DIR/ran; ! grep -qxF $run DIR/broken'`

// breakRuns chooses the runs of [tally] that fail from now on.
func breakRuns(s session, runs ...string) { s.write("broken", strings.Join(runs, "\n")) }

// expectRuns checks which runs of [tally] have happened since the last call, in any order.
func expectRuns(s session, want ...string) {
	s.Helper()
	text, _ := os.ReadFile(filepath.Join(s.dir, "ran"))
	got := strings.Fields(string(text))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		s.Fatalf("ran %v, want %v", got, want)
	}
	s.write("ran", "")
}

func TestABackfillRepeatsOnlyFailedItems_long(t *testing.T) {
	s := newSession(t)
	s.apply(strings.ReplaceAll(`
- {name: first, schedule: "0 0 0 * * * 2024,2100", command: TALLY}
- {name: extract, needs: [{job: first}], each: {t: [a, b, c]}, command: TALLY}
- {name: load, needs: [{job: extract}], each: {t: {from: extract}}, command: TALLY}
- {name: report, needs: [{job: load}], command: TALLY}`, "TALLY", tally))
	breakRuns(s, "first.1", "extract.2a", "load.2b", "extract.3a", "extract.3b", "report.4", "extract.5c")
	s.pipe("", "job backfill first --from 2024-03-01 --to 2024-03-05 --wait", exit.Failed)
	s.write("ran", "")

	breakRuns(s, "extract.3b")
	s.do("execution retry extract --wait")
	s.until("execution list report --date 2024-03-05", "succeeded")
	expectRuns(s, "extract.5c", "load.5c", "report.5")

	const repeat = "job backfill first --failed "
	s.do(repeat+"--dry-run", `REPAIRS`, `first +1 `, `extract +2 .* 2\n`, `load +1 .* 1\n`, `report +1 .* 1\n`)
	s.pipe("", repeat+"--wait", exit.Failed, "2 of 10 executions did not succeed", `load .* 2024-03-03`)
	expectRuns(s,
		"first.1", "extract.1a", "extract.1b", "extract.1c", "load.1a", "load.1b", "load.1c", "report.1",
		"extract.2a", "load.2a", "load.2b", "report.2",
		"extract.3a", "extract.3b", "load.3a",
		"report.4",
	)

	breakRuns(s)
	s.do(repeat + "--wait")
	expectRuns(s, "extract.3b", "load.3b", "report.3")
	s.pipe("", repeat, exit.Conflict, "has no dates that did not succeed")
}

func TestABackfillRepairsItemsThatWaitForOtherJobs_long(t *testing.T) {
	s := newSession(t)
	s.apply(strings.ReplaceAll(`
- {name: rates, schedule: "0 0 0 * * * 2024,2100", params: {p: {default: x}}, command: TALLY}
- {name: bill, schedule: "0 0 1 * * * 2024,2100", wait_for: [{job: rates}], each: {t: [a, b]}, command: TALLY}
- {name: close, schedule: "0 0 2 * * * 2024,2100", wait_for: [{job: bill}], command: TALLY}`, "TALLY", tally))
	const backfill = "job backfill rates bill close --wait "
	breakRuns(s, "bill.1b")
	s.pipe("", backfill+"--from 2024-03-01 --to 2024-03-01", exit.Failed)
	expectRuns(s, "rates.1", "bill.1a", "bill.1b")

	s.pipe("", backfill+"--failed -p p=y", exit.Failed, "all items of 2024-03-01 run again, because you passed a parameter")
	expectRuns(s, "rates.1", "bill.1a", "bill.1b")

	breakRuns(s)
	s.do(backfill + "--failed")
	expectRuns(s, "bill.1b", "close.1")
}
