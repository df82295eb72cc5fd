package repotest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// This file holds the walls inside cmd/internal.

const programs = "cmd/internal/"

// layers lists the folders of cmd/internal. Each imports only those before it.
var layers = []string{
	"machine", "api", "archive", "cluster", "executor", "recording", "watch", "service",
	"notify", "web", "httpapi", "cli", "agent", "demo", "lab",
}

// walls are imports that the order of the layers would allow.
var walls = []struct{ from, to, why string }{
	{"service/...", "net/http/...", "a handler decodes, calls the service and encodes"},
	{"cli/...", module + "/" + programs + "httpapi", "the types of requests and events are in api"},
	{"agent/config/...", module + "/" + programs + "httpapi", "the checks of tokens and hosts are in httpapi/auth"},
}

// gatewayNames matches what it takes to read the cluster's version, or to see how a server answers a request.
var gatewayNames = regexp.MustCompile(
	`^(store\.(Knows\w+|NeedsVersion|CheckRaised)|feature\.Has|orrerypb\.(Request|Request_\w+|Response))$`,
)

// within reports whether a path is the pattern or, if that ends in /..., below it.
func within(p, pattern string) bool {
	root, below := strings.CutSuffix(pattern, "/...")
	return p == root || (below && strings.HasPrefix(p, root+"/"))
}

// wallBreaches says, one line each, where a file below cmd/internal goes through a wall.
func wallBreaches(t *testing.T, s source) (found []string) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, s.path, s.text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	say := func(at token.Pos, format string, args ...any) {
		found = append(found, fmt.Sprintf("%s:%d: %s", s.path, fset.Position(at).Line, fmt.Sprintf(format, args...)))
	}
	folder := strings.TrimPrefix(path.Dir(s.path), programs)
	layerOf := func(folder string) int {
		return slices.IndexFunc(layers, func(layer string) bool { return within(folder, layer+"/...") })
	}
	if layerOf(folder) < 0 {
		say(file.Package, "%s is in none of the layers", folder)
		return found
	}
	packages := map[string]string{} // the last part of the path, by the name in this file
	for _, spec := range file.Imports {
		name, _ := strconv.Unquote(spec.Path.Value)
		packages[localName(spec, name)] = path.Base(name)
		if other, is := strings.CutPrefix(name, module+"/"+programs); is && layerOf(other) > layerOf(folder) {
			say(spec.Pos(), "%s imports %s, of a higher layer", folder, other)
			continue
		}
		for _, w := range walls {
			if within(folder, w.from) && within(name, w.to) {
				say(spec.Pos(), "%s may not import %s: %s", folder, name, w.why)
			}
		}
	}
	if folder == "service/gateway" || (!within(folder, "service/...") && !within(folder, "httpapi/...")) {
		return found
	}
	for node := range ast.Preorder(file) {
		if selector, ok := node.(*ast.SelectorExpr); ok {
			id, ok := selector.X.(*ast.Ident)
			if ok && gatewayNames.MatchString(packages[id.Name]+"."+selector.Sel.Name) {
				say(node.Pos(), "uses %s.%s: only service/gateway asks the cluster, and knows its version",
					packages[id.Name], selector.Sel.Name)
			}
		}
	}
	return found
}

func TestTheWallsInsideCmdHold(t *testing.T) {
	seen := map[string]bool{}
	err := fs.WalkDir(os.DirFS("."), path.Clean(programs), func(p string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(p) != ".go" || strings.HasSuffix(p, "_test.go") {
			return err
		}
		text, err := os.ReadFile(p)
		for _, line := range wallBreaches(t, source{p, string(text)}) {
			t.Error(line)
		}
		seen[strings.Split(p, "/")[2]] = true
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, layer := range layers {
		if !seen[layer] {
			t.Errorf("the layer %s has no code", layer)
		}
	}
}

func TestPlantedBreachesOfWallsAreFound(t *testing.T) {
	ours := func(folder string) string { return `"` + module + "/" + folder + `"` }
	for name, planted := range map[string]struct{ folder, imports, code, want string }{
		"an import upwards":             {"executor", ours(programs + "service/plan"), "", "of a higher layer"},
		"the laboratory in the product": {"agent", ours(programs + "lab/live"), "", "of a higher layer"},
		"a folder nobody knows":         {"util", `"fmt"`, "", "none of the layers"},
		"HTTP in a service":             {"service/plan", `"net/http"`, "", "may not import net/http"},
		"a part of HTTP": {
			"service/gateway", `"net/http/httputil"`, "", "may not import net/http/httputil",
		},
		"a server in the client":        {"cli/client", ours(programs + "httpapi"), "", "are in api"},
		"a server in the configuration": {"agent/config", ours(programs + "httpapi"), "", "are in httpapi/auth"},
		"a handler with the version": {
			"httpapi", ours("store"), "var _ = store.KnowsLists", "uses store.KnowsLists",
		},
		"the same by another name": {
			"service/status", "s " + ours("store"), "var _ = s.NeedsVersion", "uses store.NeedsVersion",
		},
		"a service with a request": {
			"service/runs", ours("proto/orrerypb"), "var _ orrerypb.Request_Run", "uses orrerypb.Request_Run",
		},
		"a service with a response": {
			"service/runs", ours("proto/orrerypb"), "var _ *orrerypb.Response", "uses orrerypb.Response",
		},
		"the gateway with the version": {"service/gateway", ours("store"), "var _ = store.KnowsLists", ""},
		"the checks of tokens":         {"agent/config", ours(programs + "httpapi/auth"), "", ""},
	} {
		found := wallBreaches(t, source{
			programs + planted.folder + "/x.go", "package p\nimport " + planted.imports + "\n" + planted.code,
		})
		if len(found) != min(len(planted.want), 1) || !strings.Contains(strings.Join(found, ""), planted.want) {
			t.Errorf("%s: found %q, want %q", name, found, planted.want)
		}
	}
}
