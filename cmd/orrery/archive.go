//go:build !wasip1

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func archiveCommand() *cobra.Command {
	return group("archive", "Keep history and output in a bucket or a shared folder",
		archiveSetCommand(), archiveGetCommand(), archiveFlushCommand(), archiveDeleteCommand())
}

func archiveSetCommand() *cobra.Command {
	var to api.ArchiveLocation
	cmd := withClient(&cobra.Command{
		Use:   "set URL",
		Short: "Point the cluster at an S3-compatible bucket or a shared folder",
		Long: "Set the archive, once every server has written and read a test object there. The servers take their\n" +
			"credentials from the AWS variables, files or roles. The history that the cluster still has is written\n" +
			"first. Give each cluster its own URL. Needs the role admin.",
		Example: "  orrery archive set s3://acme-orrery/prod --endpoint https://s3.example.com\n  orrery archive set file:///mnt/orrery",
		Args:    checkArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, args []string) error {
		to.URL = args[0]
		progress := printer.NewProgress(cmd.ErrOrStderr(), 0)
		progress.Announce("every server writes and reads a test object")
		a, err := c.SetArchive(cmd.Context(), to)
		progress.Hide()
		printWarnings(cmd.ErrOrStderr(), "archive", a.URL, a.Warnings)
		return printOnSuccess(cmd, err, "the archive is "+printer.Plain(a.URL))
	})
	cmd.Flags().StringVar(&to.Endpoint, "endpoint", "", "address of the S3 server (default: Amazon S3)")
	cmd.Flags().StringVar(
		&to.Region, "region", "", "region of the bucket (default: the servers' AWS_REGION, or what the S3 server says)",
	)
	return cmd
}

func archiveGetCommand() *cobra.Command {
	return listCommand(
		"get",
		"Show the archive, and what waits to be written",
		true,
		(*client.Client).Archive,
		func(a api.Archive) printer.Table {
			t := printer.Table{Columns: []string{"ARCHIVE", orDash(a.URL)}}
			if a.URL == "" {
				t.Add("state", "off: see orrery archive set --help")
				return t
			}
			if a.Endpoint != "" {
				t.Add("endpoint", a.Endpoint)
			}
			if a.Region != "" {
				t.Add("region", a.Region)
			}
			t.Add("last written", printer.Time(a.WrittenAt))
			t.Add("waiting", fmt.Sprintf("%d executions and audit entries", a.Waiting))
			if a.Error != "" {
				t.Add("failing since", printer.Time(a.FailingSince))
				t.Add("error", a.Error)
			}
			if d := a.Dropped; d != nil {
				t.Add("dropped", fmt.Sprintf("%d executions and %d audit entries, from %s to %s",
					d.Executions, d.AuditEntries, printer.Time(d.From), printer.Time(d.To)))
			}
			return t
		},
	)
}

func archiveFlushCommand() *cobra.Command {
	return withClient(&cobra.Command{
		Use:   "flush",
		Short: "Write the executions and audit entries that wait",
		Long: "Write the executions and audit entries that wait, and return once they are stored. Otherwise they are\n" +
			"written after an hour, or when they fill a file.",
		Args: checkArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return printOnSuccess(cmd,
			flushArchive(cmd.Context(), c, printer.NewProgress(cmd.ErrOrStderr(), 5*time.Second)),
			"the archive is up to date",
		)
	})
}

func flushArchive(ctx context.Context, c *client.Client, progress *printer.Progress) error {
	defer progress.Hide()
	return c.FlushArchive(ctx, func(waiting uint64) {
		progress.Printf("%d executions and audit entries wait", waiting)
	})
}

func archiveDeleteCommand() *cobra.Command {
	var force bool
	cmd := withClient(&cobra.Command{
		Use:   "delete",
		Short: "Turn the archive off, and leave its files",
		Long: "Write what waits, then stop writing to the archive and reading from it. Its files stay, and setting the\n" +
			"same URL again continues it.",
		Args: checkArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		former, err := c.Archive(cmd.Context())
		if err != nil {
			return err
		}
		if !force && former.URL != "" {
			err := flushArchive(cmd.Context(), c, printer.NewProgress(cmd.ErrOrStderr(), 5*time.Second))
			if err != nil {
				return fmt.Errorf("%w; --force turns the archive off without writing them", err)
			}
		}
		a, err := c.DeleteArchive(cmd.Context())
		printWarnings(cmd.ErrOrStderr(), "archive", former.URL, a.Warnings)
		return printOnSuccess(cmd, err, "the archive is off; its files stay in "+printer.Plain(former.URL))
	})
	cmd.Flags().BoolVar(&force, "force", false, "do not write what waits, as when the bucket is gone")
	return cmd
}
