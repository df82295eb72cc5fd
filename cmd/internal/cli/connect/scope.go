package connect

import (
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
)

// narrowingAnnotation marks a flag --scope that limits what a command sees, as in `status`. It tells that flag apart
// from a --scope that says where something is written, as in `job apply`.
const narrowingAnnotation = "narrowing"

// AddScopeFlag adds a flag --scope with the help text usage. [WithClient] limits the command's client to the given
// scope, which is one team's share of the jobs.
func AddScopeFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().String("scope", "", usage)
	_ = cmd.Flags().SetAnnotation("scope", narrowingAnnotation, []string{})
}

// chosenScope returns the value of the --scope that [AddScopeFlag] has added, or "" if cmd lacks that flag or the user
// has not set it.
func chosenScope(cmd *cobra.Command) (string, error) {
	f := cmd.Flag("scope")
	if f == nil || f.Annotations[narrowingAnnotation] == nil {
		return "", nil
	}
	if f.Changed && f.Value.String() == "" {
		// In a script, --scope "$UNSET" must not select the jobs of all teams.
		return "", exit.Usagef("--scope cannot be empty")
	}
	return f.Value.String(), nil
}
