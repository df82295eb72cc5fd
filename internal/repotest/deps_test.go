package repotest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// This file holds the one rule: only cmd touches the world. Every other folder is
// deterministic, and imports point one way.

// module is how our own packages begin.
const module = "github.com/orrery-scheduler/orrery"

// mayImport lists, for each folder outside cmd, which of ours it may import. A folder
// that is not here may not exist. A package of the domain imports only those above it, and others reach the
// domain through the root.
var mayImport = map[string][]string{
	"internal/check":        {},
	"internal/clusterid":    {},
	"internal/logprobe":     {"internal/execution", "proto/orrerypb"},
	"internal/podname":      {"internal/execution"},
	"internal/instrument":   {},
	"internal/feature":      {},
	"internal/fixedseed":    {},
	"internal/heavytest":    {},
	"internal/lineage":      {},
	"internal/attention":    {"internal/access", "internal/check", "proto/orrerypb"},
	"internal/health":       {},
	"internal/message":      {"internal/health", "proto/orrerypb"},
	"internal/gate":         {"internal/access", "internal/check", "internal/execution", "proto/orrerypb"},
	"internal/snapshotfile": {"internal/check", "proto/orrerypb"},
	"internal/execution":    {"internal/check"},
	"internal/receiver":     {"internal/check"},
	"internal/restore":      {"internal/check", "internal/execution", "internal/work", "proto/orrerypb"},
	"internal/gap":          {"internal/access", "proto/orrerypb"},
	"internal/formerscope":  {"proto/orrerypb"},
	"internal/items":        {"internal/check", "internal/execution", "proto/orrerypb"},
	"internal/work":         {"internal/check", "internal/execution", "internal/job", "proto/orrerypb"},
	"internal/schedule":     {"internal/check", "internal/execution"},
	"internal/option":       {"internal/check", "internal/schedule"},
	"internal/placement":    {"internal/check", "internal/execution", "internal/option"},
	"internal/job": {
		"internal/check", "internal/execution", "internal/schedule", "internal/option", "internal/placement",
	},
	"internal/pause": {
		"internal/check", "internal/execution", "internal/schedule", "internal/placement", "internal/job",
	},
	"internal/access": {"internal/check", "internal/option", "internal/placement", "internal/job"},
	"internal/queue":  {"internal/access", "internal/execution", "internal/job", "internal/placement"},
	".": {"internal/check", "internal/instrument", "internal/execution", "internal/schedule", "internal/option",
		"internal/placement", "internal/job", "internal/pause", "internal/access"},

	"internal/codec/field": {},
	"internal/codec":       {"internal/codec/field", "proto/orrerypb"},

	"proto/orrerypb":      {},
	"proto":               {".", "internal/codec", "internal/placement", "proto/orrerypb"},
	"store/internal/kv":   {"internal/snapshotfile"},
	"store/internal/peek": {},
	"store/internal/records": {
		"internal/codec", "internal/restore", "internal/snapshotfile", "proto/orrerypb",
		"store/internal/kv", "store/internal/peek",
	},
	"store/internal/snapshot": {
		"internal/feature", "internal/snapshotfile", "proto", "proto/orrerypb",
		"store/internal/kv", "store/internal/records",
	},
	"store/internal/listing":  {".", "proto/orrerypb", "store/internal/kv"},
	"store/internal/apply":    {".", "internal/feature", "proto/orrerypb", "store/internal/kv"},
	"store/internal/teams":    forSubject(),
	"store/internal/fired":    {"proto/orrerypb"},
	"store/internal/requests": forSubject("teams"),
	"store/internal/notices":  forSubject("teams"),
	"store/internal/archive":  append(forSubject("teams"), "internal/restore"),
	"store/internal/audit":    forSubject("listing", "teams", "archive"),
	"store/internal/access":   append(forSubject("teams", "audit"), "internal/placement"),
	"store/internal/secrets":  append(forSubject("teams", "access"), "internal/receiver"),
	"store/logtest":           {".", "proto", "proto/orrerypb", "store"},
	"store/storetest":         {".", "proto", "proto/orrerypb", "store"},
	"actors/internal/actor": {
		".", "internal/attention", "internal/gate", "internal/job", "internal/placement",
		"proto", "proto/orrerypb", "store",
	},
	"actors/internal/actortest":           {".", "proto", "proto/orrerypb", "actors/internal/actor"},
	"actors/internal/delivery":            {"actors/internal/actor", "internal/message", "proto", "proto/orrerypb", "store"},
	"actors/internal/dispatch/leadership": append(forDispatch(), "internal/restore"),
	"actors/internal/dispatch/members":    forDispatch("leadership"),
	"actors/internal/dispatch/clocks":     forDispatch("leadership", "members"),
	"actors/internal/dispatch/succession": forDispatch("leadership", "members"),
	"actors/internal/dispatch/attempts": append(
		forDispatch("leadership", "members", "clocks"), "internal/codec", "internal/restore"),
	"actors/internal/dispatch/placing": append(
		forDispatch("leadership", "members", "clocks", "attempts"), "internal/items"),
	"actors/internal/dispatch/duties": forDispatch("leadership", "members", "clocks", "attempts"),
	"actors/internal/dispatch/sessions": append(
		forDispatch("leadership", "members", "clocks", "attempts", "duties"), "internal/message"),
	"actors/internal/dispatch": append(
		forDispatch("leadership", "members", "clocks", "succession", "attempts", "placing", "duties", "sessions"),
		"internal/message"),
	"actors": {
		"actors/internal/actor", "actors/internal/delivery", "actors/internal/dispatch", "internal/health",
		"internal/codec", "internal/execution", "internal/gate", "internal/pause",
		".", "internal/attention", "internal/feature", "internal/job", "internal/message", "internal/placement",
		"internal/queue", "internal/schedule", "proto", "proto/orrerypb", "store",
	},
	"actors/envtest":         {"proto/orrerypb", "actors"},
	"actors/supervisortest":  {".", "internal/message", "proto/orrerypb", "actors"},
	"scenarios":              {},
	"docs":                   {},
	"netsim":                 {},
	"netsim/socket":          {},
	"netsim/worldtest":       {"netsim"},
	"sim/scenario":           {"."},
	"sim/search":             {".", "internal/gate", "netsim", "sim/scenario", "sim/internal/cells"},
	"sim/internal/cells":     {"internal/gate"},
	"sim/shrink":             {"sim/scenario"},
	"sim/promise":            {".", "internal/attention", "internal/gap", "internal/gate", "proto", "proto/orrerypb", "store", "sim/internal/oracle"},
	"sim/internal/oracle":    {},
	"sim/internal/reference": {"sim/scenario", "sim/internal/oracle"},
	"sim/blackbox":           {"proto/orrerypb", "sim/scenario", "sim/promise", "sim/internal/reference"},
	"sim/script": {
		".", "internal/attention", "internal/placement", "proto", "proto/orrerypb", "store", "netsim",
		"sim/scenario", "sim/promise", "sim/blackbox",
	},
	"sim/disk":    {"netsim"},
	"sim/files":   {"netsim", "sim/disk"},
	"sim/process": {".", "internal/health", "internal/message", "proto", "proto/orrerypb", "store", "actors", "netsim"},
	"sim/gossip":  {"actors", "netsim"},
	"sim/raft":    {".", "internal/health", "proto", "proto/orrerypb", "store", "actors", "netsim", "sim/disk"},
	"sim": {
		"internal/logprobe",
		".",
		"internal/feature",
		"internal/health",
		"internal/instrument",
		"internal/lineage",
		"internal/message",
		"internal/placement",
		"proto",
		"proto/orrerypb",
		"store",
		"actors",
		"netsim",
		"internal/restore",
		"internal/snapshotfile",
		"sim/scenario",
		"sim/promise",
		"sim/script",
		"sim/disk",
		"sim/process",
		"sim/gossip",
		"sim/raft",
	},
	"sim/simtest": {".", "proto", "proto/orrerypb", "sim", "sim/scenario", "sim/promise"},
	"sim/report":  {".", "proto", "proto/orrerypb", "store", "sim", "sim/scenario", "sim/promise", "sim/raft"},
}

// storeLevels lists the packages of store/internal that know jobs and executions, from the bottom up. Each imports only
// the packages before it, so no package before life can admit or close an execution.
var storeLevels = []string{
	"pick", "field", "event", "action", "answers", "load", "spans", "facts", "defs", "values", "index", "cache",
	"txn", "lazy",
	"dues", "stats", "history", "limits", "alerts", "owed", "catalog", "bookings", "chains", "attempts",
	"life",
	"runs", "repairs", "starts", "edits", "retention", "upgrade",
	"forecast", "concerns", "reads", "leader",
	"backup", "invariants",
}

func init() {
	below := append(
		forSubject(
			"snapshot", "listing", "fired", "teams", "requests", "notices", "archive", "audit", "access", "secrets",
		),
		"internal/attention", "internal/clusterid", "internal/execution", "internal/gate", "internal/items",
		"internal/job", "internal/pause", "internal/placement", "internal/receiver", "internal/restore",
		"internal/health", "internal/queue", "internal/schedule", "internal/snapshotfile", "internal/work",
	)
	for _, name := range storeLevels {
		mayImport["store/internal/"+name] = slices.Clone(below)
		below = append(below, "store/internal/"+name)
	}
	mayImport["store"] = below
}

// forSubject returns what each subject of the store may import, and some more of the packages in store/internal.
func forSubject(more ...string) []string {
	all := []string{
		".", "internal/codec", "internal/feature", "internal/formerscope", "internal/gap", "proto", "proto/orrerypb",
	}
	for _, name := range append(more, "kv", "peek", "records", "apply") {
		all = append(all, "store/internal/"+name)
	}
	return all
}

// forDispatch returns what every part of the Dispatcher may import, together with the named parts.
func forDispatch(parts ...string) []string {
	all := []string{
		".", "internal/feature", "internal/job", "internal/placement", "internal/queue",
		"proto", "proto/orrerypb", "store", "actors/internal/actor",
	}
	for _, name := range parts {
		all = append(all, "actors/internal/dispatch/"+name)
	}
	return all
}

// forbiddenImports touch the world, or chance that no seed controls. A prefix that ends in
// a slash stands for all below.
var forbiddenImports = []string{
	"os", "os/", "net", "net/", "syscall", "crypto/rand", "math/rand", "log", "runtime/trace",
	"golang.org/x/sys/", "testing", "unsafe", "plugin", "embed",
	"github.com/hashicorp/", "github.com/asynkron/",
	"github.com/spf13/", "sync", "sync/atomic", "context", "log/slog",
}

// exceptions are files or folders that may import or use what others may not, each for its reason.
var exceptions = map[string][]string{
	"orrery.go":       {module + "/internal/schedule.UseZones"}, // forwards it
	"internal/job":    {"net/url"},                              // reads the text of an address; reaches nothing
	"internal/option": {"net/url"},                              // the same
	// The zone database is part of the binary; the memo of a pure function.
	"internal/schedule/zone.go": {"embed", "sync"},
	"actors/props.go":           {"github.com/asynkron/protoactor-go/actor"}, // where actors become protoactor's
	// The page's script and style are part of the binary.
	"sim/report/assets.go":   {"embed"},
	"scenarios/scenarios.go": {"embed"}, // and so are the scenarios
	"docs/docs.go":           {"embed"}, // and the manual
	// Where protoactor becomes deterministic.
	"sim/host.go":                   {"github.com/asynkron/", "log/slog", "sync"},
	"proto/orrerypb/orrery.pb.go":   {"sync", "unsafe"}, // generated
	"internal/codec/codec.go":       {"unsafe"},         // strings as bytes, without a copy
	"internal/codec/field/field.go": {"unsafe"},         // the unknown fields of a message
	"store/logtest":                 {"testing"},        // a suite that others run
	"actors/envtest":                {"testing"},        // another
	"actors/supervisortest":         {"testing"},        // another
	"internal/heavytest":            {"testing"},        // selects tests
}

// forbiddenNames are functions of allowed packages that read a clock, wait, print, or draw
// from the global source of chance.
var forbiddenNames = map[string][]string{
	"time": {
		"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick",
		"NewTimer", "NewTicker", "Local", "LoadLocation",
	},
	"fmt": {"Print", "Printf", "Println", "Scan", "Scanf", "Scanln"},
	"math/rand/v2": {
		"Int", "IntN", "Int32", "Int32N", "Int64", "Int64N", "Uint", "UintN", "Uint32", "Uint32N", "Uint64",
		"Uint64N", "N", "Float32", "Float64", "NormFloat64", "ExpFloat64", "Perm", "Shuffle",
	},
	"runtime":                     {"GC", "Gosched", "NumGoroutine", "GOMAXPROCS"},
	module + "/internal/schedule": {"UseZones"},
	module:                        {"UseZones"},
	"hash/maphash":                {"MakeSeed", "String", "Bytes", "Comparable"},
}

// source is one Go file of the module: its path below the root, and its text.
type source struct{ path, text string }

// breaches says, one line each, where a file breaks the rule.
func breaches(s source) []string {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, s.path, s.text, parser.SkipObjectResolution)
	if err != nil {
		return []string{err.Error()}
	}
	folder := path.Dir(s.path)
	if folder == "cmd" || strings.HasPrefix(folder, "cmd/") {
		return cmdBreaches(s, fset, file)
	}
	allowed, known := mayImport[folder]
	if !known {
		return []string{fmt.Sprintf("%s: the folder %s is not in the table of imports", s.path, folder)}
	}
	var found []string
	say := func(at token.Pos, format string, args ...any) {
		found = append(found, fmt.Sprintf("%s:%d: %s", s.path, fset.Position(at).Line, fmt.Sprintf(format, args...)))
	}
	names := map[string]string{} // of imported packages in this file
	for _, spec := range file.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		names[localName(spec, name)] = name
		switch ours, isOurs := own(name); {
		case isOurs && !slices.Contains(allowed, ours):
			say(spec.Pos(), "%s may not import %s", folder, name)
		case !isOurs && forbidden(name) && !excepted(s.path, name):
			say(spec.Pos(), "only cmd may import %s", name)
		}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			say(n.Pos(), "starts a goroutine")
		case *ast.ChanType:
			say(n.Pos(), "has a channel")
		case *ast.SelectStmt:
			say(n.Pos(), "selects")
		case *ast.SelectorExpr:
			id, ok := n.X.(*ast.Ident)
			if ok && slices.Contains(forbiddenNames[names[id.Name]], n.Sel.Name) &&
				!excepted(s.path, names[id.Name]+"."+n.Sel.Name) {
				say(n.Pos(), "uses %s.%s", names[id.Name], n.Sel.Name)
			}
		}
		return true
	})
	return found
}

// cmdBreaches holds what binds cmd too: the agent does not carry the simulator, and the public client
// imports only the standard library.
func cmdBreaches(s source, fset *token.FileSet, file *ast.File) []string {
	var found []string
	for _, spec := range file.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		ours, isOurs := own(name)
		agent := strings.HasPrefix(s.path, "cmd/orrery/")
		if agent && isOurs && (ours == "netsim" || ours == "sim" || strings.HasPrefix(ours, "sim/")) {
			found = append(found, fmt.Sprintf("%s:%d: the agent may not import %s",
				s.path, fset.Position(spec.Pos()).Line, name))
		}
		if first, _, _ := strings.Cut(name, "/"); path.Dir(s.path) == "cmd/client" && strings.Contains(first, ".") {
			found = append(found, fmt.Sprintf("%s:%d: the client may import only the standard library, not %s",
				s.path, fset.Position(spec.Pos()).Line, name))
		}
	}
	return found
}

// own says whether an import is of this module, and its folder.
func own(name string) (folder string, ok bool) {
	if name == module {
		return ".", true
	}
	return strings.CutPrefix(name, module+"/")
}

func localName(spec *ast.ImportSpec, name string) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	base := path.Base(name)
	if base == "v2" {
		return path.Base(path.Dir(name))
	}
	return base
}

func forbidden(name string) bool {
	return slices.ContainsFunc(forbiddenImports, func(f string) bool {
		return name == f || (strings.HasSuffix(f, "/") && strings.HasPrefix(name, f))
	})
}

func excepted(file, name string) bool {
	for _, where := range []string{file, path.Dir(file)} {
		if slices.ContainsFunc(exceptions[where], func(f string) bool {
			return name == f || (strings.HasSuffix(f, "/") && strings.HasPrefix(name, f))
		}) {
			return true
		}
	}
	return false
}

func TestOnlyCmdTouchesTheWorld(t *testing.T) {
	files := 0
	err := filepath.WalkDir(".", func(p string, entry fs.DirEntry, err error) error {
		if err == nil && p == "out" {
			return fs.SkipDir // made by builds, of the sources of others too
		}
		if err != nil || entry.IsDir() || !strings.HasSuffix(p, ".go") || strings.HasSuffix(p, "_test.go") {
			return err
		}
		text, err := os.ReadFile(p)
		if err != nil {
			return err
		}
		files++
		for _, b := range breaches(source{filepath.ToSlash(p), string(text)}) {
			t.Error(b)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if files < 50 {
		t.Errorf("only %d files were read: this test no longer sees the module", files)
	}
}

// imports lists, for each folder, those of ours that its files import.
type imports map[string][]string

func (i imports) add(t *testing.T, s source) {
	file, err := parser.ParseFile(token.NewFileSet(), s.path, s.text, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	for _, spec := range file.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		if ours, ok := own(name); ok {
			i[path.Dir(s.path)] = append(i[path.Dir(s.path)], ours)
		}
	}
}

// way is how a folder comes to the simulator, one import after the other; nil: it does not.
func (i imports) way(from string, seen map[string]bool) []string {
	if from == "netsim" || from == "sim" || strings.HasPrefix(from, "sim/") {
		return []string{from}
	}
	seen[from] = true
	for _, to := range i[from] {
		if !seen[to] {
			if rest := i.way(to, seen); rest != nil {
				return append([]string{from}, rest...)
			}
		}
	}
	return nil
}

// TestTheAgentCarriesNoSimulator, by whatever way.
func TestTheAgentCarriesNoSimulator(t *testing.T) {
	graph := imports{}
	err := filepath.WalkDir("cmd", func(p string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(p, ".go") || strings.HasSuffix(p, "_test.go") {
			return err
		}
		text, err := os.ReadFile(p)
		if err == nil {
			graph.add(t, source{filepath.ToSlash(p), string(text)})
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if way := graph.way("cmd/orrery", map[string]bool{}); way != nil {
		t.Errorf("the agent carries the simulator: %s", strings.Join(way, " imports "))
	}
	if graph.way("cmd/sim", map[string]bool{}) == nil {
		t.Error("cmd/sim does not carry the simulator: this test no longer sees imports")
	}
}

// TestPlantedBreachesAreFound shows that the rule has teeth.
func TestPlantedBreachesAreFound(t *testing.T) {
	in := func(body string, imports ...string) string {
		text := "package p\n"
		for _, i := range imports {
			text += "import " + i + "\n"
		}
		return text + body
	}
	planted := map[string]struct {
		path, text, want string
	}{
		"a clock":                 {"store/x.go", in("var _ = time.Now()", `"time"`), "uses time.Now"},
		"a clock by another name": {"sim/x.go", in("var _ = t.Since", `t "time"`), "uses time.Since"},
		"a system zone":           {"x.go", in("var _ = time.LoadLocation", `"time"`), "uses time.LoadLocation"},
		"a goroutine":             {"actors/x.go", in("func f() { go f() }"), "starts a goroutine"},
		"a channel":               {"netsim/x.go", in("var c chan int"), "has a channel"},
		"a select":                {"netsim/x.go", in("func f() { select {} }"), "selects"},
		"a file":                  {"proto/x.go", in("", `"os"`), "only cmd may import os"},
		"a socket":                {"sim/raft/x.go", in("", `"net"`), "only cmd may import net"},
		"a web server":            {"sim/raft/x.go", in("", `"net/http"`), "only cmd may import net/http"},
		"printing":                {"sim/x.go", in("func f() { fmt.Println() }", `"fmt"`), "uses fmt.Println"},
		"chance that no seed makes": {
			"sim/x.go", in("var _ = rand.IntN(3)", `"math/rand/v2"`), "uses math/rand/v2.IntN",
		},
		"chance of the old package": {"netsim/x.go", in("", `"math/rand"`), "only cmd may import math/rand"},
		"secret chance":             {"store/x.go", in("", `"crypto/rand"`), "only cmd may import crypto/rand"},
		"a close below life": {
			"store/internal/owed/x.go", in("", `"`+module+`/store/internal/life"`), "owed may not import",
		},
		"a lock": {"store/x.go", in("", `"sync"`), "only cmd may import sync"},
		"protoactor in an actor": {
			"actors/scheduler.go", in("", `"github.com/asynkron/protoactor-go/actor"`), "only cmd may import",
		},
		"the real raft": {"sim/raft/x.go", in("", `"github.com/hashicorp/raft"`), "only cmd may import"},
		"an import against the arrow": {
			"store/x.go",
			in("", `"github.com/orrery-scheduler/orrery/actors"`),
			"store may not import github.com/orrery-scheduler/orrery/actors",
		},
		"a schedule that knows jobs": {
			"internal/schedule/x.go",
			in("", `"github.com/orrery-scheduler/orrery/internal/job"`),
			"internal/schedule may not import",
		},
		"a way around the root": {
			"store/x.go", in("", `"github.com/orrery-scheduler/orrery/internal/option"`), "store may not import",
		},
		"a clock in the domain": {"internal/job/x.go", in("var _ = time.Now()", `"time"`), "uses time.Now"},
		"other zones": {
			"internal/job/x.go",
			in("var _ = schedule.UseZones", `"github.com/orrery-scheduler/orrery/internal/schedule"`),
			"schedule.UseZones",
		},
		"words that know the wire": {
			"x.go",
			in("", `"github.com/orrery-scheduler/orrery/proto"`),
			". may not import github.com/orrery-scheduler/orrery/proto",
		},
		"a network that knows jobs": {
			"netsim/x.go",
			in("", `"github.com/orrery-scheduler/orrery"`),
			"netsim may not import github.com/orrery-scheduler/orrery",
		},
		"the world from outside": {
			"actors/x.go",
			in("", `"github.com/orrery-scheduler/orrery/cmd/sim"`),
			"actors may not import github.com/orrery-scheduler/orrery/cmd/sim",
		},
		"a folder nobody knows": {"util/x.go", in(""), "not in the table of imports"},
		"a client with the domain": {
			"cmd/client/x.go",
			in("", `"net/http"`, `"github.com/orrery-scheduler/orrery"`),
			"only the standard library",
		},
		"an agent with a simulator": {
			"cmd/orrery/main.go",
			in("", `"github.com/orrery-scheduler/orrery/sim"`),
			"the agent may not import github.com/orrery-scheduler/orrery/sim",
		},
	}
	for name, p := range planted {
		t.Run(name, func(t *testing.T) {
			found := breaches(source{p.path, p.text})
			if len(found) != 1 || !strings.Contains(found[0], p.want) {
				t.Errorf("found %q, want one breach that says %q", found, p.want)
			}
		})
	}
	found := breaches(source{
		"cmd/sim/main.go",
		in("func main() { go main(); _ = time.Now() }", `"time"`, `"os"`, `"github.com/orrery-scheduler/orrery/sim"`),
	})
	if len(found) > 0 {
		t.Errorf("cmd may do all this: %q", found)
	}
}
