package describe

import (
	"fmt"
	"io"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/output"
	"github.com/orrery-scheduler/orrery/cmd/internal/cli/printer"
)

// PrintPause prints one line that says what a pause covers, and which command ends it. It prints nothing if w is nil.
func PrintPause(to io.Writer, w *api.Window) {
	if w != nil {
		undo := map[bool]string{true: "undo that", false: "end it"}[w.Cause == api.PauseBySkip]
		fmt.Fprintln(to, printer.Plain(PauseWindow(*w)+": run orrery resume "+w.Pause+" to "+undo))
	}
}

// PauseWindow says what a pause covers and when, in a sentence such as "deploy pauses all jobs with no end". A window
// is one span of time in which a pause is in force.
func PauseWindow(w api.Window) string {
	switch {
	case w.Cause == api.PauseBySkip && w.Last.After(w.From):
		return fmt.Sprintf("%s skips its runs from %s to %s", w.Job, printer.Time(w.From), printer.Time(w.Last))
	case w.Cause == api.PauseBySkip:
		return fmt.Sprintf("%s skips its run of %s", w.Job, printer.Time(w.From))
	}
	text := w.Pause + " pauses " + w.Whom
	if !w.Active {
		text += " from " + printer.Time(w.From)
	}
	if w.Until.IsZero() {
		return text + " with no end"
	}
	return text + " until " + printer.Time(w.Until)
}

// HeldTable returns a row for each job whose due times a pause holds back. Without such jobs, the table has no header
// either.
func HeldTable(h api.Held) (t printer.Table) {
	for _, j := range h.Jobs {
		t.Columns = []string{"JOB", "MISSED", "FIRST", "LAST", "POLICY", "WILL RUN", "TOO OLD", "STILL PAUSED BY"}
		t.Add(j.Job, j.Due, j.First, j.Last, j.Missed, j.Runs, output.OrDash(j.Lost), output.OrDash(j.PausedBy))
	}
	return t.WithoutEmpty("TOO OLD", "STILL PAUSED BY")
}

// PrintHeldSummary prints how many due times a pause holds back, and how many of them will run, stay paused or be
// skipped as too old. It prints nothing if all these counts are zero.
func PrintHeldSummary(w io.Writer, h api.Held) {
	if h.Due > 0 {
		fmt.Fprintf(w, "%s of %s in the pause; %d will run when it ends\n",
			printer.Plural(h.Due, "due time"), printer.Plural(h.AllJobs, "job"), h.Runs)
	}
	if h.StillHeld > 0 {
		by := "another pause"
		if h.SchedulePaused {
			by = "the pause of the whole schedule"
		}
		fmt.Fprintf(w, "%s still holds %d of them: what runs of those is decided when it ends\n", by, h.StillHeld)
	}
	if h.Lost > 0 {
		fmt.Fprintf(w, "warning: %s will be skipped as too old: raise the jobs' misfire_window to keep them\n",
			printer.Plural(h.Lost, "run"))
	}
}
