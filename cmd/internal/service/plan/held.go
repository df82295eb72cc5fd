package plan

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// heldWarnings returns a warning if an edit skips due times that a pause holds, and that would have run at its end. The
// callback returns the job before the edit, or nil for a new job.
func heldWarnings(k gateway.Catalog, stored func() *orrerypb.JobView, job orrery.Job, now time.Time) []string {
	pauses := k.Pauses.OfJob(job.Name, job.Scope())
	window, isPaused := pauses.At(now)
	if !isPaused || job.Disabled {
		return nil
	}
	view := stored()
	head := wire.Time(view.GetState().GetNextNs())
	if head.IsZero() || head.After(now) {
		return nil
	}
	former, before, err := k.Schedule(view)
	job.Former = jobs.Replacing(job, former, k.Config, now)
	if err != nil || former.Disabled || former.SameSchedule(job) {
		return nil
	}
	after, err := orrery.ParseSchedule(job.ScheduleSpec(k.Config, wire.Time(view.GetRecord().GetCreatedNs())))
	if err != nil || schedule.Agree(before, after, head, now) {
		return nil
	}
	if !pause.MakesUp(pauses, former.MisfirePolicy(k.Config), before.Prev(now)) {
		return nil
	}
	return []string{fmt.Sprintf(
		"schedule: this edit skips the due times that the pause %s holds, from %s on; to run them, resume the pause first",
		window.Pause, head.In(before.Zone()).Format(dueLayout))}
}
