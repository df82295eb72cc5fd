package config

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/documented"
)

// All variables in the deployment files are keys: a misspelt one would silently do nothing.
func TestDeploymentsUseKnownKeys(t *testing.T) {
	root := filepath.Join("..", "..", "..", "..")
	files, err := filepath.Glob(filepath.Join(root, "deploy", "kubernetes", "*.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	files = append(files,
		filepath.Join(root, "docker-compose.yml"),
		filepath.Join(root, "Dockerfile"),
		filepath.Join(root, "deploy", "orrery.service"),
	)
	var known []string
	for _, k := range keys {
		for _, name := range k.names() {
			known = append(known, "ORRERY_"+variableName(name))
		}
	}
	set := 0
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^[^#]*?\b(ORRERY_[A-Z_]+)(?:,|:|=)`).FindAllSubmatch(text, -1) {
			set++
			if !slices.Contains(known, string(m[1])) {
				t.Errorf("%s sets %s, which is not a key", file, m[1])
			}
		}
	}
	if set < 15 {
		t.Errorf("only %d variables were read: this test no longer sees them", set)
	}
}

// systemd 247 only knows --kill-who. Later releases accept it beside --kill-whom.
func TestRemovalEndsJobsWithOldSystemd(t *testing.T) {
	script, err := os.ReadFile("../../../../deploy/packages/preremove")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(script), "systemctl kill --kill-who=all ") {
		t.Errorf("preremove does not end the jobs with --kill-who=all:\n%s", script)
	}
}

// An example is a configuration file if it has a key of one, and none that begins a definition.
func TestDocumentedKeysAreKnown(t *testing.T) {
	topKey := regexp.MustCompile(`(?m)^([\w-]+):`)
	isKnown := func(name string) bool {
		_, known := lookup(name)
		return known
	}
	beginsDefinition := func(name string) bool { return name == "name" || name == "scope" || name == "pause" }
	files := 0
	for page, example := range documented.Matches(t, "(?s)```yaml\n(.*?)```", 50) {
		var names []string
		for _, match := range topKey.FindAllStringSubmatch(example[1], -1) {
			names = append(names, match[1])
		}
		if !slices.ContainsFunc(names, isKnown) || slices.ContainsFunc(names, beginsDefinition) {
			continue
		}
		files++
		if unknown := slices.DeleteFunc(names, isKnown); len(unknown) > 0 {
			t.Errorf("%s: the configuration has no keys %q", page, unknown)
		}
	}
	if files < 5 {
		t.Errorf("only %d examples are configuration files: this test no longer sees them", files)
	}
}
