package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/sim/shrink"
)

// planted is a large scenario with a planted bug: attempts are retried endlessly.
const planted = `members 3 servers, 2 agents
seeds 3..9
lasts 20s
tag m4, m5 role=web
job backup every 5s takes 1s retries 1
job doomed every 8s takes 500ms fails always retries 2 backoff 500ms on role=web
job report after backup takes 2s
clients 1 put, get rate 12/m
at 5s..15s crash leader for 5s every 5s
sometimes drop 1%
knob retry-for-ever
must-break retries-bounded
`

func TestShrinkKeepsOnlyNeededLines_long(t *testing.T) {
	longtest.Only(t)
	file := filepath.Join(t.TempDir(), "small")
	got := call(t, planted, "shrink", "-", "-o", file, "--for", "1h") // it ends by itself
	if got.code != exitKept || got.out != "" || !strings.Contains(got.err, "nothing more can be removed") {
		t.Fatalf("exit code %d\nout: %s\nerr: %s", got.code, got.out, got.err)
	}
	text, err := os.ReadFile(file + extension)
	if err != nil {
		t.Fatal(err)
	}
	s := parse(t, "small", text)
	if n := shrink.Lines(s); n > 6 {
		t.Errorf("%d lines are left:\n%s", n, text)
	}
	for _, part := range []string{
		"# Retries-bounded is broken:\n#   ",
		"# Made by: sim shrink - --seed 3",
		"knob        retry-for-ever",
		"must-break  retries-bounded",
	} {
		if !strings.Contains(string(text), part) {
			t.Errorf("no %q in\n%s", part, text)
		}
	}
	again := call(t, "", "run", file)
	if again.code != exitKept || !strings.Contains(again.out, "caught by retries-bounded") {
		t.Errorf("exit code %d:\n%s", again.code, again.out)
	}
	if got := call(t, "", "shrink", file); got.out == "" ||
		strings.Count(got.out, "\n") != strings.Count(string(text), "\n") {
		t.Errorf("a minimal scenario becomes\n%s", got.out)
	}
}

// The first failing candidate wins, not the fastest.
func TestShrinkIsTheSameWithOneWorkerAndMany_long(t *testing.T) {
	longtest.Only(t)
	one := call(t, planted, "shrink", "-", "--jobs", "1", "--for", "1h") // both end by themselves
	many := call(t, planted, "shrink", "-", "--jobs", "3", "--for", "1h")
	if one.code != exitKept || one.out == "" || one.out != many.out {
		t.Errorf("with one:\n%s\nwith three:\n%s", one.out, many.out)
	}
}

// Shrinking must not drift to a scenario that fails without the knob, such as one too short to become calm.
func TestShrinkKeepsTheKnobAsCause(t *testing.T) {
	s := parse(t, "hasty", []byte("members 3 servers\nlasts 8s\nnetwork latency 500ms\nat 4s power-loss all\npromise calm within 1ms of heal\nknob retry-for-ever\nmust-break calm"))
	found, err := findFailure(t.Context(), job{scenario: s}, s.Seeds, "", 1)
	if err != nil {
		t.Fatal(err)
	}
	j := &shrinkChecker{ctx: t.Context(), workers: 1, breach: found.breach, maxSteps: 1 << 20}
	j.prepare(found)
	if j.blame {
		t.Error("the knob is to blame, although calm is broken without it too")
	}
	for _, blame := range []bool{false, true} {
		j.blame = blame
		if seen := j.try(t.Context(), s); seen.fails == blame {
			t.Errorf("with blame %v: fails %v", blame, seen.fails)
		}
	}
}

func TestShrinkErrors(t *testing.T) {
	checkErrors(t, "shrink", map[string]expected{
		"nothing is broken": {args: []string{tiny}, err: "testdata/tiny keeps every promise with seed"},
		"not with this seed": {
			args: []string{tiny, "--seed", "5"},
			err:  "testdata/tiny keeps every promise with seed 5; to find a seed that breaks it, run sim explore testdata/tiny",
		},
		"not this promise": {
			args: []string{"-", "--promise", "calm", "--seed", "3"},
			in:   planted,
			err:  "keeps cluster-settles with seed 3",
		},
		"no such promise": {
			args: []string{tiny, "--promise", "calms"},
			err:  "--promise calms: want one of no-panic, ",
		},
		"no time": {args: []string{tiny, "--for", "0s"}, err: "--for 0s: want a time such as 2m"},
		"not enough time": {
			args: []string{"-", "--for", "1ms"},
			in:   long,
			err:  "--for 1ms: no run of standard input failed in this time",
		},
		"no workers": {args: []string{tiny, "--jobs", "0"}, err: "--jobs 0: want at least 1"},
		"a folder that is not": {
			args: []string{tiny, "-o", "nowhere/small"},
			err:  "-o nowhere/small.scenario: there is no folder nowhere",
		},
		"a folder, not a scenario":  {args: []string{folder}, err: "testdata/folder contains 2 scenarios: name one"},
		"two scenarios":             {args: []string{tiny, tiny}, err: "name one scenario, not 2"},
		"no scenario":               {err: "name a scenario"},
		"one that is not as it was": {args: []string{"-"}, in: "krash", err: "standard input:1: "},
	})
}

func TestInterruptedShrinkWritesPartialResult(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var out bytes.Buffer
	errs := &stopping{left: 2, stop: cancel}
	code := execute(ctx, []string{"shrink", "-", "--jobs", "1"}, strings.NewReader(planted), &out, errs)
	if code != exitBroken || !strings.Contains(errs.String(), "stopped; this is the smallest so far") {
		t.Errorf("exit code %d\nerr: %s", code, errs)
	}
	s := parse(t, "small", out.Bytes())
	if n := shrink.Lines(s); n <= 6 || n >= 13 {
		t.Errorf("%d lines are left:\n%s", n, &out)
	}
}

func TestRunawayCandidateIsAbandoned(t *testing.T) {
	s := parse(t, "long", []byte(long))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second) // without the step limit, the run takes minutes
	defer cancel()
	j := &shrinkChecker{ctx: ctx, workers: 1, maxSteps: 10_000}
	if seen := j.try(ctx, s); seen.fails || seen.stopped || seen.bug != nil {
		t.Errorf("%+v", seen)
	}
}
