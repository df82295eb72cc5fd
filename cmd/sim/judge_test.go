package main

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// plain, mustFail and expecting are scenarios with different expectations.
var (
	plain    = &scenario.Scenario{Name: "plain.scenario"}
	mustFail = &scenario.Scenario{
		Name:       "must.scenario",
		MustBreaks: []scenario.MustBreak{{Promise: scenario.NoOverlap}},
	}
	expecting = &scenario.Scenario{Name: "expecting.scenario", Expects: []scenario.Expect{{Probe: "rare"}}}
)

// runs returns fake runs of s with seeds 1, 2, …, one per letter: k kept, p kept and reached the probe, c caught,
// m missed, b broken, d diverged, h halted, - never started.
func runs(s *scenario.Scenario, how string) (*tally, []*outcome) {
	t := &tally{scenario: s, first: 1, seeds: len(how), reached: map[string]bool{}}
	var all []*outcome
	for i, letter := range how {
		if letter == '-' {
			continue
		}
		o := made(letter)
		o.scenario = s
		o.tally = t
		o.seed = uint64(i) + 1
		t.add(o)
		all = append(all, o)
	}
	return t, all
}

func made(letter rune) *outcome {
	r := &sim.Result{
		Hash:     strings.Repeat("0123456789abcdef", 2),
		Virtual:  time.Minute,
		Messages: 1000,
		Faults:   2,
		Kept:     strings.ContainsRune("kpcd", letter),
		MustFail: strings.ContainsRune("cm", letter),
		Stopped:  letter == 'h',
		Verdicts: []promise.Verdict{{Promise: "calm", Judged: 1}, {Promise: "no-overlap"}},
	}
	o := &outcome{result: r, real: time.Second}
	o.twice = letter == 'd'
	switch letter {
	case 'b', 'c':
		for n := range 5 {
			r.Verdicts[1].Evidence = append(r.Verdicts[1].Evidence, promise.Evidence{
				Text: fmt.Sprintf("two ran <at once> & overlapped \x00 %d", n),
			})
		}
	case 'd':
		o.divergence = "the hashes differ: 1 and 2\n  one\n  other"
	case 'p':
		r.Probes = map[string]uint64{"rare": 1}
	}
	return o
}

func TestVerdictOverAllSeeds(t *testing.T) {
	cases := map[string]struct {
		scenario *scenario.Scenario
		how      string
		want     error
		good     int
	}{
		"all kept":                             {plain, "kkk", nil, 3},
		"one broken":                           {plain, "kbk", errBroken, 2},
		"one broken, one not deterministic":    {plain, "bdk", errNotDeterministic, 1},
		"one not deterministic, and stopped":   {plain, "dh-", errNotDeterministic, 0},
		"stopped during the second":            {plain, "kh-", stopped{1, 3}, 1},
		"stopped between two":                  {plain, "k--", stopped{1, 3}, 1},
		"caught under the only seed":           {mustFail, "c", nil, 1},
		"missed under the only seed":           {mustFail, "m", errBroken, 0},
		"caught under one of several":          {mustFail, "mmcm", nil, 4},
		"caught under none of several":         {mustFail, "mmm", errBroken, 0},
		"not caught yet when it was stopped":   {mustFail, "mm-", stopped{2, 3}, 0},
		"a probe that one seed reached":        {expecting, "kpk", nil, 3},
		"a probe that no seed reached":         {expecting, "kkk", errBroken, 3},
		"a probe that the only seed passed by": {expecting, "k", nil, 1},
		"a probe not reached yet when stopped": {expecting, "k-", stopped{1, 2}, 1},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			one, _ := runs(c.scenario, c.how)
			if got := verdict([]*tally{one}); !errors.Is(got, c.want) {
				t.Errorf("verdict %v, want %v", got, c.want)
			}
			if got := one.asExpected(); got != c.good {
				t.Errorf("%d as expected, want %d", got, c.good)
			}
		})
	}
}

// shown returns a printer's output for some runs.
func shown(t *testing.T, format string, s *scenario.Scenario, how string) string {
	t.Helper()
	var out bytes.Buffer
	p := newPrinter(format, false, &out, io.Discard)
	one, all := runs(s, how)
	jobs := make([]job, one.seeds)
	for i := range jobs {
		jobs[i].scenario, jobs[i].tally = s, one
	}
	p.begin(jobs)
	for _, o := range all {
		p.outcome(o)
	}
	p.end([]*tally{one})
	return out.String()
}

func TestSummaryOfSeveralRuns(t *testing.T) {
	const speed = "0123456789abcdef  60 virtual seconds in 1.00 s (60×): "
	cases := map[string]struct {
		scenario *scenario.Scenario
		how      string
		want     string
	}{
		"kept and broken": {plain, "kbb", "✓ plain  seed 1     " + speed + "kept\n" +
			"✗ plain  seed 2     " + speed + "BROKEN no-overlap\n" +
			"✗ plain  seed 3     " + speed + "BROKEN no-overlap\n\n" +
			"✗ plain: no-overlap is broken with 2 of 3 seeds\n" +
			"      two ran <at once> & overlapped \x00 0\n      two ran <at once> & overlapped \x00 1\n      two ran <at once> & overlapped \x00 2\n" +
			"      reproduce: go run ./cmd/sim run plain --seed 2\n" +
			"3 runs of 1 scenario, 1 as expected\n"},
		"not deterministic": {plain, "kd", "✓ plain  seed 1     " + speed + "kept\n" +
			"✗ plain  seed 2     " + speed + "NOT DETERMINISTIC\n\n" +
			"✗ plain: not deterministic with 1 of 2 seeds\n" +
			"      the hashes differ: 1 and 2\n        one\n        other\n" +
			"      reproduce: go run ./cmd/sim run plain --seed 2 --twice\n" +
			"2 runs of 1 scenario, 1 as expected\n"},
		"missed and caught": {
			mustFail,
			"mc",
			"· must  seed 1     " + speed + "NOT CAUGHT by no-overlap, which must break\n" +
				"✓ must  seed 2     " + speed + "caught by no-overlap, as expected\n\n" +
				"✓ must: caught by no-overlap with 1 of 2 seeds, first with seed 2\n" +
				"2 runs of 1 scenario, 2 as expected\n",
		},
		"stopped": {plain, "kh-", "✓ plain  seed 1     " + speed + "kept\n" +
			"✗ plain  seed 2     " + speed + "stopped early\n\n" +
			"3 runs of 1 scenario, 1 as expected\n"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if got := shown(t, "text", c.scenario, c.how); got != c.want {
				t.Errorf("got:\n%s\nwant:\n%s", got, c.want)
			}
		})
	}
}

// Any evidence must survive XML encoding.
func TestJUnitReportsFailures(t *testing.T) {
	cases := map[string]struct {
		how      string
		failures string
	}{
		"broken":            {"b", "no-overlap: two ran <at once> & overlapped \uFFFD 0"},
		"not deterministic": {"d", "deterministic: the hashes differ: 1 and 2"},
		"stopped":           {"h", "finished: stopped early"},
		"kept":              {"k", ""},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			var all junitSuites
			if err := xml.Unmarshal([]byte(shown(t, "junit", plain, c.how)), &all); err != nil {
				t.Fatal(err)
			}
			var failures []string
			for _, x := range all.Suites[0].Cases {
				if x.Failure != nil {
					failures = append(failures, x.Name+": "+x.Failure.Message)
				}
			}
			if got := strings.Join(failures, "; "); got != c.failures {
				t.Errorf("failures %q, want %q", got, c.failures)
			}
		})
	}
}

func TestRunsComeInTheOrderOfTheirJobs(t *testing.T) {
	s := parse(t, "x", []byte("members 1 server\nlasts 1s\npromise calm within 1s of heal"))
	f := &runFlags{workFlags: workFlags{jobs: 3}}
	f.seeds.from = 5
	f.seeds.to = 24
	f.seeds.set = true
	_, jobs := f.plan(runner{}, []*scenario.Scenario{s})
	next := uint64(5)
	for o := range runParallel(t.Context(), f.jobs, slices.Values(jobs), runJob) {
		if o.err != nil || o.seed != next {
			t.Fatalf("seed %d (%v), want %d", o.seed, o.err, next)
		}
		next++
	}
	if next != 25 {
		t.Errorf("the last was %d", next-1)
	}
}
