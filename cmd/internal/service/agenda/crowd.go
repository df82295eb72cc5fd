package agenda

import (
	"math"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/rehearse"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// crowdRadius is both the maximum number of minutes by which a job may be moved, and the radius in minutes within which
// other jobs count as load.
const crowdRadius = 60

// Crowd counts the other jobs that are due at a schedule's next due time, and looks for a quieter minute.
func (a *Agenda) Crowd(c *gateway.Client, d Draft) (*api.Crowd, error) {
	due := d.schedule.Next(time.Now())
	if due.IsZero() {
		return &api.Crowd{}, nil
	}
	if err := a.acquire(c, d.catalog); err != nil {
		return nil, err
	}
	defer a.lock.Release(1)
	from := due.UTC().Truncate(time.Minute).Add(-crowdRadius * time.Minute)
	all, err := a.groupJobs(c, &orrerypb.SchedulesRequest{Except: d.job.Name}, from, d.catalog.Pauses)
	if err != nil {
		return nil, err
	}
	hourly, others := splitFrequent(all.groups, from)
	return crowdOf(d.job.Schedule, from, jobsByMinute(others, from), jobsByMinute(hourly, from)), nil
}

// jobsByMinute counts the jobs that are due in each of the 3*crowdRadius minutes after from.
func jobsByMinute(all []jobGroup, from time.Time) []int {
	counts := make([]int, 3*crowdRadius)
	var due []schedule.DueMinute
	for _, group := range all {
		due = group.minutes(due, from, from.Add(3*crowdRadius*time.Minute))
		for _, m := range due {
			counts[m.Minute-from.Unix()/60] += group.size
		}
	}
	return counts
}

// crowdOf describes the minute with the index crowdRadius. The quietest minute is the one farthest from other starts,
// since jobs take time; it is suggested if it has less than half the load.
func crowdOf(schedule string, from time.Time, jobs, hourly []int) *api.Crowd {
	minute := func(i int) api.CrowdedMinute {
		return api.CrowdedMinute{At: from.Add(time.Duration(i) * time.Minute), Jobs: jobs[i], Frequent: hourly[i]}
	}
	load := func(i int) (sum float64) {
		for d := -crowdRadius; d <= crowdRadius; d++ {
			sum += float64(jobs[i+d]+hourly[i+d]) / math.Pow(1+math.Abs(float64(d)), 2)
		}
		return sum
	}
	crowd := &api.Crowd{CrowdedMinute: minute(crowdRadius)}
	if crowd.Jobs+crowd.Frequent == 0 {
		return crowd
	}
	least := load(crowdRadius) / 2
	for later := 1; later < crowdRadius; later++ {
		shifted, ok := rehearse.Shift(schedule, later)
		if l := load(crowdRadius + later); ok && l < least {
			least = l
			crowd.Quiet = &api.QuietMinute{CrowdedMinute: minute(crowdRadius + later), Schedule: shifted}
		}
	}
	return crowd
}
