package agent_test

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/orrery-scheduler/orrery/store"
)

func TestAMemberConnectsBeforeABurstAndCallsAfterItsDueTime(t *testing.T) {
	type openedKey struct{}
	var prepared, early atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		due, _ := time.Parse(time.RFC3339Nano, r.Header.Get("X-Orrery-Due"))
		if r.Context().Value(openedKey{}).(time.Time).Before(due.Add(-100 * time.Millisecond)) {
			prepared.Add(1)
		}
		if time.Until(due) > 100*time.Millisecond { // the cluster keeps its own time
			early.Add(1)
		}
	}))
	server.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, openedKey{}, time.Now())
	}
	server.Start()
	t.Cleanup(server.Close)

	r := start(t, devConfig(t))
	for i := range store.MinBurst {
		r.must("POST", "/v1/jobs", map[string]any{
			"name": fmt.Sprint("call-", i), "schedule": "* * * * * *",
			// Which reuses no connection.
			"executor": "http", "executor_config": map[string]string{"url": server.URL, "method": "POST"},
		})
	}
	r.until("the calls of a burst use connections from before it", func() bool {
		return prepared.Load() >= store.MinBurst
	})
	if early.Load() > 0 {
		t.Errorf("%d calls came before their due time", early.Load())
	}
}
