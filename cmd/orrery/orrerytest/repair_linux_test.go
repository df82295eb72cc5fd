package orrerytest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestARetryReadsTheBodyAgain_long(t *testing.T) {
	s := newSession(t)
	const key = "a key that only the caller knows"
	s.pipe(key, "secret set shop", exit.OK)
	define := func(from string) {
		s.apply(
			`{name: order, triggers: [{call: "secret://shop"}], overlap: queue, params: {id: {from: ` +
				from + `, type: number}}, command: "echo $id >> DIR/orders"}`,
		)
	}
	body := func(id, padding int) string {
		return fmt.Sprintf(`{"order": {"id": %d}, "note": %q}`, id, strings.Repeat("x", padding))
	}
	define("oder.id")
	for i, padding := range []int{7000, 0, 70_000, 0} {
		if status := s.deliver("order", key, fmt.Sprint(i+1), body(i+1, padding)); status != 202 {
			t.Fatalf("delivery %d: status %d", i+1, status)
		}
	}
	s.until("booking list order --failed", `(?s)(missing: expected a number at oder.id.*){4}`)
	s.pipe("", "execution retry 1", exit.Usage, `oder\.id`)

	define("order.id")
	s.do("execution retry 1 --wait")
	s.do("booking get order call:1", "succeeded")
	s.pipe("", "booking retry order call:1", exit.Conflict, "has succeeded")
	s.deliver("order", key, "2", body(2, 0))
	s.deliver("order", key, "2", body(2, 0))
	s.untilFile("orders", "1", "2")
	s.pipe(
		"",
		"booking retry order --failed --wait",
		exit.Usage,
		`call:3: .*only up to 65536 are kept: give the values yourself`,
	)
	s.pipe("", "booking retry order call:3 -p id=three", exit.Usage, "expected a number")
	s.do("booking retry order call:3 -p id=3")
	s.untilFile("orders", "1", "2", "4", "3")
}

func TestFailedBookingsOutliveTheHistory_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: mail, history: 2, overlap: queue, params: {n: {}, pin: {secret: true}}, command: 'test $((n % 2)) = 0 -o -e DIR/fixed && test $pin = 4711-4711 && echo n=$n >> $ORRERY_RESULTS'}
- {name: note, needs: [{job: mail}], overlap: queue, queue_limit: 10, params: {n: {}}, command: "echo $n >> DIR/sent"}`)
	for n := range 8 {
		s.do(fmt.Sprintf("job run mail -p n=%d -p pin=4711-4711 --key k%[1]d", n+1))
	}
	s.untilFile("sent", "2", "4", "6", "8")
	s.pipe("", "execution get mail 1", exit.NotFound)
	s.do("booking list mail --failed", `(?s)k1 .*n=1 pin=\[redacted\].*k3 .*k5 .*k7 `)

	s.pipe("", "booking retry mail k1 --wait", exit.Failed)
	s.do("booking list mail --failed", `(?s)k3 .*k5 .*k7 .*k1 `)
	s.write("fixed", "")
	s.do("booking retry mail --failed", "failed bookings of mail: 4")
	s.untilFile("sent", "2", "4", "6", "8", "3", "5", "7", "1")
	s.do("booking list mail --failed -o json", `^\[\]`)
	s.do("job run mail -p n=1 -p pin=4711-4711 --key k1", "succeeded")
}

func TestARetryChangesValues_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: count, command: "echo rows=many >> $ORRERY_RESULTS", params: {table: {}}}
- {name: load, needs: [{job: count}], params: {rows: {type: number}, table: {}}, command: "echo $table/$rows >> DIR/loaded"}`)
	root := s.id("job run count -p table=a")
	failed := s.latest("load", "failed")
	s.pipe("", "execution retry "+failed+" -p row=1", exit.Usage, `did you mean rows`)
	s.pipe("", "execution retry "+failed+" -p table=b", exit.Usage, `rows from count 1.*expected a number`)
	s.pipe("", "execution retry "+root+" -p table=b", exit.Conflict, "has succeeded")
	s.do("execution retry " + failed + " -p rows=12")
	s.untilFile("loaded", "a/12")
}

func TestDoneChecksItsResults_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: count, command: "false", params: {table: {}}}
- {name: load, needs: [{job: count}], params: {rows: {type: number}, table: {}, mode: {default: full}, pin: {secret: true, default: ""}}, command: "echo $table/$rows/$mode/$pin >> DIR/loaded"}`)
	s.do("job run count -p table=a")
	done := "execution done " + s.latest("count", "failed")
	marked := s.id(done + " -p rows=1 -p mode=quick -p pin=4711 -p ticket=17")
	s.untilFile("loaded", "a/1/quick/4711")
	s.do("execution get count "+marked, `pin: .\[redacted\]`, `ticket: .?17`)

	s.do("job run count -p table=b")
	s.do(
		"execution done "+s.latest("count", "failed")+" -p rows=many -p mdoe=quick",
		"did you mean mode",
		"expected a number",
	)
}

func TestDoneWarnsOfMissingResults_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: count, schedule: "@manually", command: "false"}
- {name: load, needs: [{job: count}], params: {rows: {type: number}, table: {}}, command: "echo $table/$rows >> DIR/loaded"}
- {name: split, needs: [{job: count}], each: {part: {from: count.parts}}, command: "true"}`)
	s.do("job run count")
	s.do("execution done "+s.latest("count", "failed"),
		`warning: .*the downstream job "load".*rows: missing.*table: missing.*orrery execution retry ID -p rows=VALUE -p table=VALUE`,
		`warning: .*the downstream job "split".*parts.*orrery job run split --item NAME`)
	s.do("execution retry " + s.latest("load", "failed") + " -p rows=3 -p table=a")
	s.untilFile("loaded", "a/3")
}

func TestSecretResultsAreHandedOnSealed_long(t *testing.T) {
	s := newSession(t)
	s.pipe("correct-horse", "secret set db", exit.OK)
	s.write("login.sh", `echo "{\"url\": \"db://$DB@host\", \"token\": \"battery-staple\", \"conn\": {\"port\": 5432, \"password\": \"$DB\"}}" > $ORRERY_RESULTS`)
	s.apply(`
- {name: login, schedule: "@manually", command: "sh DIR/login.sh", executor_config: {env: "DB=secret://db"}}
- name: query
  needs: [{job: login}]
  params: {url: {}, token: {secret: true}, port: {from: login.conn.port, type: number}, password: {from: login.conn.password}}
  command: echo $url $token $port $password | tee DIR/got`)
	s.do("job run login --wait")
	s.untilFile("got", "db://correct-horse@host", "battery-staple", "5432", "correct-horse")
	query := s.latest("query", "succeeded")
	for _, command := range []string{
		"execution get login 1", "execution get query " + query, "execution why " + query, "execution logs query",
	} {
		shown := s.do(command, `\[redacted\]`)
		if strings.Contains(shown, "horse") || strings.Contains(shown, "staple") {
			t.Errorf("%s shows a secret:\n%s", command, shown)
		}
	}
}

func TestChildrenReadLongOutput_long(t *testing.T) {
	s := newSession(t)
	s.write(
		"create.sh",
		`echo warning >&2; printf '{"id": 7, "padding": "%0*d"}\n' "$size" 0; echo another >&2; exit $code`,
	)
	s.apply(`
- {name: create, params: {size: {}, code: {default: 0}}, command: "sh DIR/create.sh"}
- {name: use, needs: [{job: create, on: always}], params: {id: {from: create.output.id, default: none}}, command: 'echo $id/$((${#ORRERY_PARENT_OUTPUT} / 1000)) >> DIR/used'}`)
	s.do("job run create -p size=3500")
	s.untilFile("used", "7/3")
	s.do("job run create -p size=3500 -p code=1")
	s.untilFile("used", "7/3", "7/3")
	s.do("job run create -p size=5000")
	s.do("execution why "+s.latest("use", "failed"), `output\.id cannot be read.*4096 bytes`)
}

func TestJobRetryRepairsTheLatestFailure_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: export, schedule: "@manually", command: "true"}
- {name: clean, needs: [{job: export}], command: "true"}
- {name: enrich, needs: [{job: export}], command: "test -e DIR/fixed"}
- {name: load, needs: [{job: clean}, {job: enrich}], command: "echo loaded >> DIR/loaded"}`)
	s.pipe("", "job retry enrich", exit.NotFound, "no failed execution", "orrery job run enrich")
	s.pipe("", "job retry enrcih", exit.NotFound, "enrcih")
	s.pipe("", "job retry 'e*'", exit.NotFound, `no failed job matches e\*`)

	s.do("job run export")
	first := s.latest("enrich", "failed")
	s.pipe("", "execution retry enrich --wait", exit.Failed, "retrying execution "+first+" of enrich")
	s.pipe("", "job retry 'e*' --wait", exit.Failed, `retrying execution \d+ of enrich`)

	s.write("fixed", "")
	s.do("job run enrich --wait") // green, but the join still waits
	s.pipe("", "job retry enrich", exit.Conflict, "has done the work")
	s.do("execution done enrich")
	s.untilFile("loaded", "loaded")
	s.pipe("", "job retry enrich", exit.Conflict, "was already repaired")

	s.apply(`{name: alone, schedule: "@manually", command: "test -e DIR/again"}`)
	s.pipe("", "job run alone --wait", exit.Failed)
	s.write("again", "")
	s.do("job run alone --wait")
	s.pipe("", "job retry alone", exit.Conflict, "latest failure of alone", "has done the work")
}
