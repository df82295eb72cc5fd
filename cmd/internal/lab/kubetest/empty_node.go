//go:build linux

package kubetest

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// OnEmptyNode is the template of a pod that only an [EmptyNode] takes.
const OnEmptyNode = `{"spec": {"nodeSelector": {"empty": "true"}, "tolerations": [{"operator": "Exists"}]}}`

// EmptyNode imitates a node for more pods than this machine can hold. It only reports that they run, with an empty log.
type EmptyNode struct {
	api *kube.Client
	end event
}

// AddEmptyNode adds such a node until the test ends. Call it once for a cluster.
func (c *Cluster) AddEmptyNode(t T) *EmptyNode {
	t.Helper()
	n := &EmptyNode{api: c.Admin, end: newEvent()}
	listener := c.machine.listen(t, nodeIP+":0")
	c.certificate.serve(t, listener, http.HandlerFunc(n.serveLog))
	must(t, c.Admin.Call(context.Background(), post("/api/v1/nodes", object{
		"metadata": object{"name": "empty", "labels": object{"empty": "true"}},
		"spec":     object{"taints": []object{{"key": "empty", "effect": "NoSchedule"}}},
		"status": object{
			"capacity":        object{"pods": "1000", "cpu": "100", "memory": "100Gi"},
			"addresses":       []object{{"type": "InternalIP", "address": nodeIP}},
			"daemonEndpoints": object{"kubeletEndpoint": object{"Port": listener.Addr().(*net.TCPAddr).Port}},
		},
	}), nil))
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.run(ctx) })
	t.Cleanup(running.Wait)
	t.Cleanup(cancel)
	return n
}

// EndAll lets all pods succeed, now and later.
func (n *EmptyNode) EndAll() { n.end.fire() }

func (n *EmptyNode) serveLog(w http.ResponseWriter, r *http.Request) {
	w.(http.Flusher).Flush()
	select {
	case <-n.end.done:
	case <-r.Context().Done():
	}
}

// run reports the state of each pod until ctx ends. The next round repeats what has failed.
func (n *EmptyNode) run(ctx context.Context) {
	for pause(ctx, time.Second) {
		pods, _, _ := kube.List[Pod](ctx, n.api, "/api/v1/pods", url.Values{"fieldSelector": {"spec.nodeName=empty"}})
		phase, state := "Running", object{"running": object{}}
		select {
		case <-n.end.done:
			phase = "Succeeded"
			state = object{"terminated": object{"exitCode": 0, "finishedAt": time.Now()}}
		default:
		}
		for _, p := range pods {
			if p.Status.Phase != phase {
				container := object{"name": p.Spec.Containers[0].Name, "image": idleImage, "state": state}
				status := object{"phase": phase, "containerStatuses": []object{container}}
				_ = n.api.Call(ctx, patch(p.path()+"/status", object{"status": status}), nil)
			}
		}
	}
}
