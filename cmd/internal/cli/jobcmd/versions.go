package jobcmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

func versionsCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:               "versions NAME",
		Short:             "List the last 20 versions of a job and their authors",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.Names(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		return output.Show(
			cmd,
			out,
			func(ctx context.Context) ([]api.Version, error) { return c.Versions(ctx, names[0]) },
			func(all []api.Version) printer.Table {
				t := printer.Table{Columns: []string{"VERSION", "WRITTEN", "BY", "CHANGED"}}
				for _, v := range all {
					if definitions.ShownKeys(cmd) == api.KeysOrrery && v.ChangedKeys != nil {
						v.Changed = v.ChangedKeys
					}
					t.Add(v.Version, v.Written, output.OrDash(v.By), output.OrDash(strings.Join(v.Changed, ",")))
				}
				return t
			},
		)
	})
	out.AddTo(cmd, true)
	return cmd
}

func diffCommand() *cobra.Command {
	cmd := connect.WithClient(&cobra.Command{
		Use:   "diff NAME [FROM [TO]]",
		Short: "Show what changed between two versions of a job",
		Long: "Show what changed between two versions of a job: the latest two, or FROM and TO. `job versions`\n" +
			"lists them.",
		Args:              command.CheckArgs(cobra.RangeArgs(1, 3)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		all, err := c.Versions(cmd.Context(), given[0])
		if err != nil {
			return err
		}
		from, to := all[min(1, len(all)-1)], all[0]
		if len(given) > 1 {
			from, err = versionOf(all, given[1])
		}
		if len(given) > 2 && err == nil {
			to, err = versionOf(all, given[2])
		}
		if err != nil {
			return err
		}
		keys := definitions.ShownKeys(cmd)
		changes, err := diffYAML(versionLabel(from), keys.Job(from.Job), versionLabel(to), keys.Job(to.Job))
		if err != nil {
			return err
		}
		_, err = cmd.OutOrStdout().Write(changes)
		return err
	})
	definitions.AddKeysFlag(cmd)
	return cmd
}

// diffYAML returns a unified diff between two definitions as YAML, or nothing if they are equal. from and to label the
// two sides.
func diffYAML(from string, before any, to string, after any) ([]byte, error) {
	var old, new bytes.Buffer
	if err := cmp.Or(output.WriteYAML(&old, before), output.WriteYAML(&new, after)); err != nil {
		return nil, err
	}
	_, changes, _ := bytes.Cut(diff.Diff(from, old.Bytes(), to, new.Bytes()), []byte("\n")) // drop the "diff" line
	return changes, nil
}

func versionLabel(v api.Version) string {
	text := fmt.Sprintf("version %d, %s", v.Version, printer.Time(v.Written))
	if v.By != "" {
		text += ", by " + v.By
	}
	return text
}

func restoreCommand() *cobra.Command {
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "restore NAME VERSION",
		Short: "Restore an earlier version of a job",
		Long: "Restore an earlier version of a job, as listed by `job versions`. This creates a new version, so\n" +
			"you can undo it in the same way.",
		Args:              command.CheckArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: complete.FirstName(lookup.JobNames),
	}, func(cmd *cobra.Command, c *client.Client, given []string) error {
		all, err := c.Versions(cmd.Context(), given[0])
		if err != nil {
			return err
		}
		v, err := versionOf(all, given[1])
		if err != nil {
			return err
		}
		v.Job.WorkingDays = cmp.Or(v.Job.WorkingDays, schedule.WorkingDates.String()) // left out, the current value would stay
		return definitions.Apply(cmd, c, out, api.Declaration{Jobs: []api.Job{v.Job}})
	})
	out.AddTo(cmd, false)
	return cmd
}

// versionOf returns the version with the given number.
func versionOf(all []api.Version, number string) (api.Version, error) {
	i := slices.IndexFunc(all, func(v api.Version) bool { return strconv.FormatUint(v.Version, 10) == number })
	if i < 0 {
		return api.Version{}, check.Errorf(check.NotFound, "job %q has no version %q: expected %s",
			all[0].Job.Name, number, describe.VersionRanges(all, func(v api.Version) uint64 { return v.Version }))
	}
	return all[i], nil
}
