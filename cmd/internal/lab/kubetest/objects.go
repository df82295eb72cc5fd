//go:build unix

package kubetest

import (
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// Meta is the metadata of an object. Like the other types here, it has some of Kubernetes' fields, by their names.
type Meta struct {
	Name, Namespace, UID, ResourceVersion string
	Labels, Annotations                   map[string]string
	Finalizers                            []string
	OwnerReferences                       []struct{ Kind, Name, UID string }
	DeletionTimestamp                     time.Time
	DeletionGracePeriodSeconds            int
}

// Secret is a Secret, with its values decoded.
type Secret struct {
	Meta `json:"metadata"`
	Data map[string][]byte
}

// Pod is a pod, only for reading.
type Pod struct {
	Meta `json:"metadata"`
	Spec struct {
		NodeName, ServiceAccountName                         string
		NodeSelector                                         map[string]string
		SchedulingGates                                      []struct{ Name string }
		InitContainers, Containers                           []Container
		Volumes                                              []Volume
		ActiveDeadlineSeconds, TerminationGracePeriodSeconds int
	}
	Status PodStatus
}

// Container is a container in the specification of a pod.
type Container struct {
	Name, Image, WorkingDir, RestartPolicy           string
	TerminationMessagePath, TerminationMessagePolicy string
	Command, Args                                    []string
	Env                                              []Variable
	VolumeMounts                                     []struct{ Name, MountPath, SubPath string }
}

// Variable is a variable in the environment of a container.
type Variable struct {
	Name, Value string
	ValueFrom   struct {
		FieldRef     *struct{ FieldPath string }
		SecretKeyRef *struct {
			Name, Key string
			Optional  bool
		}
	}
}

// Volume is a volume of a pod.
type Volume struct {
	Name   string
	Secret *struct {
		SecretName string
		Optional   bool
		Items      []struct{ Key, Path string }
	}
}

// PodStatus is the status of a pod.
type PodStatus struct {
	Phase                 string            `json:"phase,omitempty"`
	Reason                string            `json:"reason,omitempty"`
	Message               string            `json:"message,omitempty"`
	PodIP                 string            `json:"podIP,omitempty"`
	StartTime             time.Time         `json:"startTime,omitzero"`
	Conditions            []Condition       `json:"conditions,omitempty"`
	InitContainerStatuses []ContainerStatus `json:"initContainerStatuses,omitempty"`
	ContainerStatuses     []ContainerStatus `json:"containerStatuses,omitempty"`
}

// Ended reports whether the phase is final.
func (s PodStatus) Ended() bool { return s.Phase == "Succeeded" || s.Phase == "Failed" }

// Condition is a condition of a pod.
type Condition struct {
	Type    string `json:"type"`
	Status  string `json:"status"`
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
}

// ContainerStatus is the status of a container.
type ContainerStatus struct {
	Name        string `json:"name"`
	Image       string `json:"image"`
	ContainerID string `json:"containerID,omitempty"`
	Ready       bool   `json:"ready"`
	State       State  `json:"state"`
}

// State is the state of a container. One field is set.
type State struct {
	Waiting    *Details `json:"waiting,omitempty"`
	Running    *Details `json:"running,omitempty"`
	Terminated *Details `json:"terminated,omitempty"`
}

// Details has the fields of all three states.
type Details struct {
	Reason      string    `json:"reason,omitempty"`
	Message     string    `json:"message,omitempty"`
	ExitCode    int       `json:"exitCode,omitempty"`
	ContainerID string    `json:"containerID,omitempty"`
	StartedAt   time.Time `json:"startedAt,omitzero"`
	FinishedAt  time.Time `json:"finishedAt,omitzero"`
}

type object = map[string]any

func named(name string) object { return object{"name": name} }

func (m Meta) uid() string { return m.UID }

func (p Pod) path() string { return pathIn(p.Namespace, "pods/"+p.Name) }

func pathIn(namespace, rest string) string { return "/api/v1/namespaces/" + namespace + "/" + rest }

func get(path string) kube.Request { return kube.Request{Method: http.MethodGet, Path: path} }

func post(path string, body any) kube.Request {
	return kube.Request{Method: http.MethodPost, Path: path, Body: body}
}

func patch(path string, body any) kube.Request {
	const strategic = "application/strategic-merge-patch+json"
	return kube.Request{Method: http.MethodPatch, Path: path, Body: body, ContentType: strategic}
}

// deleteNow deletes without grace, and spares a later object of the same name.
func deleteNow(path, uid string) kube.Request {
	options := object{"gracePeriodSeconds": 0, "preconditions": object{"uid": uid}}
	return kube.Request{Method: http.MethodDelete, Path: path, Body: options}
}
