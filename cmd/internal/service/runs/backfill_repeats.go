package runs

import (
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// warnOfRepeats warns of the dates that a plan for the failed dates of a job's latest backfill runs again, although they
// have succeeded or are done, dismissed or under way. It returns them.
func warnOfRepeats(c *gateway.Client, names []string, plan backfillPlan) (all []int32, err error) {
	former, err := c.AsMember().Backfills(names[0])
	if len(former) == 0 {
		return nil, err
	}
	parts, _, err := partsFrom(c, former[0], names)
	if err != nil {
		return nil, err
	}
	for _, part := range parts {
		if !c.SeesJob(part.Name) {
			continue
		}
		settled, err := c.SettledDates(former[0].Id, part)
		if err != nil {
			return nil, err
		}
		if dates := plan.repeats(part, settled); len(dates) > 0 {
			c.Warn(part.Name, "this repeats "+api.ListNames(formatDates(dates))+", "+
				"although that work is already done, dismissed or under way; "+
				"orrery job attention lists what is left, and how to retry only that")
			all = append(all, dates...)
		}
	}
	return ascending(all), nil
}

// repeats returns the dates that a job of the former backfill runs again without need.
func (p backfillPlan) repeats(former *orrerypb.BackfillJob, settled []int32) (dates []int32) {
	for _, date := range settled {
		isRepaired := slices.ContainsFunc(p.broken, func(x *orrerypb.ExecutionRecord) bool {
			return x.JobName == former.Name && x.Date == date
		})
		if isRepaired || slices.Contains(p.command.GetRequest().GetDates(), date) {
			dates = append(dates, date)
		}
	}
	for _, named := range p.command.GetJobs() {
		for _, date := range named.Dates {
			if named.Job == former.Name && !slices.Contains(former.FailedDates, date) {
				dates = append(dates, date)
			}
		}
	}
	return ascending(dates)
}

func formatDates(dates []int32) (texts []string) {
	for _, date := range dates {
		texts = append(texts, schedule.Date(date).String())
	}
	return texts
}
