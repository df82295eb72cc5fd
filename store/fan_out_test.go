package store

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/facts"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
)

// turnsScript is a script at the current version, after some lines. Its invariants are checked at the end of the test.
func turnsScript(t *testing.T, lines ...string) *script {
	s := newScript()
	t.Cleanup(func() {
		if err := s.state.CheckInvariants(); err != nil {
			t.Error(err)
		}
		_ = s.state.Close()
	})
	s.runAll(lines...)
	return s
}

func (s *script) runAll(lines ...string) {
	for _, line := range lines {
		s.run(line)
	}
}

func (s *script) wholeExecution(id uint64) *orrerypb.ExecutionRecord {
	return s.state.Executions([]execution.ID{execution.ID(id)})[0].Execution
}

// workSlot assigns the n-th attempt of a slot, unless it is the first of all, and ends it.
func (s *script) workSlot(id uint64, slot, n int, result *orrerypb.Result) {
	s.run(fmt.Sprintf("assign %d on=m1 slot=%d n=%d", id, slot, n))
	ref := &orrerypb.AttemptRef{Execution: id, Slot: uint32(slot), N: uint32(n), Fence: s.state.Meta().LastFence}
	finish := &orrerypb.Finish{Items: []*orrerypb.FinishItem{{Attempt: ref, Result: result}}}
	s.propose(&orrerypb.Entry{
		Term:     s.term,
		Commands: []*orrerypb.Command{{AtNs: ns(s.now), Body: &orrerypb.Command_Finish{Finish: finish}}},
	})
}

// written returns how many bytes of records differ after fn.
func (s *script) written(fn func()) (size int) {
	before := map[string]string{}
	each := func(visit func(key, value string)) {
		s.state.data.KV.View(func(t *kv.Tx) { t.Scan("", "", func(key, value string) bool { visit(key, value); return true }) })
	}
	each(func(key, value string) { before[key] = value })
	fn()
	each(func(key, value string) {
		if before[key] != value {
			size += len(key) + len(value)
		}
	})
	return size
}

func TestAnAttemptLearnsWhetherItsResultsMayBeTaken(t *testing.T) {
	for child, want := range map[string]bool{
		"put b needs=a each_from=a.ids":    true,
		"put b needs=a each_from=a.output": false,
		"put b needs=a":                    false,
	} {
		s := turnsScript(t, "put a", child, "run a", "assign 1 on=m1")
		if got := s.wholeExecution(1).HandOver.GetTaken(); got != want {
			t.Errorf("%s: %v, want %v", child, got, want)
		}
	}
}

// Neither the other items count, nor the list in the parent's results, nor what a repair carries over.
func TestTheEndOfAnItemWritesNoOther(t *testing.T) {
	cost := func(items int) (first, repair int) {
		s := turnsScript(t, "put query", "put a needs=query each_from=query.ids stop_after=1", "run query")
		var ids []string
		for i := range items {
			ids = append(ids, fmt.Sprintf(`"%060d"`, i))
		}
		s.run("assign 1 on=m1")
		if !s.wholeExecution(1).HandOver.GetList() {
			t.Error("the parent does not learn that its results may be longer")
		}
		s.runAll("done 1 ok results=ids:["+strings.Join(ids, ";")+"]", "chain 1 a")
		ok := &orrerypb.Result{Succeeded: true, Results: map[string]string{"n": "1"}}
		s.workSlot(2, 0, 1, ok)
		first = s.written(func() { s.workSlot(2, 1, 1, ok) })
		for i := 2; i <= items/2; i++ {
			s.workSlot(2, i, 1, &orrerypb.Result{Succeeded: i < items/2, Results: ok.Results})
		}
		s.run("retry 2")
		s.workSlot(3, 0, 1, ok)
		x := s.wholeExecution(3)
		if len(x.Carried) != items/2 || len(x.Slots) != items/2 || len(x.Parents[0].Results["ids"]) < 60*items {
			t.Errorf("the repair of %d items has %d slots and carries %d results", items, len(x.Slots), len(x.Carried))
		}
		return first, s.written(func() { s.workSlot(3, 1, 1, ok) })
	}
	few, fewRepair := cost(200)
	if many, manyRepair := cost(1000); many > few+32 || manyRepair > fewRepair+32 {
		t.Errorf("one of 200 items writes %d bytes and %d in a repair, one of 1000 writes %d and %d",
			few, fewRepair, many, manyRepair)
	}
}

func TestTheRecordOfARunIsBounded(t *testing.T) {
	s := turnsScript(t, "put a shards=1024 retries=2", "put b needs=a", "run a")
	long := bytes.Repeat([]byte("x"), execution.MaxChainOutput)
	for i := range job.MaxItems {
		if i == job.MaxItems-1 {
			if size := proto.Size(s.wholeExecution(1)); size > wire.MaxMessage/2 {
				t.Errorf("the open execution has %d bytes", size)
			}
		}
		for n := 1; n <= 3; n++ {
			s.workSlot(1, i, n, &orrerypb.Result{
				Succeeded: n == 3,
				Output:    long,
				Handed:    &orrerypb.Handed{Stdout: long},
				Results:   map[string]string{"r": string(long[:2000])},
			})
		}
	}
	x := s.wholeExecution(1)
	if size := proto.Size(x); size > wire.MaxMessage/2 || x.Progress.Succeeded != job.MaxItems {
		t.Errorf("the execution has %d bytes and %v", size, x.Progress)
	}
	last := facts.LastAttempt(x.Slots[1000])
	if last.N != 3 || len(last.Result.Output) < 512 || !last.Result.Truncated || !x.Slots[1000].ResultsCut {
		t.Errorf("a late slot is %v", x.Slots[1000])
	}
	p := s.state.Outbox(1)[0].Parents[0]
	if len(p.LeftOut) != job.MaxItems-2 || wire.ToParent(p).ItemsLeftOut != len(p.LeftOut) {
		t.Errorf("the next job lacks the results of %d items, want all but two", len(p.LeftOut))
	}
	list := s.state.Answer(&orrerypb.Request{
		Body: &orrerypb.Request_ListExecutions{ListExecutions: &orrerypb.ListExecutionsRequest{}},
	})
	if size := proto.Size(list); size > 1<<10 || list.Executions[0].Progress.Slots != job.MaxItems {
		t.Errorf("a list has %d bytes", size)
	}
}

func TestSealedResultsGoByItem(t *testing.T) {
	s := turnsScript(t, "put a each=x,y", "put b needs=a", "run a")
	secret := func(sealed string) *orrerypb.Result {
		return &orrerypb.Result{
			Succeeded: true,
			Results:   map[string]string{"key": "[redacted]"},
			Handed:    &orrerypb.Handed{Sealed: map[string][]byte{"key": []byte(sealed)}},
		}
	}
	s.workSlot(1, 0, 1, secret("of x"))
	s.workSlot(1, 1, 1, &orrerypb.Result{})
	s.run("retry 1")
	s.workSlot(2, 0, 1, secret("of y"))
	got := fmt.Sprintf("%s", s.state.Outbox(1)[0].Parents[0].Sealed.GetSealed())
	if got != "map[key.x:of x key.y:of y]" {
		t.Errorf("the next job gets %s", got)
	}
}

// A run from a backup continues where the replaced state has it: its items must not run twice.
func TestARestoredRunContinuesWhereItIs(t *testing.T) {
	for since, succeeded := range map[string]uint32{"jobs": 0, "done 1 ok": 1} {
		s := turnsScript(t, "put a shards=3 parallel=1", "run a", "assign 1 on=m1")
		saved := written(s.state, 100)
		s.run(since)
		var raised bytes.Buffer
		err := Raise(&raised, bytes.NewReader(saved), Raised{Index: 500, Term: 2, Work: s.asReplaced(), Floor: epoch})
		if err != nil {
			t.Fatal(err)
		}
		if err := s.state.Restore(&raised); err != nil {
			t.Fatal(err)
		}
		if err := s.state.CheckInvariants(); err != nil {
			t.Error(err)
		}
		if x := s.wholeExecution(1); x.Outcome != 0 || x.Progress.Succeeded != succeeded || len(x.Slots) != 3 {
			t.Errorf("after %q the restored run is %v", since, x)
		}
	}
}

// Whatever happens to runs that fan out, the invariants hold, and no slot starts after it has ended.
func TestAnySequenceOfTurnsKeepsTheInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := newScript()
		defer func() { _ = s.state.Close() }()
		pick := func(from ...string) string { return rapid.SampledFrom(from).Draw(t, "word") }
		put := func() string {
			return strings.Join([]string{
				"put a",
				pick(
					"shards=4", "each=x,y,x", "each_from=ids params=ids:[]",
					"each_from=ids params=ids:7", "everywhere", "everywhere",
				),
				pick("", "parallel=1", "parallel=2", "parallel=50%"),
				pick("", "stop_after=1", "stop_after=2"),
				pick("", "retries=1"),
				pick("", "", "overlap=queue", "overlap=replace", "overlap=skip"),
				pick(
					"", "", "", "uses=db:1", "forgetful", "ephemeral", "history=1",
					"deadline=1h", "on_lost=wait overlap=allow",
				),
			}, " ")
		}
		s.runAll("resource db 2", "put root", put()+" needs=root", "put b needs=a:always")
		succeeded := map[string]bool{}
		for range 60 {
			id := max(1, int(s.state.Meta().LastExecution)-rapid.IntRange(0, 1).Draw(t, "older"))
			slot := rapid.IntRange(0, 3).Draw(t, "slot")
			line := pick("assign %d on=m1,m2,m3", "assign %d slot=%d on=M",
				"assign %d slot=%d on=M", "assign %d slot=%d on=M n=2", "assign %d gone=%d.1",
				"done %d ok slot=%d results=n:1", "done %d ok slot=%d", "done %d fail slot=%d",
				"lost %d slot=%d", "lost %d unstarted slot=%d", "orphan %d slot=%d", "", "")
			if line == "" {
				line = pick("run a", "chained", "chained", "retry %d", "retry %d",
					"mark-done %d", "cancel %d", "cancel %d reason=deadline", "release %d",
					"disable a", "enable a", "edit", "delete a", "set-clock by=1h")
			}
			switch line {
			case "edit":
				line = put() + " needs=root"
			case "chained":
				s.run("run root")
				root := s.state.Meta().LastExecution
				s.run(fmt.Sprintf("work %d ok", root))
				line = fmt.Sprintf("chain %d a", root)
			default:
				line = fmt.Sprintf(
					strings.Replace(line, "M", fmt.Sprint("m", slot+1), 1),
					[]any{id, slot}[:strings.Count(line, "%d")]...,
				)
			}
			printed := s.run(line)
			if err := s.state.CheckInvariants(); err != nil || strings.Contains(printed, EventCommandPanicked) {
				t.Fatalf("after %s:\n%s%v", line, printed, err)
			}
			for event := range strings.Lines(printed) {
				if words := strings.Fields(event); words[0] == EventAttemptAssigned || words[0] == EventAttemptEnded {
					slot := words[2][:strings.LastIndexByte(words[2], '.')]
					if words[0] == EventAttemptAssigned && succeeded[slot] {
						t.Fatalf("slot %s runs again after %s", slot, line)
					}
					succeeded[slot] = succeeded[slot] || words[len(words)-1] == "succeeded"
				}
			}
		}
	})
}

func TestAnOpenRunIsListedForTheMembersOfItsItems(t *testing.T) {
	s := turnsScript(t, "put a each=x,y,z", "run a", "assign 1 on=m1", "assign 1 on=m2 slot=1")
	for member, want := range map[string]int{"m1": 1, "m2": 1, "m3": 0} {
		list := &orrerypb.Request{
			Body: &orrerypb.Request_ListExecutions{
				ListExecutions: &orrerypb.ListExecutionsRequest{Member: member, Looks: 10},
			},
		}
		if got := len(s.state.Answer(list).GetExecutions()); got != want {
			t.Errorf("%s has %d executions, want %d", member, got, want)
		}
	}
}
