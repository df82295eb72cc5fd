//go:build !wasip1

package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/rehearse"
)

// change has the flags for changes to compare.
type change struct {
	with    []string
	without []string
	faults  []string
}

func (c *change) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringSliceVar(&c.with, "with", nil, "file or folder of changed or new definitions: compare the day with and without them; repeatable")
	f.StringSliceVar(&c.without, "without", nil, "member to take away, to compare the day with and without it; repeatable")
	f.StringArrayVar(&c.faults, "fault", nil, "what happens to members, such as '02:10 power-loss db1 for 30m'; leader is whoever leads; others: partition, pause, crash, leave, join, slow-runs and rolling-restart; repeatable")
	_ = cmd.MarkFlagFilename("with", "yml", "yaml", "json")
}

// planned reports whether there are changes other than faults.
func (c *change) planned() bool { return len(c.with)+len(c.without) > 0 }

func (c *change) any() bool { return c.planned() || len(c.faults) > 0 }

// make returns the day with the changes.
func (c *change) make(day rehearse.Rehearsal, cmd *cobra.Command) (_ rehearse.Rehearsal, err error) {
	if len(c.with) > 0 {
		all, err := readDefinitions(cmd.InOrStdin(), c.with)
		if err != nil {
			return day, err
		}
		all.tellPassed(cmd.ErrOrStderr())
		jobs, err := validate(all, day.Config)
		if err != nil {
			return day, err
		}
		day = day.PutAll(jobs)
	}
	for _, member := range c.without {
		if day, err = day.Without(member); err != nil {
			return day, usagef("--without: %w", err)
		}
	}
	return day, nil
}

// compared is a day without and with the changes.
type compared struct {
	Before *rehearse.Answer `json:"before"`
	After  *rehearse.Answer `json:"after"`
}

func (c compared) worse() bool { return c.After.Trouble() > c.Before.Trouble() }

// writeCompared writes the summaries of both days, and the details of the changed one.
func writeCompared(w io.Writer, c compared) error {
	fmt.Fprintf(w, "now:  %s\nthen: ", plain(c.Before.Sentence))
	return writeAnswer(w, c.After)
}

// moves sets by how much jobs may be moved: from --move, such as NAME*=1h, or else from their metadata.
func moves(jobs []rehearse.Job, given []string) error {
	for i := range jobs {
		if err := jobs[i].ReadLater(); err != nil {
			return usagef("%w", err)
		}
	}
	return eachMatch(jobs, "--move", "'backup-*=1h'", given, func(j *rehearse.Job, from, _ time.Duration) { j.Later = from })
}

// suggest prints definitions with better start times, if it finds any.
func (r *rehearsing) suggest(cmd *cobra.Command, day rehearse.Rehearsal) error {
	if !slices.ContainsFunc(day.Jobs, func(j rehearse.Job) bool { return j.Later > 0 }) {
		return usagef("--suggest: no job may be moved: expected --move 'backup-*=1h', or %s: 1h in the metadata of jobs", rehearse.MoveKey)
	}
	schedules, err := day.Suggest()
	if err != nil {
		return err
	}
	var moved []api.Fields
	for _, job := range day.Jobs {
		if schedule := schedules[job.Name]; schedule != "" {
			job.Schedule = schedule
			words := api.FromDomain(job.Job)
			moved = append(moved, words.Definition())
		}
	}
	stderr := cmd.ErrOrStderr()
	better, err := rehearse.Helps(day.Trials(schedules), func(trial rehearse.Trial) (before, after int, err error) {
		both, err := r.compare(cmd, trial.Before, trial.After)
		if err != nil {
			return 0, 0, err
		}
		before, after = both.Before.Trouble(), both.After.Trouble()
		fmt.Fprintf(stderr, "%s: %s runs are late, missed or skipped, and %s with the suggestion\n", trial.Name, rehearse.Count(before), rehearse.Count(after))
		return before, after, nil
	})
	if err != nil {
		return err
	}
	if !better {
		fmt.Fprintln(stderr, "found no better times: allow more jobs to move, or to move further")
		return exits{code: exitFailed}
	}
	fmt.Fprintf(stderr, "jobs that begin later: %d; orrery job plan shows what would change\n", len(moved))
	for i, job := range moved {
		if i > 0 {
			fmt.Fprintln(cmd.OutOrStdout(), "---")
		}
		if err := writeYAML(cmd.OutOrStdout(), job); err != nil {
			return err
		}
	}
	return nil
}

func (r *rehearsing) compare(cmd *cobra.Command, before, after rehearse.Rehearsal) (both compared, err error) {
	if both.Before, err = rehearseWholeDay(cmd.Context(), cmd.ErrOrStderr(), before, r.seeds); err == nil {
		both.After, err = rehearseWholeDay(cmd.Context(), cmd.ErrOrStderr(), after, r.seeds)
	}
	return both, err
}

// compareWithPast rehearses a day that has passed, and shows how it differs from what really happened.
func (r *rehearsing) compareWithPast(cmd *cobra.Command, format string, day rehearse.Rehearsal) error {
	if format == "svg" || format == "html" {
		return usagef("--output %s: expected table, json or yaml with %s", format, r.from.pastFlag())
	}
	past, err := r.from.asItWas(&day)
	if err != nil {
		return err
	}
	if err := assume(day.Jobs, r.from.takes); err != nil {
		return err
	}
	var score *rehearse.Score
	err = whole(cmd.Context(), withProgress(cmd.Context(), cmd.ErrOrStderr(), func(progress func(part float64) bool) (err error) {
		score, _, err = day.Score(past, r.seeds, progress)
		return err
	}))
	if err != nil {
		return err
	}
	out := cmd.OutOrStdout()
	if r.from.check {
		score.Sentence = fmt.Sprintf("%s of %s runs in the history went as foretold: they began within %s of the foretold time, or did not begin in either.",
			rehearse.Count(score.Agree), rehearse.Count(score.Runs), spoken(score.Late))
	}
	switch {
	case format != "table":
		err = write(out, format, score, nil)
	case r.from.score:
		err = writeScore(out, score, r.from.recording != "")
	default:
		err = writeChecked(out, score)
	}
	return cmp.Or(err, agrees(score, r.agree))
}

// agrees returns an error if fewer percent of the runs went as foretold.
func agrees(s *rehearse.Score, percent float64) error {
	if agree := 100 * float64(s.Agree) / float64(s.Runs); agree < percent {
		return exits{exitFailed, fmt.Errorf("%.1f %% of the runs went as foretold, expected at least %g %%", agree, percent)}
	}
	return nil
}

// writeScore writes how good the forecast was, next to one that expects no delays.
func writeScore(w io.Writer, s *rehearse.Score, recorded bool) error {
	fmt.Fprintln(w, s.Sentence)
	switch known := rehearse.Count(s.Runs) + " of " + rehearse.Count(s.Due) + " runs of that day"; {
	case s.Runs == s.Due:
	case recorded:
		fmt.Fprintf(w, "The recording has %s.\n", known)
	default:
		fmt.Fprintf(w, "The history has %s: a job keeps its latest 20, or as many as history says. A recording may have all (--recording).\n", known)
	}
	fmt.Fprintln(w)
	t := table{columns: []string{"", "RUNS", "LATE", "MISSED", "SKIPPED", "HALF OFF BY", "90 %", "99 %", "ALL", "DELAY OF A JOB"}}
	for _, row := range []struct {
		name string
		rehearse.Tally
	}{{"as it was", s.Was}, {"forecast", s.Forecast}, {"no delay", s.Baseline}} {
		cells := []string{row.name, fmt.Sprint(s.Runs), or(count(row.Late)), or(count(row.Missed)), or(count(row.Skipped))}
		for _, d := range []time.Duration{row.Error.Half, row.Error.Most, row.Error.Nearly, row.Error.Longest, row.Delay} {
			if row.name == "as it was" {
				cells = append(cells, "-")
			} else {
				cells = append(cells, tenths(d))
			}
		}
		t.add(cells...)
	}
	return writeTable(w, t)
}

// tenths formats a duration to a tenth of a second, or to a second if it is longer than a minute.
func tenths(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	return spoken(d.Round(time.Second))
}

// writeChecked writes which runs did not go as foretold.
func writeChecked(w io.Writer, s *rehearse.Score) error {
	fmt.Fprintln(w, s.Sentence)
	t := table{columns: []string{"JOB", "DUE", "FORETOLD", "BEGAN"}}
	for _, d := range s.Differ {
		t.add(d.Job, instant(d.Due), instant(d.Foretold), instant(d.Began))
	}
	if len(t.rows) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	return writeTable(w, t)
}
