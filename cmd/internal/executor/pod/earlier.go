package pod

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// A lost member cannot stop its pods. So an attempt first ends those that must not run beside it.

// stopEarlier succeeds when no earlier attempt of the slot runs. If one has done the work, it sets l.succeeded.
func (l *launcher) stopEarlier(ctx context.Context) error {
	if l.owner.Attempt.N <= 1 {
		return nil
	}
	pods, err := l.site.List(ctx, slotKey+"="+l.owner.slot())
	if err != nil {
		return err
	}
	for _, p := range pods {
		if owner, _ := p.Owner(); owner.Fence > l.owner.Fence {
			return &problem{what: "a later attempt has a pod", cause: p.Metadata.Name, final: true}
		}
		if p.Kept() && p.HasSucceeded() {
			l.succeeded = p
		}
	}
	return l.stopAll(ctx, pods)
}

// stopLost succeeds when the pods of the lost attempts that the leader has listed have ended. They do the work that this
// attempt retries, belong to an earlier execution of its job, or hold a lock that it has got.
func (l *launcher) stopLost(ctx context.Context) error {
	lost := l.run.GetLostBefore()
	if len(lost) == 0 {
		return nil
	}
	var executions []string
	for _, ref := range lost {
		executions = append(executions, fmt.Sprint(ref.GetExecution()))
	}
	pods, err := l.site.List(ctx, OfCluster(l.owner.Cluster)+","+executionKey+" in ("+strings.Join(executions, ",")+")")
	if err != nil {
		return err
	}
	return l.stopAll(ctx, slices.DeleteFunc(pods, func(p *Pod) bool {
		owner, _ := p.Owner()
		return !slices.ContainsFunc(lost, func(ref *orrerypb.AttemptRef) bool { return ref.GetFence() == uint64(owner.Fence) })
	}))
}

// stopAll asks the pods that have not ended to stop, and returns the problem of waiting for them. It is nil without any.
func (l *launcher) stopAll(ctx context.Context, pods []*Pod) (wait error) {
	for _, p := range pods {
		switch {
		case p.Ended():
			continue
		case p.overdue():
			return l.site.waitOf(p)
		case !p.Deleted() && !p.WorkIsOver():
			if err := l.site.Stop(ctx, p); err != nil {
				return err
			}
		}
		owner, _ := p.Owner()
		wait = &problem{what: fmt.Sprintf("the pod %s of attempt %d is being stopped", p.Metadata.Name, owner.Attempt.N)}
	}
	return wait
}

// adopt returns the result of an earlier attempt's pod as that of this one.
func (a *attempt) adopt(p *Pod) task.Exit {
	a.out.Note("no pod is started: " + p.Metadata.Name + " of an earlier attempt has succeeded, and this is its output")
	logs := &podLogs{ctx: context.Background(), namespace: a.site.Namespace, pod: p.Metadata.Name, out: a.out}
	e := collector{logs, expectsResults(a.run)}.collect(view{pod: p})
	e.At = time.Time{} // that was before this attempt began
	return e
}
