//go:build !wasip1

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/client"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// maxRunning is the maximum number of running executions to load, more than fit on a screen.
const maxRunning = 200

// topPatience is how long an update may take before the screen stops showing its data as the present. A healthy member
// answers within a second.
const topPatience = 5 * time.Second

func topCommand() *cobra.Command {
	var once bool
	var every time.Duration
	to := connection{}
	cmd := to.withClient(&cobra.Command{
		Use:   "top",
		Short: "Watch the cluster live",
		Long: "Watch the cluster live: what needs attention, running and waiting executions, and the next due times.\n\n" +
			"Press p to freeze the screen, q to quit. If the output is not a terminal, one screen is printed.",
		Args: checkArgs(cobra.NoArgs),
	}, func(cmd *cobra.Command, c *client.Client, _ []string) error {
		if every < 500*time.Millisecond {
			return usagef("--every %s: expected at least 500ms", every)
		}
		if terminal := printer.Terminal(cmd.OutOrStdout()); terminal != nil && !once {
			printer.Zone() // it is needed once the cluster no longer answers
			return watchTop(cmd, c, terminal, every)
		}
		v, err := loadTopView(cmd.Context(), c)
		if err != nil {
			return err
		}
		for _, line := range v.lines(time.Now(), printer.Width(cmd.OutOrStdout()), 0) {
			fmt.Fprintln(cmd.OutOrStdout(), line.text)
		}
		return nil
	})
	cmd.Flags().BoolVar(&once, "once", false, "print one screen and exit")
	cmd.Flags().DurationVar(&every, "every", 2*time.Second, "refresh interval")
	scopeFlag(cmd, "of jobs, show only those of this scope")
	to.setDefaultPatience(cmd, 0)
	return cmd
}

// loadTopView loads everything that top shows.
func loadTopView(ctx context.Context, c *client.Client) (v topView, err error) {
	v.Overview, err = c.Overview(ctx)
	v.loaded = time.Now()
	if err != nil || v.JobsUnknown {
		return v, err
	}
	v.running, err = c.Running(ctx, maxRunning)
	return v, err
}

// Control sequences to switch to an alternate screen without a cursor, and back.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l"
	leaveScreen = "\x1b[?25h\x1b[?1049l"
)

// watchTop shows the view on the whole terminal until q, Ctrl-C or a signal, and then restores the terminal.
func watchTop(cmd *cobra.Command, c *client.Client, terminal *os.File, every time.Duration) error {
	ctx, cancel := context.WithCancel(cmd.Context())
	defer cancel()
	keys, restore := readKeys(ctx, cmd.InOrStdin())
	defer restore()
	fmt.Fprint(terminal, enterScreen)
	defer fmt.Fprint(terminal, leaveScreen)
	cmd.SetErr(io.Discard) // the screen itself shows errors

	type answer struct {
		view topView
		err  error
	}
	answers := make(chan answer, 1)
	ask := func() {
		v, err := loadTopView(ctx, c)
		answers <- answer{v, err}
	}
	go ask()
	var shown topView
	var again <-chan time.Time
	asked := time.Now()                 // zero between updates
	tick := time.NewTicker(time.Second) // for running durations and a resized terminal
	defer tick.Stop()
	for paused := false; ; {
		select {
		case a := <-answers:
			if !paused {
				shown.err = a.err
				if a.err == nil {
					shown = a.view
				}
				shown.draw(terminal)
			}
			asked = time.Time{}
			again = time.After(every)
		case <-again:
			again = nil
			asked = time.Now()
			go ask()
		case <-tick.C:
			if !asked.IsZero() && time.Since(asked) > topPatience {
				shown.err = errors.New("the member does not answer")
			}
			if !paused {
				shown.draw(terminal)
			}
		case key := <-keys:
			switch key {
			case 'q', 'Q', 3, 4: // Ctrl-C and Ctrl-D
				return nil
			case 'p', 'P', ' ':
				paused = !paused
				shown.paused = paused
				shown.draw(terminal)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

// readKeys returns single key presses without waiting for a line. restore resets the terminal.
func readKeys(ctx context.Context, from io.Reader) (keys <-chan byte, restore func()) {
	f := printer.Terminal(from)
	if f == nil {
		return nil, func() {}
	}
	before, err := term.MakeRaw(int(f.Fd()))
	if err != nil {
		return nil, func() {}
	}
	typed := make(chan byte)
	go func() { // ends with the process or the next key
		var key [1]byte
		for {
			if n, err := f.Read(key[:]); n == 0 || err != nil {
				return
			}
			select {
			case typed <- key[0]:
			case <-ctx.Done():
				return
			}
		}
	}()
	return typed, func() { _ = term.Restore(int(f.Fd()), before) }
}

// draw replaces the previous view.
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
	err     error // the last update failed, or is overdue
	paused  bool
}

// styledLine is a line with its style, given as SGR parameters.
type styledLine struct{ text, style string }

const (
	good    = "1;32"
	bad     = "1;31"
	heading = "1"
	faint   = "2"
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
				style = heading
				if more > 0 {
					line += fmt.Sprintf("   and %d more", more)
				}
			}
			all = append(all, styledLine{line, style})
		}
	}
	if height > 0 {
		all = append(all, styledLine{}, styledLine{"q quits, p freezes the screen", faint})
	}
	for i := range all {
		all[i].text = printer.Truncate(printer.Plain(all[i].text), width)
	}
	if height > 0 && len(all) > height {
		all = all[:height]
	}
	return all
}

// shareLines distributes lines among lists, one at a time in rotation.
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

// summary returns the summary at the top.
func (v *topView) summary(now time.Time) []styledLine {
	if v.Member == "" {
		if v.err != nil {
			return []styledLine{{v.err.Error(), bad}}
		}
		return []styledLine{{"loading", faint}}
	}
	verdict := styledLine{"All is well", good}
	if len(v.Problems) > 0 {
		verdict = styledLine{needAttention(v.CountProblems()), bad}
	}
	if v.err != nil {
		since := v.loaded.In(printer.Zone()).Format("15:04:05 MST")
		verdict = styledLine{fmt.Sprintf("Nothing is known since %s, %s ago", since, api.Ago(v.loaded, now)), bad}
	}
	if v.paused {
		verdict.text += "   (frozen, p continues)"
	}
	all := []styledLine{verdict}
	if v.err != nil {
		all = append(all, styledLine{"update failed, showing old data: " + v.err.Error(), bad})
	}
	problems := v.OtherProblems
	if v.Attention == nil { // from a member of an older release
		problems = v.Problems
	}
	for _, problem := range problems {
		all = append(all, styledLine{"- " + problem, ""})
	}
	leader := "no leader is known"
	if v.Leader != "" {
		leader = v.Leader + " has been leader for " + api.Ago(v.Since, now)
	}
	all = append(all, styledLine{
		fmt.Sprintf("%s; %d of %d members reachable", leader, v.Members-len(v.Failed), v.Members), faint,
	})
	switch {
	case v.JobsUnknown:
	case v.At.IsZero(): // from a member of an older release
		all = append(all, styledLine{fmt.Sprintf("jobs: %d; running or waiting executions: %d", v.Jobs, v.Open), faint})
	default:
		all = append(all, styledLine{
			fmt.Sprintf("jobs: %d; running: %d, waiting: %d, retrying: %d; in the last hour: %d succeeded, %d failed",
				v.Jobs, v.Running, v.Waiting, v.Retrying, v.LastHour.Succeeded, v.LastHour.Failed+v.LastHour.Lost),
			faint,
		})
	}
	return all
}

// topSection is a list that may be incomplete.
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
	attention := printer.Table{
		Columns:  []string{"ATTENTION", "FOR", "SINCE", "CAUSE", "CURE", "LAST LINE"},
		Optional: []string{"LAST LINE", "SINCE"},
	}
	listed := map[string]bool{}
	for _, a := range v.Attention {
		since := "-"
		if !a.Since.IsZero() {
			since = api.Ago(a.Since, now)
		}
		attention.Add(a.Job, a.Kind, since, a.Cause, a.Cure.Command, orDash(a.LastLine))
		for _, job := range a.Stranded {
			attention.Add(job, "stranded", since, "behind "+a.Cure.Job, a.Cure.Command, "-")
			listed[job] = true
		}
		listed[a.Job] = true
	}
	add(attention.WithoutEmpty("LAST LINE"), len(attention.Rows)+v.AllAttention-len(listed))
	known := printer.Table{Columns: []string{"ACKNOWLEDGED", "FOR", "BY", "NOTE"}}
	for _, a := range v.Acknowledged {
		known.Add(a.Job, a.Kind, a.Acknowledged.By, orDash(a.Acknowledged.Note))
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
		running.Add(x.JobName, api.Ago(x.StartedAt, now), orDash(x.NodeName), x.Attempt, x.ID)
	}
	add(running, v.Running)
	next := printer.Table{Columns: []string{"NEXT", "IN"}}
	for _, n := range v.Next {
		next.Add(n.Job, api.Ago(now, n.At))
	}
	add(next, 0)
	return all
}
