package settingcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/definitions"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/prompt"
)

const (
	maxExpiredCounted = 5000 // the most executions that are fetched to count a deletion; five requests
	maxMovesShown     = 20   // the most affected jobs that are listed; they fit on a screen with the question
)

// confirmSettings prints the history that the changes would delete and the jobs that they would move. If there are any
// such effects, the user must agree on a terminal, or pass --yes.
func confirmSettings(cmd *cobra.Command, c *client.Client, changes client.Settings, yes bool) error {
	change, err := newSettingsChange(cmd.Context(), c, changes)
	if err != nil {
		return err
	}
	effects, err := change.effects(cmd.Context(), c)
	if err != nil || len(effects) == 0 {
		return err
	}
	for _, line := range effects {
		fmt.Fprintln(cmd.ErrOrStderr(), printer.Plain(line))
	}
	if !yes && printer.Terminal(cmd.InOrStdin()) == nil {
		return exit.Usagef("nothing was changed: add --yes to accept this")
	}
	return prompt.Confirm(cmd, yes, "Change the settings?")
}

// settingsChange holds the cluster's settings before and after a change, with defaults filled in for unset values.
type settingsChange struct {
	before, after orrery.ClusterConfig
	now           time.Time
}

func newSettingsChange(ctx context.Context, c *client.Client, changes client.Settings) (s settingsChange, err error) {
	all, err := c.Settings(ctx)
	if err != nil {
		return s, err
	}
	s.now = time.Now()
	s.before, err = configOf(all)
	if err != nil {
		return s, err
	}
	maps.Copy(all, changes)
	maps.DeleteFunc(all, func(_ string, value json.RawMessage) bool { return value == nil })
	s.after, err = configOf(all)
	return s, err
}

func configOf(all client.Settings) (orrery.ClusterConfig, error) {
	data, _ := json.Marshal(all) // the values are JSON already
	sent := valueOrZero[api.ClusterConfig](data)
	cfg, err := sent.ToDomain()
	return cfg.WithDefaults(), err
}

// effects returns lines that say what the change deletes or moves.
func (s settingsChange) effects(ctx context.Context, c *client.Client) ([]string, error) {
	lines, err := s.historyEffects(ctx, c)
	if err != nil {
		return nil, err
	}
	if s.after.RequestsMaxAge < s.before.RequestsMaxAge || s.after.RequestsKept < s.before.RequestsKept {
		lines = append(lines, fmt.Sprintf("only the last %s within %s will be remembered: "+
			"an older one takes effect twice if it is sent again",
			printer.Plural(s.after.RequestsKept, "write"), spanInWords(s.after.RequestsMaxAge)))
	}
	if s.after.Zone == s.before.Zone && s.after.Compat == s.before.Compat &&
		s.after.DkronPlacement == s.before.DkronPlacement {
		return lines, nil
	}
	jobs, err := c.Jobs(ctx, client.JobQuery{})
	if err != nil {
		return nil, err
	}
	named, err := definitions.CurrentNamed(ctx, c, "")
	s.before = api.WithNamed(s.before, named)
	s.after = api.WithNamed(s.after, named)
	return append(lines, s.jobEffects(jobs)...), err
}

func (s settingsChange) historyEffects(ctx context.Context, c *client.Client) (lines []string, err error) {
	if s.after.HistoryMaxAge < s.before.HistoryMaxAge {
		expired, err := countEndedBefore(ctx, c, s.now.Add(-s.after.HistoryMaxAge))
		if err != nil {
			return nil, err
		}
		lines = append(lines, fmt.Sprintf("executions will be kept for %s instead of %s: this deletes %s now",
			spanInWords(s.after.HistoryMaxAge), spanInWords(s.before.HistoryMaxAge), expired))
	}
	if s.after.HistoryMaxBytes < s.before.HistoryMaxBytes {
		lines = append(lines, fmt.Sprintf("the history will hold %s instead of %s: this deletes the executions beyond that",
			formatExactSize(s.after.HistoryMaxBytes), formatExactSize(s.before.HistoryMaxBytes)))
	}
	if lines == nil {
		return nil, nil
	}
	if archive, err := c.Archive(ctx); err == nil && archive.URL == "" {
		lines = append(lines, "the cluster has no archive that would keep them")
	}
	return lines, nil
}

// countEndedBefore counts the executions in the cluster's history that ended before t, as a text such as "3 executions"
// or "at least 5000 executions".
func countEndedBefore(ctx context.Context, c *client.Client, t time.Time) (string, error) {
	list, err := c.History(ctx, client.ExecutionQuery{To: t, NoArchive: true, Limit: maxExpiredCounted})
	ended := slices.DeleteFunc(list.Executions, func(x api.Execution) bool {
		return x.FinishedAt.IsZero() || !x.FinishedAt.Before(t)
	})
	count := printer.Plural(api.CountExecutions(ended), "execution")
	if list.More != 0 {
		count = "at least " + count
	}
	return count, err
}

// spanInWords formats a duration with its unit spelled out, as in "6 minutes", so that nobody takes 6m for six months.
func spanInWords(d time.Duration) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"day", 24 * time.Hour}, {"hour", time.Hour}, {"minute", time.Minute}, {"second", time.Second}} {
		if d%unit.length == 0 {
			return printer.Plural(int(d/unit.length), unit.name)
		}
	}
	return d.String()
}

// jobEffects returns lines that name the jobs which will run at other times or on other members. Jobs that would miss a
// date, or run twice for one, come first.
func (s settingsChange) jobEffects(jobs []api.Job) []string {
	var redated, moved, placed []string
	for _, stored := range jobs {
		job, _ := stored.ToDomain(s.before) // a stored job runs even if it fails validation, so ignore the error
		switch move, date := s.firstMove(job, stored.CreatedAt); {
		case date != "":
			redated = append(redated, move+"; "+date)
		case move != "":
			moved = append(moved, move)
		}
		was := job.Placement(s.before).Targets == orrery.TargetsAll
		is := job.Placement(s.after).Targets == orrery.TargetsAll
		switch {
		case is && !was:
			placed = append(placed, job.Name+": on all matching members instead of one")
		case was && !is:
			placed = append(placed, job.Name+": on one matching member instead of all")
		}
	}
	return append(listMoves("due times", append(redated, moved...)), listMoves("members", placed)...)
}

// firstMove compares a job's schedule under the old and the new settings. move describes the first due time that
// differs. date warns that the job would miss a date or run twice for one. Each result is "" if it does not apply.
func (s settingsChange) firstMove(job orrery.Job, created time.Time) (move, date string) {
	before, beforeErr := orrery.ParseSchedule(job.ScheduleSpec(s.before, created))
	after, afterErr := orrery.ParseSchedule(job.ScheduleSpec(s.after, created))
	if job.Disabled || beforeErr != nil || afterErr != nil {
		// A schedule that cannot be parsed is not reported here. If the new time zone is unknown, the leader rejects
		// the change.
		return "", ""
	}
	for hour := range 7 * 24 {
		// Look a whole week ahead. In another zone, a job that runs hourly during office hours may keep its next due
		// times, and differ only at the end of the day.
		from := s.now.Add(time.Duration(hour) * time.Hour)
		was, is := before.Next(from), after.Next(from)
		switch {
		case was.Equal(is):
			continue
		case is.IsZero():
			return job.Name + ": not at " + printer.Time(was), "it will never be due again"
		case was.IsZero():
			return job.Name + ": at " + printer.Time(is), "it may have run already"
		case hour == 0 && after.DateOf(is) > before.DateOf(was):
			date = fmt.Sprintf("it loses its execution for %s", before.DateOf(was))
		case hour == 0 && after.DateOf(is) < before.DateOf(was):
			date = fmt.Sprintf("it may run twice for %s", after.DateOf(is))
		}
		return fmt.Sprintf("%s: at %s instead of %s", job.Name, printer.Time(is), printer.Time(was)), date
	}
	return "", ""
}

// listMoves returns a heading and up to maxMovesShown of the moves, or nil if there are none. what names the thing that
// changes, such as "due times".
func listMoves(what string, moves []string) []string {
	if len(moves) == 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("this changes the %s of %s:", what, printer.Plural(len(moves), "job"))}
	for i, move := range moves {
		if i == maxMovesShown {
			return append(lines, fmt.Sprintf("  and %d more", len(moves)-i))
		}
		lines = append(lines, "  "+move)
	}
	return lines
}
