//go:build !wasip1

package root

import (
	"context"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/accesscmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/backupcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/bookingcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/clustercmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/doccmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/executioncmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/importcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/jobcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/logscmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/mcpcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/namedcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/notifycmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/rehearsecmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/settingcmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/spelling"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/statuscmd"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/agentcmd"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/benchcmd"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/democmd"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/localagent"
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
	under("Daily work",
		statuscmd.Command(),
		statuscmd.TopCommand(),
		statuscmd.ProblemCommand(),
		jobcmd.Command(importcmd.JobCommand(config.NamespaceTag)),
		executioncmd.Command(),
		logscmd.Command(),
		statuscmd.UpcomingCommand(),
		namedcmd.PauseCommand(),
		namedcmd.ResumeCommand(),
	)
	under("More ways to schedule",
		bookingcmd.Command(),
		rehearsecmd.Command(),
		namedcmd.CalendarCommand(),
		namedcmd.ResourceCommand(),
	)
	under("Access",
		namedcmd.ScopeCommand(),
		accesscmd.TokenCommand(),
		accesscmd.SecretCommand(),
		accesscmd.AuditCommand(),
		accesscmd.LoginCommand(),
		accesscmd.LogoutCommand(),
		accesscmd.WhoamiCommand(),
	)
	under("Operation",
		agentcmd.Command(),
		agentcmd.ReloadCommand(),
		statuscmd.HealthCommand(),
		clustercmd.MemberCommand(),
		clustercmd.PodCommand(),
		clustercmd.RaftCommand(),
		backupcmd.SnapshotCommand(),
		backupcmd.ArchiveCommand(),
		clustercmd.RecordingCommand(),
		notifycmd.Command(localagent.Receivers),
		settingcmd.Command(),
		clustercmd.KeygenCommand(),
		clustercmd.TLSCommand(),
	)
	under("Tools",
		manualCommand(),
		democmd.Command(),
		mcpcmd.Command(toolRunner(root.Version), httpapi.Server),
		benchcmd.Command(),
		doccmd.Command(),
		versionCommand(),
	)
	root.SetHelpCommandGroupID("Tools")
	root.SetCompletionCommandGroupID("Tools")
	root.AddCommand(agentcmd.SuperviseCommand(), agentcmd.PluginCommand(), agentcmd.RehearsalCommand())
	addHeadings(root)
	complete.CommonFlags(root)
	spelling.AddAll(root) // last: it needs the complete tree
}

// clientContext adds to ctx how the client commands find the agent on this machine.
func clientContext(ctx context.Context) context.Context {
	return connect.WithLocalAgent(ctx, func() client.Config { return localagent.Find(os.Environ()) })
}

// toolRunner returns the function with which `orrery mcp` runs the command behind a tool. Each call gets a new tree of
// commands, because a tree holds the values of its flags and calls run concurrently.
func toolRunner(release string) mcpcmd.Runner {
	return func(ctx context.Context, args []string, stdin io.Reader, out io.Writer) error {
		return usage.Execute(clientContext(ctx), Command(release), args, stdin, out, out)
	}
}
