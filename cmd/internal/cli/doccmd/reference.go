package doccmd

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
)

// Command returns `orrery doc`, which documents the whole tree of commands to which it is added.
func Command() *cobra.Command {
	var man string
	cmd := &cobra.Command{
		Use:   "doc",
		Short: "Print the command reference as Markdown",
		Args:  command.CheckArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if man != "" {
				return writeManPages(cmd.Root(), man)
			}
			writeReference(cmd.OutOrStdout(), cmd.Root())
			return nil
		},
	}
	if writeManPages != nil {
		cmd.Flags().StringVar(&man, "man", "", "write a manual page for each command into this folder instead")
	}
	return cmd
}

// writeManPages writes a man page for each command into a folder. It is nil unless the program is built with the tag
// "manual", because the generator adds half a megabyte. The build of the packages uses that tag.
var writeManPages func(root *cobra.Command, folder string) error

// writeReference writes the reference of the commands below root in Markdown.
func writeReference(w io.Writer, root *cobra.Command) {
	commands := documented(root)
	flags := newFlagTables(commands)
	fmt.Fprint(w, "# The command line\n\n<!-- written by make golden -->\n\n", root.Long, "\n\n", flags.introduction())
	for _, c := range commands {
		writeDescription(w, c)
		fmt.Fprint(w, flags.next(c))
	}
}

// documented returns the visible commands below cmd, except mere groups.
func documented(cmd *cobra.Command) (all []*cobra.Command) {
	for _, c := range cmd.Commands() {
		if c.Hidden || c.Name() == "help" || c.Name() == "completion" {
			continue
		}
		if !c.HasSubCommands() || c.HasExample() { // a group with an example, such as pause, can also run alone
			all = append(all, c)
		}
		all = append(all, documented(c)...)
	}
	return all
}

func writeDescription(w io.Writer, c *cobra.Command) {
	fmt.Fprintf(w, "\n## %s\n\n", c.CommandPath())
	if takesArguments := strings.TrimSuffix(c.UseLine(), " [flags]") != c.CommandPath(); takesArguments {
		fmt.Fprintf(w, "```\n%s\n```\n\n", c.UseLine())
	}
	fmt.Fprintln(w, cmp.Or(c.Long, c.Short+"."))
	if c.Example != "" {
		fmt.Fprintf(w, "\n```\n%s\n```\n", c.Example)
	}
}
