package orrerytest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestABackfillPassesItsDatesAlongTheChain_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: ledger, schedule: "0 0 2 * * * 2020-2024,2100", for_date: previous, days: {except: ["SAT,SUN"]}, command: "echo $ORRERY_DATE >> DIR/ledger; test $ORRERY_DATE != 2024-03-05"}
- {name: publish, needs: [{job: ledger}], overlap: queue, command: "echo $ORRERY_DATE >> DIR/publish"}`)
	s.do(
		"job backfill ledger --from 2024-02-29 --to 2024-03-04 --dry-run",
		`ledger +3 .* 2024-03-01 02:00:00Z +2024-03-05 02:00:00Z`,
	)
	s.do("job backfill ledger --from 2024-02-29 --to 2024-03-04 --latest-first --wait")
	s.untilFile("ledger", "2024-03-04", "2024-03-01", "2024-02-29")
	s.untilFile("publish", "2024-03-04", "2024-03-01", "2024-02-29")
	s.do("job history publish", `DATE +CPU +MEMORY\n`, `2024-02-29 +\S+ +\S+\n`)
	s.pipe(
		"", "job backfill ledger --from 2024-03-05 --to 2024-03-06 --wait", exit.Failed, "1 of 3 executions did not succeed",
	)
	s.pipe("", "job backfill ledger --from 2020-01-01 --to 2024-03-06", exit.Usage, "512")
}

func TestACancelledBackfillStrandsNothing(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`{name: slow, schedule: "0 0 0 1 1 * 2020-2024,2100", command: hang}`)
	s.do("job backfill slow --from 2020-01-01 --to 2024-12-31 --parallel 2")
	s.until("job backfill slow -o json", `"running": 2`, `"waiting": 3`)
	s.do("job backfill slow --cancel")
	s.until("job backfill slow -o json", `"running": 2`, `"cancelled": 3`)
	s.do("job backfill slow --cancel --running")
	s.pipe("", "job backfill slow --wait", exit.Failed, "5 of 5 executions did not succeed")
	s.pipe("", "status", exit.Failed, "running or waiting executions: 0", "for 2020-01-01", "for 2021-01-01")
}

func TestABackfillKnowsItsFailedDates_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: load, schedule: "@every 24h", params: {tag: {default: none}}, command: "echo $tag$ORRERY_DATE >> DIR/load"}
- {name: check, needs: [{job: load}], command: "test -e DIR/mended -o $ORRERY_DATE = 2024-03-02"}`)
	s.pipe("", "job backfill check --from 2024-03-01 --to 2024-03-03", exit.Usage, "backfill load, and check follows")
	s.pipe("", "job backfill load --failed", exit.Conflict, "has had no backfill")
	s.pipe(
		"",
		"job backfill load --from 2024-03-01 --to 2024-03-03 -p tag=x --wait",
		exit.Failed,
		"2 of 6 executions did not succeed",
		`check .* 2024-03-01,2024-03-03`,
	)
	s.do("job backfill check", "check did not succeed for 2024-03-01, 2024-03-03", "job retry check --all")
	s.write("mended", "")
	s.do("job backfill load --failed --wait", `check +2 .* 2\n`)
	s.untilFile("load", "x2024-03-01", "x2024-03-02", "x2024-03-03")
	s.pipe("", "job backfill load --failed", exit.Conflict, "has no dates that did not succeed")

	s.apply(`{name: stops, schedule: "0 0 0 * * * 2024,2100", command: "echo $ORRERY_DATE >> DIR/stops; test $ORRERY_DATE != 2024-03-02"}`)
	s.pipe(
		"",
		"job backfill stops --from 2024-03-01 --to 2024-03-04 --stop-on-failure --wait",
		exit.Failed,
		"3 of 4 executions did not succeed",
	)
	s.do("job dismiss stops --date 2024-03-02")
	s.do("job backfill stops", "did not succeed for 2024-03-03, 2024-03-04", "--state cancelled,skipped")
	s.untilFile("stops", "2024-03-01", "2024-03-02")
}

func TestABackfilledReportFollowsAllImports_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: import, schedule: "0 0 */6 * * * 2024,2100", command: "echo i >> DIR/order"}
- {name: report, schedule: "0 30 23 * * * 2024,2100", wait_for: [{job: import}], command: "echo r >> DIR/order"}`)
	s.do("job backfill import report --from 2024-03-01 --to 2024-03-01 --wait")
	s.untilFile("order", "i", "i", "i", "i", "r")
}
