// Package agenda looks ahead: when jobs are due, which due times a pause holds or a calendar moves, and by when a chain
// must start. It only reads.
package agenda

import (
	"hash/maphash"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Agenda caches parsed schedules and recent answers. It handles one request at a time, since counting the due times of
// many schedules keeps a processor busy.
type Agenda struct {
	lock      *semaphore.Weighted
	cfg       job.ClusterConfig
	schedules map[schedule.Spec]*sharedSchedule // by spec; in place of a name it has what ~ draws for it
	draws     map[schedule.Spec]schedule.Draws  // by spec without a name
	answers   []cachedUpcoming                  // latest last
	seed      maphash.Seed
}

// sharedSchedule is the schedule of all jobs with the same due times.
type sharedSchedule struct {
	spec     schedule.Spec      // that of one of them
	schedule *schedule.Schedule // nil: never due
}

// maxCachedSchedules exceeds the seconds of a day, and bounds the cache to some tens of megabytes.
const maxCachedSchedules = 100_000

// New returns an empty agenda.
func New() *Agenda {
	a := &Agenda{lock: semaphore.NewWeighted(1), seed: maphash.MakeSeed()}
	a.forgetSchedules()
	return a
}

func (a *Agenda) forgetSchedules() {
	a.schedules = map[schedule.Spec]*sharedSchedule{}
	a.draws = map[schedule.Spec]schedule.Draws{}
}

// acquire locks the agenda. Unless it fails, the caller must release a.lock.
func (a *Agenda) acquire(c *gateway.Client, k gateway.Catalog) error {
	if a.lock.Acquire(c.Context(), 1) != nil {
		return gateway.ErrClientGone
	}
	if k.WholeConfig != a.cfg { // it has the default time zone and the calendars
		a.cfg = k.WholeConfig
		a.answers = nil
		a.forgetSchedules()
	}
	return nil
}

// scheduleOf returns the schedule of a stored job.
func (a *Agenda) scheduleOf(j job.Job, record *orrerypb.JobRecord) *sharedSchedule {
	if len(a.schedules) == maxCachedSchedules {
		a.forgetSchedules()
	}
	spec, _ := schedule.Shared(j.ScheduleSpec(a.cfg, wire.Time(record.GetCreatedNs())))
	key := spec
	key.Name = ""
	if spec.Name != "" {
		if a.draws[key] == nil {
			a.draws[key] = schedule.DrawsOf(spec)
		}
		key.Name = string(a.draws[key].Append(nil, spec.Name))
	}
	if a.schedules[key] == nil {
		parsed, _ := schedule.Parse(spec) // a schedule made invalid by new time zone data is never due
		a.schedules[key] = &sharedSchedule{spec, parsed}
	}
	return a.schedules[key]
}

// Job is an enabled job that has a schedule.
type Job struct {
	*timing
	name string
	head time.Time // its first undecided due time; zero: none

	hasOpen bool                      // it has executions that have not ended
	byHand  []*orrerypb.SuccessByHand // the runs by people that may make up for its undecided due times
}

// timing is what many jobs have in common.
type timing struct {
	*sharedSchedule
	scope     string
	calendars []string
	policy    schedule.MisfirePolicy
}

// Jobs returns the jobs that calendars and pauses can affect, by name. Jobs with equal schedules share them.
func (a *Agenda) Jobs(c *gateway.Client, k gateway.Catalog) ([]Job, error) {
	type alike struct {
		schedule *schedule.Schedule
		scope    string
		policy   schedule.MisfirePolicy
	}
	own := New() // a million jobs take seconds, for which other requests must not wait
	own.cfg = k.WholeConfig
	all, timings := []Job{}, map[alike]*timing{}
	err := c.EachJob(&orrerypb.ListJobsRequest{}, func(v *orrerypb.JobView) bool {
		if !isEnabled(v) {
			return true
		}
		job := gateway.DefinitionOf(v)
		shared := own.scheduleOf(job, v.GetRecord())
		if shared.schedule == nil {
			return true
		}
		key := alike{shared.schedule, job.Scope(), job.MisfirePolicy(own.cfg)}
		if timings[key] == nil {
			timings[key] = &timing{shared, key.scope, job.Days.Calendars(), key.policy}
		}
		state := v.GetState()
		all = append(all, Job{timings[key], job.Name, wire.Time(state.GetNextNs()), state.GetOpen() > 0, state.GetByHand()})
		return true
	})
	return all, err
}

// isEnabled reports whether a job may be due.
func isEnabled(v *orrerypb.JobView) bool {
	return !v.GetState().GetDisabled() && !v.GetState().GetOver()
}
