package plan

import (
	"cmp"
	"fmt"
	"iter"
	"reflect"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A definition keeps the rules that it was written under, although its file does not name them. It also keeps the keys
// that its client cannot know. Every write of a job gets both from [writer.complete], before it is validated.

// writer is the source of some definitions, and the cluster that they are written to.
type writer struct {
	client  *gateway.Client
	catalog gateway.Catalog
	members roster

	ofFile bool // the definitions are a list, in which a job without the key legacy keeps that of the stored job
}

// complete adds to a definition what it inherits. stored returns the job that it replaces, or nil, and is called only
// if that matters.
func (w writer) complete(j *api.Job, stored func() *orrerypb.JobView) {
	stored = sync.OnceValue(stored)
	if mayMeanPlugin(j) {
		j.Rules = w.rulesOfKubernetes(j, stored())
	}
	j.Amend(w.catalog.Config, func(sent orrery.Job) (orrery.Job, bool) {
		job := sent
		if w.client.IsOld() {
			job = jobs.WithNewerKeys(job, gateway.DefinitionOf(stored()))
		}
		if w.ofFile && !job.Legacy && stored().GetRecord().GetJob().GetLegacy() {
			job.Legacy = jobs.InheritsLegacy(job, gateway.DefinitionOf(stored()))
		}
		job.Rules = w.rulesOf(job, stored)
		return job, w.client.IsOld() || job.Legacy != sent.Legacy || job.Rules != sent.Rules
	})
}

// rulesOf returns the rules that a job gets; 0: the current ones, or they make no difference.
func (w writer) rulesOf(job orrery.Job, stored func() *orrerypb.JobView) orrery.Rules {
	var fresh orrery.Rules
	switch {
	case !w.catalog.Has(feature.Rules): // the state has only the rules of its oldest server to give
		return cmp.Or(job.Rules, gateway.DefinitionOf(stored()).Rules)
	case w.client.IsOld():
		fresh = schedule.Rules7
	}
	return jobs.InheritedRules(job, w.versions(stored), fresh)
}

// versions yields the versions of a stored job, latest first. It reads the former ones only when they are asked for.
func (w writer) versions(stored func() *orrerypb.JobView) iter.Seq[orrery.Job] {
	return func(yield func(orrery.Job) bool) {
		view := stored()
		if view == nil || !yield(gateway.DefinitionOf(view)) || view.GetState().GetVersion() == 1 {
			return
		}
		view, _ = w.client.JobWithFormer(view.GetState().GetName()) // if the job is gone, it has none
		for _, record := range view.GetFormer() {
			if !yield(wire.ToJob(record.GetJob())) {
				return
			}
		}
	}
}

// peek returns a function that reads a stored job, or nil for a new one.
func (w writer) peek(name string) func() *orrerypb.JobView {
	return func() *orrerypb.JobView {
		view, _ := w.client.PeekJob(name)
		return view
	}
}

// unrestorable warns an old client if some versions of a job, latest first, differ in keys that it does not know. Its
// job restore reads them, and then sends an ordinary write, which cannot be told from an edit.
func unrestorable(versions []*orrerypb.JobRecord) []string {
	current := wire.ToJob(versions[0].GetJob())
	lacks := func(a, b orrery.Job) bool { return !reflect.DeepEqual(a, jobs.WithNewerKeys(a, b)) }
	for _, record := range versions[1:] {
		former := wire.ToJob(record.GetJob())
		hasOtherRules := schedule.OrCurrent(former.Rules) != schedule.OrCurrent(current.Rules)
		if hasOtherRules || former.Approval != current.Approval || lacks(former, current) || lacks(current, former) {
			return []string{"its versions differ in keys that this client does not know, such as approval or rules: " +
				"only a current one shows and restores those"}
		}
	}
	return nil
}

// movedDates describes the first due time that moves because a job gets other rules, if there is one.
func movedDates(stored *orrerypb.JobView, job orrery.Job, cfg orrery.ClusterConfig, now time.Time) []string {
	former := gateway.DefinitionOf(stored)
	if !jobs.CountsWorkingDates(former) || schedule.OrCurrent(former.Rules) == schedule.OrCurrent(job.Rules) {
		return nil
	}
	job.Former = jobs.Replacing(job, former, cfg, now)
	kept := job
	kept.Rules = former.Rules
	kept.Former = former.Former
	before, after, differs := jobs.FirstMove(kept, job, cfg, now)
	if !differs {
		return nil
	}
	return []string{fmt.Sprintf("schedule: with these rules, the execution of %s moves to %s", before, after)}
}

// inheritHolds gives a pause of jobs that does not say what it holds the value of the stored pause, if that is of
// release 1.0.0 or the client does not know the key.
func inheritHolds(c *gateway.Client, k gateway.Catalog, n *api.Named) {
	stored := k.Record(api.KindPause, n.Pause)
	if stored == nil || n.Holds != "" || len(n.Members) > 0 {
		return
	}
	if c.IsOld() || stored.GetRules() == uint32(schedule.Rules6) {
		n.Holds = api.FromNamed(stored.GetNamed()).Holds
	}
}

// isStoredCalendar reports whether a definition is a calendar as it is stored, apart from its scope. That stays valid,
// even if today's rules would refuse one of its dates.
func isStoredCalendar(k gateway.Catalog, n api.Named) bool {
	stored := k.Record(api.KindCalendar, n.Calendar).GetNamed()
	if stored == nil {
		return false
	}
	n.Scope = stored.GetScope()
	return api.FromNamed(stored).ChangesTo(n) == nil
}
