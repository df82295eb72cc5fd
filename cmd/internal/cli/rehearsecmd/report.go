package rehearsecmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
)

// Row limits for the tables. JSON output is complete.
const (
	shownJobs    = 10
	shownGroups  = 4
	shownMembers = 5
)

// writeAnswer writes the result of a rehearsal as text: a summary, then the jobs with problems, the load over time, and
// the busiest members.
func writeAnswer(w io.Writer, a *rehearse.Answer) error {
	fmt.Fprintln(w, printer.Plain(a.Sentence))
	if a.Days > 1 {
		fmt.Fprintf(w, "Across %d rehearsals, there are %s to %s such runs.\n",
			a.Days, rehearse.Count(a.Least), rehearse.Count(a.Most))
	}
	if a.Assumed > 0 {
		fmt.Fprintf(w, "Durations are assumed for %d of %d jobs, marked ~: %s, unless --takes says otherwise.\n",
			a.Assumed, cmp.Or(a.AllJobs, len(a.Jobs)), api.FormatDays(rehearse.DefaultDuration))
	}
	for _, t := range []printer.Table{troubledTable(a), densityTable(a), busiestTable(a)} {
		if len(t.Rows) == 0 {
			continue
		}
		fmt.Fprintln(w)
		if err := t.Print(w); err != nil {
			return err
		}
	}
	return nil
}

// troubledTable lists the jobs with late, missed, skipped, lost, waiting or overdue runs.
func troubledTable(a *rehearse.Answer) printer.Table {
	t := printer.Table{
		Columns: []string{
			"JOB", "RUNS", "LATE", "MISSED", "SKIPPED", "LOST", "OVERDUE",
			"LONGEST DELAY", "DUE", "LONGEST GAP", "USUAL GAP", "WHY",
		},
		Optional: []string{"USUAL GAP", "LOST", "DUE"},
	}
	for _, j := range a.Jobs {
		if len(t.Rows) == shownJobs || j.Trouble() == 0 {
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
		t.Add(
			name,
			j.Runs,
			output.OrDash(j.Late),
			output.OrDash(j.Missed),
			output.OrDash(j.Skipped),
			output.OrDash(j.Lost),
			output.OrDash(j.Overdue),
			durationCell(j.Delay),
			due,
			durationCell(j.Gap),
			durationCell(j.Usual),
			output.OrDash(strings.Join(why, ", ")),
		)
	}
	return t.WithoutEmpty("OVERDUE")
}

// durationCell formats a duration in whole seconds; "-" if it is less than one.
func durationCell(d time.Duration) string {
	if d < time.Second {
		return "-"
	}
	return api.FormatDays(d.Round(time.Second))
}

// densityTable shows the load over time, with a row for each interval and a column for each group of members. A cell
// such as "8/8, 3 waiting" has the peak of used slots, the group's slots, and the peak of waiting runs.
func densityTable(a *rehearse.Answer) printer.Table {
	t := printer.Table{Columns: []string{"FROM", "DUE"}}
	groups := a.Groups[:min(len(a.Groups), shownGroups)]
	for _, g := range groups {
		t.Columns = append(t.Columns, strings.ToUpper(cmp.Or(g.Tags, g.Name)))
	}
	step := int(output.RowInterval(a.To.Sub(a.From)) / time.Minute)
	if a.To.Sub(a.From) > output.MaxAhead {
		step *= 7 // one row for each week instead of each day
	}
	for i := 0; len(groups) > 0 && i < len(groups[0].Minutes); i += step {
		due := int32(0)
		for _, g := range a.Groups {
			for _, m := range g.Minutes[i:min(i+step, len(g.Minutes))] {
				due += m.Due
			}
		}
		row := []any{a.Clock(a.From.Add(time.Duration(i) * time.Minute)), output.OrDash(due)}
		for _, g := range groups {
			row = append(row, loadCell(g, g.Minutes[i:min(i+step, len(g.Minutes))]))
		}
		t.Add(row...)
	}
	return t
}

func loadCell(g rehearse.GroupReport, minutes []rehearse.Minute) string {
	busy, waiting := int32(0), int32(0)
	for _, m := range minutes {
		busy, waiting = max(busy, m.Busy), max(waiting, m.Waiting)
	}
	text := fmt.Sprint(busy)
	if g.Slots > 0 {
		text += fmt.Sprintf("/%d", g.Slots)
	}
	if waiting > 0 {
		text += fmt.Sprintf(", %d waiting", waiting)
	}
	return text
}

func busiestTable(a *rehearse.Answer) printer.Table {
	t := printer.Table{Columns: []string{"MEMBER", "RUNS", "SLOTS", "PEAK", "AVERAGE"}}
	for _, m := range a.Members[:min(len(a.Members), shownMembers)] {
		t.Add(m.Name, m.Runs, output.OrDash(m.Slots), m.Peak, fmt.Sprintf("%.1f", m.Used))
	}
	return t
}
