//go:build linux

package kubetest

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v2"

	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

const (
	account   = "orrery" // also the name of its Role
	rbacGroup = "rbac.authorization.k8s.io"
	rulesFile = "deploy/helm/files/pod-rules.yaml"
)

type roleRule struct {
	APIGroups []string `json:"apiGroups" yaml:"apiGroups"`
	Resources []string `json:"resources"`
	Verbs     []string `json:"verbs"`
}

// Namespace belongs to one test, which its methods fail if Kubernetes refuses them.
type Namespace struct {
	Name       string
	Kubeconfig string       // the path of a file for an account with the chart's Role, through Proxy
	Admin      *kube.Client // has all rights, and bypasses Proxy
	Proxy      *Proxy

	t        T
	cluster  *Cluster
	rules    []roleRule
	hasQuota bool
}

// Namespace creates a namespace. Pods that the test leaves in it run until the cluster ends.
func (c *Cluster) Namespace(t T) *Namespace {
	t.Helper()
	n := &Namespace{Name: fmt.Sprint("jobs-", c.namespaces.Add(1)), Admin: c.Admin, t: t, cluster: c}
	text, err := os.ReadFile(filepath.Join(c.root, rulesFile))
	must(t, err)
	must(t, yaml.UnmarshalStrict(text, &n.rules))
	n.call(post("/api/v1/namespaces", object{"metadata": named(n.Name)}), nil)
	n.Create("serviceaccounts", object{"metadata": named(account)})
	n.call(post(n.rbacPath("roles"), object{"metadata": named(account), "rules": n.rules}), nil)
	n.call(post(n.rbacPath("rolebindings"), object{
		"metadata": named(account),
		"roleRef":  object{"apiGroup": rbacGroup, "kind": "Role", "name": account},
		"subjects": []object{{"kind": "ServiceAccount", "name": account, "namespace": n.Name}},
	}), nil)
	n.awaitRight("create", "pods", true)
	n.awaitAdmission(true) // a controller creates the default account of pods
	var issued struct{ Status struct{ Token string } }
	request := object{"spec": object{"expirationSeconds": int(validFor / time.Second)}}
	n.call(post(n.Path("serviceaccounts/"+account+"/token"), request), &issued)
	n.Proxy = startProxy(t, c)
	n.Kubeconfig = writeKubeconfig(t, c.certificate.kubeconfig(n.Proxy.server.URL, issued.Status.Token, n.Name))
	return n
}

// Path returns the API's path of something in the namespace, such as "pods/NAME".
func (n *Namespace) Path(rest string) string { return pathIn(n.Name, rest) }

func (n *Namespace) rbacPath(rest string) string {
	return "/apis/" + rbacGroup + "/v1/namespaces/" + n.Name + "/" + rest
}

func (n *Namespace) call(r kube.Request, answer any) {
	n.t.Helper()
	must(n.t, n.Admin.Call(context.Background(), r, answer))
}

// Create posts body as JSON to a resource of the core API, such as "secrets".
func (n *Namespace) Create(resource string, body any) {
	n.t.Helper()
	n.call(post(n.Path(resource), body), nil)
}

// Pods lists the pods by name.
func (n *Namespace) Pods() []Pod {
	n.t.Helper()
	pods, _, err := kube.List[Pod](context.Background(), n.Admin, n.Path("pods"), nil)
	must(n.t, err)
	return pods
}

// Secrets lists the Secrets by name.
func (n *Namespace) Secrets() []Secret {
	n.t.Helper()
	secrets, _, err := kube.List[Secret](context.Background(), n.Admin, n.Path("secrets"), nil)
	must(n.t, err)
	return secrets
}

// Starts returns how often each pod has started a container, by the pod's name, also for pods that are gone. Of several
// containers, the one with the most starts counts.
func (n *Namespace) Starts() map[string]int {
	starts := map[string]int{}
	for names, count := range n.cluster.machine.starts(n.Name) {
		starts[names[0]] = max(starts[names[0]], count)
	}
	return starts
}

// Kubectl is [Cluster.Kubectl] in the namespace.
func (n *Namespace) Kubectl(args ...string) string {
	n.t.Helper()
	return n.cluster.Kubectl(n.t, append([]string{"--namespace", n.Name}, args...)...)
}

// Delete deletes a pod with its own grace, like `kubectl delete --wait=false`.
func (n *Namespace) Delete(pod string) {
	n.t.Helper()
	n.call(kube.Request{Method: http.MethodDelete, Path: n.Path("pods/" + pod)}, nil)
}

// Evict evicts a pod through the API, like `kubectl drain`.
func (n *Namespace) Evict(pod string) {
	n.t.Helper()
	n.Create("pods/"+pod+"/eviction", object{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": named(pod)})
}

// SetQuota limits the number of pods with the quota "pods", and waits until its controller has counted them.
func (n *Namespace) SetQuota(pods int) {
	n.t.Helper()
	path := n.Path("resourcequotas/pods")
	if !n.hasQuota {
		n.hasQuota = true
		n.Create("resourcequotas", object{"metadata": named("pods"), "spec": object{"hard": object{"pods": "0"}}})
		n.awaitAdmission(false) // it reads from a cache, which now has the quota
	}
	n.call(patch(path, object{"spec": object{"hard": object{"pods": strconv.Itoa(pods)}}}), nil)
	await(n.t, "the quota", func() error {
		var quota struct {
			Status struct{ Hard struct{ Pods string } }
		}
		n.call(get(path), &quota)
		if quota.Status.Hard.Pods != strconv.Itoa(pods) {
			return fmt.Errorf("it is still %q", quota.Status.Hard.Pods)
		}
		return nil
	})
}

// SetLabel labels the namespace. After pod-security.kubernetes.io/enforce, it waits until admission follows.
func (n *Namespace) SetLabel(key, value string) {
	n.t.Helper()
	n.call(patch("/api/v1/namespaces/"+n.Name, object{"metadata": object{"labels": object{key: value}}}), nil)
	if key == "pod-security.kubernetes.io/enforce" {
		n.awaitAdmission(value != "restricted")
	}
}

// awaitAdmission waits until a plain pod would be admitted, or refused. Admission reads from a cache.
func (n *Namespace) awaitAdmission(want bool) {
	n.t.Helper()
	probe := post(n.Path("pods"), object{
		"metadata": object{"generateName": "probe"},
		"spec":     object{"containers": []object{{"name": "probe", "image": idleImage}}},
	})
	probe.Query = url.Values{"dryRun": {"All"}}
	await(n.t, "admission", func() error {
		err := n.Admin.Call(context.Background(), probe, nil)
		switch {
		case want:
			return err
		case kube.CodeOf(err) == http.StatusForbidden:
			return nil
		}
		return fmt.Errorf("a pod is not forbidden: %v", err)
	})
}

// Revoke takes one right from the account, such as "get" on "pods/log", and waits until that holds. Open
// streams continue. restore gives back the chart's whole Role, and so does the next call before it takes another right.
func (n *Namespace) Revoke(verb, resource string) (restore func()) {
	n.t.Helper()
	var left []roleRule
	for _, rule := range n.rules {
		for _, r := range rule.Resources {
			revoked := func(v string) bool { return v == verb && r == resource }
			verbs := slices.DeleteFunc(slices.Clone(rule.Verbs), revoked)
			if len(verbs) > 0 {
				left = append(left, roleRule{rule.APIGroups, []string{r}, verbs})
			}
		}
	}
	set := func(rules []roleRule, allowed bool) {
		n.call(patch(n.rbacPath("roles/"+account), object{"rules": rules}), nil)
		n.awaitRight(verb, resource, allowed)
	}
	set(left, false)
	return func() { set(n.rules, true) }
}

func (n *Namespace) awaitRight(verb, resource string, want bool) {
	n.t.Helper()
	whole, part, _ := strings.Cut(resource, "/")
	review := post("/apis/authorization.k8s.io/v1/subjectaccessreviews", object{"spec": object{
		"user":               "system:serviceaccount:" + n.Name + ":" + account,
		"resourceAttributes": object{"namespace": n.Name, "verb": verb, "resource": whole, "subresource": part},
	}})
	await(n.t, "the Role", func() error {
		var answer struct{ Status struct{ Allowed bool } }
		n.call(review, &answer)
		if answer.Status.Allowed != want {
			return fmt.Errorf("the right to %s %s is still %t", verb, resource, !want)
		}
		return nil
	})
}
