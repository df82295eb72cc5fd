package pod

import (
	"fmt"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery"
	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
)

// finish returns the result of a pod that has ended or is gone, after the rest of its output.
func (a *attempt) finish(v view) task.Exit {
	a.exited.Store(true)
	a.report(nil, true)
	p := v.pod
	if p == nil {
		return lost("its pod " + a.name + " is gone; it may have run")
	}
	c := p.decisive()
	if c.started() {
		a.log.complete(c.Name)
	}
	a.log.close()
	e := exitOf(v)
	switch {
	case e.Reason == "":
		a.readMessage(p, &e)
		a.noteOthers(p)
	case a.givenUp != nil && !c.started():
		return a.gaveUp()
	case a.inherited && p.Gated():
		return a.neverOpened()
	case a.givenUp != nil:
		e.Message = "its pod was stopped at its start_timeout, just as it began to run"
	case !c.started():
		e.Step = a.step()
	}
	e.OutputCut = a.log.cut
	return e
}

// noteOthers notes each container beside the job's that has not succeeded, since the result does not show that.
func (a *attempt) noteOthers(p *Pod) {
	for _, c := range p.Status.ContainerStatuses {
		switch exit := c.exit(); {
		case c.Name == p.main().Name, !p.main().started():
		case !c.started():
			a.out.Note("the container " + c.Name + " has not started")
		case exit == nil:
			a.out.Note("the container " + c.Name + " was still running, and is stopped")
		case exit.ExitCode != 0:
			a.out.Note(fmt.Sprintf("the container %s has exited with %d", c.Name, exit.ExitCode))
		}
	}
}

// gaveUp returns the result of an attempt that has certainly not run.
func (a *attempt) gaveUp() task.Exit {
	e := notStarted(a.givenUp.line(a.out.Masks))
	e.Step = a.step()
	e.Refusal = a.givenUp.refusal
	return e
}

// step returns [task.Exit.Step] for a pod that has not started.
func (a *attempt) step() string {
	if a.wait == nil {
		return "start"
	}
	return "start: " + a.wait.line(a.out.Masks)
}

func (a *attempt) neverOpened() task.Exit {
	return lost("its pod was never started: this member or its supervisor restarted before that")
}

func notStarted(why string) task.Exit {
	return task.Exit{Reason: orrery.ReasonStartFailed, Code: task.ExitNotStarted, Message: why}
}

func lost(why string) task.Exit { return task.Exit{Reason: orrery.ReasonRestarted, Message: why} }

// The exit codes of a process that a signal has ended.
const (
	exitKilled     = 128 + 9
	exitTerminated = 128 + 15
)

// exitOf judges a pod that has ended or is gone. A program that is told to stop may exit with 0 although its work is
// not done, so its code only counts if it has exited before that.
func exitOf(v view) task.Exit {
	p := v.pod
	t := p.decisive().exit()
	if t == nil || v.interrupted || p.stoppedBefore(t) {
		return interruption(p, t)
	}
	e := task.Exit{Code: t.ExitCode, At: t.FinishedAt, ByItself: !p.Deleted()}
	if p.Deleted() {
		e.At = e.At.Add(time.Second) // at the latest, in case Orrery has deleted it
	}
	switch {
	case t.ExitCode == 0:
	case t.Reason == "StartError" || t.Reason == "ContainerCannotRun":
		failure := problem{what: "the container cannot start", cause: t.Message, cure: "check its command and image"}
		return notStarted(failure.Error())
	case t.Reason == "OOMKilled":
		e.Message = "killed: out of memory (OOMKilled); raise mem_limit"
	default:
		e.Message = fmt.Sprintf("exit status %d", t.ExitCode)
	}
	if !p.main().started() {
		e.Message = "init container " + p.decisive().Name + ": " + e.Message
	}
	return e
}

// Outcome says how a pod that has ended counts: succeeded, failed, timeout or interrupted.
func (p *Pod) Outcome() string {
	switch e := exitOf(view{pod: p}); {
	case e.Reason == orrery.ReasonTimeout:
		return "timeout"
	case e.Reason == orrery.ReasonRestarted:
		return "interrupted"
	case e.Code != 0:
		return "failed"
	}
	return "succeeded"
}

// stoppedBefore reports whether the status shows that a container was told to stop before its exit.
func (p *Pod) stoppedBefore(t *termination) bool {
	disruption := p.condition("DisruptionTarget", "True")
	grace := time.Duration(p.Metadata.DeletionGracePeriodSeconds) * time.Second
	switch {
	case p.Status.Reason == "DeadlineExceeded":
		return !t.FinishedAt.Before(p.Status.StartTime.Add(p.activeDeadline()))
	case p.Status.Phase == "Failed" && p.Status.Reason != "": // the node has ended it, and does not say when
		return true
	case !p.Deleted():
		return false
	case disruption != nil && !t.FinishedAt.Before(disruption.LastTransitionTime):
		return true
	case grace > 0:
		return !t.FinishedAt.Before(p.Metadata.DeletionTimestamp.Add(-grace))
	}
	// The node's confirmation overwrites the time of the deletion.
	signalled := t.Reason != "OOMKilled" && (t.ExitCode == exitKilled || t.ExitCode == exitTerminated)
	return signalled || t.FinishedAt.After(p.Metadata.DeletionTimestamp)
}

func (p *Pod) activeDeadline() time.Duration {
	return time.Duration(p.Spec.ActiveDeadlineSeconds) * time.Second
}

// interruption returns the result of a pod that was ended from outside. t is its container's exit, or nil.
func interruption(p *Pod, t *termination) task.Exit {
	pod := "its pod " + p.Metadata.Name
	e := lost(pod + " has ended without an exit code")
	switch disruption := p.condition("DisruptionTarget", "True"); {
	case p.Status.Reason == "DeadlineExceeded":
		e.Reason = orrery.ReasonTimeout
		e.Message = "killed by Kubernetes after its timeout of " + text.FormatDuration(p.activeDeadline())
	case disruption != nil:
		e.Message = joinWords(pod+" was evicted", disruption.Reason, disruption.Message)
	case p.Status.Reason != "":
		e.Message = joinWords(pod+" was ended by its node", p.Status.Reason, p.Status.Message)
	case p.Deleted():
		e.Message = pod + " was deleted in Kubernetes"
	case !p.Ended():
		e.Message = pod + " is gone, or has lost its label " + memberKey
	}
	if t != nil {
		e.Code = t.ExitCode
	}
	return e
}

// A kubelet silently cuts the termination message of a container, and those of a pod to equal shares.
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
func (a *attempt) readMessage(p *Pod, e *task.Exit) {
	message := p.decisive().exit().Message
	switch {
	case message == "":
		return
	case a.log.withheld:
		e.BadResults = orrery.Invalidf("results: this member can no longer mask the secrets in them")
		return
	case len(message) >= p.messageLimit():
		e.BadResults = orrery.Invalidf("results: Kubernetes has cut $%s at %d bytes; write less, such as the name of a file",
			orrery.ResultsVariable, p.messageLimit())
		return
	}
	e.Results, e.BadResults = task.ReadResults(strings.NewReader(message), maxMessage, nil)
	if e.BadResults != nil && !a.expectsResults() {
		e.BadResults = nil
		a.out.Note("termination message, not read as results: " + task.OneLine(a.out.Masks.Apply(message)))
	}
}

func (a *attempt) expectsResults() bool {
	return task.NamesResults(a.run) || a.run.GetHandOver() != nil
}
