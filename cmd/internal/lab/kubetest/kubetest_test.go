//go:build linux

package kubetest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

func TestRandomFatesFollowTheirSeed(t *testing.T) {
	one, other := Random(7, 0.2, time.Second), Random(7, 0.2, time.Second)
	lost := 0
	for range 1000 {
		fate := one(Request{})
		if fate != other(Request{}) || fate.request.delay > time.Second {
			t.Fatalf("%+v is not repeated, or too late", fate)
		}
		if fate.answer.lost {
			lost++
		}
	}
	if lost < 150 || lost > 250 {
		t.Errorf("lost %d of 1000 answers, want about 200", lost)
	}
}

// rig is a namespace with a client for its account. Its one pod is named p.
type rig struct {
	*Namespace
	t      *testing.T
	member *kube.Client
}

const idle = `"containers":[{"name":"c","image":"idle"}]`

func (r rig) create(ctx context.Context, name, spec string) error {
	const pod = `{"metadata":{"name":%q,"finalizers":["example.com/keep"]},"spec":{"restartPolicy":"Never",%s}}`
	return r.member.Call(ctx, post(r.Path("pods"), json.RawMessage(fmt.Sprintf(pod, name, spec))), nil)
}

func (r rig) run(spec string) { must(r.t, r.create(r.t.Context(), "p", spec)) }

func (r rig) open(path, query string) (io.ReadCloser, error) {
	request := get(r.Path(path))
	request.Query, _ = url.ParseQuery(query)
	return r.member.Open(r.t.Context(), request)
}

func (r rig) want(got, want any) {
	r.t.Helper()
	if got != want {
		r.t.Fatalf("got %v, want %v", got, want)
	}
}

func TestTheCluster_kubernetes(t *testing.T) {
	before := machineSettings(t)
	var own []string // the cgroups of the cluster
	t.Cleanup(func() {
		if after := machineSettings(t); after != before {
			t.Errorf("the machine had:\n%s\nand now has:\n%s", before, after)
		}
		for _, group := range own {
			if _, err := os.Stat(group); err == nil {
				t.Errorf("%s is left", group)
			}
		}
	})
	cluster := Start(t)
	own = cgroupsOf(t, cluster.machine)
	for name, test := range map[string]func(rig){"a pod": testPod, "losses": testLosses, "away": testAway} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			namespace := cluster.Namespace(t)
			member, err := kube.Connect(namespace.Kubeconfig)
			must(t, err)
			defer member.Close()
			test(rig{namespace, t, member})
		})
	}
}

// machineSettings returns what a kubelet, containerd and their network would change if they were not confined.
func machineSettings(t *testing.T) string {
	const script = `cd /proc/sys; grep -r . kernel/keys kernel/panic* kernel/hostname vm/overcommit_memory vm/panic_on_oom net/ipv4/ip_forward
		ip link show cni0; ls -d /var/lib/kubelet /var/log/pods /sys/fs/cgroup/*/kubepods; grep kubelet /proc/mounts; true`
	text, err := exec.Command("sh", "-c", script).CombinedOutput()
	must(t, err)
	return string(text)
}

// cgroupsOf returns the folders of the cgroups that node.sh has created.
func cgroupsOf(t *testing.T, m *machine) []string {
	text, err := os.ReadFile(m.path("cgroups"))
	must(t, err)
	return strings.Fields(string(text))
}

func testPod(r rig) {
	file := filepath.Join(r.t.TempDir(), "seen")
	r.run(fmt.Sprintf(`"containers":[{"name":"c","image":"any","command":["sh","-c","echo $$$$ $(ip route | grep -c default) >%s"]}]`, file))
	r.Kubectl("wait", "pod/p", "--for=jsonpath={.status.phase}=Succeeded", "--timeout=5m")
	text, err := os.ReadFile(file)
	must(r.t, err)
	r.want(string(text), "1 0\n") // it is process 1, and has no way out
	r.want(r.Starts()["p"], 1)
}

func testLosses(r rig) {
	for pods, fate := range []Fate{LoseRequest, LoseAnswer} {
		r.Proxy.SetRule(Once("create", "pods", fate))
		r.want(r.create(r.t.Context(), "p", idle) != nil, true)
		r.want(len(r.Pods()), pods)
	}
	for i, fate := range []func(*Hold) Fate{HoldAnswer, HoldRequest} {
		hold := NewHold()
		r.Proxy.SetRule(Once("create", "pods", fate(hold)))
		ctx, leave := context.WithCancel(r.t.Context())
		go func() {
			<-hold.Reached()
			leave()
		}()
		r.want(r.create(ctx, fmt.Sprint("held-", i), idle) != nil, true)
		r.want(len(r.Pods()), 2)
		hold.Release()
		<-hold.Answered()
	}
	r.want(len(r.Pods()), 3)
	r.want(r.Proxy.Count("create", ""), 4)
}

func testAway(r rig) {
	stream, err := r.open("pods", "watch=true&resourceVersion=0")
	must(r.t, err)
	defer stream.Close()
	r.Proxy.Away()
	_, err = io.ReadAll(stream)
	r.want(err != nil, true)
	r.want(fmt.Sprint(r.Proxy.Watches()), "0 1")
	r.want(r.create(r.t.Context(), "p", idle) != nil, true)
	r.Proxy.Back()
	r.run(idle)
}
