package cronjob

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

const day = 24 * time.Hour

var descriptors = strings.Fields("@yearly @annually @monthly @weekly @daily @midnight @hourly")

// convertSchedule sets the schedule and its zone, and what depends on the due times. The limits must be set.
func (c *conversion) convertSchedule(to Target) {
	written := c.cronSpec.text("schedule")
	words := strings.Fields(written)
	zone := c.cronSpec.text("timeZone")
	if named, found := schedule.NamedZone(written); found {
		if zone != "" && zone != named {
			c.note("timeZone is ignored, as in Kubernetes, because the schedule names a zone")
		}
		zone = named
		words = words[1:]
	}
	if zone == "" && to.Zone == "" {
		c.note("no timeZone, so assuming UTC: if kube-controller-manager has another zone, set --timezone")
	}
	c.job.Timezone = cmp.Or(zone, to.Zone, "UTC")
	switch {
	case len(words) == 2 && words[0] == "@every":
		c.job.Schedule = c.every(words[1])
	case len(words) == 1 && slices.Contains(descriptors, words[0]):
		c.job.Schedule = words[0]
	case len(words) == 5 && !strings.ContainsAny(written, "@;"):
		c.job.Schedule = fromRobfig(words)
	default:
		c.cronSpec.refuse("schedule", `five fields such as "0 6 * * *", @every, or `+strings.Join(descriptors, ", "))
		return
	}
	spec := schedule.Spec{Name: c.job.Name, Text: c.job.Schedule, Zone: c.job.Timezone}
	if schedule.IsNeverDue(spec) {
		c.note("the schedule %q is never due, and becomes @manually", written)
		c.job.Schedule = "@manually"
		return
	}
	s, err := schedule.Parse(spec)
	if err != nil {
		c.fail("%v", err)
		return
	}
	c.convertLateness(s, to.Now)
	spec.DST = schedule.DST{Gap: schedule.GapSkip, Repeat: schedule.RepeatBoth}
	byClock, err := schedule.Parse(spec)
	if err != nil || differAtDST(s, byClock, to.Now) {
		c.job.DST = &api.DST{Gap: spec.DST.Gap.String(), Repeat: spec.DST.Repeat.String()}
		c.note("as in Kubernetes, DST can skip or double its due time: remove dst to run it once on those days")
	}
}

// fromRobfig translates five fields of robfig/cron, which Kubernetes uses. There, ? is * in every field, and a day must
// match either day field even if one is */2. Here, as in cron, it would have to match both.
func fromRobfig(fields []string) string {
	const dayOfMonth, dayOfWeek = 2, 4
	for i := range fields {
		items := strings.FieldsFunc(fields[i], func(r rune) bool { return r == ',' })
		fields[i] = strings.ReplaceAll(strings.Join(items, ","), "?", "*")
	}
	if !isEveryDay(fields[dayOfMonth]) && !isEveryDay(fields[dayOfWeek]) {
		fields[dayOfMonth] = strings.ReplaceAll(fields[dayOfMonth], "*", "1-31")
		fields[dayOfWeek] = strings.ReplaceAll(fields[dayOfWeek], "*", "0-6")
	}
	return strings.Join(fields, " ")
}

func isEveryDay(field string) bool {
	return slices.ContainsFunc(strings.Split(field, ","), func(item string) bool {
		step, stepped := strings.CutPrefix(item, "*/")
		return item == "*" || (stepped && strings.TrimLeft(step, "0") == "1")
	})
}

// every translates @every, which Kubernetes counts from the last due time, or else from the CronJob's creation.
func (c *conversion) every(length string) string {
	period, err := time.ParseDuration(length)
	if err != nil {
		c.cronSpec.refuse("schedule", "a duration after @every, such as 1h30m")
	}
	if period < time.Minute { // a Job is named after its minute
		c.note("@every %s becomes @every 1m, since Kubernetes creates at most one Job in a minute", length)
		period = time.Minute
	}
	every := "@every " + api.Duration(period.Truncate(time.Second)).Short()
	from := cmp.Or(c.root.child("status").text("lastScheduleTime"), c.metadata.text("creationTimestamp"))
	if from == "" {
		c.note("@every counts from the creation of the job: to keep its times, import the output of `kubectl get`")
		return every
	}
	return every + " from " + from
}

// convertLateness lets the latest missed due time start at any age, as in Kubernetes. By default it has only a day.
func (c *conversion) convertLateness(s *schedule.Schedule, now time.Time) {
	shortest, longest := gaps(s, now)
	window := (longest - time.Hour + day - 1).Truncate(day) // whole days, without the hour of DST
	if c.job.StartDeadline > 0 {
		window = min(window, time.Duration(c.job.StartDeadline))
	}
	if window > day {
		c.job.MisfireWindow = api.DurationOrDefault(window)
	}
	if c.job.Overlap == job.OverlapQueue.String() && time.Duration(c.job.Deadline) > shortest {
		c.note("deadline includes the wait for the previous execution, which activeDeadlineSeconds did not: " +
			"raise it, or use timeout")
	}
}

// gaps returns the least and the greatest time between two due times. It examines all due times of a day, and then
// one for each day until a leap year has passed.
func gaps(s *schedule.Schedule, now time.Time) (shortest, longest time.Duration) {
	first := s.Next(now)
	for at := first; !at.IsZero() && at.Sub(first) < 5*366*day; {
		next := s.Next(at)
		if next.IsZero() {
			break
		}
		gap := next.Sub(s.Prev(next.Add(-1)))
		shortest = min(cmp.Or(shortest, gap), gap)
		longest = max(longest, gap)
		if at.Sub(first) < day || next.Sub(at) > day {
			at = next
		} else {
			at = at.Add(day)
		}
	}
	return shortest, longest
}

// differAtDST reports whether two schedules of one zone have different due times when its clocks change.
func differAtDST(a, b *schedule.Schedule, now time.Time) bool {
	const days = 12 * 366 // until the changes have fallen on each of their dates
	for n := range days {
		from := now.Add(time.Duration(n) * day).In(a.Zone())
		_, before := from.Zone()
		_, after := from.Add(day).Zone()
		if before == after {
			continue
		}
		for at := from.Add(-2 * time.Hour); !at.IsZero() && at.Sub(from) < day+2*time.Hour; at = a.Next(at) {
			if !a.Next(at).Equal(b.Next(at)) {
				return true
			}
		}
	}
	return false
}
