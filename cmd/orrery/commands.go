//go:build !wasip1

package main

import (
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/plugin"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/supervisor"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse/worker"
)

// addCommands adds all commands, under the headings of the help.
func addCommands(root *cobra.Command) {
	under := func(heading string, all ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: heading, Title: heading + ":"})
		for _, cmd := range all {
			cmd.GroupID = heading
		}
		root.AddCommand(all...)
	}
	under("Daily work", statusCommand(), topCommand(), problemCommand(), jobCommand(), executionCommand(),
		logsCommand(), bookingCommand(), upcomingCommand(), rehearseCommand(),
		pauseCommand(), resumeCommand(), calendarCommand(), resourceCommand())
	under(
		"Access", scopeCommand(), tokenCommand(), secretCommand(), auditCommand(),
		loginCommand(), logoutCommand(), whoamiCommand(),
	)
	under("Operation", agentCommand(), reloadCommand(), healthCommand(), memberCommand(), podCommand(),
		raftCommand(), snapshotCommand(), archiveCommand(), recordingCommand(), notifyCommand(),
		settingCommand(), keygenCommand(), tlsCommand())
	under("Tools", manualCommand(), demoCommand(), mcpCommand(), benchCommand(), docCommand(), versionCommand())
	root.SetHelpCommandGroupID("Tools")
	root.SetCompletionCommandGroupID("Tools")
	root.AddCommand(superviseCommand(), pluginCommand(), rehearsalCommand())
	addHeadings(root)
	addCompletions(root)
	addSpellings(root)
}

// eachCommand calls visit for cmd and all commands below it.
func eachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, below := range cmd.Commands() {
		eachCommand(below, visit)
	}
}

// group returns a command that only has subcommands.
func group(use, short string, verbs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, RunE: requireSubcommand}
	cmd.AddCommand(verbs...)
	return cmd
}

// superviseCommand is run by an agent to supervise its processes.
func superviseCommand() *cobra.Command {
	var o supervisor.Options
	cmd := &cobra.Command{
		Use:    "supervise",
		Short:  "Supervise a member's job processes; started by the agent",
		Hidden: true,
		Args:   checkArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o.Release = release()
			tuneRuntime()
			return supervisor.Run(cmd.Context(), o)
		},
	}
	cmd.Flags().StringVar(&o.Dir, "dir", "", "the member's data directory")
	cmd.Flags().IntVar(&o.Number, "number", 1, "sequence number of this supervisor")
	_ = cmd.MarkFlagRequired("dir")
	return cmd
}

// pluginCommand is run by a supervisor for each call of a plugin.
func pluginCommand() *cobra.Command {
	return &cobra.Command{
		Use:    "plugin executor|processor PATH",
		Short:  "Call a plugin once with the request on stdin; started by a supervisor",
		Hidden: true,
		Args:   checkArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return plugin.Run(plugin.Kind(args[0]), args[1], cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
}

// rehearsalCommand is run by an agent for each rehearsal requested through the API.
func rehearsalCommand() *cobra.Command {
	return &cobra.Command{
		Use:    worker.Command,
		Short:  "Run the rehearsal requested on stdin; started by an agent",
		Hidden: true,
		Args:   checkArgs(cobra.NoArgs),
		RunE:   func(cmd *cobra.Command, _ []string) error { return worker.Serve(cmd.InOrStdin(), cmd.OutOrStdout()) },
	}
}
