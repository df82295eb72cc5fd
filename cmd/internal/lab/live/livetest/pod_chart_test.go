//go:build linux

package livetest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/usage"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/kubetest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/source"
)

// TestTheChart_kubernetes types the manual, with Orrery's own image on the node.
func TestTheChart_kubernetes(t *testing.T) {
	k := kubetest.Start(t)
	o := newOperator(t, k)
	o.addDisks(8)

	commands := o.block("start/install.md", "kubectl apply -k")
	if strings.Count(o.file("deploy/kubernetes/kustomization.yaml"), "#     "+strings.ReplaceAll(commands, "\n", "\n#     ")) != 1 {
		t.Error("kustomization.yaml has other commands than install.md")
	}
	o.shows(commands, `(?s)((leader|follower).*){3}`)
	o.run("kubectl delete -k deploy/kubernetes && kubectl delete pvc --all")

	o.run(o.block("start/install.md", "helm install orrery"))
	o.run(o.block("operate/helm.md", "kubectl create namespace jobs"))
	o.run("kubectl rollout status statefulset/orrery && kubectl rollout status statefulset/orrery-agent")
	o.connect()
	o.until("orrery member list", `(?s)(alive.*){5}`)
	switchOver(o)
	drainAMemberWithItsPod(o)
	uninstall(o)
}

// operator has a shell with orrery, kubectl and helm, in a folder that has the checkout's deploy.
type operator struct {
	t         *testing.T
	k         *kubetest.Cluster
	root, dir string
	env       []string
}

func newOperator(t *testing.T, k *kubetest.Cluster) *operator {
	if output, err := exec.Command("docker", "info").CombinedOutput(); err != nil {
		longtest.Missing(t, "docker", string(output))
	}
	tree, err := source.Find(t.Context())
	o := &operator{t: t, k: k, root: tree.Root, dir: t.TempDir(), env: append(os.Environ(), k.Env()...)}
	o.must(err)
	o.run("make -C " + o.root + " image && mkdir bin && cp " + o.root + "/out/image/bin/orrery bin && cp -r " + o.root + "/deploy .")
	image, err := exec.Command("docker", "save", "orrery:"+usage.Version).Output()
	o.must(err)
	k.LoadImage(t, bytes.NewReader(image))
	return o
}

func (o *operator) must(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

func (o *operator) file(path string) string {
	text, err := os.ReadFile(filepath.Join(o.root, path))
	o.must(err)
	return string(text)
}

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)\n```")

// block returns the first block of commands on a page that has a text.
func (o *operator) block(page, text string) string {
	for _, found := range shellBlock.FindAllStringSubmatch(o.file("docs/"+page), -1) {
		if strings.Contains(found[1], text) {
			return found[1]
		}
	}
	o.t.Fatalf("%s has no block with %q", page, text)
	return ""
}

func (o *operator) try(script, pattern string) (string, error) {
	ctx, cancel := context.WithTimeout(o.t.Context(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", "PATH=$PWD/bin:$PATH\n"+script)
	cmd.Dir = o.dir
	cmd.Env = o.env
	cmd.WaitDelay = time.Second
	output, err := cmd.CombinedOutput()
	if err != nil || !regexp.MustCompile(pattern).Match(output) {
		return "", fmt.Errorf("%s: %v; want %q in:\n%s", script, err, pattern, output)
	}
	return string(output), nil
}

func (o *operator) shows(script, pattern string) string {
	o.t.Helper()
	output, err := o.try(script, pattern)
	if err != nil {
		o.t.Fatalf("%v\n%s", err, o.k.Kubectl(o.t, "get", "pods,events", "--all-namespaces"))
	}
	return output
}

func (o *operator) run(script string) string {
	o.t.Helper()
	return o.shows(script, "")
}

func (o *operator) until(script, pattern string) {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), patience)
	defer cancel()
	o.must(live.Poll(ctx, time.Second, func() error { _, err := o.try(script, pattern); return err }))
}

// addDisks creates local volumes.
func (o *operator) addDisks(n int) {
	for i := range n {
		o.run(fmt.Sprintf(`mkdir -p disks/%[1]d; kubectl create -f - <<END
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk-%[1]d}, spec: {
  capacity: {storage: 5Gi}, accessModes: [ReadWriteOnce], local: {path: "$PWD/disks/%[1]d"},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}}
END`, i))
	}
}

// connect lets the command orrery reach the first server.
func (o *operator) connect() {
	ip := o.run("kubectl get pod orrery-0 -o jsonpath={.status.podIP}")
	token := strings.TrimSpace(o.run("cat token"))
	o.env = append(o.env, "ORRERY_ADDR=http://"+o.k.Forward(o.t, ip+":8080"), "ORRERY_TOKEN="+token)
}

// switchOver moves a CronJob that is due every minute, and checks that each minute runs once. The name of a Job's pod has its
// minute.
func switchOver(o *operator) {
	o.run(`kubectl create cronjob report -n jobs --image app --schedule '* * * * *' -- sh -c "echo \${ORRERY_DUE:-\$HOSTNAME} >>$PWD/runs"`)
	o.until("cat runs", "report-")
	o.run(o.block("start/cronjobs.md", "job import kubernetes"))
	o.until("date +%S", "^[0-3]") // early in a minute
	o.run(o.block("start/cronjobs.md", "pause set cronjobs"))
	o.until("kubectl get cronjob report -n jobs --no-headers", `True +0 `)
	switched := time.Now().Unix() / 60
	o.until("echo $(($(date +%s) / 60 - "+fmt.Sprint(switched)+"))", "^1") // a due time passes during the pause
	o.run(o.block("start/cronjobs.md", "resume cronjobs"))
	o.until("cat runs", `(?s)Z\n.*Z\n`)
	o.run("orrery job disable report")

	var minutes []int64
	for run := range strings.FieldsSeq(o.run("cat runs")) {
		if due, err := time.Parse(time.RFC3339, run); err == nil {
			minutes = append(minutes, due.Unix()/60)
			continue
		}
		minute, err := strconv.ParseInt(strings.Split(run, "-")[1], 10, 64)
		o.must(err)
		minutes = append(minutes, minute)
	}
	slices.Sort(minutes)
	for i, minute := range minutes {
		if minute != minutes[0]+int64(i) {
			o.t.Fatalf("a minute is missing or doubled:\n%s", o.run("cat runs"))
		}
	}
}

// beginPod starts a job whose pod runs until it is stopped, and returns the name of its member.
func (o *operator) beginPod(job, keys string) (member string) {
	o.run(fmt.Sprintf(`orrery job apply -f - <<END
{name: %[1]s, schedule: "@manually", %[2]s
 kubernetes: {image: app, command: "echo began >>$PWD/%[1]s; until [ -e $PWD/%[1]s.end ]; do sleep 1; done"}}
END
orrery job run %[1]s`, job, keys))
	o.until("cat "+job, "began")
	return o.run("kubectl get pods -n jobs -l orrery/job=" + job + " -o jsonpath='{.items[0].metadata.labels.orrery/member}'")
}

// The member has a local disk, so it cannot return while the node is cordoned.
func drainAMemberWithItsPod(o *operator) {
	o.run("orrery member drain orrery-0") // the commands go to it
	member := o.beginPod("long", "retries: 1,")
	o.run("kubectl cordon " + kubetest.NodeName + " && kubectl delete pod " + member) // so that it does not see the eviction
	o.run("kubectl drain " + kubetest.NodeName + " --pod-selector orrery/job=long --timeout 3m")
	o.until("orrery execution why long", "was evicted")
	if status, _ := o.try("orrery status || true", ""); strings.Contains(status, "continue") {
		o.t.Errorf("the pod is gone, but the status is:\n%s", status)
	}
	o.run("touch long.end && kubectl uncordon " + kubetest.NodeName + " && orrery execution wait long")
	o.shows("cat long", "^began\nbegan\n$")
}

func uninstall(o *operator) {
	o.beginPod("left", "")
	o.run("helm uninstall orrery")
	o.until("kubectl get pods -n jobs -l orrery/job", "No resources found")
}
