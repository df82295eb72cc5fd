//go:build linux

package kubetest

import (
	"bytes"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

//go:embed node.sh
var nodeScript []byte

// Addresses in the network of a machine. node.sh has the same.
const (
	nodeIP       = "10.88.0.1"
	apiIP        = "10.96.0.1"
	registryAddr = "127.0.0.1:5000"
)

// programs are those of the module in testdata/kube.
var programs = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kubectl"}

// machine is the namespaces in which node.sh runs Kubernetes.
type machine struct {
	dir string
	pid string // of a process in its network
}

// startMachine runs node.sh until the test ends. files are those that the script needs, by name.
func startMachine(t T, kube string, files map[string][]byte) *machine {
	m := &machine{dir: t.TempDir()}
	must(t, os.Chmod(m.dir, 0o700)) // etcd asks for no password
	must(t, os.Mkdir(m.path("bin"), 0o700))
	for _, name := range programs {
		must(t, os.Symlink(kube, m.path("bin/"+name)))
	}
	files["node.sh"] = nodeScript
	files["container.json"] = m.baseContainer(t)
	for name, content := range files {
		must(t, os.WriteFile(m.path(name), content, 0o600))
	}
	log, err := os.Create(m.path("node.log"))
	must(t, err)
	defer log.Close()
	script := exec.Command("bash", "node.sh")
	script.Dir = m.dir
	script.Env = []string{}
	script.Stdout = log
	script.Stderr = log
	script.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C must not keep it from cleaning up
	input, err := script.StdinPipe()
	must(t, err)
	must(t, script.Start())
	t.Cleanup(func() {
		input.Close()
		_ = script.Wait() // a failure has failed the test before
	})
	await(t, "the network", func() error {
		pid, err := os.ReadFile(m.path("pid"))
		m.pid = strings.TrimSpace(string(pid))
		if complaint, _ := os.ReadFile(log.Name()); len(complaint) > 0 {
			t.Fatalf("node.sh: %s", complaint)
		}
		return err
	})
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

// check fails the test if a program of the machine has ended.
func (m *machine) check(t T) {
	t.Helper()
	if _, err := os.Stat("/proc/" + m.pid + "/ns/net"); err != nil {
		t.Fatalf("Kubernetes has ended:\n%s", m.logs())
	}
}

// logs returns the end of each program's log.
func (m *machine) logs() string {
	var all strings.Builder
	files, _ := filepath.Glob(m.path("*.log")) // the pattern is valid
	for _, file := range files {
		text, _ := os.ReadFile(file) // or it is left out
		fmt.Fprintf(&all, "%s: %s\n", filepath.Base(file), text[max(0, len(text)-1500):])
	}
	return all.String()
}

// baseContainer returns the OCI configuration that containerd completes for each container. It mounts the folder for
// temporary files, and records each start.
func (m *machine) baseContainer(t T) []byte {
	text, err := exec.Command("ctr", "oci", "spec").Output()
	must(t, err)
	var spec object
	must(t, json.Unmarshal(text, &spec))
	shared := object{"type": "bind", "source": os.TempDir(), "destination": os.TempDir(), "options": []string{"bind"}}
	spec["mounts"] = append(spec["mounts"].([]any), shared)
	record := object{"path": "/bin/sh", "args": []string{"sh", "-c", `/bin/cat >>"$0"`, m.path("starts")}}
	spec["hooks"] = object{"poststart": []object{record}}
	text, err = json.Marshal(spec)
	must(t, err)
	return text
}

// starts returns how often each container of a namespace was started, by the names of its pod and itself.
func (m *machine) starts(namespace string) map[[2]string]int {
	const prefix = "io.kubernetes.cri."
	counts := map[[2]string]int{}
	text, _ := os.ReadFile(m.path("starts")) // it appears with the first
	for states := json.NewDecoder(bytes.NewReader(text)); ; {
		var state struct{ Annotations map[string]string }
		if states.Decode(&state) != nil {
			return counts
		}
		if of := state.Annotations; of[prefix+"sandbox-namespace"] == namespace && of[prefix+"container-name"] != "" {
			counts[[2]string{of[prefix+"sandbox-name"], of[prefix+"container-name"]}]++
		}
	}
}

// inNetwork calls open on a thread in the machine's network. A socket stays in the network that it was opened in.
func inNetwork[S any](m *machine, open func() (S, error)) (socket S, err error) {
	network, err := os.Open("/proc/" + m.pid + "/ns/net")
	if err != nil {
		return socket, err
	}
	defer network.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so the thread ends with this goroutine
		err = unix.Setns(int(network.Fd()), unix.CLONE_NEWNET)
		if err == nil {
			socket, err = open()
		}
	}()
	<-done
	return socket, err
}

// listen listens in the machine's network until the test ends.
func (m *machine) listen(t T, address string) net.Listener {
	listener, err := inNetwork(m, func() (net.Listener, error) { return net.Listen("tcp", address) })
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener
}

// forward returns an address on loopback that leads to an IP address and port of the machine, until the test ends.
func (m *machine) forward(t T, to string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go m.relay(client, to)
		}
	}()
	return listener.Addr().String()
}

// relay copies in both directions until either side ends.
func (m *machine) relay(client net.Conn, to string) {
	defer client.Close()
	server, err := inNetwork(m, func() (net.Conn, error) { return net.Dial("tcp", to) })
	if err != nil {
		return
	}
	go func() {
		defer server.Close()
		_, _ = io.Copy(server, client)
	}()
	_, _ = io.Copy(client, server)
}
