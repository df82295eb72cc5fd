// Package usagetest checks the help texts of orrery and sim.
package usagetest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var quoted = regexp.MustCompile(`'[^']*'|"[^"]*"`)

// Examples checks that the examples of cmd and its subcommands can be pasted into an interactive zsh, which has no
// comments and fails on a pattern that matches no file.
func Examples(t *testing.T, cmd *cobra.Command) {
	t.Helper()
	for line := range strings.Lines(cmd.Example) {
		if strings.ContainsAny(quoted.ReplaceAllString(line, ""), "*?[#…") {
			t.Errorf("%s: this example has a comment, a placeholder or an unquoted pattern: %s",
				cmd.CommandPath(), line)
		}
	}
	for _, sub := range cmd.Commands() {
		Examples(t, sub)
	}
}
