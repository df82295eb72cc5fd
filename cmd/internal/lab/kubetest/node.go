//go:build unix

package kubetest

import (
	"context"
	"net"
	"net/http"
	"sync"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

const (
	nodeName = "node"
	nodeIP   = "127.0.0.1" // also that of each pod
	maxCalls = 8           // at once, so that 500 pods leave the server time for the product
)

var nodeLabels = map[string]string{"kubernetes.io/os": "linux", "kubernetes.io/hostname": nodeName}

// node is everything of Kubernetes but its API server. It has a [worker] for each pod.
type node struct {
	t     T
	api   *kube.Client
	dir   string
	calls chan struct{}
	tasks sync.WaitGroup

	mu      sync.Mutex
	workers map[string]*worker        // by UID, until the pod is gone
	secrets map[string]Secret         // by UID
	frozen  map[string]bool           // by namespace
	starts  map[string]map[string]int // by namespace and pod
}

func startNode(t T, api *kube.Client, cert certificate) *node {
	n := &node{
		t: t, api: api, dir: t.TempDir(), calls: make(chan struct{}, maxCalls),
		workers: map[string]*worker{}, secrets: map[string]Secret{},
		frozen: map[string]bool{}, starts: map[string]map[string]int{},
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(n.tasks.Wait)
	t.Cleanup(cancel)
	routes := http.NewServeMux()
	routes.HandleFunc("GET /containerLogs/{namespace}/{pod}/{container}", n.serveLog)
	port := cert.serve(t, routes).Listener.Addr().(*net.TCPAddr).Port
	must(t, api.Call(ctx, post("/api/v1/nodes", object{
		"metadata": object{"name": nodeName, "labels": nodeLabels},
		"status": object{
			"addresses":       []object{{"type": "InternalIP", "address": nodeIP}},
			"daemonEndpoints": object{"kubeletEndpoint": object{"Port": port}},
		},
	}), nil))
	n.tasks.Go(func() { follow(ctx, api, "/api/v1/pods", func(p Pod, gone bool) { n.notePod(ctx, p, gone) }) })
	n.tasks.Go(func() { follow(ctx, api, "/api/v1/secrets", n.noteSecret) })
	n.tasks.Go(func() { n.collectGarbage(ctx) })
	n.tasks.Go(func() { n.recountQuotas(ctx) })
	return n
}

func (n *node) notePod(ctx context.Context, pod Pod, gone bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	w := n.workers[pod.UID]
	if w == nil {
		w = newWorker(n, pod)
		n.workers[pod.UID] = w
		n.tasks.Go(func() { w.run(ctx) })
	}
	w.latest.Store(&pod)
	if gone {
		w.gone.Store(true)
		delete(n.workers, pod.UID)
	}
	w.wake()
}

func (n *node) noteSecret(secret Secret, gone bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.secrets[secret.UID] = secret
	if gone {
		delete(n.secrets, secret.UID)
	}
}

func (n *node) noteStart(pod Pod) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.starts[pod.Namespace] == nil {
		n.starts[pod.Namespace] = map[string]int{}
	}
	n.starts[pod.Namespace][pod.Name]++
}

// containers returns the containers of a pod, or with "" those of all pods in the namespace.
func (n *node) containers(namespace, name string) (found []*container) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range n.workers {
		pod := w.latest.Load()
		if pod.Namespace == namespace && (name == "" || pod.Name == name) {
			found = append(found, w.all...)
		}
	}
	return found
}

func (n *node) setFrozen(namespace string, frozen bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.frozen[namespace] = frozen
}

// awaitThaw waits while the namespace is frozen, and reports whether ctx is still alive.
func (n *node) awaitThaw(ctx context.Context, namespace string) bool {
	for {
		n.mu.Lock()
		frozen := n.frozen[namespace]
		n.mu.Unlock()
		if !frozen || !pause(ctx, pollEvery) {
			return ctx.Err() == nil
		}
	}
}

func (n *node) call(ctx context.Context, r kube.Request, answer any) error {
	n.calls <- struct{}{}
	defer func() { <-n.calls }()
	return n.api.Call(ctx, r, answer)
}

func (n *node) writeStatus(ctx context.Context, pod Pod, status PodStatus) error {
	return n.call(ctx, patch(pod.path()+"/status", object{"metadata": object{"uid": pod.UID}, "status": status}), nil)
}
