//go:build !wasip1

package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
)

// localOnly lists the flags of rehearse that a member does not support.
var localOnly = strings.Fields(
	"agree backfill check crontab file late members move output recording scope score seeds snapshot suggest takes",
)

// runRemote has a member rehearse the day. This needs only the scope read, whereas the snapshot for a local rehearsal
// needs admin.
func (r *rehearseFlags) runRemote(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if slices.Contains(localOnly, f.Name) {
			err = usagef("--%s cannot be combined with --remote", f.Name)
		}
	})
	if err != nil {
		return err
	}
	c, err := r.source.to.dial()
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
	zone, err := orrery.LoadZone(q.Timezone)
	if err != nil {
		return usagef("--timezone: %w", err)
	}
	q.From, err = startOf(cmd, r.day, r.start, time.Now().In(zone))
	if err != nil {
		return err
	}
	q.To = q.From.Add(r.length)
	with := applyFlags{files: r.changes.with}
	if len(with.files) > 0 {
		q.With = new(api.Declaration)
		*q.With, err = with.read(cmd)
		if err != nil {
			return err
		}
	}
	day, err := c.Rehearse(cmd.Context(), q)
	if err != nil {
		return with.all.withPositions(err)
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

// failIfWorse returns an error if planned changes cause more trouble than they remove.
func (r *rehearseFlags) failIfWorse(both comparison) error {
	if !r.changes.planned() || !both.worse() {
		return nil
	}
	return exitError{
		exitFailed,
		fmt.Errorf("%d runs are late, missed, skipped or overdue with the change, %d without",
			both.After.Trouble(), both.Before.Trouble()),
	}
}
