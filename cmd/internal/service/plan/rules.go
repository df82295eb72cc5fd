package plan

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/feature"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A definition keeps the rules that it was written under until it is changed. Its file does not have to name them.

// omitsOnlyRules reports whether a job differs from the stored one only in that it does not name its rules. fields are
// those that differ.
func omitsOnlyRules(fields []string, stored, job orrery.Job) bool {
	for _, field := range fields {
		omitsRules := field == "rules" && job.Rules == 0
		omitsLegacy := field == "legacy" && stored.Legacy && (job.Rules == 0 || job.Rules == stored.Rules)
		if !omitsRules && !omitsLegacy {
			return false
		}
	}
	return true
}

// keptRules returns the rules that a job keeps of the stored one, which may be nil, or else its own. Until all servers
// are upgraded it keeps them in any case: the state could not give it the current ones.
func keptRules(view *orrerypb.JobView, job orrery.Job, k gateway.Catalog) orrery.Rules {
	if view == nil || job.Rules != 0 {
		return job.Rules
	}
	stored := gateway.DefinitionOf(view)
	if jobs.KeepsRules(stored) && !k.Has(feature.Of(uint32(schedule.CurrentRules))) {
		return stored.Rules
	}
	return api.WithKeptRules(job, stored, k.Config).Rules
}

// mayKeepRules reports whether the meaning of a job depends on a stored one.
func mayKeepRules(job orrery.Job) bool {
	return job.Rules == 0 && len(jobs.RuleChanges(job, schedule.Rules6)) > 0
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
	return []string{
		fmt.Sprintf("schedule: with these rules, the execution of %s moves to %s; a pause or a skip of that day does not move with it", before, after),
	}
}

// keepsHolds reports whether a pause is the stored one of release 1.0.0, except that it does not say what it holds.
func keepsHolds(stored *orrerypb.NamedRecord, pause api.Named) bool {
	return stored.GetRules() == uint32(schedule.Rules6) &&
		stored.GetNamed().GetPause().GetHolds() != 0 && pause.Holds == ""
}

const holdsCaution = "holds: gets the current rules: it also holds runs that have not started, chained ones included; to keep its meaning, write holds: due"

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
