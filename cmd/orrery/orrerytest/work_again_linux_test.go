package orrerytest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// againStories are cases in which work meets a second execution: a redo, a manual run, or a late repair.
var againStories = map[string]func(s session){
	"a wrong success is redone with its parent's results": func(s session) {
		const jobs = `
- {name: fetch, schedule: "@manually", params: {c: {}}, command: "echo rows=5 >> $ORRERY_RESULTS; echo fetch >> DIR/once"}
- {name: rates, needs: [{job: fetch}], command: "echo rate=3 >> $ORRERY_RESULTS; echo rates >> DIR/once"}
- {name: audit, needs: [{job: fetch}, {job: rates}], command: "echo audit >> DIR/once"}
- {name: load, needs: [{job: fetch}], params: {rows: {}}, command: "echo sum=$((rows * %d)) >> $ORRERY_RESULTS"}
- {name: report, needs: [{job: load}, {job: rates}], params: {c: {}, sum: {}, rate: {}},
   command: "echo $ORRERY_DATE:$c:$sum:$rate >> DIR/reports"}`
		s.apply(fmt.Sprintf(jobs, 0))
		s.do("job run fetch -p c=acme --date 2024-03-01")
		report := s.latest("report", "succeeded")
		audit := s.latest("audit", "succeeded")
		wrong := s.latest("load", "succeeded")
		s.apply(fmt.Sprintf(jobs, 2))
		s.do("execution redo --wait " + wrong)
		s.untilFile("reports", "2024-03-01:acme:0:3", "2024-03-01:acme:10:3")
		s.pipe("", "execution redo "+wrong, exit.Conflict, "already repaired")
		s.latest("report", "succeeded")
		s.pipe("", "execution redo "+report, exit.Conflict, "has taken the place")
		if s.latest("audit", "succeeded") != audit {
			s.Error("a join of other branches has run again")
		}
		s.untilFile("once", "fetch", "rates", "audit")
	},

	"a report that ran before a repair is listed": func(s session) {
		s.apply(`
- {name: bill, schedule: "@manually", each: {c: [a, b]}, command: "test $c = a -o -e DIR/up"}
- {name: summary, needs: [{job: bill, on: always}], command: "grep -c succeeded $ORRERY_ITEMS >> DIR/counts"}`)
		s.do("job run bill")
		early := s.latest("summary", "succeeded")
		s.write("up", "")
		s.do("job retry bill --wait")
		s.do("job attention summary", "did not get that job's new results", "orrery execution redo "+early)
		s.do("execution redo --wait " + early)
		s.untilFile("counts", "1", "2")
		s.do("job attention summary -o json", `^\[\]`)
	},

	"a manual run takes over from a waiting retry": func(s session) {
		s.apply(`
- {name: pay, schedule: "@manually", overlap: queue, retry: {max: 1, backoff: {initial: 1h}}, command: "test -e DIR/up"}
- {name: refund, needs: [{job: pay, on: failure}], command: "true"}
- {name: mail, schedule: "@manually", each: {c: [a, b]}, retry: {max: 1, backoff: {initial: 1h}}, command: "test $c = a -o -e DIR/up"}`)
		pay, mail := s.id("job run pay"), s.id("job run mail")
		s.latest("pay", "backoff")
		s.pipe("", "job retry pay", exit.NotFound, "waits for an automatic retry")
		s.until("execution items "+mail, `(?s)succeeded.*backoff|backoff.*succeeded`)
		s.write("up", "")
		s.do("job run pay --wait", "Execution "+pay+" is doing the same work")
		s.do("execution why "+pay, "has taken over its work", "has done its work since")
		s.pipe("", "job retry pay", exit.Conflict, "has done the work of execution "+pay)
		s.do("execution list refund -o json", `^\[\]`)

		s.do("job run mail --item b --wait")
		s.neverSays("execution items "+mail, "backoff")
		s.do("job attention mail -o json", `^\[\]`)
	},

	"a manual run takes over from a waiting repair": func(s session) {
		s.apply(`{name: wire, schedule: "@manually", approval: true, command: "test -e DIR/up"}`)
		const run = "job run wire --date 2024-03-01"
		s.pipe("", "execution approve --yes --wait "+s.id(run), exit.Failed)
		s.write("up", "")
		repair := s.id("job retry wire")
		manual := s.id(run)
		s.do("execution approve --yes --wait " + manual)
		s.do("execution why "+repair, "has taken over its work")
		s.do("job attention wire -o json", `^\[\]`)
		s.do("execution get "+s.id(run), "Execution "+manual+" has the same values")
	},

	"a parent's retry leaves out a child that is done": func(s session) {
		s.apply(`
- {name: print, schedule: "@manually", command: "true"}
- {name: post, needs: [{job: print}], command: "test -e DIR/up"}`)
		root := s.id("job run print --date 2024-03-01")
		s.latest("post", "failed")
		s.write("up", "")
		s.do("job run post --date 2024-03-01 --wait")
		s.pipe("", "execution retry "+root, exit.Conflict, "has done the work")
	},

	"an item that was taken over passes the next job once": func(s session) {
		s.apply(`
- {name: meter, schedule: "@manually", each: {c: [x, y]}, retry: {max: 1, backoff: {initial: 1h}},
   command: "while test $c = y -a ! -e DIR/go; do sleep 0.05; done; test -e DIR/up"}
- {name: debit, needs: [{job: meter}], each: {c: {from: meter}}, command: "echo $c >> DIR/debited"}
- {name: total, needs: [{job: debit}], command: "grep -c succeeded $ORRERY_ITEMS >> DIR/totals"}`)
		old := s.id("job run meter")
		s.until("execution items "+old, "backoff")
		s.write("up", "")
		s.do("job run meter --item x --wait")
		s.untilFile("totals", "1")
		s.write("go", "")
		s.latest("debit", "failed")
		s.do("execution done " + old)
		s.untilFile("totals", "1", "2")
		s.untilFile("debited", "x", "y")
	},

	"a repair asks about a child that was run by hand": func(s session) {
		s.apply(`
- {name: dump, schedule: "@manually", command: "false"}
- {name: ship, needs: [{job: dump}], command: "true"}`)
		s.pipe("", "job run dump --date 2024-03-01 --wait", exit.Failed)
		s.do("job run ship --date 2024-03-01 --wait")
		s.do("job attention dump", "was run by hand")
		s.pipe("", "job retry dump", exit.Conflict, "was run by hand")
		s.pipe("", "execution done dump", exit.Conflict, "was run by hand")
		s.do("job disable ship")
		s.do("execution done dump")
		s.until("job attention ship", "was booked or started by hand")
		s.pipe("", "job retry ship", exit.Conflict, "was booked or started by hand")
	},

	"an unanswered call hides no other doubt": func(s session) {
		hangUp := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			panic(http.ErrAbortHandler)
		}))
		defer hangUp.Close()
		s.apply(`
- {name: stall, schedule: "@manually", http: {method: POST, url: "` + hangUp.URL + `"}}
- {name: wrap, needs: [{job: stall}], command: "true"}`)
		s.pipe("", "job run stall --date 2024-03-01 --wait", exit.Failed)
		s.do("job run wrap --date 2024-03-01 --wait")
		s.do("job attention stall", "may have taken effect", "was run by hand")
		s.pipe("", "job retry stall", exit.Conflict, "may have taken effect", "was run by hand")
		s.pipe("", "execution done stall", exit.Conflict, "was run by hand")
	},

	"a booking with the same values may be the same work": func(s session) {
		s.apply(`{name: dun, params: {c: {}}, command: "test -e DIR/up && until test -e DIR/go; do sleep 0.05; done"}`)
		s.pipe("", "job run dun -p c=acme --wait", exit.Failed)
		s.write("up", "")
		s.do("job run dun -p c=acme --key again", "does not replace the retry")
		s.latest("dun", "running")
		s.pipe("", "job retry dun", exit.Conflict, "was booked or started by hand")
		s.do("job run dun -p c=acme", "both would run")
		s.write("go", "")
		s.latest("dun", "succeeded")
	},

	"a redo asks about skipped items and corrected values": func(s session) {
		s.apply(`
- {name: scan, schedule: "@manually", command: "true"}
- {name: fine, needs: [{job: scan}], each: {c: [a, closed]}, params: {rate: {default: "1"}}, command: "test $c$rate = a9"}`)
		root := s.id("job run scan")
		s.latest("fine", "failed")
		s.do("execution retry fine --item a -p rate=9 --wait")
		s.do("execution done fine --item closed --skip")
		for _, id := range []string{root, s.latest("fine", "succeeded")} {
			s.pipe("", "execution redo "+id, exit.Conflict, "skipped: closed", "values that were corrected")
		}
	},

	"a failed redo comes before the failures after it": func(s session) {
		s.apply(`
- {name: vat, params: {rate: {default: "1"}}, command: "test $rate = 1"}
- {name: close, needs: [{job: vat}], command: "false"}`)
		root := s.id("job run vat")
		s.latest("close", "failed")
		s.pipe("", "execution redo --wait -p rate=2 "+root, exit.Failed)
		s.pipe("", "job retry close", exit.Conflict, "this input is outdated")
	},

	"an item is not handed to a job that has it from another chain": func(s session) {
		s.apply(`
- {name: quote, schedule: "@manually", each: {c: [a, b, c]}, command: "test $c = a -o -e DIR/up && echo n=1 >> $ORRERY_RESULTS"}
- {name: offer, needs: [{job: quote}], each: {c: {from: quote}}, params: {n: {}},
   command: "while test $c = b -a ! -e DIR/go; do sleep 0.05; done; echo $c >> DIR/offered"}`)
		old := s.id("job run quote")
		s.latest("offer", "failed")
		s.write("up", "")
		s.do("job run quote --item b --wait")
		s.latest("offer", "running")
		s.pipe("", "execution done "+old, exit.Conflict, "is doing the same work")
		s.write("go", "")
		s.latest("offer", "succeeded")
		s.do("job attention quote", "not done: c")

		s.do("job run offer --item c -p n=1 --wait")
		s.pipe("", "job retry quote", exit.Conflict, "first mark its item as done")
		s.do("execution done offer --item c")
		s.do("job retry quote --wait")
		s.until("job attention offer -o json", `^\[\]`)
		s.untilFile("offered", "a", "b", "c")
	},

	"a mark as done asks before it hands on half a result": func(s session) {
		s.apply(`
- {name: count, schedule: "@manually", command: "echo rows=5 >> $ORRERY_RESULTS; false"}
- {name: sum, needs: [{job: count}], params: {rows: {}}, command: "echo $rows >> DIR/sums"}`)
		s.pipe("", "job run count --wait", exit.Failed)
		s.pipe("", "execution done count", exit.Conflict, "has written for rows")
		s.do("execution done count -p rows=12")
		s.untilFile("sums", "12")
	},

	"a later job's renamed parameter keeps its value": func(s session) {
		const jobs = `
- {name: pick, schedule: "@manually", params: {%s: {default: eu}}, command: "true"}
- {name: pack, needs: [{job: pick}], command: "test -e DIR/up"}
- {name: send, needs: [{job: pack}], params: {%[1]s: {default: eu}}, command: "echo $%[1]s >> DIR/sent"}`
		s.apply(fmt.Sprintf(jobs, "region"))
		root := s.id("job run pick -p region=us")
		failed := s.latest("pack", "failed")
		s.apply(fmt.Sprintf(jobs, "area"))
		s.write("up", "")
		for _, way := range []string{"job retry pack", "execution retry " + root, "execution done pack"} {
			s.pipe("", way, exit.Conflict, "region=us, which the later job send no longer takes")
		}
		s.do("job attention pack", "orrery execution retry "+failed+" -p area=us")
		s.do("execution retry -p area=us " + failed)
		s.untilFile("sent", "us")
	},

	"an earlier job's retry keeps an item's corrected value": func(s session) {
		s.apply(`
- {name: open, schedule: "@manually", command: "true"}
- {name: tax, needs: [{job: open}], each: {c: [a, b]}, params: {rate: {default: "1"}},
   command: "test $c = a -o -e DIR/up && echo $c$rate >> DIR/taxed"}`)
		root := s.id("job run open")
		s.latest("tax", "failed")
		s.pipe("", "job retry tax --item b -p rate=2 --wait", exit.Failed)
		s.write("up", "")
		s.do("execution retry --wait " + root)
		s.untilFile("taxed", "a1", "b2")
	},

	"a date that has run is not repeated without a word": func(s session) {
		s.apply(`
- {name: export, schedule: "0 0 0 * * * 2024,2100", command: "true"}
- {name: book, needs: [{job: export}], command: "echo $ORRERY_DATE >> DIR/booked"}`)
		s.do("job run book --date 2024-03-01 --wait")
		s.do("job backfill export --missing --from 2024-03-01 --to 2024-03-02 --wait", "2024-03-01 is left out")
		s.untilFile("booked", "2024-03-01", "2024-03-02")
		s.do("job run book --date 2024-03-02", "has succeeded for the same date and values")
	},

	"done work stays done behind many other runs": func(s session) {
		s.apply(`{name: ledger, schedule: "0 0 0 * * * 2024,2100", history: 50, command: "test -e DIR/up"}`)
		s.pipe("", "job run ledger --date 2024-03-01 --wait", exit.Failed)
		s.write("up", "")
		s.do("job backfill ledger --from 2024-03-01 --to 2024-03-25 --wait")
		s.pipe("", "job retry ledger", exit.Conflict, `execution \d+ has done the work`)
	},

	"a repaired date that has left the history is not repeated": func(s session) {
		s.apply(`{name: brief, schedule: "0 0 0 * * * 2024,2100", history: 1,
  command: "test -e DIR/up && echo $ORRERY_DATE >> DIR/done"}`)
		s.pipe("", "job backfill brief --from 2024-03-01 --to 2024-03-02 --wait", exit.Failed)
		s.write("up", "")
		s.do("job run brief --date 2024-03-01 --wait")
		s.do("job backfill brief --failed --wait")
		s.untilFile("done", "2024-03-01", "2024-03-02")
	},
}

func TestWorkRunsAgainOnlyOnRequest_long(t *testing.T) { playStories(t, againStories) }
