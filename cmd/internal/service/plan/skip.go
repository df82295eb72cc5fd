package plan

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/api/definition"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// skipWarnings returns warnings if an edit moves or removes a due time that the user has skipped with `orrery job
// skip`. The callback returns the job before the edit, or nil for a new job.
func skipWarnings(k gateway.Catalog, stored func() *orrerypb.JobView, j job.Job, now time.Time) []string {
	skip := pause.PendingSkip(k.Pauses, j.Name, j.Scope(), now)
	if skip == nil {
		return nil
	}
	view := stored()
	if view == nil {
		return nil
	}
	_, before, err := k.Schedule(view)
	if err != nil {
		return nil
	}
	after, err := schedule.Parse(j.ScheduleSpec(k.Config, wire.Time(view.GetRecord().GetCreatedNs())))
	if err != nil {
		return nil
	}
	first, last, _ := pause.MoveSkip(skip, before, after, now)
	var warnings []string
	for _, end := range slices.Compact([]movedEnd{{skip.From, first}, {pause.LastSkipped(skip), last}}) {
		if !end.from.After(now) || !schedule.IsDueTime(before, end.from) || schedule.IsDueTime(after, end.from) {
			continue
		}
		fate := "no longer exists, and no other due time is skipped instead; check orrery job next " + j.Name
		if !end.to.Equal(end.from) {
			fate = fmt.Sprintf("moves to %s, and stays skipped; orrery resume %s undoes that",
				end.to.In(after.Zone()).Format(dueLayout), skip.Name)
		}
		warnings = append(warnings, "schedule: the skipped due time "+end.from.In(before.Zone()).Format(dueLayout)+" "+fate)
	}
	was, is := countDue(before, skip.From, pause.LastSkipped(skip), now), countDue(after, first, last, now)
	if is > was {
		count := strconv.Itoa(is)
		if is == maxCounted {
			count = "at least " + count
		}
		warnings = append(warnings, fmt.Sprintf(
			"schedule: the pause %[1]s now skips %[2]s due times instead of %[3]d; to choose them again, "+
				"run orrery resume %[1]s, and then orrery job skip %[4]s", skip.Name, count, was, j.Name))
	}
	return warnings
}

// maxCounted bounds the work of [countDue] for a schedule that is due every second.
const maxCounted = 1000

// countDue counts the due times from first to last that come after now, up to maxCounted. s may be nil.
func countDue(s *schedule.Schedule, first, last, now time.Time) (n int) {
	if s == nil {
		return 0
	}
	from := slices.MaxFunc([]time.Time{first.Add(-1), now}, time.Time.Compare)
	for due := s.Next(from); !due.IsZero() && !due.After(last) && n < maxCounted; due = s.Next(due) {
		n++
	}
	return n
}

// warnOfIdleSkips adds a warning to each pause of `orrery job skip` that the list writes, and that skips nothing. That
// happens when an export goes to a cluster on which the job is due on other days, for example under other rules.
func (l *List) warnOfIdleSkips() {
	for i, ch := range l.named {
		if ch.Kind != api.KindPause || ch.Action == api.ActionNone {
			continue
		}
		skip := wire.ToPause(ch.Named)
		if !pause.IsSkip(&skip) || !pause.LastSkipped(&skip).After(l.now) {
			continue
		}
		schedules := l.schedulesOf(skip.Jobs[0])
		isSkipped := func(s *schedule.Schedule) bool { return schedule.IsDueTime(s, pause.LastSkipped(&skip)) }
		if len(schedules) > 0 && !slices.ContainsFunc(schedules, isSkipped) {
			l.named[i].Warnings = append(ch.Warnings, fmt.Sprintf(
				"job %[1]s is not due at the time that this pause skips: check orrery job next %[1]s, and skip again", skip.Jobs[0]))
		}
	}
}

// schedulesOf returns the valid schedules that a job has before and after the list is applied.
func (l *List) schedulesOf(name string) (all []*schedule.Schedule) {
	created := l.now
	if view := l.existing[name].view(); view != nil {
		created = wire.Time(view.GetRecord().GetCreatedNs())
		if _, stored, err := l.catalog.Schedule(view); err == nil {
			all = append(all, stored)
		}
	}
	if listed := l.wanted.byName[name]; listed != nil {
		job := l.decode(listed).job
		if written, err := schedule.Parse(job.ScheduleSpec(l.catalog.Config, created)); err == nil {
			all = append(all, written)
		}
	}
	return all
}

// movedEnd is the first or the last due time that `orrery job skip` has skipped, before and after an edit of the job.
type movedEnd struct{ from, to time.Time }

// keepMovedSkips prevents an outdated export from moving a pause of `orrery job skip` back: such a pause in submitted
// gets the stored period. An error means that a job or a pause could not be read.
func keepMovedSkips(c *gateway.Client, k gateway.Catalog, submitted ...*definition.Definition) error {
	for _, read := range submitted {
		n := read.Named
		outdated, err := isOutdatedSkip(c, k, n)
		if err != nil {
			return err
		}
		if outdated {
			current := api.FromNamed(k.Record(api.KindPause, n.Pause).GetNamed())
			n.From = current.From
			n.Until = current.Until
			n.Timezone = current.Timezone
		}
	}
	return nil
}

// isOutdatedSkip reports whether n is the pause of `orrery job skip` as it was before its due time moved. For example,
// the stored pause has followed the due time from the 3rd to the 4th, and n still has the period on the 3rd.
func isOutdatedSkip(c *gateway.Client, k gateway.Catalog, n *api.Named) (bool, error) {
	stored := k.Pause(n.Pause)
	sent, _ := n.ToPause(k.Config) // validateNamed reports any error
	if stored == nil || !pause.IsSkip(&stored.Pause) || !pause.IsSkip(&sent) {
		return false, nil
	}
	view, err := c.PeekJob(sent.Jobs[0])
	if err != nil {
		return false, readFailure(err)
	}
	_, times, err := k.Schedule(view)
	if err != nil {
		return false, nil // without a valid schedule, the job has no due time to skip
	}
	endsAtDueTime := func(p *pause.Pause) bool { return schedule.IsDueTime(times, pause.LastSkipped(p)) }
	if !endsAtDueTime(&stored.Pause) || endsAtDueTime(&sent) {
		return false, nil
	}
	return hadWindow(c, sent)
}

// hadWindow reports whether any stored version of the pause p has the same From and Until as p. If no version has, the
// period in p is a deliberate edit, and does not come from an old export.
func hadWindow(c *gateway.Client, p pause.Pause) (bool, error) {
	versions, err := c.Named(api.KindPause, p.Name, true)
	if err != nil {
		return false, readFailure(err)
	}
	return slices.ContainsFunc(versions, func(v api.NamedView) bool {
		former, _ := v.Definition.ToPause(job.ClusterConfig{})
		return former.From.Equal(p.From) && former.Until.Equal(p.Until)
	}), nil
}
