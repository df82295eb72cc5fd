package actors

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/internal/instrument"
)

// components are what a probe or a knob of this package sits in.
var components = []string{
	"Scheduler", "Dispatcher", "Chain", "Proposer", "Gateway", "Store", "Executor",
	"Roster", "Janitor", "Notifier", "Archiver", "Watcher", "Comparer", "lease", "link",
}

// TestProbesAreListedAndEmitted reads the package: a probe that is not in the list shows
// in no coverage, and one that no code emits looks like a situation that no run can reach.
func TestProbesAreListedAndEmitted(t *testing.T) {
	constants, used := probesInCode(t)
	if len(constants) == 0 {
		t.Fatal("no constant of type Probe was found")
	}
	for constant, name := range constants {
		if !Probes.Has(name) {
			t.Errorf("%s (%q) is not listed in Probes", constant, name)
		}
		if !used[constant] {
			t.Errorf("%s (%q) is emitted nowhere", constant, name)
		}
	}
	if len(Probes) != len(constants) {
		t.Errorf("%d probes are listed, %d are constants: one is listed twice", len(Probes), len(constants))
	}
}

func TestProbesSayWhatTheyMark(t *testing.T) {
	for _, p := range Probes {
		checkListed(t, p.Name, p.Component, p.Marks)
		if !strings.HasPrefix(p.Name, strings.ToLower(p.Component)+"-") {
			t.Errorf("probe %q of %s: want a name that begins with what it sits in", p.Name, p.Component)
		}
	}
}

func TestKnobsSayWhatTheyBreak(t *testing.T) {
	seen := instrument.Knobs{}
	for _, k := range Knobs {
		checkListed(t, k.Name, k.Component, k.Breaks)
		if seen.Has(k.Name) {
			t.Errorf("knob %q is listed twice", k.Name)
		}
		seen = append(seen, k)
	}
}

func checkListed(t *testing.T, name, component, sentence string) {
	t.Helper()
	if !slices.Contains(components, component) {
		t.Errorf("%s sits in %q: want one of %v", name, component, components)
	}
	if sentence == "" || strings.HasSuffix(sentence, ".") {
		t.Errorf("%s: %q: want a sentence without a full stop", name, sentence)
	}
}

// probesInCode returns the constants of type Probe with their names, and which of them
// the package uses anywhere but in the list.
func probesInCode(t *testing.T) (constants map[string]string, used map[string]bool) {
	t.Helper()
	constants, used = make(map[string]string), make(map[string]bool)
	for _, path := range sources(t) {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.ValueSpec:
				if kind, ok := n.Type.(*ast.Ident); ok && kind.Name == "Probe" {
					name, _ := strconv.Unquote(n.Values[0].(*ast.BasicLit).Value)
					constants[n.Names[0].Name] = name
				}
			case *ast.Ident:
				used[n.Name] = used[n.Name] || filepath.Base(path) != "probes.go"
			}
			return true
		})
	}
	return constants, used
}

// sources returns the Go files of this package and of the packages below it, without tests.
func sources(t *testing.T) (paths []string) {
	t.Helper()
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// The knobs here break rules of one actor that a short test shows better than a storm.

func TestALeaseIgnoresTheWallClock(t *testing.T) {
	for knob, starts := range map[string]int{"": 0, KnobLeaseByWallClock: 1} {
		b := newExecutorHarness(t)
		b.Knobs[knob] = knob != ""
		b.lead(benchTerm)
		b.Wall = b.Wall.Add(-time.Hour)
		b.Pass(time.Minute)
		b.run(1)
		if got := len(b.sup.every); got != starts {
			t.Errorf("knob %q: %d processes were begun an hour after the clock was set back an hour, and a minute after the last grant; want %d", knob, got, starts)
		}
	}
}

func TestTheRosterBelievesTheLaterIncarnation(t *testing.T) {
	for knob, want := range map[string]uint64{"": 2, KnobBelieveOld: 1} {
		env := newTestRoster(true)
		env.Knobs[knob] = knob != ""
		for _, incarnation := range []uint64{1, 2, 1} {
			env.Give(MemberChanged{Member: Member{Name: "m2", Incarnation: incarnation, Server: true}})
		}
		if known := roster(env); known[1].Incarnation != want {
			t.Errorf("knob %q: m2 is known under incarnation %d, want %d", knob, known[1].Incarnation, want)
		}
	}
}
