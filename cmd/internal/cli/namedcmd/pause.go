package namedcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/complete"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/describe"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/internal/check"
)

// PauseCommand returns `orrery pause`. Alone it pauses the whole cluster, and its subcommands manage named pauses.
func PauseCommand() *cobra.Command {
	var writes, status, yes bool
	var out output.Flags
	cmd := connect.WithClient(&cobra.Command{
		Use:   "pause",
		Short: "Pause scheduling, or plan maintenance windows",
		Long: "Pause scheduling in the whole cluster until `orrery resume`. Running executions finish, and jobs can\n" +
			"still be run manually. Each job's misfire policy decides what happens to the due times it missed.\n" +
			"On a terminal, you are asked to confirm.\n\n" +
			"For a pause that ends by itself, repeats, or covers only some jobs or members, use `pause set`.\n\n" +
			"With --writes, scheduling continues, but jobs cannot be created or changed. They can still be deleted,\n" +
			"enabled, disabled and run manually.",
		Example: "  orrery pause\n  orrery pause --status",
		Args: command.NoArgs(
			"this pauses all jobs; to pause one, use orrery job disable %s; for named pauses, see orrery pause --help",
		),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		switch {
		case status:
			defer printActivePauses(cmd, c)
			return output.Show(cmd, out, c.Pauses, pausedTable)
		case writes:
			return output.PrintOnSuccess(cmd,
				c.PauseWrites(cmd.Context(), true),
				"creating and changing jobs is paused: run orrery resume --writes to continue",
			)
		}
		const question = "This stops all jobs of all teams until orrery resume; orrery pause set pauses only some.\n" +
			"Pause the whole cluster?"
		if err := prompt.Confirm(cmd, yes, question); err != nil {
			return err
		}
		return output.PrintOnSuccess(cmd,
			c.PauseSchedule(cmd.Context(), true),
			"the schedule is paused: run orrery resume to continue",
		)
	})
	cmd.Flags().BoolVar(&writes, "writes", false, "pause changes to jobs instead of the schedule")
	cmd.Flags().BoolVar(&status, "status", false, "show what is paused, and change nothing")
	prompt.AddYesFlag(cmd, &yes)
	out.AddTo(cmd, false)
	cmd.AddCommand(append(pauseKind.commands(), pauseSetCommand())...)
	return cmd
}

func pausedTable(p client.Pauses) printer.Table {
	// Avoid the word "active": in `pause list` it means that a pause is in force.
	word := map[bool]string{true: "paused", false: "not paused"}
	t := printer.Table{Columns: []string{"SCHEDULE", "JOB WRITES"}}
	t.Add(word[p.Schedule], word[p.Writes])
	return t
}

func pauseTable(all []api.NamedView) printer.Table {
	t := printer.Table{
		Columns:  []string{"NAME", "STATE", "FROM", "UNTIL", "BY", "SUMMARY"},
		Optional: []string{"BY", "FROM"},
	}
	for _, v := range all {
		state, w := "ended", api.Window{}
		if v.Window != nil {
			state, w = map[bool]string{true: "active", false: "planned"}[v.Window.Active], *v.Window
		}
		t.Add(v.Name, state, w.From, w.Until, output.OrDash(v.By), v.Text)
	}
	return t
}

// printActivePauses prints the named pauses that are in force. This is only a hint, so it ignores errors.
func printActivePauses(cmd *cobra.Command, c *client.Client) {
	all, _ := c.ListNamed(cmd.Context(), api.KindPause)
	for _, v := range all {
		if v.Window != nil && v.Window.Active {
			describe.PrintPause(cmd.ErrOrStderr(), v.Window)
		}
	}
}

func pauseSetCommand() *cobra.Command {
	var out output.Flags
	var p api.Named
	var from, until string
	var dryRun bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "set NAME",
		Short: "Create or replace a named pause",
		Long: "Create or replace a named pause, and show which due times it holds back. It covers all jobs, unless\n" +
			"--jobs, --scope or --members narrows it. `job apply` accepts the same keys in a file.",
		Example: "  orrery pause set deploy --for 30m --jobs 'shop-*'\n" +
			"  orrery pause set freeze --from 2027-12-24T00:00 --until 2028-01-03T06:00 --scope shop --missed skip\n" +
			"  orrery pause set patching --schedule '0 1 * * SUN' --for 4h --members role=db",
		Args:              command.CheckArgs(cobra.ExactArgs(1)),
		ValidArgsFunction: complete.FirstName(pauseKind.names),
	}, func(cmd *cobra.Command, c *client.Client, names []string) (err error) {
		p.Pause = names[0]
		times := timeflag.InScheduleZone(cmd, c, p.Schedule, p.Timezone)
		p.From, err = times.Parse("from", from)
		if err != nil {
			return err
		}
		p.Until, err = times.Parse("until", until)
		if err != nil {
			return err
		}
		if p.Schedule == "" && p.From.IsZero() {
			beginNow(cmd.Context(), c, &p)
		}
		if cmd.Flags().Changed("jobs") && len(p.Jobs) == 0 && p.Members == nil {
			output.PrintWarnings(cmd.ErrOrStderr(), api.KindPause, p.Pause, []string{
				"--jobs is empty, so the pause covers all jobs",
			})
		}
		return putNamed(cmd, c, out, p, dryRun)
	})
	out.AddTo(cmd, false)
	f := cmd.Flags()
	inZone := timeflag.ZoneHelp("the zone of --timezone")
	f.StringVar(&from, "from", "", "start of the pause"+inZone+" (default: now; an active pause keeps its start)")
	f.StringVar(&until, "until", "", "end of the pause"+inZone)
	f.Var((*timeflag.Duration)(&p.For), "for", "length of the pause, such as 30m or 2d")
	f.Lookup("for").DefValue = ""
	f.StringVar(&p.Schedule, "schedule", "", "repeat the pause at the due times of this schedule; needs --for")
	f.StringVar(&p.Timezone, "timezone", "", "time zone of --schedule, --from and --until (default: the cluster's)")
	f.StringSliceVar((*[]string)(&p.Jobs), "jobs", nil, "pause only these jobs: names or patterns, comma-separated")
	f.StringVar(&p.Scope, "scope", "", "pause only the jobs of this scope")
	f.StringToStringVar(
		&p.Members,
		"members",
		nil,
		"instead of pausing jobs, start nothing on the members with this tag=value; repeatable",
	)
	f.StringVar(&p.Description, "description", "", "the reason for the pause")
	f.StringVar(
		&p.Holds,
		"holds",
		"",
		"what to hold back: due (due times and bookings; chains continue), or all, which adds waiting executions (default: all)",
	)
	command.CompleteFlag(cmd, "holds", "all", "due")
	f.BoolVar(&dryRun, "dry-run", false, "show what the pause would hold back, and change nothing")
	missedFlag(cmd, &p.Missed, "each job's misfire policy")
	_ = cmd.RegisterFlagCompletionFunc("jobs", complete.List(complete.Names(lookup.JobNames)))
	return cmd
}

// beginNow sets the start of a one-off pause p to now. If p replaces a pause that is in force, p takes over the earlier
// start instead, so that the due times held so far stay held; --for still counts from now. A pause of jobs then also
// inherits the key holds, unless it sets that key.
func beginNow(ctx context.Context, c *client.Client, p *api.Named) {
	now := time.Now().UTC().Truncate(time.Second)
	p.From.Time = now
	if former, err := c.Named(ctx, api.KindPause, p.Pause); err == nil && former.Window != nil && former.Window.Active {
		if p.For > 0 && p.Until.IsZero() {
			p.Until.Time = now.Add(time.Duration(p.For))
			p.For = 0
		}
		p.From.Time = former.Window.From.UTC()
		if p.Members == nil {
			p.Holds = cmp.Or(p.Holds, former.Definition.Holds)
		}
	}
}

var missedChoices = []string{"skip", "once", "all"}

func missedFlag(cmd *cobra.Command, missed *string, byDefault string) {
	cmd.Flags().StringVar(
		missed,
		"missed",
		"",
		"which missed due times run afterwards: skip (none), once (the latest) or all (default: "+byDefault+")",
	)
	command.CompleteFlag(cmd, "missed", missedChoices...)
}

// ResumeCommand returns `orrery resume`, which ends a named pause or the pause of the whole cluster.
func ResumeCommand() *cobra.Command {
	var out output.Flags
	var missed string
	var writes, dryRun, yes bool
	cmd := connect.WithClient(&cobra.Command{
		Use:   "resume [NAME]",
		Short: "End a pause, and choose what happens to the missed due times",
		Long: "End the pause NAME or, without NAME, the cluster-wide `orrery pause`. A repeating pause starts again at\n" +
			"its next time. resume lists the missed due times and, on a terminal, asks which of them to run.",
		Example:           "  orrery resume\n  orrery resume deploy --dry-run\n  orrery resume deploy --missed skip",
		Args:              command.CheckArgs(cobra.MaximumNArgs(1)),
		ValidArgsFunction: complete.FirstName(pauseKind.names),
	}, func(cmd *cobra.Command, c *client.Client, names []string) error {
		ctx, name := cmd.Context(), strings.Join(names, "")
		plain := name == "" && missed == "" && !dryRun
		switch {
		case missed != "" && !slices.Contains(missedChoices, missed):
			return exit.Usagef("--missed %q: expected skip, once or all", missed)
		case writes && !plain:
			return exit.Usagef("--writes cannot be combined with NAME, --missed or --dry-run")
		case writes:
			return output.PrintOnSuccess(cmd, c.PauseWrites(ctx, false), "jobs can be created and changed again")
		}
		held, err := c.Held(ctx, name, missed)
		switch {
		case name != "" && check.CodeOf(err) == check.NotFound:
			return fmt.Errorf("%w; to resume a disabled job, use orrery job enable %s", err, name)
		case err != nil && !plain:
			// Only a plain `orrery resume` continues without the list of missed due times.
			return err
		case len(held.Jobs) > 0 && held.Jobs[0].First.After(time.Now()):
			// The pause has not begun, so nothing was missed.
			held = api.Held{Jobs: []api.HeldJob{}}
		}
		fetch := func(context.Context) (api.Held, error) { return held, nil }
		if err := output.Show(cmd, out, fetch, describe.HeldTable); err != nil {
			return err
		}
		describe.PrintHeldSummary(cmd.ErrOrStderr(), held)
		if dryRun {
			return nil
		}
		if held.Due > 0 && missed == "" && !yes && printer.Terminal(cmd.InOrStdin()) != nil {
			if missed, err = askMissed(cmd); err != nil {
				return err
			}
		}
		return resume(cmd, c, name, missed)
	})
	out.AddTo(cmd, false)
	missedFlag(cmd, &missed, "the pause's setting, or else the job's")
	prompt.AddYesFlag(cmd, &yes)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what was missed, and change nothing")
	cmd.Flags().BoolVar(&writes, "writes", false, "allow changes to jobs again")
	return cmd
}

// askMissed asks which of the missed due times should run, and returns the answer as a value for --missed. It returns
// "" if the user accepts the policies that the table has shown.
func askMissed(cmd *cobra.Command) (string, error) {
	answer := prompt.Ask(
		cmd, "Resume? y: as listed; skip: run none; once: run each job once; all: run all [y/skip/once/all/N]",
	)
	switch answer {
	case "y", "yes":
		return "", nil
	case "skip", "once", "all":
		return answer, nil
	}
	return "", prompt.ErrAborted
}

// resume ends a pause, and prints what is still paused.
func resume(cmd *cobra.Command, c *client.Client, name, missed string) error {
	done := "the schedule is active again"
	if name != "" {
		done = "pause " + name + " has ended"
	}
	if err := output.PrintOnSuccess(cmd, c.Resume(cmd.Context(), name, missed), done); err != nil {
		return err
	}
	still, _ := c.Pauses(cmd.Context()) // an error does not matter, since the pause has ended
	if still.Schedule && name != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "the schedule is still paused: run orrery resume")
	}
	if still.Writes {
		fmt.Fprintln(cmd.ErrOrStderr(), "creating and changing jobs is still paused: run orrery resume --writes")
	}
	printActivePauses(cmd, c)
	return nil
}
