package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/filearg"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// RecordingCommand returns `orrery recording`. A recording holds the recent input of a member's actors, for `sim
// replay`.
func RecordingCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "recording",
		Short: "Show or save recordings of the members' decisions",
		Long: "Show the start time and size of each member's recording of its decisions. `sim replay` replays a saved\n" +
			"recording.",
		Example: "  orrery recording\n  orrery recording save incident.recording",
		Args:    command.CheckArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return output.Show(cmd, out, func(ctx context.Context) ([]api.Recording, error) {
			return recordings(ctx, c)
		}, recordingTable)
	})
	out.AddTo(cmd, false)
	cmd.AddCommand(recordingSaveCommand())
	return cmd
}

// recordings fetches the start time and the size of each live member's recording.
func recordings(ctx context.Context, c *client.Client) (all []api.Recording, err error) {
	members, err := recordingMembers(ctx, c)
	for _, name := range members {
		info, askErr := c.Recording(ctx, name)
		if askErr != nil {
			return nil, askErr
		}
		all = append(all, info)
	}
	return all, err
}

// recordingMembers returns the names of the live members, without remote workers, which have no recording.
func recordingMembers(ctx context.Context, c *client.Client) (names []string, err error) {
	members, err := c.Members(ctx)
	for _, m := range members {
		if m.Status == api.MemberAlive && m.Remote == nil {
			names = append(names, m.Name)
		}
	}
	return names, err
}

func recordingTable(all []api.Recording) printer.Table {
	t := printer.Table{Columns: []string{"MEMBER", "SINCE", "BYTES", "LIMIT"}}
	for _, r := range all {
		if r.Limit == 0 {
			t.Add(r.Member, "-", "-", "off")
			continue
		}
		t.Add(r.Member, r.Since, r.Bytes, r.Limit)
	}
	return t
}

func recordingSaveCommand() *cobra.Command {
	var members []string
	var plain bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "save [FILE]",
		Short: "Save the members' recordings to a file, or to stdout with -",
		Long: "Save the members' recent inputs and decisions to one file for `sim replay`. Commands, URLs, headers,\n" +
			"output and secrets are masked: each letter becomes an x, each digit a 1. Job and member names are not\n" +
			"masked. FILE defaults to orrery-TIME.recording.",
		Args: command.CheckArgs(cobra.MaximumNArgs(1)),
	}, func(cmd *cobra.Command, c *client.Client, files []string) error {
		path := "orrery-" + time.Now().UTC().Format("20060102-150405") + ".recording"
		if len(files) > 0 {
			path = files[0]
		}
		alive, err := recordingMembers(cmd.Context(), c)
		if err != nil {
			return err
		}
		if len(members) == 0 {
			members = alive
		}
		for _, name := range members {
			if !slices.Contains(alive, name) {
				return exit.Usagef("--member %s: expected a live member: %s; remote workers have no recording",
					name, strings.Join(alive, ", "))
			}
		}
		save := func(to io.Writer) error { return saveRecordings(cmd, c, members, plain, to) }
		if path == "-" {
			return save(cmd.OutOrStdout())
		}
		if err := filearg.WriteAtomically(path, func(f *os.File) error { return save(f) }); err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: replay it with `sim replay %s`\n", path, path)
		return nil
	})
	cmd.Flags().StringSliceVar(&members, "member", nil, "save only this member's recording; repeatable")
	cmd.Flags().BoolVar(&plain, "plain", false, "do not mask anything")
	return cmd
}

// saveRecordings writes the recordings of the given members, one after the other. It skips a member whose request fails
// before the first byte. It fails if all members are skipped, or if a recording breaks off.
func saveRecordings(cmd *cobra.Command, c *client.Client, members []string, plain bool, to io.Writer) error {
	var errs []error
	for _, name := range members {
		counted := &filearg.CountingWriter{To: to}
		err := c.SaveRecording(cmd.Context(), name, plain, counted)
		switch {
		case err != nil && counted.Bytes > 0:
			return fmt.Errorf("%s: %w", name, err)
		case err != nil:
			errs = append(errs, err)
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: %v\n", name, err)
		default:
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: %d bytes\n", name, counted.Bytes)
		}
	}
	if len(errs) == len(members) {
		return errors.New("there is no recording to save")
	}
	return nil
}
