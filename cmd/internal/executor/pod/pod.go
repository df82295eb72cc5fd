package pod

import (
	"fmt"
	"slices"
	"time"

	"github.com/orrery-scheduler/orrery/internal/option"
)

// Pod is the part of a Kubernetes pod that Orrery reads.
type Pod struct {
	Metadata struct {
		Name, UID, ResourceVersion string
		Annotations                map[string]string
		Finalizers                 []string
		CreationTimestamp          time.Time
		DeletionTimestamp          time.Time // the end of its grace; zero: it is not being deleted
		DeletionGracePeriodSeconds int64
	}
	Spec struct {
		NodeName                                             string
		ActiveDeadlineSeconds, TerminationGracePeriodSeconds int64
		SchedulingGates                                      []named
		Containers, InitContainers, EphemeralContainers      []containerSpec
	}
	Status struct {
		Phase, Reason, Message                   string
		StartTime                                time.Time
		Conditions                               []condition
		ContainerStatuses, InitContainerStatuses []containerStatus
	}
}

type named struct{ Name string }

type containerSpec struct{ Name, RestartPolicy string }

type condition struct {
	Type, Status, Reason, Message string
	LastTransitionTime            time.Time
}

type containerStatus struct {
	Name, ContainerID string
	RestartCount      int
	State, LastState  containerState
}

type containerState struct {
	Waiting    *struct{ Reason, Message string }
	Running    *struct{}
	Terminated *termination
}

type termination struct {
	ExitCode        int
	Reason, Message string
	FinishedAt      time.Time // cut to seconds, by the node's clock
}

// Reasons of a termination.
const (
	outOfMemory   = "OOMKilled"              // any of its processes, so the code may be 0
	statusUnknown = "ContainerStatusUnknown" // the kubelet cannot find the container, which may never have existed
)

// failed reports whether a container has exited without success. t may be nil.
func (t *termination) failed() bool { return t != nil && (t.ExitCode != 0 || t.Reason == outOfMemory) }

// describe returns a predicate, such as "has exited with 1".
func (t *termination) describe() string {
	if t.Reason == outOfMemory {
		return "has run out of memory (OOMKilled)"
	}
	return fmt.Sprintf("has exited with %d", t.ExitCode)
}

// exit returns how a container has exited, or nil. A kubelet makes up a code for one that it cannot find.
func (c containerStatus) exit() *termination {
	if t := c.State.Terminated; t != nil && t.Reason != statusUnknown {
		return t
	}
	return nil
}

func (c containerStatus) started() bool { return c.State.Running != nil || c.exit() != nil }

func (c containerStatus) hasLog() bool { return c.started() || c.LastState.Terminated != nil }

// containers returns the statuses of all containers, the init containers first.
func (p *Pod) containers() []containerStatus {
	return slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
}

func (p *Pod) isInit(name string) bool {
	return slices.ContainsFunc(p.Spec.InitContainers, func(c containerSpec) bool { return c.Name == name })
}

// isSidecar reports whether a container is an init container that runs beside the others.
func (p *Pod) isSidecar(name string) bool {
	return slices.Contains(p.Spec.InitContainers, containerSpec{name, "Always"})
}

// main returns the status of the job's container. It is zero until a node reports one.
func (p *Pod) main() containerStatus {
	for _, c := range p.Status.ContainerStatuses {
		if c.Name == p.Metadata.Annotations[containerKey] {
			return c
		}
	}
	return containerStatus{}
}

// currentInit returns the first init container that has not succeeded and is no sidecar. It is zero without one.
func (p *Pod) currentInit() containerStatus {
	for _, c := range p.Status.InitContainerStatuses {
		if !p.isSidecar(c.Name) && (c.exit() == nil || c.exit().failed()) {
			return c
		}
	}
	return containerStatus{}
}

// decisive returns the container whose end decides the result, or the init container that has kept it from starting.
func (p *Pod) decisive() containerStatus {
	if !p.main().started() && p.currentInit().started() {
		return p.currentInit()
	}
	return p.awaited()
}

// awaited returns the job's container. With ends_with: all, it returns one that has not exited, or else the first to fail, or
// else the last to exit.
func (p *Pod) awaited() containerStatus {
	if !p.endsWithAll() {
		return p.main()
	}
	all := p.Status.ContainerStatuses
	if i := slices.IndexFunc(all, func(c containerStatus) bool { return c.State.Running != nil }); i >= 0 {
		return all[i]
	}
	if i := slices.IndexFunc(all, func(c containerStatus) bool { return c.exit() == nil }); i >= 0 {
		return all[i]
	}
	failed := slices.DeleteFunc(slices.Clone(all), func(c containerStatus) bool { return !c.exit().failed() })
	if len(failed) > 0 {
		return slices.MinFunc(failed, compareExits)
	}
	return slices.MaxFunc(all, compareExits)
}

func (p *Pod) endsWithAll() bool {
	return p.Metadata.Annotations[endsWithKey] == option.EndsWithAll && len(p.Status.ContainerStatuses) > 0
}

// compareExits orders containers that have exited by the time of that.
func compareExits(a, b containerStatus) int { return a.exit().FinishedAt.Compare(b.exit().FinishedAt) }

// lastExit returns the exit with which the work of the pod has ended, or nil.
func (p *Pod) lastExit() *termination {
	if p.endsWithAll() && p.WorkIsOver() {
		return slices.MaxFunc(p.Status.ContainerStatuses, compareExits).exit()
	}
	return p.decisive().exit()
}

// succeededSoFar returns the names of the containers that have exited with success.
func (p *Pod) succeededSoFar() (names []string) {
	for _, c := range p.containers() {
		if c.exit() != nil && !c.exit().failed() && !p.isSidecar(c.Name) {
			names = append(names, c.Name)
		}
	}
	return names
}

// WorkIsOver reports whether the containers that the attempt waits for have exited.
func (p *Pod) WorkIsOver() bool { return p.awaited().exit() != nil }

// IsPending reports whether no container of the pod has started, as far as its status shows.
func (p *Pod) IsPending() bool { return !p.showsRun() }

// showsRun reports whether the status has a trace of a container that may have run. A kubelet that has lost a running
// container shows it as waiting again, but with a last state.
func (p *Pod) showsRun() bool {
	return slices.ContainsFunc(p.containers(), func(c containerStatus) bool {
		return c.hasLog() || c.ContainerID != "" || c.RestartCount > 0
	})
}

// NeverRan reports whether the pod has provably run no container, and never will. A status without a trace of one is no proof,
// since it may be stale. Either no node has got the pod, or its kubelet has written the final status.
func (p *Pod) NeverRan() bool {
	if p.showsRun() {
		return false
	}
	if p.Spec.NodeName == "" {
		return p.Deleted()
	}
	// The controller that cleans up after a lost node sets the phase too, but neither a reason nor the states of containers.
	isSettled := func(c containerStatus) bool { return c.State.Terminated != nil }
	return p.Status.Phase == "Failed" && (p.Status.Reason != "" || slices.ContainsFunc(p.containers(), isSettled))
}

// Times returns when the pod has started, and when its work has ended, by the node's clock. Each is zero if it
// is unknown.
func (p *Pod) Times() (started, exited time.Time) {
	if t := p.lastExit(); t != nil {
		exited = t.FinishedAt
	}
	return p.Status.StartTime, exited
}

// condition returns the condition of a type if it has that status, or else nil.
func (p *Pod) condition(kind, status string) *condition {
	for _, c := range p.Status.Conditions {
		if c.Type == kind && c.Status == status {
			return &c
		}
	}
	return nil
}

// Gated reports whether Orrery's gate is closed: the pod has never run.
func (p *Pod) Gated() bool { return slices.Contains(p.Spec.SchedulingGates, named{gate}) }

// Kept reports whether Orrery's finalizer keeps the pod.
func (p *Pod) Kept() bool { return slices.Contains(p.Metadata.Finalizers, finalizer) }

// Deleted reports whether the pod is being deleted. It may still run.
func (p *Pod) Deleted() bool { return !p.Metadata.DeletionTimestamp.IsZero() }

// ExitCode returns the exit code that counts for the job, or false if there is none.
func (p *Pod) ExitCode() (int, bool) {
	if t := p.awaited().exit(); t != nil {
		return t.ExitCode, true
	}
	return 0, false
}

// nodePatience is how long a node may take to report what it has done.
const nodePatience = 30 * time.Second

// Ended reports whether the job's work does not run and never will, and the status says all that it will say.
func (p *Pod) Ended() bool {
	switch exit := p.awaited().exit(); {
	case p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed":
		return true
	case exit != nil:
		// A node reports its own eviction only with the final phase, which other containers would hold up.
		lives := func(c containerStatus) bool { return c.State.Terminated == nil }
		return slices.ContainsFunc(p.Status.ContainerStatuses, lives) || time.Since(exit.FinishedAt) > nodePatience
	case p.decisive().exit() != nil && p.decisive().exit().ExitCode == 0:
		return true // an init container has run out of memory: its kubelet neither goes on nor fails the pod
	case !p.Deleted():
		return false
	case p.Spec.NodeName == "":
		return true // it can no longer be bound
	}
	// Who deletes by force vouches for a node that does not answer.
	return p.Metadata.DeletionGracePeriodSeconds == 0 && p.overdue()
}

// overdue reports whether the node should have confirmed the pod's deletion by now.
func (p *Pod) overdue() bool {
	return p.Deleted() && time.Since(p.Metadata.DeletionTimestamp) > nodePatience
}
