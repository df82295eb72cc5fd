package agenda

import (
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/runs"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// Outlook returns the warnings, pauses and backfill of a job.
func Outlook(c *gateway.Client, name string) (o api.Outlook, err error) {
	view, err := c.Job(name)
	if err != nil {
		return o, err
	}
	k, err := c.Catalog()
	if err != nil {
		return o, err
	}
	job, state := gateway.DefinitionOf(view), view.GetState()
	o.Warnings = WaitWarnings(c, job, k.Config)
	o.Bookings = int(state.GetBookings() - state.GetBookingsHeld())
	o.Pauses = api.NotNull(k.Windows(k.Pauses.OfJob(job.Name, job.Scope()), time.Now(), time.Time{}, 1))
	for _, name := range job.Days.Calendars() {
		o.Warnings = append(o.Warnings, k.Config.Calendars.Warning(name, k.Today()))
	}
	o.Warnings = api.NotNull(nonEmpty(o.Warnings...))
	if state.GetBackfills()+state.GetAwaiting() > 0 {
		b, err := runs.Backfill(c, name)
		if err != nil {
			return o, err
		}
		if b.Waiting+b.Running > 0 {
			o.Backfill = &b
		}
	}
	return o, nil
}

// WaitWarnings is [api.ChainWarnings] with the stored jobs.
func WaitWarnings(c *gateway.Client, j job.Job, cfg job.ClusterConfig) []string {
	return api.ChainWarnings(j, cfg, time.Now(), func(name string) (job.Job, bool) {
		view, err := c.PeekJob(name)
		return gateway.DefinitionOf(view), err == nil
	})
}
