package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestParametersReachCommandsAsVariables_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
name: report
schedule: "0 0 0 1 1 * 2024,2100"
params: {customer: {type: number, default: 1}, note: {default: ""}, password: {secret: true, default: ""}}
command: echo "$customer $note $password."`)
	s.do(
		`job run report -p customer=42 -p 'note=a,"b"=$(id)' -p password=hunter2-hunter2 --wait`,
		`42 a,"b"=\$\(id\) \[redacted\]\.`,
	)
	for _, command := range []string{"execution get report", "execution why 1"} {
		if shown := s.do(command, "42", "password"); strings.Contains(shown, "hunter2") {
			t.Errorf("%s shows the secret:\n%s", command, shown)
		}
	}
	s.pipe("", "job run report -p customer=many", exit.Usage, "customer", "number")
	s.pipe("", "job run report -p custmer=1", exit.Usage, `did you mean "?customer`)
	s.do("job backfill report --from 2024-01-01 --to 2024-01-01 -p customer=7 --wait")
	s.do("execution logs report", `^7 `)
	s.apply(`{name: plain, command: "true", schedule: "@manually"}`)
	s.pipe("", "job run plain -p customer=1", exit.Usage)
}

func TestAKeyRunsOnce_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: remind, params: {customer: {}}, overlap: skip, command: "echo $customer >> DIR/reminded"}`)
	s.do("job run remind -p customer=1 --at 2199-03-03T09:00 --key a/1", "due at 2199-03-03 09:00:00Z")
	generated := s.id("job run remind -p customer=2 --at 1h")
	s.do("booking list remind", `customer=2\n.*customer=1\n`)
	s.do("job next remind", "2 bookings waiting")
	s.do("booking cancel remind " + generated)

	s.do("job run remind -p customer=3 --at 1s --key a/1 --wait", "succeeded")
	s.do("job run remind -p customer=4 --key a/1", "has execution 1: succeeded")
	s.do("job run remind -p customer=5 --key b --wait")
	s.untilFile("reminded", "3", "5")
	s.do("booking get remind a/1", `succeeded +1 `)
	s.pipe("", "booking cancel remind a/1", exit.Conflict)
}

func TestARepairChecksItsArguments_long(t *testing.T) {
	s := newSession(t)
	s.apply(`[{name: a, schedule: "@manually", command: "test -e DIR/fixed"}, {name: "7", schedule: "@manually", command: "test -e DIR/fixed"}]`)
	s.do("execution list -o json", `\[\]`)
	a, seven := s.id("job run a"), s.id("job run 7")
	s.latest("a", "failed")
	s.latest("7", "failed")
	for _, command := range []string{"done", "retry", "release"} {
		s.pipe("", "execution "+command+" no-such-job "+a, exit.NotFound, "it belongs to a")
	}
	s.do("execution retry "+a+" "+seven, "3\n4\n")
	s.until("execution get 7 4", "state: failed")
	s.do("execution retry 7 4", "5\n")
}

func TestARepairedChainContinuesWithItsValues_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: fetch, params: {customer: {}}, command: "echo rows=12 >> $ORRERY_RESULTS"}
- {name: load, needs: [{job: fetch}], params: {rows: {}}, command: "test -e DIR/fixed && echo loaded=$rows >> $ORRERY_RESULTS"}
- {name: join, needs: [{job: fetch}, {job: load}], params: {customer: {}, loaded: {}}, command: "echo $customer/$loaded >> DIR/joined"}`)
	s.do("job run fetch -p customer=a --wait")
	failed := s.latest("load", "failed")
	s.do("execution why "+failed, "rows=12 from fetch 1")
	s.do("execution done " + failed + " -p loaded=0")
	s.untilFile("joined", "a/0")
	s.pipe("", "execution retry "+failed, exit.Conflict, "already")
	s.do("job history load", "REPAIRED BY")

	root := s.id("job run fetch -p customer=b")
	s.latest("load", "failed")
	s.write("fixed", "")
	s.do("execution retry "+root+" --wait", "of load")
	s.untilFile("joined", "a/0", "b/12")
}

func TestASuccessByHandEndsPauseAfter_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: flaky, schedule: "* * * * * *", pause_after: 2, command: "test -e DIR/fixed"}`)
	s.until("pause list", `failing-flaky +active`)
	s.do("resume failing-flaky --missed skip")
	s.until("pause list", `failing-flaky +active`)
	s.write("fixed", "")
	s.do("job run flaky --wait")
	s.until("execution list flaky --cause scheduled", "succeeded")
}

func TestALockIsHeldByOneRunAtATime(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`
- {resource: db1, capacity: 1, description: the shop's database}
- {name: dump, schedule: "@manually", uses: {db1: 1}, command: hang}
- {name: reindex, schedule: "@manually", uses: {db1: 1}, command: "true"}`)
	holder := s.id("job run dump")
	s.latest("dump", "running")
	waiter := s.id("job run reindex")
	s.until("resource queue db1", "holding +"+holder+" +dump", "waiting +"+waiter+" +reindex")
	s.do("execution why "+waiter, "db1", "dump")
	s.do("resource list", `db1 +1 of 1 .* dump,reindex`)
	s.pipe("", "resource delete db1", exit.Conflict, "dump")
	s.do("resource set db1 2")
	s.do("execution wait " + waiter)
	s.pipe(
		s.do("job export", "capacity: 2", "the shop's database"), "job plan -f -", exit.OK,
		`unchanged: \d+ definitions`,
	)
}
