package statuscmd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// draw paints the view over the previous one. It erases only what is left of old lines, so the screen does not flicker.
func (v *topView) draw(terminal *os.File) {
	width, height, err := term.GetSize(int(terminal.Fd()))
	if err != nil || width < 1 || height < 1 {
		width, height = 80, 24
	}
	var text strings.Builder
	text.WriteString("\x1b[H")
	noColour := os.Getenv("NO_COLOR") != ""
	for i, line := range v.lines(time.Now(), width, height) {
		if i > 0 {
			text.WriteString("\r\n")
		}
		if line.style != "" && !noColour {
			text.WriteString("\x1b[" + line.style + "m" + line.text + "\x1b[m")
		} else {
			text.WriteString(line.text)
		}
		text.WriteString("\x1b[K")
	}
	text.WriteString("\x1b[J")
	_, _ = io.WriteString(terminal, text.String())
}

// topView is the data that top shows.
type topView struct {
	api.Overview
	running []api.Execution
	loaded  time.Time
	err     error // set if the last update has failed or is overdue
	paused  bool
}

// styledLine is a line of the screen. style holds the parameters of an ANSI escape sequence, such as "1;31" for bold
// red.
type styledLine struct{ text, style string }

const (
	styleGood    = "1;32"
	styleBad     = "1;31"
	styleHeading = "1"
	styleFaint   = "2"
)

// lines returns the view for a terminal of the given size. It shortens lists to make the view fit;
// a height of 0 is unlimited.
func (v *topView) lines(now time.Time, width, height int) []styledLine {
	all := v.summary(now)
	sections := v.sections(now)
	rows := make([]int, len(sections))
	for i, s := range sections {
		rows[i] = len(s.Rows)
	}
	if height > 0 {
		rows = shareLines(height-len(all)-2*len(sections)-2, rows)
	}
	for i, s := range sections {
		all = append(all, styledLine{})
		more := s.total - rows[i]
		s.Rows = s.Rows[:rows[i]]
		for n, line := range strings.Split(strings.TrimSuffix(s.Text(width), "\n"), "\n") {
			style := ""
			if n == 0 {
				style = styleHeading
				if more > 0 {
					line += fmt.Sprintf("   and %d more", more)
				}
			}
			all = append(all, styledLine{line, style})
		}
	}
	if height > 0 {
		all = append(all, styledLine{}, styledLine{"q quits, p freezes the screen", styleFaint})
	}
	for i := range all {
		all[i].text = printer.Truncate(printer.Plain(all[i].text), width)
	}
	if height > 0 && len(all) > height {
		all = all[:height]
	}
	return all
}

// shareLines divides the available lines of the screen among lists that want the given numbers of lines. It deals out
// one line at a time in rotation, so a long list cannot crowd out a short one.
func shareLines(lines int, wanted []int) []int {
	got := make([]int, len(wanted))
	for given := true; given && lines > 0; {
		given = false
		for i := range wanted {
			if got[i] < wanted[i] && lines > 0 {
				got[i]++
				lines--
				given = true
			}
		}
	}
	return got
}

// summary returns the lines at the top of the screen: the overall health, the problems, the leader and the counts.
func (v *topView) summary(now time.Time) []styledLine {
	if v.Member == "" {
		if v.err != nil {
			return []styledLine{{v.err.Error(), styleBad}}
		}
		return []styledLine{{"loading", styleFaint}}
	}
	verdict := styledLine{"All is well", styleGood}
	if len(v.Problems) > 0 {
		verdict = styledLine{needAttention(v.CountEntries()), styleBad}
	}
	if v.err != nil {
		since := v.loaded.In(printer.Zone()).Format("15:04:05 MST")
		verdict = styledLine{fmt.Sprintf("No update since %s, %s ago", since, api.Ago(v.loaded, now)), styleBad}
	}
	if v.paused {
		verdict.text += "   (frozen, p continues)"
	}
	all := []styledLine{verdict}
	if v.err != nil {
		all = append(all, styledLine{"update failed, showing old data: " + v.err.Error(), styleBad})
	}
	problems := v.OtherProblems
	for _, problem := range problems {
		if !slices.ContainsFunc(v.causes(), func(f api.Finding) bool { return f.Text == problem }) {
			all = append(all, styledLine{"- " + problem, ""})
		}
	}
	leader := "no leader is known"
	if v.Leader != "" {
		leader = v.Leader + " has been leader for " + api.Ago(v.Since, now)
	}
	all = append(all, styledLine{
		fmt.Sprintf("%s; %d of %d members reachable", leader, v.Members-len(v.Failed), v.Members), styleFaint,
	})
	switch {
	case v.JobsUnknown:
	default:
		all = append(all, styledLine{
			fmt.Sprintf("jobs: %d; running: %d, waiting: %d, retrying: %d; in the last hour: %d succeeded, %d failed",
				v.Jobs, v.Running, v.Waiting, v.Retrying, v.LastHour.Succeeded, v.LastHour.Failed+v.LastHour.Lost),
			styleFaint,
		})
	}
	return all
}

// topSection is one list on the screen. total is the number of entries in the cluster, which can exceed the rows of the
// table.
type topSection struct {
	printer.Table
	total int
}

// sections returns the lists that are not empty.
func (v *topView) sections(now time.Time) (all []topSection) {
	add := func(t printer.Table, total int) {
		if len(t.Rows) > 0 {
			all = append(all, topSection{t, max(total, len(t.Rows))})
		}
	}
	add(v.attentionTable(now))
	known := printer.Table{Columns: []string{"ACKNOWLEDGED", "FOR", "BY", "NOTE"}}
	covered := map[string]bool{}
	for _, f := range v.Findings {
		if f.Jobs > 0 && f.Acknowledged != nil {
			covered[f.ID] = true
			known.Add(f.ID, printer.Plural(f.Jobs, "job"), f.Acknowledged.By, output.OrDash(f.Acknowledged.Note))
		}
	}
	for _, a := range v.Acknowledged {
		if !covered[a.Under] {
			known.Add(a.Job, a.Kind, a.Acknowledged.By, output.OrDash(a.Acknowledged.Note))
		}
	}
	add(known, 0)
	waits := printer.Table{Columns: []string{"WAITING", "WHY"}}
	for _, w := range v.Waits {
		waits.Add(w.Count, w.Why)
	}
	add(waits, 0)
	running := printer.Table{
		Columns:  []string{"RUNNING", "FOR", "MEMBER", "ATTEMPT", "EXECUTION"},
		Optional: []string{"ATTEMPT", "MEMBER"},
	}
	slices.SortStableFunc(v.running, func(x, y api.Execution) int {
		return cmp.Or(x.StartedAt.Compare(y.StartedAt), cmp.Compare(x.ID, y.ID))
	})
	for _, x := range v.running {
		running.Add(x.JobName, api.Ago(x.StartedAt, now), output.OrDash(x.NodeName), x.Attempt, x.ID)
	}
	add(running, v.Running)
	next := printer.Table{Columns: []string{"NEXT", "IN"}}
	for _, n := range v.Next {
		next.Add(n.Job, api.Ago(now, n.At))
	}
	add(next, 0)
	return all
}

// causes returns the findings that have jobs below them, and that nobody has acknowledged.
func (v *topView) causes() []api.Finding {
	return slices.DeleteFunc(slices.Clone(v.Findings), func(f api.Finding) bool {
		return f.Jobs == 0 || f.Acknowledged != nil
	})
}

// attentionTable returns the causes, each with its jobs below it, and then the other entries. total also counts the
// jobs that the overview has left out.
func (v *topView) attentionTable(now time.Time) (t printer.Table, total int) {
	t = printer.Table{
		Columns:  []string{"ATTENTION", "FOR", "SINCE", "CAUSE", "CURE", "LAST LINE"},
		Optional: []string{"LAST LINE", "SINCE"},
	}
	listed := map[string]bool{}
	add := func(indent string, a api.Attention) {
		since := "-"
		if !a.Since.IsZero() {
			since = api.Ago(a.Since, now)
		}
		t.Add(indent+a.Job, a.Kind, since, a.Cause, a.Cure.Command, output.OrDash(a.LastLine))
		listed[a.Job] = true
		for _, job := range a.Stranded {
			t.Add(indent+job, "stranded", since, "behind "+a.Cure.Job, a.Cure.Command, "-")
			listed[job] = true
		}
	}
	isCause := map[string]bool{}
	for _, f := range v.causes() {
		isCause[f.ID] = true
		t.Add(f.ID, printer.Plural(f.Jobs, "job"), api.Ago(f.Since, now), f.Text, "-", "-")
		for _, a := range v.Attention {
			if a.Under == f.ID {
				add(below, a)
			}
		}
	}
	for _, a := range v.Attention {
		if !isCause[a.Under] {
			add("", a)
		}
	}
	return t.WithoutEmpty("LAST LINE"), len(t.Rows) + v.AllAttention - len(listed)
}
