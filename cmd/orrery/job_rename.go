//go:build !wasip1

package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
)

func jobRenameCommand() *cobra.Command {
	return withClient(&cobra.Command{
		Use:   "rename NAME NEW",
		Short: "Give a job another name, and keep its history",
		Long: "Give a job another name. It keeps its history, versions, bookings and executions. The jobs that depend\n" +
			"on it and the pauses that list it get the new name too, so you need the role write for them. Change the\n" +
			"name in your files as well, and in the URLs of pings and calls.",
		Example:           "  orrery job rename backup db-backup",
		Args:              checkArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: completeFirst(jobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		_, err := c.RenameJob(cmd.Context(), names[0], names[1])
		return printOnSuccess(cmd, err, fmt.Sprintf("renamed %s to %s", names[0], names[1]))
	})
}
