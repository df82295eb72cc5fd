package attempts

import (
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/actors/internal/actor"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/job"
	"github.com/orrery-scheduler/orrery/internal/placement"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A lease ends a process before its attempt is lost, but it cannot end the pod of a dead member. So the order for a pod lists
// the recently lost attempts that it must not run beside. Its member ends their pods first.

const (
	lostPodsFor = 24 * time.Hour // a person may retry the next morning
	maxLostPods = 1000           // bounds an order at some 20 kB
)

// lostPods has the recently lost attempts whose pods may still run, the oldest first.
type lostPods []lostPod

type lostPod struct {
	*Attempt
	at actor.Uptime
}

// add records the loss of an attempt, if the attempt has a pod and must not run twice at once.
func (l *lostPods) add(a *Attempt, now actor.Uptime) {
	if a.job == nil || !job.RunsPods(a.job) || a.job.Delivery != job.DeliveryExclusive {
		return
	}
	*l = append(*l, lostPod{a, now})
	*l = (*l)[max(0, len(*l)-maxLostPods):]
}

// remove forgets an attempt that was resumed.
func (l *lostPods) remove(fence execution.Fence) {
	*l = slices.DeleteFunc(*l, func(p lostPod) bool { return p.fence == fence })
}

// before returns the attempts whose pods must end before that of a starts. It is nil if a has no pod.
func (l *lostPods) before(a *Attempt, now actor.Uptime) (refs []*orrerypb.AttemptRef) {
	if !job.RunsPods(a.job) {
		return nil
	}
	*l = slices.DeleteFunc(*l, func(p lostPod) bool { return now.Sub(p.at) > lostPodsFor })
	for _, p := range *l {
		isRetried := a.execution.GetRepairs() == p.execution.GetId()
		isReplaced := p.restartable && (p.execution.GetUid() == a.execution.GetUid() || sharesResource(p.job, a.job))
		if isRetried || isReplaced {
			refs = append(refs, p.ref())
		}
	}
	return refs
}

func sharesResource(a, b *job.Job) bool {
	for name := range a.Uses {
		if name != placement.ResourceSlots && b.Uses[name] > 0 {
			return true
		}
	}
	return false
}
