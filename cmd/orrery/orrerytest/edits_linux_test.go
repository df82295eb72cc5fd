package orrerytest

import (
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestAnEditDropsNoHandedValueUnsaid_long(t *testing.T) {
	s := newSession(t)
	const jobs = `
- {name: first, params: {OLD: {default: none}}, command: "echo r_OLD=7 >> $ORRERY_RESULTS"}
- {name: root, needs: [{job: first}], params: {OLD: {default: D}}, command: "echo $OLD >> DIR/root"}
- {name: result, needs: [{job: first}], params: {r_OLD: {default: D}}, command: "echo $r_OLD >> DIR/result"}
- {name: path, needs: [{job: first}], params: {v: {from: first.r_OLD, default: D}}, command: "echo $v >> DIR/path"}
- {name: unset, needs: [{job: first}], params: {u_OLD: {default: D}}, command: "echo OLD >> DIR/unset"}
- {name: later, needs: [{job: root}], params: {OLD: {default: D}}, command: "true"}
- {name: broken, needs: [{job: first}], params: {OLD: {default: D}}, command: "false"}`
	s.apply(strings.ReplaceAll(jobs, "OLD", "f"))
	s.do("pause set work --for 1h --jobs root,result,path,unset")
	s.do("job run first -p f=A --key A")
	for _, job := range []string{"root", "result", "path", "unset"} {
		s.latest(job, "queued")
	}
	s.latest("broken", "failed")
	s.apply(strings.ReplaceAll(jobs, "OLD", "file"),
		"has a value for it keeps the former definition", "params.v.from: is changed", "while root has an unfinished execution")
	s.do("resume work")
	s.untilFile("root", "A")
	s.untilFile("result", "7")
	s.untilFile("path", "7")
	s.untilFile("unset", "file")
	s.pipe("", "job retry broken", exit.Conflict, "had f=A, which the edited job no longer takes")
}

func TestARetryOfItemsNamesAnEditedDefault_long(t *testing.T) {
	s := newSession(t)
	const job = `{name: bill, each: {n: [a, b]}, params: {rate: {default: RATE}}, command: 'test $n$rate != b1'}`
	s.apply(strings.ReplaceAll(job, "RATE", "1"))
	s.pipe("", "job run bill --wait", exit.Failed)
	s.apply(strings.ReplaceAll(job, "RATE", "2"))
	s.pipe("", "job retry bill", exit.Conflict, "had rate=1, but the default is now 2")
}

func TestAStoppedChainLosesNoValueUnsaid_long(t *testing.T) {
	s := newSession(t)
	longtest.Avoid(t, "@daily", time.Minute) // both runs must be for the same date
	const jobs = `
- {name: count, params: {who: {}}, command: "echo rows=12 >> $ORRERY_RESULTS"}
- {name: load, needs: [{job: count}], params: {who: {}, rows: {default: 0}}, command: "echo draft=1 >> $ORRERY_RESULTS; false"}
- {name: send, needs: [{job: load}], params: {NAME: {default: all}, sum: {default: 0}}, command: "true"}
- {name: parts, schedule: "@manually", each: {n: [a, b]}, command: "test $n = a && echo amount=1 >> $ORRERY_RESULTS"}
- {name: total, needs: [{job: parts}], params: {amount: {}}, command: "true"}`
	s.apply(strings.ReplaceAll(jobs, "NAME", "who"))
	s.do("job run count -p who=acme")
	failed := s.latest("load", "failed")
	s.apply(strings.ReplaceAll(jobs, "NAME", "customer"), "params.who: is removed while load has an execution to retry")
	s.do("job run load -p who=acme", "Execution "+failed+" had rows=12, which a new run lacks")
	s.pipe("", "execution done "+failed, exit.Conflict, "the later job send no longer takes")
	s.do("execution done --yes "+failed, "the unsuccessful attempt wrote for draft", "uses its default for customer and sum")

	s.do("job run parts")
	s.do("execution done "+s.latest("parts", "failed"), "get amount without a value for b")
}

func TestARunBesideTheRetryOfItsWorkIsWarnedOf_long(t *testing.T) {
	s := newSession(t)
	longtest.Avoid(t, "@daily", time.Minute) // both runs must be for the same date
	s.apply(`{name: bill, params: {who: {}}, command: "test -e DIR/broken && sleep 600; touch DIR/broken; false"}`)
	s.pipe("", "job run bill --wait -p who=a", exit.Failed)
	s.do("job retry bill")
	s.pipe("", "job dismiss bill --all", exit.Conflict, "execution 2 is retrying the work of execution 1")
	s.do("job run bill -p who=a", "Execution 2 is doing the same work")
}

func TestTheCureForBookingsNamesAnOlderOneThatWasLost_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: bill, params: {how: {}}, command: "test $how = lost && kill -9 $PPID; false"}`)
	s.do("job run bill -p how=lost --key first")
	s.latest("bill", "lost")
	s.pipe("", "job run bill -p how=failed --key second --wait", exit.Failed)
	s.until("job attention bill", "the execution of first.* was lost, but may have done the work")
}

func TestUndoneWorkIsCountedBeforeItIsLost(t *testing.T) {
	s := newMemorySession(t)
	s.apply(`{name: bill, params: {who: {}}, command: "false"}`)
	s.pipe("", "job run bill --wait -p who=a", exit.Failed)
	s.pipe("", "job run bill --wait -p who=b", exit.Failed)
	s.pipe(`{name: bill, scope: shop, params: {who: {}}, command: "false"}`, "job plan -f -", exit.Failed,
		"the new team cannot retry the undone work of 2 executions")
	const dropped = "deleting it drops the undone work of 2 executions"
	s.pipe(`{name: other, schedule: "@manually", command: "true"}`, "job plan -f - --prune", exit.Failed, dropped)
	s.do("job delete bill --yes", dropped)
}

func TestARetrySaysWhichItemsItRuns_long(t *testing.T) {
	s := newSession(t)
	s.apply(`{name: bill, params: {list: {}}, each: {who: {from: list}}, command: "test $who = 1"}`)
	s.pipe("", "job run bill --wait -p list=[1,2]", exit.Failed)
	s.pipe("", "execution retry bill --wait -p list=[1,3]", exit.Failed, "not the new list in list")
	s.apply(`{name: bill, params: {list: {}}, command: "true"}`)
	s.do("job retry bill", "although 1 item had succeeded")
}
