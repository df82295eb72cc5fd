package democmd

import (
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
)

func runDemo(cmd *cobra.Command, _ int) error { return command.RefuseOnWindows(cmd) }
