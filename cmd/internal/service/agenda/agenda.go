// Package agenda looks ahead: when jobs are due, which due times a pause holds or a calendar moves, and by when a chain
// must start. It only reads.
package agenda

import (
	"hash/maphash"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Agenda caches the schedules of all jobs and recent answers. It handles one request at a time, since counting the due
// times of many jobs keeps a processor busy.
type Agenda struct {
	lock      *semaphore.Weighted
	cfg       orrery.ClusterConfig
	jobs      map[uint64]dueJob // by uid
	schedules map[orrery.ScheduleSpec]*orrery.Schedule
	answers   []cachedUpcoming // latest last
	seed      maphash.Seed
}

// maxCachedJobs is twice the length of the longest list that can be applied.
const maxCachedJobs = 500_000

// dueJob is the schedule of a version of a job.
type dueJob struct {
	version  uint64
	spec     orrery.ScheduleSpec
	schedule *orrery.Schedule // nil: never

	scope     string
	calendars []string
	policy    orrery.MisfirePolicy
}

// New returns an empty agenda.
func New() *Agenda {
	a := &Agenda{lock: semaphore.NewWeighted(1), seed: maphash.MakeSeed()}
	a.reset(orrery.ClusterConfig{})
	return a
}

// reset clears the cache after a change of the settings, which contain the default time zone and the calendars.
func (a *Agenda) reset(cfg orrery.ClusterConfig) {
	a.cfg, a.answers = cfg, nil
	a.jobs, a.schedules = map[uint64]dueJob{}, map[orrery.ScheduleSpec]*orrery.Schedule{}
}

// Job is an enabled job that has a schedule.
type Job struct {
	dueJob
	name string
	head time.Time // its first undecided due time; zero: none
}

// Jobs returns the jobs that calendars and pauses can affect, by name. Jobs with equal schedules share them.
func (a *Agenda) Jobs(c *gateway.Client, k gateway.Catalog) ([]Job, error) {
	enabled, err := a.lockAndList(c, k, period{})
	if err != nil {
		return nil, err
	}
	defer a.lock.Release(1)
	err = a.loadSchedules(c, enabled)
	all := []Job{}
	for _, s := range enabled {
		if job := a.jobs[s.GetUid()]; job.schedule != nil {
			all = append(all, Job{job, s.GetName(), wire.Time(s.GetNextNs())})
		}
	}
	return all, err
}

// lockAndList locks the agenda and returns the jobs that p selects. Unless it fails, the caller must release a.lock.
func (a *Agenda) lockAndList(c *gateway.Client, k gateway.Catalog, p period) ([]*orrerypb.JobState, error) {
	if a.lock.Acquire(c.Context(), 1) != nil {
		return nil, gateway.ErrClientGone
	}
	if k.WholeConfig != a.cfg {
		a.reset(k.WholeConfig)
	}
	enabled, err := enabledJobs(c, p)
	if err != nil {
		a.lock.Release(1)
		return nil, err
	}
	if p.job == "" && p.search == "" && c.Sees(orrery.AllScopes) {
		a.prune(enabled)
	}
	return enabled, nil
}

// enabledJobs returns the jobs that may be due, by name.
func enabledJobs(c *gateway.Client, p period) ([]*orrerypb.JobState, error) {
	// Filtering by enabled here would make the Store scan all jobs for each page.
	req := &orrerypb.ListJobsRequest{Brief: true, Search: p.search, Masked: p.masked}
	views, _, err := c.Jobs(req, gateway.All, nil)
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

// fewJobs is the maximum number of definitions read one by one instead of all at once.
const fewJobs = 20

// loadSchedules reads the schedules that are not cached yet.
func (a *Agenda) loadSchedules(c *gateway.Client, enabled []*orrerypb.JobState) error {
	if len(a.jobs) > maxCachedJobs {
		a.reset(a.cfg)
	}
	var unknown []string
	for _, s := range enabled {
		if a.jobs[s.GetUid()].version != s.GetVersion() {
			unknown = append(unknown, s.GetName())
		}
	}
	if len(unknown) > fewJobs {
		views, err := c.AllJobs()
		for _, v := range views {
			a.cacheSchedule(v)
		}
		return err
	}
	for _, name := range unknown {
		view, err := c.PeekJob(name)
		if err != nil && orrery.CodeOf(err) != orrery.NotFound {
			return err
		}
		a.cacheSchedule(view)
	}
	return nil
}

func (a *Agenda) cacheSchedule(v *orrerypb.JobView) {
	if v == nil || a.jobs[v.GetState().GetUid()].version == v.GetState().GetVersion() {
		return
	}
	job := gateway.DefinitionOf(v)
	spec, _ := schedule.Shared(job.ScheduleSpec(a.cfg, wire.Time(v.GetRecord().GetCreatedNs())))
	parsed, known := a.schedules[spec]
	if !known {
		parsed, _ = orrery.ParseSchedule(spec) // a schedule made invalid by new time zone data is never due
		a.schedules[spec] = parsed
	}
	a.jobs[v.GetState().GetUid()] = dueJob{
		version: v.GetState().GetVersion(), spec: spec, schedule: parsed,
		scope: job.Scope(), calendars: job.Days.Calendars(), policy: job.MisfirePolicy(a.cfg),
	}
}

// prune removes deleted jobs from the cache when they are the majority.
func (a *Agenda) prune(enabled []*orrerypb.JobState) {
	if len(a.jobs) < 2*len(enabled)+1000 {
		return
	}
	known := a.jobs
	a.jobs, a.schedules = map[uint64]dueJob{}, map[orrery.ScheduleSpec]*orrery.Schedule{}
	for _, s := range enabled {
		if job, is := known[s.GetUid()]; is {
			a.jobs[s.GetUid()], a.schedules[job.spec] = job, job.schedule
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
func (a *Agenda) groupJobs(from time.Time, enabled []*orrerypb.JobState, pauses orrery.Pauses) []jobGroup {
	var all []jobGroup
	type alike struct {
		spec   orrery.ScheduleSpec
		pauses string // their names
	}
	at := map[alike]int{}
	pauses = slices.DeleteFunc(slices.Clone(pauses), func(p *orrery.PausePlan) bool { _, left := p.Window(from); return !left })
	for _, s := range enabled {
		job := a.jobs[s.GetUid()]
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
