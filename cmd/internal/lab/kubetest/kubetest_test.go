//go:build unix

package kubetest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	_ "github.com/orrery-scheduler/orrery/cmd/internal/lab/hermetic"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

func TestExpansionIsThatOfKubernetes(t *testing.T) {
	for text, want := range map[string]string{
		"$(A)-$(A)": "1-1", "$$(A)": "$(A)", "$$$(A)": "$1", "$(B$$)": "$(B$$)", "$A $": "$A $", "$(A $$": "$(A $",
	} {
		if got := expand(text, map[string]string{"A": "1"}); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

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

func shell(script string) string {
	return fmt.Sprintf(`[{"name":"s","image":"any","command":["sh","-c",%q]}]`, script)
}

func (r rig) create(ctx context.Context, name, spec string) error {
	const pod = `{"metadata":{"name":%q,"finalizers":["example.com/keep"]},"spec":{"restartPolicy":"Never",%s}}`
	return r.member.Call(ctx, post(r.Path("pods"), json.RawMessage(fmt.Sprintf(pod, name, spec))), nil)
}

func (r rig) run(spec string) { must(r.t, r.create(r.t.Context(), "p", spec)) }

func (r rig) await(pattern string, read func() string) {
	r.t.Helper()
	await(r.t, pattern, func() error {
		if text := read(); !regexp.MustCompile(pattern).MatchString(text) {
			return fmt.Errorf("got %s", text)
		}
		return nil
	})
}

func (r rig) status() string {
	text, _ := json.Marshal(r.Pods()[0].Status)
	return string(text)
}

func (r rig) open(path, query string) (io.ReadCloser, error) {
	request := get(r.Path(path))
	request.Query, _ = url.ParseQuery(query)
	return r.member.Open(r.t.Context(), request)
}

func (r rig) log(query string) func() string {
	return func() string {
		stream, err := r.open("pods/p/log", query)
		if err != nil {
			return err.Error()
		}
		defer stream.Close()
		text, _ := io.ReadAll(stream)
		return string(text)
	}
}

func (r rig) want(got, want any) {
	r.t.Helper()
	if got != want {
		r.t.Fatalf("got %v, want %v", got, want)
	}
}

func reaches(spec, status string) func(rig) {
	return func(r rig) {
		r.run(spec)
		r.await(status, r.status)
	}
}

func TestTheCluster_kubernetes(t *testing.T) {
	cluster := Start(t)
	for name, test := range map[string]func(rig){
		"unschedulable": reaches(idle+`,"nodeSelector":{"a":"b"}`, "Pending.*Unschedulable"),
		"deadline":      reaches(idle+`,"activeDeadlineSeconds":1`, `Failed.*DeadlineExceeded.*"exitCode":143`),
		"failed init":   reaches(idle+`,"initContainers":`+shell("exit 3"), `Failed.*"exitCode":3.*PodInitializing`),
		"no program":    reaches(`"containers":[{"name":"c","image":"any","args":["/none"]}]`, "Failed.*StartError"),
		"sidecar": reaches(`"initContainers":[{"name":"c","image":"idle","restartPolicy":"Always"}],"containers":`+
			shell("sleep 600 & true"), `Succeeded.*"exitCode":143`),
		"long message": reaches(`"containers":`+shell("printf ab%04095d 1 >/dev/termination-log"), `"b0+1"`),
		"wrong image":  testWrongImage, "secrets": testSecrets, "eviction": testEviction, "logs": testLogs,
		"refusals": testRefusals, "losses": testLosses, "away": testAway,
	} {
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

func testWrongImage(r rig) {
	r.run(strings.Replace(idle, "idle", "missing", 1))
	r.await("ImagePullBackOff", r.status)
	r.await("failing to pull", r.log(""))
	r.Delete("p")
	r.await("Failed.*ContainerStatusUnknown", r.status)
	r.want(len(r.Starts()), 0)
}

func testSecrets(r rig) {
	data := object{"k": "v"}
	r.Create("secrets", object{"metadata": named("file"), "stringData": data})
	r.run(`"volumes":[{"name":"v","secret":{"secretName":"file"}}],"containers":[{"name":"c","image":"any",
		"command":["sh","-c","echo $(A) $B $$(cat /mounted/k)"],"volumeMounts":[{"name":"v","mountPath":"/mounted"}],
		"env":[{"name":"A","valueFrom":{"secretKeyRef":{"name":"env","key":"k"}}},
			{"name":"B","valueFrom":{"fieldRef":{"fieldPath":"metadata.name"}}}]}]`)
	r.await("CreateContainerConfigError", r.status)
	owners := []object{{"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": r.Pods()[0].UID}}
	r.Create("secrets", object{"metadata": object{"name": "env", "ownerReferences": owners}, "stringData": data})
	r.await("^v p v\n$", r.log("follow=true"))
	r.call(patch(r.Path("pods/p"), object{"metadata": object{"finalizers": nil}}), nil)
	r.Delete("p")
	r.await("^0 1$", func() string { return fmt.Sprint(len(r.Pods()), len(r.Secrets())) })
	r.want(r.Starts()["p"], 1)
}

func testEviction(r rig) {
	r.run(`"terminationGracePeriodSeconds":3600,"containers":` +
		shell("trap 'echo term' TERM; echo up; while :; do sleep 600 & wait; done"))
	r.await("^up", r.log(""))
	r.Evict("p")
	r.await("up\nterm", r.log(""))
	r.call(kube.Request{Method: http.MethodDelete, Path: r.Path("pods/p"), Body: object{"gracePeriodSeconds": 1}}, nil)
	r.await(`Failed.*EvictionByEvictionAPI.*"exitCode":137`, r.status)
	r.await("^0$", func() string { return fmt.Sprint(r.Pods()[0].DeletionGracePeriodSeconds) })
}

func testLogs(r rig) {
	r.Freeze()
	r.run(idle)
	r.await("PodScheduled", r.status)
	r.want(r.EndIdle(0), 0)
	r.Thaw()
	r.await(`^\S+\.\d{9}Z idle\n$`, r.log("timestamps=true"))
	r.want(r.log("sinceTime=2200-01-01T00:00:00Z")(), "")
	r.RotateLog("p")
	r.want(r.log("")(), "")
	r.RemoveLog("p")
	r.await("^unable", r.log(""))
}

func testRefusals(r rig) {
	create := func(name string) func() string {
		return func() string { return fmt.Sprint(r.create(r.t.Context(), name, idle)) }
	}
	r.want(kube.CodeOf(r.member.Call(r.t.Context(), get(r.Path("secrets")), nil)), http.StatusForbidden)
	restore := r.Revoke("create", "pods")
	r.await("cannot create", create("p"))
	restore()
	r.SetLabel("pod-security.kubernetes.io/enforce", "restricted")
	r.await("PodSecurity", create("p"))
	r.SetLabel("pod-security.kubernetes.io/enforce", "baseline")
	r.SetQuota(1)
	r.await("<nil>", create("p"))
	r.await("Running", r.status)
	r.await("exceeded quota", create("q"))
	r.want(r.EndIdle(0), 1)
	r.await("<nil>", create("q"))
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
