package agent_test

import (
	"net"
	"net/http"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/lab/longtest"
)

func TestStatusNamesAMemberWhoseEngineIsDown_long(t *testing.T) {
	longtest.Only(t)
	t.Parallel()
	socket := t.TempDir() + "/e"
	r := start(t, devConfig(t, "--docker", "unix://"+socket))
	r.gets("/v1/status", "n1 cannot reach its container engine: no such file or directory")
	r.gets("/v1/problems", "trouble:n1:docker")

	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	engine := &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})}
	go func() { _ = engine.Serve(listener) }()
	defer engine.Close()
	r.gets("/v1/status", `"well":true`)
}
