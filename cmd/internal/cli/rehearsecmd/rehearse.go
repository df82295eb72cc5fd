package rehearsecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/command"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/connect"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/lookup"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/timeflag"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// rehearseFlags holds the flags of `orrery rehearse`, which simulates a day of the cluster's jobs.
type rehearseFlags struct {
	scope   string
	source  sourceFlags
	changes changeFlags
	day     string
	start   string
	length  time.Duration
	late    time.Duration
	seeds   int
	agree   float64 // the percentage of runs that must match the forecast

	remote     bool
	suggesting bool
	moves      []string
}

// Command returns `orrery rehearse`.
func Command() *cobra.Command {
	var format string
	var r rehearseFlags
	cmd := &cobra.Command{
		Use:   "rehearse",
		Short: "Simulate a day, and show which executions will be late, missed or skipped",
		Long: "Simulate a day with the production scheduler, and show when members will be full and which executions\n" +
			"will be late, missed or skipped. Jobs come from the cluster, a snapshot or files; nothing is run or\n" +
			"changed. Durations come from each job's past executions, or from --takes.\n\n" +
			"--with, --without and --backfill compare a changed day with the current plan; the exit code is 1 if more\n" +
			"executions are late, missed or skipped, or miss their finish_by. Ctrl-C stops and shows the partial\n" +
			"result.",
		Example: "  orrery rehearse --day tomorrow --from 22:00 --for 8h\n" +
			"  orrery rehearse --crontab /etc/crontab --takes 10s --takes 'backup*=40m'\n" +
			"  orrery rehearse --with changed.yml --without app4 --fault '02:10 power-loss leader for 30m'\n" +
			"  orrery rehearse --suggest --move 'backup*=2h' > better.yml",
		Args: command.NoArgs("did you mean -f %s?"),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !slices.Contains(rehearseFormats, format) {
			return exit.Usagef("--output %q: expected %s", format, strings.Join(rehearseFormats, ", "))
		}
		return r.run(cmd, format)
	}
	r.addFlags(cmd)
	cmd.Flags().StringVarP(&format, "output", "o", "table", "output format: table, json, yaml, svg or html")
	command.CompleteFlag(cmd, "output", rehearseFormats...)
	return cmd
}

func (r *rehearseFlags) addFlags(cmd *cobra.Command) {
	r.length = 24 * time.Hour
	r.source.addFlags(cmd)
	r.changes.addFlags(cmd)
	f := cmd.Flags()
	f.BoolVar(
		&r.remote, "remote", false, "run the simulation on the member, for at most 7d; needs only the role read",
	)
	f.StringVar(&r.scope, "scope", "", "report only the jobs of this scope; the others still take slots and resources")
	f.BoolVar(&r.suggesting, "suggest", false, "print definitions with better start times for jobs that may be moved")
	f.StringArrayVar(&r.moves, "move", nil, "with --suggest: how much later jobs may start, such as 'backup-*=1h'; repeatable (default: orrery/move in their labels)")
	f.BoolVar(&r.source.check, "check", false, "rehearse a past day, and list the executions that differed from the forecast")
	f.BoolVar(&r.source.score, "score", false, "rehearse a past day, and report the forecast's accuracy")
	f.Float64Var(&r.agree, "agree", 0, "with --check or --score: exit with 1 if less than this `percentage` of the executions matched the forecast to within --late")
	f.StringVar(&r.day, "day", "tomorrow", "day to rehearse: yesterday, today, tomorrow or a date such as 2027-03-28; --check and --score default to yesterday")
	f.StringVar(&r.start, "from", "00:00", "start time on that day, in the zone of --timezone")
	f.Var((*timeflag.Duration)(&r.length), "for", "length of the rehearsal, such as 8h or 7d; at most 366d")
	f.DurationVar(&r.late, "late", time.Minute, "delay after which an execution counts as late")
	f.IntVar(&r.seeds, "seeds", 1, "number of rehearsals with different random durations; the median is shown")
}

var rehearseFormats = []string{"table", "json", "yaml", "svg", "html"}

func (r *rehearseFlags) run(cmd *cobra.Command, format string) error {
	if r.remote {
		return connect.WithHint(r.runRemote(cmd))
	}
	if r.source.past() && !cmd.Flags().Changed("day") {
		r.day = "yesterday"
	}
	switch {
	case r.source.check && r.source.score:
		return exit.Usagef("--check and --score cannot be combined")
	case r.source.past() && (r.changes.any() || r.suggesting):
		return exit.Usagef("%s cannot be combined with changes, because the day has passed", r.source.pastFlag())
	case r.source.recording != "" && !r.source.past():
		return exit.Usagef("--recording needs --check or --score")
	case cmd.Flags().Changed("agree") && !r.source.past():
		return exit.Usagef("--agree needs --check or --score")
	case r.agree < 0 || r.agree > 100:
		return exit.Usagef("--agree %g: expected 0 to 100 percent", r.agree)
	case r.scope != "" && (r.source.past() || r.suggesting):
		return exit.Usagef("--scope cannot be combined with --check, --score or --suggest")
	case len(r.moves) > 0 && !r.suggesting:
		return exit.Usagef("--move needs --suggest")
	case r.suggesting && r.changes.any():
		return exit.Usagef("--suggest cannot be combined with other changes")
	}
	day, err := r.read(cmd)
	if err != nil {
		return connect.WithHint(err)
	}
	out := cmd.OutOrStdout()
	switch {
	case r.source.past():
		return r.compareWithPast(cmd, format, day)
	case r.suggesting:
		return r.suggest(cmd, day)
	case r.changes.any():
		return r.showCompared(cmd, format, day)
	}
	answer, err := rehearseDay(cmd.Context(), cmd.ErrOrStderr(), day, r.seeds)
	if err == nil && cmd.Context().Err() != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "stopped early: showing the day until %s\n", answer.Clock(answer.To))
	}
	switch {
	case err != nil:
		return err
	case format == "table":
		return writeAnswer(out, answer)
	case format == "svg" || format == "html":
		return writePicture(out, format, answer)
	}
	return output.Write(out, format, answer, nil)
}

func writePicture(w io.Writer, format string, a *rehearse.Answer) error {
	text := a.HTML()
	if format == "svg" {
		text = a.SVG()
	}
	_, err := io.WriteString(w, text)
	return err
}

// showCompared simulates the day with and without the changes that flags such as --with request, and shows both
// results. If --fault is combined with other changes, the faults apply to both days, so that the comparison shows only
// the effect of those other changes.
func (r *rehearseFlags) showCompared(cmd *cobra.Command, format string, day rehearse.Rehearsal) error {
	changed, err := r.changes.apply(day, cmd)
	if err != nil {
		return err
	}
	if err := assumeDurations(changed.Jobs, r.source.takes); err != nil {
		return err
	}
	changed.Faults, err = changed.ReadFaults(r.changes.faults)
	if err != nil {
		return exit.Usagef("--fault %w", err)
	}
	if r.changes.planned() {
		day.Faults = changed.Faults
	}
	both, err := r.compare(cmd, day, changed)
	if err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	switch format {
	case "table":
		err = writeCompared(out, both)
	case "svg", "html":
		err = writePicture(out, format, both.After)
	default:
		err = output.Write(out, format, both, nil)
	}
	return cmp.Or(err, r.failIfWorse(both))
}

// maxSeeds limits --seeds, the number of simulations of one day. Nobody would wait for that many simulations.
const maxSeeds = 1000

// maxRehearsed limits --for to a year, which includes every holiday once. The report then takes 8 MB for each group of
// members.
const maxRehearsed = 366 * 24 * time.Hour

// read validates the flags, and returns the rehearsal that they describe, with its jobs, members and period. Changes
// such as --with are not yet applied.
func (r *rehearseFlags) read(cmd *cobra.Command) (day rehearse.Rehearsal, err error) {
	switch {
	case r.seeds < 1 || r.seeds > maxSeeds:
		return day, exit.Usagef("--seeds %d: expected 1 to %d", r.seeds, maxSeeds)
	case r.length < time.Minute || r.length > maxRehearsed:
		return day, exit.Usagef("--for %s: expected 1m to 366d", api.FormatDays(r.length))
	case r.late < time.Second:
		return day, exit.Usagef("--late %s: expected at least 1s", r.late)
	}
	if day, err = r.source.read(cmd); err != nil {
		return day, err
	}
	if err := assumeDurations(day.Jobs, r.source.takes); err != nil && !r.changes.any() && !r.source.past() {
		// A pattern in --takes that matches no job is an error only once the list of jobs is complete. Flags such as
		// --with and --check can still add jobs, so their code checks --takes again later.
		return day, err
	}
	if err := reportOnly(r.scope, day.Jobs); err != nil {
		return day, err
	}
	if r.suggesting {
		if err := setMoves(day.Jobs, r.moves); err != nil {
			return day, err
		}
	}
	zone, err := schedule.LoadZone(r.source.zone(day))
	if err != nil {
		return day, exit.Usagef("--timezone: %w", err)
	}
	day.Late = r.late
	day.From, err = startOf(cmd, r.day, r.start, time.Now().In(zone))
	if err != nil {
		return day, err
	}
	day.To = day.From.Add(r.length)
	if now := time.Now().In(zone).Truncate(time.Minute); r.source.past() && day.To.After(now) {
		day.To = now
	}
	if !day.To.After(day.From) {
		return day, exit.Usagef("%s: %s has not passed yet", r.source.pastFlag(), day.From.Format("2006-01-02 15:04"))
	}
	return day, nil
}

// reportOnly limits the report to the jobs in the given scope. The other jobs are marked as background load, and still
// take slots and resources. If the scope is "", all jobs are reported.
func reportOnly(scope string, jobs []rehearse.Job) error {
	if scope == "" {
		return nil
	}
	scopes := output.FormatEach(jobs, func(j rehearse.Job) string { return j.Scope() })
	if !slices.Contains(scopes, scope) {
		return check.Errorf(check.NotFound, "no job has the scope %q%s", scope, lookup.DidYouMean(scope, scopes))
	}
	for i := range jobs {
		jobs[i].Load = scopes[i] != scope
	}
	return nil
}

// startOf returns the start of the simulated period from the values of --day and --from, in the zone now.Location().
func startOf(cmd *cobra.Command, day, clock string, now time.Time) (time.Time, error) {
	date := now
	switch strings.ToLower(day) {
	case "yesterday":
		date = now.AddDate(0, 0, -1)
	case "today":
	case "tomorrow":
		date = now.AddDate(0, 0, 1)
	default:
		var err error
		if date, err = time.Parse(time.DateOnly, day); err != nil {
			return date, exit.Usagef("--day %q: expected yesterday, today, tomorrow or a date such as 2027-03-28", day)
		}
	}
	at, err := time.Parse("15:04", clock)
	if err != nil {
		return date, exit.Usagef("--from %q: expected a time of day such as 22:00", clock)
	}
	in := func(zone *time.Location) time.Time {
		return time.Date(date.Year(), date.Month(), date.Day(), at.Hour(), at.Minute(), 0, 0, zone)
	}
	if cmd.Flags().Changed("from") && !cmd.Flags().Changed("timezone") {
		timeflag.NoteZone(cmd, "from", clock, now.Location().String(), "set --timezone")
	}
	timeflag.WarnOfDST(cmd, "from", in(time.UTC), in(now.Location()))
	return in(now.Location()), nil
}

// rehearseDay runs the rehearsal, and shows its progress on a terminal.
func rehearseDay(
	ctx context.Context, stderr io.Writer, day rehearse.Rehearsal, seeds int,
) (answer *rehearse.Answer, err error) {
	err = withProgress(ctx, stderr, func(progress func(part float64) bool) (err error) {
		answer, err = day.RunAll(seeds, progress)
		return err
	})
	return answer, err
}

// withProgress calls the given function, and passes it a callback that shows the progress on a terminal. The callback
// takes the finished fraction from 0 to 1, and returns false once ctx has ended, which stops the rehearsal.
func withProgress(ctx context.Context, stderr io.Writer, run func(progress func(part float64) bool) error) error {
	// Collect garbage less often during a rehearsal. Nearly all of its memory is short-lived, and a collection after
	// every few megabytes would take a third of the time.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(400 << 20))
	progress := printer.NewProgress(stderr, 0)
	defer progress.Hide()
	return run(func(part float64) bool {
		progress.Printf("rehearsing: %3.0f %%", 100*part)
		return ctx.Err() == nil
	})
}

// rehearseWholeDay is like rehearseDay, but fails if interrupted.
func rehearseWholeDay(
	ctx context.Context, stderr io.Writer, day rehearse.Rehearsal, seeds int,
) (*rehearse.Answer, error) {
	answer, err := rehearseDay(ctx, stderr, day, seeds)
	return answer, failIfInterrupted(ctx, err)
}

// failIfInterrupted returns err, or a new error if err is nil but ctx has ended. An interrupted rehearsal covers only
// part of the day, so it would look better in a comparison than it is.
func failIfInterrupted(ctx context.Context, err error) error {
	if err == nil && ctx.Err() != nil {
		return errors.New("stopped: a partial day cannot be compared")
	}
	return err
}
