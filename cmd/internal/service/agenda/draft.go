package agenda

import (
	"time"
	"unicode/utf16"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
)

// Draft is a schedule that has not been saved yet.
type Draft struct {
	catalog  gateway.Catalog
	job      job.Job   // only the name, the scope and what determines due times
	created  time.Time // of the job with that name; now if there is none
	schedule *schedule.Schedule
}

// ParseDraft parses the schedule of a job. Its name may be that of a stored one, or empty. If the schedule is invalid,
// the error is a [gateway.Refusal] with the position of the mistake.
func ParseDraft(c *gateway.Client, j job.Job) (d Draft, err error) {
	d.catalog, err = c.Catalog()
	if err != nil {
		return d, err
	}
	if j.Schedule == "" {
		return d, check.Invalidf(`schedule: missing: expected one such as "0 30 2 * * *", @every 90s or @manually`)
	}
	d.job = j
	d.created = time.Now()
	if j.Name != "" {
		if view, err := c.PeekJob(j.Name); err == nil {
			d.created = wire.Time(view.GetRecord().GetCreatedNs())
			d.job.Metadata = view.GetRecord().GetJob().GetMetadata()
		}
	}
	spec := d.job.ScheduleSpec(d.catalog.Config, d.created)
	spec.Stored = false
	d.schedule, err = schedule.Parse(spec)
	if err != nil {
		return d, &gateway.Refusal{Cause: check.Invalidf("%s", err), At: mistakeAt(spec)}
	}
	return d, nil
}

// mistakeAt returns the position of a mistake in UTF-16 units, as used by JavaScript, or nil if unknown.
func mistakeAt(spec schedule.Spec) *int {
	at, known := schedule.MistakeAt(spec)
	if !known {
		return nil
	}
	units := len(utf16.Encode([]rune(spec.Text[:at])))
	return &units
}

// Check describes the schedule, with its next count due times and its possible mistakes.
func (d Draft) Check(count int) api.ScheduleCheck {
	now, cfg := time.Now(), d.catalog.Config
	return api.ScheduleCheck{
		ScheduleText: api.DescribeSchedule(d.job, cfg, d.created),
		Timezone:     d.schedule.Zone().String(),
		Next:         OccurrencesOf(d.job, d.schedule, d.catalog.Pauses, now, count),
		Warnings:     api.NotNull(d.job.Warnings(cfg, now)),
	}
}
