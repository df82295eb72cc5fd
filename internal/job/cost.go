package job

import (
	"math"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// What an attempt uses of its member's capacity.
const (
	ProcessCost = placement.SlotCost
	CallCost    = 4 // a connection and a few pages of memory
	PodCost     = 1 // it mostly idles, but for hours: 500 must fit into the four slots of a single core
)

// CostOf returns the cost of an attempt that asks for no slots. pods is as in [RunsPods].
func CostOf(executor string, pods bool) int {
	switch {
	case pods:
		return PodCost
	case option.IsCall(executor):
		return CallCost
	}
	return ProcessCost
}

// Cost returns the cost of an attempt of a job.
func Cost(j *Job) int {
	if slots := j.Uses[placement.ResourceSlots]; slots != 0 {
		return int(min(slots, math.MaxInt32/ProcessCost)) * ProcessCost
	}
	return CostOf(j.Executor, RunsPods(j))
}

// TakesSlot reports whether an attempt of a job is a process on its member, and not a call or a pod.
func TakesSlot(j *Job) bool { return CostOf(j.Executor, RunsPods(j)) == ProcessCost }

// HolderOf returns whom the attempts of a job are charged to.
func HolderOf(j *Job) placement.Holder {
	return placement.Holder{Job: j.Name, Host: option.CalledHost(j.Executor, j.ExecutorConfig)}
}
