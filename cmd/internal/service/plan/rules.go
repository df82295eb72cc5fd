package plan

import (
	"cmp"
	"fmt"
	"reflect"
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
}

// complete adds to a definition what it inherits from the job that it replaces. The error says that the stored job was
// needed and could not be read. The definition must then not be written, because it would get another meaning.
func (w writer) complete(j *api.Job, stored *storedJob) error {
	if mayMeanPlugin(j) {
		j.Rules = w.rulesOfKubernetes(j, stored.view())
	}
	j.Amend(w.catalog.Config, func(sent orrery.Job) (orrery.Job, bool) {
		job := sent
		if w.client.IsOld() {
			job = jobs.WithNewerKeys(job, gateway.DefinitionOf(stored.view()))
		}
		if stored.passesOnLegacy && !job.Legacy {
			job.Legacy = jobs.InheritsLegacy(job, gateway.DefinitionOf(stored.view()))
		}
		job.Rules = w.rulesOf(job, stored)
		return job, w.client.IsOld() || job.Legacy != sent.Legacy || job.Rules != sent.Rules
	})
	return stored.err
}

// rulesOf returns the rules that a job gets; 0: the current ones, or they make no difference.
func (w writer) rulesOf(job orrery.Job, stored *storedJob) orrery.Rules {
	var fresh orrery.Rules
	switch {
	case !w.catalog.Has(feature.Rules): // the state has only the rules of its oldest server to give
		return cmp.Or(job.Rules, gateway.DefinitionOf(stored.view()).Rules)
	case w.client.IsOld():
		fresh = schedule.Rules7
	}
	return jobs.InheritedRules(job, stored.versions, fresh)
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
