//go:build !wasip1

package agentcmd

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"path/filepath"
	"sync/atomic"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
	"github.com/orrery-scheduler/orrery/cmd/orrery/internal/localagent"
)

// healthServer returns the callback for [agent.Options.Health], through which the agent registers its health check. The
// first call starts an HTTP server on [localagent.HealthSocket] that runs until ctx ends. Later calls only replace the
// check.
func healthServer(ctx context.Context, dir string, log *slog.Logger) func(func() api.Health) {
	var latest atomic.Pointer[func() api.Health]
	return func(check func() api.Health) {
		if latest.Swap(&check) != nil {
			return
		}
		l, err := listenOnSocket(ctx, filepath.Join(dir, localagent.HealthSocket))
		if err != nil {
			log.Info("orrery health is not available", "error", err)
			return
		}
		server := httpapi.Server(
			http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { sendHealth(w, r, (*latest.Load())()) }),
		)
		go func() { _ = server.Serve(l) }() // until l is closed
	}
}

// sendHealth answers a health request in the same form as a member's API. It refuses any other path, with the advice to
// use --addr.
func sendHealth(w http.ResponseWriter, r *http.Request, h api.Health) {
	w.Header().Set("Content-Type", "application/json")
	switch r.URL.Path {
	case "/health/live":
		h.Status = "healthy"
	case "/health", "/health/ready":
		if h.Reason != "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	default:
		http.Error(w, "the agent on this machine is a remote worker, which has no API: "+
			"pass the URL of the cluster's API with --addr. To remove this worker, "+
			"run orrery member delete NAME with that --addr", http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(h) // the client may be gone
}
