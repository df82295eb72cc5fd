package agenda

import (
	"cmp"
	"hash/maphash"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Limits of a request.
const (
	maxUpcomingSpan = 35 * 24 * time.Hour // a month plus the rest of its first and last weeks
	maxBuckets      = 7 * 24 * 60         // the minutes of a week
	maxWindows      = 100                 // of each pause

	// Names in all buckets together, if more than defaultBucketNames per bucket are requested.
	maxNamed = 60_000
)

// Query asks for the number of due times over a period.
type Query struct {
	From, To time.Time     // zero: now, and one day later
	Step     time.Duration // length of a bucket, in whole minutes; 0: five
	Job      string        // a pattern of names; "": all
	Search   string        // part of the name, display name, owner or command
	Fold     bool          // omit frequent jobs
	Names    int           // of jobs, in each bucket; 0: six
}

// period is a valid Query, and the key of its cached response.
type period struct {
	from, to time.Time
	step     time.Duration
	job      string // a pattern of names
	search   string
	masked   bool // search does not cover possible secrets
	fold     bool // omit frequent jobs
	names    int  // names per bucket; 0 is defaultBucketNames
}

func periodOf(c *gateway.Client, q Query, now time.Time) (period, error) {
	p := period{
		from: cmp.Or(q.From, now).UTC().Truncate(time.Minute), to: q.To.UTC(), step: cmp.Or(q.Step, 5*time.Minute),
		job: q.Job, search: strings.TrimSpace(q.Search), masked: !c.SeesAllSecrets(), fold: q.Fold, names: q.Names,
	}
	if q.To.IsZero() {
		p.to = p.from.Add(24 * time.Hour)
	}
	if late := p.to.Sub(p.to.Truncate(time.Minute)); late > 0 {
		p.to = p.to.Add(time.Minute - late)
	}
	_, wrong := path.Match(p.job, "")
	switch length := p.to.Sub(p.from); {
	case length <= 0 || length > maxUpcomingSpan:
		return p, check.Invalidf("to %s: expected a time after from (%s) and at most %d days later",
			p.to.Format(time.RFC3339), p.from.Format(time.RFC3339), maxUpcomingSpan/(24*time.Hour))
	case p.step%time.Minute != 0:
		return p, check.Invalidf("step %s: expected whole minutes, such as 5m or 1h", p.step)
	case length > maxBuckets*p.step:
		return p, check.Invalidf("step %s: results in more than %d buckets: expected at least %s",
			p.step, maxBuckets, (length/maxBuckets + time.Minute - 1).Truncate(time.Minute))
	case p.names > defaultBucketNames && p.names*int((length+p.step-1)/p.step) > maxNamed:
		return p, check.Invalidf(
			"names %d: results in more than %d names in all buckets: expected fewer, or a shorter period",
			p.names, maxNamed,
		)
	case wrong != nil:
		return p, check.Invalidf("job %q: expected a name; * and ? are wildcards", p.job)
	}
	return p, nil
}

// cachedUpcoming is a cached answer, valid as long as the groups of jobs are the same.
type cachedUpcoming struct {
	period
	jobs   uint64 // hash of the groups, and of the revision of the pauses
	answer api.Upcoming
}

// maxCachedUpcoming is the number of cached answers: a few open calendar pages, each with its days and hours.
const maxCachedUpcoming = 16

// Upcoming returns the number of due times over a period. The error is Invalid if the query exceeds a limit.
func (a *Agenda) Upcoming(c *gateway.Client, q Query) (answer api.Upcoming, err error) {
	p, err := periodOf(c, q, time.Now())
	if err != nil {
		return answer, err
	}
	k, err := c.Catalog()
	if err != nil {
		return answer, err
	}
	if err := a.acquire(c, k); err != nil {
		return answer, err
	}
	defer a.lock.Release(1)
	answer, err = a.answer(c, p, k)
	answer.Paused = k.SchedulePaused
	answer.Holidays = holidays(k.Config.Calendars, p.from, p.to)
	answer.Pauses = k.Windows(k.ShownPauses(), p.from, p.to, maxWindows)
	return answer, err
}

// answer counts the due times, or returns the cached answer.
func (a *Agenda) answer(c *gateway.Client, p period, k gateway.Catalog) (api.Upcoming, error) {
	req := &orrerypb.SchedulesRequest{
		Job:    p.job,
		Search: p.search,
		Masked: p.masked,
		Names:  uint32(max(p.names, defaultBucketNames)),
	}
	grouped, err := a.groupJobs(c, req, p.from, k.Pauses)
	if err != nil {
		return api.Upcoming{}, err
	}
	maphash.WriteComparable(&grouped.hash, k.Revision)
	jobs := grouped.hash.Sum64()
	for _, known := range a.answers {
		if known.period == p && known.jobs == jobs {
			return known.answer, nil
		}
	}
	var folded []jobGroup
	all := grouped.groups
	if p.fold {
		folded, all = splitFrequent(all, p.from)
	}
	answer, err := countDue(c.Context(), p, all)
	if err != nil {
		return answer, err
	}
	for _, group := range folded {
		answer.Folded += group.size
	}
	a.answers = append(a.answers, cachedUpcoming{p, jobs, answer})
	a.answers = a.answers[max(0, len(a.answers)-maxCachedUpcoming):]
	return answer, nil
}

// holidays returns the dates of all calendars in a period, at most maxHolidays. Weekdays would drown the others.
func holidays(calendars *schedule.Calendars, from, to time.Time) (all []api.Holiday) {
	const maxHolidays = 1000
	for _, c := range calendars.All() {
		c.Dates = slices.DeleteFunc(slices.Clone(c.Dates), func(entry string) bool {
			return strings.TrimSpace(entry) >= "A"
		})
		dates := schedule.NewCalendars(c)
		// In any time zone.
		for date := schedule.DateOf(from, time.UTC) - 1; date <= schedule.DateOf(to, time.UTC)+1; date++ {
			if name, has := dates.On(c.Name, date); has && len(all) < maxHolidays {
				all = append(all, api.Holiday{Date: date.String(), Calendar: c.Name, Name: name})
			}
		}
	}
	return all
}
