package runs

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A backfill keeps its failed dates. One is settled if its work has since been done or dismissed, or is under way.

// settledDates returns the settled dates of a job in a backfill. A cancelled date needs no attention although it is not
// done, so the history must also show what has settled a date.
func settledDates(c *gateway.Client, backfill uint64, part *orrerypb.BackfillJob) ([]int32, error) {
	if len(part.FailedDates) == 0 {
		return nil, nil
	}
	concerns, _, err := c.Concerns(part.Name, time.Now())
	if err != nil {
		return nil, err
	}
	dates := slices.DeleteFunc(slices.Clone(part.FailedDates), func(date int32) bool {
		return slices.ContainsFunc(concerns, func(k *orrerypb.Concern) bool {
			return k.Job == part.Name && k.GetUndone().GetDate() == date && k.Repairing == 0
		})
	})
	if len(dates) == 0 {
		return nil, nil
	}
	kept, _, err := c.Executions(&orrerypb.ListExecutionsRequest{Job: part.Name, Ascending: true}, gateway.All)
	return slices.DeleteFunc(dates, func(date int32) bool { return !isSettled(backfill, date, kept) }), err
}

// isSettled reports whether a job's history, oldest first, makes up for each execution of a date that did not succeed
// in a backfill.
func isSettled(backfill uint64, date int32, kept []*orrerypb.ExecutionRecord) bool {
	var unsuccessful, settled int
	var subject uint64
	for _, x := range kept {
		if x.Date != date || x.Id < backfill {
			continue
		}
		outcome := orrery.Outcome(x.Outcome)
		doesWork := outcome == orrery.OutcomeSucceeded || outcome == orrery.OutcomeNone
		if x.Backfill == backfill && !doesWork {
			unsuccessful++
			subject = x.Subject
		}
		standsIn := x.Backfill != backfill && (x.Repairs != 0 || x.Subject == subject)
		if x.Dismissed || (doesWork && standsIn) {
			settled++
		}
	}
	return settled >= max(1, unsuccessful)
}

// warnOfRepeats warns of the dates that a plan for the failed dates of a job's latest backfill runs again, although they
// have succeeded or are settled. It returns them.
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
		settled, err := settledDates(c, former[0].Id, part)
		if err != nil {
			return nil, err
		}
		if dates := plan.repeats(part, settled); len(dates) > 0 {
			c.Warn(part.Name, "this repeats "+api.ListNames(formatDates(dates))+", where its work is done, dismissed or "+
				"under way; orrery job attention lists what is left, and how to retry only that")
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
		texts = append(texts, orrery.Date(date).String())
	}
	return texts
}
