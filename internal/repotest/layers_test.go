package repotest

import (
	"fmt"
	"go/parser"
	"maps"
	"slices"
	"strings"
	"testing"
)

// layers lists, for each folder that has layers, its subfolders from the bottom up. A layer imports only those before
// it. ARCHITECTURE.md says what each holds.
var layers = map[string][]string{
	"": {"internal", "store", "actors", "netsim", "scenarios", "sim", "docs", "cmd"},

	// No package before life can admit or close an execution.
	"store/internal/": {
		"kv", "peek", "records", "snapshot", "apply", "listing", "teams", "fired",
		"requests", "notices", "archive", "audit", "auth", "secrets",
		"pick", "field", "event", "action", "answers", "load", "spans", "facts", "defs", "values", "index", "cache",
		"txn", "lazy",
		"notes", "dues", "stats", "history", "limits", "alerts", "owed", "catalog", "bookings", "chains", "attempts",
		"life",
		"runs", "repairs", "starts", "edits", "retention", "upgrade",
		"forecast", "concerns", "reads", "leader",
		"backup", "invariants",
	},

	"cmd/internal/": {
		"machine", "api", "archive", "convert", "cluster", "executor", "recording", "watch", "service",
		"notify", "web", "httpapi", "cli", "agent", "demo", "lab",
	},
}

// walls keep a package from linking folders that the order of the layers would allow, directly or through others.
var walls = []struct {
	from string
	to   []string
	why  string
}{
	{"cmd/orrery", []string{"sim", "netsim"}, "the agent carries no simulator"},
	{"cmd/internal/api", []string{"store", "actors"}, "every command of the command line links it"},
	{"cmd/internal/agent", []string{"docs"}, "an edit of the manual should compile little again"},
	{"actors", []string{"github.com/asynkron"}, "only the hosts need protoactor, through actors/hosting"},
}

// closed lists the packages that import only the standard library, and the packages given here.
var closed = map[string][]string{
	"cmd/client": {}, // users' programs depend on it

	// The specification must not share the product's mistakes.
	"sim/internal/oracle":    {},
	"sim/internal/reference": {"sim/internal/oracle", "sim/scenario"},
}

// imports lists what each of our packages imports, except the standard library. Ours are named by their folders.
type imports map[string][]string

func TestImportsFollowTheLayers(t *testing.T) {
	graph := imports{}
	for _, name := range files(t, ".go") {
		if isTest(name) {
			continue
		}
		s := parse(t, name, read(t, name), parser.ImportsOnly)
		for _, spec := range s.Imports {
			host, _, _ := strings.Cut(importPath(spec), "/")
			to := strings.TrimPrefix(importPath(spec), module+"/")
			if strings.Contains(host, ".") && !slices.Contains(graph[s.folder()], to) {
				graph[s.folder()] = append(graph[s.folder()], to)
			}
		}
	}
	for _, breach := range graph.breaches() {
		t.Error(breach)
	}
}

func TestPlantedImportsAreFound(t *testing.T) {
	for want, graph := range map[string]imports{
		"store imports actors, of a higher layer":        {"store": {"internal/job", "actors"}},
		"internal/job imports store, of a higher layer":  {"internal/job": {"proto", "store"}},
		"owed imports store/internal/life, of a higher":  {"store/internal/owed": {"store/internal/life"}},
		"agent imports cmd/internal/lab/live, of a high": {"cmd/internal/agent": {"cmd/internal/lab/live"}},
		"cmd/internal/util is in no layer":               {"cmd/internal/util": {"store"}},
		"reference may not import internal/job":          {"sim/internal/reference": {"sim/scenario", "internal/job"}},
		"cmd/orrery imports cmd/internal/lab imports sim/raft: the agent carries no simulator": {
			"cmd/orrery": {"cmd/internal/lab"}, "cmd/internal/lab": {"sim/raft"},
		},
	} {
		if found := graph.breaches(); len(found) != 1 || !strings.Contains(found[0], want) {
			t.Errorf("found %q, want one breach that says %q", found, want)
		}
	}
}

// breaches returns a line for each import against the order of the layers, or through a wall.
func (graph imports) breaches() (found []string) {
	for _, from := range slices.Sorted(maps.Keys(graph)) {
		for parent := range layers {
			if !strings.HasPrefix(from, parent) {
				continue
			}
			own := layerOf(from, parent)
			if own < 0 {
				found = append(found, from+" is in no layer")
				continue
			}
			for _, to := range graph[from] {
				if layerOf(to, parent) > own {
					found = append(found, fmt.Sprintf("%s imports %s, of a higher layer", from, to))
				}
			}
		}
	}
	for from, allowed := range closed {
		for _, to := range graph[from] {
			if !slices.Contains(allowed, to) {
				found = append(found, fmt.Sprintf("%s may not import %s", from, to))
			}
		}
	}
	for _, wall := range walls {
		if way := graph.way(wall.from, wall.to, map[string]bool{}); way != nil {
			found = append(found, strings.Join(way, " imports ")+": "+wall.why)
		}
	}
	return found
}

// layerOf returns the position of a package among the layers of a parent folder, or -1.
func layerOf(folder, parent string) int {
	if within(folder, "proto") { // the domain and the wire format import parts of each other
		folder = "internal"
	}
	return slices.IndexFunc(layers[parent], func(layer string) bool { return within(folder, parent+layer) })
}

// way returns the chain of imports from a package into one of some folders, or nil.
func (graph imports) way(from string, into []string, seen map[string]bool) []string {
	if slices.ContainsFunc(into, func(folder string) bool { return within(from, folder) }) {
		return []string{from}
	}
	if seen[from] {
		return nil
	}
	seen[from] = true
	for _, to := range graph[from] {
		if rest := graph.way(to, into, seen); rest != nil {
			return append([]string{from}, rest...)
		}
	}
	return nil
}
