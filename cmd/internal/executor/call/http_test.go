package call

import (
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor/task"
	"github.com/orrery-scheduler/orrery/internal/execution"
	"github.com/orrery-scheduler/orrery/internal/option"
	wire "github.com/orrery-scheduler/orrery/proto"
	"github.com/orrery-scheduler/orrery/proto/orrerypb"
)

// postTo returns an attempt that calls a server, and trusts it through a file.
func postTo(t testing.TB, s *httptest.Server) *orrerypb.RunAttempt {
	t.Cleanup(s.Close)
	return &orrerypb.RunAttempt{
		Cluster: "c1", Job: "a", Attempt: wire.FromAttempt(execution.AttemptID{Execution: 1, N: 1}, 7),
		ExecutorConfig: map[string]string{
			"url": s.URL, "method": "POST", "body": `{"report": "daily"}`, "tlsRootCAsFile": caFileOf(t, s),
			"headers": `["Content-Type: application/json"]`,
		},
	}
}

// caFileOf returns a new file, always with the same time.
func caFileOf(t testing.TB, s *httptest.Server) string {
	path := filepath.Join(t.TempDir(), "ca.pem")
	err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}), 0o600)
	if err == nil {
		err = os.Chtimes(path, time.Time{}, time.Unix(1, 0))
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// mustSucceed runs an attempt.
func mustSucceed(t testing.TB, planner task.Planner, run *orrerypb.RunAttempt) {
	ended := make(chan task.Exit, 1)
	plan, err := planner(run, nil)
	if err == nil {
		_, err = plan.Start(task.TailOnly(nil), func(e task.Exit) { ended <- e })
	}
	if err != nil {
		t.Error(err)
	} else if end := <-ended; end.Code != 0 {
		t.Error(end.Message)
	}
}

func TestASessionIsResumedOnlyWithTheSameOptionsFilesAndScope(t *testing.T) {
	var resumed atomic.Bool
	s := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		resumed.Store(r.TLS.DidResume)
	}))
	planner, run := Executors()[option.ExecutorHTTP], postTo(t, s)
	mustSucceed(t, planner, run)
	for name, change := range map[string]func(){
		"no verification": func() { run.ExecutorConfig["tlsNoVerifyPeer"] = "true" },
		"another file":    func() { run.ExecutorConfig["tlsRootCAsFile"] = caFileOf(t, s) },
		"a replaced file": func() { _ = os.Rename(caFileOf(t, s), run.ExecutorConfig["tlsRootCAsFile"]) },
		"an edited file":  func() { _ = os.Chtimes(run.ExecutorConfig["tlsRootCAsFile"], time.Time{}, time.Now()) },
		"a scope":         func() { run.Confinement = &orrerypb.Confinement{Scope: "billing"} },
	} {
		change()
		for _, want := range []bool{false, true} {
			mustSucceed(t, planner, run)
			if resumed.Load() != want {
				t.Errorf("%s: resumed is %t", name, !want)
			}
		}
	}
}

func TestOnlyKeepAliveLetsAPostReuseAConnection(t *testing.T) {
	for keepAlive, want := range map[string]bool{"": false, "true": true} {
		from := make(chan string, 20) // so many calls that no stall of the machine lets all connections expire
		s := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			id, _ := r.TLS.ExportKeyingMaterial("connection", nil, 16)
			from <- string(id)
		}))
		planner, run := Executors()[option.ExecutorHTTP], postTo(t, s)
		run.ExecutorConfig["keepAlive"] = keepAlive
		connections := map[string]bool{}
		for range cap(from) {
			mustSucceed(t, planner, run)
			connections[<-from] = true
		}
		if reused := len(connections) < cap(from); reused != want {
			t.Errorf("keepAlive %q: %d connections for %d calls", keepAlive, len(connections), cap(from))
		}
	}
}

// BenchmarkHTTPS includes the receiver.
func BenchmarkHTTPS(b *testing.B) {
	for _, c := range []struct {
		name    string
		http2   bool
		options map[string]string
	}{
		{name: "GET", options: map[string]string{"method": "GET", "body": "", "headers": ""}},
		{name: "POST"},
		{name: "POST-HTTP2", http2: true},
		{name: "POST-keep-alive", options: map[string]string{"keepAlive": "true"}},
		{name: "POST-expectBody", options: map[string]string{"expectBody": `"state": *"(ok|done)"`}},
	} {
		b.Run(c.name, func(b *testing.B) {
			s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.Copy(io.Discard, r.Body)
				fmt.Fprint(w, `{"state": "ok"}`)
			}))
			s.EnableHTTP2 = c.http2
			s.StartTLS()
			planner, run := Executors()[option.ExecutorHTTP], postTo(b, s)
			maps.Copy(run.ExecutorConfig, c.options)
			mustSucceed(b, planner, run) // the full handshake
			b.ReportAllocs()
			for b.Loop() {
				mustSucceed(b, planner, run)
			}
		})
	}
}
