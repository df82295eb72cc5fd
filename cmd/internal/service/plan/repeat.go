package plan

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/service/agenda"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/pauses"
	"github.com/orrery-scheduler/orrery/internal/access"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/pause"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
	"github.com/orrery-scheduler/orrery/store"
)

// An edit can make a job due again for work that it has done: at noon, a daily job moves from 08:00 to 15:00. The
// request then skips that due time as `orrery job skip` does. So the skip shows wherever due times do, follows later
// edits, and ends with `orrery resume`.

const (
	// maxRepeatsSkipped limits the skips of one request, because each takes one of the cluster's pauses for a week.
	maxRepeatsSkipped = 100

	dueLayout = "2006-01-02 15:04:05 MST"
)

// repeats collects the due times that the edits of one request would repeat.
type repeats struct {
	client   *gateway.Client
	catalog  gateway.Catalog // before the edits
	now      time.Time
	onlyWarn bool // nothing is skipped

	cautions map[string][]string  // has every job that was examined, by name
	skips    map[string]time.Time // the due time to skip, by job
}

func newRepeats(c *gateway.Client, k gateway.Catalog) *repeats {
	return &repeats{
		client: c, catalog: k, now: time.Now(), cautions: map[string][]string{}, skips: map[string]time.Time{},
	}
}

// addEdit examines the replacement of a stored job, which is nil for a new job. cfg has the calendars after the request.
// An error means that the job could not be read.
func (r *repeats) addEdit(stored *orrerypb.JobView, edited job.Job, cfg job.ClusterConfig) error {
	if stored == nil || gateway.DefinitionOf(stored).SameSchedule(edited) {
		return nil
	}
	view, err := r.client.JobWithFormer(stored.GetState().GetName())
	if err == nil {
		r.examine(view, edited, cfg)
	}
	return readFailure(err)
}

// addCalendar examines the users of an edited calendar, except those that were examined already, and returns the
// cautions about them. cfg has the calendars after the request.
func (r *repeats) addCalendar(
	all []agenda.Job, calendar string, cfg job.ClusterConfig,
) (cautions []string, err error) {
	for _, name := range agenda.MayRepeat(r.client.Context(), all, calendar, cfg.Calendars) {
		if _, examined := r.cautions[name]; examined {
			continue
		}
		view, err := r.client.JobWithFormer(name)
		if err == nil {
			r.examine(view, gateway.DefinitionOf(view), cfg)
		} else if readFailure(err) != nil {
			return nil, err
		}
		for _, caution := range r.cautions[name] {
			cautions = append(cautions, "job "+name+": "+caution)
		}
	}
	return cautions, nil
}

// examine records whether the next due time of edited repeats the latest of the stored job, and whether it is skipped.
func (r *repeats) examine(stored *orrerypb.JobView, edited job.Job, cfg job.ClusterConfig) {
	r.cautions[edited.Name] = nil
	former, before, err := r.catalog.Schedule(stored)
	if err != nil || edited.Elsewhere() {
		return
	}
	created := wire.Time(stored.GetRecord().GetCreatedNs())
	spec := edited.ScheduleSpec(cfg, created)
	after, err := schedule.Parse(spec)
	if err != nil {
		return
	}
	var due time.Time
	last := wire.Time(stored.GetState().GetLastDecidedNs())
	if !last.IsZero() && !last.After(r.now) && r.isSettled(stored, last, before.DateOf(last)) {
		due = schedule.Repeat(former.ScheduleSpec(r.catalog.Config, created), spec, last, r.now)
	}
	if due.IsZero() {
		due, last = r.repeatOfManualRun(stored, before, after)
	}
	if due.IsZero() {
		return
	}
	joinsSkip := true
	if skip := pause.PendingSkip(r.catalog.Pauses, former.Name, former.Scope(), r.now); skip != nil {
		from, to, _ := pause.MoveSkip(skip, before, after, r.now)
		if !due.Before(from) && !due.After(to) {
			return // it is skipped already
		}
		joinsSkip = !after.Next(due).Before(from) // a job's skips are one period, which must gain no other due time
	}
	isTryOut := former.Schedule != edited.Schedule &&
		(due.Sub(r.now) <= schedule.TryOutWithin || wasTryOut(stored, last))
	fate := "and is not skipped; if it must not run, use orrery job skip " + edited.Name + " after this change"
	if isTryOut {
		fate = "which is accepted while you try a job out, " + fate
	} else if joinsSkip && !edited.Disabled && r.maySkip(former.Scope()) {
		r.skips[edited.Name] = due
		name := pauses.SkipName(r.client, r.catalog, edited.Name, former.Scope())
		fate = "so it is skipped; to let it run, use orrery resume " + name + " after this change"
	}
	r.cautions[edited.Name] = []string{fmt.Sprintf("the new due time %s repeats the work of the due time %s, %s",
		due.In(after.Zone()).Format(dueLayout), last.In(before.Zone()).Format(dueLayout), fate)}
}

// repeatOfManualRun returns the new due time for today's date and the time of the latest success, if only a manual run
// has done that date, and the stored schedule would not have done it again. Otherwise due is zero.
func (r *repeats) repeatOfManualRun(
	job *orrerypb.JobView, before, after *schedule.Schedule,
) (due, succeeded time.Time) {
	state, date := job.GetState(), after.DateOf(r.now)
	last := wire.Time(state.GetLastDecidedNs())
	wasDue := !last.IsZero() && before.DateOf(last) == date && store.HasFired(state, wire.Nanos(last))
	if wasDue || store.EndOn(state.GetEnds(), date) != execution.OutcomeSucceeded || !hasPassed(before, date, r.now) {
		return time.Time{}, time.Time{}
	}
	return schedule.OnlyDueAhead(after, date, r.now), wire.Time(state.GetLastSuccessNs())
}

// isSettled reports whether a past due time, which is for the given date, needs no second one: it has fired, its date has
// succeeded, or it was skipped with `orrery job skip`. A failure stays listed, and its retry does the work.
func (r *repeats) isSettled(job *orrerypb.JobView, due time.Time, date schedule.Date) bool {
	state := job.GetState()
	if store.EndOn(state.GetEnds(), date) == execution.OutcomeSucceeded || store.HasFired(state, wire.Nanos(due)) {
		return true
	}
	return pause.SkipCovering(r.catalog.Pauses, state.GetName(), gateway.ScopeOf(job), due) != nil
}

// wasTryOut reports whether a job got its schedule just before a past due time. job must have its former versions.
func wasTryOut(job *orrerypb.JobView, due time.Time) bool {
	versions := append([]*orrerypb.JobRecord{job.GetRecord()}, job.GetFormer()...)
	for i, v := range versions {
		isNew := i == len(versions)-1 || v.GetJob().GetSchedule() != versions[i+1].GetJob().GetSchedule()
		if ahead := due.Sub(wire.Time(v.GetUpdatedNs())); isNew && ahead >= 0 {
			return ahead <= schedule.TryOutWithin
		}
	}
	return false
}

// maySkip reports whether the request may write one more pause in a scope.
func (r *repeats) maySkip(scope string) bool {
	room := min(maxRepeatsSkipped, pause.MaxForAutomatic-len(r.catalog.Pauses))
	return !r.onlyWarn && len(r.skips) < room && r.client.Caller().Rights.May(access.RoleWrite, scope)
}

// skip writes the skips, and warns the caller of each that fails. Call it after the edits, even if they have failed,
// since some may have been made. A job that has not got its new due time is left alone. r may be nil.
func (r *repeats) skip() {
	if r == nil || len(r.skips) == 0 {
		return
	}
	// A caller that hangs up must not leave its edit without the skip. A minute outlasts an election.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.client.Context()), time.Minute)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(r.skips)) {
		if err := pauses.SkipDueTime(r.client.WithContext(ctx), name, r.skips[name]); err != nil {
			r.client.Warn(name,
				fmt.Sprintf("its repeated due time could not be skipped: %v; use orrery job skip %s", err, name))
		}
	}
}
