package plan

import (
	"fmt"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	jobs "github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A definition keeps the rules that it was written under until it is changed. Its file does not have to name them.

// omitsOnlyRules reports whether a job differs from the stored one only in that it does not name its rules. fields are
// those that differ.
func omitsOnlyRules(fields []string, stored, job orrery.Job) bool {
	for _, field := range fields {
		omitted := field == "rules" || field == "legacy" && stored.Legacy
		if !omitted || job.Rules != 0 {
			return false
		}
	}
	return true
}

// keepRules gives a job the rules of the stored one, if nothing else differs. Clients that write a job without comparing
// it first then change no meaning either.
func keepRules(stored *orrerypb.JobView, job *orrery.Job, cfg orrery.ClusterConfig) {
	if ch := compare(stored, *job, cfg, true); !ch.writes() && job.Rules == 0 {
		job.Rules = ch.job.Rules
	}
}

// movedDates describes the first due time that moves because a job gets other rules, if there is one.
func movedDates(stored *orrerypb.JobView, job orrery.Job, cfg orrery.ClusterConfig, now time.Time) []string {
	former := gateway.DefinitionOf(stored)
	if !jobs.CountsWorkingDates(former) || schedule.OrCurrent(former.Rules) == schedule.OrCurrent(job.Rules) {
		return nil
	}
	job.Former = jobs.Replacing(job, former, cfg, now)
	kept := job
	kept.Rules, kept.Former = former.Rules, former.Former
	before, after, differs := jobs.FirstMove(kept, job, cfg, now)
	if !differs {
		return nil
	}
	return []string{fmt.Sprintf("schedule: with these rules, the run of %s moves to %s; no month gets a run twice or loses one", before, after)}
}

// keepsHolds reports whether a pause is the stored one of release 1.0.0, except that it does not say what it holds.
func keepsHolds(stored *orrerypb.NamedRecord, pause api.Named) bool {
	return stored.GetRules() == uint32(schedule.Rules6) && stored.GetNamed().GetPause().GetHolds() != 0 && pause.Holds == ""
}

const holdsCaution = "holds: gets the current rules: it also holds runs that have not started, chained ones included; to keep its meaning, write holds: due"

// isStoredCalendar reports whether a definition is a calendar as it is stored, apart from its scope. That stays valid, even if
// today's rules would refuse one of its dates.
func isStoredCalendar(k gateway.Catalog, n api.Named) bool {
	stored := k.Record(api.KindCalendar, n.Calendar).GetNamed()
	if stored == nil {
		return false
	}
	n.Scope = stored.GetScope()
	return api.FromNamed(stored).ChangesTo(n) == nil
}
