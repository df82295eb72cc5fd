package prompt

import (
	"bufio"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// Confirm asks a yes-or-no question before an action that cannot be undone, and returns [ErrAborted] unless the user
// agrees. It returns nil without asking if yes is set or stdin is not a terminal.
func Confirm(cmd *cobra.Command, yes bool, question string) error {
	if yes || printer.Terminal(cmd.InOrStdin()) == nil {
		return nil
	}
	if answer := Ask(cmd, question+" [y/N]"); answer != "y" && answer != "yes" {
		return ErrAborted
	}
	return nil
}

// ErrAborted is the error of a command whose question the user has declined. Its exit code is [exit.Failed].
var ErrAborted = exit.With(exit.Failed, errors.New("aborted: nothing was changed"))

// Ask prints a question on stderr, and returns the next line of stdin, trimmed and in lower case. It returns "" if the
// input has ended.
func Ask(cmd *cobra.Command, question string) string {
	fmt.Fprint(cmd.ErrOrStderr(), question, " ")
	answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
	return strings.ToLower(strings.TrimSpace(answer))
}

// AddYesFlag adds -y, --yes to cmd. Pass its value to [Confirm].
func AddYesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVarP(yes, "yes", "y", false, "do not ask for confirmation")
}
