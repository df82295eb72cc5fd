package runs

import (
	"cmp"
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/pauses"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A manual run can do the work of a due time that has not fired yet. That due time is then skipped by a pause, which the
// user can see and remove.

// skipDueFor follows a manual run that does the owed work of a date. An edit may have given the job a new due time for
// that date, which would do the work again.
func skipDueFor(c *gateway.Client, view *orrerypb.JobView, date orrery.Date) {
	k, _ := c.Catalog() // without it, a schedule with a calendar is not read
	job, times, err := k.Schedule(view)
	if err != nil || job.Disabled {
		return
	}
	due := schedule.OnlyDueAhead(times, date, time.Now())
	if due.IsZero() {
		return
	}
	fate := "so it is skipped; to let it run, use orrery resume " + pauses.SkipName(c, k, job.Name, job.Scope())
	if err := pauses.SkipDueTime(c, job.Name, due); err != nil {
		fate = fmt.Sprintf("and could not be skipped: %v; use orrery job skip %s", err, job.Name)
	}
	c.Warn("", fmt.Sprintf("The due time %s is also for the date %s, %s.",
		due.In(times.Zone()).Format(time.DateTime), date, fate))
}

// skipHeldDueFor follows a manual run without values for a date, or for today if date is zero. A pause may hold the
// due time of that date, and its catch-up would do the work again. view is the job before the run, and may be nil.
func skipHeldDueFor(c *gateway.Client, view *orrerypb.JobView, date orrery.Date) {
	head, now := wire.Time(view.GetState().GetNextNs()), time.Now()
	if head.IsZero() || head.After(now) {
		return
	}
	k, _ := c.Catalog() // without it, no pause is known
	job, times, err := k.Schedule(view)
	if err != nil || job.Disabled {
		return
	}
	own := k.Pauses.OfJob(job.Name, job.Scope())
	_, isPaused := own.At(now)
	if !isPaused && !k.SchedulePaused {
		return
	}
	date = cmp.Or(date, job.DateAt(k.Config, now))
	due := schedule.OnlyDueSince(times, date, head, now)
	if due.IsZero() || pause.Skips(own, due, times.Misfire(job.MisfirePolicy(k.Config))) {
		return
	}
	name, err := pauses.SkipHeld(c, k, job, date, due)
	fate := "so it is skipped; to let it run after the pause, use orrery pause delete " + name
	if err != nil {
		fate = fmt.Sprintf("and could not be skipped, so the job will run again after the pause: %v", err)
	}
	c.Warn("", fmt.Sprintf("A pause holds the due time %s, which is also for the date %s, %s.",
		due.In(times.Zone()).Format(time.DateTime), date, fate))
}
