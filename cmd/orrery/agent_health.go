//go:build !wasip1

package main

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"path/filepath"
	"sync/atomic"

	"github.com/orrery-scheduler/orrery/cmd/internal/api"
	"github.com/orrery-scheduler/orrery/cmd/internal/httpapi"
)

// healthSocket is where a remote worker, which opens no port, answers orrery health. It is in the data directory.
const healthSocket = "health.sock"

// healthServer returns a function for [agent.Options.Health] that serves the latest check on healthSocket,
// until ctx ends.
func healthServer(ctx context.Context, dir string, log *slog.Logger) func(func() api.Health) {
	var latest atomic.Pointer[func() api.Health]
	return func(check func() api.Health) {
		if latest.Swap(&check) != nil {
			return
		}
		l, err := listenOnSocket(ctx, filepath.Join(dir, healthSocket))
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

// sendHealth responds as the API does.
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
		http.Error(w, "the agent on this machine is a remote worker, which has no API: name the cluster's with --addr. To take the worker out, run orrery member delete NAME there", http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(h) // the client may be gone
}
