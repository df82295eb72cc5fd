package podmantest

import (
	"archive/tar"
	"bytes"
	"context"
	"debug/elf"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/platform"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/live"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

// Start starts a private Podman service, which ends with the test. It needs root.
func Start(t *testing.T) (socket string) {
	if _, err := exec.LookPath("podman"); err != nil {
		longtest.Missing(t, "podman", err)
	}
	longtest.NeedRoot(t)
	dir, err := os.MkdirTemp("", "podman") // Podman limits the length of its paths
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("podman", "--root", dir+"/root", "--runroot",
		dir+"/run", "--tmpdir", dir+"/tmp", "--storage-driver", "vfs",
		"--cgroup-manager", "cgroupfs", "--events-backend", "file",
		"system", "service", "--time", "0", "unix://"+dir+"/socket")
	cmd.Dir = dir
	cmd.Env = os.Environ()
	for variable, content := range map[string]string{
		// By default, Podman raises these limits, which needs CAP_SYS_RESOURCE.
		"CONTAINERS_CONF":            "[containers]\ndefault_ulimits = ['nofile=1024:1024', 'nproc=1024:1024']\nlog_driver = 'k8s-file'\n",
		"CONTAINERS_REGISTRIES_CONF": "[[registry]]\nlocation = '127.0.0.1'\ninsecure = true\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, variable), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd.Env = append(cmd.Env, variable+"="+filepath.Join(dir, variable))
	}
	platform.KillWithParent(cmd)
	exited := make(chan struct{})
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the service dies with this thread
		defer close(exited)
		started <- cmd.Start()
		_ = cmd.Wait()
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		<-exited
		os.RemoveAll(dir)
	})
	socket = dir + "/socket"
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := live.Poll(ctx, 20*time.Millisecond, func() error {
		return ask(ctx, socket, "GET", "/_ping", nil)
	}); err != nil {
		t.Fatalf("waiting for Podman's service: %v", err)
	}
	return socket
}

// Import stores an image of one layer under a name with a tag, so that it needs no registry.
func Import(t *testing.T, socket, image string, layer []byte) {
	t.Helper()
	err := ask(t.Context(), socket, "POST", "/images/create?fromSrc=-&repo="+url.QueryEscape(image), layer)
	if err != nil {
		t.Fatal(err)
	}
	if err := ask(t.Context(), socket, "GET", "/images/"+image+"/json", nil); err != nil {
		t.Fatal(err)
	}
}

func ask(ctx context.Context, socket, method, path string, body []byte) error {
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) },
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://engine"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	answer, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s %s: %s: %s", method, path, answer.Status, text)
	}
	return err
}

// BusyboxLayer returns an archive with a static busybox, and with executable scripts by their paths.
func BusyboxLayer(t *testing.T, scripts map[string]string) []byte {
	path, _ := exec.LookPath("busybox")
	program, _ := os.ReadFile(path)
	if f, err := elf.NewFile(bytes.NewReader(program)); err != nil || f.Section(".interp") != nil {
		longtest.Missing(t, "busybox", "apt-get install busybox-static")
	}
	var layer bytes.Buffer
	w := tar.NewWriter(&layer)
	_ = w.WriteHeader(&tar.Header{Name: "bin/busybox", Mode: 0o755, Size: int64(len(program))})
	_, _ = w.Write(program)
	for _, name := range []string{"sh", "cat", "sleep", "id", "touch", "tail", "seq", "mkfifo"} {
		_ = w.WriteHeader(&tar.Header{Name: "bin/" + name, Typeflag: tar.TypeSymlink, Linkname: "busybox"})
	}
	for name, text := range scripts {
		_ = w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(text))})
		_, _ = io.WriteString(w, text)
	}
	_ = w.Close()
	return layer.Bytes()
}
