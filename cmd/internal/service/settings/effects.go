// Package settings predicts what a change of the cluster's settings would delete or move. It changes nothing.
package settings

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

const (
	maxSearches   = 20 // of the history, to count a deletion: 100 000 executions, in well under a second
	maxMovesShown = 20 // the most affected jobs that are listed; they fit on a screen with the question
)

// Plan returns what would be deleted or moved if wanted replaced the settings now. It does not validate them.
func Plan(c *gateway.Client, wanted job.ClusterConfig, now time.Time) (api.SettingsPlan, error) {
	plan := api.SettingsPlan{Effects: []string{}}
	catalog, err := c.LatestCatalog()
	if err != nil {
		return plan, err
	}
	s := change{before: catalog.WholeConfig.WithDefaults(), after: wanted.WithDefaults(), now: now}
	s.after.Calendars = s.before.Calendars
	history, err := s.historyEffects(c)
	if err != nil {
		return plan, err
	}
	plan.Effects = append(plan.Effects, history...)
	if history != nil && catalog.Archive.GetLocation() == nil {
		plan.Effects = append(plan.Effects, "the cluster has no archive that would keep them")
	}
	if s.after.RequestsMaxAge < s.before.RequestsMaxAge || s.after.RequestsKept < s.before.RequestsKept {
		plan.Effects = append(plan.Effects, fmt.Sprintf("only the last %s within %s will be remembered: "+
			"if a client resends an older write, it takes effect twice",
			check.Plural(s.after.RequestsKept, "write"), spanInWords(s.after.RequestsMaxAge)))
	}
	if s.after.Zone == s.before.Zone && s.after.Compat == s.before.Compat &&
		s.after.DkronPlacement == s.before.DkronPlacement {
		return plan, nil
	}
	var found moves
	err = c.EachJob(&orrerypb.ListJobsRequest{}, func(v *orrerypb.JobView) bool {
		s.examine(gateway.DefinitionOf(v), api.FromView(v).CreatedAt, &found)
		return true
	})
	plan.Effects = append(plan.Effects, found.lines()...)
	return plan, err
}

// Warnings returns what a change of the settings means for jobs that are written later. These are no effects of [Plan]:
// nothing is lost, so a script needs no --yes.
func Warnings(before, after job.ClusterConfig) []string {
	if before.WithDefaults().LostAfter == after.WithDefaults().LostAfter {
		return nil
	}
	for _, problem := range (job.Job{}).Problems(after) {
		if check.FieldOf(problem) == "kill_grace" {
			return []string{"from now on, writing a job with the default kill_grace is refused: " + problem.Error()}
		}
	}
	return nil
}

// change holds the cluster's settings before and after a change, with defaults filled in for unset values.
type change struct {
	before, after job.ClusterConfig
	now           time.Time
}

func (s change) historyEffects(c *gateway.Client) (lines []string, _ error) {
	if s.after.HistoryMaxAge < s.before.HistoryMaxAge {
		expired, err := countEndedBefore(c, s.now.Add(-s.after.HistoryMaxAge))
		if err != nil {
			return nil, err
		}
		lines = append(lines, fmt.Sprintf("executions will be kept for %s instead of %s: this deletes %s now",
			spanInWords(s.after.HistoryMaxAge), spanInWords(s.before.HistoryMaxAge), expired))
	}
	if s.after.HistoryMaxBytes < s.before.HistoryMaxBytes {
		lines = append(lines, fmt.Sprintf("the history will hold %s instead of %s: this deletes the executions beyond that",
			api.FormatExactSize(s.after.HistoryMaxBytes), api.FormatExactSize(s.before.HistoryMaxBytes)))
	}
	return lines, nil
}

// countEndedBefore counts the executions in the cluster's history that ended before t, as a text such as "3 executions"
// or "at least 5000 executions".
func countEndedBefore(c *gateway.Client, t time.Time) (string, error) {
	var count int
	var before uint64
	for range maxSearches {
		found, more, err := c.SearchExecutions(&orrerypb.ListExecutionsRequest{
			ToNs: wire.Nanos(t), Before: before, Limit: gateway.ScanPerRequest,
		})
		if err != nil {
			return "", err
		}
		for _, x := range found {
			if closed := x.GetClosedNs(); closed != 0 && closed < wire.Nanos(t) {
				count++
			}
		}
		if more == 0 {
			return check.Plural(count, "execution"), nil
		}
		before = more
	}
	return "at least " + check.Plural(count, "execution"), nil
}

// spanInWords formats a duration with its unit spelled out, as in "6 minutes", so that nobody takes 6m for six months.
func spanInWords(d time.Duration) string {
	for _, unit := range []struct {
		name   string
		length time.Duration
	}{{"day", 24 * time.Hour}, {"hour", time.Hour}, {"minute", time.Minute}, {"second", time.Second}} {
		if d%unit.length == 0 {
			return check.Plural(int(d/unit.length), unit.name)
		}
	}
	return d.String()
}

// moves has a line for each job that will run at other times or on other members.
type moves struct {
	redated []string // would miss a date, or run twice for one
	moved   []string
	placed  []string
}

// examine adds to found how the change moves a job.
func (s change) examine(j job.Job, created time.Time, found *moves) {
	switch move, date := s.firstMove(j, created); {
	case date != "":
		found.redated = append(found.redated, move+"; "+date)
	case move != "":
		found.moved = append(found.moved, move)
	}
	was := j.Placement(s.before).Targets == placement.TargetsAll
	is := j.Placement(s.after).Targets == placement.TargetsAll
	switch {
	case is && !was:
		found.placed = append(found.placed, j.Name+": on all matching members instead of one")
	case was && !is:
		found.placed = append(found.placed, j.Name+": on one matching member instead of all")
	}
}

func (m moves) lines() []string {
	return append(listMoves("due times", append(m.redated, m.moved...)), listMoves("members", m.placed)...)
}

// formatTime returns a time in the cluster's present zone, such as 2027-03-01 08:00:00 CET or 2027-03-01 07:00:00Z.
func (s change) formatTime(t time.Time) string {
	zone, err := schedule.LoadZone(s.before.Zone)
	if err != nil {
		zone = time.UTC
	}
	return strings.Replace(t.In(zone).Format(time.DateTime+" MST"), " UTC", "Z", 1)
}

// firstMove compares a job's schedule under the old and the new settings. move describes the first due time that
// differs. date warns that the job would miss a date or run twice for one. Each result is "" if it does not apply.
func (s change) firstMove(j job.Job, created time.Time) (move, date string) {
	before, beforeErr := schedule.Parse(j.ScheduleSpec(s.before, created))
	after, afterErr := schedule.Parse(j.ScheduleSpec(s.after, created))
	if j.Disabled || beforeErr != nil || afterErr != nil {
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
			return j.Name + ": not at " + s.formatTime(was), "it will never be due again"
		case was.IsZero():
			return j.Name + ": at " + s.formatTime(is), "it may have run already"
		case hour == 0 && after.DateOf(is) > before.DateOf(was):
			date = fmt.Sprintf("it loses its execution for %s, unless that has run", before.DateOf(was))
		case hour == 0 && after.DateOf(is) < before.DateOf(was):
			date = fmt.Sprintf("it may run twice for %s", after.DateOf(is))
			if schedule.OnlyDueAhead(after, after.DateOf(is), from).Equal(is) {
				date = fmt.Sprintf("that time is skipped if the job has run for %s", after.DateOf(is))
			}
		}
		return fmt.Sprintf("%s: at %s instead of %s", j.Name, s.formatTime(is), s.formatTime(was)), date
	}
	return "", ""
}

// listMoves returns a heading and up to maxMovesShown of the moves, or nil if there are none. what names the thing that
// changes, such as "due times".
func listMoves(what string, moves []string) []string {
	if len(moves) == 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("this changes the %s of %s:", what, check.Plural(len(moves), "job"))}
	for i, move := range moves {
		if i == maxMovesShown {
			return append(lines, fmt.Sprintf("  and %d more", len(moves)-i))
		}
		lines = append(lines, "  "+move)
	}
	return lines
}
