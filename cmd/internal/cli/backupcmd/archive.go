package backupcmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/verbs"
)

// ArchiveCommand returns `orrery archive` with its subcommands.
func ArchiveCommand() *cobra.Command {
	return command.Group("archive", "Keep history and output in a bucket or a shared folder",
		archiveSetCommand(), archiveGetCommand(), archiveFlushCommand(), archiveDeleteCommand())
}

const addressingHelp = "`STYLE` of a bucket's address: path, or virtual for BUCKET.HOST (default: depends on the endpoint)"

func archiveSetCommand() *cobra.Command {
	var to api.ArchiveLocation
	var takeOver bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "set URL",
		Short: "Point the cluster at an S3-compatible bucket or a shared folder",
		Long: "Set the archive's location. Every server must first write and read a test object there, with credentials\n" +
			"from its AWS variables, files or roles. The cluster's existing history is archived first. Needs the role\n" +
			"admin.\n\n" +
			"Another cluster's archive is refused, unless this cluster was restored from that cluster's snapshot.",
		Example: "  orrery archive set s3://acme-orrery/prod --endpoint https://s3.example.com\n  orrery archive set file:///mnt/orrery",
		Args:    command.CheckArgs(cobra.ExactArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, args []string) error {
		to.URL = args[0]
		progress := printer.NewProgress(cmd.ErrOrStderr(), 0)
		progress.Announce("checking that every server can write and read a test object")
		set := c.SetArchive
		if takeOver {
			set = c.TakeOverArchive
		}
		a, err := set(cmd.Context(), to)
		progress.Hide()
		output.PrintWarnings(cmd.ErrOrStderr(), "archive", a.URL, a.Warnings)
		return output.PrintOnSuccess(cmd, err, "the archive is "+printer.Plain(a.URL))
	})
	cmd.Flags().StringVar(&to.Endpoint, "endpoint", "", "address of the S3 server (default: Amazon S3)")
	cmd.Flags().StringVar(
		&to.Region, "region", "", "region of the bucket (default: the servers' AWS_REGION, or what the S3 server says)",
	)
	cmd.Flags().StringVar(&to.Addressing, "addressing", "", addressingHelp)
	cmd.Flags().StringVar(&to.SSE, "sse", "",
		"`KIND` of server-side encryption that each write asks for: AES256 or aws:kms (default: the bucket decides)")
	cmd.Flags().StringVar(&to.SSEKMSKeyID, "sse-kms-key-id", "",
		"with --sse aws:kms: id, alias or ARN of the `KEY` (default: the S3 server chooses)")
	cmd.Flags().BoolVar(&takeOver, "take-over", false,
		"use the location even if this cluster's archive was lost from it, or it holds the archive of another cluster, which then stops writing")
	return cmd
}

func archiveGetCommand() *cobra.Command {
	return verbs.List(
		"get",
		"Show the archive's location and backlog",
		true,
		(*client.Client).Archive,
		func(a api.Archive) printer.Table {
			t := printer.Table{Columns: []string{"ARCHIVE", output.OrDash(a.URL)}}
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
			if a.Addressing != "" {
				t.Add("addressing", a.Addressing)
			}
			if a.SSE != "" {
				t.Add("sse", a.SSE)
			}
			if a.SSEKMSKeyID != "" {
				t.Add("sse kms key id", a.SSEKMSKeyID)
			}
			t.Add("last written", printer.Time(a.WrittenAt))
			t.Add("waiting", fmt.Sprintf("%d executions and audit entries", a.Waiting))
			if a.OutputWaiting > 0 {
				t.Add("output waits", fmt.Sprintf("of %s, on %s",
					printer.Plural(a.OutputWaiting, "attempt"), api.ListNames(a.OutputMembers)))
			}
			if len(a.Unreachable) > 0 {
				t.Add("not known", unknownOutput(a))
			}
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
	return connect.WithClient(&cobra.Command{
		Use:   "flush",
		Short: "Write pending executions, audit entries and output to the archive",
		Long: "Write pending executions, audit entries and output to the archive, and return once they are stored.\n" +
			"Without a flush, executions and audit entries are written after an hour, or when they fill a file.",
		Args: command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if err := flushArchive(cmd, c); err != nil {
			return err
		}
		a, err := c.Archive(cmd.Context())
		if len(a.Unreachable) > 0 {
			return output.PrintOnSuccess(cmd, err, "executions and audit entries are written, but "+unknownOutput(a))
		}
		return output.PrintOnSuccess(cmd, err, "the archive is up to date")
	})
}

func flushArchive(cmd *cobra.Command, c *client.Client) error {
	progress := printer.NewProgress(cmd.ErrOrStderr(), 5*time.Second)
	defer progress.Hide()
	return c.FlushArchive(cmd.Context(), func(waiting uint64) {
		progress.Printf("%d executions, audit entries and outputs are still to be written", waiting)
	})
}

func unknownOutput(a api.Archive) string {
	return "output may wait on " + printer.Plain(api.ListNames(a.Unreachable)) + ", which cannot be asked"
}

func archiveDeleteCommand() *cobra.Command {
	var force bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "delete",
		Short: "Turn the archive off, and leave its files",
		Long: "Write pending data, then stop writing to the archive and reading from it. The files stay: set the same URL\n" +
			"again to continue the archive.\n\n" +
			"After a restore, use this command to confirm that the cluster needs no archive, even if the restore could\n" +
			"not read the former archive.",
		Args: command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		former, err := c.Archive(cmd.Context())
		if err != nil {
			return err
		}
		if !force && former.URL != "" {
			if err := flushArchive(cmd, c); err != nil {
				return fmt.Errorf("%w; --force turns the archive off without writing the pending data", err)
			}
		}
		a, err := c.DeleteArchive(cmd.Context())
		output.PrintWarnings(cmd.ErrOrStderr(), "archive", former.URL, a.Warnings)
		if former.URL == "" {
			return output.PrintOnSuccess(cmd, err, "the archive stays off")
		}
		return output.PrintOnSuccess(cmd, err, "the archive is off; its files stay in "+printer.Plain(former.URL))
	})
	cmd.Flags().BoolVar(&force, "force", false, "do not write pending data, for example if the bucket is gone")
	return cmd
}
