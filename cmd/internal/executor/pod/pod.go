package pod

import (
	"slices"
	"time"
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
		NodeName                                        string
		ActiveDeadlineSeconds                           int64
		SchedulingGates                                 []named
		Containers, InitContainers, EphemeralContainers []containerSpec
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
	Name  string
	State struct {
		Waiting    *struct{ Reason, Message string }
		Running    *struct{}
		Terminated *termination
	}
}

type termination struct {
	ExitCode        int
	Reason, Message string
	FinishedAt      time.Time // cut to seconds, by the node's clock
}

// exit returns how a container has exited, or nil. A kubelet makes up a code for one that it cannot find.
func (c containerStatus) exit() *termination {
	if t := c.State.Terminated; t != nil && t.Reason != "ContainerStatusUnknown" {
		return t
	}
	return nil
}

func (c containerStatus) started() bool { return c.State.Running != nil || c.exit() != nil }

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
		sidecar := slices.Contains(p.Spec.InitContainers, containerSpec{c.Name, "Always"})
		if !sidecar && (c.exit() == nil || c.exit().ExitCode != 0) {
			return c
		}
	}
	return containerStatus{}
}

// decisive returns the job's container, or the init container that has kept it from starting.
func (p *Pod) decisive() containerStatus {
	if !p.main().started() && p.currentInit().started() {
		return p.currentInit()
	}
	return p.main()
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

// ExitCode returns the exit code of the job's container, or false if it has none.
func (p *Pod) ExitCode() (int, bool) {
	if t := p.main().exit(); t != nil {
		return t.ExitCode, true
	}
	return 0, false
}

// nodePatience is how long a node may take to report what it has done.
const nodePatience = 30 * time.Second

// Ended reports whether the job's container does not run and never will, and the status says all that it will say.
func (p *Pod) Ended() bool {
	switch exit := p.main().exit(); {
	case p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed":
		return true
	case exit != nil:
		// A node reports its own eviction only with the final phase, which other containers would hold up.
		lives := func(c containerStatus) bool { return c.State.Terminated == nil }
		return slices.ContainsFunc(p.Status.ContainerStatuses, lives) || time.Since(exit.FinishedAt) > nodePatience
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
