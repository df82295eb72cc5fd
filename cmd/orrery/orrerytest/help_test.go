package orrerytest

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
)

func TestOnlyRareCommandsAreLeftOutOfTheHelp(t *testing.T) {
	rare := []string{
		"job rerun-early", "execution unrecorded", "booking release", "booking discard",
		"raft choose-state",
	}
	reference, _, _ := run(t, "", "doc")
	command.Walk(newRoot(), func(cmd *cobra.Command) {
		if cmd.Hidden || !cmd.HasParent() {
			return
		}
		path := strings.TrimPrefix(cmd.CommandPath(), "orrery ")
		listed := strings.Contains(cmd.Parent().UsageString(), "\n  "+cmd.Name()+" ")
		if listed == slices.Contains(rare, path) {
			t.Errorf("%s: listed in the help: %t; see headings", path, listed)
		}
	})
	for _, path := range rare {
		group, verb, _ := strings.Cut(path, " ")
		completions, _, _ := run(t, "", "__complete", group, "")
		if !strings.Contains(completions, verb+"\t") || !strings.Contains(reference, "## orrery "+path+"\n") {
			t.Errorf("completion or the reference lacks %s", path)
		}
	}
}

// formerWords has, for each term of the manual, a pattern for what the help must not say in its place.
var formerWords = map[string]string{
	"execution": `(a|the|its|their|one|each|every|all|last|next|latest|its only|many|of|several|other|earlier|past|` +
		`booked|missed|failed|skipped|due|slow|early|regular|\d+) runs?`,
	"scope":          `(of|to|as|other|all) (a )?teams?`,
	"labels":         `metadata`,
	"overlap":        `concurrency`,
	"retries":        `retry\.\w+`,
	"needs, command": `parent_job|executor_config|executor: shell`,
	"no release":     `releases? (\d|[0-9a-f]{7})|1\.\d\.0|older name`,
}

func TestHelpUsesTheWordsOfTheManual(t *testing.T) {
	texts := map[string]string{}
	command.Walk(newRoot(), func(cmd *cobra.Command) {
		texts[cmd.CommandPath()] = cmd.Short + ". " + cmd.Long + ". " + cmd.Example
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if !f.Hidden && !cmd.Hidden {
				texts[cmd.CommandPath()+" --"+f.Name] = f.Name + ": " + f.Usage
			}
		})
	})
	for term, pattern := range formerWords {
		former := regexp.MustCompile(`(?i)\b(` + strings.ReplaceAll(pattern, " ", `\s`) + `)\b`)
		for where, text := range texts {
			if found := former.FindAllString(text, -1); found != nil {
				t.Errorf("%s says %q: expected %s", where, found, term)
			}
		}
	}
}
