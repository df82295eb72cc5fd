//go:build unix

package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// TestMain lets the test's program be the plugin.
func TestMain(m *testing.M) {
	if os.Getenv("DKRON_PLUGIN_MAGIC_COOKIE") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

func TestExample(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	checkGreeter(t, self)
}

func checkGreeter(t *testing.T, program string) {
	for name, c := range map[string]struct{ call, output, err string }{
		"it greets":          {`{"job": "morning", "config": {"name": "Ada"}}`, "Hello Ada, says morning.\n", ""},
		"an option is wrong": {`{"job": "morning"}`, "", "name: missing: expected a name to greet"},
	} {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			err := plugin.Run(plugin.Executor, program, strings.NewReader(c.call), &stdout, &stderr)
			if said := errorText(err); stdout.String() != c.output || said != c.err {
				t.Errorf("%q, %q, want %q, %q; stderr: %s", stdout.String(), said, c.output, c.err, &stderr)
			}
		})
	}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

const (
	checkout = "../../../../.."
	page     = checkout + "/docs/integrate/plugins.md"
)

func TestThePageShowsExecuteUnchanged(t *testing.T) {
	execute := regexp.MustCompile(`(?s)// execute runs .*?\n}\n`).FindString(readFile(t, "main.go"))
	if !strings.Contains(readFile(t, page), "```go\n"+execute+"```\n") {
		t.Error("docs/integrate/plugins.md does not hold the function execute as it is: copy it there")
	}
}

// takeVersions stands in for the page's go mod tidy, which would download the newest versions of the libraries.
const takeVersions = `grep -Ev '^(module|go) ' ../orrery/go.mod >> go.mod; cp ../orrery/go.sum .`

func TestTheStepsOfThePageBuildAPlugin_long(t *testing.T) {
	longtest.Only(t)
	_, section, _ := strings.Cut(readFile(t, page), "## Write an executor in Go\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var steps string
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		steps += block[1]
	}

	root, err := filepath.Abs(checkout)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.Symlink(root, filepath.Join(dir, "orrery")); err != nil {
		t.Fatal(err)
	}
	shell := exec.Command("sh", "-exc", strings.Replace(steps, "go mod tidy", takeVersions, 1))
	shell.Dir = dir
	if said, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v:\n%s", err, said)
	}
	checkGreeter(t, filepath.Join(dir, "greet", "orrery-executor-greet"))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
