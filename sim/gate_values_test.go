package sim

import (
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// In each cell, a run of the job j follows a failure of p, and has an attempt ahead when something changes at 30s.
const valuesCell = `members 1 server
lasts 80s
resource door capacity 1
job other manually
job p manually params n fails always
job j after p on always params n, d=old, code=none from p.exit_code OPTIONS
at 10s run p with n=old
at 20s put p manually params n
at 40s put resource door capacity 1
`

func TestEachCellOfTheTableOfValues(t *testing.T) {
	runs := []struct{ name, options, lines string }{
		{"chain", "uses door=1", "at 5s put resource door capacity 0"},
		{"repair", "uses door=1 fails always", "at 15s put resource door capacity 0\nat 22s repair j"},
		{"retry", "fails first 1 retries 1 backoff 30s", ""},
		{"item", "each 2 parallel 1 takes 30s", ""},
	}
	changes := []struct{ title, line, param, former, current string }{
		{"results, after a parent's repair", "repair p", "code", "[1-9]*", "0"},
		{"parameters, after a retry with `-p`", "repair p with n=new", "n", "old", "new"},
		{
			"a default, after its edit",
			"put j after p on always params n, d=new, code=none from p.exit_code OPTIONS", "d", "old", "new",
		},
		{
			"results, after an edit of `needs`",
			"put j after other params code=none from other.exit_code OPTIONS", "code", "[1-9]*", "none",
		},
	}
	table := "| work |"
	for _, change := range changes {
		table += " " + change.title + " |"
	}
	table += "\n|" + strings.Repeat("---|", 1+len(changes))
	for _, run := range runs {
		table += "\n| " + run.name + " |"
		for _, change := range changes {
			text := strings.ReplaceAll(valuesCell+run.lines+"\nat 30s "+change.line+"\n", "OPTIONS", run.options)
			got := valuesAfterChange(t, text)[change.param]
			if isFormer, _ := path.Match(change.former, got); isFormer {
				got = "former"
			} else if got == change.current {
				got = "current"
			}
			table += " " + got + " |"
		}
	}
	page, err := os.ReadFile("../docs/reference/waiting-reference.md")
	if err != nil || !strings.Contains(string(page), table) {
		t.Errorf("docs/reference/waiting-reference.md does not say what the runs got (%v):\n%s", err, table)
	}
}

// valuesAfterChange returns the values of the first process of j after 30s.
func valuesAfterChange(t *testing.T, text string) map[string]string {
	s, err := scenario.Parse("cell", []byte(text))
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	r, err := Run(s, 1, Options{})
	if err != nil {
		t.Fatalf("%v in\n%s", err, text)
	}
	for _, v := range r.Verdicts { // the reference scheduler among them
		if !v.Kept() {
			t.Errorf("%s: %s, in\n%s", v.Promise, v.Evidence[0].Text, text)
		}
	}
	for _, p := range r.History.Processes {
		if p.Job == "j" && p.Started > 30*time.Second {
			return p.Params
		}
	}
	return nil
}
