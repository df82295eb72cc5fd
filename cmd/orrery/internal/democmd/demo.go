package democmd

import (
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
)

// Command returns `orrery demo`, which runs a throwaway cluster until the user interrupts it.
func Command() *cobra.Command {
	var port int
	cmd := &cobra.Command{
		Use:   "demo",
		Short: "Try Orrery on a small company's jobs",
		Long: "Start three servers and a worker on loopback, with the jobs of a small company and a week of history.\n" +
			"Print the address of the web interface and some things to try. Your configuration and ORRERY_…\n" +
			"variables are ignored. Ctrl-C stops the demo and removes its files.",
		Example: "  orrery demo\n  orrery demo --port 9000",
		Args:    command.CheckArgs(cobra.NoArgs),
		RunE:    func(cmd *cobra.Command, _ []string) error { return runDemo(cmd, port) },
	}
	cmd.Flags().IntVar(&port, "port", 8080, "port of the web interface and the API on 127.0.0.1; a free port is chosen for 0, or if the default port is in use")
	return cmd
}
