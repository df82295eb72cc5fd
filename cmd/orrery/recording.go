//go:build !wasip1

package main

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
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

func recordingCommand() *cobra.Command {
	var s outputFlags
	cmd := withClient(&cobra.Command{
		Use:   "recording",
		Short: "Show or save recordings of the members' decisions",
		Long: "Show the start time and size of each member's recording of its decisions. `sim replay` replays a saved\n" +
			"recording.",
		Example: "  orrery recording\n  orrery recording save incident.recording",
		Args:    checkArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		return show(cmd, s, func(ctx context.Context) ([]api.Recording, error) {
			return recordings(ctx, c)
		}, recordingTable)
	})
	s.addFlags(cmd, false)
	cmd.AddCommand(recordingSaveCommand())
	return cmd
}

// recordings returns the recordings of all members that are alive.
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

// recordingMembers returns the members that can be asked for a recording.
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
	cmd := withClient(&cobra.Command{
		Use:   "save [FILE]",
		Short: "Save the members' recordings to a file, or to stdout with -",
		Long: "Save the members' recent inputs and decisions to one file for `sim replay`. Commands, URLs, headers,\n" +
			"output and secrets are masked: each letter becomes an x, each digit a 1. Job and member names are not.\n" +
			"FILE defaults to orrery-TIME.recording.",
		Args: checkArgs(cobra.MaximumNArgs(1)),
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
				return usagef("--member %s: expected a live member: %s; remote workers have no recording",
					name, strings.Join(alive, ", "))
			}
		}
		save := func(to io.Writer) error { return saveRecordings(cmd, c, members, plain, to) }
		if path == "-" {
			return save(cmd.OutOrStdout())
		}
		if err := writeAtomically(path, func(f *os.File) error { return save(f) }); err != nil {
			return err
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "%s: replay it with `sim replay %s`\n", path, path)
		return nil
	})
	cmd.Flags().StringSliceVar(&members, "member", nil, "save only this member's recording; repeatable")
	cmd.Flags().BoolVar(&plain, "plain", false, "do not mask anything")
	return cmd
}

// saveRecordings writes the recordings of all members, one after the other. It skips members
// without one, and fails if no member has one.
func saveRecordings(cmd *cobra.Command, c *client.Client, members []string, plain bool, to io.Writer) error {
	var errs []error
	for _, name := range members {
		counted := &countingWriter{to: to}
		err := c.SaveRecording(cmd.Context(), name, plain, counted)
		switch {
		case err != nil && counted.n > 0:
			return fmt.Errorf("%s: %w", name, err)
		case err != nil:
			errs = append(errs, err)
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: %v\n", name, err)
		default:
			fmt.Fprintf(cmd.ErrOrStderr(), "%s: %d bytes\n", name, counted.n)
		}
	}
	if len(errs) == len(members) {
		return errors.New("there is no recording to save")
	}
	return nil
}

// countingWriter counts the bytes written through it.
type countingWriter struct {
	to io.Writer
	n  int64
}

func (w *countingWriter) Write(b []byte) (int, error) {
	n, err := w.to.Write(b)
	w.n += int64(n)
	return n, err
}
