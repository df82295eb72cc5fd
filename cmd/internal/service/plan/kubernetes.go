package plan

import (
	"slices"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/service/gateway"
	"github.com/orrery-scheduler/orrery/internal/feature"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/internal/schedule"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// Before rules 8, the executor kubernetes could only be a plugin. The clients that write such jobs name no rules.

// mayMeanPlugin reports whether a definition leaves open which executor kubernetes it means.
func mayMeanPlugin(j *api.Job) bool { return j.Executor == option.ExecutorKubernetes && j.Rules == 0 }

// rulesOfKubernetes returns the rules for a definition that [mayMeanPlugin]. stored is the job that it replaces, or
// nil. The result is never 0: an older state must refuse a job for pods, not store it under its own rules.
func (w writer) rulesOfKubernetes(j *api.Job, stored *orrerypb.JobView) int {
	if former := stored.GetRecord().GetJob(); former.GetExecutor() == j.Executor {
		return int(schedule.OrCurrent(schedule.Rules(former.GetRules())))
	}
	hasPlugin := w.client.IsOld() // an old client knows only the plugin, whose members may be offline
	hasBuiltIn := false
	for _, m := range w.members.alive {
		switch {
		case !slices.Contains(m.Executors, j.Executor):
		case job.HasKubernetesPlugin(m.Executors), m.Missing&placement.Pods != 0:
			hasPlugin = true
		default:
			hasBuiltIn = true
		}
	}
	if hasPlugin && (!hasBuiltIn || !suitsPods(j)) {
		return rulesOfPlugin(w.catalog)
	}
	return int(schedule.CurrentRules)
}

func suitsPods(j *api.Job) bool {
	set, _ := option.OfExecutor(option.ExecutorKubernetes)
	return set.Check(j.ExecutorConfig) == nil
}

// rulesOfPlugin returns the latest rules that mean the plugin, and that all servers know.
func rulesOfPlugin(k gateway.Catalog) int {
	if k.Has(feature.Of(uint32(schedule.Rules7))) {
		return int(schedule.Rules7)
	}
	return int(schedule.Rules6)
}
