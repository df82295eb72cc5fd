package doccmd

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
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
			out := cmd.OutOrStdout()
			fmt.Fprint(out, "# The command line\n\n<!-- written by make golden -->\n\n", cmd.Root().Long, "\n\n",
				"Commands that connect to a member also take these flags:\n\n")
			common := &cobra.Command{}
			new(connect.Flags).AddTo(common)
			fmt.Fprint(out, flagTable(common.Flags(), nil))
			writeReference(out, cmd.Root(), common.Flags())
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

// writeReference writes a Markdown section for each visible command below cmd, except mere groups. It omits the flags
// in common, which the reference lists once at its top.
func writeReference(w io.Writer, cmd *cobra.Command, common *pflag.FlagSet) {
	for _, c := range cmd.Commands() {
		if c.Hidden || c.Name() == "help" || c.Name() == "completion" {
			continue
		}
		if !c.HasSubCommands() || c.HasExample() { // a group with an example, such as pause, can also run alone
			writeSection(w, c, common)
		}
		writeReference(w, c, common)
	}
}

func writeSection(w io.Writer, c *cobra.Command, common *pflag.FlagSet) {
	fmt.Fprintf(w, "\n## %s\n\n```\n%s\n```\n\n", c.CommandPath(), c.UseLine())
	text := c.Long
	if text == "" {
		text = c.Short + "."
	}
	fmt.Fprintln(w, text)
	if c.Example != "" {
		fmt.Fprintf(w, "\n```\n%s\n```\n", c.Example)
	}
	if rows := flagTable(c.LocalFlags(), common); rows != "" {
		fmt.Fprint(w, "\n", rows)
	}
}

// flagTable returns a Markdown table of the visible flags that are not in common, or "" if there are none. common may
// be nil.
func flagTable(flags, common *pflag.FlagSet) string {
	var rows strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		if common != nil {
			if known := common.Lookup(f.Name); known != nil && known.Usage == f.Usage {
				return
			}
		}
		rows.WriteString(flagRow(f) + "\n")
	})
	if rows.Len() == 0 {
		return ""
	}
	return "| flag | default | description |\n|---|---|---|\n" + rows.String()
}

// describedDefault matches a default given in a flag's description.
var describedDefault = regexp.MustCompile(` \(default:? ([^()]*)\)`)

func flagRow(f *pflag.Flag) string {
	kind, usage := pflag.UnquoteUsage(f)
	name := "--" + f.Name
	if f.Shorthand != "" {
		name = "-" + f.Shorthand + ", " + name
	}
	if kind != "" {
		name += " " + kind
	}
	value := ""
	if m := describedDefault.FindStringSubmatch(usage); m != nil {
		value, usage = m[1], strings.Replace(usage, m[0], "", 1)
	} else if !slices.Contains([]string{"", "[]", "false", "0", "0s"}, f.DefValue) {
		value = "`" + strings.Trim(f.DefValue, "[]") + "`"
	}
	escape := strings.NewReplacer("|", `\|`, "\n", " ").Replace
	return fmt.Sprintf("| `%s` | %s | %s |", name, escape(value), escape(usage))
}
