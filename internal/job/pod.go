package job

import (
	"slices"

	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/option"
)

// RunsPods reports whether a job has the built-in executor kubernetes.
func RunsPods(j *Job) bool { return j.Executor == option.ExecutorKubernetes }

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
