//go:build unix

package kubetest

import (
	"context"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

const (
	minGrace     = 2           // seconds; the kubelet gives no less
	messageShare = 12 * 1024   // bytes of termination messages, which the kubelet divides among a pod's containers
	retryEvery   = time.Second // the start of a container; the kubelet takes ten times as long
)

// worker does for one pod what the kubelet does. Only its goroutine uses the fields after woken.
type worker struct {
	node             *node
	all, inits, main []*container
	latest           atomic.Pointer[Pod]
	gone             atomic.Bool
	woken            chan struct{}

	admittedAt, retryAt time.Time
	killAt              time.Time // zero until the pod is being stopped
	expired, deleted    bool
	written             PodStatus
}

func newWorker(n *node, pod Pod) *worker {
	w := &worker{node: n, woken: make(chan struct{}, 1)}
	for _, spec := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		w.all = append(w.all, newContainer(pod, spec, n.dir, w.wake))
	}
	w.inits = w.all[:len(pod.Spec.InitContainers)]
	w.main = w.all[len(w.inits):]
	return w
}

func (w *worker) wake() {
	select {
	case w.woken <- struct{}{}:
	default:
	}
}

func (w *worker) run(ctx context.Context) {
	defer func() {
		for _, c := range w.all {
			c.signal(syscall.SIGKILL)
			c.reaper.Wait()
		}
	}()
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.woken:
		}
		err := w.sync(ctx)
		if ctx.Err() != nil || (w.gone.Load() && !anyRuns(w.all)) {
			return
		}
		if err == nil {
			continue
		}
		if code := kube.CodeOf(err); code != http.StatusNotFound && code != http.StatusConflict {
			w.node.t.Logf("kubetest: the node tries again for %s: %v", w.latest.Load().path(), err)
		}
		time.AfterFunc(retryEvery, w.wake)
	}
}

// sync takes the next steps. It may be called at any time.
func (w *worker) sync(ctx context.Context) error {
	pod := *w.latest.Load()
	if pod.Spec.NodeName == "" {
		return w.node.schedule(ctx, pod)
	}
	if pod.Spec.NodeName != nodeName || !w.node.awaitThaw(ctx, pod.Namespace) {
		return nil
	}
	if w.admittedAt.IsZero() {
		w.admittedAt = time.Now()
		w.wake()
		return w.report(ctx, pod)
	}
	pod = *w.latest.Load()
	w.checkDeadline(pod)
	deleting := !pod.DeletionTimestamp.IsZero()
	switch {
	case deleting || w.gone.Load():
		w.stop(pod.DeletionGracePeriodSeconds)
	case w.expired || w.decided():
		w.stop(pod.Spec.TerminationGracePeriodSeconds)
	default:
		w.start(ctx, pod)
	}
	if w.gone.Load() {
		return nil
	}
	err := w.report(ctx, pod)
	if err == nil && deleting && w.written.Ended() && !w.deleted {
		err = w.node.call(ctx, deleteNow(pod.path(), pod.UID), nil)
		w.deleted = err == nil
	}
	return err
}

func (w *worker) checkDeadline(pod Pod) {
	if pod.Spec.ActiveDeadlineSeconds == 0 || !w.killAt.IsZero() {
		return
	}
	left := seconds(pod.Spec.ActiveDeadlineSeconds) - time.Since(w.admittedAt)
	w.expired = left <= 0
	time.AfterFunc(left, w.wake)
}

// start starts the init containers in order, and then the others.
func (w *worker) start(ctx context.Context, pod Pod) {
	if time.Now().Before(w.retryAt) {
		return
	}
	for i, c := range w.all {
		if c.state().Waiting != nil {
			w.startContainer(ctx, pod, c)
		}
		if i < len(w.inits) && !c.letsNextStart() {
			return
		}
	}
}

func (w *worker) startContainer(ctx context.Context, pod Pod, c *container) {
	cmd, obstacle := w.node.prepare(ctx, pod, c)
	if obstacle != nil {
		c.setState(State{Waiting: obstacle})
		w.retryAt = time.Now().Add(retryEvery)
		time.AfterFunc(retryEvery, w.wake)
		return
	}
	if c == w.main[0] {
		w.node.noteStart(pod)
	}
	c.start(cmd)
}

// stop sends TERM, to sidecars last, and KILL after the grace. A later call can only shorten that.
func (w *worker) stop(graceSeconds int) {
	grace := seconds(max(graceSeconds, minGrace))
	if w.killAt.IsZero() || grace < time.Until(w.killAt) {
		w.killAt = time.Now().Add(grace)
		time.AfterFunc(grace, w.wake)
	}
	initialized := w.initialized()
	for _, c := range w.all {
		switch {
		case !time.Now().Before(w.killAt):
			c.signal(syscall.SIGKILL)
		case !c.isSidecar() || !anyRuns(w.main):
			c.term.Do(func() { c.signal(syscall.SIGTERM) })
		}
	}
	if anyRuns(w.all) || !initialized {
		return
	}
	for _, c := range w.main {
		if c.state().Waiting != nil {
			c.setState(State{Terminated: &Details{
				ExitCode: 137, Reason: "ContainerStatusUnknown",
				Message: "The container could not be located when the pod was terminated",
			}})
		}
	}
}

func (w *worker) initialized() bool { return every(w.inits, (*container).letsNextStart) }

// decided reports whether an init container has failed, or all others have ended.
func (w *worker) decided() bool {
	failed := func(c *container) bool { return c.ended() && !c.letsNextStart() }
	return slices.ContainsFunc(w.inits, failed) || every(w.main, (*container).ended)
}

// phase is final only when nothing runs any more.
func (w *worker) phase() string {
	stopped := !w.killAt.IsZero() && !anyRuns(w.all)
	switch {
	case stopped && !w.expired && every(w.main, (*container).succeeded):
		return "Succeeded"
	case stopped:
		return "Failed"
	case every(w.main, func(c *container) bool { return c.state().Waiting == nil }):
		return "Running"
	}
	return "Pending"
}

// report writes the status if it has changed.
func (w *worker) report(ctx context.Context, pod Pod) error {
	status := PodStatus{Phase: w.phase(), PodIP: nodeIP, StartTime: w.admittedAt}
	if w.expired && status.Ended() {
		status.Reason = "DeadlineExceeded"
		status.Message = "Pod was active on the node longer than the specified deadline"
	}
	truth := map[bool]string{true: "True", false: "False"}
	status.Conditions = []Condition{
		{Type: "Initialized", Status: truth[w.initialized()]},
		{Type: "Ready", Status: truth[every(w.main, (*container).runs)]},
	}
	status.InitContainerStatuses = statuses(w.inits, messageShare/len(w.all))
	status.ContainerStatuses = statuses(w.main, messageShare/len(w.all))
	// The kubelet sorts them, so the first status need not be the first container's.
	slices.SortFunc(status.ContainerStatuses, func(a, b ContainerStatus) int { return strings.Compare(a.Name, b.Name) })
	if reflect.DeepEqual(status, w.written) {
		return nil
	}
	if err := w.node.writeStatus(ctx, pod, status); err != nil {
		return err
	}
	w.written = status
	return nil
}

func statuses(containers []*container, maxMessage int) (list []ContainerStatus) {
	for _, c := range containers {
		status := ContainerStatus{Name: c.spec.Name, Image: c.spec.Image, State: c.state()}
		if status.State.Running != nil {
			status.Ready = true
			status.ContainerID = c.id
		}
		if status.State.Terminated != nil {
			end := *status.State.Terminated
			end.Message = end.Message[:min(len(end.Message), maxMessage)]
			status.State.Terminated = &end
			status.ContainerID = end.ContainerID
		}
		list = append(list, status)
	}
	return list
}

func anyRuns(containers []*container) bool { return slices.ContainsFunc(containers, (*container).runs) }

func every(containers []*container, holds func(*container) bool) bool {
	return !slices.ContainsFunc(containers, func(c *container) bool { return !holds(c) })
}
