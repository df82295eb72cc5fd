package executor_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/podmantest"
)

// engine is Docker or Podman, with two registries on loopback. Both have the image busybox. A pull
// of the image slow never ends.
type engine struct {
	socket            string
	registry, private string       // addresses; private needs a login
	pulls             atomic.Int32 // of slow
}

// eachEngine runs tests in parallel with the machine's Docker, and with a private Podman service.
func eachEngine(t *testing.T, tests map[string]func(*testing.T, *engine)) {
	longtest.Only(t)
	t.Parallel()
	for name, start := range map[string]func(*testing.T) string{"Docker": findDocker, "Podman": podmantest.Start} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := &engine{socket: start(t)}
			e.startRegistries(t)
			t.Cleanup(func() {
				e.ask("DELETE", "/images/"+e.registry+"/busybox")
				e.ask("DELETE", "/images/"+e.private+"/busybox")
			})
			// Once, not by all tests together.
			e.ask("POST", "/images/create?tag=latest&fromImage="+e.registry+"/busybox")
			for name, test := range tests {
				t.Run(name, func(t *testing.T) { t.Parallel(); test(t, e) })
			}
		})
	}
}

func findDocker(t *testing.T) (socket string) {
	e := engine{socket: "/run/docker.sock"}
	if status, _ := e.ask("GET", "/_ping"); status != http.StatusOK {
		longtest.Missing(t, "docker", "no answer at "+e.socket)
	}
	return e.socket
}

// ask sends a request to the engine. The status is 0 if there is no answer.
func (e *engine) ask(method, path string) (status int, body string) {
	transport := &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return net.Dial("unix", e.socket)
		},
	}
	request, _ := http.NewRequest(method, "http://engine"+path, nil)
	answer, err := transport.RoundTrip(request)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	b, _ := io.ReadAll(answer.Body)
	return answer.StatusCode, string(b)
}

func (e *engine) startRegistries(t *testing.T) {
	images := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	push := func(method, path, kind string, content []byte) {
		request, answer := httptest.NewRequest(method, path, bytes.NewReader(content)), httptest.NewRecorder()
		request.Header.Set("Content-Type", kind)
		images.ServeHTTP(answer, request)
		if answer.Code != http.StatusCreated {
			t.Fatalf("%s: %d %s", path, answer.Code, answer.Body)
		}
	}
	blob := func(kind string, content []byte) (descriptor string) {
		digest := fmt.Sprintf("sha256:%x", sha256.Sum256(content))
		push("POST", "/v2/busybox/blobs/uploads/?digest="+digest, kind, content)
		return fmt.Sprintf(`{"mediaType": %q, "digest": %q, "size": %d}`, kind, digest, len(content))
	}
	layer := podmantest.BusyboxLayer(t, nil)
	for tag, entrypoint := range map[string]string{
		"latest": `["/bin/busybox"]`,
		"echo":   `["/bin/busybox", "echo", "got"]`,
		"bare":   "null",
	} {
		config := fmt.Sprintf(`{"os": "linux", "architecture": %q, "author": %q, "rootfs": {"type": "layers", "diff_ids": ["sha256:%x"]},
		"config": {"Entrypoint": %s, "Cmd": ["echo", "the default"], "Env": ["PATH=/bin"]}}`, runtime.GOARCH, rand.Text(), sha256.Sum256(layer), entrypoint)
		const kind = "application/vnd.oci.image.manifest.v1+json"
		manifest := fmt.Sprintf(`{"schemaVersion": 2, "mediaType": %q, "config": %s, "layers": [%s]}`, kind,
			blob("application/vnd.oci.image.config.v1+json", []byte(config)),
			blob("application/vnd.oci.image.layer.v1.tar", layer))
		push("PUT", "/v2/busybox/manifests/"+tag, kind, []byte(manifest))
	}
	serve := func(private bool) (address string) {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch user, pass, _ := r.BasicAuth(); {
			case strings.HasPrefix(r.URL.Path, "/v2/slow/"):
				e.pulls.Add(1)
				select {
				case <-r.Context().Done():
				case <-t.Context().Done():
				}
			case private && (user != "ci" || pass != password):
				w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
				http.Error(
					w, `{"errors": [{"code": "UNAUTHORIZED", "message": "wrong login"}]}`, http.StatusUnauthorized,
				)
			default:
				images.ServeHTTP(w, r)
			}
		}))
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	e.registry, e.private = serve(false), serve(true)
}

// proxy is a socket that leads to an engine, unless it is away.
type proxy struct {
	socket string

	mu      sync.Mutex
	away    bool
	cutAt   string // it goes away when it has passed on a request with this text, before the answer
	dropCut bool   // that request is not passed on
	refused int    // connections, while it was away
	conns   []net.Conn
}

func newProxy(t *testing.T, to string) *proxy {
	dir := openDir(t)
	p := &proxy{socket: filepath.Join(dir, "socket")}
	l, err := net.Listen("unix", p.socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close(); p.setAway(true) })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go p.serve(conn, to)
		}
	}()
	return p
}

func (p *proxy) serve(client net.Conn, to string) {
	defer client.Close()
	first := make([]byte, 4096)
	n, _ := client.Read(first)
	engine, err := net.Dial("unix", to)
	if err != nil {
		return
	}
	defer engine.Close()
	p.mu.Lock()
	away, cut := p.away, p.cutAt != "" && bytes.Contains(first[:n], []byte(p.cutAt))
	p.conns = append(p.conns, client)
	if away {
		p.refused++
	}
	p.mu.Unlock()
	if away {
		return
	}
	if cut {
		if !p.dropCut {
			_, _ = engine.Write(first[:n])
			_, _ = engine.Read(first)
		}
		p.setAway(true)
		return
	}
	_, _ = engine.Write(first[:n])
	go func() { _, _ = io.Copy(engine, client); _ = engine.(*net.UnixConn).CloseWrite() }()
	_, _ = io.Copy(client, engine)
}

func (p *proxy) cut(at string, drop bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cutAt = at
	p.dropCut = drop
}

func (p *proxy) setAway(away bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.conns {
		if away {
			conn.Close()
		}
	}
	p.away = away
	p.conns = nil
	p.refused = 0
	p.cutAt = ""
}

// waitRetries waits until the supervisor has tried a few times to reach the engine.
func (p *proxy) waitRetries(t *testing.T) {
	t.Helper()
	eventually(t, "the retries", func() bool { p.mu.Lock(); defer p.mu.Unlock(); return p.refused >= 4 })
}
