package orrerytest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage/usagetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/released"
)

// Every orrery command in the docs must exist, with its flags, and be spelled as in the help.
func TestDocumentedCommandsExist_golden(t *testing.T) {
	pages, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	below, _ := filepath.Glob("../../docs/*/*.md")
	typed := regexp.MustCompile("(?m)(?:^|`|\\| )orrery ([a-z][^`#\n|]*)")
	found := 0
	for _, page := range slices.Concat(pages, below, []string{"../../README.md"}) {
		if filepath.Base(page) == "cli.md" {
			continue // generated from the commands
		}
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range typed.FindAllStringSubmatch(string(text), -1) {
			found++
			words := strings.Fields(match[1])
			cmd, rest, err := newRoot().Find(words)
			if err != nil || !cmd.HasParent() || (!takes(cmd) && len(rest) > 0 && !strings.HasPrefix(rest[0], "-")) {
				t.Errorf("%s: there is no command orrery %s", filepath.Base(page), match[1])
				continue
			}
			if (cmd.Hidden && cmd.Short == "") || !strings.HasPrefix("orrery "+match[1], cmd.CommandPath()) {
				t.Errorf("%s: orrery %s is not the spelling that the help shows", filepath.Base(page), match[1])
			}
			if cmd.CommandPath() == "orrery token create" &&
				slices.Contains(rest, "--scope") &&
				!slices.Contains(rest, "--role") {
				t.Errorf("%s: orrery %s: a role belongs in --role", filepath.Base(page), match[1])
			}
			for _, word := range rest {
				name, long := strings.CutPrefix(word, "--")
				name, _, _ = strings.Cut(strings.TrimRight(name, ").,;"), "=")
				if long && name != "" && (cmd.Flag(name) == nil || cmd.Flag(name).Hidden) {
					t.Errorf("%s: orrery %s: the help of %s has no flag --%s",
						filepath.Base(page), match[1], cmd.CommandPath(), name)
				}
			}
		}
	}
	if found < 60 {
		t.Errorf("only %d commands were found: this test no longer sees them", found)
	}
}

// takes reports whether a command takes arguments, not just subcommands.
func takes(cmd *cobra.Command) bool {
	return !cmd.HasSubCommands() || strings.Contains(cmd.Use, " [")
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

func TestReleasedCommandsExist_golden(t *testing.T) { released.Commands(t, newRoot()) }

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
