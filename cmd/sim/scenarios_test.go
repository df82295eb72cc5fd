package main

import (
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

// The built-in scenarios work without a checkout.
func TestScenariosInAnyFolder(t *testing.T) {
	t.Chdir("../..")
	there := call(t, "", "list", "scenarios")
	written, err := os.ReadFile("scenarios/must-fail/canary" + extension)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())

	const canary = "scenarios/must-fail/canary"
	const own = "# A file of one's own.\nmembers 1 server\nlasts 1s\n"
	cases := map[string]struct {
		args     []string
		code     int
		out, err string // see [holds]
	}{
		"list": {
			args: []string{"list"},
			out:  there.out,
			err:  "these scenarios are built into this program",
		},
		"a set": {
			args: []string{"list", "--set", "smoke"},
			out:  "scenarios/leader-failover",
			err:  "built into this program",
		},
		"show":                {args: []string{"show", canary}, out: string(written)},
		"check":               {args: []string{"check", "scenarios/", canary}, out: " scenarios, no errors\n"},
		"run":                 {args: []string{"run", canary}, out: canary + "  seed 1"},
		"run one by its file": {args: []string{"run", "./" + canary + extension}, out: canary + "  seed 1"},
		"explore": {
			args: []string{"explore", "scenarios/history", "--seeds", "1"},
			out:  "every promise kept",
		},
		"report": {args: []string{"report", canary, "-o", "-"}, out: canary},
		"trace":  {args: []string{"trace", canary, "--limit", "1"}, out: "00:00:00"},
		"no such scenario": {
			args: []string{"run", "scenarios/canary"},
			code: exitUsage,
			err:  "see sim list scenarios\n",
		},
		"show a folder": {
			args: []string{"show", "scenarios/bugs"},
			code: exitUsage,
			err:  "name one; to list them, run sim list scenarios/bugs\n",
		},
		"not a built-in one": {args: []string{"run", "scenariosx/chain"}, code: exitUsage, err: "see sim list\n"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			got := call(t, "", c.args...)
			if got.code != c.code || !holds(got.out, c.out) || !holds(got.err, c.err) {
				t.Errorf("exit code %d, want %d\nout: %.600s\nwant: %.600s\nerr: %s\nwant: %s",
					got.code, c.code, got.out, c.out, got.err, c.err)
			}
		})
	}

	t.Run("a file on disk goes first", func(t *testing.T) {
		file := canary + extension
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(own), 0o644); err != nil {
			t.Fatal(err)
		}
		if got := call(t, "", "show", canary); got.out != own {
			t.Errorf("got: %s", got.out)
		}
		if got := call(t, "", "list"); strings.Count(got.out, "\n") != 1 || got.err != "" {
			t.Errorf("a folder on disk is listed as it is, got: %s%s", got.out, got.err)
		}
		if got := call(t, "", "check", "scenarios/chain"); got.code != exitKept {
			t.Errorf("the other built-in scenarios are hidden: %s", got.err)
		}
	})
}

func TestProgramName(t *testing.T) {
	checkout := &debug.BuildInfo{Path: "example.org/x/cmd/sim", Main: debug.Module{Version: "(devel)"}}
	release := &debug.BuildInfo{Path: "example.org/x/cmd/sim", Main: debug.Module{Version: "v1.2.3", Sum: "h1:x"}}
	for name, c := range map[string]struct {
		file string
		info *debug.BuildInfo
		want string
	}{
		"installed":                {"sim", release, "sim"},
		"built":                    {"out/sim", checkout, "out/sim"},
		"go run of a checkout":     {"/tmp/go-build1/b001/exe/sim", checkout, "go run ./cmd/sim"},
		"go run again, from cache": {"/home/x/.cache/go-build/ab/abcd-d/sim", checkout, "go run ./cmd/sim"},
		"go run of a release":      {"/tmp/go-build1/b001/exe/sim", release, "go run example.org/x/cmd/sim@v1.2.3"},
	} {
		if got := programNameOf(c.file, c.info); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
