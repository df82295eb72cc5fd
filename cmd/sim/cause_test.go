package main

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/sim"
)

// chancy fails if its only process fails, which is random.
const chancy = `members 1 server
seeds 1..20
lasts 15s
job flaky at 10s takes 1s fails 50% retries 1 backoff 5s
knob no-backoff
must-break retries-bounded
`

func TestCauseFindsDecisiveStep(t *testing.T) {
	got := call(t, chancy, "cause", "-", "--futures", "8", "--points", "5")
	if got.code != exitKept {
		t.Fatalf("exit code %d: %s", got.code, got.err)
	}
	for _, part := range []string{
		"retries-bounded is broken\n  ",
		"after step 0 ",
		"The failure was inevitable after step ",
		": 8 of 8 futures broke the promise. Before it: ",
	} {
		if !strings.Contains(got.out, part) {
			t.Errorf("no %q in\n%s", part, got.out)
		}
	}
	var answer jsonExplanation
	said := call(t, chancy, "cause", "-", "--futures", "8", "--points", "5", "--format", "json")
	if err := json.Unmarshal([]byte(said.out), &answer); err != nil {
		t.Fatal(err)
	}
	if at := time.Duration(answer.Inevitable.AtNs); at < 10*time.Second || at > 12*time.Second {
		t.Errorf("inevitable at %v; the process runs from 10s to 11s", at)
	}
	if b := answer.Before; b == nil || b.Step != answer.Inevitable.Step-1 || b.Broken == b.Of {
		t.Errorf("before it: %+v", b)
	}
	if len(answer.Causes) == 0 || answer.Causes[0].Step != answer.Inevitable.Step || len(answer.Line) != 5 {
		t.Errorf("%+v", answer)
	}
}

// bisectorOf returns a causer for a run of 1000 steps, ten per second, with the given number of failing futures
// (out of ten) from each step.
func bisectorOf(t *testing.T, failing func(step uint64) uint64) *bisector {
	c := &bisector{
		ctx:      t.Context(),
		found:    &failedRun{breach: breach{at: 60 * time.Second}},
		futures:  10,
		need:     10,
		points:   11,
		workers:  2,
		progress: printer.NewProgress(io.Discard, 0),
	}
	for i := range 1000 {
		c.moments = append(c.moments, time.Duration(i+1)*time.Second/10)
		c.lineage = append(c.lineage, uint64(i))
	}
	c.branch = func(_ context.Context, b sim.Branch) (bool, bool, error) { return b.Salt <= failing(b.Step), true, nil }
	return c
}

func TestCauseBisects(t *testing.T) {
	from := func(first uint64) func(uint64) uint64 {
		return func(step uint64) uint64 {
			if step >= first {
				return 10
			}
			return min(9, step/100)
		}
	}
	cases := map[string]struct {
		failing func(uint64) uint64
		want    uint64
		line    []int
	}{
		"before the evidence":     {from(457), 457, []int{0, 0, 1, 1, 2, 3, 3, 4, 10, 10, 10}},
		"at a moment of the line": {from(480), 480, []int{0, 0, 1, 1, 2, 3, 3, 4, 10, 10, 10}},
		"the first step":          {from(1), 1, []int{0, 10, 10, 10, 10, 10, 10, 10, 10, 10, 10}},
		"from the start":          {from(0), 0, []int{10}},
		"after the evidence":      {from(731), 731, []int{0, 1, 2, 3, 4, 5, 6, 7, 10, 10, 10}},
		"at the end":              {from(1000), 1000, []int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10}},
		"where it could still go up": {func(step uint64) uint64 {
			return map[bool]uint64{true: 10, false: 5}[(step > 300 && step < 400) || step > 500]
		}, 501, []int{5, 5, 5, 5, 5, 5, 10, 5, 5, 10, 10}},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			x := bisectorOf(t, c.failing)
			line, err := x.line()
			if err != nil {
				t.Fatal(err)
			}
			got, err := x.bisect(x.bracket(line))
			if err != nil || got != c.want {
				t.Errorf("step %d (%v), want %d", got, err, c.want)
			}
			var broken []int
			for _, s := range line {
				broken = append(broken, s.Broken)
			}
			if !slices.Equal(broken, c.line) {
				t.Errorf("line %v, want %v", broken, c.line)
			}
		})
	}
}

func TestCauseOutput(t *testing.T) {
	a := &explanation{
		failedRun: &failedRun{
			breach: breach{promise: "calm", evidence: []string{"one", "two"}},
			replay: replay{scenario: plain, seed: 7},
		},
	}
	a.needs = &needs{
		unchanged: ratio{3, 4},
		alone:     ratio{4, 4},
		lines:     []need{{"at 1m crash m1", ratio{0, 4}}, {"knob drop-result", ratio{1, 4}}},
		unneeded:  []string{"job a every 1s"},
	}
	a.dropped = &dropResult{tried: 3, decided: []decisive{{
		Record:  sim.Record{Step: 9, At: time.Minute, Member: "m2", What: "RunAttempt"},
		from:    "m1",
		with:    ratio{4, 4},
		without: ratio{1, 4},
	}}}
	a.point = &turningPoint{
		futures: 4,
		line: []share{
			{Of: 4},
			{Step: 9, At: time.Minute, Broken: 2, Of: 4},
			{Step: 12, At: 2 * time.Minute, Broken: 4, Of: 4},
		},
		before: share{Step: 9, Broken: 3, Of: 4}, after: share{Step: 10, At: 90 * time.Second, Broken: 4, Of: 4},
		chain: []sim.Record{
			{Step: 10, Cause: 4, At: 90 * time.Second, Kind: sim.Noted, Member: "m1", What: "fell"},
			{Step: 4, At: time.Second, Kind: sim.Noted, Member: "m2", What: "pushed"},
		},
	}
	var out strings.Builder
	a.title(&out)
	a.needs.text(&out)
	a.dropped.text(&out)
	a.point.text(&out)
	want := `plain  seed 7: cluster-settles is broken
  one
  two

Failing seeds out of 4 without each needed line (unchanged: 3; with only these lines: 4):

    0  at 1m crash m1
    1  knob drop-result
       (the rule broken on purpose: the executor reports a result once and forgets it)

The failure needs none of these:

       job a every 1s

Without the RunAttempt from m1 to m2 at 00:01:00.000, step 9, 1 of 4 futures fail; with it, 4 do.

Failing futures out of 4, by the time at which they branch off:

  ▁▄█

  00:00:00.000  after step 0          0  
  00:01:00.000  after step 9          2  ████████████████████
  00:02:00.000  after step 12         4  ████████████████████████████████████████

The failure was inevitable after step 10, at 00:01:30.000: 4 of 4 futures broke the promise. Before it: 3 of 4 futures broke the promise.

      10       <4 00:01:30.000 note    m1               fell

Its causes, nearest first:
       4        - 00:00:01.000 note    m2               pushed
`
	if out.String() != want {
		t.Errorf("got:\n%s\nwant:\n%s", &out, want)
	}
}

// One passing future proves that the failure was not yet inevitable.
func TestCauseStopsEarly(t *testing.T) {
	x := bisectorOf(t, func(uint64) uint64 { return 0 })
	if s, err := x.after(5, false); err != nil || s.Of != 1 || x.inevitable(s) {
		t.Errorf("%+v, %v", s, err)
	}
	x.need = 8
	if s, err := x.after(5, false); err != nil || s.Of != 3 || x.inevitable(s) {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestCauseErrors(t *testing.T) {
	checkErrors(t, "cause", map[string]expected{
		"nothing is broken": {args: []string{tiny}, err: "testdata/tiny keeps every promise with seed 1"},
		"no future":         {args: []string{tiny, "--futures", "0"}, err: "--futures 0: want at least 1"},
		"more than all": {
			args: []string{tiny, "--share", "101"},
			err:  "--share 101: want a percentage from 1 to 100",
		},
		"one point":       {args: []string{tiny, "--points", "1"}, err: "--points 1: want at least 2"},
		"no workers":      {args: []string{tiny, "--jobs", "0"}, err: "--jobs 0: want at least 1"},
		"no such promise": {args: []string{tiny, "--promise", "calms"}, err: "--promise calms: want one of"},
		"no such form":    {args: []string{tiny, "--format", "xml"}, err: "--format xml: want text or json"},
	})
}

func TestCauseFindsNeededLines_long(t *testing.T) {
	longtest.Only(t)
	for name, want := range map[string][]string{
		"canary":         {"job beat every 5s", "knob canary"},
		"no-backoff":     {"job flaky every 30s takes 500ms fails 60% retries 3 backoff 5s", "knob no-backoff"},
		"accept-corrupt": {"at 10s corrupt 2% for 30s", "knob accept-corrupt"},
		"chronos-511": {
			"job beat every 2s takes 100ms", "at 20s..2m partition leader | rest for 3s every 10s", "knob chronos-511",
		},
		"ignore-lease": {
			"tag m4 role=work",
			"tag m5 role=work", // m4 itself gets no retry while it has the attempt
			"job long every 30s takes 2m retries 3 backoff 1s overlap skip on role=work",
			"at 40s partition m4 | rest for 1m40s",
			"knob ignore-lease",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := loadOne([]string{"scenarios/must-fail/" + name}, nil)
			if err != nil {
				t.Fatal(err)
			}
			found, err := findFailure(t.Context(), job{scenario: s}, s.Seeds, "", 2)
			if err != nil {
				t.Fatal(err)
			}
			a, err := newReducer(t.Context(), found, 2, printer.NewProgress(io.Discard, 0)).find(found, 4)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, n := range a.lines {
				got = append(got, n.line)
				if n.without.Broken > 0 || n.without.Of != 4 {
					t.Errorf("without %q it fails in %+v", n.line, n.without)
				}
			}
			if !slices.Equal(got, want) || a.alone.Broken < 3 {
				t.Errorf("it needs %q, and fails with only these in %+v; want %q", got, a.alone, want)
			}
		})
	}
}

// A server that misses a log entry crashes, so dropping one would explain nothing.
func TestCauseDropsOnlyNetworkMessages(t *testing.T) {
	s, err := loadOne([]string{"scenarios/must-fail/ephemeral-goes-on"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	found, err := findFailure(t.Context(), job{scenario: s}, s.Seeds, "", 2)
	if err != nil {
		t.Fatal(err)
	}
	l, err := newReducer(t.Context(), found, 2, printer.NewProgress(io.Discard, 0)).messages(found, 2)
	if err != nil || len(l.decided) > 0 {
		t.Errorf("%v, %+v", err, l)
	}
}
