package job

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/schedule"
)

// ExecutorUnder returns the name by which package option knows an executor under some rules; 0 is the current ones.
// Before rules 8, kubernetes could only be a plugin, with any options.
func ExecutorUnder(executor string, rules schedule.Rules) string {
	if executor == option.ExecutorKubernetes && schedule.OrCurrent(rules) < schedule.Rules8 {
		return option.PluginKubernetes
	}
	return executor
}

// meantExecutor is [ExecutorUnder] the job's own rules.
func (j Job) meantExecutor() string { return ExecutorUnder(j.Executor, j.Rules) }

// RunsPods reports whether a job has the built-in executor kubernetes, and not a plugin of that name.
func RunsPods(j *Job) bool { return ExecutorUnder(j.Executor, j.Rules) == option.ExecutorKubernetes }

// HasKubernetesPlugin reports whether a member of this release with these executors has a plugin as kubernetes.
func HasKubernetesPlugin(executors []string) bool {
	return slices.Contains(executors, option.PluginKubernetes)
}

// DefaultOnLost returns the policy of a definition that names none. A Job always has its policy spelled out.
//
// A pod outlives its member, which takes it over when it returns. Overlap replace cannot wait for that.
func DefaultOnLost(j *Job) OnLost {
	if RunsPods(j) && j.Overlap != OverlapReplace {
		return OnLostWait
	}
	return OnLostRetry
}

func (j Job) checkParamsInPod() error {
	if !RunsPods(&j) {
		return nil
	}
	params := j.commandParams()
	secret := slices.DeleteFunc(params.Names(), func(name string) bool { return !params[name].Secret })
	if err := option.CheckPodParams(j.ExecutorConfig, secret); err != nil {
		return check.Within("executor_config", err)
	}
	return nil
}

func (j Job) warnPods() (all []string) {
	if j.meantExecutor() == option.PluginKubernetes {
		return []string{"executor: kubernetes is taken to be your plugin, so its options are not checked; " +
			"for the built-in executor, write rules: 8"}
	}
	if !RunsPods(&j) {
		return nil
	}
	for _, warning := range option.WarnPodParams(j.ExecutorConfig, j.freeParams()) {
		all = append(all, "executor_config: "+warning)
	}
	const outlives = "the pod of a lost attempt may still run when "
	excludesOthers := j.Overlap != OverlapAllow || j.MaxParallel > 0 || len(j.Uses) > 0 ||
		j.Delivery == DeliveryExclusive
	switch {
	case j.OnLost == OnLostWait, j.Delivery == DeliveryAtLeastOnce:
	case j.Overlap == OverlapReplace:
		all = append(all, "overlap: replace does not wait for a silent member, so "+outlives+
			"the next starts; write delivery: at_least_once to accept that, or use overlap: skip")
	case excludesOthers:
		all = append(all, "on_lost: with "+j.OnLost.String()+", "+outlives+
			"another execution starts; write delivery: at_least_once to accept that, or remove on_lost")
	}
	return all
}
