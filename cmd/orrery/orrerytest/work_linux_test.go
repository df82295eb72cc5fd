package orrerytest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// workStories are cases in which a coarser record would lose or double work. They share an agent, so each
// needs job names of its own.
var workStories = map[string]func(s session){
	"each result of a parent is work of its own": func(s session) {
		s.apply(`
- {name: master, schedule: "@manually", command: "true"}
- {name: fetch, schedule: "@manually", command: "echo file=$(cat DIR/next) >> $ORRERY_RESULTS"}
- {name: load, needs: [{job: fetch}], wait_for: [{job: master}], params: {file: {}}, overlap: queue,
   command: "echo $file >> DIR/loaded"}`)
		for _, file := range []string{"a", "b", "c"} {
			s.write("next", file)
			s.do("job run fetch --wait")
		}
		s.until("execution list load", `(?s)queued.*queued.*queued`)
		s.do("job run master")
		s.untilFile("loaded", "a", "b", "c")
	},

	"values that belong to other work correct nothing unasked": func(s session) {
		s.apply(`{name: rent, schedule: "0 0 0 * * * 2024,2100", params: {c: {default: all}},
  command: "test -e DIR/bank && echo $c >> DIR/billed"}`)
		for _, customer := range []string{"acme", "globex"} {
			s.pipe("", "job backfill rent --from 2024-03-01 --to 2024-03-01 --wait -p c="+customer, exit.Failed)
			s.pipe("", "job run rent --wait --key "+customer+" -p c=booked-"+customer, exit.Failed)
		}
		s.write("bank", "")
		s.pipe("", "job backfill rent --failed -p c=acme", exit.Conflict, "left out, unless you add --yes")
		s.pipe("", "booking retry rent --failed -p c=booked-acme", exit.Conflict, "different values for c")
		s.do("job backfill rent --failed --wait")
		s.untilFile("billed", "globex")
	},

	"a correction that was tried by hand is not repeated": func(s session) {
		s.apply(`
- {name: toll, schedule: "0 0 0 * * * 2024,2100", params: {rate: {default: "1"}},
   command: "test $rate = 2 && echo $ORRERY_DATE >> DIR/taxed"}
- {name: fee, each: {c: [a, b]}, params: {rate: {default: "1"}}, command: "test $rate = 2 && echo $c >> DIR/fees"}`)
		s.pipe("", "job backfill toll --from 2024-03-01 --to 2024-03-02 --wait", exit.Failed)
		s.do("job run toll --date 2024-03-01 -p rate=2 --wait")
		s.do("job backfill toll --failed -p rate=2 --wait", "2024-03-01 is left out")
		s.untilFile("taxed", "2024-03-01", "2024-03-02")

		s.pipe("", "job run fee --wait", exit.Failed)
		s.do("job run fee --item a -p rate=2 --wait")
		s.pipe("", "job retry fee -p rate=2", exit.Conflict, "has succeeded with the values that this retry would have")
		s.do("job retry fee --item b -p rate=2 --wait")
		s.untilFile("fees", "a", "b")
	},

	"a date that runs anew with a correction replaces its failure": func(s session) {
		s.apply(`
- {name: quote, schedule: "0 0 0 * * * 2024,2100", params: {rate: {default: "1"}}, command: "echo sum=$rate >> $ORRERY_RESULTS"}
- {name: debit, needs: [{job: quote}], params: {sum: {}}, command: "test $sum = 2"}`)
		s.pipe("", "job backfill quote --from 2024-03-01 --to 2024-03-01 --wait", exit.Failed)
		s.do("job backfill quote --failed -p rate=2 --wait")
		s.neverSays("job attention debit", "retry")
	},

	"a new chain on its way to a failed job is under way": func(s session) {
		s.apply(`
- {name: pull, schedule: "@manually", command: "while test -e DIR/slow; do sleep 0.05; done; echo n=1 >> $ORRERY_RESULTS"}
- {name: push, needs: [{job: pull}], params: {n: {}}, command: "test -e DIR/open && echo $n >> DIR/pushed"}`)
		s.do("job run pull")
		s.latest("push", "failed")
		s.write("open", "")
		s.write("slow", "")
		anew := s.id("job run pull")
		s.pipe("", "job retry push", exit.Conflict, "orrery execution why "+anew)
		s.remove("slow")
		s.untilFile("pushed", "1")
	},

	"a backfill runs only what is missing": func(s session) {
		s.apply(`
- {name: gauge, schedule: "0 0 6,18 * * * 2024,2100", timezone: UTC,
   command: "test $ORRERY_DUE != 2024-03-01T18:00:00Z && echo $ORRERY_DUE >> DIR/read"}
- {name: brief, schedule: "0 0 0 * * * 2024,2100", history: 1, command: "true"}`)
		const missing = "job backfill gauge --missing --wait --from 2024-03-01 --to 2024-03-02"
		s.pipe("", "job backfill gauge --wait --from 2024-03-01 --to 2024-03-01", exit.Failed)
		s.do(missing, "may be incomplete is left out, on 2024-03-01")
		s.pipe("", missing, exit.Conflict, "no missing due time")
		s.untilFile("read", "2024-03-01T06:00:00Z", "2024-03-02T06:00:00Z", "2024-03-02T18:00:00Z")

		const threeDays = "job backfill brief --wait --from 2024-03-01 --to 2024-03-03"
		s.do(threeDays)
		s.pipe("", threeDays+" --missing", exit.Conflict, "too short to tell")
	},

	"what may have run is not missing": func(s session) {
		const jobs = `
- {name: dues, schedule: "0 0 0 * * * 2024,2100", params: {c: {default: acme}}, each: {n: [a, b]}, command: "true"}
- {name: probe, schedule: "0 %d 6,18 * * * 2024,2100", command: "true"}`
		s.apply(fmt.Sprintf(jobs, 0))
		s.do("job run dues --date 2024-03-01 -p c=acme --wait")
		s.do("job run dues --date 2024-03-02 --item a --wait")
		s.do("job backfill probe --from 2024-03-01 --to 2024-03-02 --wait")
		s.apply(fmt.Sprintf(jobs, 30))
		const missing = " --missing --from 2024-03-01 --to 2024-03-02"
		s.pipe("", "job backfill dues"+missing, exit.Conflict, "may be incomplete is left out, on 2024-03-02;")
		s.pipe("", "job backfill probe"+missing, exit.Conflict, "may be incomplete is left out, on 2024-03-01 and 2024-03-02")
	},

	"another customer's success corrects no failure": func(s session) {
		s.apply(`{name: lease, schedule: "0 0 0 * * * 2024,2100", params: {c: {default: acme}},
  command: "test $c != globex && echo $c >> DIR/leased"}`)
		const oneDay = "job backfill lease --from 2024-03-01 --to 2024-03-01 --wait"
		s.do(oneDay)
		s.pipe("", oneDay+" -p c=globex", exit.Failed)
		s.pipe("", "job backfill lease --failed -p c=acme", exit.Conflict, "has succeeded with the values")
		s.pipe("", "job retry lease -p c=acme", exit.Conflict, "has succeeded with the values")
		s.do("job backfill lease --failed -p c=initech --wait", "the failures stay listed")
		s.do("job attention lease", "c=globex")
		s.untilFile("leased", "acme", "initech")
	},

	"an item keeps its corrected value": func(s session) {
		s.apply(`{name: levy, schedule: "0 0 0 * * * 2024,2100", each: {c: [a, b]}, params: {rate: {default: "1"}},
  command: "test $c = a -o -e DIR/office && echo $c$rate >> DIR/levied", parallel: 1}`)
		s.pipe("", "job backfill levy --wait --from 2024-03-01 --to 2024-03-01", exit.Failed)
		s.pipe("", "job retry levy --item b -p rate=2 --wait", exit.Failed)
		s.pipe("", "job run levy --key k --wait", exit.Failed)
		s.pipe("", "execution retry "+s.latestFailure("levy")+" --item b -p rate=3 --wait", exit.Failed)
		s.write("office", "")
		s.do("job backfill levy --failed --wait")
		s.do("booking retry levy k --wait")
		s.untilFile("levied", "a1", "a1", "b2", "b3")
	},

	"a redo of the parent cures its malformed list": func(s session) {
		const jobs = `
- {name: scan, schedule: "@manually", command: "echo list=%s >> $ORRERY_RESULTS"}
- {name: sort, needs: [{job: scan}], each: {n: {from: scan.list}}, command: "echo $n >> DIR/sorted"}`
		s.apply(fmt.Sprintf(jobs, "[1,"))
		scan := s.id("job run scan")
		s.until("job attention sort", "correct that job and run orrery execution redo "+scan)
		s.apply(fmt.Sprintf(jobs, "[1]"))
		s.do("execution redo " + scan)
		s.untilFile("sorted", "1")
		s.until("job attention sort -o json", `^\[\]`)
	},
	"a chain continues with the results of the run that has done the work": func(s session) {
		s.apply(`
- {name: begin, schedule: "@manually", command: "true"}
- {name: side, needs: [{job: begin}], command: "true"}
- {name: tally, needs: [{job: begin}], command: "echo n=$(cat DIR/n) >> $ORRERY_RESULTS; test -e DIR/up"}
- {name: post, needs: [{job: tally}], params: {n: {}}, command: "echo $n >> DIR/posted"}
- {name: merge, needs: [{job: side}, {job: tally}], params: {n: {}}, command: "echo $n >> DIR/merged"}`)
		s.write("n", "5")
		s.do("job run begin")
		failed := s.latest("tally", "failed")
		s.write("n", "12")
		s.write("up", "")
		s.do("job run tally --wait")
		post := s.latest("post", "succeeded")
		s.do("execution done " + failed)
		s.untilFile("merged", "12")
		if s.latest("post", "succeeded") != post {
			s.Error("post has run in both chains")
		}
	},

	"an approver hears of an equal and of a newer run": func(s session) {
		s.apply(`{name: rollout, params: {v: {}}, approval: true, command: "echo $v"}`)
		old := s.id("job run rollout -p v=1.4")
		s.neverSays("execution get "+old, "cautions")
		newer := s.id("job run rollout -p v=1.5")
		s.do("execution approve --yes " + newer)
		s.do("execution wait " + newer)
		s.do("execution get "+old, "Execution "+newer+" is newer, and has succeeded")
		s.do("execution get "+s.id("job run rollout -p v=1.5"), "Execution "+newer+" has the same values")
	},

	"a manual run that is dropped says so": func(s session) {
		s.apply(`{name: sweep, schedule: "@manually", overlap: skip, command: "sleep 600"}`)
		first := s.id("job run sweep")
		s.do("job run sweep", "was skipped, and will not run")
		s.do("execution cancel " + first)
	},

	"a run without its parent's result settles nothing": func(s session) {
		s.apply(`
- {name: count, schedule: "@manually", command: "echo rows=5 >> $ORRERY_RESULTS"}
- {name: sum, needs: [{job: count}], params: {rows: {default: "0"}}, command: "test -e DIR/up && echo $rows >> DIR/summed"}`)
		s.do("job run count")
		failed := s.latest("sum", "failed")
		s.write("up", "")
		s.do("job run sum --wait", "had rows=5, which a new run lacks")
		s.do("job attention sum", "has succeeded since, but that does not count as the same work; .*if this work is still needed: orrery execution retry "+failed)
		s.do("job run sum --wait -p rows=5")
		s.pipe("", "job retry sum", exit.Conflict)
		s.untilFile("summed", "0", "5")
	},

	"only its own success ends an item": func(s session) {
		s.apply(`
- {name: orders, schedule: "@manually", command: "echo list=$(cat DIR/list) >> $ORRERY_RESULTS"}
- {name: ship, needs: [{job: orders}], each: {order: {from: orders.list}}, parallel: 1,
   command: "test ! -e DIR/$order && echo $order >> DIR/shipped"}`)
		ship := func(list, state string, warnings ...string) string {
			s.write("list", list)
			id := s.id("job run orders", warnings...)
			s.until("execution get -o json "+id, `"children"`)
			return s.latest("ship", state)
		}
		s.write("o2", "")
		s.write("o3", "")
		first := ship(`["o1","o2","o3"]`, "failed")
		ship(`["o4","o5"]`, "succeeded", "may repeat 1 item that succeeded in execution "+first)
		s.remove("o2")
		s.remove("o3")
		ship(`["o2"]`, "succeeded")
		s.do("job attention ship", "orrery execution retry "+first)
		s.do("job retry ship --wait")
		s.untilFile("shipped", "o1", "o4", "o5", "o2", "o3")
	},

	"values select the work that they name": func(s session) {
		s.apply(`{name: bill, schedule: "@manually", params: {c: {}, rate: {default: "1"}},
			command: "test -e DIR/up && echo $c $rate >> DIR/billed"}`)
		s.pipe("", "job run bill --wait -p c=acme", exit.Failed)
		s.pipe("", "job run bill --wait -p c=globex", exit.Failed)
		s.write("up", "")
		s.pipe("", "job retry bill -p c=acmee", exit.Conflict, "would replace c=globex")
		s.do("job retry bill --wait -p c=acme -p rate=2", "is retried instead of")
		s.pipe("", "job retry bill -p c=acme", exit.Conflict, "would replace c=globex")
		s.do("job attention bill", "c=globex")
		s.do("job retry bill --wait")
		s.untilFile("billed", "acme", "2", "globex", "1")
	},

	"a success for one customer releases no waiter": func(s session) {
		s.apply(`
- {name: import, schedule: "@manually", params: {c: {default: all}}, command: "test $c != all -o -e DIR/up"}
- {name: billing, wait_for: [{job: import}], needs: [{job: open}], command: "true"}
- {name: open, schedule: "@manually", command: "true"}`)
		s.pipe("", "job run import --wait", exit.Failed)
		s.do("job run open")
		s.latest("billing", "queued")
		s.do("job run import --wait -p c=acme")
		s.do("execution list billing", "queued")
		s.write("up", "")
		s.do("job retry import --wait")
		s.latest("billing", "succeeded")
	},

	"a stopped backfill owes its other dates": func(s session) {
		s.apply(fmt.Sprintf(`{name: ledger, timezone: UTC, schedule: "0 %d * * *",
			command: "test $ORRERY_DATE != 2026-03-02 -o -e DIR/up && echo $ORRERY_DATE >> DIR/booked"}`, inHalfADay()))
		s.pipe("", "job backfill ledger --from 2026-03-01 --to 2026-03-04 --stop-on-failure --wait", exit.Failed)
		s.do("job attention ledger", "its backfill stopped at the failure of execution "+s.latestFailure("ledger"))
		s.write("up", "")
		s.do("execution retry --wait " + s.latestFailure("ledger"))
		s.do("job attention ledger", "for 2026-03-03", "for 2026-03-04")
		s.do("job backfill ledger --failed --wait")
		s.untilFile("booked", "2026-03-01", "2026-03-02", "2026-03-03", "2026-03-04")
	},

	"values correct the failed dates of a backfill": func(s session) {
		s.apply(fmt.Sprintf(`{name: rates, timezone: UTC, schedule: "0 %d * * *", params: {rate: {default: "0"}},
			command: "test $rate != 0 && echo $ORRERY_DATE >> DIR/rated"}`, inHalfADay()))
		s.pipe("", "job backfill rates --from 2026-03-01 --to 2026-03-02 --wait", exit.Failed)
		s.do("job dismiss rates --date 2026-03-01")
		s.do("job backfill rates --failed --wait -p rate=2")
		s.untilFile("rated", "2026-03-02")
		s.do("job attention rates -o json", `^\[\]`)
	},

	"the former default is the same work": func(s session) {
		const job = `{name: tax, schedule: "@manually", params: {c: {}, rate: {default: "%d"}}, command: "test -e DIR/up"}`
		s.apply(fmt.Sprintf(job, 1))
		s.pipe("", "job run tax --wait -p c=acme", exit.Failed)
		s.apply(fmt.Sprintf(job, 5))
		s.write("up", "")
		s.do("job run tax --wait -p c=acme -p rate=1")
		s.do("job attention tax -o json", `^\[\]`)
	},

	"each due time with for_date counts": func(s session) {
		s.apply(`{name: meter, schedule: "@every 1s", for_date: previous, command: "test -e DIR/up"}`)
		s.until("execution list meter", "failed")
		s.write("up", "")
		s.until("execution list meter", "succeeded")
		s.do("job disable meter")
		s.do("job attention meter", `\(due .*orrery execution retry`)
	},

	"only the latest deployment counts": func(s session) {
		s.apply(`{name: deploy, schedule: "@manually", latest_only: true, params: {commit: {}}, command: "test $commit != aaa"}`)
		s.pipe("", "job run deploy --wait -p commit=aaa", exit.Failed)
		s.do("job attention deploy", "commit=aaa")
		s.do("job run deploy --wait -p commit=bbb")
		s.do("job attention deploy -o json", `^\[\]`)
	},

	"an edited default does not replace the failed one": func(s session) {
		const job = `{name: monthly, schedule: "@manually", params: {period: {default: %s}}, command: "test -e DIR/up && echo $period >> DIR/months"}`
		s.apply(fmt.Sprintf(job, "november"))
		s.pipe("", "job run monthly --wait", exit.Failed)
		failed := s.latestFailure("monthly")
		s.apply(fmt.Sprintf(job, "december"))
		s.write("up", "")
		s.pipe("", "job retry monthly", exit.Conflict, "had period=november, but the default is now december")
		s.pipe("", "execution retry "+failed, exit.Conflict, "--yes")
		s.do("job attention monthly", "orrery execution retry "+failed+" -p period=november")
		s.do("execution retry --wait -p period=november " + failed)
		s.untilFile("months", "november")
	},

	"a renamed parameter does not take its default": func(s session) {
		const jobs = `
- {name: pick, schedule: "@manually", params: {c: {}}, command: "true"}
- {name: charge, needs: [{job: pick}], params: {%s: {default: all}}, command: "test -e DIR/up && echo $%[1]s >> DIR/charged"}`
		s.apply(fmt.Sprintf(jobs, "c"))
		s.do("job run pick -p c=acme")
		s.latest("charge", "failed")
		s.apply(fmt.Sprintf(jobs, "customer"))
		s.write("up", "")
		s.pipe("", "job retry charge", exit.Conflict, "had c=acme, which the edited job no longer takes, so give customer with -p")
		s.do("job attention charge", `orrery execution retry \d+ -p customer=acme`)
		s.do("job retry charge --wait -p customer=acme")
		s.untilFile("charged", "acme")
	},
}

func TestWorkIsNeitherLostNorDoubled_long(t *testing.T) { playStories(t, workStories) }

// playStories plays stories side by side on one agent.
func playStories(t *testing.T, stories map[string]func(s session)) {
	s := newSession(t)
	longtest.Avoid(t, "0 0 * * *", time.Minute)
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			story(session{t, s.addr, t.TempDir()})
		})
	}
}

// inHalfADay returns an hour at which a daily job is not due during a test.
func inHalfADay() int { return (time.Now().UTC().Hour() + 12) % 24 }

// latestFailure waits until an execution of a job has failed, and returns the ID of the latest.
func (s session) latestFailure(job string) string {
	s.Helper()
	s.until("execution list --failed "+job, job+" +failed")
	return strings.Fields(strings.Split(s.do("execution list --failed "+job), "\n")[1])[0]
}
