package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/reach"
)

func TestDecisionsListsWhatNoRunTook(t *testing.T) {
	file := filepath.Join(t.TempDir(), "new", "decisions.json")
	tally := reach.NewTally([]reach.Decision{
		{File: "actors/chain.go", Line: 3, Function: "read", Condition: "if stale"},
		{File: "store/fire.go", Line: 7, Function: "fire", Condition: "if late"},
	})
	tally.Add([]string{"store/fire.go:7"})
	if err := tally.Save(file); err != nil {
		t.Fatal(err)
	}
	checkCalls(t, map[string]expected{
		"all":  {args: []string{file}, out: "actors/chain.go:3: read: if stale\n1 run: 1 of 2 decisions reached\n"},
		"rare": {args: []string{file, "./store", "--at-most", "1"}, out: "fire: if late (1 run)\n1 run: 1 of 1 decisions"},
		"json": {args: []string{file, "--format", "json"}, out: `"condition":"if stale","runs":0}`},
	}, "decisions")
	checkErrors(t, "decisions", map[string]expected{
		"no file":      {err: "name a file"},
		"missing":      {args: []string{"nowhere.json"}, err: "to write it, run sim random --decisions nowhere.json"},
		"another file": {args: []string{"main.go"}, err: "main.go: want a file that --decisions has written"},
		"a wrong path": {args: []string{file, "cmd"}, err: "cmd has no decisions"},
	})
	checkErrors(t, "random", map[string]expected{
		"another file is not replaced": {args: []string{"--decisions", "main.go"}, err: "want a file that"},
		"two first scenarios":          {args: []string{"--from", "5", "--seeds", "7..9"}, err: "both name the first"},
		"the sandbox":                  {args: []string{"--decisions", file, "--engine", "sandbox"}, err: "needs --engine model"},
	})
}

func TestDecisionsAddUpOverSearches_soak(t *testing.T) {
	longtest.Only(t)
	file := filepath.Join(t.TempDir(), "decisions.json")
	pingsAfter := func(lines string) string {
		got := call(t, "members 1 server\nlasts 20s\n"+lines, "explore", "-", "--decisions", file, "--out", "")
		if got.code != exitKept {
			t.Fatalf("%+v", got)
		}
		return call(t, "", "decisions", file, "store/internal/starts/ping").out
	}
	without := pingsAfter("job a every 5s\n")
	with := pingsAfter("job a every 5s elsewhere\nat 11s ping a\n")
	again := pingsAfter("job a every 5s\n")
	if len(with) >= len(without) || again != strings.Replace(with, "2 runs", "3 runs", 1) {
		t.Errorf("without a ping:\n%s\nwith one:\n%s\nthen without:\n%s", without, with, again)
	}
}

func TestASearchByDecisionsIsTheSameWithAnyJobs_soak(t *testing.T) {
	longtest.Only(t)
	search := func(jobs string) []reach.Count {
		file := filepath.Join(t.TempDir(), "decisions.json")
		got := call(t, "", "random", "--guided", "--seeds", "40", "--decisions", file,
			"--jobs", jobs, "--shrink", "0", "--out", t.TempDir())
		tally, err := reach.ReadTally(file)
		if err != nil || !strings.Contains(got.out, "runs kept") {
			t.Fatalf("%v: %+v", err, got)
		}
		return tally.Decisions
	}
	first, second := search("1"), search("2")
	for i, d := range first {
		if d.Runs != second[i].Runs {
			t.Errorf("%s: %s: taken in %d runs, then in %d; does it depend on the order of a map?",
				d.ID(), d.Condition, d.Runs, second[i].Runs)
		}
	}
}

func TestRandomPrintsAScenarioThatRuns(t *testing.T) {
	text := call(t, "", "random", "--from", "3", "--print").out
	got := call(t, text, "run", "-")
	if !strings.HasPrefix(text, "# About ") || got.code != exitKept || !strings.Contains(got.out, "seed 3") {
		t.Errorf("%s\n%+v", text, got)
	}
}
