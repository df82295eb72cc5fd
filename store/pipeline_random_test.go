package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/heavytest"
	"github.com/orrery-scheduler/orrery/internal/work"
	"github.com/orrery-scheduler/orrery/store/internal/records"
)

// Items fail, an operator retries and cancels runs and single items, and the cluster is restored. In the end each job
// must have done each item once, with that item's result.
func TestEachItemPassesAPipelineOnce_heavy(t *testing.T) {
	heavytest.Only(t)
	for seed := range uint64(300) {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { playPipeline(t, seed) }) {
			return
		}
	}
}

func playPipeline(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	oneOf := func(all ...string) string { return all[random.IntN(len(all))] }
	pace := func() string { return oneOf("", " parallel=1 stop_after=1", " canary=1 parallel=2", " overlap=skip") }
	s := &shop{test: t, cluster: "OLD", script: scripted(t, "set-archive file:///a", etl[0]+pace(), etl[1]+pace(),
		"put mail needs=load each_from=load params=n:none"+pace(), "put report needs=extract,mail")}
	p := &pipeline{script: s.script, test: t}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(s.story, "\n"), "\n", p.ran)
		}
	})
	s.save()
	s.now += time.Second
	s.try("run extract by=ann")
	s.try("assign 1 on=m1")
	for range 120 {
		s.now += time.Second
		all := p.ids(records.Executions.Prefix)
		if len(all) == 0 { // a restore does not repeat a chain that is finished
			break
		}
		id, item := all[max(0, len(all)-1-random.IntN(4))], oneOf("a", "b", "c")
		p.failing = []string{"extract:" + item, "load:" + item, "mail:" + item}
		switch n := random.IntN(50); {
		case n < 8:
			s.try("retry %d by=ann %s", id, oneOf("", "items="+item))
		case n < 10 && work.HasStarted(p.wholeExecution(id)): // before that, a cancel lets the work go
			s.try("cancel %d %s", id, oneOf("", "items="+item))
		case n < 15:
			p.chainNext()
		case n == 15:
			s.save()
		case n == 16:
			s.restore(false)
			p.script = s.script
		case p.advance(id):
			s.story = append(s.story, fmt.Sprint("advance ", id, ": ", len(p.ran)))
		}
		if err := s.state.CheckInvariants(); err != nil {
			t.Fatal(err)
		}
	}
	p.failing = nil
	retry := func(id uint64) bool { return s.try("retry %d by=ann", id) }
	for busy := true; busy; {
		busy = p.step() || slices.ContainsFunc(p.ids(records.Executions.Prefix), retry)
	}
	done := slices.DeleteFunc(slices.Sorted(slices.Values(p.ran)), func(s string) bool { return strings.HasSuffix(s, "!") })
	const want = "extract:a extract:b extract:c load:a(ea) load:b(eb) load:c(ec) mail:a(la) mail:b(lb) mail:c(lc) " +
		"report/ea/eb/ec/ma/mb/mc"
	if got := strings.Join(done, " "); got != want {
		t.Fatal(got)
	}
	p.attention("")
}
