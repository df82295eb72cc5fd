//go:build linux

package kubetest

import (
	"net/http"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// Meta is the metadata of an object. Like the other types here, it has some of Kubernetes' fields, by their names.
type Meta struct {
	Name, Namespace     string
	Labels, Annotations map[string]string
	Finalizers          []string
	DeletionTimestamp   time.Time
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
		NodeName        string
		SchedulingGates []struct{ Name string }
		Containers      []struct{ Name string }
	}
	Status PodStatus
}

// PodStatus is the status of a pod.
type PodStatus struct {
	Phase             string
	ContainerStatuses []struct {
		State struct{ Waiting struct{ Reason string } }
	}
}

// Ended reports whether the phase is final.
func (s PodStatus) Ended() bool { return s.Phase == "Succeeded" || s.Phase == "Failed" }

type object = map[string]any

func named(name string) object { return object{"name": name} }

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
