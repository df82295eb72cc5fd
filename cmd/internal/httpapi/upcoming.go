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
	maxUpcomingSpan = 35 * 24 * time.Hour // a month plus the rest of its first and last weeks
	maxBuckets      = 7 * 24 * 60         // the minutes of a week
	maxWindows      = 100                 // of each pause
	maxNamed        = 60_000              // names in all buckets together, if more than defaultBucketNames per bucket are requested
)

// period is a validated request for upcoming due times, and the key of its cached response.
type period struct {
	from, to time.Time
	step     time.Duration
	job      string // a pattern of names
	search   string
	masked   bool // search does not cover possible secrets
	fold     bool // omit frequent jobs
	names    int  // names per bucket; 0 is defaultBucketNames
}

type upcomingParams struct {
	From   api.Time      `query:"from" doc:"start, rounded down to a minute; default now"`
	To     api.Time      `query:"to" doc:"end; default one day later, at most 35 days"`
	Step   time.Duration `query:"step" max:"840h" doc:"length of a bucket in whole minutes, such as 1h; default 5m"`
	Job    string        `query:"job" doc:"only jobs with this name; * and ? are wildcards"`
	Search string        `query:"search" doc:"part of the name, display name, owner or command"`
	Fold   bool          `query:"fold" doc:"omit frequent jobs: those that are due at least hourly for six hours in a row"`
	Names  int           `query:"names" max:"10000" doc:"number of jobs to name in each bucket; default 6. At most 60,000 in all buckets"`
}

func (c *call) upcomingPeriod(q upcomingParams, now time.Time) (period, error) {
	p := period{
		from: cmp.Or(q.From.Time, now).UTC().Truncate(time.Minute), to: q.To.UTC(), step: cmp.Or(q.Step, 5*time.Minute),
		job: q.Job, search: strings.TrimSpace(q.Search), masked: !c.seesAllSecrets(), fold: q.Fold, names: q.Names,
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
		return p, orrery.Invalidf("to %s: expected a time after from (%s) and at most %d days later", p.to.Format(time.RFC3339), p.from.Format(time.RFC3339), maxUpcomingSpan/(24*time.Hour))
	case p.step%time.Minute != 0:
		return p, orrery.Invalidf("step %s: expected whole minutes, such as 5m or 1h", p.step)
	case length > maxBuckets*p.step:
		return p, orrery.Invalidf("step %s: results in more than %d buckets: expected at least %s", p.step, maxBuckets, (length/maxBuckets + time.Minute - 1).Truncate(time.Minute))
	case p.names > defaultBucketNames && p.names*int((length+p.step-1)/p.step) > maxNamed:
		return p, orrery.Invalidf("names %d: results in more than %d names in all buckets: expected fewer, or a shorter period", p.names, maxNamed)
	case wrong != nil:
		return p, orrery.Invalidf("job %q: expected a name; * and ? are wildcards", p.job)
	}
	return p, nil
}

// agenda caches the schedules of all jobs and recent answers. It handles one request at a time, since
// counting the due times of many jobs keeps a processor busy.
type agenda struct {
	lock      semaphore
	cfg       orrery.ClusterConfig
	jobs      map[uint64]dueJob // by uid
	schedules map[orrery.ScheduleSpec]*orrery.Schedule
	answers   []cachedUpcoming // latest last
	seed      maphash.Seed
}

// dueJob is the schedule of a version of a job.
type dueJob struct {
	version  uint64
	spec     orrery.ScheduleSpec
	schedule *orrery.Schedule // nil: never

	scope     string
	calendars []string
	policy    orrery.MisfirePolicy
}

// scheduledJob is an enabled job that has a schedule.
type scheduledJob struct {
	dueJob
	name string
	head time.Time // its first undecided due time; zero: none
}

// scheduledJobs returns the jobs that calendars and pauses can affect, by name. Jobs with equal schedules share them.
func (c *call) scheduledJobs(of catalog) ([]scheduledJob, error) {
	k := c.api.agenda
	enabled, err := k.lockAndList(c, of.whole, period{})
	if err != nil {
		return nil, err
	}
	defer k.lock.release()
	err = k.loadSchedules(c, enabled)
	all := []scheduledJob{}
	for _, s := range enabled {
		if job := k.jobs[s.GetUid()]; job.schedule != nil {
			all = append(all, scheduledJob{job, s.GetName(), wire.Time(s.GetNextNs())})
		}
	}
	return all, err
}

// cachedUpcoming is a cached answer, valid as long as the same versions of the same jobs are enabled.
type cachedUpcoming struct {
	period
	jobs   uint64 // hash of the jobs' uids and versions, and the revision of the pauses
	answer api.Upcoming
}

// maxCachedUpcoming is the number of cached answers: a few open calendar pages, each with its days and hours.
const maxCachedUpcoming = 16

func newAgenda() *agenda {
	k := &agenda{lock: make(semaphore, 1), seed: maphash.MakeSeed()}
	k.reset(orrery.ClusterConfig{})
	return k
}

// reset clears the cache after a change of the settings, which contain the default time zone and the calendars.
func (k *agenda) reset(cfg orrery.ClusterConfig) {
	k.cfg, k.answers = cfg, nil
	k.jobs, k.schedules = map[uint64]dueJob{}, map[orrery.ScheduleSpec]*orrery.Schedule{}
}

// upcoming returns the number of due times over a period.
func (a *API) upcoming(c *call, q upcomingParams) error {
	p, err := c.upcomingPeriod(q, time.Now())
	if err != nil {
		return err
	}
	of, err := a.catalog(c.r.Context())
	if err != nil {
		return err
	}
	k := a.agenda
	enabled, err := k.lockAndList(c, of.whole, p)
	if err != nil {
		return err
	}
	defer k.lock.release()
	answer, err := k.answer(c, p, enabled, of)
	if err != nil {
		return err
	}
	answer.Paused, answer.Holidays, answer.Pauses = of.status.GetPaused(), of.holidays(p.from, p.to), of.windows(of.shownPauses(), p.from, p.to, maxWindows)
	return c.json(http.StatusOK, answer)
}

// lockAndList locks the agenda and returns the jobs that p selects. Unless it fails, the caller must release k.lock.
func (k *agenda) lockAndList(c *call, cfg orrery.ClusterConfig, p period) ([]*orrerypb.JobState, error) {
	if err := k.lock.acquire(c.r.Context()); err != nil {
		return nil, err
	}
	if cfg != k.cfg {
		k.reset(cfg)
	}
	enabled, err := c.enabledJobs(p)
	if err != nil {
		k.lock.release()
		return nil, err
	}
	if p.job == "" && p.search == "" && c.sees(orrery.AllScopes) {
		k.prune(enabled)
	}
	return enabled, nil
}

// enabledJobs returns the jobs that may be due, by name.
func (c *call) enabledJobs(p period) ([]*orrerypb.JobState, error) {
	// Filtering by enabled here would make the Store scan all jobs for each page.
	req := &orrerypb.ListJobsRequest{Brief: true, Search: p.search, Masked: p.masked}
	views, _, err := c.findJobs(req, pageRange{end: math.MaxInt}, nil)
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
func (k *agenda) answer(c *call, p period, enabled []*orrerypb.JobState, of catalog) (api.Upcoming, error) {
	var h maphash.Hash
	h.SetSeed(k.seed)
	maphash.WriteComparable(&h, of.status.GetRevision())
	for _, s := range enabled {
		maphash.WriteComparable(&h, [2]uint64{s.GetUid(), s.GetVersion()})
	}
	jobs := h.Sum64()
	for _, known := range k.answers {
		if known.period == p && known.jobs == jobs {
			return known.answer, nil
		}
	}
	if err := k.loadSchedules(c, enabled); err != nil {
		return api.Upcoming{}, err
	}
	var folded []jobGroup
	all := k.groupJobs(p.from, enabled, of.pauses)
	if p.fold {
		folded, all = splitFrequent(all, p.from)
	}
	answer, err := countDue(c.r.Context(), p, all)
	if err != nil {
		return answer, err
	}
	for _, a := range folded {
		answer.Folded += len(a.names)
	}
	k.answers = append(k.answers, cachedUpcoming{p, jobs, answer})
	k.answers = k.answers[max(0, len(k.answers)-maxCachedUpcoming):]
	return answer, nil
}

// fewJobs is the maximum number of definitions read one by one instead of all at once.
const fewJobs = 20

// loadSchedules reads the schedules that are not cached yet.
func (k *agenda) loadSchedules(c *call, enabled []*orrerypb.JobState) error {
	if len(k.jobs) > 2*maxJobs {
		k.reset(k.cfg)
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
			k.cacheSchedule(v)
		}
		return err
	}
	for _, name := range unknown {
		view, _, err := c.api.readJob(c.r.Context(), name)
		if err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return err
		}
		k.cacheSchedule(view)
	}
	return nil
}

func (k *agenda) cacheSchedule(v *orrerypb.JobView) {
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
	k.jobs[v.GetState().GetUid()] = dueJob{
		version: v.GetState().GetVersion(), spec: spec, schedule: schedule,
		scope: job.Scope(), calendars: job.Days.Calendars(), policy: job.MisfirePolicy(k.cfg),
	}
}

// prune removes deleted jobs from the cache when they are the majority.
func (k *agenda) prune(enabled []*orrerypb.JobState) {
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

// jobGroup is a group of jobs with the same due times.
type jobGroup struct {
	schedule *orrery.Schedule
	pauses   orrery.Pauses
	names    []string
}

// minutes returns the group's due times in a period that no pause holds. It reuses buffer.
func (g jobGroup) minutes(buffer []orrery.DueMinute, from, to time.Time) []orrery.DueMinute {
	return g.pauses.Unpaused(g.schedule.AppendMinutes(buffer[:0], from, to))
}

// groupJobs groups jobs with the same due times after from: there are far fewer schedules than jobs.
func (k *agenda) groupJobs(from time.Time, enabled []*orrerypb.JobState, pauses orrery.Pauses) []jobGroup {
	var all []jobGroup
	type alike struct {
		spec   orrery.ScheduleSpec
		pauses string // their names
	}
	at := map[alike]int{}
	pauses = slices.DeleteFunc(slices.Clone(pauses), func(p *orrery.PausePlan) bool { _, left := p.Window(from); return !left })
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
		key, own := alike{spec: spec}, pauses.OfJob(s.GetName(), job.scope)
		for _, p := range own {
			key.pauses += p.Name + " "
		}
		i, known := at[key]
		if !known {
			i = len(all)
			at[key] = i
			all = append(all, jobGroup{schedule: job.schedule, pauses: own})
		}
		all[i].names = append(all[i].names, s.GetName())
	}
	return all
}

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
	var due []orrery.DueMinute
	counted, names := 0, cmp.Or(p.names, defaultBucketNames)
	for jobs, a := range all {
		if ctx.Err() != nil {
			return answer, errClientGone
		}
		if answer.Cut = counted > maxCounted; answer.Cut {
			break
		}
		due = a.minutes(due, p.from, p.to)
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
	answer.Busiest, answer.Free = busiest(p, minutes, answer.Total, all), freeSpans(p, minutes)
	return answer, nil
}

// busiest returns the minutes that have unusually many due times, busiest first.
func busiest(p period, minutes []int, total int, all []jobGroup) []api.Due {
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
			if due = a.minutes(due, from, from.Add(time.Minute)); len(due) > 0 {
				b.add(jobs, len(a.names), due[0].Times(), defaultBucketNames)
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
			all = append(all, api.Span{From: p.from.Add(time.Duration(begin) * time.Minute), To: p.from.Add(time.Duration(at) * time.Minute)})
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
func splitFrequent(all []jobGroup, from time.Time) (hourly, others []jobGroup) {
	for _, a := range all {
		if frequent(a.schedule, from) {
			hourly = append(hourly, a)
		} else {
			others = append(others, a)
		}
	}
	return hourly, others
}

// crowdRadius is both the maximum number of minutes by which a job may be moved, and the radius in minutes within which
// other jobs count as load.
const crowdRadius = 60

// crowd counts the other jobs that are due at a schedule's next due time, and looks for a quieter minute.
func (a *API) crowd(c *call, q scheduleParams) error {
	draft, err := c.parseDraft(q)
	if err != nil {
		return err
	}
	due := draft.schedule.Next(time.Now())
	if due.IsZero() {
		return c.json(http.StatusOK, api.Crowd{})
	}
	k := a.agenda
	enabled, err := k.lockAndList(c, draft.whole, period{})
	if err != nil {
		return err
	}
	defer k.lock.release()
	if err := k.loadSchedules(c, enabled); err != nil {
		return err
	}
	from := due.UTC().Truncate(time.Minute).Add(-crowdRadius * time.Minute)
	hourly, others := splitFrequent(k.groupJobs(from, enabled, draft.pauses), from)
	return c.json(http.StatusOK, crowdOf(draft.job.Schedule, from, jobsByMinute(others, draft.job.Name, from), jobsByMinute(hourly, draft.job.Name, from)))
}

// jobsByMinute counts the jobs other than name that are due in each of the 3*crowdRadius minutes after from.
func jobsByMinute(all []jobGroup, name string, from time.Time) []int {
	counts := make([]int, 3*crowdRadius)
	var due []orrery.DueMinute
	for _, a := range all {
		jobs := len(a.names)
		if slices.Contains(a.names, name) {
			jobs--
		}
		due = a.minutes(due, from, from.Add(3*crowdRadius*time.Minute))
		for _, m := range due {
			counts[m.Minute-from.Unix()/60] += jobs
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
			least, crowd.Quiet = l, &api.QuietMinute{CrowdedMinute: minute(crowdRadius + later), Schedule: shifted}
		}
	}
	return crowd
}
