package orrerytest

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// repoFile returns a file of the repository.
func repoFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// docSection returns the text under a heading of the second level.
func docSection(t *testing.T, path, heading string) string {
	t.Helper()
	_, text, found := strings.Cut(repoFile(t, path), "\n## "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", path, heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// A list that is written by hand names everything that its source has.
func TestListsAreComplete(t *testing.T) {
	all := func(path, pattern string) (found []string) {
		for _, match := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(repoFile(t, path), -1) {
			found = append(found, match[1])
		}
		if found == nil {
			t.Fatalf("%s has no %s", path, pattern)
		}
		return found
	}
	term := func(name string) string { return all("docs/reference/glossary.md", `^\| `+name+` \|(.*)`)[0] }
	help := func(command, flag string) string {
		cmd, _, _ := newRoot().Find(strings.Fields(command))
		return cmd.Flag(flag).Usage
	}
	events, roles := job.News(job.NewsAll).Names(), command.EnumOf[api.Token]("Role")
	services := all("cmd/internal/notify/service.go", `^\t\{name: "(\w+)"`)
	var outcomes []string
	for outcome := execution.OutcomeNone + 1; outcome <= execution.OutcomeSkipped; outcome++ {
		outcomes = append(outcomes, outcome.String())
	}
	for name, list := range map[string]struct {
		text string
		want []string
	}{
		"events in the help":       {help("agent", "notify-when"), events},
		"events of a job":          {strings.Join(command.EnumOf[api.Notify]("When"), " "), events},
		"events in the forms":      {repoFile(t, "cmd/internal/web/static/notifications.js"), events},
		"events in the manual":     {docSection(t, "docs/operate/notifications.md", "Events"), events},
		"events in the glossary":   {all("docs/dev/glossary.md", `^\| news \|(.*)`)[0], events},
		"causes in the help":       {help("execution list", "cause"), runs.Causes},
		"causes in the glossary":   {strings.ReplaceAll(term("cause"), "-", "_"), runs.Causes},
		"outcomes in the help":     {help("execution list", "state"), outcomes},
		"outcomes in the glossary": {term("outcome"), outcomes},
		"roles in the help":        {help("token create", "role"), roles},
		"roles in the glossary":    {term("role"), roles},
		"services in the help":     {help("agent", "notify"), services},
		"services in the manual":   {docSection(t, "docs/operate/notifications.md", "Services"), services},
		"alerts of Alertmanager": {
			docSection(t, "docs/operate/notifications.md", "Services"),
			all("cmd/internal/notify/alertmanager.go", `"(Orrery\w+)"`),
		},
		"alerts of Prometheus": {
			docSection(t, "docs/operate/monitoring.md", "Set up Prometheus"),
			all("deploy/monitoring/alerts.yml", `alert: (\w+)`),
		},
	} {
		words := regexp.MustCompile(`\w+`).FindAllString(list.text, -1)
		for _, want := range list.want {
			if !slices.Contains(words, want) {
				t.Errorf("%s: %s is missing", name, want)
			}
		}
	}
}
