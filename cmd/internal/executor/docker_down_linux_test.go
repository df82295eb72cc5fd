package executor_test

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/executor"
	"github.com/orrery-scheduler/orrery/internal/execution"
)

// An attempt that cannot reach the engine is refused. An error that the engine answers with is the job's.
func TestEngineDown(t *testing.T) {
	t.Parallel()
	socket := t.TempDir() + "/engine"
	m := boot(t, t.TempDir(), "r1", func(c *executor.Config) { c.Options.Docker = socket })
	job := map[string]string{"image": "none"}
	m.Start(order(1, "docker", job))
	m.wantRefused(1, "the container engine is unreachable: no such file or directory")

	engine, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()
	go func() {
		if conn, err := engine.Accept(); err == nil { // closing it with an unread request resets it
			_, _ = conn.Read(make([]byte, 1))
			conn.Close()
		}
		_ = http.Serve(engine, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, `{"message": "dial tcp: connection refused"}`, http.StatusInternalServerError) // a wrong registry
		}))
	}()
	m.Start(order(2, "docker", job))
	m.wantRefused(2, "the container engine is unreachable: connection reset by peer")

	r := m.run(order(3, "docker", job))
	if r.Reason != execution.ReasonStartFailed {
		t.Errorf("%q: %s", r.Reason, r.Output)
	}
}

func TestAContainerIsRemovedWhenItsEngineReturns(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(m *member, restart func() *member){
		"to the same supervisor": func(*member, func() *member) {},
		"to the next supervisor": func(m *member, restart func() *member) {
			m.Close()
			stopSupervisor(m.t, m.dir)
			restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, socket := t.TempDir(), t.TempDir()+"/engine"
			restart := func() *member {
				return boot(t, dir, "r1", func(c *executor.Config) { c.Options.Docker = socket })
			}
			m := restart()
			listener, err := net.Listen("unix", socket)
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()
			var isDown, wasRemoved atomic.Bool
			go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case isDown.Load():
					panic(http.ErrAbortHandler)
				case strings.HasSuffix(r.URL.Path, "/create"):
					isDown.Store(true)
				case r.Method == http.MethodDelete && r.URL.Path == "/containers/orrery-"+idOf(1).String():
					wasRemoved.Store(true)
				}
			}))
			if r := m.run(
				order(1, "docker", map[string]string{"image": "any"}),
			); r.Reason != execution.ReasonStartFailed {
				t.Fatalf("%q: %s", r.Reason, r.Output)
			}
			m.Forget(1)
			meanwhile(m, restart)
			isDown.Store(false)
			eventually(t, "the removal", wasRemoved.Load)
			eventually(t, "the deletion of its note", func() bool {
				notes, _ := os.ReadDir(filepath.Join(dir, "supervisor", "containers"))
				return len(notes) == 0
			})
		})
	}
}
