package orrerytest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage/usagetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/documented"
)

func TestDocumentedCommandsExist(t *testing.T) { documented.Commands(t, newRoot()) }

func TestDocumentedTokensOfAScopeNameTheirRole(t *testing.T) {
	for page, match := range documented.Matches(t, "orrery token create[^`#\n|]*", 3) {
		words := strings.Fields(match[0])
		if slices.Contains(words, "--scope") && !slices.Contains(words, "--role") {
			t.Errorf("%s: %s: a role belongs in --role", page, match[0])
		}
	}
}

func TestExamplesWorkInZsh(t *testing.T) { usagetest.Examples(t, newRoot()) }

func TestReferenceHasDefaults(t *testing.T) {
	doc, _, _ := run(t, "", "doc")
	for _, want := range []string{
		"| `--patience duration` | `10s` |",
		"| `--expires duration` | `90d` |",
		"| `--after string` | now |",
		"| `--wait` |  |",
	} {
		if !strings.Contains(doc, want) {
			t.Errorf("no row starts with %s", want)
		}
	}
}

// validExamples returns the definitions in these pages of the docs, which must be valid together.
func validExamples(t *testing.T, names ...string) (all string) {
	for _, name := range names {
		page, err := os.ReadFile("../../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllStringSubmatch(string(page), -1) {
			all += "---\n" + block[1]
		}
	}
	stdout, stderr, code := run(t, all, "job", "validate", "-f", "-")
	if code != exit.OK || !strings.Contains(stdout, "report") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	return all
}

func TestParameterExamplesAreValid(t *testing.T) {
	validExamples(t, "start/concepts.md", "jobs/parameters.md", "jobs/triggers.md", "jobs/resources.md")
}

// The first example moves a run as the page says.
func TestCalendarExamplesAreValid(t *testing.T) {
	all := validExamples(t, "jobs/calendars.md", "operate/pauses.md", "jobs/dates.md", "jobs/dependencies.md")
	stdout, stderr, _ := run(t, all, "job", "next", "invoices", "-f", "-", "--after", "2027-05-01T00:00", "-n", "1")
	if !strings.Contains(stdout, "Fri 2027-05-07 08:00") || !strings.Contains(stdout, "instead of Thu (Ascension)") {
		t.Errorf("%s%s", stdout, stderr)
	}
}
