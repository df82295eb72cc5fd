package orrerytest

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/spelling"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/documented"
)

// A synonym sends the same requests as its command, and prints the same.
func TestSynonymsRunTheirCommands(t *testing.T) {
	agent := newFakeAgent(t)
	t.Setenv("ORRERY_ADDR", agent.server.URL)
	t.Setenv("ORRERY_TOKEN", "")
	arguments := map[string]string{
		"leave":            "--now",
		"member remove":    "two",
		"raft remove-peer": "--peer-id two",
		"secret remove":    "db --force",
		"token revoke":     "--by anna",
		"apply":            "-f testdata/jobs --scope shop",
		"plan":             "-f testdata/jobs",
		"run":              "backup -p a=1 --key k",
		"why":              "backup --due 02:30",
		"retry":            "12",
		"job logs":         "backup",
		"job why":          "backup",
		"job wait":         "backup 13",
		"job status":       "backup -o json",
		"pause end":        "deploy --missed skip",
	}
	same := map[string]string{
		"job ls":                             "job list",
		"job show backup":                    "job get backup",
		"job rm tidy":                        "job delete tidy",
		"job remove tidy":                    "job delete tidy",
		"job list --state succeeded":         "job list --status succeeded",
		"job list --status success":          "job list --status succeeded",
		"execution list --status success":    "execution list --state succeeded",
		"job history a --status failed":      "job history a --state failed",
		"job list --failed --json":           "job list --status failed -o json",
		"job list --json=false":              "job list",
		"job list --labels a=1 --labels b=2": "job list --label a=1,b=2",
		"execution items 12 --failed":        "execution items 12 --state failed,lost",
		"plan -f testdata/jobs --yaml":       "job plan -f testdata/jobs -o yaml",
		"delete jobs tidy":                   "job delete tidy",
		"logs --job backup":                  "logs backup",
	}
	for spelling, command := range spelling.Synonyms {
		if arguments[spelling] == "" {
			t.Errorf("%s has no arguments to try it with", spelling)
		}
		same[spelling+" "+arguments[spelling]] = command + " " + arguments[spelling]
	}
	outcome := func(command string) string {
		agent.reset()
		said := transcript(t, "orrery "+command)
		if len(agent.asked) == 0 {
			t.Errorf("%s sends no request: %s", command, said)
		}
		return said + strings.Join(agent.asked, "\n")
	}
	for spelling, command := range same {
		if got, want := outcome(spelling), outcome(command); got != want {
			t.Errorf("%s:\n%s\n%s:\n%s", spelling, got, command, want)
		}
	}
}

func TestHelpShowsOneSpelling(t *testing.T) {
	for _, spelling := range slices.Concat(
		slices.Collect(maps.Keys(spelling.Synonyms)),
		slices.Collect(maps.Keys(spelling.Hints)),
		[]string{"job ls"},
	) {
		words := strings.Fields(spelling)
		name := words[len(words)-1]
		help, _, _ := run(t, "", append(words[:len(words)-1], "--help")...)
		if strings.Contains(help, "\n  "+name+" ") {
			t.Errorf("the help lists %s", spelling)
		}
	}
	for spelling, command := range map[string]string{
		"token revoke": "token delete",
		"apply":        "job apply",
		"job ls":       "job list",
	} {
		help, _, _ := run(t, "", append(strings.Fields(spelling), "--help")...)
		if !strings.Contains(help, "Usage:\n  orrery "+command+" ") || strings.Contains(help, "Aliases") {
			t.Errorf("the help of %s:\n%s", spelling, help)
		}
	}
	help, _, _ := run(t, "", "--help")
	if !strings.Contains(help, "\nDaily work:\n") || !strings.Contains(help, "\nMore ways to schedule:\n  booking") {
		t.Errorf("the commands have no headings:\n%s", help)
	}
}

func TestHintsNameCommandsThatExist(t *testing.T) {
	for spelling := range spelling.Hints {
		_, said, code := run(t, "", append(strings.Fields(spelling), "backup", "--for", "1h")...)
		named := strings.Split(said, "run orrery ")[1:]
		if code != exit.Usage || len(named) == 0 || strings.Contains(said, "NAME") {
			t.Errorf("%s: exit code %d: %s", spelling, code, said)
		}
		for _, command := range named {
			if cmd, _, _ := newRoot().Find(strings.Fields(command)); cmd.Hidden || !documented.TakesArguments(cmd) {
				t.Errorf("%s names no command: orrery %s", spelling, command)
			}
		}
	}
}

func TestTheRolesOfTokensAndSecrets(t *testing.T) {
	for flags, want := range map[string]string{
		"": "--role is required", "--role run,ping --offline": "- ci:run+ping:",
		"--role root --offline":              `--role: api token "ci": role "root"`,
		"--role read --offline --scope shop": "--scope cannot be combined",
		"--role read --offline --expires 1d": "do not expire",
		"--scope shop":                       "--role is required",
	} {
		_, said, _ := run(t, "", append([]string{"token", "create", "ci"}, strings.Fields(flags)...)...)
		if !strings.Contains(said, want) {
			t.Errorf("%q: %s\nwant %s", flags, said, want)
		}
	}
	agent := newFakeAgent(t)
	for flags, admin := range map[string]bool{"": false, "--role write": false, "--role admin": true, "--admin": true} {
		_, said, code := run(t, "a long value", append([]string{"secret", "set", "db", "--addr", agent.server.URL},
			strings.Fields(flags)...)...)
		if code != exit.OK || agent.secret.Admin != admin {
			t.Errorf("%q: exit code %d, admin %t: %s", flags, code, agent.secret.Admin, said)
		}
	}
}
