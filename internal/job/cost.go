package job

import (
	"math"
	"strings"

	"github.com/orrery-scheduler/orrery/internal/option"
	"github.com/orrery-scheduler/orrery/internal/placement"
)

// What an attempt uses of its member's capacity.
const (
	ProcessCost = placement.SlotCost
	CallCost    = 4 // a connection and a few pages of memory
	PodCost     = 1 // it mostly idles, but for hours: 500 must fit into the four slots of a single core
)

// CostOf returns the cost of an attempt that asks for no slots.
func CostOf(executor string) int {
	switch {
	case executor == option.ExecutorKubernetes:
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
	return CostOf(j.Executor)
}

// TakesSlot reports whether an attempt of a job is a process on its member, and not a call or a pod.
func TakesSlot(j *Job) bool { return CostOf(j.Executor) == ProcessCost }

// HolderOf returns whom the attempts of an execution of a job are charged to. values returns the values that all
// attempts of the execution share, and is called only if a parameter chooses the host.
//
// A secret stands for its host, since all jobs get the same value for its name. But jobs do not share parameters. So a
// host counts as the job's own if a parameter hides it, because its value is secret or differs from item to item.
func HolderOf(j *Job, values func() (Values, error)) placement.Holder {
	host := option.CalledHost(j.Executor, j.ExecutorConfig)
	if !option.MentionsParam(host) {
		return placement.Holder{Job: j.Name, Host: host}
	}
	known, _ := values() // after an error, the attempts fail without a call
	var replacements []string
	for _, v := range known {
		if !v.Secret {
			replacements = append(replacements, `{{param "`+v.Name+`"}}`, v.Text)
		}
	}
	host = option.HostIn(strings.NewReplacer(replacements...).Replace(host))
	if option.MentionsParam(host) {
		host += " of " + j.Name
	}
	return placement.Holder{Job: j.Name, Host: host}
}

// defaults returns the values of an execution that gets none from elsewhere, as for a due time.
func (ps Params) defaults() (Values, error) { return ps.Resolve(Given{}, Given{}, nil) }
