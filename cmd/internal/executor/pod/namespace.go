package pod

import (
	"context"
	"math"
	"net/http"
	"net/url"
	"path"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// Namespace sends the requests for the pods of one namespace. Each may be repeated. Errors are those of [kube.Client].
type Namespace struct {
	Client *kube.Client
	Name   string
}

func (n Namespace) path(below ...string) string {
	return "/api/v1/namespaces/" + n.Name + "/" + path.Join(below...)
}

// List returns the pods that match a label selector.
func (n Namespace) List(ctx context.Context, selector string) ([]*Pod, error) {
	pods, _, err := n.list(ctx, selector)
	return pods, err
}

func (n Namespace) list(ctx context.Context, selector string) (pods []*Pod, version string, err error) {
	return kube.List[*Pod](ctx, n.Client, n.path("pods"), url.Values{"labelSelector": {selector}})
}

func (n Namespace) get(ctx context.Context, name string) (*Pod, error) {
	p := new(Pod)
	return p, n.Client.Call(ctx, kube.Request{Method: "GET", Path: n.path("pods", name)}, p)
}

// asOwner returns a reference to the namespace as the controller of a pod, or nil if it cannot be read. kubectl drain refuses to
// evict a pod without a controller. The uid must be fresh, because Kubernetes deletes a pod whose owner is gone.
func (n Namespace) asOwner(ctx context.Context) object {
	var namespace struct{ Metadata struct{ UID string } }
	if err := n.Client.Call(ctx, kube.Request{Path: "/api/v1/namespaces/" + n.Name}, &namespace); err != nil {
		return nil
	}
	return object{"apiVersion": "v1", "kind": "Namespace", "name": n.Name, "uid": namespace.Metadata.UID, "controller": true}
}

// create creates a resource. Unless it is strict, Kubernetes drops a misspelt field.
func (n Namespace) create(ctx context.Context, resource string, body object, answer any) error {
	strict := url.Values{"fieldValidation": {"Strict"}}
	return n.Client.Call(ctx, kube.Request{Method: "POST", Path: n.path(resource), Query: strict, Body: body}, answer)
}

// patch merges a change, so that the gates and finalizers of others stay. A uid cannot change, so it fails for another
// pod of the same name.
func (n Namespace) patch(ctx context.Context, p *Pod, metadata, spec object) error {
	metadata["uid"] = p.Metadata.UID
	return n.Client.Call(ctx, kube.Request{
		Method:      "PATCH",
		Path:        n.path("pods", p.Metadata.Name),
		ContentType: "application/strategic-merge-patch+json",
		Body:        object{"metadata": metadata, "spec": spec},
	}, nil)
}

// open lets a gated pod run. It fails for one that is being deleted, which takes no new finalizer.
func (n Namespace) open(ctx context.Context, p *Pod) error {
	return n.patch(ctx, p,
		object{"finalizers": []string{finalizer}},
		object{"schedulingGates": []object{{"name": gate, "$patch": "delete"}}})
}

// delete returns the pod after its deletion has begun, or nil if it was already gone.
func (n Namespace) delete(ctx context.Context, name string, options object) (*Pod, error) {
	p := new(Pod)
	err := n.Client.Call(ctx, kube.Request{Method: "DELETE", Path: n.path("pods", name), Body: options}, p)
	if err != nil {
		return nil, unlessGone(err)
	}
	return p, nil
}

// Stop asks a pod to end within its own grace. The finalizer keeps its result. If the pod has changed since it was read, it
// may have started or ended: then it is left alone, and the error has the code 409.
func (n Namespace) Stop(ctx context.Context, p *Pod) error { return n.stopWithin(ctx, p, forever) }

// stopWithin is like [Namespace.Stop], with a limit for the grace.
func (n Namespace) stopWithin(ctx context.Context, p *Pod, limit time.Duration) error {
	options := object{"preconditions": object{"uid": p.Metadata.UID, "resourceVersion": p.Metadata.ResourceVersion}}
	if seconds(limit) < p.Spec.TerminationGracePeriodSeconds {
		options["gracePeriodSeconds"] = seconds(limit)
	}
	_, err := n.delete(ctx, p.Metadata.Name, options)
	return err
}

// Remove stops a pod and gives up its result. Kubernetes then deletes its Secret. It is no error if the pod is gone.
func (n Namespace) Remove(ctx context.Context, name string) error {
	p, err := n.delete(ctx, name, object{}) // first, so that no late opening adds the finalizer again
	if p == nil || !p.Kept() {
		return err
	}
	return unlessGone(n.patch(ctx, p, object{"$deleteFromPrimitiveList/finalizers": []string{finalizer}}, object{}))
}

func unlessGone(err error) error {
	if kube.CodeOf(err) == http.StatusNotFound {
		return nil
	}
	return err
}

// seconds rounds up, to at least 1: a grace of 0 would not wait for the node.
func seconds(d time.Duration) int64 { return max(1, int64(math.Ceil(d.Seconds()))) }
