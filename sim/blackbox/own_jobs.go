package blackbox

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/sim/promise"
)

// ownJob is a job of a run. It stays the same when it is renamed, or deleted and written again.
type ownJob struct {
	names []string // oldest first
	links []link   // likewise; see expectedWork
}

func (j *ownJob) name() string { return j.names[len(j.names)-1] }

// called reports whether the job has ever had a name.
func (j *ownJob) called(name string) bool { return slices.Contains(j.names, name) }

// among reports whether the job has ever had one of some names.
func (j *ownJob) among(names jobNames) bool {
	return slices.ContainsFunc(j.names, func(name string) bool { return names[name] })
}

// roster lists the jobs that have existed in a run.
type roster struct {
	all     []*ownJob
	holders map[string][]nameHolder // by name, oldest first
}

// nameHolder is a job that got a name at some time.
type nameHolder struct {
	since time.Duration
	job   *ownJob
}

func rosterOf(h *promise.History) *roster {
	r := &roster{holders: map[string][]nameHolder{}}
	for _, c := range h.Commits {
		for _, e := range c.Events {
			name := e.GetJob()
			switch e.GetKind() {
			case "job_put":
				if r.find(name, c.At).name() != name { // a rename has freed the name
					r.add(name, c.At)
				}
			case "job_renamed":
				r.rename(r.find(name, c.At), e.GetName(), c.At)
			}
		}
	}
	return r
}

func (r *roster) add(name string, at time.Duration) {
	j := &ownJob{}
	r.all = append(r.all, j)
	r.rename(j, name, at)
}

func (r *roster) rename(j *ownJob, name string, at time.Duration) {
	j.names = append(j.names, name)
	r.holders[name] = append(r.holders[name], nameHolder{at, j})
}

func (r *roster) has(name string) bool { return r.holders[name] != nil }

// find returns the job that a name means at a time, and adds it if the name is new. A former name counts until another
// job gets it, since a process can start just after a rename.
func (r *roster) find(name string, at time.Duration) *ownJob {
	if !r.has(name) {
		r.add(name, at)
	}
	for _, h := range slices.Backward(r.holders[name]) {
		if h.since <= at {
			return h.job
		}
	}
	return r.holders[name][0].job
}

func (r *roster) of(p *promise.Process) *ownJob { return r.find(p.Job, p.Started) }
