package blackbox

import (
	"maps"
	"slices"

	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/sim/internal/reference"
	"github.com/orrery-scheduler/orrery/sim/promise"
	"github.com/orrery-scheduler/orrery/sim/scenario"
)

// Every difference breaks timely. This file says which other promises report it too.

// mention is what a difference is about, with its name in evidence.
type mention struct {
	reference.Subject
	text     string
	promises []scenario.PromiseName // that the kind of difference breaks, for any run
}

func (m mention) String() string { return m.text }

// under adds promises that the difference breaks.
func (m mention) under(promises ...scenario.PromiseName) mention {
	m.promises = slices.Concat(m.promises, promises)
	return m
}

// mentioned returns the first mention among the arguments of a format, or the zero value.
func mentioned(args []any) mention {
	for _, arg := range args {
		if m, ok := arg.(mention); ok {
			return m
		}
	}
	return mention{}
}

// name names a run for evidence.
func (j *judge) name(r *reference.Run) mention {
	return mention{Subject: reference.Subject{Job: r.Job, Run: r}, text: j.numberedScheduler.name(r)}
}

// step names what an overdue step is about.
func (j *judge) step(of reference.Subject) mention {
	m := mention{Subject: of, text: j.subject(of)}
	if of.Kind == reference.Hold {
		return m.under(scenario.Paused)
	}
	return m
}

// startOf names a run whose first members differ.
func (j *judge) startOf(r *reference.Run) mention {
	if r.Def.Everywhere || slices.ContainsFunc(r.Def.On, func(p scenario.Place) bool { return p.Count > 1 }) {
		return j.name(r).under(scenario.TargetsRespected)
	}
	return j.name(r)
}

// byReason has the promises that say when a run ends for a reason.
var byReason = map[string][]scenario.PromiseName{
	"parameters": {scenario.Handed},
	"queue_full": {scenario.NoOverlap},
}

// endOf names a run whose end differs. end is the cluster's, or nil.
func (j *judge) endOf(r *reference.Run, end *orrerypb.Event) mention {
	m := j.name(r).under(byReason[r.Reason]...).under(byReason[end.GetReason()]...)
	if r.FansOut() && (r.Outcome == reference.Succeeded || outcomes[end.GetOutcome()] == reference.Succeeded) {
		return m.under(scenario.EachItemOnce)
	}
	return m
}

// comparison adds to the verdict of timely what the other promises need.
func (j *judge) comparison(timely promise.Verdict) promise.Comparison {
	c := promise.Comparison{Timely: timely, Until: j.now, Recalled: map[uint64]bool{}}
	c.Stopped = !j.going()
	c.Unknown = maps.Clone(j.restores.unknown)
	maps.DeleteFunc(c.Unknown, func(id uint64, _ bool) bool { return id <= j.restores.lastID })
	for _, r := range j.ref.Runs[j.restores.epochRuns:] {
		if id, ok := j.ids[r]; ok && r.Recalled && !r.PredatesRestore {
			c.Recalled[id] = true
		}
	}
	if j.about.Job != nil {
		c.Job = j.about.Job.Name
	}
	for _, name := range slices.Concat(j.about.promises, j.features()) {
		c.Concerns = append(c.Concerns, string(name))
	}
	return c
}

// features returns the promises about the features that decide on the run or the job of the difference. None decides
// what becomes of an attempt.
func (j *judge) features() (all []scenario.PromiseName) {
	job, r := j.about.Job, j.about.Run
	if job == nil || j.about.Part != nil {
		return nil
	}
	if j.about.Follow != nil {
		r = j.about.Follow.Root()
	}
	_, created := j.ids[j.about.Run]
	add := func(name scenario.PromiseName, decides bool) {
		if decides {
			all = append(all, name)
		}
	}
	add(scenario.Booked, j.about.Kind == reference.OpenBooking || (r != nil && r.Cause == reference.Booked && !created))
	add(scenario.Foretold, j.about.Kind == reference.Late)
	add(scenario.Heard, job.Elsewhere)
	add(scenario.Waits, job.WaitsFor != nil && created)
	add(scenario.Paused, job.PauseAfter > 0 && !created)
	add(scenario.ItemsGoOn, job.FollowsItems() && !created)
	add(scenario.Approved, r != nil && r.Phase == reference.Held && job.Approval.Required)
	add(scenario.EachItemOnce, created && r.Cause == reference.Repaired && r.Def.Each.Given())
	add(scenario.Backfilled, r != nil && r.MeetsBackfill())
	add(scenario.Mended, r != nil && j.ref.InRepairedChain(r))
	return all
}
