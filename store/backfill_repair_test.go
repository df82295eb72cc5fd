package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/items"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store/internal/kv"
	"github.com/orrery-scheduler/orrery/store/internal/load"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// backfillRepairs starts a backfill of extract that only repairs, and returns the answer.
func (p *pipeline) backfillRepairs(stopOnFailure bool, ids ...uint64) string {
	start := &orrerypb.StartBackfill{
		Jobs:    []*orrerypb.Backfill{{Job: "extract"}},
		Request: &orrerypb.StartBackfillRequest{Names: []string{"extract"}, Repairs: ids, StopOnFailure: stopOnFailure},
	}
	return p.propose(&orrerypb.Entry{Term: p.term, Commands: []*orrerypb.Command{{
		AtNs: ns(p.now), Revision: p.state.Meta().Revision, Body: &orrerypb.Command_StartBackfill{StartBackfill: start},
	}}})
}

func TestABackfillRepairsAllOrNothing(t *testing.T) {
	p := newPipeline(t, etl...)
	p.failing = []string{"extract:a"}
	p.expect("run extract", "extract:a! extract:b extract:c load:b(eb) load:c(ec)")
	for second, want := range map[uint64]string{1: "listed twice", 2: "execution 1", 9: "no execution 9"} {
		got := p.backfillRepairs(false, 1, second)
		if !strings.Contains(got, want) || p.wholeExecution(1).RepairedBy != 0 {
			t.Errorf("with %d: %s", second, got)
		}
	}
}

// In whichever order the repairs end, a backfill ends with them, and has a failed date just if work is left.
func TestBackfillsRepairUntilEachItemIsDoneOnce(t *testing.T) {
	for seed := range uint64(100) {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { playBackfills(t, seed) }) {
			return
		}
	}
}

func playBackfills(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	p := newPipeline(t, etl[0]+" schedule=@daily", etl[1], "put mail needs=load each_from=load", "put report needs=mail")
	p.run("at 240h")
	p.answers("fill extract from=2 to=2", "done")
	for backfill := uint64(1); ; {
		p.finishAtRandom(random)
		broken := slices.DeleteFunc(p.ids(records.Executions.Prefix), func(id uint64) bool {
			x := p.wholeExecution(id)
			return x.Outcome == uint32(execution.OutcomeSucceeded) || x.RepairedBy != 0 || items.OnlyAwaits(x.Progress)
		})
		var b *orrerypb.BackfillRecord
		p.state.data.KV.View(func(t *kv.Tx) { b = load.Backfill(t, backfill) })
		failed := slices.ContainsFunc(b.Jobs, func(j *orrerypb.BackfillJob) bool { return len(j.FailedDates) > 0 })
		short := slices.ContainsFunc(b.Jobs, func(j *orrerypb.BackfillJob) bool { return j.Succeeded < j.Total })
		if b.Open > 0 || failed != short || failed != (len(broken) > 0) {
			t.Fatalf("%v are broken after %v: %v", broken, p.ran, b)
		}
		if !failed {
			break
		}
		backfill = p.state.Meta().LastExecution + 1
		if answer := p.backfillRepairs(random.IntN(3) == 0, broken...); !strings.HasPrefix(answer, "done") {
			t.Fatal(answer)
		}
	}
	done := slices.DeleteFunc(slices.Sorted(slices.Values(p.ran)), func(s string) bool { return strings.HasSuffix(s, "!") })
	const want = "extract:a extract:b extract:c load:a(ea) load:b(eb) load:c(ec) mail:a mail:b mail:c report/ma/mb/mc"
	if got := strings.Join(done, " "); got != want {
		t.Fatal(got)
	}
}

// finishAtRandom ends all executions, in any order. A third of the items fail.
func (p *pipeline) finishAtRandom(random *rand.Rand) {
	for busy := true; busy; {
		item := string("abc"[random.IntN(3)])
		p.failing = []string{"extract:" + item, "load:" + item, "mail:" + item}
		open := p.ids(records.Open.Prefix)
		random.Shuffle(len(open), func(i, j int) { open[i], open[j] = open[j], open[i] })
		busy = p.chainNext() || slices.ContainsFunc(open, p.advance)
		if err := p.state.CheckInvariants(); err != nil {
			p.test.Fatal(err)
		}
	}
}
