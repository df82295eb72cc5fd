package orrerytest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/orrery-scheduler/orrery/cmd/internal/cli/exit"
	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
	"github.com/orrery-scheduler/orrery/cmd/internal/machine/network/networktest"
)

// nginx answers a header that is too long by closing the whole connection of HTTP/2.
func TestALongHeaderFailsOnlyItsOwnCall_long(t *testing.T) {
	const calls = 10
	s := newSession(t)
	for _, method := range []string{"POST", "GET"} {
		var arrived atomic.Int32
		held, release := context.WithCancel(t.Context())
		backend := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			arrived.Add(1)
			<-held.Done()
		}))
		t.Cleanup(backend.Close)
		s.dir = t.TempDir()
		url := startHTTP2Proxy(t, s, backend.URL)
		const job = "- {name: %s, schedule: '@manually', executor: http, executor_config: " +
			`{url: '%s/%[1]s', method: %[3]s, tlsNoVerifyPeer: 'true', headers: '["X-Note: %s"]'}}` + "\n"
		s.apply(fmt.Sprintf(job, "short", url, method, "x") +
			fmt.Sprintf(job, "long", url, method, strings.Repeat("X", 12_000)))

		var others errgroup.Group
		for range calls {
			others.Go(func() error {
				_, err := s.try("", "job run short --wait", exit.OK)
				return err
			})
		}
		s.poll(func() error {
			if n := arrived.Load(); n < calls {
				return fmt.Errorf("%s: %d calls have arrived, want %d", method, n, calls)
			}
			return nil
		})
		s.pipe("", "job run long --wait", exit.Failed)
		release()
		if err := others.Wait(); err != nil || arrived.Load() != calls {
			t.Fatalf("%s: %d calls have arrived, want %d: %v", method, arrived.Load(), calls, err)
		}
		s.poll(func() error {
			log, _ := os.ReadFile(s.dir + "/access.log")
			if strings.Count(string(log), method+` /short HTTP/2.0" 200`) != calls {
				return fmt.Errorf("want %d successful calls, but nginx has logged:\n%s", calls, log)
			}
			return nil
		})
	}
}

// startHTTP2Proxy runs nginx in front of a backend, with a self-signed certificate, and returns its URL.
func startHTTP2Proxy(t *testing.T, s session, backend string) string {
	const arguments = "req -x509 -newkey ed25519 -nodes -subj /CN=nginx -keyout tls.key -out tls.crt"
	openssl := exec.Command("openssl", strings.Fields(arguments)...)
	openssl.Dir = s.dir
	if err := openssl.Run(); err != nil {
		longtest.Missing(t, "openssl", err)
	}
	address := networktest.Address(t)
	startNginx(t, s, address, fmt.Sprintf(`listen %s ssl http2;
ssl_certificate tls.crt; ssl_certificate_key tls.key;
location / { proxy_pass %s; }`, address, backend))
	return "https://" + address
}
