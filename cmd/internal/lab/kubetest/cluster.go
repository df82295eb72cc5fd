//go:build linux

package kubetest

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/source"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
)

const (
	patience  = 5 * time.Minute        // for what takes seconds, on a starved machine
	pollEvery = 100 * time.Millisecond // also the pause before a failed call is repeated
)

// T is the part of [testing.TB] that a cluster needs, so that a program can run one too.
type T interface {
	Helper()
	Cleanup(func())
	TempDir() string
	Logf(format string, args ...any)
	Fatalf(format string, args ...any)
}

// NodeName is the name of the real node.
const NodeName = "node"

// Cluster is a running Kubernetes. Parallel tests may share it.
type Cluster struct {
	URL             string       // of the API server, on loopback
	Admin           *kube.Client // has all rights
	AdminKubeconfig string       // the path of its file

	root        string // of the repository
	certificate certificate
	machine     *machine
	namespaces  atomic.Int64 // how many were created
}

// Start runs a cluster until the test ends. It skips the test unless LONG is set. The test's name must end in
// _kubernetes. The programs are in $KUBE, or else in the file that `make kube` has built.
func Start(t testing.TB) *Cluster {
	t.Helper()
	longtest.Kubernetes(t)
	if lacks("etcd") {
		longtest.Missing(t, "etcd", "apt-get install etcd-server")
	}
	if lacks("containerd") {
		longtest.Missing(t, "containerd", "apt-get install containerd")
	}
	if lacks("/usr/lib/cni/bridge") {
		longtest.Missing(t, "cni", "apt-get install containernetworking-plugins")
	}
	if lacks("busybox") {
		longtest.Missing(t, "busybox", "apt-get install busybox-static")
	}
	if _, err := os.Stat("/sys/fs/cgroup/memory/tasks"); err != nil || os.Geteuid() != 0 {
		longtest.Missing(t, "cgroups", "the node needs root and cgroup v1")
	}
	return Run(t)
}

func lacks(program string) bool {
	_, err := exec.LookPath(program)
	return err != nil
}

// Run is like [Start], but never skips.
func Run(t T) *Cluster {
	t.Helper()
	tree, err := source.Find(context.Background())
	must(t, err)
	program := cmp.Or(os.Getenv("KUBE"), filepath.Join(tree.Root, "out", "kube"))
	if _, err := os.Stat(program); err != nil {
		t.Fatalf("%v: build it with `make kube`, or name another in KUBE", err)
	}
	c := &Cluster{root: tree.Root, certificate: newCertificate(t)}
	token := rand.Text()
	c.machine = startMachine(t, program, map[string][]byte{
		"cert":       c.certificate.public,
		"key":        c.certificate.private,
		"tokens":     []byte(token + ",admin,admin,system:masters\n"),
		"kubeconfig": c.certificate.kubeconfig("https://"+apiIP, token, "default"),
	})
	c.URL = "https://" + c.machine.forward(t, apiIP+":443")
	c.AdminKubeconfig = writeKubeconfig(t, c.certificate.kubeconfig(c.URL, token, "default"))
	c.Admin, err = kube.Connect(c.AdminKubeconfig)
	must(t, err)
	t.Cleanup(c.Admin.Close)
	serveImages(t, c.machine)
	serveNames(t, c.machine, c.Admin)
	c.awaitReady(t)
	return c
}

func (c *Cluster) awaitReady(t T) {
	t.Helper()
	ask := func(path string, answer any) error {
		c.machine.check(t)
		return c.Admin.Call(context.Background(), get(path), answer)
	}
	await(t, "the API server", func() error { return ask("/readyz", nil) })
	must(t, os.WriteFile(c.machine.path("api-is-ready"), nil, 0o600))
	await(t, "the node", func() error {
		var node struct{ Spec struct{ Taints []any } } // a new node has one until it is ready
		if err := ask("/api/v1/nodes/"+NodeName, &node); err != nil || node.Spec.Taints == nil {
			return err
		}
		return errors.New("it is not ready")
	})
}

// Env returns the variables with which the commands kubectl and helm reach the cluster as its admin.
func (c *Cluster) Env() []string {
	path := c.machine.path("bin") + ":" + os.Getenv("PATH") + ":" + filepath.Join(c.root, "out")
	return []string{"KUBECONFIG=" + c.AdminKubeconfig, "PATH=" + path}
}

// Kubectl runs kubectl as the admin, and returns its stdout and stderr. It fails the test unless kubectl succeeds.
func (c *Cluster) Kubectl(t T, args ...string) string {
	t.Helper()
	cmd := exec.Command(c.machine.path("bin/kubectl"), args...)
	cmd.Env = append(os.Environ(), c.Env()...)
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("kubectl %q: %v: %s", args, err, output)
	}
	return string(output)
}

// Forward returns an address on loopback that leads to the IP address and port of a pod, until the test ends.
func (c *Cluster) Forward(t T, to string) string { return c.machine.forward(t, to) }

// LoadImage gives the node the image in an archive of `docker save`.
func (c *Cluster) LoadImage(t T, archive io.Reader) {
	t.Helper()
	cmd := exec.Command("ctr", "--address", c.machine.path("containerd.sock"), "--namespace", "k8s.io", "images", "import", "-")
	cmd.Stdin = archive
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("ctr images import: %v: %s", err, output)
	}
}

// await calls try until it succeeds.
func await(t T, what string, try func() error) {
	t.Helper()
	end := time.Now().Add(patience)
	for err := try(); err != nil; err = try() {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for %s: %v", what, err)
		}
		time.Sleep(pollEvery)
	}
}

func must(t T, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("kubetest: %v", err)
	}
}

// pause waits, and reports whether ctx is still alive.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
