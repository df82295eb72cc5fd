package orrerytest

import (
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

func TestTheJobsAfterARetryGetItsValues_long(t *testing.T) {
	s := newSession(t)
	define := func(format string) {
		s.apply(`
- {name: export, params: {customer: {}, format: {default: ` + format + `}}, command: 'test $customer != 24 -a $format = pdf'}
- {name: check, needs: [{job: export}], params: {customer: {}}, command: 'test $customer != 13'}
- {name: send, needs: [{job: check}], params: {customer: {}, format: {}}, command: 'echo $customer/$format >> DIR/sent'}`)
	}
	define("pfd")
	s.pipe("", "job run export -p customer=1 --wait", exit.Failed)
	define("pdf")
	s.pipe("", "execution retry export", exit.Conflict, "had format=pfd, but the default is now pdf")
	s.do("execution retry export --yes")
	s.untilFile("sent", "1/pdf")

	s.pipe("", "job run export -p customer=24 --wait", exit.Failed)
	s.do("execution retry export -p customer=42")
	s.untilFile("sent", "1/pdf", "42/pdf")

	s.do("job run export -p customer=24 --key k")
	s.until("booking list export --failed", "customer=24")
	s.do("booking retry export k -p customer=43")
	s.untilFile("sent", "1/pdf", "42/pdf", "43/pdf")

	s.do("job run export -p customer=13")
	s.do("execution retry " + s.latest("check", "failed") + " -p customer=31")
	s.untilFile("sent", "1/pdf", "42/pdf", "43/pdf", "31/pdf")
}

func TestAChildGetsTheResultsOfItsParentsRepair_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: import, schedule: "@manually", command: 'test -e DIR/fixed && echo rows=12 > $ORRERY_RESULTS'}
- {name: audit, needs: [{job: import, on: always}], params: {rows: {}, to: {default: ann}}, command: 'echo $rows/$to/$ORRERY_PARENT_OUTCOME > DIR/audit'}
- {name: report, needs: [{job: import, on: always}], params: {rows: {default: 0}}, command: 'echo $rows > DIR/report'}
- {name: alarm, needs: [{job: import, on: failure}], command: 'test -e DIR/fixed && echo $ORRERY_PARENT_OUTCOME > DIR/alarm'}`)
	s.do("pause set hold --for 1h --jobs report --missed once")
	s.do("job run import")
	audit, alarm := s.latest("audit", "failed"), s.latest("alarm", "failed")
	s.write("fixed", "")
	s.do("execution retry import --wait")
	s.do("execution retry " + audit + " -p to=bob")
	s.do("execution retry " + alarm)
	s.do("resume hold")
	s.untilFile("audit", "12/bob/succeeded")
	s.untilFile("report", "12")
	s.untilFile("alarm", "failed")
}

func TestDoneHandsOnNoPartOfAResult_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: invoice, schedule: "@manually", each: 8, command: 'test $ORRERY_INDEX != 3 && printf "amount=%0900d\nonly$ORRERY_INDEX=1\ntax=1" 1 > $ORRERY_RESULTS'}
- {name: close, needs: [{job: invoice}], params: {amounts: {from: invoice.amount}}, command: "true"}
- {name: last, needs: [{job: invoice}], params: {only7: {default: 0}}, command: "true"}
- {name: tax, needs: [{job: invoice}], params: {tax: {}, mode: {default: full}}, command: 'echo $tax/$mode > DIR/tax'}`)
	s.pipe("", "job run invoice --wait", exit.Failed)
	s.do("execution done "+s.latest("invoice", "failed")+" -p tax=8", `warning: .*job "close".*lacks some items`)
	s.do("execution why "+s.latest("close", "failed"), "amount lacks some items")
	s.do("execution why "+s.latest("last", "failed"), "only7 lacks some items")
	s.untilFile("tax", "8/full")
}

func TestAnEditOfNeedsLosesNoValue_long(t *testing.T) {
	s := newSession(t)
	define := func(parent string) {
		s.apply(`
- {name: a, schedule: "@manually", command: 'echo rows=12 > $ORRERY_RESULTS'}
- {name: b, schedule: "@manually", command: "true"}
- {name: held, needs: [{job: ` + parent + `}], params: {rows: {from: ` + parent + `.rows, default: 0}}, command: 'echo $rows > DIR/held; false'}
- {name: retried, needs: [{job: ` + parent + `}], params: {rows: {default: 0}}, command: 'echo $rows >> DIR/retried; false'}`)
	}
	define("a")
	s.do("pause set hold --for 1h --jobs held --missed once")
	s.do("job run a")
	failed := s.latest("retried", "failed")
	s.until("execution list held", "chain")
	define("b")
	s.do("resume hold")
	s.untilFile("held", "12")
	s.do("execution retry " + failed)
	s.untilFile("retried", "12", "12")
	s.pipe("", "execution retry --wait "+s.latest("held", "failed"), exit.Failed)
	s.do("execution why held", "has not followed b")
}

func TestOutputIsStdoutByItem_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: one, params: {text: {default: ""}}, command: 'echo noise >&2; printf "$text"'}
- {name: after-one, needs: [{job: one}], params: {text: {from: one.output}}, command: 'echo "<$text>" >> DIR/one'}
- {name: many, each: {n: [a, b]}, params: {bad: {}}, command: 'echo noise >&2; echo $n$n; test $n != $bad'}
- {name: after-many, needs: [{job: many}], params: {all: {from: many.output}, b: {from: output.b}}, command: 'echo "$all" $b > DIR/many'}`)
	s.do("job run one -p text=7")
	s.untilFile("one", "<7>")
	s.do("job run one")
	s.untilFile("one", "<7>", "<>")
	s.do("job run one -p text=%5000d")
	s.do("execution why "+s.latest("after-one", "failed"), "not handed on whole")

	s.pipe("", "job run many -p bad=b --wait", exit.Failed)
	s.do("execution retry many -p bad=c", "former values do not run again")
	s.untilFile("many", `{"a":"aa","b":"bb"}`, "bb")
}

func TestARenameLeavesTheListOfEachAlone_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: find, schedule: "@manually", command: 'echo ids=[7] > $ORRERY_RESULTS'}
- {name: bill, needs: [{job: find}], params: {region: {default: eu}}, each: {id: {from: find.ids}}, command: 'echo $id > DIR/billed'}`)
	for _, name := range []string{"region", "region.all", "id"} {
		s.pipe("", "job rename find "+name, exit.Conflict, `each\.id would confuse`)
	}
	s.do("job rename find search")
	s.do("job run search")
	s.untilFile("billed", "7")
}

func TestAChainIsRepairedAfterAFailureHasLeftTheHistory_long(t *testing.T) {
	s := newSession(t)
	s.apply(`
- {name: import, schedule: "@manually", command: 'echo rows=12 > $ORRERY_RESULTS'}
- {name: load, needs: [{job: import}], history: 1, each: {n: [a, b]}, params: {rows: {default: 0}}, command: 'test $n = a -o -e DIR/fixed && echo $n$rows >> DIR/loaded && echo got=$rows > $ORRERY_RESULTS'}
- {name: mail, needs: [{job: load}], params: {got: {}}, command: 'echo "$got" > DIR/mailed'}`)
	root := s.id("job run import")
	failed := s.latest("load", "failed")
	s.do("job dismiss load --all") // otherwise the history spares it
	s.pipe("", "job run load --wait", exit.Failed)
	s.pipe("", "execution get load "+failed, exit.NotFound)
	s.write("fixed", "")
	s.do("execution retry " + root)
	s.untilFile("mailed", `{"a":"12","b":"12"}`)
	s.untilFile("loaded", "a12", "a0", "b12")
	s.pipe("", "execution retry "+root, exit.Conflict, "nothing after it is left")
}
