package rehearsecmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
)

// changeFlags holds the flags that change the rehearsed day, which is then compared with the unchanged day.
type changeFlags struct {
	with      []string
	without   []string
	faults    []string
	backfills []string
}

func (c *changeFlags) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&c.with, "with", nil, "file or folder of changed or new jobs, calendars, pauses and resources: compare the day with and without them; repeatable")
	f.StringSliceVar(&c.without, "without", nil, "member to remove: compare the day with and without it; repeatable")
	f.StringArrayVar(&c.faults, "fault", nil, "fault to inject, such as '02:10 power-loss db1 for 30m' (leader names the current leader); also partition, pause, crash, leave, join, slow-runs and rolling-restart; repeatable")
	f.StringArrayVar(&c.backfills, "backfill", nil, "backfill to start when the day begins, such as 'import,report 2027-03-01..2027-03-14 parallel 4 latest-first': compare the day with and without it; repeatable")
	_ = cmd.MarkFlagFilename("with", "yml", "yaml", "json")
}

// planned reports whether there are changes other than faults.
func (c *changeFlags) planned() bool { return len(c.with)+len(c.without)+len(c.backfills) > 0 }

func (c *changeFlags) any() bool { return c.planned() || len(c.faults) > 0 }

// apply returns the day with the changes.
func (c *changeFlags) apply(day rehearse.Rehearsal, cmd *cobra.Command) (_ rehearse.Rehearsal, err error) {
	if len(c.with) > 0 {
		if day, err = withFiles(day, cmd, c.with); err != nil {
			return day, err
		}
	}
	for _, text := range c.backfills {
		backfill, err := rehearse.ParseBackfill(text)
		if err != nil {
			return day, exit.Usagef("--backfill %w", err)
		}
		day.Backfills = append(day.Backfills, backfill)
	}
	for _, member := range c.without {
		if day, err = day.Without(member); err != nil {
			return day, exit.Usagef("--without: %w", err)
		}
	}
	return day, nil
}

// comparison holds the results of rehearsing the same day without and with the changes.
type comparison struct {
	Before *rehearse.Answer `json:"before"`
	After  *rehearse.Answer `json:"after"`
}

func (c comparison) worse() bool { return c.After.Trouble() > c.Before.Trouble() }

// writeCompared writes the summaries of both days, and the details of the changed one.
func writeCompared(w io.Writer, c comparison) error {
	fmt.Fprintf(w, "before: %s\nafter:  ", printer.Plain(c.Before.Sentence))
	return writeAnswer(w, c.After)
}

// setMoves sets how much later --suggest may start each job. A value of --move, such as "backup-*=1h", overrides the
// job's label orrery/move.
func setMoves(jobs []rehearse.Job, given []string) error {
	for i := range jobs {
		if err := jobs[i].ReadLater(); err != nil {
			return exit.Usagef("%w", err)
		}
	}
	return eachMatch(jobs, "--move", "'backup-*=1h'", given, func(j *rehearse.Job, from, _ time.Duration) {
		j.Later = from
	})
}

// suggest prints definitions with better start times, if it finds any.
func (r *rehearseFlags) suggest(cmd *cobra.Command, day rehearse.Rehearsal) error {
	if !slices.ContainsFunc(day.Jobs, func(j rehearse.Job) bool { return j.Later > 0 }) {
		return exit.Usagef(
			"--suggest: no job may be moved: expected --move 'backup-*=1h', or the label %s: 1h on the jobs",
			rehearse.MoveKey,
		)
	}
	schedules, err := day.Suggest()
	if err != nil {
		return err
	}
	var moved []api.Job
	for _, job := range day.Jobs {
		if schedule := schedules[job.Name]; schedule != "" {
			job.Schedule = schedule
			moved = append(moved, api.FromDomain(job.Job))
		}
	}
	stderr := cmd.ErrOrStderr()
	better, err := rehearse.Helps(day.Trials(schedules), func(trial rehearse.Trial) (before, after int, err error) {
		both, err := r.compare(cmd, trial.Before, trial.After)
		if err != nil {
			return 0, 0, err
		}
		before, after = both.Before.Trouble(), both.After.Trouble()
		fmt.Fprintf(stderr, "%s: %s executions are late, missed or skipped with the current times, "+
			"and %s with the suggestion\n",
			trial.Name, rehearse.Count(before), rehearse.Count(after))
		return before, after, nil
	})
	if err != nil {
		return err
	}
	if !better {
		fmt.Fprintln(stderr, "found no better times: allow more jobs to move, or to move further")
		return exit.Silently(exit.Failed)
	}
	fmt.Fprintf(stderr, "jobs that start later: %d; orrery job plan shows what would change\n", len(moved))
	return definitions.Export(cmd.OutOrStdout(), "yaml", definitions.ShownKeys(cmd), moved)
}

func (r *rehearseFlags) compare(cmd *cobra.Command, before, after rehearse.Rehearsal) (both comparison, err error) {
	both.Before, err = rehearseWholeDay(cmd.Context(), cmd.ErrOrStderr(), before, r.seeds)
	if err == nil {
		both.After, err = rehearseWholeDay(cmd.Context(), cmd.ErrOrStderr(), after, r.seeds)
	}
	return both, err
}

// compareWithPast rehearses a day that has passed, and shows how it differs from what really happened.
func (r *rehearseFlags) compareWithPast(cmd *cobra.Command, format string, day rehearse.Rehearsal) error {
	if format == "svg" || format == "html" {
		return exit.Usagef("--output %s: expected table, json or yaml with %s", format, r.source.pastFlag())
	}
	past, err := r.source.actualRuns(&day)
	if err != nil {
		return err
	}
	if err := assumeDurations(day.Jobs, r.source.takes); err != nil {
		return err
	}
	var score *rehearse.Score
	err = failIfInterrupted(
		cmd.Context(),
		withProgress(cmd.Context(), cmd.ErrOrStderr(), func(progress func(part float64) bool) (err error) {
			score, _, err = day.Score(past, r.seeds, progress)
			return err
		}),
	)
	if err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	if r.source.check {
		score.Sentence = fmt.Sprintf("%s of %s runs in the history matched the forecast: they started within %s of the predicted time, or did not start in either.",
			rehearse.Count(score.Agree), rehearse.Count(score.Runs), api.FormatDays(score.Late))
	}
	switch {
	case format != "table":
		err = output.Write(out, format, score, nil)
	case r.source.score:
		err = writeScore(out, score, r.source.recording != "")
	default:
		err = writeChecked(out, score)
	}
	return cmp.Or(err, checkAgreement(score, r.agree))
}

// checkAgreement returns an error if less than percent of the runs matched the forecast.
func checkAgreement(s *rehearse.Score, percent float64) error {
	if agree := 100 * float64(s.Agree) / float64(s.Runs); agree < percent {
		return exit.With(
			exit.Failed,
			fmt.Errorf("%.1f %% of the executions matched the forecast, expected at least %g %%", agree, percent),
		)
	}
	return nil
}

// writeScore writes the forecast's accuracy, next to a baseline that predicts no delays.
func writeScore(w io.Writer, s *rehearse.Score, recorded bool) error {
	fmt.Fprintln(w, s.Sentence)
	known := rehearse.Count(s.Runs) + " of " + rehearse.Count(s.Due) + " runs of that day"
	switch {
	case s.Runs == s.Due:
	case recorded:
		fmt.Fprintf(w, "The recording has %s.\n", known)
	default:
		fmt.Fprintf(w, "The history has %s: a job keeps its latest 20, or as many as history says. A recording may have all (--recording).\n", known)
	}
	fmt.Fprintln(w)
	t := printer.Table{
		Columns: []string{"", "RUNS", "LATE", "MISSED", "SKIPPED", "ERROR P50", "P90", "P99", "MAX", "JOB DELAY ERROR"},
	}
	for _, row := range []struct {
		name string
		rehearse.Tally
	}{{"actual", s.Was}, {"forecast", s.Forecast}, {"no delay", s.Baseline}} {
		cells := []any{row.name, s.Runs, output.OrDash(row.Late), output.OrDash(row.Missed), output.OrDash(row.Skipped)}
		for _, d := range []time.Duration{row.Error.P50, row.Error.P90, row.Error.P99, row.Error.Max, row.Delay} {
			if row.name == "actual" {
				cells = append(cells, "-")
			} else {
				cells = append(cells, tenths(d))
			}
		}
		t.Add(cells...)
	}
	return t.Print(w)
}

// tenths formats a duration to a tenth of a second, or to a second if it is longer than a minute.
func tenths(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	return api.FormatDays(d.Round(time.Second))
}

// writeChecked lists the runs that differed from the forecast.
func writeChecked(w io.Writer, s *rehearse.Score) error {
	fmt.Fprintln(w, s.Sentence)
	t := printer.Table{Columns: []string{"JOB", "DUE", "PREDICTED", "STARTED"}}
	for _, d := range s.Differ {
		t.Add(d.Job, d.Due, d.Predicted, d.Started)
	}
	if len(t.Rows) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	return t.Print(w)
}
