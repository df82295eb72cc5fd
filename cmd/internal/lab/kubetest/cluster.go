//go:build unix

package kubetest

import (
	"context"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/source"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/kube"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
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

// Cluster is a running Kubernetes. Parallel tests may share it.
type Cluster struct {
	URL             string       // of the API server
	Admin           *kube.Client // has all rights
	AdminKubeconfig string       // the path of its file

	root        string // of the repository
	certificate certificate
	node        *node
	namespaces  atomic.Int64 // how many were created
}

// Start runs a cluster until the test ends. It skips the test unless LONG is set. The test's name must end in
// _kubernetes. The server is $KUBE_APISERVER, or else the one that `make kube-apiserver` has built.
func Start(t testing.TB) *Cluster {
	t.Helper()
	longtest.Kubernetes(t)
	if _, err := exec.LookPath("etcd"); err != nil {
		longtest.Missing(t, "etcd", "apt-get install etcd-server")
	}
	return StartOn(t, networktest.Port(t))
}

// StartOn is like [Start] with the API server on a given port, and never skips.
func StartOn(t T, port string) *Cluster {
	t.Helper()
	tree, err := source.Find(context.Background())
	must(t, err)
	c := &Cluster{URL: "https://127.0.0.1:" + port, root: tree.Root, certificate: newCertificate(t)}
	token := rand.Text()
	c.AdminKubeconfig = c.certificate.kubeconfig(t, c.URL, token, "default")
	c.Admin, err = kube.Connect(c.AdminKubeconfig)
	must(t, err)
	t.Cleanup(c.Admin.Close)
	c.startServers(t, port, token)
	c.node = startNode(t, c.Admin, c.certificate)
	return c
}

func (c *Cluster) startServers(t T, port, token string) {
	t.Helper()
	program := os.Getenv("KUBE_APISERVER")
	if program == "" {
		program = filepath.Join(c.root, "out", "kube-apiserver")
	}
	if _, err := os.Stat(program); err != nil {
		t.Fatalf("%v: build it with `make kube-apiserver`, or name another in KUBE_APISERVER", err)
	}
	dir := t.TempDir()
	must(t, os.Chmod(dir, 0o700)) // etcd asks for no password
	must(t, os.WriteFile(filepath.Join(dir, "cert"), c.certificate.public, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "key"), c.certificate.private, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "tokens"), []byte(token+",admin,admin,system:masters\n"), 0o600))

	const clients, peers = "unix://clients:0", "unix://peers:0" // sockets in dir; etcd demands a port
	checkEtcd := startServer(t, dir, "etcd", "--data-dir=data", "--unsafe-no-fsync", "--enable-grpc-gateway=false",
		"--listen-client-urls="+clients, "--advertise-client-urls="+clients,
		"--listen-peer-urls="+peers, "--initial-advertise-peer-urls="+peers, "--initial-cluster=default="+peers)
	await(t, "etcd", func() error {
		checkEtcd()
		_, err := os.Stat(filepath.Join(dir, "clients:0"))
		return err
	})
	checkServer := startServer(t, dir, program, "--etcd-servers="+clients,
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--secure-port="+port,
		"--tls-cert-file=cert", "--tls-private-key-file=key", "--token-auth-file=tokens", "--authorization-mode=RBAC",
		"--service-account-key-file=key", "--service-account-signing-key-file=key", "--service-account-issuer="+c.URL,
		"--kubelet-certificate-authority=cert", "--kubelet-preferred-address-types=InternalIP",
		"--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24")
	await(t, "the API server", func() error {
		checkEtcd()
		checkServer()
		return c.Admin.Call(context.Background(), get("/readyz"), nil)
	})
}

// startServer runs a program until the test ends. check fails the test if the program has ended.
func startServer(t T, dir, program string, args ...string) (check func()) {
	log, err := os.Create(filepath.Join(dir, filepath.Base(program)+".log"))
	must(t, err)
	defer log.Close()
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = []string{"GOGC=400"} // trades memory for processor time
	cmd.Stdout = log
	cmd.Stderr = log
	p, err := startProcess(cmd)
	must(t, err)
	t.Cleanup(func() {
		p.signal(syscall.SIGKILL)
		p.wait()
	})
	return func() {
		select {
		case <-p.done:
			t.Fatalf("%s ended with exit code %d:\n%s", program, p.wait(), tail(log.Name(), 4096))
		default:
		}
	}
}

// tail returns the last bytes of a file, or "" if it cannot be read.
func tail(path string, size int) string {
	text, _ := os.ReadFile(path)
	return string(text[max(0, len(text)-size):])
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
