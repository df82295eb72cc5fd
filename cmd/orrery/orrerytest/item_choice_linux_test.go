package orrerytest

import (
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestWaitNamesTheFailedItemsOfAnExecutionThatHadNotBegun_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
name: bill
schedule: "@manually"
each: {c: [a]}
overlap: queue
command: until test -e DIR/go; do sleep 0.1; done; sleep 1; false`)
	s.do("job run bill")
	queued := s.id("job run bill")
	s.write("go", "")
	s.pipe("", "execution wait "+queued, exit.Failed, `item a \(`+queued+`\.0\) failed: exit code 1`)
}

func TestAClosedAccountDoesNotBlockTheRest_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
name: bill
each: {c: [closed, "a,b", c, d]}
params: {rate: {default: low}, tax: {default: net}}
parallel: 1
stop_after: 25%
command: test "$c" != closed && echo "$c:$rate:$tax" >> DIR/billed`)
	first := s.id("job run bill")
	s.pipe("", "execution wait "+first, exit.Failed, "1 failed, 3 not started")
	s.do("execution why "+first, "execution done "+first+" --item closed --skip", "sets stop_after: 25%")

	s.pipe("", "execution retry bill --item closed --wait", exit.Failed, "1 failed, 3 left")
	s.do("execution retry "+first+" --item a,b -p rate=high --wait",
		`Did not succeed earlier: closed\. Never started: c and d\.`, "1 chosen item succeeded")
	s.pipe("", "execution wait bill", exit.Failed, "3 left for a retry")
	s.do("execution items bill", `closed +failed .*left from an earlier execution; see \d+ `)
	s.do("execution retry "+first+".2 -p tax=gross --wait", "1 more done or skipped earlier")
	s.pipe("", "execution done "+first+" --skip", exit.Usage, "needs --item")
	s.pipe("", "execution done "+first+" --item ''", exit.NotFound, `no item ""`)
	s.do("execution done bill --item closed --skip", `Skipped: closed\. Never started: d\.`, "execution retry")
	s.do("job retry bill --wait", "succeeded")
	s.untilFile("billed", "a,b:high:net", "c:low:gross", "d:low:net")
	s.do("execution list bill --item closed --skipped", `^ID.*\n.* let_go .*\n.* exit .*\n.* exit .*\n$`)

	second := s.id("job run bill")
	s.pipe("", "execution wait "+second, exit.Failed)
	s.do("job run bill --item d --wait")
	s.do("execution done "+second, "2 never started, and will not: a,b and c")
}

func TestRepairedItemsReachTheNextJobs_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- name: etl-extract
  schedule: "@manually"
  each: {t: [a, b, c, d]}
  command: test ! -e DIR/$t && printf 'rows=1%s\nkey=hidden-%s\n' $ORRERY_INDEX $t >> "$ORRERY_RESULTS"
- name: etl-load
  needs: [{job: etl-extract}]
  each: {t: {from: etl-extract}}
  params: {rows: {type: number}, key: {secret: true, default: ""}}
  command: echo $t:$rows >> DIR/loaded
- {name: etl-index, needs: [{job: etl-load}], each: {t: {from: etl-load}}, command: echo $t}
- {name: etl-report, needs: [{job: etl-index}], command: echo report >> DIR/loaded}`)
	for _, tenant := range []string{"b", "c", "d"} {
		s.write(tenant, "")
	}
	extract := s.id("job run etl-extract")
	repair := "repair etl-extract: orrery execution retry " + extract
	s.until("execution list etl-index", `failed +1/1, 3 awaited +incomplete`)
	s.do("execution why etl-index", "Awaited from etl-load: b, c and d", repair)
	s.do("execution why etl-report", repair)
	s.do("execution items etl-load", `b +awaited .*not succeeded in the upstream job`)
	if item := s.do("execution get etl-load --item a", `name: rows\s+\w+: "10"`); strings.Contains(item, "hidden") {
		t.Errorf("a secret is shown:\n%s", item)
	}
	s.pipe("", "execution logs etl-load --item b", exit.NotFound, "b did not run")
	s.pipe("", "job run etl-load", exit.Usage, "job retry etl-load", "--item NAME")
	s.pipe("", "job retry etl-load", exit.Conflict, "retry execution "+extract)

	s.do("execution done etl-extract --item b", `results of b do not fit the downstream job "etl-load"`)
	s.until("execution list etl-load", `failed +0/1, 1 failed, 2 awaited`)
	s.do("job retry etl-load --item b -p rows=0 --wait")
	s.until("execution list etl-index", `failed +1/1, 2 awaited`)
	s.do("execution why etl-index", "It continues execution")

	s.remove("c")
	s.do("job retry 'etl-*'", "etl-load needs no retry")
	s.until("execution list etl-index", `failed +1/1, 1 awaited`)
	s.remove("d")
	s.do("job retry 'etl-*' --all")
	s.untilFile("loaded", "a:10", "b:0", "c:12", "d:13", "report")

	s.do("job run etl-load --item new -p rows=7 --wait", "starting with etl-index, get only these items")
}

func TestAnItemKeepsItsCorrectedValue_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- name: extract
  schedule: "@manually"
  each: {t: [a, b, c]}
  command: test ! -e DIR/$t && echo "file=$t.csv" >> "$ORRERY_RESULTS"
- name: load
  needs: [{job: extract}]
  each: {t: {from: extract}}
  params: {file: {}}
  command: test $t = c -o -e DIR/ready && echo $t:$file | tee -a DIR/loaded`)
	s.write("c", "")
	s.do("job run extract")
	s.until("execution list load", `failed +0/2, 2 failed, 1 awaited`)
	s.pipe("", "job retry load -p file=both --wait", exit.Failed)
	s.remove("c")
	s.do("job retry extract --wait")
	s.until("execution list load", `failed +1/1, 2 left`)
	s.pipe("", "job retry load --item a -p file=own --wait", exit.Failed)
	s.write("ready", "")
	s.pipe("", "job retry load", exit.Conflict, "a and b last ran with different values")
	s.do("job retry load --item a --wait")
	s.do("job retry load --wait")
	s.untilFile("loaded", "c:c.csv", "a:own", "b:both")
	s.do("execution logs load --item c", "c:c.csv")
	s.do("execution items load --all", `a +succeeded`, `b +succeeded`, `c +succeeded`)
}

func TestWhatMaySurpriseAroundARollIsSaid_long(t *testing.T) {
	s := newSession(t)
	const roll = `{name: roll, params: {v: {}}, targets: all, parallel: 1, command: test $v != 1`
	s.apply(roll + "}")
	first := s.id("job run roll -p v=1")
	s.pipe("", "execution wait "+first, exit.Failed)
	s.do("job run roll -p v=2 --wait")
	s.do("job attention roll -o json", "a later execution has succeeded")
	s.apply(roll + ", approval: true}")
	s.do("execution retry "+first+" -p v=3", "older than a run that has succeeded")
	s.do("execution reject roll", "retry_of")
	s.do("job attention roll -o json", `never started \(rejected\); not done`, "a later execution has succeeded")
	second := s.id("job run roll -p v=4")
	s.do("execution reject roll")
	s.do("execution done "+second, "was never approved")
	s.do("job run roll -p v=5")
	s.pipe(`{name: roll, params: {v: {}}, command: echo $v}`, "job apply -f -", 0,
		"approval: is removed", "no longer fans out")
}

func TestOneItemIsCancelled_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: nap, params: {list: {}}, each: {n: {from: list}}, parallel: [1, 2], command: test $n = z || sleep $n}`)
	id := s.id("job run nap --item 600 --item 601 --item z")
	s.until("execution why "+id, "1 running", "until the canary has succeeded", `parallel: \[1, 2\]`)
	s.do("execution items nap --state waiting", `^POSITION.*\n.* 601 .*\n.* z .*\n$`)
	s.do("execution cancel " + id + ".1")
	s.do("execution cancel nap --item 600")
	s.pipe("", "execution wait "+id, exit.Failed, "1 of 3 items succeeded")
	s.do("execution items nap", `600 +cancelled .*a user cancelled it`, `601 +cancelled .*a user cancelled it`)
	s.do("execution why "+id+".0", "cancelled it individually", "execution retry "+id+" --item 600")
	s.pipe("", "execution cancel nap --item 600", exit.NotFound, "no items in progress")
}

func TestAMemberThatWasAwayIsCompleted_long(t *testing.T) {
	longtest.Only(t)
	r := followText(t, "")
	r.start(nil, nil, nil)
	r.apply(`{name: patch, schedule: "@manually", targets: all, parallel: [1, 50%], command: "true"}`)
	r.until("job run patch --wait", "all 3 members")
	away := r.cluster.Members()[1]
	away.Kill()
	r.until("member list", `m2 .*failed`)
	r.until("job run patch --wait", "2 of 3 members succeeded, 1 away", `execution retry \d+ --item m2`)
	r.do("execution items patch", `m2 +not started .*away when the roll started`)
	if err := away.Start(); err != nil {
		t.Fatal(err)
	}
	r.until("member list", `m2 .*alive`)
	r.do("job retry patch --item m2 --wait", "1 of 1 member succeeded")
	r.do("execution why patch", "by anna to complete execution")
	r.pipe("", "job run patch --item m4", exit.Usage, "matches: m1, m2 and m3")
	r.do("job run patch --item m3 --wait", "1 of 1 member succeeded")
}

func TestChosenItemsAreRetriedInAllExecutions_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: bill, each: {c: [a, b, c]}, params: {bad: {}},
		command: "test $c != $bad || test -e DIR/up"}`)
	for _, bad := range []string{"a", "b", "c"} {
		s.pipe("", "job run bill --wait -p bad="+bad, exit.Failed)
	}
	s.write("up", "")
	s.do("job retry bill --all --item b --item '#0' --wait")
	s.do("execution why bill --item '#1'", `\bb\b`, "succeeded")
	s.do("execution list bill --unrepaired", `^ID.*\n.*bad=c.*\nto retry one execution`)
	s.pipe("", "job retry bill --all --item a --item b", exit.Conflict, "nothing was retried")
}
