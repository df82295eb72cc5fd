// Package clitest runs one group of commands in the tests of its own package, without linking the whole program. Tests
// that need a cluster or several groups belong in cmd/orrery/orrerytest.
package clitest

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
)

// Run executes a command line in a program that has only cmd, which must be newly built: a command keeps the values of
// its flags. args do not include the name of the program. Without --addr, no agent can be reached.
func Run(t *testing.T, cmd *cobra.Command, stdin string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	root := &cobra.Command{Use: "orrery", SilenceErrors: true, SilenceUsage: true}
	root.AddCommand(cmd)
	noAgent := func() client.Config { return client.Config{Address: "http://127.0.0.1:0"} }
	ctx := connect.WithLocalAgent(t.Context(), noAgent)
	var out, errs strings.Builder
	code = command.Execute(ctx, root, args, strings.NewReader(stdin), &out, &errs)
	return out.String(), errs.String(), code
}
