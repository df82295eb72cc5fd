package store

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/work"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/history"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/pick"
	"github.com/orrery-scheduler/orrery/store/internal/records"
	"github.com/orrery-scheduler/orrery/store/internal/txn"
)

// pipeline is a script that plays the leader and the members too. Each attempt writes the result n, its job and item.
type pipeline struct {
	*script
	test    *testing.T
	failing []string          // as job:item
	members map[string]string // by job:item, for what has no home; m1 by default
	ran     []string
}

var etl = []string{
	"put extract each=a,b,c", "put load needs=extract each_from=extract params=n:none", "put report needs=load",
}

func newPipeline(t *testing.T, lines ...string) *pipeline {
	return &pipeline{script: turnsScript(t, lines...), test: t}
}

// expect runs a line and all that follows from it, and compares the attempts.
func (p *pipeline) expect(line, want string) {
	p.test.Helper()
	p.answers(line, "done")
	p.ran = nil
	for p.step() {
	}
	if got := strings.Join(p.ran, " "); got != want {
		p.test.Fatalf("%s: ran %q, want %q", line, got, want)
	}
}

func (p *pipeline) answers(line, part string) {
	p.test.Helper()
	if got := p.run(line); !strings.Contains(got, part) {
		p.test.Fatalf("%s: %s; want %q", line, got, part)
	}
}

func (p *pipeline) ended(id uint64, want string) {
	p.test.Helper()
	x := p.wholeExecution(id)
	got := strings.TrimSpace(fmt.Sprint(x.JobName, " ", execution.Outcome(x.Outcome), " ", x.Reason))
	for _, row := range items.Rows(x) {
		got += fmt.Sprintf(", %s %s", row.Text, row.State)
	}
	if got != want {
		p.test.Fatalf("execution %d: %q, want %q", id, got, want)
	}
}

func (p *pipeline) attention(want string) {
	p.test.Helper()
	request := &orrerypb.Request_Attention{Attention: &orrerypb.AttentionRequest{NowNs: ns(p.now)}}
	var all []string
	for _, c := range p.state.Answer(&orrerypb.Request{Body: request}).Concerns {
		all = append(all, fmt.Sprintf("%s %s: %d", c.Job, c.Kind, c.Broken))
	}
	slices.Sort(all)
	if got := strings.Join(all, ", "); got != want {
		p.test.Fatalf("attention: %q, want %q", got, want)
	}
}

func (p *pipeline) ids(prefix string) (ids []uint64) {
	p.state.data.KV.View(func(t *kv.Tx) { ids = records.AllIDs(t, prefix) })
	slices.Sort(ids)
	return ids
}

func (p *pipeline) step() bool {
	return p.chainNext() || slices.ContainsFunc(p.ids(records.Open.Prefix), p.advance)
}

func (p *pipeline) chainNext() bool {
	rows := p.state.Outbox(1)
	for _, row := range rows {
		p.send(nil, trigger(&orrerypb.Trigger{Cause: &orrerypb.Trigger_Chain{Chain: row.Key}}))
	}
	return len(rows) > 0
}

// advance starts or ends one attempt of an execution.
func (p *pipeline) advance(id uint64) bool {
	je := p.state.Executions([]execution.ID{execution.ID(id)})[0]
	x := je.Execution
	if x.Ready {
		p.run(fmt.Sprintf("assign %d on=%s", id, append(x.SeenBy, "m1")[0]))
		return true
	}
	for i, slot := range x.Slots {
		name := strings.TrimSuffix(x.JobName+":"+slot.Item.GetText(), ":")
		switch execution.State(slot.State) {
		case execution.StateBackoff:
			on := cmp.Or(slot.Member, slot.Item.GetHome(), p.members[name], append(x.SeenBy, "m1")[0])
			p.run(fmt.Sprintf("assign %d on=%s slot=%d n=%d", id, on, i, slot.N+1))
			return true
		case execution.StateRunning:
			fails := slices.Contains(p.failing, name) || slot.Cancelling
			p.ran = append(p.ran, name+describeInput(je, slot)+pick.If(fails, "!", ""))
			p.run(fmt.Sprintf("done %d %s slot=%d results=n:%.1s%s",
				id, pick.If(fails, "fail", "ok"), i, x.JobName, slot.Item.GetText()))
			return true
		}
	}
	return false
}

// describeInput returns the value of n, the file of items and, unless it is m1, the member of an attempt.
func describeInput(je JobExecution, slot *orrerypb.SlotRecord) (text string) {
	values, err := ValuesOfSlot(&je.Definition.Job, je.Execution, slot.Item)
	if err != nil {
		return "(" + err.Error() + ")"
	}
	if n, has := values.Given().Values["n"]; has {
		text = "(" + n + ")"
	}
	for _, parent := range je.Execution.Parents {
		for _, row := range parent.Table.GetRows() {
			text += "/" + cmp.Or(row.Results.GetPlain()["n"], row.State)
		}
	}
	return text + strings.TrimSuffix("@"+slot.Member, "@m1")
}

// brokenETL has run extract as 1, with b and c failed, and load as 2.
func brokenETL(t *testing.T) *pipeline {
	p := newPipeline(t, etl...)
	p.failing = []string{"extract:b", "extract:c"}
	p.expect("run extract", "extract:a extract:b! extract:c! load:a(ea)")
	p.failing = nil
	return p
}

func TestARepairedItemContinuesAndIsOwedUntilThen(t *testing.T) {
	p := brokenETL(t)
	p.ended(2, "load failed incomplete, a succeeded, b awaited, c awaited")
	p.attention("extract failed: 1, load failed: 1, report stranded: 1")
	p.answers("retry 2", "retry execution 1")
	p.answers("retry 2 items=b", "retry it in execution 1")
	p.answers("retry 1 items=a", "needs no repair")
	p.answers("retry 1 items=x", `no item "x"`)
	p.expect("retry 1 items=c", "extract:c load:c(ec)")
	p.ended(3, "extract failed incomplete, a succeeded, b failed, c succeeded")
	p.expect("run extract date=5",
		"extract:a extract:b extract:c load:a(ea) load:b(eb) load:c(ec) report/la/lb/lc")
	p.attention("extract failed: 3, load failed: 3, report stranded: 3")
	p.expect("retry 1 items=b", "extract:b load:b(eb) report/la/lb/lc")
	p.attention("")
}

func TestAFollowUpLeavesFailuresAndTheirValuesAlone(t *testing.T) {
	p := newPipeline(t, etl...)
	p.failing = []string{"extract:c", "load:a", "load:b"}
	p.expect("run extract", "extract:a extract:b extract:c! load:a(ea)! load:b(eb)!")
	p.failing = []string{"load:b"}
	p.expect("retry 2 items=a values=n:own", "load:a(own)")
	p.expect("retry 3", "load:b(eb)!")
	p.expect("retry 4 values=n:all", "load:b(all)!")
	p.expect("retry 1", "extract:c load:c(ec)")
	p.ended(7, "load failed incomplete, a succeeded, b failed, c succeeded")
}

func TestAnItemThatArrivesDuringARunFollowsIt(t *testing.T) {
	p := brokenETL(t)
	p.runAll("retry 1 items=b", "work 3 ok results=n:eb", "assign 4 on=m1", "retry 3", "assign 5 on=m1")
	p.expect("done 5 ok results=n:ec", "load:b(eb) load:c(ec) report/la/lb/lc")
}

func TestAMarkedItemContinuesAndASkippedOneDoesNot(t *testing.T) {
	p := brokenETL(t)
	p.expect("mark-done 1 items=b results=n:hand", "load:b(hand)")
	p.expect("mark-done 1 skip items=c", "report/la/lb/skipped")
	p.attention("")
	brokenETL(t).expect("mark-done 1 results=n:hand", "load:b(hand) load:c(hand) report/la/lb/lc")
}

func TestAFollowUpWaitsForItsJobAndFollowsARename(t *testing.T) {
	p := brokenETL(t)
	p.run("disable load")
	p.rename(t, nil, "extract", "fetch")
	p.expect("retry 1", "fetch:b fetch:c")
	p.expect("enable load", "load:b(fb) load:c(fc) report/la/lb/lc")
}

func TestAJobThatIsCreatedAgainHasEachRowOnce(t *testing.T) {
	p := brokenETL(t)
	p.runAll("delete report", "delete load", etl[1], etl[2])
	p.expect("retry 1", "extract:b extract:c load:a(ea) load:b(eb) load:c(ec) report/la/lb/lc")
}

func TestNoFollowUpContinuesWhatWasStopped(t *testing.T) {
	p := newPipeline(t, etl[0], etl[1]+" parallel=1 stop_after=1")
	p.failing = []string{"extract:c", "load:a"}
	p.expect("run extract", "extract:a extract:b extract:c! load:a(ea)!")
	p.failing = nil
	p.expect("retry 1", "extract:c")
	p.expect("mark-done 2 skip items=a", "")
	p.ended(4, "load failed incomplete, a skipped, b not_started, c awaited")
	p.expect("retry 4", "load:b(eb) load:c(ec)")
}

func TestAFailedCanaryStopsTheItemsThatAreAwaited(t *testing.T) {
	for _, pace := range []string{" canary=1 parallel=2", " stop_after=1"} {
		p := newPipeline(t, etl[0], etl[1]+pace)
		p.failing = []string{"extract:b", "extract:c", "load:a"}
		p.expect("run extract", "extract:a extract:b! extract:c! load:a(ea)!")
		p.failing = nil
		p.expect("retry 1", "extract:b extract:c")
		p.expect("retry 2", "load:a(ea) load:b(eb) load:c(ec)")
	}
}

func TestTheItemsOfACancelledFollowUpNeedARetry(t *testing.T) {
	p := brokenETL(t)
	p.run("disable load")
	p.expect("retry 1", "extract:b extract:c")
	p.runAll("cancel 4", "enable load")
	p.expect("retry 4 items=c", "load:c(ec)")
	p.ended(5, "load failed incomplete, a succeeded, b not_started, c succeeded")
}

func TestAResultWithTheNameOfItsJobIsStillAList(t *testing.T) {
	p := newPipeline(t, "put ids", "put b needs=ids each_from=ids", "run ids")
	p.expect(`work 1 ok results=ids:["x";"y"]`, "b:x b:y")
}

func TestAnEmptyListGivesAnEmptyObject(t *testing.T) {
	p := newPipeline(t, "put ids", "put a needs=ids each_from=ids.all", "put b needs=a each_from=a",
		"put c needs=b", "run ids")
	p.expect("work 1 ok results=all:[]", "c")
	job := job.Job{
		Needs:  []job.Need{{Job: "b"}},
		Params: job.Params{"named": {From: "b.n"}, "plain": {}, "usual": {From: "b.n", Default: new("none")}},
	}
	values, err := ValuesOf(&job, p.wholeExecution(4))
	if got := fmt.Sprint(values.Given().Values, err); got != "map[named:{} plain:{} usual:none] <nil>" {
		t.Error(got)
	}
}

func TestOneItemIsCancelledAlone(t *testing.T) {
	p := newPipeline(t, etl[0]+" parallel=1 stop_after=1 retries=2", etl[1], "run extract", "assign 1 on=m1")
	p.expect("cancel 1 items=a,b", "extract:a! extract:c load:c(ec)")
	p.ended(1, "extract failed incomplete, a cancelled, b cancelled, c succeeded")
	p.answers("cancel 1 items=a", "has ended")
	p.expect("retry 1", "extract:a extract:b load:a(ea) load:b(eb)")
}

func TestARunForOneItemDoesNotStandForTheList(t *testing.T) {
	p := brokenETL(t)
	p.answers("run extract items=x", `no item "x"`)
	p.answers("run report items=a", "has no items")
	p.expect("run extract items=b", "extract:b load:b(eb) report/lb")
	p.expect("run load items=z,y,z p=n:1", "load:z(1) load:y(1) report/lz/ly")
	p.attention("extract failed: 1, load failed: 1, report stranded: 1")
}

func TestAJobRunsOnItsParentsMember(t *testing.T) {
	p := newPipeline(t, "put split", "put part needs=split each=a,b member_of=split",
		"put merge needs=part member_of=part", "run split")
	p.expect("assign 1 on=m2", "split@m2 part:a@m2 part:b@m2 merge/pa/pb@m2")

	p = newPipeline(t, etl[0], etl[1]+" member_of=extract", etl[2]+" member_of=load")
	p.members = map[string]string{"extract:b": "m0"}
	p.expect("run extract", "extract:a extract:b@m0 extract:c load:a(ea) load:b(eb)@m0 load:c(ec)")
	p.ended(3, "report failed parameters")
}

func TestACanaryGoesFirstAndItsFailureStopsTheRest(t *testing.T) {
	p := newPipeline(t, "put roll shards=20 canary=1,10% parallel=25% stop_percent=12", "run roll")
	p.answers("work 1 fail", "execution_closed")
	p.runAll("retry 1")
	for i, want := range []uint32{2, 1, 5, 5, 5, 0} {
		p.workSlot(2, i, 1, &orrerypb.Result{Succeeded: i < 3})
		if due := p.wholeExecution(2).Progress.Due; due != want {
			t.Fatalf("after item %d, %d are due, want %d", i, due, want)
		}
	}
}

func TestARollIsCompletedOnMembersThatWereAway(t *testing.T) {
	p := newPipeline(t, "put roll everywhere parallel=1", "put next needs=roll", "run roll")
	p.expect("assign 1 on=m1,m2 away=m3,m4", "roll roll@m2 next/r/r/away/away")
	p.attention("roll missed: 1")
	p.expect("retry 1 items=m4", "roll@m4")
	p.attention("roll missed: 3")
	p.expect("retry 3", "roll@m3")
	p.ended(4, "roll succeeded, m1 succeeded, m2 succeeded, m3 succeeded, m4 succeeded")
	p.attention("")
}

// Rows travel with slots and in the tree, so the largest run must still fit a message, and say what it has cut.
func TestAFollowerOfTheLargestRunFitsAMessage(t *testing.T) {
	p := newPipeline(t, "put a shards=1024", "put b needs=a each_from=a params=r:none", "put c needs=a", "run a")
	result := &orrerypb.Result{
		Succeeded: true, Output: make([]byte, 4000), Results: map[string]string{"r": strings.Repeat("x", 600)},
	}
	for id := range uint64(2) {
		for i := range job.MaxItems {
			p.workSlot(id+1, i, 1, result)
		}
		p.chainNext()
	}
	je := p.state.Executions([]execution.ID{2})[0]
	if size := proto.Size(je.Execution); size > wire.MaxMessage*3/4 {
		t.Errorf("the follower has %d bytes", size)
	}
	if input := describeInput(je, je.Slot(1023)); !strings.Contains(input, "were not kept") {
		t.Errorf("an item whose results were cut gets %q", input)
	}
	p.run("assign 3 on=m1")
	if parent := p.wholeExecution(3).Parents[0]; parent.Table != nil || parent.TableProblem == "" {
		t.Error("the join gets a file that is not whole")
	}
}

func TestASecretResultReachesOnlyItsOwnItem(t *testing.T) {
	p := newPipeline(t, "put a each=x,y", "put b needs=a each_from=a params=key:none", "put c needs=a", "run a")
	for i := range 2 {
		p.workSlot(1, i, 1, &orrerypb.Result{
			Succeeded: true,
			Results:   map[string]string{"key": "[redacted]"},
			Handed:    &orrerypb.Handed{Sealed: map[string][]byte{"key": fmt.Append(nil, "sealed", i)}},
		})
	}
	p.runAll("chain 1 b", "chain 1 c", "assign 2 on=m1", "assign 3 on=m1")
	je := p.state.Executions([]execution.ID{2})[0]
	values, err := ValuesOfSlot(&je.Definition.Job, je.Execution, je.Slot(1).Item)
	if got := string(values.Given().Sealed["key"]); got != "sealed1" {
		t.Errorf("the second item gets %q, %v", got, err)
	}
	archived := history.ArchivedOf(&txn.Execution{ExecutionRecord: je.Execution, Def: je.Definition})
	for _, shown := range []proto.Message{archived, p.wholeExecution(3).Parents[0].Table} {
		if text := records.Encode(shown); strings.Contains(text, "sealed") || !strings.Contains(text, "redacted") {
			t.Errorf("%v", shown)
		}
	}
}

func TestAnItemIsRetriedWhileAManualRunDoesAnother(t *testing.T) {
	p := newPipeline(t, "put bill each=a,b,c,d")
	p.failing = []string{"bill:b", "bill:c", "bill:d"}
	p.expect("run bill", "bill:a bill:b! bill:c! bill:d!")
	p.failing = nil
	p.do(t, "run bill items=b", "assign 2 on=m1")
	finish := func(names ...string) string {
		repair := &orrerypb.Repair{Execution: 1, Items: names, Intent: uint32(work.Finish)}
		return p.send(nil, &orrerypb.Command{Body: &orrerypb.Command_Repair{Repair: repair}})
	}
	begins(t, finish(), "conflict")
	begins(t, finish("b", "c"), "conflict")
	begins(t, finish("c"), "done")
	p.do(t, "assign 3 on=m1")
	p.expect("done 2 ok", "bill:c")
	p.expect("retry 3", "bill:d")
	p.attention("")
}
