package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/instrument"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

const mutantFolder = "testdata/mutants"

// runMutants runs sim mutants on the test scenarios.
func runMutants(t *testing.T, args ...string) callResult {
	t.Helper()
	return call(t, "", append([]string{"mutants", "--scenarios", mutantFolder}, args...)...)
}

func TestMutants(t *testing.T) {
	cases := map[string]expected{
		"one with a dedicated scenario": {
			args: []string{"no-backoff"},
			out:  "caught by retries-bounded in testdata/mutants/must-fail/no-backoff, seed 2, 1 seed tried, ",
		},
		"one without": {
			args: []string{"retry-for-ever"},
			out:  "in testdata/mutants/plain, seed 1, 1 seed tried, ",
		},
		"several rules at once": {
			args: []string{"both"},
			out:  "caught by retries-bounded in testdata/mutants/must-fail/both, seed 1",
		},
		"one that no promise catches": {
			args: []string{"ignore-tags"},
			code: exitBroken,
			out:  "A HOLE: not caught with 2 seeds, ",
		},
		"what is broken then": {args: []string{"ignore-tags"}, code: exitBroken, out: "broken rule: "},
		"the holes again": {
			args: []string{"ignore-tags", "both"},
			code: exitBroken,
			out:  "2 mutants, 1 caught, 1 hole: ignore-tags\n",
		},
		"one named twice": {args: []string{"both", "both"}, out: "1 mutant, 1 caught, 0 holes\n"},
		"fewer seeds": {
			args: []string{"ignore-tags", "--seeds", "1"},
			code: exitBroken,
			out:  "not caught with 1 seed, ",
		},
		"a table": {
			args: []string{"both", "--format", "markdown"},
			out:  "| `both` | Dispatcher, Store | Two rules at once, as another product broke them. | retries-bounded | 1 | ",
		},

		"no such mutant": {args: []string{"bot"}, code: exitUsage, err: "bot: no such mutant: want one of "},
		"no jobs":        {args: []string{"--jobs", "0"}, code: exitUsage, err: "--jobs 0: want at least 1"},
		"fewer than no seeds": {
			args: []string{"--seeds", "-1"},
			code: exitUsage,
			err:  "--seeds -1: want 1 to 1000000, or 0",
		},
		"no time": {
			args: []string{"--for", "0s"},
			code: exitUsage,
			err:  "--for 0s: want a duration such as 1m",
		},
		"an unknown format": {
			args: []string{"--format", "xml"},
			code: exitUsage,
			err:  "--format xml: want text, json or markdown",
		},
		"a table into text": {
			args: []string{"--into", "x"},
			code: exitUsage,
			err:  "--into needs --format markdown",
		},
		"a file that is not": {
			args: []string{"both", "--format", "markdown", "--into", "none.md"},
			code: exitUsage,
			err:  "write the table of mutants",
		},
		"a file with no marker": {
			args: []string{"both", "--format", "markdown", "--into", "main.go"},
			code: exitUsage,
			err:  "main.go: want the lines ",
		},
	}
	checkCalls(t, cases, "mutants", "--scenarios", mutantFolder)
}

func TestMutantsJSON(t *testing.T) {
	got := runMutants(t, "no-backoff", "ignore-tags", "--format", "json", "--for", "1h")
	lines := strings.Split(strings.TrimSuffix(got.out, "\n"), "\n")
	if got.code != exitBroken || len(lines) != 2 {
		t.Fatalf("exit code %d, lines:\n%s", got.code, got.out)
	}
	for i, want := range []map[string]any{
		{
			"mutant":    "no-backoff",
			"component": "Store",
			"caught":    true,
			"promise":   "retries-bounded",
			"seeds":     1.0,
			"seed":      2.0,
		},
		{"mutant": "ignore-tags", "component": "Dispatcher", "caught": false, "promise": "", "seeds": 2.0},
	} {
		var result map[string]any
		if err := json.Unmarshal([]byte(lines[i]), &result); err != nil {
			t.Fatalf("%v in %s", err, lines[i])
		}
		for field, value := range want {
			if result[field] != value {
				t.Errorf("%s is %v, want %v, in %s", field, result[field], value, lines[i])
			}
		}
		for _, field := range []string{"scenario", "seconds", "breaks", "also"} {
			if _, ok := result[field]; !ok {
				t.Errorf("no %s in %s", field, lines[i])
			}
		}
	}
}

func TestTablesGoBetweenTheirMarkers(t *testing.T) {
	useFakeSandbox(t)
	model, sandbox := tableBegin[scenario.EngineModel], tableBegin[scenario.EngineSandbox]
	file := filepath.Join(t.TempDir(), "mutants.md")
	if err := os.WriteFile(
		file,
		[]byte("# Mutants\n\n"+model+"\nold\n"+tableEnd+"\n\nbetween\n\n"+sandbox+"\n"+tableEnd+"\n\nafter\n"),
		0o644,
	); err != nil {
		t.Fatal(err)
	}
	for _, engine := range []string{"model", "sandbox", "model"} { // the last call replaces a table
		got := runMutants(t, "both", "--format", "markdown", "--into", file, "--engine", engine)
		if got.code != exitKept || got.out != "" {
			t.Fatalf("exit code %d, out %s, err %s", got.code, got.out, got.err)
		}
	}
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`(?s)\| mutant.*?\n\n`).ReplaceAllString(string(text), "TABLE\n\n")
	table := "\n\n1 mutant, 1 caught, 0 holes.\n\nTABLE\n\n" + tableEnd
	want := "# Mutants\n\n" + model + table + "\n\nbetween\n\n" + sandbox + table + "\n\nafter\n"
	if got != want || strings.Count(string(text), "`both`") != 2 {
		t.Errorf("file:\n%s", text)
	}
}

// ended returns a fake run that broke the named promises.
func ended(s *scenario.Scenario, names ...string) *outcome {
	r := &sim.Result{Verdicts: []promise.Verdict{{Promise: "kept"}}}
	for _, name := range names {
		r.Verdicts = append(r.Verdicts, promise.Verdict{Promise: name, Evidence: []promise.Evidence{{Text: "so"}}})
	}
	return &outcome{job: job{scenario: s, seed: 1}, result: r}
}

func TestMutantIsCaughtByTheNamedPromise(t *testing.T) {
	two := &scenario.Scenario{Name: "two", MustBreaks: []scenario.MustBreak{{Promise: "calm"}, {Promise: "no-overlap"}}}
	cases := map[string]struct {
		scenario *scenario.Scenario
		broken   []string
		by, also string
		anyway   []string
		caught   bool
	}{
		"by what must break":              {mustFail, []string{"no-overlap"}, "no-overlap", "", nil, true},
		"and others broke":                {mustFail, []string{"calm", "no-overlap"}, "no-overlap", "calm", nil, true},
		"others broke only":               {mustFail, []string{"calm"}, "", "calm", nil, false},
		"nothing broke":                   {mustFail, nil, "", "", nil, false},
		"one of two that must":            {two, []string{"calm"}, "", "calm", nil, false},
		"both":                            {two, []string{"calm", "no-overlap"}, "calm no-overlap", "", nil, true},
		"no promise is named":             {plain, []string{"calm"}, "calm", "", nil, true},
		"no promise is named or broken":   {plain, nil, "", "", nil, false},
		"what breaks with all rules kept": {plain, []string{"calm"}, "", "", []string{"calm"}, false},
		"the same, and another": {
			plain, []string{"calm", "no-overlap"}, "no-overlap", "", []string{"calm"}, true,
		},
		"what must break and does anyway": {mustFail, []string{"no-overlap"}, "", "", []string{"no-overlap"}, false},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			x := &mutantResult{mutant: &mutant{name: "x"}}
			x.record(ended(c.scenario, c.broken...), c.anyway)
			by, also := strings.Join(x.promises, " "), strings.Join(x.also, " ")
			if by != c.by || also != c.also || x.caught != c.caught {
				t.Errorf("caught %v by %q, also %q", x.caught, by, also)
			}
		})
	}
}

// A single seed that misses the canary is a hole.
func TestCanaryIsCaughtWithEverySeed(t *testing.T) {
	f := &mutantsFlags{duration: time.Hour}
	blind := `members 1 server
seeds 1..4
lasts 5s
job doomed every 2s takes 100ms %s
promise calm within 10s of heal
knob retry-for-ever
must-break retries-bounded
`
	for name, c := range map[string]struct {
		job    string
		caught bool
		seeds  int
	}{
		"seen each time": {"fails always retries 0 backoff 200ms", true, 4},
		"missed":         {"", false, 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := parse(t, "canary", []byte(strings.Replace(blind, "%s", c.job, 1)))
			x := f.try(t.Context(), &mutant{name: canary, own: []*scenario.Scenario{s}})
			if x.err != nil || x.caught != c.caught || x.seeds != c.seeds {
				t.Errorf("caught %v with %d seeds (%v)", x.caught, x.seeds, x.err)
			}
		})
	}
}

func TestAMutantGetsOneSeedHoweverShortTheTime(t *testing.T) {
	s := parse(t,
		"blind",
		[]byte("members 1 server\nseeds 1..9\nlasts 1s\npromise calm within 1s of heal\nmust-break calm\nknob ignore-tags\n"),
	)
	x := (&mutantsFlags{duration: 1}).try(t.Context(), &mutant{name: "x", own: []*scenario.Scenario{s}})
	if x.caught || x.stopped || x.seeds != 1 || x.err != nil {
		t.Errorf("%+v", x)
	}
}

func TestCtrlCStopsMutants(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out, errs bytes.Buffer
	code := execute(ctx, []string{"mutants", "--scenarios", mutantFolder, "both"}, strings.NewReader(""), &out, &errs)
	if code != exitBroken || errs.String() != "stopped after 0 of 1 runs\n" {
		t.Errorf("exit code %d, err %s, out:\n%s", code, errs.String(), out.String())
	}
}

func TestScenariosOfMutants(t *testing.T) {
	named := func(name, knobs string, must bool) *scenario.Scenario {
		s := &scenario.Scenario{Name: "must-fail/" + name + extension, About: "As another did."}
		for k := range strings.FieldsSeq(knobs) {
			s.Knobs = append(s.Knobs, scenario.Knob{Name: k})
		}
		if must {
			s.MustBreaks = []scenario.MustBreak{{Promise: "calm"}}
		}
		return s
	}
	hours := named("soak", "", false)
	hours.Sets = []string{soak}
	all := mutantsOf(instrument.Knobs{
		{Name: "a", Component: "Chain"},
		{Name: "b", Component: "Store"},
		{Name: "c", Component: "Chain"},
		{Name: "d", Component: "Chain"},
	}, []*scenario.Scenario{
		named("a", "a", true), named("a-other", "a", true), named("two", "a b", true), named("b", "b c", true),
		named("plain", "", false), named("turned", "a", false), hours,
	})
	var got []string
	for _, m := range all {
		text := m.name + " (" + m.component + "):"
		for _, s := range slices.Concat(m.own, m.plain) {
			text += " " + baseName(s)
		}
		got = append(got, text)
	}
	want := []string{
		"a (Chain): a a-other", "b (Store): b", "c (Chain): b", "d (Chain): plain", "two (Chain, Store): two",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
