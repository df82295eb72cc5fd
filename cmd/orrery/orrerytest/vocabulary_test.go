package orrerytest

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/documented"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/localagent"
)

// tryGuess types a line into commands that do nothing. It returns the one that would have run, and the error.
func tryGuess(t *testing.T, line string) (ran, said string) {
	root := newRoot()
	command.Walk(root, func(cmd *cobra.Command) {
		if !cmd.Hidden && (!cmd.HasSubCommands() || cmd.HasExample()) {
			cmd.RunE = func(*cobra.Command, []string) error {
				ran = strings.TrimPrefix(cmd.CommandPath(), "orrery ")
				return nil
			}
		}
	})
	var stderr strings.Builder
	ctx := connect.WithLocalAgent(t.Context(), func() client.Config { return localagent.Find(os.Environ()) })
	code := command.Execute(ctx, root, strings.Fields(line), nil, io.Discard, &stderr)
	if ran == "" && code != exit.Usage {
		t.Errorf("%s: exit code %d", line, code)
	}
	return ran, stderr.String()
}

func TestGuessesWorkOrPointTheWay(t *testing.T) {
	for line := range strings.SplitSeq(repoFile(t, "cmd/orrery/testdata/guesses"), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		typed, meant, runs := strings.Cut(line, " = ")
		if !runs {
			typed, meant, _ = strings.Cut(line, " | ")
		}
		ran, said := tryGuess(t, typed)
		if (runs && ran != meant) || (!runs && (ran != "" || !strings.Contains(said, " "+meant))) {
			t.Errorf("%s: it runs %q, and says %q", line, ran, said)
		}
	}
}

func TestANounIsNotTakenForAJob(t *testing.T) {
	for _, line := range []string{"disable node one", "skip calendar holidays", "rename team shop"} {
		if ran, _ := tryGuess(t, line); ran != "" {
			t.Errorf("%s runs %s", line, ran)
		}
	}
}

func TestVocabularyNamesWhatTheHelpShows(t *testing.T) {
	root := newRoot()
	for line := range command.Vocabulary.Pointers {
		cmd, rest, _ := root.Find(strings.Fields(line))
		if err := cmd.ParseFlags(rest); err != nil || cmd.Hidden || !documented.TakesArguments(cmd) {
			t.Errorf("there is no command %s: %v", line, err)
		}
	}
	reference, _, _ := run(t, "", "doc")
	for noun := range command.Vocabulary.Nouns {
		if !strings.Contains(reference, fmt.Sprintf("## orrery %s ", noun)) {
			t.Errorf("there is no group %s", noun)
		}
	}
	for flag := range command.Vocabulary.Flags {
		if !strings.Contains(reference, "--"+flag) {
			t.Errorf("there is no flag --%s", flag)
		}
	}
}

func TestEveryOutputFlagHasJSON(t *testing.T) {
	command.Walk(newRoot(), func(cmd *cobra.Command) {
		if cmd.Flag("output") == nil {
			return
		}
		err := cmd.ParseFlags([]string{"--json"})
		if output := cmd.Flag("output"); err != nil || !output.Changed || output.Value.String() != "json" {
			t.Errorf("%s --json: %v", cmd.CommandPath(), err)
		}
	})
}
