//go:build unix

package main

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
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
	for name, c := range map[string]struct{ call, output, err string }{
		"it greets":          {`{"job": "morning", "config": {"name": "Ada"}}`, "Hello Ada, says morning.\n", ""},
		"an option is wrong": {`{"job": "morning"}`, "", "name: missing: expected a name to greet"},
	} {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr bytes.Buffer
			err := plugin.Run(plugin.Executor, self, strings.NewReader(c.call), &stdout, &stderr)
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

// The docs show the function execute unchanged.
func TestTheExampleOfThePage(t *testing.T) {
	page, err := os.ReadFile("../../../../../docs/integrate/plugins.md")
	if err != nil {
		t.Fatal(err)
	}
	code, err := os.ReadFile("main.go")
	if err != nil {
		t.Fatal(err)
	}
	execute := regexp.MustCompile(`(?s)// execute runs .*?\n}\n`).Find(code)
	if !strings.Contains(string(page), "```go\n"+string(execute)+"```\n") {
		t.Error("docs/integrate/plugins.md does not hold the function execute as it is: copy it there")
	}
	// Readers cannot import an internal package, so the page has them replace this import by a copy.
	const internalImport = `"github.com/.*/pluginpb".*`
	if !strings.Contains(string(page), internalImport) || !regexp.MustCompile(internalImport).Match(code) {
		t.Error("the sed command of docs/integrate/plugins.md does not replace the import of pluginpb")
	}
}
