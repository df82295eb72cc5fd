package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/sim"
	"github.com/orrery-scheduler/orrery/sim/raft"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// fakeSandbox is the model standing in for the sandbox. It rejects what the test configures.
type fakeSandbox struct {
	sim.Engine
	opened  atomic.Int64
	refuses func(*scenario.Scenario) error
}

func (p *fakeSandbox) Open(site *sim.Site) (sim.Cluster, error) {
	p.opened.Add(1)
	return p.Engine.Open(site)
}

func (p *fakeSandbox) Check(s *scenario.Scenario) error {
	if p.refuses != nil {
		return p.refuses(s)
	}
	return p.Engine.Check(s)
}

// useFakeSandbox replaces the sandbox with the model until the test ends.
func useFakeSandbox(t *testing.T) *fakeSandbox {
	t.Helper()
	p := &fakeSandbox{Engine: sim.Model()}
	was := openSandbox
	openSandbox = func(_ context.Context, announce func(string)) (sim.Engine, error) {
		announce("compiling the guest")
		return p, nil
	}
	t.Cleanup(func() { openSandbox = was })
	return p
}

const notForTheSandbox = "members 1 server\nlasts 2s\nengines model, live # the knob is the model's\npromise calm within 1s of heal\n"

// Every run of a command must use the requested engine.
func TestEachCommandRunsInTheSandbox_long(t *testing.T) {
	longtest.Only(t)
	missed := folder + "/below/missed"
	cases := map[string]struct {
		args   []string
		in     string
		code   int
		opened int64 // at least
		out    string
	}{
		"run": {
			args:   []string{"run", tiny},
			opened: 1,
			out:    "testdata/tiny  seed 1, 1 server, 1 worker, in the sandbox\n",
		},
		"run twice": {
			args:   []string{"run", tiny, "--twice"},
			opened: 2,
			out:    "the second run has the same trace",
		},
		"the line again": {
			args:   []string{"run", missed},
			code:   exitBroken,
			opened: 1,
			out:    "reproduce: go run ./cmd/sim run testdata/folder/below/missed --seed 1 --engine sandbox\n",
		},
		"run for machines": {args: []string{"run", tiny, "--format", "json"}, opened: 1, out: `"engine":"sandbox"`},
		"trace":            {args: []string{"trace", tiny, "--limit", "1"}, opened: 1, out: "\n"},
		"trace of lines":   {args: []string{"trace", tiny, "--kind", "say"}, opened: 1},
		"trace of a step":  {args: []string{"trace", tiny, "--cause", "100"}, opened: 2, out: "\n"},
		"report":           {args: []string{"report", missed, "-o", "-"}, opened: 1, out: "--engine sandbox"},
		"coverage":         {args: []string{"coverage", tiny, "--jobs", "1"}, opened: 1, out: "1 run: "},
		"diff": {
			args:   []string{"diff", tiny, "--seed", "1", "--seed", "2"},
			code:   exitBroken,
			opened: 4,
			out:    "− testdata/tiny --seed 1 --engine sandbox\n",
		},
		"shrink": {
			args:   []string{"shrink", "-", "--jobs", "1"},
			in:     planted,
			opened: 10,
			out:    "--promise retries-bounded --engine sandbox\n",
		},
		"cause": {
			args:   []string{"cause", "-", "--jobs", "1", "--futures", "2"},
			in:     chancy,
			opened: 10,
			out:    "inevitable",
		},
		"explore": {
			args:   []string{"explore", tiny, "--seeds", "2", "--jobs", "1", "--out", ""},
			opened: 2,
			out:    "every promise kept",
		},
		"guided": {
			args:   []string{"explore", tiny, "--guided", "--seeds", "4", "--jobs", "1"},
			opened: 4,
			out:    "every promise kept",
		},
		"mutants": {
			args:   []string{"mutants", "no-backoff", "--scenarios", "testdata/mutants", "--jobs", "1"},
			opened: 1,
			out:    "1 mutant",
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p := useFakeSandbox(t)
			args := append(slices.Clone(c.args), "--engine", "sandbox")
			got := call(t, c.in, args...)
			if got.code != c.code || !strings.Contains(got.out, c.out) ||
				!strings.HasPrefix(got.err, "compiling the guest\n") || p.opened.Load() < c.opened {
				t.Errorf("sim %s: exit code %d, want %d; %d runs, want %d\nout:\n%s\nwant: %s\nerr:\n%s",
					strings.Join(args, " "), got.code, c.code, p.opened.Load(), c.opened, got.out, c.out, got.err)
			}
		})
	}
}

// An excluded scenario is an error if it was named, and skipped otherwise.
func TestExcludedScenarios(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a": notForTheSandbox,
		"b": notForTheSandbox,
		"c": "members 1 server\nlasts 2s\nset smoke\npromise calm within 1s of heal\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name+extension), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	a := filepath.Join(dir, "a")
	why := a + ".scenario:3: not for --engine sandbox, only for model or live: the knob is the model's\n"
	cases := map[string]struct {
		args     []string
		code     int
		out, err string
	}{
		"one that was named": {args: []string{"run", a}, code: exitUsage, err: why},
		"one of several":     {args: []string{"run", dir + "/c", a + extension}, code: exitUsage, err: why},
		"every named one is reported": {
			args: []string{"run", a, dir + "/b"},
			code: exitUsage,
			err:  "b.scenario:3: not for",
		},
		"named to trace":        {args: []string{"trace", a}, code: exitUsage, err: why},
		"named to compare with": {args: []string{"diff", dir + "/c", a}, code: exitUsage, err: why},
		"some of a folder": {
			args: []string{"run", dir},
			out:  "c  seed 1, 1 server, 0 workers, in the sandbox",
			err:  "compiling the guest\n2 scenarios skipped: not supported by the sandbox; name one to see why\n",
		},
		"of a set": {
			args: []string{"run", a, dir + "/c", "--set", "smoke"},
			out:  "c  seed 1",
			err:  "compiling the guest\n",
		},
		"to explore": {
			args: []string{"explore", dir, "--out", ""},
			out:  "\n1 run in ",
			err:  "2 scenarios skipped",
		},
		"to cover": {args: []string{"coverage", dir}, out: "1 run: ", err: "2 scenarios skipped"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			useFakeSandbox(t)
			got := call(t, "", append(slices.Clone(c.args), "--engine", "sandbox")...)
			if got.code != c.code || !strings.Contains("\n"+got.out, c.out) ||
				(c.out == "" && got.out != "") || !strings.Contains(got.err, c.err) {
				t.Errorf("exit code %d, want %d\nout:\n%s\nwant: %s\nerr:\n%s\nwant: %s",
					got.code, c.code, got.out, c.out, got.err, c.err)
			}
		})
	}
	t.Run("nothing of a folder is left", func(t *testing.T) {
		useFakeSandbox(t)
		if err := os.Remove(filepath.Join(dir, "c.scenario")); err != nil {
			t.Fatal(err)
		}
		got := call(t, "", "run", dir, "--engine", "sandbox")
		if got.code != exitUsage || got.err != "--engine sandbox cannot run any of 2 scenarios; name one to see why\n" {
			t.Errorf("exit code %d: %s", got.code, got.err)
		}
	})
	if got := call(t, "", "run", a); got.code != exitKept || got.err != "" {
		t.Errorf("by the model: exit code %d: %s", got.code, got.err)
	}
}

// The same applies to limits that only the open engine knows.
func TestUnsupportedScenarios(t *testing.T) {
	p := useFakeSandbox(t)
	p.refuses = func(s *scenario.Scenario) error {
		if len(s.Knobs) > 0 {
			return errors.New(s.Name + ":7: no such knob in the agent")
		}
		return nil
	}
	got := call(t, "", "run", folder+"/caught", "--engine", "sandbox")
	if got.code != exitUsage ||
		!strings.HasSuffix(got.err, "caught.scenario:7: no such knob in the agent\n") || p.opened.Load() > 0 {
		t.Errorf("named: exit code %d, %d runs: %s", got.code, p.opened.Load(), got.err)
	}
	if got := call(t, "", "run", folder, tiny, "--engine", "sandbox"); got.code != exitKept ||
		!strings.Contains(got.err, "2 scenarios skipped") || p.opened.Load() != 1 {
		t.Errorf("of a folder: exit code %d, %d runs: %s", got.code, p.opened.Load(), got.err)
	}
	if got := call(t, "", "diff", tiny, "--knob", "forget-outbox", "--engine", "sandbox"); got.code != exitUsage ||
		!strings.Contains(got.err, "no such knob in the agent") {
		t.Errorf("a knob of diff: exit code %d: %s", got.code, got.err)
	}
	if got := call(
		t, "", "mutants", "no-backoff", "--scenarios", "testdata/mutants", "--engine", "sandbox",
	); got.code != exitUsage || !strings.Contains(got.err, "no-backoff cannot be tried: ") {
		t.Errorf("a mutant by name: exit code %d: %s", got.code, got.err)
	}
	all := call(t, "", "mutants", "--scenarios", "testdata/mutants", "--engine", "sandbox")
	if !strings.Contains(all.err, "mutants skipped: not supported by the sandbox") ||
		!strings.Contains(all.out, "0 mutants, 0 caught, 0 holes") {
		t.Errorf("all mutants: exit code %d\n%s\n%s", all.code, all.out, all.err)
	}
}

func TestEngineFlagErrors(t *testing.T) {
	cases := map[string]struct {
		args []string
		err  string
	}{
		"live where time is virtual": {
			[]string{"explore", tiny, "--engine", "live"}, "--engine live: want model or sandbox\n",
		},
		"no engine": {[]string{"trace", tiny, "--engine", ""}, "--engine : want model or sandbox\n"},
		"no engine to shrink": {
			[]string{"shrink", tiny, "--engine", "steam"}, "--engine steam: want model or sandbox\n",
		},
		"no engine to find causes": {
			[]string{"cause", tiny, "--engine", "steam"}, "--engine steam: want model or sandbox\n",
		},
		"no engine to report": {
			[]string{"report", tiny, "--engine", "steam"}, "--engine steam: want model or sandbox\n",
		},
		"no engine to diff": {
			[]string{"diff", tiny, "--engine", "steam"}, "--engine steam: want model or sandbox\n",
		},
		"no engine to cover": {
			[]string{"coverage", tiny, "--engine", "steam"}, "--engine steam: want model or sandbox\n",
		},
		"no engine for mutants": {
			[]string{"mutants", "--engine", "steam"}, "--engine steam: want model or sandbox\n",
		},
		"a limit in the sandbox": {
			[]string{"run", tiny, "--engine", "sandbox", "--limit", "1m"},
			"--limit, --keep and --race need --engine live\n",
		},
		"a limit below nothing": {
			[]string{"run", tiny, "--engine", "live", "--limit", "-1s"}, "--limit -1s: want a time such as 60s\n",
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p := useFakeSandbox(t)
			got := call(t, "", c.args...)
			if got.code != exitUsage || got.out != "" || !strings.Contains(got.err, c.err) || p.opened.Load() > 0 {
				t.Errorf("exit code %d\nout: %s\nerr: %s", got.code, got.out, got.err)
			}
		})
	}
	t.Run("a sandbox that cannot be built", func(t *testing.T) {
		useFakeSandbox(t)
		openSandbox = func(context.Context, func(string)) (sim.Engine, error) {
			return nil, errors.New("there is no Go")
		}
		got := call(t, "", "run", tiny, "--engine", "sandbox")
		if got.code != exitUsage || got.err != "--engine sandbox: there is no Go\n" {
			t.Errorf("exit code %d: %s", got.code, got.err)
		}
	})
}

func TestCtrlCWhileTheGuestIsCompiled(t *testing.T) {
	useFakeSandbox(t)
	ctx, cancel := context.WithCancel(t.Context())
	openSandbox = func(ctx context.Context, _ func(string)) (sim.Engine, error) {
		cancel()
		return nil, ctx.Err()
	}
	var out, errs bytes.Buffer
	code := execute(ctx, []string{"explore", tiny, "--engine", "sandbox"}, strings.NewReader(""), &out, &errs)
	if code != exitBroken || out.Len() > 0 || errs.String() != "stopped after 0 runs\n" {
		t.Errorf("exit code %d, out %s, err %s", code, &out, &errs)
	}
}

func TestSandboxHasNoRaftModelProbes(t *testing.T) {
	model, sandbox := runner{}.probes(), runner{name: scenario.EngineSandbox}.probes()
	if len(model) != len(sim.Probes()) ||
		len(sandbox) != len(model)-len(raft.Probes) ||
		sandbox.Has(raft.Probes[0].Name) {
		t.Errorf("%d probes in the model, %d in the sandbox, %d of raft", len(model), len(sandbox), len(raft.Probes))
	}
}

func TestFindingsNameTheEngine(t *testing.T) {
	useFakeSandbox(t)
	dir := t.TempDir()
	in := strings.NewReplacer("must-break retries-bounded\n", "").Replace(planted)
	got := call(t, in, "explore", "-", "--seeds", "3..3", "--jobs", "1", "--out", dir, "--engine", "sandbox")
	files, err := filepath.Glob(dir + "/*" + extension)
	if err != nil || len(files) == 0 || got.code != exitBroken {
		t.Fatalf("exit code %d, %d files\n%s%s", got.code, len(files), got.out, got.err)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(string(text), " --engine sandbox") != 3 ||
		!strings.Contains(got.out, "reproduce: go run ./cmd/sim run "+fileTitle(files[0])+" --engine sandbox\n") {
		t.Errorf("%s\n%s", text, got.out)
	}
}
