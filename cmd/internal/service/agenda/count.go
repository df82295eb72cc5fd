package agenda

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

const (
	// maxCounted limits the work, in minutes times schedules. Ten thousand jobs that have different
	// schedules and run every minute of a week need half of it.
	maxCounted = 200_000_000

	defaultBucketNames = 6  // as many as can be read at a glance
	maxBusiest         = 10 // likewise
	maxFree            = 10
	minFreeMinutes     = 5 // minutes
)

// bucket counts the due times in an interval.
type bucket struct {
	count int
	top   []groupCount // the jobs with the most due times first
}

// groupCount is the index of a group of jobs, and how many due times each of its jobs has in a bucket.
type groupCount struct{ jobs, times int32 }

// add counts a group of size jobs. It keeps enough of the most frequent groups to fill in names job names.
func (b *bucket) add(jobs, size, times, names int) {
	b.count += size * times
	i := len(b.top)
	for i > 0 && int(b.top[i-1].times) < times {
		i--
	}
	if i < names {
		b.top = slices.Insert(b.top[:min(len(b.top), names-1)], i, groupCount{int32(jobs), int32(times)})
	}
}

func (b *bucket) due(at time.Time, all []jobGroup, names int) api.Due {
	d := api.Due{At: at, Count: b.count, Jobs: []string{}}
	for _, o := range b.top {
		group := all[o.jobs].names
		d.Jobs = append(d.Jobs, group[:min(len(group), names-len(d.Jobs))]...)
	}
	return d
}

// countDue sums up the due times of all schedules, by bucket and by minute.
func countDue(ctx context.Context, p period, all []jobGroup) (api.Upcoming, error) {
	answer := api.Upcoming{From: p.from, To: p.to, Step: int(p.step.Seconds()), Buckets: []api.Due{}}
	first, step := p.from.Unix()/60, int(p.step/time.Minute)
	minutes := make([]int, int(p.to.Sub(p.from)/time.Minute))
	buckets := make([]bucket, (len(minutes)+step-1)/step)
	var due []schedule.DueMinute
	counted, names := 0, cmp.Or(p.names, defaultBucketNames)
	for jobs, group := range all {
		if ctx.Err() != nil {
			return answer, gateway.ErrClientGone
		}
		answer.Cut = counted > maxCounted
		if answer.Cut {
			break
		}
		due = group.minutes(due, p.from, p.to)
		counted += len(due)
		// Current bucket, its end, and due times in it.
		in := 0
		end := 0
		times := 0
		size := group.size
		for _, m := range due {
			at, n := int(m.Minute-first), m.Times()
			if at >= end {
				if times > 0 {
					buckets[in].add(jobs, size, times, names)
				}
				in = at / step
				end, times = (in+1)*step, 0
			}
			times += n
			minutes[at] += n * size
		}
		if times > 0 {
			buckets[in].add(jobs, size, times, names)
		}
	}
	for i := range buckets {
		if b := &buckets[i]; b.count > 0 {
			answer.Total += b.count
			answer.Buckets = append(answer.Buckets, b.due(p.from.Add(time.Duration(i)*p.step), all, names))
		}
	}
	answer.Busiest, answer.Free = busiest(p, minutes, answer.Total, all), freeSpans(p, minutes)
	return answer, nil
}

// busiest returns the minutes that have unusually many due times, busiest first.
func busiest(p period, minutes []int, total int, all []jobGroup) []api.Due {
	var top []int
	for at, count := range minutes {
		if count < 2 || count*len(minutes) <= total || (len(top) == maxBusiest && minutes[top[maxBusiest-1]] >= count) {
			continue
		}
		i, _ := slices.BinarySearchFunc(top, count, func(at, count int) int { // after those with equal counts
			if minutes[at] >= count {
				return -1
			}
			return 1
		})
		top = slices.Insert(top, i, at)
		top = top[:min(len(top), maxBusiest)]
	}
	found := make([]api.Due, len(top))
	var due []schedule.DueMinute
	for i, at := range top {
		var b bucket
		from := p.from.Add(time.Duration(at) * time.Minute)
		for jobs, group := range all {
			if due = group.minutes(due, from, from.Add(time.Minute)); len(due) > 0 {
				b.add(jobs, group.size, due[0].Times(), defaultBucketNames)
			}
		}
		found[i] = b.due(from, all, defaultBucketNames)
	}
	return found
}

// freeSpans returns the longest gaps without due times.
func freeSpans(p period, minutes []int) []api.Span {
	all := []api.Span{}
	begin := 0
	for at := 0; at <= len(minutes); at++ {
		if at < len(minutes) && minutes[at] == 0 {
			continue
		}
		if at-begin >= minFreeMinutes {
			all = append(all, api.Span{
				From: p.from.Add(time.Duration(begin) * time.Minute),
				To:   p.from.Add(time.Duration(at) * time.Minute),
			})
		}
		begin = at + 1
	}
	slices.SortStableFunc(all, func(x, y api.Span) int { return cmp.Compare(y.To.Sub(y.From), x.To.Sub(x.From)) })
	return all[:min(len(all), maxFree)]
}

// frequentFor is how long a schedule must be due at least hourly to count as frequent. Office hours are longer; a
// few retries at night are shorter.
const frequentFor = 6 * time.Hour

// frequent reports whether a schedule is due at least once an hour for frequentFor, soon after from.
func frequent(s *schedule.Schedule, from time.Time) bool {
	last := from.Add(-1)
	for range 3 { // the first stretch may be nearly over, and the second a short day
		first := s.Next(last)
		if first.IsZero() {
			return false
		}
		for last = first; last.Sub(first) < frequentFor; {
			latest := s.Prev(last.Add(time.Hour))
			if !latest.After(last) {
				break
			}
			last = latest
		}
		if last.Sub(first) >= frequentFor {
			return true
		}
	}
	return false
}

// splitFrequent splits groups of jobs into the frequent ones and the others.
func splitFrequent(all []jobGroup, from time.Time) (hourly, others []jobGroup) {
	for _, group := range all {
		if frequent(group.schedule, from) {
			hourly = append(hourly, group)
		} else {
			others = append(others, group)
		}
	}
	return hourly, others
}
