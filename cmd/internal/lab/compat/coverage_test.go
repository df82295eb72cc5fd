package compat

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root = "../../../../"

// unscripted has the reason why a command has no step.
var unscripted = map[string]string{
	"orrery demo": "it runs a cluster of its own until it is interrupted, and prints only for people",
}

// TestScriptHasEveryRoute_golden reads the routes from a golden file, which a test of httpapi keeps current.
func TestScriptHasEveryRoute_golden(t *testing.T) {
	routes := listed(t, "cmd/internal/httpapi/testdata/operations.txt", `(?m)^([A-Z]+ /\S*): `)
	mux := http.NewServeMux()
	for _, route := range routes {
		pattern := route
		if strings.HasSuffix(route, "/") {
			pattern += "{$}"
		}
		mux.Handle(pattern, http.NotFoundHandler())
	}
	called := map[string]bool{}
	for _, s := range readScript(t) {
		if method, target, _ := s.call(); method != "" {
			_, pattern := mux.Handler(httptest.NewRequest(method, target, nil))
			called[strings.TrimSuffix(pattern, "{$}")] = true
		}
	}
	demandSteps(t, routes, called)
}

// TestScriptHasEveryCommand_golden reads the commands from cli.md, which a test of cmd/orrery keeps current.
func TestScriptHasEveryCommand_golden(t *testing.T) {
	commands := listed(t, "docs/reference/cli.md", `(?m)^## (orrery .*)$`)
	invocation := regexp.MustCompile(`\borrery( [a-z][a-z-]*)+`)
	called := map[string]bool{}
	for _, s := range readScript(t) {
		for _, words := range invocation.FindAllString(s.text, -1) {
			for strings.Contains(words, " ") && !slices.Contains(commands, words) {
				words = words[:strings.LastIndex(words, " ")]
			}
			called[words] = true
		}
	}
	for command := range unscripted {
		if called[command] || !slices.Contains(commands, command) {
			t.Errorf("%s needs no exception: remove it from unscripted", command)
		}
		called[command] = true
	}
	demandSteps(t, commands, called)
}

func demandSteps(t *testing.T, names []string, called map[string]bool) {
	for _, name := range names {
		if !called[name] {
			t.Errorf("testdata/script.txt has no step for %s: add one that begins with [next]", name)
		}
	}
}

// listed returns the first group of each match in a file of the repository.
func listed(t *testing.T, path, pattern string) (names []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(read(t, root+path), -1) {
		names = append(names, m[1])
	}
	if len(names) < 100 {
		t.Fatalf("found only %d names in %s: this test no longer reads it", len(names), path)
	}
	return names
}

func TestMakefileHasEveryRelease_golden(t *testing.T) {
	want := "\nRELEASES ="
	for _, r := range releases[:rank("next")] {
		want += " " + r.commit
	}
	if !strings.Contains(read(t, root+"Makefile"), want+"\n") {
		t.Errorf("the Makefile and the table of releases differ: want the line%s", want)
	}
}
