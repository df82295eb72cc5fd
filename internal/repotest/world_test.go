package repotest

import (
	"fmt"
	"go/ast"
	"path"
	"slices"
	"strings"
	"testing"
)

// forbiddenImports touch the world, or chance that no seed controls. A name that ends in a slash stands for all
// packages below it.
var forbiddenImports = []string{
	"os", "os/", "net", "net/", "syscall", "crypto/rand", "math/rand", "log", "runtime/trace",
	"golang.org/x/sys/", "testing", "unsafe", "plugin", "embed",
	"github.com/hashicorp/", "github.com/asynkron/",
	"github.com/spf13/", "sync", "sync/atomic", "context", "log/slog",
}

// exceptions are files or folders that may import or use what others may not, each for its reason.
var exceptions = map[string][]string{
	"internal/job":    {"net/url"}, // reads the text of an address; reaches nothing
	"internal/option": {"net/url"}, // the same
	// The zone database is part of the binary; the memo of a pure function.
	"internal/schedule/zone.go": {"embed", "sync"},
	"actors/hosting":            {"github.com/asynkron/protoactor-go/actor"}, // where actors become protoactor's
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
	"google.golang.org/protobuf/types/known/timestamppb": {"Now"},
	"hash/maphash": {"MakeSeed", "String", "Bytes", "Comparable"},
}

func TestOnlyCmdTouchesTheWorld(t *testing.T) {
	for _, name := range files(t, ".go") {
		if within(name, "cmd") || isTest(name) {
			continue
		}
		for _, breach := range touches(parse(t, name, read(t, name), 0)) {
			t.Error(breach)
		}
	}
}

func TestPlantedTouchesAreFound(t *testing.T) {
	for code, want := range map[string]string{
		`import "time"; var _ = time.Now()`:           "uses time.Now",
		`import t "time"; var _ = t.Since`:            "uses time.Since",
		`import "time"; var _ = time.LoadLocation`:    "uses time.LoadLocation",
		`import "fmt"; func f() { fmt.Println() }`:    "uses fmt.Println",
		`import "math/rand/v2"; var _ = rand.IntN(3)`: "uses math/rand/v2.IntN",
		`func f() { go f() }`:                         "starts a goroutine",
		`var c chan int`:                              "has a channel",
		`func f() { select {} }`:                      "selects",
		`import "os"`:                                 "only cmd may import os",
		`import "net/http"`:                           "only cmd may import net/http",
		`import "crypto/rand"`:                        "only cmd may import crypto/rand",
		`import "sync"`:                               "only cmd may import sync",
		`import "github.com/hashicorp/raft"`:          "only cmd may import github.com/hashicorp/raft",
		`import "net/url"`:                            "only cmd may import net/url", // the exception is another folder's
	} {
		found := touches(parse(t, "store/x.go", "package p; "+code, 0))
		if len(found) != 1 || !strings.Contains(found[0], want) {
			t.Errorf("%s: found %q, want one breach that says %q", code, found, want)
		}
	}
}

// touches returns a line for each place at which a file touches the world.
func touches(s source) (found []string) {
	report := func(at ast.Node, what string) {
		found = append(found, fmt.Sprintf("%s: %s", s.fset.Position(at.Pos()), what))
	}
	excepted := slices.Concat(exceptions[s.path], exceptions[s.folder()])
	packages := map[string]string{} // import paths, by their names in this file
	for _, spec := range s.Imports {
		name := importPath(spec)
		packages[localName(spec)] = name
		if lists(forbiddenImports, name) && !lists(excepted, name) {
			report(spec, "only cmd may import "+name)
		}
	}
	for node := range ast.Preorder(s.File) {
		switch node := node.(type) {
		case *ast.GoStmt:
			report(node, "starts a goroutine")
		case *ast.ChanType:
			report(node, "has a channel")
		case *ast.SelectStmt:
			report(node, "selects")
		case *ast.SelectorExpr:
			id, ok := node.X.(*ast.Ident)
			if ok && slices.Contains(forbiddenNames[packages[id.Name]], node.Sel.Name) {
				report(node, "uses "+packages[id.Name]+"."+node.Sel.Name)
			}
		}
	}
	return found
}

func localName(spec *ast.ImportSpec) string {
	if spec.Name != nil {
		return spec.Name.Name
	}
	return path.Base(strings.TrimSuffix(importPath(spec), "/v2"))
}

// lists reports whether a list of imports has a package, or a name with a final slash that stands for it.
func lists(imports []string, name string) bool {
	return slices.ContainsFunc(imports, func(listed string) bool {
		return name == listed || (strings.HasSuffix(listed, "/") && strings.HasPrefix(name, listed))
	})
}
