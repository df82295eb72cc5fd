package httpapi

import (
	"cmp"
	"context"
	"hash/maphash"
	"math"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/rehearse"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Limits of a request.
const (
	longestAhead = 35 * 24 * time.Hour // a month plus the rest of its first and last weeks
	maxBuckets   = 7 * 24 * 60         // the minutes of a week
	maxNamed     = 60_000              // in all buckets, if more than namesOfBucket are asked for
)

// period is the content of a request.
type period struct {
	from, to time.Time
	step     time.Duration
	job      string // a pattern of names
	search   string
	masked   bool // search does not cover possible secrets
	fold     bool // without frequent jobs
	names    int  // of each bucket; 0 is namesOfBucket
}

func (c *call) calendarPeriod(now time.Time) (p period, err error) {
	from, to, err := c.period()
	if err != nil {
		return p, err
	}
	if p.step, err = c.duration("step", longestAhead); err != nil {
		return p, err
	}
	p.job, p.search, p.masked = c.text("job"), strings.TrimSpace(c.text("search")), !c.seesSecrets()
	p.step, p.fold = cmp.Or(p.step, 5*time.Minute), c.has("fold")
	if p.names, err = c.number("names", 0, maxBulk); err != nil {
		return p, err
	}
	p.from, p.to = now, wire.Time(to)
	if from != 0 {
		p.from = wire.Time(from)
	}
	p.from = p.from.UTC().Truncate(time.Minute)
	if to == 0 {
		p.to = p.from.Add(24 * time.Hour)
	}
	if late := p.to.Sub(p.to.Truncate(time.Minute)); late > 0 {
		p.to = p.to.Add(time.Minute - late)
	}
	_, wrong := path.Match(p.job, "")
	switch length := p.to.Sub(p.from); {
	case length <= 0 || length > longestAhead:
		return p, orrery.Invalidf("to %s: expected a time after from (%s) and at most %d days later", p.to.Format(time.RFC3339), p.from.Format(time.RFC3339), longestAhead/(24*time.Hour))
	case p.step%time.Minute != 0:
		return p, orrery.Invalidf("step %s: expected whole minutes, such as 5m or 1h", p.step)
	case length > maxBuckets*p.step:
		return p, orrery.Invalidf("step %s: makes more than %d buckets: expected at least %s", p.step, maxBuckets, (length/maxBuckets + time.Minute - 1).Truncate(time.Minute))
	case p.names > namesOfBucket && p.names*int((length+p.step-1)/p.step) > maxNamed:
		return p, orrery.Invalidf("names %d: makes more than %d in all buckets: expected fewer, or a shorter period", p.names, maxNamed)
	case wrong != nil:
		return p, orrery.Invalidf("job %q: expected a name; * and ? are wildcards", p.job)
	}
	return p, nil
}

// calendar caches the schedules of all jobs and recent answers. It handles one request at a time, since
// counting the due times of many jobs keeps a processor busy.
type calendar struct {
	turn      room
	cfg       orrery.ClusterConfig
	jobs      map[uint64]dueJob // by uid
	schedules map[orrery.ScheduleSpec]*orrery.Schedule
	answers   []answeredPeriod // latest last
	seed      maphash.Seed
}

// dueJob is the schedule of a version of a job.
type dueJob struct {
	version  uint64
	spec     orrery.ScheduleSpec
	schedule *orrery.Schedule // nil: never
}

// answeredPeriod is a cached answer, valid as long as the same versions of the same jobs are enabled.
type answeredPeriod struct {
	period
	jobs   uint64 // their hash
	answer api.Upcoming
}

// maxAnswers is the number of cached answers: a few open calendars, each with its days and hours.
const maxAnswers = 16

func newCalendar() *calendar {
	k := &calendar{turn: make(room, 1), seed: maphash.MakeSeed()}
	k.forget(orrery.ClusterConfig{})
	return k
}

// forget clears the cache after a change of the settings, which contain the default time zone.
func (k *calendar) forget(cfg orrery.ClusterConfig) {
	k.cfg, k.answers = cfg, nil
	k.jobs, k.schedules = map[uint64]dueJob{}, map[orrery.ScheduleSpec]*orrery.Schedule{}
}

// upcoming returns the number of due times over a period.
func (a *API) upcoming(c *call) error {
	p, err := c.calendarPeriod(time.Now())
	if err != nil {
		return err
	}
	status, err := a.status(c.r.Context())
	if err != nil {
		return err
	}
	k := a.calendar
	enabled, err := k.enter(c, wire.ToConfig(status.GetConfig()), p)
	if err != nil {
		return err
	}
	defer k.turn.leave()
	answer, err := k.answer(c, p, enabled)
	if err != nil {
		return err
	}
	answer.Paused = status.GetPaused()
	return c.json(http.StatusOK, answer)
}

// enter waits for the calendar's turn and returns the jobs that p selects. Unless it fails, the caller must
// leave the turn.
func (k *calendar) enter(c *call, cfg orrery.ClusterConfig, p period) ([]*orrerypb.JobState, error) {
	if err := k.turn.wait(c.r.Context()); err != nil {
		return nil, err
	}
	if cfg != k.cfg {
		k.forget(cfg)
	}
	enabled, err := c.enabledJobs(p)
	if err != nil {
		k.turn.leave()
		return nil, err
	}
	if p.job == "" && p.search == "" {
		k.prune(enabled)
	}
	return enabled, nil
}

// enabledJobs returns the jobs that may be due, by name.
func (c *call) enabledJobs(p period) ([]*orrerypb.JobState, error) {
	// Filtering by enabled here would make the Store scan all jobs for each page.
	req := &orrerypb.ListJobsRequest{Brief: true, Search: p.search, Masked: p.masked}
	views, _, err := c.findJobs(req, pageOf{end: math.MaxInt}, nil)
	if err != nil {
		return nil, err
	}
	all := make([]*orrerypb.JobState, 0, len(views))
	for _, v := range views {
		s := v.GetState()
		if named, _ := path.Match(p.job, s.GetName()); !s.GetDisabled() && !s.GetOver() && (p.job == "" || named) {
			all = append(all, s)
		}
	}
	return all, nil
}

// answer counts the due times, or returns the cached answer.
func (k *calendar) answer(c *call, p period, enabled []*orrerypb.JobState) (api.Upcoming, error) {
	var h maphash.Hash
	h.SetSeed(k.seed)
	for _, s := range enabled {
		maphash.WriteComparable(&h, [2]uint64{s.GetUid(), s.GetVersion()})
	}
	jobs := h.Sum64()
	for _, known := range k.answers {
		if known.period == p && known.jobs == jobs {
			return known.answer, nil
		}
	}
	if err := k.learn(c, enabled); err != nil {
		return api.Upcoming{}, err
	}
	var folded []alike
	all := k.alike(p.from, enabled)
	if p.fold {
		folded, all = splitFrequent(all, p.from)
	}
	answer, err := count(c.r.Context(), p, all)
	if err != nil {
		return answer, err
	}
	for _, a := range folded {
		answer.Folded += len(a.names)
	}
	k.answers = append(k.answers, answeredPeriod{p, jobs, answer})
	k.answers = k.answers[max(0, len(k.answers)-maxAnswers):]
	return answer, nil
}

// fewJobs is the maximum number of definitions read one by one instead of all at once.
const fewJobs = 20

// learn reads the schedules that are not cached yet.
func (k *calendar) learn(c *call, enabled []*orrerypb.JobState) error {
	if len(k.jobs) > 2*maxJobs {
		k.forget(k.cfg)
	}
	var unknown []string
	for _, s := range enabled {
		if k.jobs[s.GetUid()].version != s.GetVersion() {
			unknown = append(unknown, s.GetName())
		}
	}
	if len(unknown) > fewJobs {
		views, _, err := c.allJobs()
		for _, v := range views {
			k.note(v)
		}
		return err
	}
	for _, name := range unknown {
		view, _, err := c.api.readJob(c.r.Context(), name)
		if err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return err
		}
		k.note(view)
	}
	return nil
}

func (k *calendar) note(v *orrerypb.JobView) {
	if v == nil || k.jobs[v.GetState().GetUid()].version == v.GetState().GetVersion() {
		return
	}
	job := wire.ToJob(v.GetRecord().GetJob())
	spec := job.ScheduleSpec(k.cfg, wire.Time(v.GetRecord().GetCreatedNs()))
	if !strings.Contains(spec.Text, "~") {
		spec.Name = ""
	}
	if !strings.Contains(spec.Text, "@every") {
		spec.Anchor = 0
	}
	schedule, known := k.schedules[spec]
	if !known {
		schedule, _ = orrery.ParseSchedule(spec) // a schedule made invalid by new time zone data is never due
		k.schedules[spec] = schedule
	}
	k.jobs[v.GetState().GetUid()] = dueJob{version: v.GetState().GetVersion(), spec: spec, schedule: schedule}
}

// prune removes deleted jobs from the cache when they are the majority.
func (k *calendar) prune(enabled []*orrerypb.JobState) {
	if len(k.jobs) < 2*len(enabled)+1000 {
		return
	}
	known := k.jobs
	k.jobs, k.schedules = map[uint64]dueJob{}, map[orrery.ScheduleSpec]*orrery.Schedule{}
	for _, s := range enabled {
		if job, is := known[s.GetUid()]; is {
			k.jobs[s.GetUid()], k.schedules[job.spec] = job, job.schedule
		}
	}
}

// alike are jobs with the same due times.
type alike struct {
	schedule *orrery.Schedule
	names    []string
}

// alike groups jobs with the same due times after from: there are far fewer schedules than jobs.
func (k *calendar) alike(from time.Time, enabled []*orrerypb.JobState) []alike {
	var all []alike
	at := map[orrery.ScheduleSpec]int{}
	for _, s := range enabled {
		job := k.jobs[s.GetUid()]
		if job.schedule == nil || job.schedule.Manual() {
			continue
		}
		spec := job.spec
		if strings.HasPrefix(spec.Text, "@every") && !strings.ContainsAny(spec.Text, ";\n") { // other schedules depend only on the first due time
			if first := job.schedule.Preview(from.Add(-1), 1); len(first) == 1 && first[0].Touched == orrery.Untouched {
				spec.Anchor, spec.StartsAt = first[0].Due.UnixNano(), 0
			}
		}
		i, known := at[spec]
		if !known {
			i = len(all)
			at[spec] = i
			all = append(all, alike{schedule: job.schedule})
		}
		all[i].names = append(all[i].names, s.GetName())
	}
	return all
}

const (
	// maxCounted limits the work, in minutes times schedules. Ten thousand jobs that have different
	// schedules and run every minute of a week need half of it.
	maxCounted = 200_000_000

	namesOfBucket = 6  // more are not read at a glance
	maxBusiest    = 10 // likewise
	maxFree       = 10
	leastFree     = 5 // minutes
)

// bucket is the content of an interval.
type bucket struct {
	count int
	most  []often // the jobs with the most due times first
}

// often is the number of due times that each of some jobs has in a bucket.
type often struct{ jobs, times int32 }

// add counts a group of size jobs, and keeps enough groups for so many names.
func (b *bucket) add(jobs, size, times, names int) {
	b.count += size * times
	i := len(b.most)
	for i > 0 && int(b.most[i-1].times) < times {
		i--
	}
	if i < names {
		b.most = slices.Insert(b.most[:min(len(b.most), names-1)], i, often{int32(jobs), int32(times)})
	}
}

func (b *bucket) due(at time.Time, all []alike, names int) api.Due {
	d := api.Due{At: at, Count: b.count, Jobs: []string{}}
	for _, o := range b.most {
		group := all[o.jobs].names
		d.Jobs = append(d.Jobs, group[:min(len(group), names-len(d.Jobs))]...)
	}
	return d
}

// count goes through the minutes of each schedule.
func count(ctx context.Context, p period, all []alike) (api.Upcoming, error) {
	answer := api.Upcoming{From: p.from, To: p.to, Step: int(p.step.Seconds()), Buckets: []api.Due{}}
	first, step := p.from.Unix()/60, int(p.step/time.Minute)
	minutes := make([]int, int(p.to.Sub(p.from)/time.Minute))
	buckets := make([]bucket, (len(minutes)+step-1)/step)
	var due []orrery.DueMinute
	counted, names := 0, cmp.Or(p.names, namesOfBucket)
	for jobs, a := range all {
		if ctx.Err() != nil {
			return answer, errGone
		}
		if answer.Cut = counted > maxCounted; answer.Cut {
			break
		}
		due = a.schedule.AppendMinutes(due[:0], p.from, p.to)
		counted += len(due)
		in, end, times, size := 0, 0, 0, len(a.names) // current bucket, its end, and due times in it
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
	answer.Busiest, answer.Free = busiest(p, minutes, answer.Total, all), free(p, minutes)
	return answer, nil
}

// busiest returns the minutes that have unusually many due times, busiest first.
func busiest(p period, minutes []int, total int, all []alike) []api.Due {
	var top []int
	for at, count := range minutes {
		if count < 2 || count*len(minutes) <= total || len(top) == maxBusiest && minutes[top[maxBusiest-1]] >= count {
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
	var due []orrery.DueMinute
	for i, at := range top {
		var b bucket
		from := p.from.Add(time.Duration(at) * time.Minute)
		for jobs, a := range all {
			if due = a.schedule.AppendMinutes(due[:0], from, from.Add(time.Minute)); len(due) > 0 {
				b.add(jobs, len(a.names), due[0].Times(), namesOfBucket)
			}
		}
		found[i] = b.due(from, all, namesOfBucket)
	}
	return found
}

// free returns the longest gaps without due times.
func free(p period, minutes []int) []api.Span {
	all := []api.Span{}
	begin := 0
	for at := 0; at <= len(minutes); at++ {
		if at < len(minutes) && minutes[at] == 0 {
			continue
		}
		if at-begin >= leastFree {
			all = append(all, api.Span{From: p.from.Add(time.Duration(begin) * time.Minute), To: p.from.Add(time.Duration(at) * time.Minute)})
		}
		begin = at + 1
	}
	slices.SortStableFunc(all, func(x, y api.Span) int { return cmp.Compare(y.To.Sub(y.From), x.To.Sub(x.From)) })
	return all[:min(len(all), maxFree)]
}

// This file tells frequent jobs from others, and finds quiet minutes.

// frequentFor is how long a schedule must be due hourly or more often to count as frequent. Office hours
// are longer; a few tries in the night are shorter.
const frequentFor = 6 * time.Hour

// frequent reports whether a schedule is due at least once an hour for frequentFor, soon after from.
func frequent(s *orrery.Schedule, from time.Time) bool {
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
func splitFrequent(all []alike, from time.Time) (hourly, others []alike) {
	for _, a := range all {
		if frequent(a.schedule, from) {
			hourly = append(hourly, a)
		} else {
			others = append(others, a)
		}
	}
	return hourly, others
}

// around is how many minutes after its due time a job may be moved, and how far from each of these
// minutes other jobs count.
const around = 60

// crowd counts the other jobs that are due at a schedule's next due time, and looks for a quieter minute.
func (a *API) crowd(c *call) error {
	asked, err := c.askedSchedule()
	if err != nil {
		return err
	}
	due := asked.schedule.Next(time.Now())
	if due.IsZero() {
		return c.json(http.StatusOK, api.Crowd{})
	}
	k := a.calendar
	enabled, err := k.enter(c, asked.cfg, period{})
	if err != nil {
		return err
	}
	defer k.turn.leave()
	if err := k.learn(c, enabled); err != nil {
		return err
	}
	from := due.UTC().Truncate(time.Minute).Add(-around * time.Minute)
	hourly, others := splitFrequent(k.alike(from, enabled), from)
	return c.json(http.StatusOK, crowdOf(asked.job.Schedule, from, jobsByMinute(others, asked.job.Name, from), jobsByMinute(hourly, asked.job.Name, from)))
}

// jobsByMinute counts the jobs other than name that are due in each minute of three times around.
func jobsByMinute(all []alike, name string, from time.Time) []int {
	counts := make([]int, 3*around)
	var due []orrery.DueMinute
	for _, a := range all {
		jobs := len(a.names)
		if slices.Contains(a.names, name) {
			jobs--
		}
		due = a.schedule.AppendMinutes(due[:0], from, from.Add(3*around*time.Minute))
		for _, m := range due {
			counts[m.Minute-from.Unix()/60] += jobs
		}
	}
	return counts
}

// crowdOf describes the minute with the index around. The quietest minute is the one farthest from other
// starts, since jobs take time; it is offered if it has less than half the load.
func crowdOf(schedule string, from time.Time, jobs, hourly []int) *api.Crowd {
	minute := func(i int) api.CrowdedMinute {
		return api.CrowdedMinute{At: from.Add(time.Duration(i) * time.Minute), Jobs: jobs[i], Frequent: hourly[i]}
	}
	load := func(i int) (sum float64) {
		for d := -around; d <= around; d++ {
			sum += float64(jobs[i+d]+hourly[i+d]) / math.Pow(1+math.Abs(float64(d)), 2)
		}
		return sum
	}
	crowd := &api.Crowd{CrowdedMinute: minute(around)}
	if crowd.Jobs+crowd.Frequent == 0 {
		return crowd
	}
	least := load(around) / 2
	for later := 1; later < around; later++ {
		shifted, ok := rehearse.Shift(schedule, later)
		if l := load(around + later); ok && l < least {
			least, crowd.Quiet = l, &api.QuietMinute{CrowdedMinute: minute(around + later), Schedule: shifted}
		}
	}
	return crowd
}
