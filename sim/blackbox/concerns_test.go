package blackbox_test

import (
	"testing"

	"github.com/orrery-scheduler/orrery/sim/promise"
)

const (
	chainWithValues = `members 3 servers
lasts 40s
job import manually params format=csv
job report after import params format=pdf
at 20s run import with format=xml
`
	forgetsValues = "knob chain-forgets-params\n"
	stepOfTime    = "at 1s jump all ahead 1m for 12s\n"
)

func TestAPromiseReportsTheDifferencesThatConcernIt(t *testing.T) {
	for name, c := range map[string]struct {
		lines, promise string
		jobs           []string
		broken         bool
		judged         int // unless it is broken
	}{
		"it counts executions": {promise: "parameters-passed", judged: 2},
		"a wrong value":        {lines: forgetsValues, promise: "parameters-passed", broken: true},
		"after a step":         {lines: forgetsValues + stepOfTime, promise: "parameters-passed", broken: true},
		"of another job":       {lines: forgetsValues, promise: "parameters-passed", jobs: []string{"import"}, judged: 1},
		"another promise":      {lines: forgetsValues, promise: "waits", judged: 2},
		"timely is waived": {
			lines: forgetsValues + `waive timely because "a test"`, promise: "parameters-passed", broken: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, _ := promise.Find(c.promise)
			v := p.Check(run(t, parse(t, chainWithValues+c.lines), 1), promise.Params{Jobs: c.jobs})
			if v.Kept() == c.broken || (!c.broken && v.Judged != c.judged) || v.Notes != nil {
				t.Errorf("got %+v, want %+v", v, c)
			}
		})
	}
}

func TestWithoutAReferenceAVerdictSaysSo(t *testing.T) {
	h := run(t, parse(t, "members 3 servers\nlasts 20s\njob a at 5s everywhere\njob b after a params n=1"), 1)
	h.CompareWith(nil)
	p, _ := promise.Find("parameters-passed")
	if v := p.Check(h, promise.Params{}); v.Judged != 0 || len(v.Notes) != 1 {
		t.Errorf("got %+v, want no checks and a note", v)
	}
}
