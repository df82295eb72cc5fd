package report

import (
	"testing"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// The phrases are read as the world writes them.
func TestMarksAndProcessesOfARealRun(t *testing.T) {
	const text = `
members 3 servers
lasts 1m
job beat  every 5s  takes 1s
at 20s  crash leader  for 5s
at 40s  power-loss leader  for 5s
`
	s, err := scenario.Parse("marks", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	trace := NewRecorder()
	result, err := sim.Run(s, 1, sim.Options{Watch: trace.Take})
	if err != nil {
		t.Fatal(err)
	}
	p := unpack(t, pageOf(t, result, trace)).picture
	count := map[string]int{}
	for _, m := range p.Marks {
		count[m.Kind]++
	}
	if count["down"] < 2 || count["started"] != 5 || count["leader"] < 3 || count["candidate"] < 3 {
		t.Errorf("the marks are %v", count)
	}
	if len(p.Bars) < 5 {
		t.Errorf("there are %d attempts", len(p.Bars))
	}
	for _, b := range p.Bars {
		if b.Ended >= 0 && len(b.Rows) != 2 {
			t.Errorf("%+v lacks the start or the end of its process", b)
		}
	}
}
