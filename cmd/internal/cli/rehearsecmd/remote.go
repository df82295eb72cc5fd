package rehearsecmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// localOnly lists the flags that cannot be combined with --remote, because a member's rehearsal does not support them.
var localOnly = strings.Fields(
	"agree backfill check crontab file late members move output recording scope score seeds snapshot suggest takes",
)

// runRemote asks a member to rehearse the day, and prints the result. This needs only the role read, whereas a local
// rehearsal downloads a snapshot, which needs the role admin.
func (r *rehearseFlags) runRemote(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if slices.Contains(localOnly, f.Name) {
			err = exit.Usagef("--%s cannot be combined with --remote", f.Name)
		}
	})
	if err != nil {
		return err
	}
	c, err := r.source.to.Dial(cmd)
	if err != nil {
		return err
	}
	settings, err := c.ClusterConfig(cmd.Context())
	if err != nil {
		return err
	}
	q := client.RehearsalQuery{
		Timezone: cmp.Or(r.source.timezone, settings.Zone, "UTC"),
		Without:  r.changes.without,
		Faults:   r.changes.faults,
	}
	zone, err := schedule.LoadZone(q.Timezone)
	if err != nil {
		return exit.Usagef("--timezone: %w", err)
	}
	q.From, err = startOf(cmd, r.day, r.start, time.Now().In(zone))
	if err != nil {
		return err
	}
	q.To = q.From.Add(r.length)
	with := definitions.Flags{Files: r.changes.with}
	if len(with.Files) > 0 {
		q.With = new(api.Declaration)
		*q.With, err = with.Read(cmd)
		if err != nil {
			return err
		}
	}
	day, err := c.Rehearse(cmd.Context(), q)
	if err != nil {
		return with.Set.WithPositions(err)
	}
	both := comparison{After: rehearse.AnswerOf(day, zone)}
	if day.Before == nil {
		return writeAnswer(cmd.OutOrStdout(), both.After)
	}
	both.Before = rehearse.AnswerOf(api.Rehearsal{RehearsedDay: *day.Before}, zone)
	if err := writeCompared(cmd.OutOrStdout(), both); err != nil {
		return err
	}
	return r.failIfWorse(both)
}

// failIfWorse returns an error if more runs are late, missed, skipped or overdue with the changes than without them.
// Faults alone never cause this error.
func (r *rehearseFlags) failIfWorse(both comparison) error {
	if !r.changes.planned() || !both.worse() {
		return nil
	}
	return exit.With(
		exit.Failed,
		fmt.Errorf("%d executions are late, missed, skipped or overdue with the change, and %d without it",
			both.After.Trouble(), both.Before.Trouble()),
	)
}
