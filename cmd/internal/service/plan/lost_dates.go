package plan

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// lostDateWarnings returns a warning if an edit takes a due time away that would have run: one that a pause holds, or the
// only one for a date. The callback returns the job before the edit, or nil for a new job.
func lostDateWarnings(k gateway.Catalog, stored func() *orrerypb.JobView, j job.Job, now time.Time) []string {
	pauses := k.Pauses.OfJob(j.Name, j.Scope())
	window, isPaused := pauses.At(now)
	dropsDates := j.Disabled && usesDates(j)
	if !isPaused && !dropsDates && !isDoneForToday(j, k.Config, now) { // most writes need no look at the stored job
		return nil
	}
	view := stored()
	head := wire.Time(view.GetState().GetNextNs())
	if head.IsZero() {
		return nil
	}
	former, before, err := k.Schedule(view)
	if err != nil || former.Disabled || view.GetState().GetDisabled() || (!j.Disabled && former.SameSchedule(j)) {
		return nil
	}
	after, err := schedule.Parse(j.ScheduleSpec(k.Config, wire.Time(view.GetRecord().GetCreatedNs())))
	if err != nil {
		return nil
	}
	if isPaused && !head.After(now) {
		isKept := !j.Disabled && schedule.Agree(before, after, head, now)
		if isKept || !pause.MakesUp(pauses, former.MisfirePolicy(k.Config), before.Prev(now)) {
			return nil
		}
		if !j.Disabled && job.SameButForDays(former, j) {
			return []string{fmt.Sprintf(
				"days: this change skips the due times that the pause %s holds, up to the last day that it closes or opens, "+
					"unless a calendar has changed that day only since; "+
					"dates whose work is still owed stay listed in orrery job attention",
				window.Pause)}
		}
		return []string{fmt.Sprintf(
			"schedule: this change skips the due times that the pause %s holds, from %s on; "+
				"dates whose work is still owed stay listed in orrery job attention",
			window.Pause, head.In(before.Zone()).Format(dueLayout))}
	}
	skip := pause.PendingSkip(k.Pauses, former.Name, former.Scope(), now)
	if j.Disabled && skip != nil && !skip.From.After(head) {
		head = before.Next(pause.LastSkipped(skip)) // the skipped due times would not have run anyway
	}
	switch date := before.DateOf(head); {
	case head.IsZero(), !isAhead(before, date, now):
	case dropsDates:
		return []string{fmt.Sprintf(
			"disabled: the dates from %[1]s on do not run until the job is enabled, and orrery job attention will not list "+
				"them; to run one: orrery job run %[2]s --date %[1]s",
			date, j.Name)}
	case !j.Disabled && hasPassed(after, date, now):
		return []string{fmt.Sprintf(
			"schedule: the new due time for %[1]s has passed, so that date does not run; to run it: orrery job run %[2]s --date %[1]s",
			date, j.Name)}
	}
	return nil
}

// usesDates reports whether a job's own definition shows that a run for one date does not make up for another.
func usesDates(j job.Job) bool {
	return j.ForDate.Shift() != 0 || j.FinishBy != "" || job.ReadsDate(&j)
}

// WarnOfDisabling warns the caller if disabling a job skips due times that a pause holds, or dates that count. Call it
// before the change.
func WarnOfDisabling(c *gateway.Client, name string) {
	k, err := c.RecentCatalog()
	if err != nil {
		return
	}
	view, err := c.PeekJob(name)
	if err != nil {
		return // the change reports that
	}
	job := gateway.DefinitionOf(view)
	job.Disabled = true
	c.Warn(name, lostDateWarnings(k, func() *orrerypb.JobView { return view }, job, time.Now())...)
}

// isDoneForToday reports whether a job has had a due time for today's date, and has no more for it.
func isDoneForToday(j job.Job, cfg job.ClusterConfig, now time.Time) bool {
	s, err := schedule.Parse(j.ScheduleSpec(cfg, now))
	return err == nil && s != nil && hasPassed(s, s.DateOf(now), now)
}

// isAhead reports whether no due time of a schedule has been for a date so far.
func isAhead(s *schedule.Schedule, date schedule.Date, now time.Time) bool {
	last := s.Prev(now)
	return last.IsZero() || s.DateOf(last) < date
}

// hasPassed reports whether a schedule has due times for a date, and all of them are past.
func hasPassed(s *schedule.Schedule, date schedule.Date, now time.Time) bool {
	if next := s.Next(now); !next.IsZero() && s.DateOf(next) == date {
		return false
	}
	last := s.Reaching(now.AddDate(0, 0, -2)).Prev(now)
	return !last.IsZero() && s.DateOf(last) == date
}
