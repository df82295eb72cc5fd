package store

import (
	"fmt"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
)

// runWithPin runs the job root with a secret value.
func runWithPin(s *script) {
	run := s.command(parseLine("run root"))
	run.GetTrigger().GetManual().Values = &orrerypb.Values{Sealed: map[string][]byte{"pin": []byte("sealed")}}
	s.send(nil, run)
}

func wantPinWithheld(t *testing.T, s *script, id uint64) {
	t.Helper()
	x := s.wholeExecution(id)
	def, _ := s.state.InForce(x.JobName)
	if values, err := ValuesOf(&def.Job, x); !strings.Contains(fmt.Sprint(err), "secret of another scope") {
		t.Errorf("%s has %v, %v", x.JobName, values, err)
	}
}

func shopAndData(t *testing.T, lines ...string) *script {
	s := scripted(t, lines...)
	s.define("shop")
	s.define("data")
	return s
}

func TestNoDefaultStandsInForTheSecretOfAnotherScope(t *testing.T) {
	s := shopAndData(t, "put root scope=shop params=pin:0", "put child scope=data needs=root params=pin:0")
	runWithPin(s)
	s.do(t, "work 1 ok", "chain 1 child")
	wantPinWithheld(t, s, 2)
}

func TestARepairTakesNoInheritedSecretIntoAnotherScope(t *testing.T) {
	s := shopAndData(t, "put root scope=shop params=pin:0", "put child scope=shop needs=root params=pin:0")
	runWithPin(s)
	s.do(t, "work 1 ok", "chain 1 child", "work 2 fail", "put child scope=data needs=root params=pin:0", "retry 2")
	wantPinWithheld(t, s, 3)
}

func TestARunThatARestoreStopsTakesNoSecretIntoAnotherScope(t *testing.T) {
	s := shopAndData(t, "put root scope=data params=pin:0", "put child scope=data params=pin:0")
	r := backUp(t, s)
	s.do(t, "put root scope=shop params=pin:0", "put child scope=shop needs=root params=pin:0")
	runWithPin(s)
	s.do(t, "work 1 ok", "chain 1 child")
	runWithPin(s)
	got, _ := r.into("OLD", s)
	wantPinWithheld(t, got, 2)
	wantPinWithheld(t, got, 3)
}

func forgottenFailure(t *testing.T) *script {
	s := scripted(t, "put root history=1", "put child needs=root history=1")
	s.do(t, "run root", "work 1 ok", "chain 1 child", "work 2 fail", "run child", "work 3 fail")
	begins(t, s.run("retry 2"), "not_found")
	return s
}

func TestAForgottenFailureLeavesWithTheLastRunOfItsChain(t *testing.T) {
	s := forgottenFailure(t)
	hasTree := func() (has bool) {
		s.state.data.KV.View(func(t *kv.Tx) { has = load.Tree(t, 1) != nil })
		return has
	}
	before := hasTree()
	s.do(t, "run root", "work 4 ok")
	if !before || hasTree() {
		t.Errorf("the tree is kept with its root: %t, without: %t", before, hasTree())
	}
}

func TestARestoreKnowsTheRepairOfAForgottenFailure(t *testing.T) {
	s := forgottenFailure(t)
	r := backUp(t, s)
	s.do(t, "retry 1", "work 4 ok")
	got, _ := r.into("OLD", s)
	begins(t, got.run("retry 1"), "conflict")
}

func TestNoDefaultStandsInForAResultThatTheRecordHadNoRoomFor(t *testing.T) {
	const items = 300
	s := turnsScript(t, fmt.Sprint("put a shards=", items), "put b needs=a params=rare:0", "put c needs=a params=other:0", "run a")
	for i := range items {
		results := map[string]string{"rows": strings.Repeat("x", 2000)}
		if i == items-2 {
			results["rare"] = "7"
		}
		s.workSlot(1, i, 1, &orrerypb.Result{Succeeded: i != items-1, Results: results})
	}
	s.run("retry 1")
	s.workSlot(2, 0, 1, &orrerypb.Result{Succeeded: true})
	s.do(t, "chain 2 b", "chain 2 c")
	for id, want := range map[uint64]string{3: "rare lacks some items", 4: "other=0 by default"} {
		x := s.wholeExecution(id)
		def, _ := s.state.InForce(x.JobName)
		if got := fmt.Sprint(ValuesOf(&def.Job, x)); !strings.Contains(got, want) {
			t.Errorf("%s has %s, want %s", x.JobName, got, want)
		}
	}
}

func TestNoDefaultStandsInForAResultAmongVeryManyNames(t *testing.T) {
	const items = 100
	last := strings.Repeat("z", 64)
	for _, size := range []int{1, 1000} { // the record has room for all of the short values, but not of the long ones
		s := turnsScript(t, fmt.Sprint("put a shards=", items), "put b needs=a params="+last+":0",
			"put c needs=a params=other:0", "run a")
		for i := range items {
			results := map[string]string{}
			for n := range 10 {
				results[fmt.Sprintf("n%062d%d", i, n)] = strings.Repeat("x", size)
			}
			if i == items-1 {
				results[last] = "7"
			}
			s.workSlot(1, i, 1, &orrerypb.Result{Succeeded: true, Results: results})
		}
		s.do(t, "chain 1 b", "chain 1 c")
		for id, want := range map[uint64]string{2: "lacks some items", 3: "other=0 by default"} {
			x := s.wholeExecution(id)
			def, _ := s.state.InForce(x.JobName)
			if got := fmt.Sprint(ValuesOf(&def.Job, x)); !strings.Contains(got, want) {
				t.Errorf("with values of %d bytes, %s has %s, want %s", size, x.JobName, got, want)
			}
		}
	}
}
