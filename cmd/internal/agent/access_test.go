package agent_test

import (
	"context"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/agent/config"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi/auth"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// loopbackNetwork is the system's network, except that a listener on all addresses silently listens on
// loopback. It records the requested addresses.
type loopbackNetwork struct {
	network.Network
	mu    sync.Mutex
	asked []string // tcp 127.0.0.1:1
}

func newLoopbackNetwork() *loopbackNetwork { return &loopbackNetwork{Network: network.System()} }

func (f *loopbackNetwork) note(protocol, address string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.asked = append(f.asked, protocol+" "+address)
}

func (f *loopbackNetwork) Listen(ctx context.Context, address string) (net.Listener, error) {
	f.note("tcp", address)
	port, all := strings.CutPrefix(address, "0.0.0.0:")
	if !all {
		return f.Network.Listen(ctx, address)
	}
	l, err := f.Network.Listen(ctx, "127.0.0.1:"+port)
	return front{l}, err
}

func (f *loopbackNetwork) ListenPacket(ctx context.Context, address string) (net.PacketConn, error) {
	f.note("udp", address)
	return f.Network.ListenPacket(ctx, address)
}

type front struct{ net.Listener }

func (f front) Addr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4zero, Port: f.Listener.Addr().(*net.TCPAddr).Port}
}

const token = "Authorization: Bearer of a test"

var tokenLine = auth.TokenLine("test", "admin", "of a test")

// The configuration after a reload is validated as a whole, against the address that is really open.
func TestReloadCannotExposeAPI(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "tokens")
	for name, address := range map[string]string{"open to others": "0.0.0.0:0", "on loopback": "127.0.0.1:0"} {
		t.Run(name, func(t *testing.T) {
			save(t, file, tokenLine)
			r := startWith(t, agent.Options{
				Config:  devConfig(t, "--http-addr", address, "--api-token-file", file),
				Network: newLoopbackNetwork(),
			}, token)
			for what, next := range map[string]config.Config{
				"no token": devConfig(t, "--tag", "zone=new"),
				"allow-anonymous instead": devConfig(
					t, "--tag", "zone=new", "--allow-anonymous", "--http-addr", address,
				),
				"insecure instead": devConfig(
					t, "--tag", "zone=new", "--insecure", "--http-addr", address,
				),
				"a file that is emptied meanwhile": devConfig(t, "--tag", "zone=new", "--api-token-file", file),
			} {
				if strings.Contains(what, "emptied") {
					save(t, file, "# nobody\n")
				}
				refused := strings.Count(r.log.String(), "nothing has changed")
				r.reload <- next
				r.until("refusal of "+what, func() bool {
					return strings.Count(r.log.String(), "nothing has changed") > refused
				})
				if code, _ := r.ask("GET", "/v1/jobs", nil); code != http.StatusUnauthorized {
					t.Errorf("%s: without a token: %d", what, code)
				}
				code, text := r.ask("GET", "/v1/members", nil, token)
				if code != http.StatusOK || strings.Contains(text, "zone") {
					t.Errorf("%s: with the token: %d, %s", what, code, text)
				}
				save(t, file, tokenLine)
			}
			r.reload <- devConfig(t, "--tag", "zone=new", "--api-token", auth.TokenLine("other", "read", "of another"))
			r.until("other token", func() bool {
				code, text := r.ask("GET", "/v1/members", nil, "Authorization: Bearer of another")
				return code == http.StatusOK && strings.Contains(text, "zone")
			})
			if code, _ := r.ask("GET", "/v1/jobs", nil, token); code != http.StatusUnauthorized {
				t.Errorf("a token that was taken away: %d", code)
			}
			r.stopCleanly()
		})
	}
}

func save(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Gossip and RPC listen on the same IP address, also if bind-addr is a template or a host name.
func TestGossipAndRPCListenOnOneHost(t *testing.T) {
	t.Parallel()
	for _, host := range []string{`{{ "" }}`, `{{ "127.0.0.1" }}`, "localhost"} {
		t.Run(host, func(t *testing.T) {
			port := networktest.Port(t)
			seen := newLoopbackNetwork()
			r := startWith(t, agent.Options{
				Config:  devConfig(t, "--insecure", "--bind-addr", host+":"+port),
				Network: seen,
			})
			r.stopCleanly()
			seen.mu.Lock()
			defer seen.mu.Unlock()
			for _, address := range seen.asked {
				if !strings.Contains(address, " 127.0.0.1:") {
					t.Errorf("listens on %q", seen.asked)
				}
			}
			if len(seen.asked) < 4 { // gossip twice, RPC, API
				t.Errorf("listens on %q", seen.asked)
			}
		})
	}
}

// A configuration that was built in code and never validated cannot open the ports without a secret.
func TestUnvalidatedConfigCannotExposePorts(t *testing.T) {
	t.Parallel()
	cfg := devConfig(t, "--bind-addr", "0.0.0.0:0")
	cfg.Dev = false // no secret, then
	r := begin(t, agent.Options{Config: cfg, Network: newLoopbackNetwork()})
	if err := r.awaitExit(); err == nil || !strings.Contains(err.Error(), "without encrypt") {
		t.Error(err)
	}
}

// At the start, one log line says how commands can be run without credentials.
func TestExposureWarning(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flags []string
		want  string // "": nothing
	}{
		"dev":       {nil, "every user of this machine may run commands"},
		"insecure":  {[]string{"--insecure"}, "insecure is set"},
		"anonymous": {[]string{"--allow-anonymous", "--http-addr", "0.0.0.0:0"}, "allow-anonymous is set"},
		"tokens":    {[]string{"--api-token", tokenLine}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := begin(t, agent.Options{Config: devConfig(t, c.flags...), Network: newLoopbackNetwork()})
			r.opens()
			r.stopCleanly()
			log := r.log.String()
			if !strings.Contains(log, c.want) || strings.Contains(log, "may run commands") != (c.want != "") {
				t.Errorf("want %q in it:\n%s", c.want, log)
			}
		})
	}
}

// The API accepts the configured host names, and no others.
func TestOnlyConfiguredHostsReachAPI(t *testing.T) {
	t.Parallel()
	cfg := devConfig(t, "--insecure", "--http-hosts", "orrery.example.com")
	r := start(t, cfg)
	for host, want := range map[string]int{"orrery.example.com": 200, "n1": 200, "rebound.example": 403} {
		if code, text := r.ask("GET", "/v1/jobs", nil, "Host: "+host); code != want {
			t.Errorf("%s: %d, want %d: %s", host, code, want, text)
		}
	}
	next := cfg
	next.HTTPHosts = []string{"rebound.example"}
	r.reload <- next
	r.until("answer under the new name", func() bool {
		code, _ := r.ask("GET", "/v1/jobs", nil, "Host: rebound.example")
		return code == 200
	})
	r.stopCleanly()
}
