package pod

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/check"
	"github.com/orrery-scheduler/orrery/internal/job"
)

// collector reads what an ended pod has left: the rest of its logs, its exit code and its results.
type collector struct {
	*podLogs
	expectsResults bool
}

// Remains is the output and the result of an ended pod, as another member than its own has read them from Kubernetes.
type Remains struct {
	Output        *task.Output // only its end, masked
	Exit          task.Exit
	SecretResults []string // their paths
}

// Collect reads an ended pod. ok is false if the pod has succeeded with results that this member cannot mask. After ctx has ended,
// the output says that it is incomplete.
func (n Namespace) Collect(ctx context.Context, p *Pod, open Opener) (r Remains, ok bool) {
	secrets, paths, err := p.openSealed(open)
	r = Remains{Output: task.TailOnly(secrets), SecretResults: paths}
	logs := &podLogs{ctx: ctx, namespace: n, pod: p.Metadata.Name, out: r.Output}
	if err != nil {
		logs.withhold("another member has read the pod: " + err.Error())
	}
	r.Exit = collector{logs, p.Metadata.Annotations[freeTextKey] != "true"}.collect(view{pod: p})
	r.Output.Flush()
	return r, err == nil || r.Exit.BadResults == nil || p.Outcome() != Succeeded
}

// collect returns the result of a pod that has ended or is gone, after the rest of its output. v must have the pod.
func (c collector) collect(v view) task.Exit {
	p := v.pod
	isCut := c.complete(p)
	e := exitOf(v)
	e.OutputCut = isCut
	e.Unstarted = !v.ran && p.NeverRan()
	if e.Reason == "" {
		c.blame(p.decisive().Name)
		c.readMessage(p, &e)
		c.noteOthers(p)
	} else {
		c.noteEarlyFailures(p)
	}
	if e.Reason == "" && e.Succeeded() && !p.HasSucceeded() {
		c.out.Note("the pod was deleted, perhaps before its end: a program that exits with 0 on SIGTERM may not have finished")
	}
	return e
}

// noteEarlyFailures adds a note for each container that had failed by itself before the pod was stopped.
func (c collector) noteEarlyFailures(p *Pod) {
	for _, other := range p.Status.ContainerStatuses {
		if exit := other.exit(); p.isEarlyFailure(exit) {
			c.out.Note("the container " + other.Name + " " + exit.describe())
		}
	}
}

// noteOthers adds a note for each further container that has not succeeded, since the result shows only the decisive one.
func (c collector) noteOthers(p *Pod) {
	if !p.main().started() {
		return
	}
	for _, other := range p.containers() {
		switch exit := other.exit(); {
		case other.Name == p.decisive().Name:
		case p.isInit(other.Name):
			if last := other.LastState.Terminated; last != nil {
				c.out.Note(fmt.Sprintf("the sidecar %s %s; restarts: %d", other.Name, last.describe(), other.RestartCount))
			}
		case !other.started():
			c.out.Note("the container " + other.Name + " has not started")
		case exit == nil:
			c.out.Note("the container " + other.Name + " was still running, and is stopped")
		case exit.failed():
			c.out.Note("the container " + other.Name + " " + exit.describe())
		}
	}
}

// A container returns its results in its termination message. A kubelet silently cuts that to maxMessage bytes, and to
// maxPodMessages divided by the number of the pod's containers.
const (
	maxMessage     = 4 << 10
	maxPodMessages = 12 << 10
)

func (p *Pod) messageLimit() int {
	containers := len(p.Spec.Containers) + len(p.Spec.InitContainers) + len(p.Spec.EphemeralContainers)
	return min(maxMessage, maxPodMessages/max(1, containers))
}

// readMessage reads the results from the termination message. A program that was written for Kubernetes may leave any
// text there, which only fails the attempt if results are expected.
func (c collector) readMessage(p *Pod, e *task.Exit) {
	message := cmp.Or(p.main().exit(), p.decisive().exit()).Message
	switch {
	case message == "":
		return
	case c.withheld:
		e.BadResults = check.Invalidf("results: this member can no longer mask the secrets in them")
		return
	case len(message) >= p.messageLimit():
		e.BadResults = check.Invalidf("results: Kubernetes has cut $%s at %d bytes; write less, such as the name of a file",
			job.ResultsVariable, p.messageLimit())
		return
	}
	e.Results, e.BadResults = task.ReadResults(strings.NewReader(message), maxMessage, nil)
	if e.BadResults != nil && !c.expectsResults {
		e.BadResults = nil
		c.out.Note("termination message, not read as results: " + task.OneLine(c.out.Masks.Apply(message)))
	}
}
