package agent_test

import (
	"net/http"
	"testing"

	"github.com/orrery-scheduler/orrery/cmd/internal/agent"
	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/web"
)

// The member has no receivers, so only the stored ones make the state queue messages.
func TestStoredReceiversGetFailuresAndStarts(t *testing.T) {
	t.Parallel()
	hook, monitor := newReceiver(t), newReceiver(t)
	r := start(t, devConfig(t))
	r.must("PUT", "/v1/receivers/hook", api.ReceiverAddress{Service: "webhook", URL: hook.URL})
	r.must("PUT", "/v1/receivers/monitor", api.ReceiverAddress{Service: "healthchecks", URL: monitor.URL})
	r.must("POST", "/v1/jobs", shell("job", "@manually", "false"))
	r.until("the failure", func() bool { return hook.receives(`"job":"job"`, `"outcome":"failed"`)(r) })
	r.until("the start", func() bool { return monitor.receives("/job/start")(r) })
}

func TestTheManualNeedsNoToken(t *testing.T) {
	t.Parallel()
	echo := func(name, query string) *web.File { return web.NewFile("echo.txt", []byte(name+" "+query)) }
	r := startWith(t, agent.Options{Config: devConfig(t, "--api-token", tokenLine), Manual: echo}, token)
	if code, text := r.ask("GET", "/ui/manual/jobs?q=why", nil); code != http.StatusOK || text != "jobs why" {
		t.Errorf("got %d %s", code, text)
	}
}
