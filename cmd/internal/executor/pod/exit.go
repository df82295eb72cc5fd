package pod

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/text"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// finish returns the result of a pod that has ended or is gone, after the rest of its output.
func (a *attempt) finish(v view) task.Exit {
	a.Exited.Store(true)
	a.report(nil, true)
	p := v.pod
	if p == nil {
		return lost("its pod " + a.name + " is gone; it may have run, and another member may have reported its end")
	}
	e := collector{a.logs, expectsResults(a.run)}.collect(v)
	hasStarted := p.decisive().started()
	switch {
	case e.Reason == "":
	case a.givenUp != nil && !hasStarted:
		return a.gaveUpAfter(p)
	case a.inherited && p.Gated():
		return a.neverOpened()
	case a.givenUp != nil:
		e.Message = "its pod was stopped at its start_timeout, just as it began to run"
	case !hasStarted:
		e.Step = a.step()
		if e.Reason == execution.ReasonTimeout {
			e.Message += ": could not " + e.Step
		}
	}
	if last := p.lastExit(); a.Termed.Err() != nil && e.Reason != "" && p.WorkIsOver() && last.ExitCode == 0 {
		a.out.Note("it has exited with 0 after it was asked to stop, so it may have finished its work")
	}
	if e.Unstarted {
		e.Code = task.ExitNotStarted
	}
	return e
}

// gaveUpAfter returns the result of a pod that was stopped because a container did not start. Others may have done their work.
func (a *attempt) gaveUpAfter(p *Pod) task.Exit {
	if done := p.succeededSoFar(); done != nil {
		after := *a.givenUp
		after.what = "after the success of " + strings.Join(done, ", ") + ", which a retry repeats: " + after.what
		a.givenUp = &after
	}
	e := a.gaveUp()
	if slices.ContainsFunc(p.Status.ContainerStatuses, containerStatus.started) { // so the attempt has started
		e.Reason = execution.ReasonTimeout
	}
	return e
}

// gaveUp returns the result of an attempt whose work has not begun.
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
	e := lost("this member or its supervisor has restarted")
	e.Unstarted = true
	return e
}

func notStarted(why string) task.Exit {
	return task.Exit{Reason: execution.ReasonStartFailed, Code: task.ExitNotStarted, Message: why}
}

func lost(why string) task.Exit { return task.Exit{Reason: execution.ReasonRestarted, Message: why} }

// The exit codes of a process that a signal has ended.
const (
	exitKilled     = 128 + 9
	exitTerminated = 128 + 15
)

// exitOf judges a pod that has ended or is gone. A program that is told to stop may exit with 0 although its work is
// not done, so its code only counts if it has exited before that.
func exitOf(v view) task.Exit {
	p := v.pod
	t, last := p.decisive().exit(), p.lastExit()
	if t == nil || v.interrupted || p.stoppedBefore(last) {
		return interruption(p, last)
	}
	e := task.Exit{Code: t.ExitCode, At: last.FinishedAt, ByItself: !p.Deleted(), OutOfMemory: t.Reason == outOfMemory}
	if p.Deleted() {
		e.At = e.At.Add(time.Second) // at the latest, in case Orrery has deleted it
	}
	cure := "; raise mem_limit"
	if p.decisive().Name != p.main().Name {
		cure = "; raise its memory limit under pod"
	}
	switch {
	case !t.failed():
		return e
	case t.Reason == "StartError" || t.Reason == "ContainerCannotRun":
		failure := problem{what: "the container cannot start", cause: t.Message, cure: "check its command and image"}
		return notStarted(failure.Error())
	case t.ExitCode == 0:
		e.Message = "a process was killed: out of memory (OOMKilled), and the container went on without it" + cure
	case e.OutOfMemory:
		e.Message = "killed: out of memory (OOMKilled)" + cure
	default:
		e.Message = fmt.Sprintf("exit status %d", t.ExitCode)
	}
	switch name := p.decisive().Name; {
	case p.isInit(name):
		e.Message = "init container " + name + ": " + e.Message
	case name != p.main().Name:
		e.Message = "container " + name + ": " + e.Message
	}
	return e
}

// Outcome says how a pod that has ended counts: succeeded, failed, timeout or interrupted.
func (p *Pod) Outcome() string {
	switch e := exitOf(view{pod: p}); {
	case e.Reason == execution.ReasonTimeout:
		return "timeout"
	case e.Reason == execution.ReasonRestarted:
		return "interrupted"
	case !e.Succeeded():
		return "failed"
	}
	return Succeeded
}

// Succeeded is the [Pod.Outcome] of a success.
const Succeeded = "succeeded"

// HasSucceeded reports whether the pod's status alone proves that it has done its work. Exit code 0 is no proof for a deleted pod,
// because the program may have exited on the deletion's signal. An evicted pod records the time of that signal, so it can be judged.
func (p *Pod) HasSucceeded() bool {
	return p.Ended() && p.Outcome() == Succeeded && (!p.Deleted() || p.condition("DisruptionTarget", "True") != nil)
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
	signalled := t.Reason != outOfMemory && (t.ExitCode == exitKilled || t.ExitCode == exitTerminated)
	return signalled || t.FinishedAt.After(p.Metadata.DeletionTimestamp)
}

// isEarlyFailure reports whether a container had failed by itself before the pod was stopped. t may be nil.
func (p *Pod) isEarlyFailure(t *termination) bool {
	if !t.failed() || p.stoppedBefore(t) {
		return false
	}
	last := p.lastExit() // a final status may lack the exit of a container that was killed
	return last == nil || last.FinishedAt.Sub(t.FinishedAt) > time.Second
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
		e.Reason = execution.ReasonTimeout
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
	if t == nil {
		return e
	}
	e.Code = t.ExitCode
	if e.Code == 0 && p.WorkIsOver() {
		e.Message += "; it then exited with 0, so it may have finished its work"
	}
	return e
}
