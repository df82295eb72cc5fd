//go:build unix

package kubetest

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

// follow reports the objects of a collection and their changes, some of them twice, until ctx ends.
func follow[O interface{ uid() string }](ctx context.Context, api *kube.Client, path string, report func(O, bool)) {
	known := map[string]O{}
	note := func(o O, gone bool) {
		known[o.uid()] = o
		if gone {
			delete(known, o.uid())
		}
		report(o, gone)
	}
	for ; ctx.Err() == nil; pause(ctx, pollEvery) {
		listed, version, err := kube.List[O](ctx, api, path, nil)
		if err != nil {
			continue
		}
		for uid, o := range known {
			if !slices.ContainsFunc(listed, func(o O) bool { return o.uid() == uid }) {
				note(o, true)
			}
		}
		for _, o := range listed {
			note(o, false)
		}
		watch(ctx, api, path, version, note)
	}
}

// watch returns at the first error.
func watch[O any](ctx context.Context, api *kube.Client, path, version string, report func(o O, gone bool)) {
	request := get(path)
	request.Query = url.Values{"watch": {"true"}, "resourceVersion": {version}}
	stream, err := api.Open(ctx, request)
	if err != nil {
		return
	}
	defer stream.Close()
	for events := json.NewDecoder(stream); ; {
		var event struct {
			Type   string
			Object O
		}
		if err := events.Decode(&event); err != nil || event.Type == "ERROR" {
			return
		}
		report(event.Object, event.Type == "DELETED")
	}
}

// collectGarbage deletes the Secrets of pods that are gone, until ctx ends.
func (n *node) collectGarbage(ctx context.Context) {
	for pause(ctx, pollEvery) {
		for _, secret := range n.orphans() {
			owner := secret.OwnerReferences[0]
			var pod Pod // the watch may be behind
			err := n.api.Call(ctx, get(pathIn(secret.Namespace, "pods/"+owner.Name)), &pod)
			if kube.CodeOf(err) == http.StatusNotFound || (err == nil && pod.UID != owner.UID) {
				path := pathIn(secret.Namespace, "secrets/"+secret.Name)
				_ = n.api.Call(ctx, deleteNow(path, secret.UID), nil) // or in the next round
			}
		}
	}
}

func (n *node) orphans() (orphans []Secret) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, secret := range n.secrets {
		owners := secret.OwnerReferences
		if len(owners) == 1 && owners[0].Kind == "Pod" && n.workers[owners[0].UID] == nil {
			orphans = append(orphans, secret)
		}
	}
	return orphans
}

// recountQuotas returns the places of ended and deleted pods to their quotas, until ctx ends. Admission counts a pod
// before it exists, so only quotas that have not changed for a second are counted again.
func (n *node) recountQuotas(ctx context.Context) {
	type quota struct {
		Meta   `json:"metadata"`
		Status struct{ Used struct{ Pods string } }
	}
	versions := map[string]string{}
	for pause(ctx, time.Second) {
		quotas, _, _ := kube.List[quota](ctx, n.api, "/api/v1/resourcequotas", nil) // or in the next round
		for _, q := range quotas {
			if versions[q.UID] != q.ResourceVersion {
				versions[q.UID] = q.ResourceVersion
				continue
			}
			pods, _, err := kube.List[Pod](ctx, n.api, pathIn(q.Namespace, "pods"), nil)
			if err != nil || quotaUsed(pods) == q.Status.Used.Pods {
				continue
			}
			_ = n.api.Call(ctx, patch(pathIn(q.Namespace, "resourcequotas/"+q.Name+"/status"), object{
				"metadata": object{"resourceVersion": q.ResourceVersion},
				"status":   object{"used": object{"pods": quotaUsed(pods)}},
			}), nil)
		}
	}
}

// quotaUsed counts the pods that have neither ended nor outlived their grace.
func quotaUsed(pods []Pod) string {
	used := 0
	for _, p := range pods {
		grace := seconds(p.DeletionGracePeriodSeconds)
		overdue := !p.DeletionTimestamp.IsZero() && time.Since(p.DeletionTimestamp) > grace
		if !p.Status.Ended() && !overdue {
			used++
		}
	}
	return strconv.Itoa(used)
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

// schedule binds a pod to the node, or says in its status why not.
func (n *node) schedule(ctx context.Context, pod Pod) error {
	if len(pod.Spec.SchedulingGates) > 0 || !pod.DeletionTimestamp.IsZero() {
		return nil
	}
	for key, value := range pod.Spec.NodeSelector {
		if nodeLabels[key] != value {
			return n.writeStatus(ctx, pod, PodStatus{Conditions: []Condition{{
				Type: "PodScheduled", Status: "False", Reason: "Unschedulable",
				Message: "0/1 nodes are available: 1 node(s) didn't match Pod's node affinity/selector. " +
					"preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling.",
			}}})
		}
	}
	binding := object{"metadata": object{"name": pod.Name, "uid": pod.UID}, "target": named(nodeName)}
	return n.call(ctx, post(pod.path()+"/binding", binding), nil)
}
