package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// exclusion reports whether days keeps a schedule, which may be nil, from being due on the day of a time.
func exclusion(s *orrery.Schedule, at time.Time) (orrery.Exclusion, bool) {
	if s == nil {
		return orrery.Exclusion{}, false
	}
	return s.Excluded(orrery.DateOf(at, s.Zone()))
}

// aboutPause returns a sentence, with a leading space, on the pause that covers a job at a time, or "".
func aboutPause(all orrery.Pauses, job orrery.Job, at time.Time) string {
	w, paused := all.OfJob(job.Name, job.Scope()).At(at)
	if !paused {
		return ""
	}
	return fmt.Sprintf(" The pause %s covers the job %s.", w.Pause, until(w))
}

func until(w orrery.PauseWindow) string {
	if w.Until.IsZero() {
		return "until it is resumed"
	}
	return "until " + formatTime(w.Until)
}

// drainPaused treats members in a pause as draining, as the leader does. It returns a phrase for each of them.
func (c *Cluster) drainPaused() map[string]string {
	phrases := map[string]string{}
	c.Members = slices.Clone(c.Members)
	for i, m := range c.Members {
		if w, paused := c.Pauses.OfMember(m.Tags).At(c.Now); paused {
			c.Members[i].Drains, phrases[m.Member] = true, "is in the pause "+w.Pause+" "+until(w)
		}
	}
	return phrases
}

// aboutDate returns sentences, with a leading space, on the date of an execution, or "" if that is simply its day.
func (c Cluster) aboutDate(r *orrerypb.ExecutionRecord, job orrery.Job, created time.Time) (text string) {
	if s, err := orrery.ParseSchedule(job.ScheduleSpec(c.Config, created)); err == nil && r.GetDueNs() != 0 {
		if moved := s.Moved(wire.Time(r.GetDueNs())); moved != "" {
			text = " It was due on that day " + moved + "."
		}
	}
	date, day := orrery.Date(r.GetDate()), job.DateAt(c.Config, wire.Time(cmp.Or(r.GetDueNs(), r.GetCreatedNs())))-job.ForDate.Shift()
	switch {
	case r.GetBackfill() != 0:
		text += fmt.Sprintf(" It is the run for %s in backfill %d.", date, r.GetBackfill())
	case date != 0 && date != day:
		text += fmt.Sprintf(" It is the run for %s.", date)
	}
	return text
}

// awaited names the jobs that an execution waits for, or did when it was skipped.
func awaited(r *orrerypb.ExecutionRecord) string { return strings.Join(r.GetWaitsFor(), " and ") }

// aboutAwaited returns a sentence, with a leading space, for each job that an execution waits for: how it last ended.
func (c Cluster) aboutAwaited(r *orrerypb.ExecutionRecord) (text string) {
	if r.GetBackfill() != 0 || r.GetClosedNs() != 0 { // the state has other ends than those that count
		return ""
	}
	date := orrery.Date(r.GetDate())
	for _, name := range r.GetWaitsFor() {
		view, err := c.State.Job(name)
		if outcome := store.EndOn(view.GetState().GetEnds(), date); outcome != orrery.OutcomeNone {
			text += fmt.Sprintf(" The latest run of %s for %s ended as %v: run it again.", name, date, outcome)
		} else if err == nil {
			text += fmt.Sprintf(" No run of %s for %s has ended.", name, date)
		}
	}
	return text
}
