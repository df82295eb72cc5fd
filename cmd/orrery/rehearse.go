//go:build !wasip1

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/rehearse"
)

// rehearsing has the flags of rehearse.
type rehearsing struct {
	from  rehearsed
	then  change
	day   string
	begin string
	last  time.Duration
	late  time.Duration
	seeds int
	agree float64 // percent

	suggests bool
	moves    []string
}

func rehearseCommand() *cobra.Command {
	var format string
	r := rehearsing{last: 24 * time.Hour}
	cmd := &cobra.Command{
		Use:   "rehearse",
		Short: "Run a day in advance, and show which runs will be late, missed or skipped",
		Long: "Run a day in advance, with the code that will decide it: when members will be full, and which runs\n" +
			"will be late, missed or skipped. Jobs come from the cluster, from a snapshot, or from files; nothing\n" +
			"is run or changed. How long jobs take is known from their own runs, or assumed (--takes).\n\n" +
			"With --with or --without the day is compared with the one that is planned now, and the exit code is 1\n" +
			"if more runs are late, missed or skipped. Ctrl-C ends a rehearsal and shows what was rehearsed.",
		Example: "  orrery rehearse --day tomorrow --from 22:00 --for 8h\n" +
			"  orrery rehearse --crontab /etc/crontab --takes 10s --takes 'backup*=40m'\n" +
			"  orrery rehearse --with changed.yml --without app4 --fault '02:10 power-loss leader for 30m'\n" +
			"  orrery rehearse --suggest --move 'backup*=2h' > better.yml",
		Args: noArgs("did you mean -f %s?"),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if !slices.Contains(rehearseFormats, format) {
			return usagef("--output %q: expected %s", format, strings.Join(rehearseFormats, ", "))
		}
		return r.run(cmd, format)
	}
	r.from.flags(cmd)
	r.then.flags(cmd)
	f := cmd.Flags()
	f.StringVarP(&format, "output", "o", "table", "output format: table, json, yaml, svg or html")
	_ = cmd.RegisterFlagCompletionFunc("output", cobra.FixedCompletions(rehearseFormats, cobra.ShellCompDirectiveNoFileComp))
	f.BoolVar(&r.suggests, "suggest", false, "print definitions with better start times for jobs that may be moved")
	f.StringArrayVar(&r.moves, "move", nil, "with --suggest: which jobs may begin how much later, as NAME*=1h; repeatable (default: what orrery/move in their metadata says)")
	f.BoolVar(&r.from.check, "check", false, "rehearse a day that has passed, and list the runs in the cluster's history that went otherwise")
	f.BoolVar(&r.from.score, "score", false, "rehearse a day that has passed, and say how good the forecast was")
	f.Float64Var(&r.agree, "agree", 0, "with --check or --score: exit with 1 if less than this `percentage` of the runs went as foretold, give or take --late")
	f.StringVar(&r.day, "day", "tomorrow", "day to rehearse: yesterday, today, tomorrow or a date such as 2027-03-28 (default with --check and --score: yesterday)")
	f.StringVar(&r.begin, "from", "00:00", "time of that day to begin at")
	f.Var((*days)(&r.last), "for", "length of the rehearsal, such as 8h or 7d")
	f.DurationVar(&r.late, "late", time.Minute, "a run that begins later than this after its due time is late")
	f.IntVar(&r.seeds, "seeds", 1, "number of rehearsals with other durations; the one in the middle is shown")
	return cmd
}

var rehearseFormats = []string{"table", "json", "yaml", "svg", "html"}

// run does what the flags request.
func (r *rehearsing) run(cmd *cobra.Command, format string) error {
	if r.from.past() && !cmd.Flags().Changed("day") {
		r.day = "yesterday"
	}
	switch {
	case r.from.check && r.from.score:
		return usagef("--check and --score: expected one of them")
	case r.from.past() && (r.then.any() || r.suggests):
		return usagef("%s: expected no changes with it, because the day has passed", r.from.pastFlag())
	case r.from.recording != "" && !r.from.past():
		return usagef("--recording: expected --check or --score too")
	case cmd.Flags().Changed("agree") && !r.from.past():
		return usagef("--agree: expected --check or --score too")
	case r.agree < 0 || r.agree > 100:
		return usagef("--agree %g: expected 0 to 100 percent", r.agree)
	case len(r.moves) > 0 && !r.suggests:
		return usagef("--move: expected --suggest too")
	case r.suggests && r.then.any():
		return usagef("--suggest: expected no other changes")
	}
	day, err := r.read(cmd)
	if err != nil {
		return advise(err)
	}
	out := cmd.OutOrStdout()
	switch {
	case r.from.past():
		return r.compareWithPast(cmd, format, day)
	case r.suggests:
		return r.suggest(cmd, day)
	case r.then.any():
		return r.showCompared(cmd, format, day)
	}
	answer, err := rehearseDay(cmd.Context(), cmd.ErrOrStderr(), day, r.seeds)
	if err == nil && cmd.Context().Err() != nil {
		fmt.Fprintf(cmd.ErrOrStderr(), "stopped early: this is the time until %s\n", answer.Clock(answer.To))
	}
	switch {
	case err != nil:
		return err
	case format == "table":
		return writeAnswer(out, answer)
	case format == "svg" || format == "html":
		return picture(out, format, answer)
	}
	return write(out, format, answer, nil)
}

func picture(w io.Writer, format string, a *rehearse.Answer) error {
	text := a.HTML()
	if format == "svg" {
		text = a.SVG()
	}
	_, err := io.WriteString(w, text)
	return err
}

// showCompared shows the day with the changes, compared to the day without. If changes are planned,
// faults apply to both, so that the comparison shows only the effect of the changes.
func (r *rehearsing) showCompared(cmd *cobra.Command, format string, day rehearse.Rehearsal) error {
	changed, err := r.then.make(day, cmd)
	if err != nil {
		return err
	}
	if err := assume(changed.Jobs, r.from.takes); err != nil {
		return err
	}
	if changed.Faults, err = changed.ReadFaults(r.then.faults); err != nil {
		return usagef("--fault %w", err)
	}
	if r.then.planned() {
		day.Faults = changed.Faults
	}
	both, err := r.compare(cmd, day, changed)
	if err != nil {
		return err
	}
	switch out := cmd.OutOrStdout(); format {
	case "table":
		err = writeCompared(out, both)
	case "svg", "html":
		err = picture(out, format, both.After)
	default:
		err = write(out, format, both, nil)
	}
	if err == nil && r.then.planned() && both.worse() {
		err = exits{exitFailed, fmt.Errorf("%d runs are late, missed or skipped with the change, %d without", both.After.Trouble(), both.Before.Trouble())}
	}
	return err
}

// mostSeeds is more than anybody would wait for.
const mostSeeds = 1000

// read validates the flags and reads what to rehearse.
func (r *rehearsing) read(cmd *cobra.Command) (day rehearse.Rehearsal, err error) {
	switch {
	case r.seeds < 1 || r.seeds > mostSeeds:
		return day, usagef("--seeds %d: expected 1 to %d", r.seeds, mostSeeds)
	case r.last < time.Minute || r.last > mostAhead:
		return day, usagef("--for %s: expected 1m to 35d", spoken(r.last))
	case r.late < time.Second:
		return day, usagef("--late %s: expected at least 1s", r.late)
	}
	if day, err = r.from.read(cmd); err != nil {
		return day, err
	}
	if err := assume(day.Jobs, r.from.takes); err != nil && !r.then.any() && !r.from.past() { // the pattern may be for new jobs
		return day, err
	}
	if r.suggests {
		if err := moves(day.Jobs, r.moves); err != nil {
			return day, err
		}
	}
	zone, err := orrery.LoadZone(r.from.zone(day))
	if err != nil {
		return day, usagef("--timezone: %w", err)
	}
	day.Late = r.late
	if day.From, err = beginOf(r.day, r.begin, time.Now().In(zone)); err != nil {
		return day, err
	}
	day.To = day.From.Add(r.last)
	if now := time.Now().In(zone).Truncate(time.Minute); r.from.past() && day.To.After(now) {
		day.To = now
	}
	if !day.To.After(day.From) {
		return day, usagef("%s: %s has not passed yet", r.from.pastFlag(), day.From.Format("2006-01-02 15:04"))
	}
	return day, nil
}

// beginOf returns the start of the rehearsal, in the time zone of now.
func beginOf(day, clock string, now time.Time) (time.Time, error) {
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
			return date, usagef("--day %q: expected yesterday, today, tomorrow or a date such as 2027-03-28", day)
		}
	}
	at, err := time.Parse("15:04", clock)
	if err != nil {
		return date, usagef("--from %q: expected a time of the day such as 22:00", clock)
	}
	return time.Date(date.Year(), date.Month(), date.Day(), at.Hour(), at.Minute(), 0, 0, now.Location()), nil
}

// rehearseDay runs the rehearsal, and shows its progress on a terminal.
func rehearseDay(ctx context.Context, stderr io.Writer, day rehearse.Rehearsal, seeds int) (answer *rehearse.Answer, err error) {
	err = withProgress(ctx, stderr, func(progress func(part float64) bool) (err error) {
		answer, err = day.RunAll(seeds, progress)
		return err
	})
	return answer, err
}

// withProgress runs rehearsals until ctx ends, and shows their progress on a terminal.
func withProgress(ctx context.Context, stderr io.Writer, run func(progress func(part float64) bool) error) error {
	// Nearly all of the memory is short-lived. Collecting it after every few megabytes would take a
	// third of the time.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(400 << 20))
	looked := widthOf(stderr) > 0
	told := time.Now()
	err := run(func(part float64) bool {
		if looked && time.Since(told) > time.Second/4 {
			told = time.Now()
			fmt.Fprintf(stderr, "\rrehearsing: %3.0f %%", 100*part)
		}
		return ctx.Err() == nil
	})
	if looked {
		fmt.Fprint(stderr, "\r                  \r")
	}
	return err
}

// rehearseWholeDay is like rehearseDay, but fails if interrupted.
func rehearseWholeDay(ctx context.Context, stderr io.Writer, day rehearse.Rehearsal, seeds int) (*rehearse.Answer, error) {
	answer, err := rehearseDay(ctx, stderr, day, seeds)
	return answer, whole(ctx, err)
}

// whole adds an error if a rehearsal was interrupted, because a partial day would look better than it is.
func whole(ctx context.Context, err error) error {
	if err == nil && ctx.Err() != nil {
		return errors.New("stopped: there is nothing to compare before the whole day is rehearsed")
	}
	return err
}

// Limits for the tables. JSON has everything.
const (
	shownJobs    = 10
	shownGroups  = 4
	shownMembers = 5
)

// writeAnswer writes the result for people, most important first.
func writeAnswer(w io.Writer, a *rehearse.Answer) error {
	fmt.Fprintln(w, plain(a.Sentence))
	if a.Days > 1 {
		fmt.Fprintf(w, "In %d rehearsals there are %s to %s such runs.\n", a.Days, rehearse.Count(a.Least), rehearse.Count(a.Most))
	}
	if a.Assumed > 0 {
		fmt.Fprintf(w, "Durations are assumed for %d of %d jobs, marked ~: %s, unless --takes says otherwise.\n", a.Assumed, len(a.Jobs), spoken(rehearse.UsualTake))
	}
	for _, t := range []table{troubledTable(a), densityTable(a), busiestTable(a)} {
		if len(t.rows) == 0 {
			continue
		}
		fmt.Fprintln(w)
		if err := writeTable(w, t); err != nil {
			return err
		}
	}
	return nil
}

// troubledTable lists the jobs with late, missed, skipped, lost or waiting runs.
func troubledTable(a *rehearse.Answer) table {
	t := table{columns: []string{"JOB", "RUNS", "LATE", "MISSED", "SKIPPED", "LOST", "LONGEST DELAY", "DUE", "NO START FOR", "USUALLY", "WHY"}, spare: []string{"USUALLY", "LOST", "DUE"}}
	for _, j := range a.Jobs {
		if len(t.rows) == shownJobs || j.Late+j.Missed+j.Skipped+j.Lost+j.Waiting == 0 {
			break
		}
		name, due := j.Name, "-"
		if j.Assumed {
			name = "~" + name
		}
		if !j.DelayOf.IsZero() {
			due = a.Clock(j.DelayOf)
		}
		var why []string
		for _, reason := range slices.Sorted(maps.Keys(j.Reasons)) {
			why = append(why, fmt.Sprintf("%s %d", reason, j.Reasons[reason]))
		}
		if j.Waiting > 0 {
			why = append(why, fmt.Sprintf("waiting %d", j.Waiting))
		}
		t.add(name, fmt.Sprint(j.Runs), or(count(j.Late)), or(count(j.Missed)), or(count(j.Skipped)), or(count(j.Lost)),
			span(j.Delay), due, span(j.Gap), span(j.Usual), or(strings.Join(why, ", ")))
	}
	return t
}

// span formats a duration in whole seconds; "-" if it is less than one.
func span(d time.Duration) string {
	if d < time.Second {
		return "-"
	}
	return spoken(d.Round(time.Second))
}

// densityTable has a row for each part of the day, and a column for each group of members with the
// used and available slots and the number of waiting runs.
func densityTable(a *rehearse.Answer) table {
	t := table{columns: []string{"FROM", "DUE"}}
	groups := a.Groups[:min(len(a.Groups), shownGroups)]
	for _, g := range groups {
		t.columns = append(t.columns, strings.ToUpper(strings.TrimPrefix(g.Name, "members with ")))
	}
	step := int(stepOf(a.To.Sub(a.From)) / time.Minute)
	for i := 0; len(groups) > 0 && i < len(groups[0].Minutes); i += step {
		due := int32(0)
		for _, g := range a.Groups {
			for _, m := range g.Minutes[i:min(i+step, len(g.Minutes))] {
				due += m.Due
			}
		}
		row := []string{a.Clock(a.From.Add(time.Duration(i) * time.Minute)), or(count(int(due)))}
		for _, g := range groups {
			row = append(row, fullness(g, g.Minutes[i:min(i+step, len(g.Minutes))]))
		}
		t.add(row...)
	}
	return t
}

func fullness(g rehearse.GroupReport, minutes []rehearse.Minute) string {
	busy, waiting := int32(0), int32(0)
	for _, m := range minutes {
		busy, waiting = max(busy, m.Busy), max(waiting, m.Waiting)
	}
	text := fmt.Sprint(busy)
	if g.Slots > 0 {
		text += fmt.Sprintf("/%d", g.Slots)
	}
	if waiting > 0 {
		text += fmt.Sprintf(", %d wait", waiting)
	}
	return text
}

func busiestTable(a *rehearse.Answer) table {
	t := table{columns: []string{"MEMBER", "RUNS", "SLOTS", "AT ONCE", "ON AVERAGE"}}
	for _, m := range a.Members[:min(len(a.Members), shownMembers)] {
		t.add(m.Name, fmt.Sprint(m.Runs), or(count(m.Slots)), fmt.Sprint(m.Peak), fmt.Sprintf("%.1f", m.Used))
	}
	return t
}
